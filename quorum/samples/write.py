"""Write files and folders that appear only when they are complete. Equal content gives equal bytes.

A killed process leaves only names that end in `.part`, which the next one replaces or removes.
"""

import contextlib
import errno
import fcntl
import gzip
import itertools
import os
import secrets
import shutil
import tempfile
from collections.abc import Callable, Iterable, Iterator
from contextvars import ContextVar
from pathlib import Path
from typing import BinaryIO, cast

from quorum.errors import InputError, QuorumError

UNFINISHED = ".part"  # suffix of what is still being written or deleted
_OPEN_FILES = ("/dev/stdout", "/dev/stderr", "/dev/fd/", "/proc/")  # links to files that the shell has opened
# Gets each complete file and the name that it is about to take, and may refuse; see `quorum.runs.outputs`.
BEFORE_RENAME = ContextVar[Callable[[Path, Path], None] | None]("before_rename", default=None)


def write_lines(lines: Iterable[str], file: BinaryIO) -> int:
    """Write lines as UTF-8, add the line breaks, and return the number of lines."""
    num_lines = 0
    for line in lines:
        file.write(line.encode() + b"\n")
        num_lines += 1
    file.flush()
    return num_lines


def write_parts(parts: Iterable[str], file: BinaryIO) -> None:
    """Write the parts of a text as UTF-8, with `?` for lone surrogates."""
    for part in parts:
        file.write(part.encode("utf-8", "replace"))


def is_stream(path: Path) -> bool:
    """Whether a path is a pipe, a device or a name for an open file, such as /dev/stdout. It must not be replaced."""
    is_special = path.exists() and not path.is_file() and not path.is_dir()
    return is_special or str(path.absolute()).startswith(_OPEN_FILES)


@contextlib.contextmanager
def atomic_file(path: Path, *, unfinished: Path | None = None) -> Iterator[BinaryIO]:
    """Open a file that gets its name when the block succeeds, and is deleted when the block raises.

    `.gz` files are compressed, without a timestamp. A symbolic link stays, and its target is replaced. Streams (see
    `is_stream`) are written directly.

    Args:
        path: the final name.
        unfinished: the folder for the unfinished file, on the same file system; by default the folder of `path`. A
            killed process leaves the file there as `.NAME.0.part`, and the next one writes it again.
    """
    with contextlib.ExitStack() as stack:
        if path.is_dir():
            raise InputError(f"{path}: this is a folder. Give the name of a file.")
        if is_stream(path):  # appending keeps what is in the file of `-o /dev/stdout >> all.jsonl`
            target: BinaryIO = stack.enter_context(path.open("ab"))
        else:
            real = path.resolve() if path.is_symlink() else path
            target = stack.enter_context(_replacing(real, unfinished or real.parent))
        if path.suffix == ".gz":
            packed = gzip.GzipFile(filename="", mode="wb", compresslevel=6, fileobj=target, mtime=0)
            target = cast(BinaryIO, stack.enter_context(packed))
        yield target


@contextlib.contextmanager
def atomic_folder(folder: Path) -> Iterator[Path]:
    """Yield a folder to fill, which gets its name when the block succeeds, and is deleted when the block raises.

    An existing folder of that name is replaced.
    """
    part, old = unfinished_folder(folder), _old_name(folder)
    for left in (part, old):
        shutil.rmtree(left, ignore_errors=True)
    try:
        part.mkdir(parents=True)
    except OSError as error:
        raise InputError(f"{folder}: cannot write the folder: {error.strerror}") from error
    try:
        with naming(folder):
            yield part
            _sync_content(part)
        if folder.exists():
            os.rename(folder, old)
        os.replace(part, folder)
    except BaseException:
        shutil.rmtree(part, ignore_errors=True)
        raise
    sync_folder(folder.parent)
    shutil.rmtree(old, ignore_errors=True)


def unfinished_folder(folder: Path) -> Path:
    """The name of a folder while `atomic_folder` fills it."""
    return folder.with_name(folder.name + UNFINISHED)


def remove_folder(folder: Path, *, old: Path | None = None) -> None:
    """Delete a folder. It is renamed first, so that a half-deleted one never looks complete.

    Args:
        old: its name meanwhile; by default one that `remove_unfinished` finds.
    """
    old = old or _old_name(folder)
    if old.exists():
        shutil.rmtree(old)
    os.rename(folder, old)
    shutil.rmtree(old, ignore_errors=True)


