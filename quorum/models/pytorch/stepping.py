"""The loop of the engines that decode in this process: start samples as slots allow, take a step, and cancel."""

from collections.abc import Iterable, Iterator, Sequence
from typing import Protocol

from quorum.models.protocols import Completion, Request
from quorum.models.slots import SampleQueue


class Batch(Protocol):
    """The samples of one call of an engine. Each method returns those that have ended."""

    def start(self, request: int, samples: range) -> Iterable[Completion]: ...

    def step(self) -> Iterable[Completion]: ...

    def cancel(self, request: int) -> Iterable[Completion]: ...


def sample_in_steps(requests: Sequence[Request], batch: Batch) -> Iterator[Completion]:
    """Yield completions as they finish, as `quorum.models.slots` describes."""
    queues = {number: SampleQueue(request) for number, request in enumerate(requests)}

    def counted(completions: Iterable[Completion]) -> Iterator[Completion]:
        for completion in completions:
            queues[completion.request].finish()
            yield completion

    while queues := {number: queue for number, queue in queues.items() if not queue.is_done}:
        for number, queue in queues.items():
            if queue.is_cancelled:
                yield from counted(batch.cancel(number))
            elif samples := queue.take():
                yield from counted(batch.start(number, samples))
        if any(queue.num_running for queue in queues.values()):
            yield from counted(batch.step())


def rejected(request: int, samples: Iterable[int], *, num_tokens: int, limit: int | None) -> list[Completion]:
    """The completions of a prompt that is empty or fills the context."""
    error = "The prompt is empty."
    if num_tokens and limit is not None:
        error = f"The prompt has {num_tokens:,} tokens, but the context has room for {limit - 1:,}. Shorten it."
    return [Completion(request, sample, "", 0, num_tokens, "error", error) for sample in samples]
