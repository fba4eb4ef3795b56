"""What the user has left open follows from what the models declare. Python, the commands and the server share this."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass

from quorum.errors import InputError
from quorum.generator.methods import find_method
from quorum.generator.methods.independent import INDEPENDENT
from quorum.models import Evaluator
from quorum.models.base_evaluator import BaseEvaluator, as_evaluator
from quorum.models.base_sampler import BaseSampler
from quorum.models.speed import DEFAULT_N, SLOW_N, keeps_waiting
from quorum.reranking.options import SelectorOptions, make_selector
from quorum.reranking.scoring import CandidateEvaluator
from quorum.reranking.stopping import StopRule, parse_rule
from quorum.reranking.stopping.race import DEFAULT_SLOTS
from quorum.reranking.strategy_selector import Calibration
from quorum.solving.options import NONE, SolverOptions, selector_options
from quorum.solving.solver import check_method, stop_rule

SLOW_RACE = "race:agree:2"  # `python -m lab.studies.served` measures it
SERIAL_RACE = "race:agree:1"  # the same for a generator that writes one sample at a time
WIDE_RACE = "race:agree:{}:3"  # the same for one that writes many at little cost
TIMEOUT_S = 60.0  # of a request to the server
SLOW_TIMEOUT_S = 3600.0  # two cores write about ten tokens a second

Calibrations = Mapping[str, Calibration] | None
LoadEvaluator = Callable[[str], tuple[BaseEvaluator, Calibrations]]


@dataclass(frozen=True)
class Defaults:
    """How a question is solved unless its request says otherwise. The values here are those of a fast generator.

    Attributes:
        n, stop, recalculate: see `SolverOptions`.
        timeout_s: the shortest time limit of the server; `server/defaults.py` adds time for long samples and rounds.
        can_race: whether the other options allow a race.
    """

    n: int = DEFAULT_N
    stop: str = NONE
    recalculate: bool = False
    timeout_s: float = TIMEOUT_S
    can_race: bool = True


def derive_defaults(
    generator: BaseSampler, evaluator: str | Evaluator | None, options: SolverOptions, *, load: LoadEvaluator
) -> tuple[BaseEvaluator | None, Calibrations, Defaults]:
    """The evaluator, its calibrations and the defaults. An option that the user has set always wins.

    Args:
        evaluator: the user's: a name, an object, NONE, or None for the default.
        load: turns a name into an evaluator.

    Raises:
        InputError: the options do not work together, or with the models.
    """
    is_slow = keeps_waiting(generator)

    named = evaluator_name(generator, evaluator, options.method)
    calibrations = None
    judge: BaseEvaluator | None
    if named is not None:
        judge, calibrations = load(named)
    elif evaluator is None:
        judge = default_critic(options.method, generator)
    elif isinstance(evaluator, str):
        judge = None
    else:
        judge = as_evaluator(evaluator)
    choosing = selector_options(options, calibrations)
    # A calibration holds only for all samples, as they were written.
    is_calibrated = bool(calibrations) or isinstance(judge, CandidateEvaluator)

    race = _race(generator, judge, options, choosing)
    stop = stop_rule(options)
    if options.stop is None and is_slow and not is_calibrated:
        stop = race
    check_method(*find_method(options.method, options.rounds), options=choosing, stop=stop)
    selector = make_selector(choosing, judge, stop=stop, num_samples=options.n)

    n = options.n
    if n is None:
        n = selector.default_samples(SLOW_N if is_slow else DEFAULT_N, usual=DEFAULT_N)

    recalculate = options.recalculate
    if recalculate is None:
        recalculate = is_slow and not is_calibrated

    needs_time = is_slow or (judge is not None and judge.is_slow)
    defaults = Defaults(
        n=n,
        stop=NONE if stop is None else str(stop),
        recalculate=recalculate,
        timeout_s=SLOW_TIMEOUT_S if needs_time else TIMEOUT_S,
        can_race=race is not None,
    )
    return judge, calibrations, defaults


def evaluator_name(generator: BaseSampler, evaluator: str | Evaluator | None, method: str | None) -> str | None:
    """The name of the evaluator to load. None if there is none, if it is an object, or if the generator criticizes."""
    if evaluator is not None:
        return evaluator if isinstance(evaluator, str) and evaluator != NONE else None
    if find_method(method, None)[0].needs_critiques and generator.chat:  # only a chat model can write them
        return None
    return generator.own_evaluator


def default_critic(method: str | None, generator: BaseSampler) -> BaseEvaluator | None:
    """The evaluator if the user names none: for a method that needs critiques, the generator writes them."""
    if not find_method(method, None)[0].needs_critiques:
        return None
    from quorum.evaluator.generative.methods import written_verdicts

    return written_verdicts(generator)


def _race(
    generator: BaseSampler, evaluator: BaseEvaluator | None, options: SolverOptions, choosing: SelectorOptions
) -> StopRule | None:
    """The race that suits the generator; None if the options or the evaluator need all samples."""
    num_slots = generator.max_concurrent or DEFAULT_SLOTS
    if num_slots == 1:
        race = parse_rule(SERIAL_RACE)
    elif generator.num_cheap is not None:
        race = parse_rule(WIDE_RACE.format(generator.num_cheap))
    elif num_slots < DEFAULT_SLOTS or generator.is_slow:
        race = parse_rule(SLOW_RACE)
    else:
        race = parse_rule("race")
    try:
        check_method(*find_method(options.method, options.rounds), options=choosing, stop=race)
        make_selector(choosing, evaluator, stop=race)
    except InputError:
        return None
    return race


def summary(defaults: Defaults, options: SolverOptions, *, generator: str, evaluator: str | None) -> list[str]:
    """The first lines of `solve` and `serve`: what is on, and what the user could turn on."""
    on, off = [], []
    if evaluator is None:
        off.append("an evaluator (--evaluator MODEL)")
    else:
        on.append(f"the evaluator {evaluator}")
    if defaults.stop != NONE:
        on.append(f"the stopping rule {defaults.stop}")
    elif defaults.can_race and defaults.n > 1:
        off.append("a race, which stops early (--stop race)")
    if defaults.recalculate:
        on.append("recalculation")
    else:
        off.append("recalculation (--recalculate)")
    if options.method not in (None, INDEPENDENT.name):
        on.append(f"the method {options.method}")
    if options.run_code:
        on.append("Python")

    samples = "1 sample" if defaults.n == 1 else f"{defaults.n} samples"
    if defaults.stop != NONE and defaults.n > 1:
        samples = f"up to {samples}"
    first = f"Drawing {samples} from {generator}"
    lines = [f"{first}, with {_listed(on, 'and')}." if on else f"{first}."]
    if off:
        lines.append(f"You could turn on {_listed(off, 'or')}.")
    return lines


def _listed(items: list[str], word: str) -> str:
    if len(items) == 1:
        return items[0]
    return f"{', '.join(items[:-1])} {word} {items[-1]}"
