"""The file of the local model: it is downloaded and converted once, and kept in the user's cache."""

import fcntl
import hashlib
import os
import shutil
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any, BinaryIO, cast

from quorum.errors import QuorumError
from quorum.terminal import Progress, say

REPOSITORY = "HuggingFaceTB/SmolLM3-3B"
REVISIONS = ("fcdab600285a1a9288ed2b08a38e2499bb9cca79", "main")  # a mirror may have only the second
NAME = REPOSITORY.partition("/")[2]
FILES = {  # with their SHA-256
    "config.json": "c72b1031274ff4626e434d0019e88e95a767460135db9ee492eb80652b786af1",
    "tokenizer.json": "7b6a500b662a34eb3f0374db856ba4ad7de4c81040571d78dc0d357238930005",
    "chat_template.jinja": None,  # several versions of it are in use with the same weights
    "model-00001-of-00002.safetensors": "e5eed4113a925264c33e3cdf76cd9f547c06a207ef2270914a7274a2bf685ffd",
    "model-00002-of-00002.safetensors": "6c3ad90646457295723e4da5ee8afac47006e20407b122df5174693dd8d68a43",
}
ADAPTER = Path(__file__).with_name("verdict.gguf")  # activated LoRA for these weights; see lab/studies/local_verifier
PROGRAM_ADAPTER = ADAPTER.with_name("programs.gguf")  # optional LoRA for programs; see lab/studies/cascade
CONVERTED_SHARE = 0.31  # of the download; 4.5 bits a weight instead of 16
MB = 10**6


@dataclass(frozen=True)
class HubFile:
    """A file to download."""

    name: str
    url: str
    size: int
    etag: str

    def part(self, folder: Path) -> Path:
        """Where it arrives. A file that has changed on the hub is not resumed."""
        return folder / f"{self.name}.{self.etag[:16]}.part"

    def num_arrived(self, folder: Path) -> int:
        return next((path.stat().st_size for path in (folder / self.name, self.part(folder)) if path.exists()), 0)


def model_path() -> Path:
    return Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "quorum", "models", f"{NAME}-Q4_0.gguf")


def model_file(check_memory: Callable[[int], object]) -> Path:
    """The model in llama.cpp's format. Only the first call needs the network, and an interrupted one resumes.

    Args:
        check_memory: gets the size that the file will have, and may refuse it before the download starts.

    Raises:
        QuorumError: the hub cannot be reached, or the disk is too small.
    """
    path = model_path()
    if path.exists():
        return path
    folder = path.with_suffix(".download")
    folder.mkdir(parents=True, exist_ok=True)
    with _alone(path.with_suffix(".lock")):
        if not path.exists():
            from quorum.models.llama_cpp.convert import write_gguf

            if not all((folder / name).exists() for name in FILES):
                _download(folder, check_memory)
            write_gguf(folder, path)
        shutil.rmtree(folder, ignore_errors=True)
    return path


@contextmanager
def _alone(lock: Path) -> Iterator[None]:
    with lock.open("w") as file:
        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            say(f"waiting for another process that downloads {NAME}")
            fcntl.flock(file, fcntl.LOCK_EX)
        yield


def _download(folder: Path, check_memory: Callable[[int], object]) -> None:
    files = [_described(name) for name in FILES]
    total, arrived = sum(file.size for file in files), sum(file.num_arrived(folder) for file in files)
    converted = int(CONVERTED_SHARE * total)
    check_memory(converted)
    needed, free = total - arrived + converted, shutil.disk_usage(folder).free
    if needed > free:
        raise QuorumError(
            f"{NAME} needs {needed / 1e9:.1f} GB of disk space while it is set up, and {folder.parent} has "
            f"{free / 1e9:.1f} GB. Free some space, or set XDG_CACHE_HOME to a folder on another disk."
        )
    say(
        f"Downloading {REPOSITORY} once: {total / 1e9:.1f} GB. At 4 bits it then keeps {converted / 1e9:.1f} GB in "
        f"{folder.parent}. If you interrupt it, the download resumes."
    )
    with Progress(total // MB, "MB", doing="downloading") as progress:
        progress.resume(arrived // MB)
        for file in files:
            if not (folder / file.name).exists():
                _fetch(file, folder, progress)


def _described(name: str) -> HubFile:
    from huggingface_hub import get_hf_file_metadata, hf_hub_url

    for revision in REVISIONS:
        url = hf_hub_url(REPOSITORY, name, revision=revision)
        try:
            metadata = get_hf_file_metadata(url, timeout=10)
            return HubFile(name, url, metadata.size or 0, metadata.etag or "")
        except Exception as error:  # the type depends on the HTTP library
            failure = error
    raise _unreachable(failure) from failure


def _fetch(file: HubFile, folder: Path, progress: Progress) -> None:
    """Download the rest of a file. `hf_hub_download` would start again after an interruption."""
    from huggingface_hub.file_download import http_get
    from huggingface_hub.utils import build_hf_headers, disable_progress_bars  # type: ignore[attr-defined]

    part = file.part(folder)
    with part.open("ab") as stream, disable_progress_bars():
        counted, headers = cast(BinaryIO, _CountedFile(stream, progress)), build_hf_headers()
        try:
            http_get(file.url, counted, resume_size=stream.tell(), headers=headers, expected_size=file.size)
        except Exception as error:
            raise _unreachable(error) from error
    with part.open("rb") as written:
        digest = hashlib.file_digest(written, "sha256").hexdigest()
    if FILES[file.name] not in (None, digest):
        part.unlink()
        raise QuorumError(
            f"{file.name} of {REPOSITORY} is not the file that Quorum was tested with. Run the command again. If that "
            "fails too, the file has changed on the hub: update Quorum."
        )
    part.rename(folder / file.name)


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


def _unreachable(error: Exception) -> QuorumError:
    reason = " ".join(str(error).split())[:200].rstrip(". ") or type(error).__name__
    return QuorumError(
        f"cannot download {REPOSITORY} from Hugging Face: {reason}. The model `local` needs the network once. Check "
        "the connection and run the command again; it resumes."
    )
