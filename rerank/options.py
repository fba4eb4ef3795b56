"""From the user's options to a selector. This is the only place that knows the defaults and the kinds of evaluators."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from quorum.errors import InputError, unknown
from quorum.models.base_evaluator import BaseEvaluator
from quorum.reranking.scoring_rules import ALL, EXACT, SCORING_RULES
from quorum.reranking.selector import SELECTORS, HasSelector, Selector, selector_name
from quorum.reranking.strategies import (
    DEFAULT_K,
    DEFAULT_STRATEGY,
    DEFAULT_TOP_N,
    RERANKER,
    STRATEGIES,
    VOTE,
    WEIGHTED_VOTE,
    check_parameters,
)
from quorum.reranking.strategy_selector import Calibration, ComparisonSelector, StrategySelector

if TYPE_CHECKING:
    from quorum.reranking.stopping import StopRule


@dataclass(frozen=True, kw_only=True)
class SelectorOptions:
    """How the user wants answers to be chosen.

    Attributes:
        strategy: see `selector_names`. By default the evaluator's own selector if it has one, else `w.rr.majk` if there
            are scores, else the majority vote.
        k, top_n: see `quorum.reranking.strategies.choose`.
        max_risk: the accepted share of wrong answers; None always answers.
        calibrations: from the evaluator's card, by the name of the strategy.
        scoring: one of SCORING_RULES. By default `exact` for an evaluator that makes several checks, else `all`.
    """

    strategy: str | None = None
    k: int = DEFAULT_K
    top_n: int = DEFAULT_TOP_N
    max_risk: float | None = None
    calibrations: Mapping[str, Calibration] | None = None
    scoring: str | None = None


def make_selector(
    options: SelectorOptions,
    evaluator: BaseEvaluator | None = None,
    *,
    has_scores: bool | None = None,
    stop: "StopRule | None" = None,
    num_samples: int | None = None,
    models: Collection[str] = (),
) -> Selector:
    """The selector that the options ask for.

    Args:
        evaluator: scores the candidates, or brings its own selector.
        has_scores: whether the candidates come with scores; None if they are still to be drawn.
        stop: the rule that ends sampling. The selector is then a strategy that the rule can follow, without
            calibration.
        num_samples, models: the samples per problem and the names of their generators, if known; to check `max_risk`.

    Raises:
        InputError: an option is unknown or out of range, or the options do not work together or with the evaluator.
    """
    _check(options, stop)
    name = None if options.strategy is None else selector_name(options.strategy)
    own = evaluator.selector if isinstance(evaluator, HasSelector) else None
    if name == RERANKER and (own is None or own.name != RERANKER):
        raise InputError("strategy reranker needs a reranker. Name its file with --evaluator.")
    if name == RERANKER and stop is not None:
        raise InputError(f"--stop does not work with strategy {RERANKER}. Use {VOTE} or {WEIGHTED_VOTE}.")
    if stop is not None and evaluator is not None and not evaluator.scores_alone:
        raise cannot_score_alone("--stop", evaluator)
    if own is not None and name in (None, own.name) and stop is None:
        selector = own
    elif name in SELECTORS:
        selector = SELECTORS[name]
    else:
        name = name or _default(has_scores or evaluator is not None, stop)
        selector = _strategy(name, options, evaluator, is_calibrated=stop is None)
    if selector.needs.scores and evaluator is None and not has_scores:
        raise InputError(
            f"strategy {selector.name} needs an evaluator. Name one with --evaluator, or use {VOTE}."
            if has_scores is None
            else f"strategy {selector.name} needs scores, but there are none. Pass `scores`, or use strategy='{VOTE}'."
        )
    if stop is not None:
        _check_stop(stop, selector)
    if options.max_risk is not None:
        selector.check_risk(options.max_risk, num_samples=num_samples, models=models)
    return _with_scoring(selector, options, evaluator, stop)


def _with_scoring(
    selector: Selector, options: SelectorOptions, evaluator: BaseEvaluator | None, stop: "StopRule | None"
) -> Selector:
    """The selector with its scoring rule. A default gives way where a rule that the user names is refused."""
    has_checks = evaluator is not None and evaluator.num_checks > 1
    rule = options.scoring or (EXACT if has_checks else ALL)
    if rule not in SCORING_RULES:
        raise unknown("scoring rule", rule, SCORING_RULES)
    if rule == ALL:
        return selector
    if not isinstance(selector, StrategySelector) or selector.needs.all_samples:
        why = "this way of choosing reads all solutions together"
    elif options.max_risk is not None:
        why = "--max-risk is calibrated for all scores"
    elif stop is not None and stop.is_guaranteed and selector.needs.scores:
        why = f"the stopping rule {stop} needs each score as its sample arrives"
    else:
        if selector.needs.scores:
            SCORING_RULES[rule].check(selector.strategy)
        return replace(selector, scoring=rule)
    if options.scoring is None:
        return selector
    raise InputError(f"--scoring {rule} does not work here: {why}. Use --scoring all.")


def cannot_score_alone(what: str, evaluator: object) -> InputError:
    """The error for something that needs scores of single solutions from an evaluator that compares them."""
    remedy = "Train it again: quorum train reranker" if isinstance(evaluator, HasSelector) else "Use verdicts:MODEL"
    return InputError(
        f"{what} needs a score for each solution alone, but this evaluator only compares solutions with each other. "
        f"{remedy}."
    )


def _check(options: SelectorOptions, stop: "StopRule | None") -> None:
    check_parameters(k=options.k, top_n=options.top_n)
    if options.max_risk is not None and not 0 < options.max_risk < 1:
        raise InputError(f"--max-risk must be above 0 and below 1; got {options.max_risk:g}.")
    if stop is not None and options.max_risk is not None:
        raise InputError("--stop and --max-risk cannot be combined, since a risk is calibrated for all samples.")


def _default(has_scores: bool, stop: "StopRule | None") -> str:
    if not has_scores:
        return VOTE
    return WEIGHTED_VOTE if stop is not None and stop.needs_vote else DEFAULT_STRATEGY


def _strategy(name: str, options: SelectorOptions, evaluator: BaseEvaluator | None, *, is_calibrated: bool) -> Selector:
    strategy, kind = STRATEGIES[name], StrategySelector
    if evaluator is not None and not evaluator.scores_alone and strategy.needs_scores:
        if isinstance(evaluator, HasSelector):  # its scores include the votes, which would count twice
            raise cannot_score_alone(f"strategy {name}", evaluator)
        kind = ComparisonSelector
    calibrations = options.calibrations if is_calibrated else None
    return kind(strategy, options.k, options.top_n, calibrations)


def _check_stop(stop: "StopRule", selector: Selector) -> None:
    if selector.name not in STRATEGIES:
        raise InputError(f"--stop does not work with strategy {selector.name}. Use {VOTE} or {WEIGHTED_VOTE}.")
    stop.check(selector.name)
