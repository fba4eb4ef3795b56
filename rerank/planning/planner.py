"""Make all plans that can be evaluated with some samples.

The accuracy with n samples is averaged over subsets of n of the existing samples (`estimators/`), which is unbiased
for similar problems. Stopping rules are replayed. Nothing is extrapolated: how accurate more samples would be is not
in the data.

Shapes: P problems, O orders.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import cache, partial
from math import ceil
from typing import TYPE_CHECKING, Any

import numpy as np

from quorum.errors import InputError
from quorum.reranking.estimators.estimates import estimate, parameter_grid, sample_size_grid
from quorum.reranking.graded import has_rank_scores
from quorum.reranking.grading.grade import GradedProblem, has_scores
from quorum.reranking.measuring import selector_estimates
from quorum.reranking.planning.costs import Rates, count_tokens, samples_to_score
from quorum.reranking.planning.plans import Plan, planned_selector, with_bounds
from quorum.reranking.planning.scoring_costs import replay_scoring
from quorum.reranking.scoring_rules import EXACT, LAZY, recorded_checks
from quorum.reranking.stopping.race import DEFAULT_SLOTS
from quorum.reranking.stopping.replay import DEFAULT_ORDERS, replay
from quorum.reranking.stopping.rules import RaceRule, StopRule, parse_rule, settling_strategies
from quorum.reranking.stopping.timeline import Games, Spending
from quorum.reranking.strategies import DEFAULT_TOP_NS, PLANNED_KS, RERANKER, STRATEGIES, VOTE, WEIGHTED_VOTE, weigh
from quorum.types import FloatArray

if TYPE_CHECKING:
    from quorum.reranking.learned.cross_validation import CrossValidation

ALL_RACES = "race"  # among the rules to try: races with every lead in LEADS
STOP_RULES = ("lossless", "anytime:0.05", "budget:0.05", ALL_RACES)
LEADS = (2.5, 3.0, 4.0, 6.0)  # with 2, two samples that agree end a race; on held-out problems, that loses
MIN_BUDGET_TO_STOP = 4  # with fewer samples, hardly any rule can stop early
MIN_BUDGET_TO_RACE = 8
NUM_GAMES, MAX_ORDERS = 3200, 32  # of a race; the noise of its accuracy is then about 0.3 points
NO_RATES = Rates()


def make_plans(
    problems: Sequence[GradedProblem],
    *,
    rates: Rates = NO_RATES,
    sizes: Sequence[int] | None = None,
    ks: Sequence[int] = PLANNED_KS,
    top_ns: Sequence[int] = DEFAULT_TOP_NS,
    stops: Sequence[str] = STOP_RULES,
    reranker: "CrossValidation | None" = None,
    confidence: float = 0.95,
    seed: int = 0,
    min_score: float = 0.0,
    in_batches: bool = False,
) -> list[Plan]:
    """All plans that can be evaluated with the samples.

    Args:
        sizes: numbers of samples; None for about 20 of those that every problem has.
        ks, top_ns: parameters of the strategies.
        stops: stopping rules to try. `race` stands for several leads, each with the fewest slots with which it waits no
            longer than the full vote.
        reranker: cross-validated on these problems, and at these sizes.
        confidence: of `Plan.lower`.
        min_score, in_batches: of races with the evaluator that gave the scores; see `Games.race`.

    Raises:
        InputError: there is no problem, or some problem has too few samples for `sizes`.
    """
    if not problems:
        raise InputError("there are no problems to plan from.")
    fewest = min(len(problem.candidates) for problem in problems)
    grid = sorted(
        {*parameter_grid(fewest), max(1, fewest // 2), *sample_size_grid(problems)} if sizes is None else set(sizes)
    )
    if grid[-1] > fewest or grid[0] < 1:
        raise InputError(
            f"the number of samples must be between 1 and {fewest}, which every problem has; got "
            f"{grid[-1] if grid[-1] > fewest else grid[0]}. To plan for more, draw more samples first."
        )
    rules = [parse_rule(text) for text in dict.fromkeys(stops) if text != ALL_RACES]
    races = [RaceRule.parse(str(rule)) for rule in rules if not rule.counts_in_order]
    planner = _Planner(problems, rates, reranker, most=grid[-1], seed=seed)
    plans = list(planner.fixed(grid, ks=[min(k, fewest) for k in ks], top_ns=[min(n, fewest) for n in top_ns]))
    plans += planner.reranked([plan for plan in plans if plan.strategy == VOTE])
    saves_calls = not rates.free_scores and not has_rank_scores(problems)
    weighted = {plan.n: plan for plan in plans if plan.strategy == WEIGHTED_VOTE and saves_calls}
    for budget in _budgets(grid):
        plans += planner.scoring_rules(weighted[budget]) if budget in weighted else ()
        plans += planner.in_order(budget, [rule for rule in rules if rule.counts_in_order])
        leads = LEADS if ALL_RACES in stops and budget >= MIN_BUDGET_TO_RACE else ()
        plans += planner.races(budget, races, leads, min_score=min_score, in_batches=in_batches)
    return with_bounds(list({plan.name: plan for plan in plans}.values()), confidence=confidence, seed=seed)


def _budgets(grid: Sequence[int]) -> list[int]:
    """The budgets to replay rules with: the largest number of samples, half of it and a quarter of it."""
    parts = (1,) if len(grid) < 3 else (1, 2, 4)
    near = {min(grid, key=lambda n: abs(n - grid[-1] / part)) for part in parts}
    return sorted(n for n in near if n >= MIN_BUDGET_TO_STOP)


class _Planner:
    """Evaluates each kind of plan on the same problems and prices.

    Args:
        most: the samples of the full vote.
    """

    def __init__(
        self,
        problems: Sequence[GradedProblem],
        rates: Rates,
        reranker: "CrossValidation | None",
        *,
        most: int,
        seed: int,
    ) -> None:
        self._problems, self._rates, self._reranker, self._seed = problems, rates, reranker, seed
        self._counts = count_tokens(problems)
        self._num_checks = recorded_checks([candidate for problem in problems for candidate in problem.candidates])
        self._lengths = self._counts.lengths or [np.ones(len(problem.candidates)) for problem in problems]
        self._games = partial(Games, problems, self._lengths, seed=seed)
        self._num_orders = min(MAX_ORDERS, ceil(NUM_GAMES / len(problems)))
        self._waits_N = self._games(budget=most, num_orders=self._num_orders).vote_waits

    def fixed(self, grid: Sequence[int], *, ks: Sequence[int], top_ns: Sequence[int]) -> Iterator[Plan]:
        """Each strategy and registered selector without a stopping rule."""
        problems, ks = self._problems, sorted(set(ks)) if has_scores(self._problems) else []  # else only oracles use K
        scored = {}
        if has_scores(problems):
            scored = samples_to_score(problems, grid, ks, num_orders=DEFAULT_ORDERS, seed=self._seed)
        estimates = estimate(problems, sample_sizes=grid, ks=ks, top_ns=sorted(set(top_ns)), seed=self._seed)
        # With K or TopN >= n, a strategy is the same as the one without a parameter
        estimates = [e for e in estimates if e.name in STRATEGIES and e.name != "first" and (e.k or 0) < e.n]
        for e in (*estimates, *selector_estimates(problems, sizes=grid, seed=self._seed)):
            is_scored, scored_P = planned_selector(e.name).needs.scores, np.zeros(len(problems))
            if is_scored:
                scored_P = scored[e.k if e.k and STRATEGIES[e.name].parameter == "k" else None][grid.index(e.n)]
            costs = self._costs(self._side_by_side(e.n, scored_P), is_scored=is_scored)
            found: dict[str, Any] = {"values": e.values, "estimator": e.estimator, "standard_error": e.standard_error}
            yield Plan(strategy=e.name, n=e.n, k=e.k, **found, **costs)

    def reranked(self, votes: Sequence[Plan]) -> Iterator[Plan]:
        """The reranker instead of each vote whose size it was measured at. It sees each subset of the samples alone."""
        for vote in votes:
            if self._reranker is None or vote.n == 1 or vote.n not in self._reranker.data.sizes:
                continue
            values_P = self._reranker.accuracy(vote.n, vote.values)
            costs = self._costs(self._side_by_side(vote.n, np.zeros(len(values_P))), is_scored=False)
            yield Plan(
                strategy=RERANKER,
                n=vote.n,
                uses_reranker=True,
                values=values_P,
                estimator="cross-validated",
                **costs,
            )

    def scoring_rules(self, weighted: Plan) -> Iterator[Plan]:
        """A weighted vote with each rule that saves calls. `exact` keeps its accuracy, so only its cost is replayed."""
        for rule, num_orders in ((EXACT, ceil(self._num_orders / 4)), (LAZY, self._num_orders)):
            replayed = replay_scoring(self._problems, rule, n=weighted.n, num_orders=num_orders, seed=self._seed)
            spent = self._side_by_side(weighted.n, replayed[1] / self._num_checks)
            plan = replace(weighted, scoring=rule, **self._costs(spent, is_scored=True))
            yield plan if rule == EXACT else replace(plan, values=replayed[0], estimator="replay")

    def in_order(self, budget: int, rules: Sequence[StopRule]) -> Iterator[Plan]:
        """Rules that count the samples in their own order. Those that the solver does not take draw one at a time."""
        games = self._games(budget=budget, num_orders=DEFAULT_ORDERS)
        for strategy in self._summing_strategies() if rules else ():
            is_scored = planned_selector(strategy).needs.scores
            for found in replay(self._problems, rules, strategy=strategy, budget=budget, seed=self._seed):
                slots = found.rule.num_slots(strategy=strategy, budget=budget, scored=is_scored)
                spent = games.in_order(found.used.ravel(), slots)
                values_P, costs = found.correct.mean(axis=1), self._costs(spent, is_scored=is_scored)
                yield Plan(
                    strategy=strategy, n=budget, stop=str(found.rule), values=values_P, estimator="replay", **costs
                )

    def races(
        self, budget: int, rules: Sequence[RaceRule], leads: Sequence[float], *, min_score: float, in_batches: bool
    ) -> Iterator[Plan]:
        """Races with these rules, and with these leads, for each way to weigh the votes."""
        if self._counts.lengths is None or not (rules or leads):
            return
        games = self._games(budget=budget, num_orders=self._num_orders)
        for strategy, uses_reranker, weights in self._weights():
            is_scored = planned_selector(strategy).needs.scores and not uses_reranker
            least, must_wait = (min_score, in_batches) if is_scored else (0.0, False)
            run = cache(partial(games.race, weights=weights, min_score=least, in_batches=must_wait))
            found, slots = list(rules), DEFAULT_SLOTS // 2
            for lead in leads:
                slots = self._fewest_slots(partial(run, lead), slots, budget)
                found.append(RaceRule(lead, slots))
            for rule in found:
                right_PO, spent = run(rule.lead, rule.slots)
                yield Plan(
                    strategy=strategy,
                    n=budget,
                    stop=str(rule),
                    uses_reranker=uses_reranker,
                    values=right_PO.mean(axis=1),
                    estimator="replay",
                    **self._costs(spent, is_scored=is_scored),
                )

    def _fewest_slots(self, run: Callable[[int], tuple[FloatArray, Spending]], guess: int, budget: int) -> int:
        """The fewest slots with which a race waits no longer than the full vote. More would waste tokens."""

        def wait(slots: int) -> float:
            return float(run(slots)[1].wait.mean() / self._waits_N[-1])

        slots = min(guess, budget)
        while slots < budget and wait(slots) > 1:
            slots += 1
        while 1 < slots <= guess and wait(slots - 1) <= 1:
            slots -= 1
        return slots

    def _summing_strategies(self) -> list[str]:
        has_weights = has_scores(self._problems) and not has_rank_scores(self._problems)
        return [s for s in settling_strategies() if has_weights or not planned_selector(s).needs.scores]

    def _weights(self) -> Iterator[tuple[str, bool, Sequence[FloatArray] | None]]:
        """Each strategy that a race works with, whether a reranker gives the scores, and the weights of the votes."""
        for name in self._summing_strategies():
            strategy = STRATEGIES[name]
            yield (
                name,
                False,
                [np.array([weigh(strategy, c.score) for c in problem.candidates]) for problem in self._problems],
            )
        if self._reranker is not None:
            yield WEIGHTED_VOTE, True, self._reranker.solution_scores

    def _side_by_side(self, n: int, scored_P: FloatArray) -> Spending:
        """The mean cost of n samples that start at once."""
        ones_P1, scored_P1 = np.ones((len(scored_P), 1)), scored_P[:, None]
        sample_P1 = ones_P1 if self._counts.sample is None else self._counts.sample[:, None]
        return Spending(n * ones_P1, n * sample_P1, self._waits_N[n - 1] * ones_P1, scored_P1, scored_P1 * sample_P1)

    def _costs(self, spent: Spending, *, is_scored: bool) -> dict[str, Any]:
        """The fields of a plan that follow from what it spends."""
        checks = self._num_checks * (is_scored and not self._rates.free_scores)
        costs = {"samples": float(spent.started.mean()), "samples_scored": checks * float(spent.scored.mean())}
        if self._counts.lengths is None:
            return costs
        problem_P1 = self._counts.problem[:, None]
        generated, prompt = float(spent.tokens.mean()), float((spent.started * problem_P1).mean())
        scored = checks * float((spent.scored_tokens + (spent.scored > 0) * problem_P1).mean())
        return {
            **costs,
            "tokens": generated,
            "prompt_tokens": prompt,
            "evaluator_tokens": scored,
            "wait": float(spent.wait.mean() / self._waits_N[-1]),
            "seconds": self._rates.seconds(generated=generated, scored=scored),
            "cost": self._rates.cost(prompt=prompt, generated=generated, scored=scored),
        }
