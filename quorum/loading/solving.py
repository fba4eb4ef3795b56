"""From the user's options to loaded models. Python, the commands and the server all take these two steps."""

from dataclasses import dataclass, replace

from quorum.generator.methods import find_method
from quorum.loading import by_name as load
from quorum.loading.calibration import before_loading, load_calibrations
from quorum.loading.generation import Generation, generation, generator_options
from quorum.loading.local import LOCAL, LOCAL_N, is_local, local_race
from quorum.loading.methods import check_method, critic_name, default_critic
from quorum.models import Evaluator, Sampler
from quorum.reranking.options import make_selector
from quorum.reranking.scoring import CandidateEvaluator
from quorum.solving.options import NONE, SolverOptions, selector_options
from quorum.solving.solver import check_cascade, check_rounds, stop_rule


def named_evaluator(generator: object, evaluator: str | Evaluator | None, method: str | None) -> str | Evaluator | None:
    """The evaluator to load, with its default filled in. None if there is none, or if the generator criticizes."""
    if evaluator is not None:
        return None if evaluator == NONE else evaluator
    if generator == load.EMBEDDED and load.has_embedded("evaluator"):
        return load.EMBEDDED
    return LOCAL if is_local(generator) and critic_name(method) is None else None


def resolved_options(
    generator: str | Sampler, evaluator: str | Evaluator | None, options: SolverOptions
) -> SolverOptions:
    """The options with the defaults of these models. Loads no language model.

    Raises:
        InputError: the options do not work together, or with the models.
    """
    named = named_evaluator(generator, evaluator, options.method)
    names = [name for name in (generator, named) if isinstance(name, str)]
    load.check_option("--device", options.device, *names)
    load.check_option("--precision", options.precision if names else None, *names)
    choosing, stop = selector_options(options, load_calibrations(named)), stop_rule(options)
    judge = before_loading(named or (critic_name(options.method) if evaluator is None else None))
    if find_method(options.method, None)[0].tries_programs:
        check_cascade(choosing)
    if check_method(options.method, options.rounds, run_code=options.run_code):
        check_rounds(choosing, stop)
    elif is_local(generator) and options.stop is None:
        stop = local_race(choosing, judge)
    make_selector(choosing, judge, stop=stop, num_samples=options.n)
    n = LOCAL_N if options.n is None and is_local(generator) else options.n
    if options.recalculate is None:  # a calibration holds only for samples as they were written
        is_calibrated = bool(choosing.calibrations) or isinstance(judge, CandidateEvaluator)
        options = replace(options, recalculate=is_local(generator) and not is_calibrated)
    return replace(options, n=n, stop=NONE if stop is None else str(stop))


@dataclass(frozen=True)
class LoadedModels:
    """A solver's models, and what users should know about them."""

    generator: Sampler
    evaluator: Evaluator | None
    generation: Generation
    notes: tuple[str, ...]


def load_models(
    generator: str | Sampler, evaluator: str | Evaluator | None, options: SolverOptions, *, command: str
) -> LoadedModels:
    """Load the models that are given by name. Notes suggest `command`, such as "solve"."""
    named = named_evaluator(generator, evaluator, options.method)
    asked, notes = generation(generator, generator_options(vars(options))), list[str]()
    if isinstance(generator, str):
        notes += load.notices(generator, named if isinstance(named, str) else None, command=command)
        precision = load.precision_for(generator, options.precision)
        generator = load.load_generator(generator, device=options.device, precision=precision, chat=options.chat)
        if find_method(options.method, None)[0].tries_programs and hasattr(generator, "keeps_cache"):
            generator.keeps_cache = True  # or solutions in words would overwrite the caches of the programs
    if isinstance(named, str):
        precision = load.precision_for(named, options.precision)
        named = load.load_evaluator(named, device=options.device, precision=precision, generator=generator)
        notes += load.evaluator_notes(named)
    elif evaluator is None:
        named = default_critic(options.method, generator)
    return LoadedModels(generator, named, asked, tuple(notes))
