"""Download large files from the Hugging Face hub into the user's cache. An interrupted download resumes."""

import fcntl
import hashlib
import os
import shutil
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any, BinaryIO, cast

from quorum.errors import InputError, QuorumError
from quorum.terminal import Progress, say

MB = 10**6


class WrongContent(QuorumError):
    """A file has arrived with another hash than it should have. It was deleted."""


@dataclass(frozen=True)
class HubFile:
    """A file to download.

    Attributes:
        version: changes with the file's content.
        sha256: of the content, if it is known.
        source: its path in the repository, and the commit; needed for a file over 50 GB.
    """

    repository: str
    name: str
    url: str
    size: int
    version: str
    sha256: str | None = None
    source: tuple[str, str | None] | None = None

    def part(self, folder: Path) -> Path:
        """Where it arrives. A file that has changed on the hub is not resumed."""
        return folder / f"{self.name}.{self.version[:16]}.part"

    def num_arrived(self, folder: Path) -> int:
        return next((path.stat().st_size for path in (folder / self.name, self.part(folder)) if path.exists()), 0)


def models_folder() -> Path:
    return Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "quorum", "models")


@contextmanager
def alone(lock: Path, model: str) -> Iterator[None]:
    """Wait until no other process downloads this model."""
    with lock.open("w") as file:
        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            say(f"waiting for another process that downloads {model}")
            fcntl.flock(file, fcntl.LOCK_EX)
        yield


def check_disk(model: str, files: Sequence[HubFile], folder: Path, *, more_bytes: int = 0) -> None:
    """Raise QuorumError unless the rest of the files fits into a folder, and `more_bytes` beside them."""
    needed = sum(file.size - file.num_arrived(folder) for file in files) + more_bytes
    free = shutil.disk_usage(folder).free
    if needed > free:
        raise QuorumError(
            f"{model} needs {needed / 1e9:.1f} GB of disk space while it is set up, and {models_folder()} has "
            f"{free / 1e9:.1f} GB. Free some space, or set XDG_CACHE_HOME to a folder on another disk."
        )


def download(files: Sequence[HubFile], folder: Path) -> None:
    """Download what is missing. A file gets its name only when it is complete.

    Raises:
        QuorumError: the hub cannot be reached, refuses a file, or sends another one.
    """
    with Progress(sum(file.size for file in files) // MB, "MB", doing="downloading") as progress:
        progress.resume(sum(file.num_arrived(folder) for file in files) // MB)
        for file in files:
            if not (folder / file.name).exists():
                _fetch(file, folder, progress)


def _fetch(file: HubFile, folder: Path, progress: Progress) -> None:
    from huggingface_hub.constants import MAX_HTTP_DOWNLOAD_SIZE

    part = file.part(folder)
    try:
        if file.size <= MAX_HTTP_DOWNLOAD_SIZE:
            _fetch_rest(file, part, progress)
        elif not part.exists():
            _fetch_whole(file, part)
            progress.add(file.size // MB)
    except Exception as error:
        raise failed_download(file.repository, error) from error
    with part.open("rb") as written:
        digest = hashlib.file_digest(written, "sha256").hexdigest()
    if file.sha256 not in (None, digest):
        part.unlink()
        raise WrongContent(
            f"{file.name} of {file.repository} is not the file that was expected. Run the command again."
        )
    part.rename(folder / file.name)


def _fetch_rest(file: HubFile, part: Path, progress: Progress) -> None:
    """`hf_hub_download` would start again after an interruption."""
    from huggingface_hub.file_download import http_get
    from huggingface_hub.utils import build_hf_headers, disable_progress_bars  # type: ignore[attr-defined]

    with part.open("ab") as stream, disable_progress_bars():
        counted = cast(BinaryIO, _CountedFile(stream, progress))
        http_get(file.url, counted, resume_size=stream.tell(), headers=build_hf_headers(), expected_size=file.size)


def _fetch_whole(file: HubFile, part: Path) -> None:
    """The hub sends its largest files only in its own protocol, Xet, which shows its own progress."""
    from huggingface_hub import hf_hub_download

    path, commit = file.source or (file.name, None)
    staging = part.with_suffix(".xet")
    shutil.rmtree(staging, ignore_errors=True)  # what an interrupted download has left cannot be resumed
    Path(hf_hub_download(file.repository, path, revision=commit, local_dir=staging)).rename(part)
    shutil.rmtree(staging)


class _CountedFile:
    """A file that reports how many megabytes are written to it."""

    def __init__(self, file: BinaryIO, progress: Progress) -> None:
        self._file, self._progress = file, progress

    def write(self, chunk: bytes) -> None:
        before = self._file.tell() // MB
        self._file.write(chunk)
        if num_new := self._file.tell() // MB - before:
            self._progress.add(num_new)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._file, name)


def failed_download(repository: str, error: Exception) -> QuorumError:
    """The error to show for one of the hub's client, whose type depends on the HTTP library."""
    from huggingface_hub.errors import GatedRepoError

    if isinstance(error, GatedRepoError):
        return InputError(
            f"{repository} is gated. Accept its terms at https://huggingface.co/{repository}, and set HF_TOKEN."
        )
    reason = " ".join(str(error).split())[:200].rstrip(". ") or type(error).__name__
    return QuorumError(
        f"cannot download {repository} from Hugging Face: {reason}. The model needs the network once. Check the "
        "connection and run the command again; it resumes."
    )
