"""Plans: strategies with a number of samples and perhaps a stopping rule, with their accuracy and cost.

The accuracy with n samples is averaged over subsets of n of the existing samples (`estimators/`), which is unbiased
for similar problems. Nothing is extrapolated: how accurate more samples would be is not in the data.

Shapes: P problems, M plans.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from math import ceil, hypot
from typing import TypedDict

import numpy as np

from quorum.errors import InputError
from quorum.reranking.estimators.estimates import estimate, parameter_grid
from quorum.reranking.estimators.intervals import intervals, wilson_interval
from quorum.reranking.grading import GradedProblem, has_scores
from quorum.reranking.naming import title
from quorum.reranking.planning.bounds import simultaneous_lower
from quorum.reranking.planning.costs import Rates, TokenCounts, count_tokens, samples_to_score
from quorum.reranking.stopping.replay import replay
from quorum.reranking.stopping.rules import StopRule, parse_rule, settling_strategies
from quorum.reranking.strategies import DEFAULT_TOP_NS, PLANNED_KS, STRATEGIES
from quorum.types import FloatArray

STOP_RULES = ("lossless", "anytime:0.05", "budget:0.05")
MIN_BUDGET_TO_STOP = 4  # with fewer samples, hardly any rule can stop early
NUM_ORDERS = 4
NO_RATES = Rates()


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class Plan:
    """A way to answer problems.

    Attributes:
        n: samples per problem; the maximum if there is a stopping rule.
        k: K or TopN of the strategy; None without a parameter.
        stop: the stopping rule; None to always draw n samples.
        values: (P,) probability that the answer is correct.
        estimator: as in `Estimate`, or "replay" with a stopping rule.
        samples, samples_scored: samples drawn, and scored by the evaluator; means per problem.
        tokens, evaluator_tokens: means per problem; None if samples have neither token counts nor texts.
        seconds, cost: per problem; None without rates or tokens.
        standard_error: of the accuracy.
        low, high: 95% interval of the accuracy, over problems.
        lower: a lower bound of the accuracy that holds for all plans at once.
    """

    strategy: str
    n: int
    k: int | None = None
    stop: str | None = None
    values: FloatArray
    estimator: str
    samples: float
    samples_scored: float
    tokens: float | None = None
    evaluator_tokens: float | None = None
    seconds: float | None = None
    cost: float | None = None
    standard_error: float = 0.0
    low: float = 0.0
    high: float = 1.0
    lower: float = 0.0

    @property
    def name(self) -> str:
        return title(self.strategy, self.n, self.k) + (f" {self.stop}" if self.stop else "")

    @property
    def accuracy(self) -> float:
        return float(self.values.mean())

    @property
    def price(self) -> float:
        """The value that plans are compared by: cost, else seconds, else tokens, else samples drawn and scored."""
        if self.cost is not None:
            return self.cost
        if self.seconds is not None:
            return self.seconds
        if self.tokens is None or self.evaluator_tokens is None:
            return self.samples + self.samples_scored
        return self.tokens + self.evaluator_tokens


def make_plans(
    problems: Sequence[GradedProblem],
    *,
    rates: Rates = NO_RATES,
    sizes: Sequence[int] | None = None,
    ks: Sequence[int] = PLANNED_KS,
    top_ns: Sequence[int] = DEFAULT_TOP_NS,
    stops: Sequence[str] = STOP_RULES,
    confidence: float = 0.95,
    seed: int = 0,
) -> list[Plan]:
    """All plans that can be evaluated with the samples.

    Args:
        sizes: numbers of samples; None for up to 17 of those that every problem has, including half of the largest.
        ks, top_ns: parameters of the strategies.
        stops: stopping rules to try.
        confidence: of `Plan.lower`.

    Raises:
        InputError: there is no problem, or some problem has too few samples for `sizes`.
    """
    if not problems:
        raise InputError("there are no problems to plan from.")
    fewest = min(len(problem.candidates) for problem in problems)
    grid = sorted({*parameter_grid(fewest), max(1, fewest // 2)} if sizes is None else set(sizes))
    if grid[-1] > fewest or grid[0] < 1:
        raise InputError(
            f"the number of samples must be between 1 and {fewest}, which every problem has; got "
            f"{grid[-1] if grid[-1] > fewest else grid[0]}. To plan for more, draw more samples first."
        )
    counts = count_tokens(problems)
    budgets = [n for n in grid if n >= MIN_BUDGET_TO_STOP][-1:] if len(grid) < 3 else _budgets(grid)
    plans = [
        *_fixed(problems, grid, counts, rates, ks=ks, top_ns=top_ns, seed=seed),
        *_stopping(problems, budgets, [parse_rule(text) for text in stops], counts, rates, seed=seed),
    ]
    return with_bounds(plans, confidence=confidence, seed=seed)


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
    for plan in sorted(plans, key=lambda plan: (plan.price, -plan.accuracy)):
        if not best or round(100 * plan.accuracy, 1) > round(100 * best[-1].accuracy, 1):
            best.append(plan)
    return best


def cheapest(plans: Sequence[Plan], target: float) -> Plan | None:
    """The cheapest plan whose lower bound reaches the target accuracy; None if there is none.

    Raises:
        InputError: the target is not a fraction.
    """
    if not 0 < target < 1:
        raise InputError(f"the target must be between 0 and 1; got {target:g}. Write 70% as 0.7.")
    reaching = [plan for plan in plans if plan.lower >= target]
    return min(reaching, key=lambda plan: (plan.price, -plan.accuracy), default=None)


def problems_to_confirm(plan: Plan, target: float) -> int | None:
    """The number of problems at which the lower bound would reach the target, if the measured accuracy is right.

    None if the accuracy is below the target. The gap shrinks with the square root of the number of problems.
    """
    if plan.accuracy <= target:
        return None
    return ceil(len(plan.values) * ((plan.accuracy - plan.lower) / (plan.accuracy - target)) ** 2)


class _Costs(TypedDict):
    """The fields of a plan that follow from the samples that are drawn and scored."""

    samples: float
    samples_scored: float
    tokens: float | None
    evaluator_tokens: float | None
    seconds: float | None
    cost: float | None


def _costs(samples_P: FloatArray, scored_P: FloatArray, counts: TokenCounts, rates: Rates) -> _Costs:
    generated = scored = seconds = cost = None
    if rates.free_scores:
        scored_P = np.zeros_like(scored_P)
    if counts.sample is not None:
        generated = float((samples_P * counts.sample).mean())
        scored = float((scored_P * counts.sample + (scored_P > 0) * counts.problem).mean())
        seconds = rates.seconds(generated=generated, scored=scored)
        cost = rates.cost(prompt=float(counts.problem.mean()), generated=generated, scored=scored)
    return _Costs(
        samples=float(samples_P.mean()),
        samples_scored=float(scored_P.mean()),
        tokens=generated,
        evaluator_tokens=scored,
        seconds=seconds,
        cost=cost,
    )


def _fixed(
    problems: Sequence[GradedProblem],
    grid: Sequence[int],
    counts: TokenCounts,
    rates: Rates,
    *,
    ks: Sequence[int],
    top_ns: Sequence[int],
    seed: int,
) -> list[Plan]:
    """The plans without a stopping rule."""
    fewest = min(len(problem.candidates) for problem in problems)
    ks, top_ns = sorted({min(k, fewest) for k in ks}), sorted({min(n, fewest) for n in top_ns})
    scored = samples_to_score(problems, grid, ks, num_orders=NUM_ORDERS, seed=seed) if has_scores(problems) else {}
    plans = []
    for e in estimate(problems, sample_sizes=grid, ks=ks, top_ns=top_ns, seed=seed):
        # With K or TopN >= n, this is the same as the strategy without a parameter
        if e.name not in STRATEGIES or e.name == "first" or (e.k is not None and e.k >= e.n):
            continue
        strategy = STRATEGIES[e.name]
        scored_P = np.zeros(len(problems))
        if strategy.needs_scores:
            scored_P = scored[e.k if strategy.parameter == "k" else None][grid.index(e.n)]
        plans.append(
            Plan(
                strategy=e.name,
                n=e.n,
                k=e.k,
                values=e.values,
                estimator=e.estimator,
                standard_error=e.standard_error,
                **_costs(np.full(len(problems), float(e.n)), scored_P, counts, rates),
            )
        )
    return plans


def _budgets(grid: Sequence[int]) -> list[int]:
    """The budgets to replay stopping rules with: the largest number of samples, half of it and a quarter of it."""
    near = {min(grid, key=lambda n: abs(n - grid[-1] / part)) for part in (1, 2, 4)}
    return sorted(n for n in near if n >= MIN_BUDGET_TO_STOP)


def _stopping(
    problems: Sequence[GradedProblem],
    budgets: Sequence[int],
    rules: Sequence[StopRule],
    counts: TokenCounts,
    rates: Rates,
    *,
    seed: int,
) -> list[Plan]:
    """The plans with a stopping rule, replayed on the samples."""
    plans = []
    for strategy in settling_strategies() if rules else ():
        needs_scores = STRATEGIES[strategy].needs_scores
        if needs_scores and not has_scores(problems):
            continue
        for budget in budgets:
            for found in replay(problems, rules, strategy=strategy, budget=budget, num_orders=NUM_ORDERS, seed=seed):
                scored_P = found.answered.mean(axis=1) if needs_scores else np.zeros(len(problems))
                plans.append(
                    Plan(
                        strategy=strategy,
                        n=budget,
                        stop=str(found.rule),
                        values=found.correct.mean(axis=1),
                        estimator="replay",
                        **_costs(found.used.mean(axis=1), scored_P, counts, rates),
                    )
                )
    return plans
