"""A pool of processes that replaces workers that die."""

import contextlib
import math
import os
import re
import time
from collections import Counter, deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice
from multiprocessing import connection
from multiprocessing.connection import Connection
from pathlib import Path
from types import TracebackType
from typing import Any, Self

from quorum.errors import QuorumError
from quorum.runs.children import THREADS, function_child
from quorum.runs.gpus import VISIBLE, gpus_of_worker
from quorum.runs.supervisor import StartFailed, Supervisor

PENDING_PER_WORKER = 4  # enough to keep a worker busy, few enough to bound the memory of a long stream
MOST_DEATHS = 3  # workers that one item may kill before the pool gives up on it
# What torchrun sets. A worker is no rank, and vLLM would wait for torchrun's store if it saw these.
_RANK = re.compile(r"(LOCAL_|GROUP_|ROLE_)?(RANK|WORLD_SIZE)$|MASTER_(ADDR|PORT)$|TORCHELASTIC_")

CGROUP = Path("/sys/fs/cgroup")
_QUOTA_FILES = (("cpu.max",), ("cpu/cpu.cfs_quota_us", "cpu/cpu.cfs_period_us"))  # of cgroups 2 and 1

type _Numbered[Item] = tuple[int, Item]


def num_workers() -> int:
    """The CPU cores that this process may use, also under a container's quota."""
    num_cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    for names in _QUOTA_FILES:
        with contextlib.suppress(OSError, ValueError):  # there is no such cgroup, or its quota is "max"
            quota, period = (int(word) for name in names for word in (CGROUP / name).read_bytes().split())
            if quota > 0:
                return min(num_cores, math.ceil(quota / period))
    return num_cores


@dataclass(slots=True)
class _Worker:
    """A place in the pool with its share of the GPUs, and the item that its process is working on."""

    supervisor: Supervisor
    item: tuple[int, Any] | None = None

    def send(self, function: Callable[[Any], Any], item: tuple[int, Any]) -> bool:
        """Start work on an item; False if the process is dead."""
        try:
            self.supervisor.pipe.send((function, item[1]))
        except ConnectionError:
            self.supervisor.lost()
            return False
        self.item = item
        return True

    def stop(self) -> None:
        self.item = None
        self.supervisor.stop()


class Pool:
    """Worker processes, started when they are first needed.

    Each worker computes with one thread unless OMP_NUM_THREADS is set, so that results do not depend on the number of
    workers. Workers end with this process, however it ends.

    Args:
        gpus: to divide among the workers, each of which sees only its own; see `gpus_of_worker`.
        preload: see `function_child`.
    """

    def __init__(self, workers: int, *, gpus: Sequence[str] = (), preload: Sequence[str] | None = None) -> None:
        self._num_workers = workers
        self._gpus, self._preload = gpus, preload
        self._workers: list[_Worker] = []
        self.takes_part = False  # whether this process is one of the workers
        self.most_waiting = PENDING_PER_WORKER * workers

    def map[Item, Result](
        self, function: Callable[[Item], Result], items: Iterable[Item], *, alone_s: float = 0.0
    ) -> Iterator[Result]:
        """Apply a function to a stream of items, and yield the results in order.

        At most four items per worker wait at any time. With one worker, everything runs in this process.

        Args:
            alone_s: CPU seconds to work in this process before starting others, which is faster for short streams.
                This process then stays one of the workers: it works while the others start or are busy. With 0, only
                other processes work.

        Raises:
            QuorumError: an item killed its worker three times, often because memory ran out, or no worker starts.
        """
        if self._num_workers == 1:
            yield from map(function, items)
            return
        self.takes_part = alone_s > 0
        items, end_s = iter(items), time.process_time() + alone_s
        while time.process_time() < end_s:
            alone = list(islice(items, 1))
            if not alone:
                return
            yield function(alone[0])
        results: dict[int, Result] = {}
        num_yielded = 0
        run = _Run(self, function, items, may_take=lambda num_taken: num_taken - num_yielded <= self.most_waiting)
        for (number, _), result in run.results():
            if result is None:
                raise QuorumError("a worker process died, often because memory ran out. Use --workers 1.")
            results[number] = result[0]
            while num_yielded in results:
                ready = results.pop(num_yielded)
                num_yielded += 1
                yield ready

    def each[Item](self, work: Callable[[Item], None], items: Iterable[Item]) -> Iterator[tuple[Item, bool]]:
        """A `quorum.runs.batches.Backend`: yields each item when it is done, in any order.

        Even a single worker is a separate process.

        Raises:
            QuorumError: the first three items all killed their workers.
        """
        num_done = num_failed = 0
        for (_, item), result in _Run(self, work, items, may_take=lambda _: True).results():
            num_done, num_failed = num_done + (result is not None), num_failed + (result is None)
            if num_done == 0 and num_failed == MOST_DEATHS:
                raise QuorumError(
                    f"all workers died on the first {num_failed} batches, often because memory ran out. Use fewer "
                    "--workers, or none."
                )
            yield item, result is not None

    def free_worker(self) -> _Worker | None:
        """An idle worker, started if necessary. None if all are busy, or if this process can work while one starts."""
        for worker in [worker for worker in self._workers if worker.item is None]:
            if self._can_work(worker):
                return worker
        if len(self._workers) >= self._num_workers - self.takes_part:
            return None
        worker = _Worker(Supervisor(function_child(self._environment(len(self._workers)), preload=self._preload)))
        self._workers.append(worker)
        return worker if self._can_work(worker) else None

    def _can_work(self, worker: _Worker) -> bool:
        try:
            worker.supervisor.start()
        except StartFailed:
            if not self.takes_part:
                raise
            self._workers.remove(worker)  # the others do its work
            self._num_workers -= 1
            return False
        return not self.takes_part or worker.supervisor.is_ready()

    def _environment(self, slot: int) -> dict[str, str]:
        environment = {THREADS: "1", **{name: value for name, value in os.environ.items() if not _RANK.match(name)}}
        if self._gpus:
            environment[VISIBLE] = ",".join(gpus_of_worker(slot, self._num_workers, self._gpus))
        return environment

    def busy_workers(self) -> list[_Worker]:
        return [worker for worker in self._workers if worker.item is not None]

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        for worker in self._workers:
            worker.supervisor.kill()  # all of them before waiting for any
        for worker in self._workers:
            worker.stop()


