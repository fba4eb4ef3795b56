"""The errors that Quorum raises on purpose.

QuorumError                exit code 1
├── EvaluatorFailed        an evaluator raised an exception, or returned something other than scores
├── Unavailable            a service does not answer; it may work later
└── InputError             exit code 2: a file, an option or a request is invalid
    ├── NeedsOption        the command works with one more option
    └── RowError           a row of a file is invalid

A message starts with the problem and ends with the fix: "`k` must be at most the number of samples (13); got 64. Use
--k 13."
"""

import contextlib
import difflib
import re
from collections.abc import Iterable, Iterator
from pathlib import Path

IN_MEMORY = Path("data")  # stands in for a path if rows do not come from a file
_IN_PYTHON = {"from": "importer", "field": "fields={'OURS': 'THEIRS'}"}  # options with other names
MOST_COMPARED = 40  # characters; comparing a long text with every name takes seconds


class QuorumError(Exception):
    """A failure that the user can understand and act on."""


class EvaluatorFailed(QuorumError):
    """An evaluator gave no usable scores. The message is safe to show to a server's clients; the log has the rest."""


class Unavailable(QuorumError):
    """A service does not answer. It may work later.

    Attributes:
        has_answered: whether the service answered earlier requests of the same job.
    """

    has_answered = False


class InputError(QuorumError):
    """A file, an option or a request from the user is invalid.

    Messages name options as on the command line. A note, which only tracebacks show, names the arguments in Python.
    """

    def __init__(self, message: str) -> None:
        super().__init__(message)
        options = dict.fromkeys(re.findall(r"(?<!\S)--([a-z][a-z-]+)", message))
        if options:
            names = (_IN_PYTHON.get(option, option.replace("-", "_")) for option in options)
            self.add_note(f"In Python, options are keyword arguments: {', '.join(names)}.")


def place_of(path: Path | str, line: int) -> str:
    """`samples.jsonl:3`, or `row 3 of the data` for rows in memory."""
    return f"row {line} of the data" if path == IN_MEMORY else f"{path}:{line}"


def unknown(kind: str, name: str, available: Iterable[str]) -> InputError:
    """The error for a name that does not exist: "unknown strategy 'maj'. Did you mean maj1? Available: maj1, w.rr"."""
    names = list(available)
    near = difflib.get_close_matches(name, names, n=1) if len(name) <= MOST_COMPARED else []
    hint = f" Did you mean {near[0]}?" if near else ""
    return InputError(f"unknown {kind} {name!r}.{hint} Available: {', '.join(names)}")


class NeedsOption(InputError):
    """An error that more arguments would fix. The command line prints the command with them."""

    def __init__(self, message: str, arguments: tuple[str, ...] = ()) -> None:
        super().__init__(message)
        self.arguments = arguments


class RowError(InputError):
    """A row of a file is invalid.

    Args:
        path: the file.
        line: 1-based line number, or the 1-based row number of a Parquet file.
        problem: what is wrong with it, and the fix.
    """

    def __init__(self, path: Path | str, line: int, problem: str) -> None:
        super().__init__(f"{place_of(path, line)}: {problem}")
        self.path = Path(path)
        self.line = line
        self.problem = problem
        self.arguments: tuple[str, ...] = ()  # with which the command was found to work


class ExplainedImportError(ImportError):
    """A failed import whose message says how to fix it."""


@contextlib.contextmanager
def explained_imports() -> Iterator[None]:
    """In a `with` block or as a decorator: raise failed imports with an explanation, where there is one."""
    try:
        yield
    except ImportError as error:
        text = explanation(error)
        if text is None:
            raise
        raise ExplainedImportError(text, name=error.name, path=error.path) from None


def explanation(error: ImportError, *, needed_extra: str | None = None) -> str | None:
    """What went wrong with an import and how to fix it; None if Python's own message is enough.

    Args:
        needed_extra: the extra that the whole job needs, which is installed instead of the extras that it includes.
    """
    from quorum.installation import INCLUDED, extra_with, install_command  # slow to import

    if "libgomp.so" in str(error):
        return "the system's OpenMP library is missing. Run: sudo apt-get install libgomp1 (or dnf install libgomp)"
    package = (error.name or "").partition(".")[0]
    extra = extra_with(package) if isinstance(error, ModuleNotFoundError | ExplainedImportError) else None
    if extra in INCLUDED.get(needed_extra, ()):
        extra = needed_extra
    return extra and f"{package} is not installed. Run: {install_command(extra)}"
