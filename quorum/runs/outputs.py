"""No command replaces a file that the same command did not write, unless it is told to overwrite.

Beside each output `NAME` stands a hidden record, `.NAME.quorum`, with the command and the hash of the content. A file
without a record, or one that has changed since, is the user's. Empty files, pipes and devices hold nothing to lose.

`protected` names the outputs before the work starts. `atomic_file` then asks again before each gets its name.
"""

import contextlib
import hashlib
import json
from collections.abc import Iterator
from contextvars import ContextVar
from dataclasses import dataclass, field
from pathlib import Path

from quorum.errors import InputError
from quorum.samples.write import BEFORE_RENAME, UNFINISHED, atomic_file, is_stream

RECORD = ".quorum"
SETTINGS = ".settings"  # after the name of an output that can be resumed; see `quorum.runs.shards`


@dataclass
class Outputs:
    """The outputs of one command.

    Attributes:
        command: such as `train reranker`.
        remedy: how the caller asks to overwrite.
        paths: files, and folders whose files count.
        released: the hashes of files that may be replaced although they have no record.
    """

    command: str
    overwrite: bool
    remedy: str
    paths: set[Path] = field(default_factory=set)
    released: dict[Path, str] = field(default_factory=dict)

    def add(self, path: Path) -> None:
        """Protect one more output, and check it unless a run that may resume there will."""
        real = path.resolve()
        self.paths.add(real)
        is_unfinished = Path(f"{real}{UNFINISHED}").is_dir()
        has_only_settings = Path(f"{real}{SETTINGS}").is_file() and not has_record(real)
        if not (is_unfinished or has_only_settings):
            self.check(path)

    def check(self, path: Path) -> str | None:
        """The hash of a file, if this command wrote it.

        Raises:
            InputError: the file is the user's, and the command may not overwrite it.
        """
        digest = file_hash(path)
        if digest is None:
            return None
        command, digests = _read_record(path)
        if command == self.command and digest in digests:
            return digest
        if self.overwrite or self.released.get(path.resolve()) == digest:
            return None
        if command == self.command:
            raise InputError(f"{path} has changed since `quorum {command}` wrote it. {self.remedy}")
        raise InputError(f"{path} exists, and is not known as an output of `quorum {self.command}`. {self.remedy}")

    def before_rename(self, complete: Path, path: Path) -> None:
        """Check again, and record the new content. The old one stays valid, in case the process is killed now."""
        real = path.resolve()
        if real.suffix == RECORD or self.paths.isdisjoint((real, path.parent.resolve())):
            return
        digests = {digest for digest in (self.check(path), file_hash(complete)) if digest is not None}
        with atomic_file(_record_of(real), unfinished=complete.parent) as file:
            file.write(json.dumps({"command": self.command, "sha256": sorted(digests)}).encode() + b"\n")


_OUTPUTS = ContextVar[Outputs | None]("outputs", default=None)


@contextlib.contextmanager
def protected(
    command: str, *paths: Path, overwrite: bool, remedy: str = "Choose another name, or pass overwrite=True."
) -> Iterator[None]:
    """Write these outputs as a command would. Inside another such block, they count as outputs of that one's command.

    Raises:
        InputError: one of them is the user's file.
    """
    outputs = _OUTPUTS.get() or Outputs(command, overwrite, remedy)
    with contextlib.ExitStack() as stack:
        stack.callback(_OUTPUTS.reset, _OUTPUTS.set(outputs))
        stack.callback(BEFORE_RENAME.reset, BEFORE_RENAME.set(outputs.before_rename))
        protect(*paths)
        yield


def protect(*paths: Path) -> None:
    """Add outputs to those of the running command; see `protected`."""
    if (outputs := _OUTPUTS.get()) is not None:
        for path in paths:
            outputs.add(path)


def check_replaceable(path: Path, *, released: str | None = None) -> None:
    """Raise an InputError if the running command may not replace one of its outputs.

    Args:
        released: the hash of a file that an interrupted run was allowed to replace.
    """
    outputs = _OUTPUTS.get()
    if outputs is None or path.resolve() not in outputs.paths:
        return
    if released:
        outputs.released[path.resolve()] = released
    outputs.check(path)


def has_record(path: Path) -> bool:
    """Whether a file has a record. The outputs of earlier releases have none."""
    return _record_of(path).exists()


def file_hash(path: Path) -> str | None:
    """SHA-256 of a file; None if there is nothing to lose."""
    if is_stream(path) or not path.is_file() or not path.stat().st_size:
        return None
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def _record_of(path: Path) -> Path:
    real = path.resolve()
    return real.with_name(f".{real.name}{RECORD}")


def _read_record(path: Path) -> tuple[str | None, list[str]]:
    """The command that wrote a file, and the hashes that it may have. A damaged record vouches for nothing."""
    try:
        record = json.loads(_record_of(path).read_bytes())
        return record["command"], list(record["sha256"])
    except OSError, ValueError, KeyError, TypeError:
        return None, []