class _Run[Item, Result]:
    """One pass of a function over a stream of items."""

    def __init__(
        self,
        pool: Pool,
        function: Callable[[Item], Result],
        items: Iterable[Item],
        *,
        may_take: Callable[[int], bool],
    ) -> None:
        self._pool = pool
        self._function = function
        self._items = enumerate(items)
        self._num_taken = 0
        self._may_take = may_take
        self._waiting: deque[_Numbered[Item]] = deque()
        self._deaths: Counter[int] = Counter()

    def results(self) -> Iterator[tuple[_Numbered[Item], tuple[Result] | None]]:
        """Yield numbered items with their results, or None for an item that killed its worker three times.

        When the caller stops iterating, busy workers are killed.
        """
        try:
            while True:
                self._assign()
                busy = {worker.supervisor.pipe: worker for worker in self._pool.busy_workers()}
                if not busy and not self._waiting:
                    return
                # While the workers work, read ahead, and then help them
                has_worked = len(self._waiting) < self._pool.most_waiting and self._take()
                if self._pool.takes_part and self._waiting and not has_worked:
                    item = self._waiting.popleft()
                    yield item, (self._function(item[1]),)
                    has_worked = True
                for pipe in connection.wait(list(busy), 0 if has_worked else None):
                    assert isinstance(pipe, Connection)
                    yield from self._received(busy[pipe])
        finally:
            for worker in self._pool.busy_workers():
                worker.stop()

    def _take(self) -> bool:
        taken = list(islice(self._items, 1)) if self._may_take(self._num_taken) else []
        self._waiting += taken
        self._num_taken += len(taken)
        return bool(taken)

    def _assign(self) -> None:
        while (self._waiting or self._take()) and (worker := self._pool.free_worker()):
            if worker.send(self._function, self._waiting[0]):
                self._waiting.popleft()

    def _received(self, worker: _Worker) -> Iterator[tuple[_Numbered[Item], tuple[Result] | None]]:
        """Handle a worker's result, error or death."""
        item = worker.item
        assert item is not None
        try:
            answer = worker.supervisor.pipe.recv()
        except EOFError, OSError:  # a worker that dies while sending leaves half a message
            if worker.supervisor.has_started:
                self._deaths[item[0]] += 1
            worker.item = None
            worker.supervisor.lost()
            if self._deaths[item[0]] == MOST_DEATHS:
                yield item, None
            else:
                self._waiting.appendleft(item)
            return
        if answer is None:
            worker.supervisor.confirm()
            return
        worker.item = None
        is_result, value = answer
        if not is_result:
            raise value
        yield item, (value,)
