"""A worker process of `pool.py`: `python -m quorum.programs.worker`.

Its standard input is a socket with messages of JSON. For each batch, [deadline in CPU seconds, [source, ...]], it sends
[[status, answer, [state, ...]], ...]. Its first message says that it is ready. It ends when the socket closes, or at a
limit on memory or CPU time.
"""

import contextlib
import gc
import json
import os
import resource
import signal
from multiprocessing.connection import Connection

from quorum.programs.execution import execute

MEMORY_BYTES = 512 * 2**20
MAX_OPEN_FILES = 16
GARBAGE_THRESHOLD = 50_000  # the default spends a third of the time on compiled steps, which live long


def main() -> None:
    pipe = Connection(os.dup(0))
    gc.set_threshold(GARBAGE_THRESHOLD)
    execute("answer = sum([i for i in range(3)])")  # triggers late imports
    _silence()
    _limit_process()
    with contextlib.suppress(EOFError):
        _reply(pipe, "ready")
        while True:
            deadline_s, sources = json.loads(pipe.recv_bytes())
            signal.setitimer(signal.ITIMER_PROF, deadline_s)  # the signal ends the process
            executions = [execute(source) for source in sources]
            signal.setitimer(signal.ITIMER_PROF, 0)
            _reply(pipe, [(e.status, e.answer, e.states) for e in executions])


def _silence() -> None:
    """Point standard input, output and error to the null device. Until then, the parent's user sees errors."""
    null = os.open(os.devnull, os.O_RDWR)
    for descriptor in (0, 1, 2):
        os.dup2(null, descriptor)
    os.close(null)


def _limit_process() -> None:
    """Limit memory and open files, and forbid new processes, written files and core dumps. Lower limits stay."""
    for kind, limit in (
        (resource.RLIMIT_AS, MEMORY_BYTES),
        (resource.RLIMIT_NPROC, 0),
        (resource.RLIMIT_NOFILE, MAX_OPEN_FILES),
        (resource.RLIMIT_FSIZE, 0),
        (resource.RLIMIT_CORE, 0),
    ):
        hard = resource.getrlimit(kind)[1]
        lowest = limit if hard == resource.RLIM_INFINITY else min(limit, hard)
        resource.setrlimit(kind, (lowest, lowest))


def _reply(pipe: Connection, message: object) -> None:
    pipe.send_bytes(json.dumps(message, separators=(",", ":"), allow_nan=False).encode())


if __name__ == "__main__":
    main()
