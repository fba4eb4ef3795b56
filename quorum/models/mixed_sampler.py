"""Several generators that take turns."""

import contextlib
import threading
from collections.abc import Generator, Iterator, Sequence
from dataclasses import dataclass, replace
from queue import SimpleQueue

from quorum.models.base_sampler import BaseSampler
from quorum.models.names import AND
from quorum.models.protocols import Completion, Request, SamplingParams
from quorum.models.remote.sample_tasks import Draw, in_tasks


@dataclass(frozen=True)
class MixedSampler(BaseSampler):
    """Several generators that take turns: sample i of a problem comes from generator i modulo their number.

    Attributes:
        samplers: at least two.
        run_together: sample from all at the same time, which suits models on servers. Otherwise one after the other.
    """

    samplers: tuple[BaseSampler, ...]
    run_together: bool

    @property
    def name(self) -> str:
        return AND.join(sampler.name for sampler in self.samplers)

    @property
    def is_slow(self) -> bool:
        return any(sampler.is_slow for sampler in self.samplers)

    @property
    def max_concurrent(self) -> int | None:
        """The smallest, since the others wait for that generator's samples."""
        limits = [sampler.max_concurrent for sampler in self.samplers]
        return min((limit for limit in limits if limit is not None), default=None)

    @property
    def num_cheap(self) -> int | None:
        """The smallest, if all are known."""
        return min(sampler.num_cheap or 0 for sampler in self.samplers) or None

    @property
    def chat(self) -> bool:
        return any(sampler.chat for sampler in self.samplers)

    def does_reason(self, params: SamplingParams, *, system: str | None = None) -> bool:
        return any(sampler.does_reason(params, system=system) for sampler in self.samplers)

    def token_limit(self, params: SamplingParams, *, system: str | None = None) -> int | None:
        """The largest."""
        limits = [sampler.token_limit(params, system=system) for sampler in self.samplers]
        known = [limit for limit in limits if limit is not None]
        return max(known) if len(known) == len(limits) else None

    @property
    def has_slots(self) -> bool:
        return self.draws_in_tasks

    @property
    def draws_in_tasks(self) -> bool:
        return all(sampler.draws_in_tasks for sampler in self.samplers)

    def keep_caches(self) -> None:
        for sampler in self.samplers:
            sampler.keep_caches()

    @property
    def has_server(self) -> bool:
        return all(sampler.has_server for sampler in self.samplers)

    @property
    def calls_tools(self) -> bool:
        return all(sampler.calls_tools for sampler in self.samplers)

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        """See `Sampler`. Each completion's `provenance` names its model."""
        if self.draws_in_tasks:
            yield from in_tasks(self, requests, params)
            return
        shares = [self._share(number, requests, params) for number in range(len(self.samplers))]
        if self.run_together:
            yield from _together(shares)
        else:
            for share in shares:
                yield from share

    def draw(self, request: Request, sample: int, params: SamplingParams) -> Draw:
        number = self._number(request.samples[sample] if request.samples else sample)
        sampler, places = self.samplers[number], self._places(number, request)
        return _NamedDraw(sampler.draw(self._part(request, places), places.index(sample), params), sampler.name)

    def is_up(self) -> bool:
        """Whether any of the generators can be reached."""
        return any(sampler.is_up() for sampler in self.samplers)

    def _places(self, number: int, request: Request) -> list[int]:
        """The indices of the seeds that one generator gets."""
        samples = request.samples or range(len(request.seeds))
        return [place for place, sample in enumerate(samples) if self._number(sample) == number]

    def _part(self, request: Request, places: Sequence[int]) -> Request:
        """The request for some seeds, with the numbers that they have among their generator's samples."""
        samples, on_text = request.samples or range(len(request.seeds)), request.on_text
        return replace(
            request,
            seeds=tuple(request.seeds[place] for place in places),
            samples=tuple(samples[place] // len(self.samplers) for place in places),
            on_text=None if on_text is None else lambda index, text: on_text(places[index], text),
        )

    def _share(self, number: int, requests: Sequence[Request], params: SamplingParams) -> Generator[Completion]:
        """The completions of one generator."""
        sampler = self.samplers[number]
        places = [self._places(number, request) for request in requests]
        indices = [index for index, own in enumerate(places) if own]
        asked = [self._part(requests[index], places[index]) for index in indices]
        for completion in sampler.sample(asked, params) if asked else ():
            index = indices[completion.request]
            yield replace(_named(completion, sampler.name), request=index, sample=places[index][completion.sample])

    def _number(self, sample: int) -> int:
        return sample % len(self.samplers)


@dataclass(frozen=True)
class _NamedDraw:
    """A sample whose completion names its model."""

    draw: Draw
    model: str

    @property
    def is_open(self) -> bool:
        return self.draw.is_open

    async def complete(self) -> Completion:
        return _named(await self.draw.complete(), self.model)

    def cancelled(self) -> Completion:
        return _named(self.draw.cancelled(), self.model)


def _named(completion: Completion, model: str) -> Completion:
    return replace(completion, provenance={"model": model, **completion.provenance})


def _together(shares: Sequence[Generator[Completion]]) -> Iterator[Completion]:
    """Yield from all generators as completions arrive. An error is raised when the others have ended."""
    arrived: SimpleQueue[Completion | BaseException | None] = SimpleQueue()
    stopped = threading.Event()

    def run(share: Generator[Completion]) -> None:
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
