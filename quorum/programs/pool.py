"""Run many programs in worker processes, which stay alive between calls.

The limits in `limits.py` stop every program long before a worker reaches its own limits on memory and CPU time. If a
worker dies or hangs anyway, its batch is halved and each half runs again, until one program is left. A program that
ends two workers when it runs alone gets the status "error" or "timeout", and all others get their results.
"""

import contextlib
import json
import os
import signal
import subprocess
import sys
import threading
from collections import deque
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from functools import partial
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any

from quorum.programs.execution import Execution
from quorum.programs.machine import MAX_CHARACTERS
from quorum.runs.pool import num_workers
from quorum.runs.supervisor import Supervisor

MAX_BATCH = 128  # programs
MAX_BATCH_BYTES = 48_000  # a pipe takes this much without a reader
MAX_REPLY_BYTES = 2**23  # far more than the states of a batch
DEADLINE_S = 5.0  # CPU seconds per batch; a program within its limits takes at most a tenth of a second
WALL_SLACK_S = 30.0  # extra time on a busy machine
START_TIMEOUT_S = 60.0  # imports take a tenth of a second, but much longer on a busy machine


def execute_many(
    sources: Sequence[str], *, workers: int | None = None, deadline_s: float = DEADLINE_S
) -> list[Execution]:
    """Run programs in worker processes. Returns the same results as `execute`, in the same order.

    Workers cannot write files or start processes, and their memory and CPU time are limited. They return JSON: the
    status, the answer and the states.

    Args:
        sources: any texts. Those over the size limits are rejected without being sent.
        workers: number of processes; by default, one per available CPU core.
        deadline_s: CPU seconds per batch. A program that takes longer by itself is a "timeout".

    Raises:
        QuorumError: a worker cannot be started.
        ValueError: `workers` is less than 1.
    """
    if workers is not None and workers < 1:
        raise ValueError(f"`workers` must be at least 1; got {workers}")
    batches = deque(_batches(sources))
    executions = [Execution("error", None, ())] * len(sources)
    is_cancelled = threading.Event()
    with _pool.lock:
        ready = _workers(min(workers or num_workers(), len(batches)))
        with ThreadPoolExecutor(max(1, len(ready))) as threads:
            run = partial(_run_batches, sources, batches, executions, set(), deadline_s, is_cancelled)
            try:
                list(threads.map(run, ready))
            except BaseException:
                is_cancelled.set()
                for worker in ready:
                    worker.kill()  # the next call replaces it
                raise
    return executions


def worker_pids() -> list[int | None]:
    """The process ids of the running workers."""
    processes = [worker.process for worker in _pool.workers]
    return [process.pid for process in processes if process is not None and process.exitcode is None]


def close() -> None:
    """End all workers. The next call of `execute_many` starts new ones."""
    with _pool.lock:
        while _pool.workers:
            _pool.workers.pop().stop()


class _WorkerProcess(subprocess.Popen[bytes]):
    """A process of `worker.py`. Unlike those of multiprocessing, it gets none of this one's variables or modules."""

    def __init__(self, pipe: Connection) -> None:
        root = Path(__file__).resolve().parents[2]
        path = os.pathsep.join(filter(None, (str(root), os.environ.get("PYTHONPATH"))))
        super().__init__(
            [sys.executable, "-P", "-m", "quorum.programs.worker"],
            stdin=pipe.fileno(),
            stdout=subprocess.DEVNULL,
            cwd="/",
            env={"PYTHONPATH": path, "PYTHONDONTWRITEBYTECODE": "1", "PYTHONHASHSEED": "0", "PATH": os.defpath},
            start_new_session=True,  # so that it gets no Ctrl-C from the terminal
        )

    @property
    def exitcode(self) -> int | None:
        return self.poll()

    def join(self, timeout: float | None = None) -> None:
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.wait(timeout)


@dataclass(slots=True)
class _Pool:
    lock: threading.Lock = field(default_factory=threading.Lock)
    workers: list[Supervisor] = field(default_factory=list)
    is_hooked: bool = False  # whether the fork handler is registered


_pool = _Pool()


def _workers(count: int) -> list[Supervisor]:
    if not _pool.is_hooked:
        os.register_at_fork(after_in_child=_forget)
        _pool.is_hooked = True
    while len(_pool.workers) < count:
        _pool.workers.append(Supervisor(_WorkerProcess, name="a program worker"))
    return _pool.workers[:count]


def _forget() -> None:
    """In a forked process, the workers belong to the parent: close our copies of their pipes and start new ones."""
    _pool.lock = threading.Lock()  # a thread that does not exist after the fork may have held it
    while _pool.workers:
        if (worker := _pool.workers.pop()).process is not None:
            worker.pipe.close()


def _make_ready(worker: Supervisor) -> None:
    """Raises StartFailed."""
    if worker.process is not None and worker.process.exitcode is not None:  # it ended between two calls
        worker.stop()
    while not worker.has_started:
        worker.start()
        if not worker.is_ready(wait_s=START_TIMEOUT_S) and worker.process is not None:  # it hangs
            worker.lost()


def _ask(worker: Supervisor, request: object, *, timeout_s: float) -> Any:
    """Send JSON and wait for the reply; None if the worker has ended, is late or writes too much."""
    with contextlib.suppress(EOFError, OSError):
        worker.pipe.send_bytes(json.dumps(request).encode())
        if worker.pipe.poll(timeout_s):
            return json.loads(worker.pipe.recv_bytes(MAX_REPLY_BYTES))
    return None


def _batches(sources: Sequence[str]) -> Iterator[list[int]]:
    """Indices of programs to run together: enough to make the cost of a message negligible."""
    batch: list[int] = []
    num_bytes = 0
    for index, source in enumerate(sources):
        if len(source) > MAX_CHARACTERS or not source.isascii():
            continue
        length = len(json.dumps(source)) + 2
        if batch and (len(batch) >= MAX_BATCH or num_bytes + length > MAX_BATCH_BYTES):
            yield batch
            batch, num_bytes = [], 0
        batch.append(index)
        num_bytes += length
    if batch:
        yield batch


def _run_batches(
    sources: Sequence[str],
    batches: deque[list[int]],
    executions: list[Execution],
    suspects: set[int],
    deadline_s: float,
    is_cancelled: threading.Event,
    worker: Supervisor,
) -> None:
    """Run batches in one worker until none are left, and store the results in `executions`."""
    while not is_cancelled.is_set():
        try:
            indices = batches.popleft()
        except IndexError:
            return
        _make_ready(worker)
        reply = _ask(worker, [deadline_s, [sources[i] for i in indices]], timeout_s=deadline_s + WALL_SLACK_S)
        if reply is not None:
            for index, (status, answer, states) in zip(indices, reply, strict=True):
                executions[index] = Execution(status, answer, tuple(states))
            continue
        exit_status = worker.lost()
        if len(indices) > 1:
            middle = len(indices) // 2
            batches.extendleft((indices[middle:], indices[:middle]))
        elif suspects.isdisjoint(indices):  # the first time may be chance: someone killed the worker
            suspects.update(indices)
            batches.appendleft(indices)
        else:
            is_late = exit_status in (-signal.SIGPROF, -signal.SIGKILL)  # killed by its timer or by us
            executions[indices[0]] = Execution("timeout" if is_late else "error", None, ())
