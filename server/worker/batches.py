"""One generator for all jobs.

While it draws a batch, new requests gather. The next batch takes all of them that use the same sampling parameters.
Seeds decide each sample, so an answer never depends on what else is in the batch.
"""

import threading
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace

from quorum.models import Completion, Request, SamplingParams
from quorum.models.base_sampler import BaseSampler, SamplerWrapper
from quorum.server.worker.jobs import Job, JobStopped

MAX_SAMPLES = 1024  # per shared batch; a larger request gets its own batch


@dataclass(eq=False)
class Entry:
    """The sampling requests of one job."""

    job: Job
    requests: tuple[Request, ...]
    params: SamplingParams
    num_sent: int = 0

    @property
    def num_samples(self) -> int:
        return sum(len(request.seeds) for request in self.requests)


class Batcher:
    """Draws the samples of all jobs.

    Args:
        sampler: the generator.
        on_batch: called with the number of requests and samples of each batch.
    """

    def __init__(self, sampler: BaseSampler, *, on_batch: Callable[[int, int], None]) -> None:
        self.sampler = sampler
        self._on_batch = on_batch
        self._waiting: deque[Entry] = deque()
        self._changed = threading.Condition()
        self._current: list[Entry] = []
        threading.Thread(target=self._run, name="batches", daemon=True).start()

    def put(self, entry: Entry) -> None:
        with self._changed:
            self._waiting.append(entry)
            self._changed.notify()

    def check(self) -> None:
        """Raise JobStopped if only cancelled jobs wait for samples of the current batch."""
        unfinished = [entry for entry in self._current if entry.num_sent < entry.num_samples]
        if unfinished and all(entry.job.stopped.is_set() for entry in unfinished):
            raise JobStopped

    def _run(self) -> None:
        while True:
            self._current = self._next_batch()
            if self._current:
                self._draw(self._current)

    def _next_batch(self) -> list[Entry]:
        """The oldest entry and those that can be drawn with it."""
        with self._changed:
            self._changed.wait_for(lambda: self._waiting)
            waiting = [entry for entry in self._waiting if not entry.job.stopped.is_set()]
            batch: list[Entry] = []
            num_samples = 0
            for entry in waiting:
                if batch and (entry.params != batch[0].params or num_samples + entry.num_samples > MAX_SAMPLES):
                    continue
                batch.append(entry)
                num_samples += entry.num_samples
            self._waiting = deque(entry for entry in waiting if entry not in batch)
            return batch

    def _draw(self, entries: list[Entry]) -> None:
        try:
            self._deliver(entries)
        except JobStopped:
            return
        except BaseException as error:
            for entry in entries:
                if len(entries) > 1 and entry.num_sent == 0:  # retry each alone, to find out which one fails
                    self._current = [entry]
                    self._draw([entry])
                else:
                    entry.job.arrived.put(error)

    def _deliver(self, entries: list[Entry]) -> None:
        owners = [(entry, i) for entry in entries for i in range(len(entry.requests))]
        requests = [entry.requests[i] for entry, i in owners]
        self._on_batch(len(entries), sum(entry.num_samples for entry in entries))
        for completion in self.sampler.sample(requests, entries[0].params):
            entry, i = owners[completion.request]
            entry.num_sent += 1
            entry.job.arrived.put(replace(completion, request=i))
            if entry.num_sent == entry.num_samples:
                entry.job.arrived.put(None)
            self.check()
        for entry in entries:
            if entry.num_sent < entry.num_samples:
                entry.job.arrived.put(None)


@dataclass(frozen=True)
class JobSampler(SamplerWrapper):
    """The shared generator as one job's sampler."""

    batcher: Batcher
    job: Job

    draws_in_tasks = batches_greedy = calls_tools = forwards = False  # everything goes through the batches

    @property
    def inner(self) -> BaseSampler:
        return self.batcher.sampler

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        self.batcher.put(Entry(self.job, tuple(requests), params))
        while True:
            self.job.check()
            arrived = self.job.arrived.get()
            if arrived is None:
                return
            if isinstance(arrived, BaseException):
                raise arrived
            yield arrived
