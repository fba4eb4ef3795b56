"""What a generator can do. Every engine inherits `BaseSampler`, and overrides the members in which it differs.

To add a member, declare it here and forward it in `SamplerWrapper`. A test fails if a wrapper drops it.
"""

from abc import ABC, abstractmethod
from collections.abc import Generator, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from quorum.models.protocols import Completion, Request, Sampler, SamplingParams
from quorum.models.slots import Slots

if TYPE_CHECKING:
    from quorum.models.remote.sample_tasks import Draw


class BaseSampler(ABC):
    """A `Sampler` with every optional member. A class attribute can take the place of a property."""

    if TYPE_CHECKING:  # a real property would keep subclasses from assigning it

        @property
        def name(self) -> str: ...

    @abstractmethod
    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        """See `Sampler`."""

    # What decides the defaults; see `quorum/solving/defaults.py`.

    @property
    def is_slow(self) -> bool:
        """Whether a user would wait minutes for 32 samples, as with a real model on a CPU."""
        return False

    @property
    def max_concurrent(self) -> int | None:
        """How many samples it writes at once; None if as many as it is asked for, or if that is unknown."""
        return None

    @property
    def num_cheap(self) -> int | None:
        """How many samples of a slow model take little longer together than one alone; None if that is unknown."""
        return None

    @property
    def own_evaluator(self) -> str | None:
        """The name of the evaluator that ships with this model, if there is one."""
        return None

    # The model.

    @property
    def chat(self) -> bool:
        """Whether prompts go through a chat template."""
        return False

    def does_reason(self, params: SamplingParams, *, system: str | None = None) -> bool:
        """Whether the model thinks before it answers, with these parameters and this system message.

        The first call may send a request to a server.
        """
        return False

    def token_limit(self, params: SamplingParams, *, system: str | None = None) -> int | None:
        """The length at which samples are cut off; None if only the context limits them."""
        return params.token_limit(is_chat=self.chat, reasons=self.does_reason(params, system=system))

    # How it samples.

    @property
    def has_slots(self) -> bool:
        """Whether it honours `Request.slots`. Others draw every sample that they are asked for."""
        return False

    @property
    def draws_in_tasks(self) -> bool:
        """Whether it has `draw`, so that each sample is a task of the event loop."""
        return False

    def draw(self, request: Request, sample: int, params: SamplingParams) -> "Draw":
        """The sample for the seed with this index. Nothing is sent yet."""
        raise NotImplementedError

    @property
    def batches_greedy(self) -> bool:
        """Whether it has `sample_with_greedy`."""
        return False

    def sample_with_greedy(
        self, requests: Sequence[Request], params: SamplingParams, greedy: Sequence[int | None]
    ) -> Iterator[Completion]:
        """Like `sample`, but for each request, the seed with the index in `greedy` is decoded at temperature 0."""
        raise NotImplementedError

    def keep_caches(self) -> None:
        """From now on, keep what was read for one prompt while samples of other prompts run, if the engine can."""
        return

    @property
    def torch_model(self) -> Any | None:
        """The PyTorch module that runs in this process, for hooks on its forward passes."""
        return None

    # A model behind HTTP.

    @property
    def has_server(self) -> bool:
        """Whether the model runs on a server, which batches requests by itself."""
        return False

    def is_up(self) -> bool:
        """Whether its server can be reached now. A generator without a server always can."""
        return True

    @property
    def calls_tools(self) -> bool:
        """Whether a request may offer tools, and gets `Completion.tool_calls` back."""
        return False

    @property
    def forwards(self) -> bool:
        """Whether it has `forward`."""
        return False

    def forward(self, body: Mapping[str, Any], slots: Slots | None = None) -> Generator[dict[str, Any]]:
        """Send a body to `/chat/completions` once. Yield the reply, or with `stream`, each event as it arrives.

        The request ends when `slots` is cancelled or the generator is closed.

        Raises:
            ErrorReply: the server answers with an error.
            Unavailable: it does not answer, or its stream breaks off.
        """
        raise NotImplementedError


class SamplerWrapper(BaseSampler):
    """Passes every member on to another generator.

    A wrapper that changes `sample` must also change `draw` and `sample_with_greedy`, or declare that it has neither.
    """

    if TYPE_CHECKING:

        @property
        def inner(self) -> BaseSampler: ...

    @property
    def name(self) -> str:
        return self.inner.name

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        return self.inner.sample(requests, params)

    @property
    def is_slow(self) -> bool:
        return self.inner.is_slow

    @property
    def max_concurrent(self) -> int | None:
        return self.inner.max_concurrent

    @property
    def num_cheap(self) -> int | None:
        return self.inner.num_cheap

    @property
    def own_evaluator(self) -> str | None:
        return self.inner.own_evaluator

    @property
    def chat(self) -> bool:
        return self.inner.chat

    def does_reason(self, params: SamplingParams, *, system: str | None = None) -> bool:
        return self.inner.does_reason(params, system=system)

    def token_limit(self, params: SamplingParams, *, system: str | None = None) -> int | None:
        return self.inner.token_limit(params, system=system)

    @property
    def has_slots(self) -> bool:
        return self.inner.has_slots

    @property
    def draws_in_tasks(self) -> bool:
        return self.inner.draws_in_tasks

    def draw(self, request: Request, sample: int, params: SamplingParams) -> "Draw":
        return self.inner.draw(request, sample, params)

    @property
    def batches_greedy(self) -> bool:
        return self.inner.batches_greedy

    def sample_with_greedy(
        self, requests: Sequence[Request], params: SamplingParams, greedy: Sequence[int | None]
    ) -> Iterator[Completion]:
        return self.inner.sample_with_greedy(requests, params, greedy)

    def keep_caches(self) -> None:
        self.inner.keep_caches()

    @property
    def torch_model(self) -> Any | None:
        return self.inner.torch_model

    @property
    def has_server(self) -> bool:
        return self.inner.has_server

    def is_up(self) -> bool:
        return self.inner.is_up()

    @property
    def calls_tools(self) -> bool:
        return self.inner.calls_tools

    @property
    def forwards(self) -> bool:
        return self.inner.forwards

    def forward(self, body: Mapping[str, Any], slots: Slots | None = None) -> Generator[dict[str, Any]]:
        return self.inner.forward(body, slots)


class _OwnSampler(BaseSampler):
    """A user's object. Only a few optional members are read from it, since others might mean something else there."""

    def __init__(self, own: Sampler) -> None:
        self._own = own

    @property
    def name(self) -> str:
        return self._own.name

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        return self._own.sample(requests, params)

    @property
    def has_slots(self) -> bool:
        return bool(getattr(self._own, "has_slots", False))

    def does_reason(self, params: SamplingParams, *, system: str | None = None) -> bool:
        return bool(getattr(self._own, "reasons", False))


def as_sampler(sampler: Sampler) -> BaseSampler:
    """The generator with every member. An engine stays as it is, and a user's own object is adapted."""
    return sampler if isinstance(sampler, BaseSampler) else _OwnSampler(sampler)
