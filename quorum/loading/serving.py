"""The models of a server, loaded in its engine process."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from quorum.errors import explained_imports
from quorum.models import Evaluator, Sampler
from quorum.models.capabilities import asked_sampler
from quorum.models.options import GeneratorOptions
from quorum.server.engine import Models


@dataclass(frozen=True)
class NamedModels:
    """Loads a generator and, if there is one, an evaluator.

    Attributes:
        generator, device: see `load_generator`.
        evaluator: see `load_evaluator`; None for majority voting.
        sampling: the generator's prompt and sampling parameters.
        method: see `default_critic`.
    """

    generator: str
    evaluator: str | None
    device: str | None
    sampling: GeneratorOptions
    method: str | None = None

    @explained_imports()
    def __call__(self) -> Models:
        from quorum.loading.calibration import load_calibrations
        from quorum.loading.generation import generation
        from quorum.loading.methods import default_critic
        from quorum.loading.models import (
            check_option,
            evaluator_notes,
            is_remote,
            load_evaluator,
            load_generator,
            notices,
            precision_for,
        )

        precision = self.sampling.precision
        check_option("--precision", precision, self.generator, self.evaluator)
        asked = generation(self.generator, self.sampling)
        sampler = load_generator(
            self.generator,
            device=self.device,
            precision=precision_for(self.generator, precision),
            chat=self.sampling.chat,
        )
        evaluator = default_critic(self.method, sampler)
        if self.evaluator is not None:
            evaluator = load_evaluator(
                self.evaluator,
                device=self.device,
                precision=precision_for(self.evaluator, precision),
                generator=sampler,
            )
        return Models(
            sampler=sampler,
            params=asked.params,
            prompt=asked.prompt,
            evaluator=evaluator,
            calibrations=load_calibrations(self.evaluator),
            notices=(*notices(self.generator, self.evaluator, command="serve"), *evaluator_notes(evaluator)),
            shares_batches=not is_remote(self.generator),
            evaluator_is_remote=self.evaluator is not None and is_remote(self.evaluator),
            before_sampling=_before_passes(sampler),
            before_scoring=_before_passes(asked_sampler(evaluator) or evaluator),
        )

    @property
    def modules(self) -> tuple[str, ...]:
        """Modules that are slow to import, for the process that engines are forked from."""
        from quorum.loading.models import EMBEDDED, asked_model, asks_generator, is_remote

        modules = {"quorum.loading.models"}
        for name in filter(None, (self.generator, self.evaluator)):
            if asks_generator(name):
                modules.add("quorum.evaluator.generative.methods")
            if asked_model(name) == EMBEDDED:
                modules.add("quorum.embedded.engines")
            elif is_remote(name):
                modules |= {"quorum.models.openai_engine", "quorum.evaluator.generative.reply_evaluator"}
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
