"""The models of a server, loaded in its worker process."""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from quorum.errors import explained_imports
from quorum.loading.by_name import EMBEDDED, asked_model, asks_generator, uses_http
from quorum.loading.calibration import load_calibrations
from quorum.loading.solving import load_models, named_evaluator
from quorum.models import Evaluator, Sampler
from quorum.models.capabilities import asked_sampler
from quorum.server.worker import Models
from quorum.solving.options import SolverOptions


@dataclass(frozen=True)
class NamedModels:
    """Loads the models of a `quorum.Solver` with the same arguments."""

    generator: str
    evaluator: str | Evaluator | None
    options: SolverOptions = field(default_factory=SolverOptions)

    @property
    def named_evaluator(self) -> str | None:
        named = named_evaluator(self.generator, self.evaluator, self.options.method)
        return named if isinstance(named, str) else None

    @explained_imports()
    def __call__(self) -> Models:
        loaded = load_models(self.generator, self.evaluator, self.options, command="serve")
        sampler, evaluator, name = loaded.generator, loaded.evaluator, self.named_evaluator
        return Models(
            sampler=sampler,
            params=loaded.generation.params,
            prompt=loaded.generation.prompt,
            evaluator=evaluator,
            calibrations=load_calibrations(name),
            notices=loaded.notes,
            shares_batches=not uses_http(self.generator),
            evaluator_uses_http=name is not None and uses_http(name),
            before_sampling=_before_passes(sampler),
            before_scoring=_before_passes(asked_sampler(evaluator) or evaluator),
        )

    @property
    def modules(self) -> tuple[str, ...]:
        """Modules that are slow to import, for the process that workers are forked from."""
        modules = {"quorum.loading.serving"}
        for name in filter(None, (self.generator, self.named_evaluator)):
            if asks_generator(name):
                modules.add("quorum.evaluator.generative.methods")
            if asked_model(name) == EMBEDDED:
                modules.add("quorum.embedded.engines")
            elif uses_http(name):
                modules |= {"quorum.models.openai_engine", "quorum.evaluator.generative.reply_evaluator"}
            else:
                modules |= {"quorum.models.transformers_engine", "quorum.evaluator.scoring"}
        return tuple(sorted(modules))


def _before_passes(engine: Sampler | Evaluator | None) -> Callable[[Callable[[], None]], None] | None:
    """Registers a function to call before each forward pass of an in-process model. It can end unneeded work."""
    model: Any = getattr(engine, "model", None)
    model = getattr(getattr(model, "reader", None), "model", model)  # an evaluator wraps its model in a reader
    if not hasattr(model, "register_forward_pre_hook"):
        return None
    return lambda check: model.register_forward_pre_hook(lambda *_: check())
