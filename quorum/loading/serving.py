"""The models of a server, loaded in its worker process."""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from quorum.errors import explained_imports
from quorum.loading.by_name import asks_generator, is_model, uses_http
from quorum.loading.solving import NoGenerator, load_models, named_evaluator
from quorum.models import Evaluator
from quorum.server.worker import Models
from quorum.solving.options import NONE, SolverOptions


@dataclass(frozen=True)
class NamedModels:
    """Loads the models of a `quorum.Solver` with the same arguments. The generator may be `none`."""

    generator: str
    evaluator: str | Evaluator | None
    options: SolverOptions = field(default_factory=SolverOptions)

    @property
    def named_evaluator(self) -> str | None:
        return named_evaluator(self.generator, self.evaluator, self.options.method)

    @explained_imports()
    def __call__(self) -> Models:
        generator = NoGenerator() if self.generator == NONE else self.generator
        loaded = load_models(generator, self.evaluator, self.options, command="serve")
        sampler, evaluator, name = loaded.generator, loaded.evaluator, self.named_evaluator
        return Models(
            sampler=sampler,
            params=loaded.generation.params,
            prompt=loaded.generation.prompt,
            evaluator=evaluator,
            calibrations=loaded.calibrations,
            defaults=loaded.defaults,
            notices=loaded.notes,
            shares_batches=not sampler.has_server,
            evaluator_uses_http=name is not None and uses_http(name),
            before_sampling=_before_passes(sampler.torch_model),
            before_scoring=None if evaluator is None else _before_passes(evaluator.torch_model),
        )

    @property
    def modules(self) -> tuple[str, ...]:
        """Modules that are slow to import, for the process that workers are forked from."""
        modules = {"quorum.loading.serving"}
        for name in filter(None, (self.generator, self.named_evaluator)):
            if name == NONE or not is_model(name):
                continue
            if asks_generator(name):
                modules.add("quorum.evaluator.generative.methods")
            if uses_http(name):
                modules |= {"quorum.models.openai_engine", "quorum.evaluator.generative.reply_evaluator"}
            else:
                modules |= {"quorum.models.transformers_engine", "quorum.evaluator.scoring"}
        return tuple(sorted(modules))


def _before_passes(model: Any | None) -> Callable[[Callable[[], None]], None] | None:
    """Registers a function to call before each forward pass of an in-process model. It can end unneeded work."""
    if model is None:
        return None
    return lambda check: model.register_forward_pre_hook(lambda *_: check())
