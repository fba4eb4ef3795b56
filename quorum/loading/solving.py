"""From the user's options to loaded models. Python, the commands and the server all take these two steps."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from quorum.loading import by_name as load
from quorum.loading.calibration import before_loading, load_calibrations
from quorum.loading.generation import Generation, generation, generator_options
from quorum.loading.local import LOCAL, is_local
from quorum.models import Completion, Evaluator, Request, Sampler, SamplingParams
from quorum.models.base_evaluator import BaseEvaluator
from quorum.models.base_sampler import BaseSampler, as_sampler
from quorum.programs.sandbox import check_interpreter
from quorum.solving.defaults import Calibrations, Defaults, derive_defaults, evaluator_name
from quorum.solving.options import NONE, SolverOptions


@dataclass(frozen=True)
class _UnloadedGenerator(BaseSampler):
    """Stands for a generator that is still a name. `local` brings its evaluator."""

    name: str

    @property
    def chat(self) -> bool:
        return True

    @property
    def own_evaluator(self) -> str | None:
        return LOCAL if is_local(self.name) else None

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        raise NotImplementedError


class NoGenerator(BaseSampler):
    """The generator of a server that only scores and reranks."""

    name = NONE

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        return iter(())


def _before_loading(generator: str | Sampler) -> BaseSampler:
    return _UnloadedGenerator(generator) if isinstance(generator, str) else as_sampler(generator)


def named_evaluator(generator: str | Sampler, evaluator: str | Evaluator | None, method: str | None) -> str | None:
    """The name of the evaluator that `load_models` will load; see `evaluator_name`."""
    return evaluator_name(_before_loading(generator), evaluator, method)


def check_options(generator: str | Sampler, evaluator: str | Evaluator | None, options: SolverOptions) -> None:
    """Refuse what cannot work, before any language model loads.

    Raises:
        InputError: the options do not work together, or with the models.
    """
    named = named_evaluator(generator, evaluator, options.method)
    names = [name for name in (generator, named) if isinstance(name, str)]
    load.check_option("--device", options.device, *names)
    load.check_option("--precision", options.precision if names else None, *names)
    if options.run_code:
        check_interpreter()

    def stand_in(name: str) -> tuple[BaseEvaluator, Calibrations]:
        calibrations = load_calibrations(name)
        return before_loading(name), calibrations

    derive_defaults(_before_loading(generator), evaluator, options, load=stand_in)


@dataclass(frozen=True)
class LoadedModels:
    """A solver's models, their defaults, and what users should know about them."""

    generator: BaseSampler
    evaluator: BaseEvaluator | None
    calibrations: Calibrations
    defaults: Defaults
    generation: Generation
    notes: tuple[str, ...]


def load_models(
    generator: str | Sampler, evaluator: str | Evaluator | None, options: SolverOptions, *, command: str
) -> LoadedModels:
    """Load the models that are given by name, and adapt a user's own. Notes suggest `command`, such as "solve"."""
    asked = generation(generator, generator_options(vars(options)))
    notes: list[str] = []
    if isinstance(generator, str):
        notes += load.notices(generator, named_evaluator(generator, evaluator, options.method), command=command)
        precision = load.precision_for(generator, options.precision)
        sampler = load.load_generator(generator, device=options.device, precision=precision, chat=options.chat)
    else:
        sampler = as_sampler(generator)

    def load_evaluator(name: str) -> tuple[BaseEvaluator, Calibrations]:
        precision = load.precision_for(name, options.precision)
        loaded = load.load_evaluator(name, device=options.device, precision=precision, generator=sampler)
        notes.extend(load.evaluator_notes(loaded))
        return loaded, load_calibrations(name)

    judge, calibrations, defaults = derive_defaults(sampler, evaluator, options, load=load_evaluator)
    return LoadedModels(sampler, judge, calibrations, defaults, asked, tuple(notes))
