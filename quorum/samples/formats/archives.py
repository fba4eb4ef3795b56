"""Zip archives of data files. They are read in place, as if they were folders: `results.zip/run-1/samples.jsonl`."""

import contextlib
import io
import shutil
import zipfile
import zlib
from collections.abc import Iterator
from compression.zstd import ZstdError
from pathlib import Path, PurePosixPath
from typing import BinaryIO, cast

from quorum.errors import InputError, RowError
from quorum.samples.write import unnamed_file

MAX_FILES = 10_000
MAX_RATIO = 200  # of the unpacked size to the archive's; text reaches 20, and an archive made to fill a disk 1,000
SMALL_BYTES = 64 << 20  # unpacked; may have any ratio
MAX_COPY_BYTES = 2 << 30  # of a file such as Parquet, which is read from a temporary copy
_METHODS = (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED)  # zipfile unpacks others without a limit on memory
_DAMAGED = (zipfile.BadZipFile, zlib.error, ZstdError, EOFError, NotImplementedError, UnicodeDecodeError)
_UNPACK = "Unpack it, and name the files in it."


def is_archive(path: Path) -> bool:
    return path.suffix.lower() == ".zip" and path.is_file()


def archive_of(path: Path) -> Path | None:
    """The archive that a path names or lies in; None if there is none."""
    return next(filter(is_archive, (path, *path.parents)), None)


class Archives(contextlib.ExitStack):
    """Opens archives as they are needed, and closes them at the end of a `with` block."""

    def __init__(self) -> None:
        super().__init__()
        self._files: dict[Path, tuple[zipfile.ZipFile, zipfile.ZipInfo]] = {}
        self._opened: set[Path] = set()

    def files_in(self, path: Path, archive: Path) -> list[Path]:
        """All files at or below a path in an archive, sorted.

        Raises:
            InputError: the archive is damaged or beyond the limits.
        """
        if archive not in self._opened:
            try:
                file = self.enter_context(zipfile.ZipFile(archive))
            except (*_DAMAGED, OSError) as error:
                raise InputError(f"{archive}: the archive is cut off or damaged ({error}). Copy it again.") from error
            _check(file.infolist(), archive)
            for entry in file.infolist():
                parts = [part for part in PurePosixPath(entry.filename.replace("\\", "/")).parts if part.strip("./")]
                if parts and not entry.is_dir() and not any(part.startswith((".", "__MACOSX")) for part in parts):
                    self._files[archive.joinpath(*parts)] = file, entry
            self._opened.add(archive)
        return sorted(name for name in self._files if name.is_relative_to(path))

    def __contains__(self, path: Path) -> bool:
        return path in self._files

    @contextlib.contextmanager
    def opened(self, path: Path, *, buffer_bytes: int, is_copied: bool) -> Iterator[BinaryIO]:
        """The content of a file that `files_in` listed.

        Args:
            is_copied: whether to unpack it to a temporary file, for formats that are not read from start to end.
        """
        file, entry = self._files[path]
        if entry.flag_bits & 1 or entry.compress_type not in _METHODS:
            raise InputError(f"{path}: the archive is encrypted, or not compressed with Deflate. {_UNPACK}")
        if is_copied and entry.file_size > MAX_COPY_BYTES:
            raise InputError(f"{path}: in an archive, such a file may have {MAX_COPY_BYTES:,} bytes. {_UNPACK}")
        try:
            with file.open(entry) as source, contextlib.ExitStack() as stack:
                if is_copied:
                    copy = stack.enter_context(unnamed_file(None))
                    shutil.copyfileobj(source, copy)
                    copy.seek(0)
                    yield copy
                else:
                    yield io.BufferedReader(cast(io.RawIOBase, source), buffer_bytes)
        except _DAMAGED as error:
            raise RowError(path, 1, f"the archive is damaged ({error}). Copy it again.") from error


def _check(entries: list[zipfile.ZipInfo], archive: Path) -> None:
    """Refuse an archive by the sizes that it declares, beyond which zipfile unpacks nothing."""
    if len(entries) > MAX_FILES:
        raise InputError(f"{archive}: the archive has more than {MAX_FILES:,} files. {_UNPACK}")
    num_bytes = sum(entry.file_size for entry in entries)
    if num_bytes > max(SMALL_BYTES, MAX_RATIO * archive.stat().st_size):
        raise InputError(
            f"{archive}: the archive unpacks to {num_bytes:,} bytes, more than {MAX_RATIO} times its size. If you "
            f"trust it, {_UNPACK.lower()}"
        )
