"""Draw samples as tasks of the event loop, and hand them to the thread that waits for them."""

import asyncio
import math
import time
from collections.abc import Generator, Sequence
from concurrent.futures import Future
from dataclasses import replace
from queue import Empty, SimpleQueue
from typing import Protocol, runtime_checkable

from quorum.errors import QuorumError, Unavailable
from quorum.models.caller import check_caller
from quorum.models.protocols import Completion, Request, SamplingParams
from quorum.models.remote.event_loop import event_loop, submit
from quorum.models.slots import SampleQueue
from quorum.runs.threads import LOOK_UP_S

LAST_REPLIES_S = 120.0  # how long to wait for the samples under way when the server does not answer new ones


class Draw(Protocol):
    """One sample that a server is asked for."""

    @property
    def is_open(self) -> bool:
        """Whether a server is working on it."""
        ...

    async def complete(self) -> Completion: ...

    def cancelled(self) -> Completion:
        """What is known of it after it was cancelled."""
        ...


@runtime_checkable
class DrawsInTasks(Protocol):
    """A sampler whose samples are tasks."""

    def draw(self, request: Request, sample: int, params: SamplingParams) -> Draw:
        """The sample for the seed with this index. Nothing is sent yet."""
        ...


def in_tasks(sampler: DrawsInTasks, requests: Sequence[Request], params: SamplingParams) -> Generator[Completion]:
    """Yield completions as they finish, as `quorum.models.slots` describes. Closing the iterator cancels the rest.

    Raises:
        QuorumError: from a sample. Those under way are yielded first, because hosted models are paid for.
    """
    tasks = _Tasks(sampler, requests, params)
    failure: QuorumError | None = None
    failed_s, has_answered = math.inf, False
    try:
        tasks.start(range(len(requests)))
        while tasks.running and time.monotonic() - failed_s < LAST_REPLIES_S:
            try:
                number, completion = tasks.next()
            except Empty:
                pass
            except QuorumError as error:
                if not has_answered and not isinstance(error, Unavailable):
                    raise
                failure, failed_s = failure or error, min(failed_s, time.monotonic())
            else:
                has_answered = True
                yield completion
                tasks.start([number] if failure is None else [])
            if failure is not None:
                tasks.drop_waiting()
    finally:
        for future in tasks.running:
            future.cancel()
    if failure is not None:
        raise failure


class _Tasks:
    """The samples of one call."""

    def __init__(self, sampler: DrawsInTasks, requests: Sequence[Request], params: SamplingParams) -> None:
        self._sampler, self._requests, self._params = sampler, requests, params
        self._queues = [SampleQueue(request) for request in requests]
        self._ended: SimpleQueue[Future[Completion]] = SimpleQueue()
        self.running: dict[Future[Completion], tuple[int, int, Draw]] = {}

    def start(self, numbers: Sequence[int]) -> None:
        """Fill the free slots of some requests. The samples start at the same moment, so they can share a request."""
        together = asyncio.Event()
        for number in numbers:
            request = self._requests[number]
            for sample in self._queues[number].take():
                draw = self._sampler.draw(request, sample, self._params)
                future = submit(_completed(draw, together))
                self.running[future] = number, sample, draw
                future.add_done_callback(self._ended.put)
                if request.slots is not None:
                    request.slots.on_cancel(future.cancel)
        loop = event_loop()
        loop.call_soon_threadsafe(
            loop.call_soon, together.set
        )  # after all have begun to wait, so they keep their order

    def next(self) -> tuple[int, Completion]:
        """The next sample that ends, with the index of its request. Raises its error, or Empty after a second."""
        future = self._ended.get(timeout=LOOK_UP_S)
        check_caller()
        if future not in self.running:
            raise Empty
        number, sample, draw = self.running.pop(future)
        self._queues[number].finish()
        completion = draw.cancelled() if future.cancelled() else future.result()
        return number, replace(completion, request=number, sample=sample)

    def drop_waiting(self) -> None:
        """Forget the samples that no server is working on, unless they have just ended."""
        for future, (_, _, draw) in list(self.running.items()):
            if not draw.is_open and future.cancel():
                del self.running[future]


async def _completed(draw: Draw, together: asyncio.Event) -> Completion:
    await together.wait()
    return await draw.complete()