def remove_unfinished(folder: Path) -> None:
    """Delete what killed processes have left in a folder. No other process may be writing there."""
    for path in folder.glob(f"*{UNFINISHED}"):
        if path.is_dir():
            shutil.rmtree(path)
        else:
            path.unlink(missing_ok=True)


def sync_folder(path: Path) -> None:
    """Flush the names in a folder to disk, where the system supports it."""
    with contextlib.suppress(OSError):
        _sync(path)


def lock_file(file: BinaryIO, path: Path) -> bool:
    """Lock an open file until it is closed. The system also unlocks it when the process ends, however it ends.

    Args:
        path: the name under which it was opened.

    Returns:
        False if another process has locked, replaced or deleted the file.

    Raises:
        OSError: the file system has no locks, as some on networks.
    """
    try:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        return os.path.samestat(os.fstat(file.fileno()), path.stat())
    except BlockingIOError, FileNotFoundError:
        return False


def unnamed_file(output: Path | None) -> BinaryIO:
    """A temporary file on the disk of an output. It has no name, so a killed process leaves nothing behind."""
    if output is None or str(output) == "-" or is_stream(output):
        return cast(BinaryIO, tempfile.TemporaryFile())
    try:
        output.absolute().parent.mkdir(parents=True, exist_ok=True)
        return cast(BinaryIO, tempfile.TemporaryFile(dir=output.absolute().parent))
    except OSError as error:
        raise InputError(f"{output}: cannot write the file: {error.strerror}") from error


class FullDisk(QuorumError, OSError):
    """There is no space for a file or folder."""

    def __str__(self) -> str:
        return (
            f"{self.filename}: cannot be written: {self.strerror}. No partial files were left. Free some space or use "
            "another disk, and run the same command again."
        )


@contextlib.contextmanager
def naming(path: Path) -> Iterator[None]:
    """Name the file or folder in an error about a full disk, whichever library raises it."""
    try:
        yield
    except QuorumError:
        raise
    except Exception as error:
        for code in (errno.ENOSPC, errno.EDQUOT, errno.EFBIG):
            if os.strerror(code) in str(error):
                raise FullDisk(code, os.strerror(code), str(path)) from error
        raise


@contextlib.contextmanager
def _replacing(path: Path, unfinished: Path) -> Iterator[BinaryIO]:
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        file, name = _open_unfinished(path.name, unfinished)
    except OSError as error:
        raise InputError(f"{path}: cannot write the file: {error.strerror}") from error
    try:
        with naming(path), file:
            yield file
            file.flush()
            os.fsync(file.fileno())
            if (before_rename := BEFORE_RENAME.get()) is not None:
                before_rename(name, path)
            os.replace(name, path)  # before closing the file, which unlocks it
        sync_folder(path.parent)
    except BaseException:
        name.unlink(missing_ok=True)
        raise


def _open_unfinished(name: str, folder: Path) -> tuple[BinaryIO, Path]:
    """Open an empty file that no other process is writing, and delete others that killed processes left."""
    found: tuple[BinaryIO, Path] | None = None
    for number in itertools.count():
        path = folder / f".{name}.{number}{UNFINISHED}"
        if found is not None and not path.exists():
            return found
        file = os.fdopen(os.open(path, os.O_RDWR | os.O_CREAT, 0o666), "wb")
        try:
            is_ours = lock_file(file, path)
        except OSError:
            file.close()
            path = folder / f".{name}.{secrets.token_hex(4)}{UNFINISHED}"
            return path.open("xb"), path
        if is_ours and found is None:
            file.truncate(0)
            found = file, path
            continue
        if is_ours:
            path.unlink()
        file.close()
    raise AssertionError


def _old_name(folder: Path) -> Path:
    """The name of a folder while it is deleted."""
    return folder.with_name(f".{folder.name}{UNFINISHED}")


def _sync_content(folder: Path) -> None:
    """Flush the files to disk. All who may read the folder may read them: safetensors writes private files."""
    readable = folder.stat().st_mode & 0o444
    for path in folder.rglob("*"):
        if path.is_file():
            path.chmod(path.stat().st_mode | readable)
            _sync(path)
        else:
            sync_folder(path)
    sync_folder(folder)


def _sync(path: Path) -> None:
    handle = os.open(path, os.O_RDONLY)
    try:
        os.fsync(handle)
    finally:
        os.close(handle)
