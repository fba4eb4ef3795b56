"""Several generators that take turns."""

import contextlib
import threading
from collections.abc import Generator, Iterator, Sequence
from dataclasses import dataclass, replace
from queue import SimpleQueue

from quorum.models.names import AND
from quorum.models.protocols import Completion, Request, Sampler, SamplingParams
from quorum.models.threaded_slots import is_threaded, one_by_one


@dataclass(frozen=True)
class MixedSampler:
    """Several generators that take turns: sample i of a problem comes from generator i modulo their number.

    Attributes:
        samplers: at least two.
        run_together: sample from all at the same time, which suits models on servers. Otherwise one after the other.
    """

    samplers: tuple[Sampler, ...]
    run_together: bool

    @property
    def name(self) -> str:
        return AND.join(sampler.name for sampler in self.samplers)

    @property
    def is_threaded(self) -> bool:
        return all(map(is_threaded, self.samplers))

    has_slots = is_threaded

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        """See `Sampler`. Each completion's `provenance` names its model."""
        if self.has_slots and any(request.slots is not None for request in requests):
            yield from one_by_one(
                requests, lambda one: next(self._share(self._number(one.samples[0]), [one], params), None)
            )
            return
        shares = [self._share(number, requests, params) for number in range(len(self.samplers))]
        if self.run_together:
            yield from _together(shares)
        else:
            for share in shares:
                yield from share

    def _share(
        self, number: int, requests: Sequence[Request], params: SamplingParams
    ) -> Generator[Completion, None, None]:
        """The completions of one generator."""
        sampler = self.samplers[number]
        places = [
            [
                i
                for i, sample in enumerate(request.samples or range(len(request.seeds)))
                if self._number(sample) == number
            ]
            for request in requests
        ]
        indices = [index for index, found in enumerate(places) if found]
        asked = [
            replace(requests[i], seeds=tuple(requests[i].seeds[j] for j in places[i]), samples=()) for i in indices
        ]
        for completion in sampler.sample(asked, params) if asked else ():
            index = indices[completion.request]
            yield replace(
                completion,
                request=index,
                sample=places[index][completion.sample],
                provenance={"model": sampler.name, **completion.provenance},
            )

    def _number(self, sample: int) -> int:
        return sample % len(self.samplers)


def _together(shares: Sequence[Generator[Completion, None, None]]) -> Iterator[Completion]:
    """Yield from all generators as completions arrive. An error is raised when the others have ended."""
    arrived: SimpleQueue[Completion | BaseException | None] = SimpleQueue()
    stopped = threading.Event()

    def run(share: Generator[Completion, None, None]) -> None:
        try:
            with contextlib.closing(share):
                for completion in share:
                    arrived.put(completion)
                    if stopped.is_set():
                        break
            arrived.put(None)
        except BaseException as error:
            arrived.put(error)

    for share in shares:
        threading.Thread(target=run, args=(share,), name="generator", daemon=True).start()
    errors: list[BaseException] = []
    num_running = len(shares)
    try:
        while num_running:
            found = arrived.get()
            if isinstance(found, Completion):
                yield found
                continue
            num_running -= 1
            if found is not None:
                errors.append(found)
    finally:
        stopped.set()
    if errors:
        raise errors[0]
