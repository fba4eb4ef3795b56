"""The models of servers and of worker processes, loaded where they run."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import cache, partial
from typing import Any

from quorum.errors import explained_imports
from quorum.loading.models import load_evaluator, load_generator
from quorum.models import Completion, Evaluator, Request, Sampler, SamplingParams
from quorum.models.options import GeneratorOptions, Precision
from quorum.server.engine import Models

# A worker keeps the model that it has loaded.
_generator = cache(load_generator)
_evaluator = cache(load_evaluator)


@dataclass(frozen=True, slots=True)
class WorkerGenerator:
    """A generator that each worker loads.

    Attributes:
        name: see `quorum.loading.models.engine_name`.
        model, device, precision, chat: see `load_generator`.
    """

    name: str
    model: str
    device: str | None
    precision: Precision | None
    chat: bool | None

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        generator = _generator(self.model, device=self.device, precision=self.precision, chat=self.chat)
        return generator.sample(requests, params)


@dataclass(frozen=True, slots=True)
class WorkerEvaluator:
    """An evaluator that each worker loads.

    Attributes:
        name: see `quorum.loading.models.engine_name`.
        model, device, precision, calibrated: see `load_evaluator`.
    """

    name: str
    model: str
    device: str | None
    precision: Precision | None
    calibrated: bool

    @property
    def num_tokens(self) -> int:
        """Unknown outside the workers."""
        return 0

    def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        evaluator = _evaluator(self.model, device=self.device, precision=self.precision, calibrated=self.calibrated)
        return evaluator.score(problem, solutions)


@dataclass(frozen=True)
class NamedModels:
    """Loads a generator and, if there is one, an evaluator.

    Attributes:
        generator, device: see `load_generator`.
        evaluator: see `load_evaluator`; None for majority voting.
        sampling: the generator's prompt and sampling parameters.
    """

    generator: str
    evaluator: str | None
    device: str | None
    sampling: GeneratorOptions

    @explained_imports()
    def __call__(self) -> Models:
        from quorum.loading.calibration import load_calibration, load_calibrations
        from quorum.loading.generation import generation
        from quorum.loading.models import evaluator_notes, is_remote, load_evaluator, load_generator, notices

        asked = generation(self.generator, self.sampling)
        sampler = load_generator(
            self.generator, device=self.device, precision=self.sampling.precision, chat=self.sampling.chat
        )
        evaluator = None
        if self.evaluator is not None:
            evaluator = load_evaluator(self.evaluator, device=self.device, generator=sampler)
        return Models(
            sampler=sampler,
            params=asked.params,
            prompt=asked.prompt,
            evaluator=evaluator,
            calibrate=None if self.evaluator is None else partial(load_calibration, self.evaluator),
            calibrations=load_calibrations(self.evaluator),
            notices=(*notices(self.generator, self.evaluator, command="serve"), *evaluator_notes(evaluator)),
            shares_batches=not is_remote(self.generator),
            evaluator_is_remote=self.evaluator is not None and is_remote(self.evaluator),
            before_sampling=_before_passes(sampler),
            before_scoring=_before_passes(getattr(evaluator, "sampler", evaluator)),
        )

    @property
    def modules(self) -> tuple[str, ...]:
        """Modules that are slow to import, for the process that engines are forked from."""
        from quorum.loading.models import EMBEDDED, asked_model, asks_generator, is_remote

        modules = {"quorum.loading.models"}
        for name in filter(None, (self.generator, self.evaluator)):
            if asks_generator(name):
                modules.add("quorum.evaluator.asking")
            if asked_model(name) == EMBEDDED:
                modules.add("quorum.embedded.engines")
            elif is_remote(name):
                modules |= {"quorum.models.openai_engine", "quorum.evaluator.reply_evaluator"}
            else:
                modules |= {"quorum.models.transformers_engine", "quorum.evaluator.scoring"}
        return tuple(sorted(modules))


def _before_passes(engine: Sampler | Evaluator | None) -> Callable[[Callable[[], None]], None] | None:
    """Registers a function to call before each forward pass of a local model. It can end unneeded work."""
    model: Any = getattr(engine, "model", None)
    model = getattr(getattr(model, "reader", None), "model", model)  # an evaluator wraps its model in a reader
    if not hasattr(model, "register_forward_pre_hook"):
        return None
    return lambda check: model.register_forward_pre_hook(lambda *_: check())
