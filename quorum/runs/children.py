"""Child processes that run functions of Python, and end with their parent."""

import contextlib
import multiprocessing
import os
import pickle
import signal
import sys
import threading
import traceback
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from multiprocessing import connection
from multiprocessing.connection import Connection
from multiprocessing.process import BaseProcess
from types import ModuleType
from typing import Any

from quorum.errors import InputError, QuorumError
from quorum.runs.gpus import visible_gpus
from quorum.runs.supervisor import StartFailed

THREADS = "OMP_NUM_THREADS"
SAFE_PATH = "PYTHONSAFEPATH"
_STARTING = threading.Lock()  # a start changes this process's environment for a moment


@dataclass(frozen=True)
class Child:
    """Starts a process that calls `main` with a pipe. It ends with this one, and imports nothing that this one cannot.

    It is never a fork of this process, which would copy the locks that other threads hold.

    Attributes:
        environment: all its variables.
        preload: modules that take seconds to import. One process imports them, and the children are forks of it.
        imports_main: it imports the main script, whose functions and classes it may then get.
    """

    main: Callable[[Connection], None]
    environment: Mapping[str, str]
    preload: Sequence[str] | None = None
    imports_main: bool = True
    name: str | None = None

    def __call__(self, pipe: Connection) -> BaseProcess:
        """A `quorum.runs.supervisor.Launch`."""
        context: Any = multiprocessing.get_context("spawn" if self.preload is None else "forkserver")
        process: BaseProcess = context.Process(
            target=_run, args=(self.main, pipe, dict(self.environment)), name=self.name
        )
        with _STARTING, _safe_path(), contextlib.nullcontext() if self.imports_main else _without_main():
            if self.preload is not None:
                context.set_forkserver_preload(list(self.preload))
            try:
                process.start()
            except (EOFError, ConnectionError) as error:
                raise StartFailed("the process that imports its modules died") from error
        return process


def function_child(environment: Mapping[str, str], *, preload: Sequence[str] | None = None) -> Child:
    """A child that calls the functions sent to it.

    It sends None once it has started. For each `(function, item)` that it receives, it then sends `(True, result)` or
    `(False, error)`.

    Args:
        preload: see `Child`; ignored with a GPU, since CUDA does not survive a fork. Such children only get functions
            of Quorum, so they do not import the main script, which therefore needs no `if __name__ == "__main__"`.
    """
    can_fork = preload is not None and sys.platform == "linux" and not visible_gpus()
    if can_fork:
        os.environ.setdefault("DS_ACCELERATOR", "cpu")  # or importing DeepSpeed warns on standard output
    return Child(_serve, environment, preload if can_fork else None, imports_main=preload is None)


def start_child(
    environment: Mapping[str, str], *, preload: Sequence[str] | None = None
) -> tuple[BaseProcess, Connection]:
    """Start a `function_child` that is not replaced if it dies, and return it with the pipe to it."""
    pipe, child_pipe = multiprocessing.Pipe()
    with child_pipe:
        return function_child(environment, preload=preload)(child_pipe), pipe


def portable(error: Exception) -> Exception:
    """The error, or an equivalent one if it cannot be pickled. Unexpected errors get their traceback as a note."""
    if not isinstance(error, QuorumError | OSError):
        error.add_note("".join(traceback.format_exception(error)))
    try:
        pickle.loads(pickle.dumps(error))
    except Exception:
        return (InputError if isinstance(error, InputError) else QuorumError)(str(error))
    return error


@contextlib.contextmanager
def _safe_path() -> Iterator[None]:
    """multiprocessing runs `python -c`, which would import files of the current folder in place of libraries."""
    before = os.environ.get(SAFE_PATH)
    os.environ[SAFE_PATH] = "1"
    try:
        yield
    finally:
        if before is None:
            del os.environ[SAFE_PATH]
        else:
            os.environ[SAFE_PATH] = before


@contextlib.contextmanager
def _without_main() -> Iterator[None]:
    """Hide the main script from multiprocessing, which would run it again in the child."""
    main = sys.modules["__main__"]
    sys.modules["__main__"] = ModuleType("__main__")
    try:
        yield
    finally:
        sys.modules["__main__"] = main


def _run(main: Callable[[Connection], None], pipe: Connection, environment: Mapping[str, str]) -> None:
    """What every child does first.

    Ctrl-C reaches the whole process group, so children ignore it. The parent handles it and then kills them.
    """
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    os.environ.clear()
    os.environ.update(environment)
    if "torch" in sys.modules and os.environ.get(THREADS, "").isdecimal():  # it read the variable before the fork
        sys.modules["torch"].set_num_threads(int(os.environ[THREADS]))
    threading.Thread(target=_end_with_parent, daemon=True).start()
    main(pipe)


def _serve(pipe: Connection) -> None:
    """Call functions from the pipe until it closes."""
    pipe.send(None)
    while True:
        try:
            function, item = pipe.recv()
        except EOFError:
            return
        try:
            answer: tuple[bool, Any] = True, function(item)
        except Exception as error:
            answer = False, portable(error)
        sys.stdout.flush()  # the parent may kill this process as soon as it has the answer
        pipe.send(answer)


def _end_with_parent() -> None:
    """Exit as soon as the parent process has ended."""
    parent = multiprocessing.parent_process()
    assert parent is not None
    connection.wait([parent.sentinel])
    sys.stderr.flush()
    os._exit(1)
