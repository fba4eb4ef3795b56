"""A plan: a way to choose an answer, with a number of samples and perhaps a stopping rule; its accuracy and cost.

Shapes: P problems, M plans.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from math import ceil, hypot

import numpy as np

from quorum.reranking.display.names import RERANKER, title
from quorum.reranking.estimators.intervals import intervals, wilson_interval
from quorum.reranking.options import SelectorOptions, make_selector
from quorum.reranking.planning.bounds import simultaneous_lower
from quorum.reranking.scoring_rules import ALL
from quorum.reranking.selector import Selector
from quorum.reranking.stopping.rules import parse_rule
from quorum.reranking.strategies import VOTE
from quorum.types import FloatArray


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class Plan:
    """A way to answer problems.

    Attributes:
        n: samples per problem; the maximum if there is a stopping rule.
        k: K or TopN of the strategy; None without a parameter.
        stop: the stopping rule; None to always draw n samples.
        scoring: the scoring rule.
        uses_reranker: whether the evaluator is a reranker that learns from the samples; it is cross-validated.
        values: (P,) probability that the answer is correct.
        estimator: as in `Estimate`, "replay" with a stopping rule, or "cross-validated" for a reranker without one.
        samples, samples_scored: samples started, and calls of the evaluator; means per problem.
        tokens, prompt_tokens, evaluator_tokens: generated, read by the generator, and read by the evaluator; means per
            problem. None if samples have neither token counts nor texts.
        wait: the mean time until the answer, as a multiple of that of the full vote; None without tokens.
        seconds, cost: per problem; None without rates or tokens.
        standard_error: of the accuracy.
        low, high: 95% interval of the accuracy, over problems.
        lower: a lower bound of the accuracy that holds for all plans at once.
    """

    strategy: str
    n: int
    k: int | None = None
    stop: str | None = None
    scoring: str = ALL
    uses_reranker: bool = False
    values: FloatArray
    estimator: str
    samples: float
    samples_scored: float
    tokens: float | None = None
    prompt_tokens: float | None = None
    evaluator_tokens: float | None = None
    wait: float | None = None
    seconds: float | None = None
    cost: float | None = None
    standard_error: float = 0.0
    low: float = 0.0
    high: float = 1.0
    lower: float = 0.0

    @property
    def name(self) -> str:
        name = title(RERANKER, self.n) if self.uses_reranker else title(self.strategy, self.n, self.k)
        return " ".join(part for part in (name, self.stop, self.scoring) if part and part != ALL)

    @property
    def is_fixed(self) -> bool:
        """Whether it has no rule that saves samples or scores."""
        return self.stop is None and self.scoring == ALL

    @property
    def is_race(self) -> bool:
        return self.stop is not None and not parse_rule(self.stop).counts_in_order

    @property
    def total_tokens(self) -> float | None:
        """Generated and read, by generator and evaluator."""
        return None if self.tokens is None else self.tokens + (self.prompt_tokens or 0) + (self.evaluator_tokens or 0)

    @property
    def accuracy(self) -> float:
        return float(self.values.mean())

    @property
    def effort(self) -> float:
        """The value that plans are compared by: cost, else seconds, else tokens, else samples drawn and scored."""
        if self.cost is not None:
            return self.cost
        if self.seconds is not None:
            return self.seconds
        return self.samples + self.samples_scored if self.total_tokens is None else self.total_tokens


def planned_selector(strategy: str) -> Selector:
    """What a server chooses with if it runs a plan with this strategy."""
    return make_selector(SelectorOptions(strategy=strategy), has_scores=True)


def with_bounds(plans: Sequence[Plan], *, confidence: float, seed: int) -> list[Plan]:
    """Compute the intervals and bounds of plans.

    The `standard_error` of the given plans only covers drawing subsets. That of the result also covers the choice of
    problems.
    """
    values_PM = np.stack([plan.values for plan in plans], axis=1)
    noise_M = np.array([plan.standard_error for plan in plans])
    errors_M = np.sqrt(values_PM.var(axis=0, ddof=min(1, len(values_PM) - 1)) / len(values_PM) + noise_M**2)
    lower_M = simultaneous_lower(values_PM, errors_M, confidence=confidence, seed=seed)
    return [
        replace(plan, standard_error=float(error), low=span.low, high=span.high, lower=float(lower))
        for plan, error, span, lower in zip(plans, errors_M, intervals(values_PM, seed=seed), lower_M, strict=True)
    ]


def full_vote(plans: Sequence[Plan]) -> Plan:
    """The majority vote over the most samples."""
    return max((plan for plan in plans if plan.strategy == VOTE and plan.stop is None), key=lambda plan: plan.n)


def future_interval(plan: Plan, num_problems: int) -> tuple[float, float]:
    """The range to expect for the accuracy of one run on `num_problems` other problems, with 95% confidence.

    Combines the plan's own interval with that of the run, in which each problem is answered once. On each side, the
    squared distances from the accuracy add up, as for independent errors.

    Source: recovering variances from limits, Zou and Donner 2008; interval of the run, Wilson 1927.
    """
    run_low, run_high = wilson_interval(plan.accuracy * num_problems, num_problems)
    below = hypot(plan.accuracy - plan.low, plan.accuracy - run_low)
    above = hypot(plan.high - plan.accuracy, run_high - plan.accuracy)
    return max(0.0, plan.accuracy - below), min(1.0, plan.accuracy + above)


def frontier(plans: Sequence[Plan]) -> list[Plan]:
    """The plans that are more accurate than every cheaper one, cheapest first.

    Accuracies are compared as they are printed, in percent with one decimal.
    """
    best: list[Plan] = []
    for plan in sorted(plans, key=lambda plan: (plan.effort, -plan.accuracy)):
        if not best or round(100 * plan.accuracy, 1) > round(100 * best[-1].accuracy, 1):
            best.append(plan)
    return best


def problems_to_confirm(plan: Plan, target: float) -> int | None:
    """The number of problems at which the lower bound would reach the target, if the measured accuracy is right.

    None if the accuracy is below the target. The gap shrinks with the square root of the number of problems.
    """
    if plan.accuracy <= target:
        return None
    return ceil(len(plan.values) * ((plan.accuracy - plan.lower) / (plan.accuracy - target)) ** 2)
