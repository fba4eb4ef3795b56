"""Child processes that call the functions sent to them, and end with their parent."""

import contextlib
import multiprocessing
import os
import pickle
import signal
import sys
import threading
import traceback
from collections.abc import Iterator, Mapping, Sequence
from multiprocessing import connection
from multiprocessing.connection import Connection
from multiprocessing.process import BaseProcess
from types import ModuleType
from typing import Any

from quorum.errors import InputError, QuorumError
from quorum.runs.gpus import visible_gpus

THREADS = "OMP_NUM_THREADS"


def start_child(
    environment: Mapping[str, str], *, preload: Sequence[str] | None = None
) -> tuple[BaseProcess, Connection]:
    """Start a process, and return it with the pipe to it.

    It sends None once it has started. For each `(function, item)` that it receives, it then sends `(True, result)` or
    `(False, error)`. It is never a fork of this process, which would copy the locks that other threads hold.

    Args:
        environment: all its variables.
        preload: modules that take seconds to import. Without a GPU, one process imports them, and the children are
            forks of it; CUDA does not survive a fork. Such children only get functions of Quorum, so they do not import
            the main script, which therefore needs no `if __name__ == "__main__"`.
    """
    context: Any = multiprocessing.get_context("spawn")
    if preload is not None and sys.platform == "linux" and not visible_gpus():
        os.environ.setdefault("DS_ACCELERATOR", "cpu")  # or importing DeepSpeed warns on standard output
        context = multiprocessing.get_context("forkserver")
        context.set_forkserver_preload(list(preload))
    pipe, child_pipe = context.Pipe()
    process = context.Process(target=_serve, args=(child_pipe, dict(environment)))
    with contextlib.nullcontext() if preload is None else _without_main():
        process.start()
    child_pipe.close()
    return process, pipe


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
def _without_main() -> Iterator[None]:
    """Hide the main script from multiprocessing, which would run it again in the child."""
    main = sys.modules["__main__"]
    sys.modules["__main__"] = ModuleType("__main__")
    try:
        yield
    finally:
        sys.modules["__main__"] = main


def _serve(pipe: Connection, environment: Mapping[str, str]) -> None:
    """The main function of a child: process items from the pipe until it closes.

    Ctrl-C reaches the whole process group, so children ignore it. The parent handles it and then kills them.
    """
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    os.environ.clear()
    os.environ.update(environment)
    if "torch" in sys.modules and os.environ.get(THREADS, "").isdecimal():  # it read the variable before the fork
        sys.modules["torch"].set_num_threads(int(os.environ[THREADS]))
    threading.Thread(target=_end_with_parent, daemon=True).start()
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
