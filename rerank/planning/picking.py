"""Pick one plan for the user's goal, and judge that pick on problems that did not take part in it.

The best of a hundred plans looks better than it is. So the picking itself is cross-validated.

Shapes: P problems, M plans.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from math import inf

import numpy as np

from quorum.errors import InputError
from quorum.reranking.estimators.intervals import compare
from quorum.reranking.planning.plans import Plan, full_vote
from quorum.reranking.stopping.bets import BoolArray
from quorum.reranking.stopping.rules import LIVE_RULES
from quorum.types import FloatArray

MAX_LOSS = 0.005  # of a plan that matches the vote, as measured
MAX_POSSIBLE_LOSS = 0.02  # the same with 95% confidence, which rules out plans that only got lucky
ONE_SIDED_95 = 1.645
NUM_FOLDS = NUM_SPLITS = 10
ROUNDING = 1e-9


@dataclass(frozen=True, slots=True)
class Goal:
    """What a plan must achieve. Without either, it must match the full vote and not wait longer.

    Attributes:
        target: accuracy that the cheapest plan must reach with its lower bound.
        budget: mean tokens per problem; without a target, the most accurate plan within it is picked.

    Raises:
        InputError: a value is out of range.
    """

    target: float | None = None
    budget: float | None = None

    def __post_init__(self) -> None:
        if self.target is not None and not 0 < self.target < 1:
            raise InputError(f"the target must be between 0 and 1; got {self.target:g}. Write 70% as 0.7.")
        if self.budget is not None and not 0 < self.budget < inf:
            raise InputError(f"the budget must be a number of tokens above 0; got {self.budget:g}.")


@dataclass(frozen=True, slots=True)
class HeldOutResult:
    """What picking a plan achieves on other problems, against the full vote.

    Attributes:
        difference, low, high: accuracy minus that of the vote, with its 95% interval.
        price, wait: as multiples of the vote's; `wait` is None without tokens.
    """

    accuracy: float
    difference: float
    low: float
    high: float
    price: float
    wait: float | None


class Picker:
    """Picks among plans by their accuracy on some of the problems."""

    def __init__(self, plans: Sequence[Plan], goal: Goal) -> None:
        self._goal, self._vote = goal, full_vote(plans)
        fitting = (plan for plan in plans if self._is_allowed(plan))
        self._plans = sorted(fitting, key=lambda plan: (plan.effort, -plan.accuracy))
        self._values_PM = np.array([plan.values for plan in self._plans]).reshape(-1, len(self._vote.values)).T

    def pick(self, among_P: slice | BoolArray = slice(None)) -> Plan | None:
        """The plan for the goal; None if there is none."""
        if not self._plans:
            return None
        values_PM = self._values_PM[among_P]
        accuracy_M = values_PM.mean(axis=0)
        if self._goal.target is not None:
            margins_M = np.array([plan.accuracy - plan.lower for plan in self._plans])
            is_enough_M = accuracy_M - margins_M >= self._goal.target - ROUNDING
        elif self._goal.budget is not None:
            is_enough_M = accuracy_M >= accuracy_M.max() - ROUNDING
        else:
            is_enough_M = _matches(values_PM - self._vote.values[among_P, None])
        return self._plans[int(is_enough_M.argmax())] if is_enough_M.any() else None

    def held_out(self, *, seed: int) -> HeldOutResult | None:
        """Let each tenth of the problems run the plan that the others pick, for several splits.

        Where the others pick none, it runs the plan that they find most accurate. None without a pick, or with too few
        problems.
        """
        vote = self._vote
        num_problems, stream = len(vote.values), np.random.default_rng(seed)
        if self.pick() is None or num_problems < NUM_FOLDS:
            return None
        values_P, picks = np.zeros(num_problems), []
        for _ in range(NUM_SPLITS):
            fold_P = stream.permutation(num_problems) % NUM_FOLDS
            for fold in range(NUM_FOLDS):
                others_P = fold_P != fold
                plan = self.pick(others_P) or self._plans[int(self._values_PM[others_P].mean(axis=0).argmax())]
                values_P[~others_P] += plan.values[~others_P] / NUM_SPLITS
                picks.append(plan)
        found = compare(values_P, vote.values, seed=seed)
        return HeldOutResult(
            accuracy=float(values_P.mean()),
            difference=found.difference,
            low=found.low,
            high=found.high,
            price=float(np.mean([plan.effort for plan in picks])) / vote.effort if vote.effort else 1.0,
            wait=None if vote.wait is None else float(np.mean([plan.wait or 0.0 for plan in picks])),
        )

    def _is_allowed(self, plan: Plan) -> bool:
        if self._goal.budget is not None and (plan.total_tokens or inf) > self._goal.budget:
            return False
        if self._goal.target is not None:
            return True
        return can_run(plan) and (self._goal.budget is not None or (plan.wait or 0.0) <= 1 + ROUNDING)


def can_run(plan: Plan) -> bool:
    """Whether the solver takes the plan's stopping rule. The others are only there to compare with."""
    return plan.stop is None or plan.stop.partition(":")[0] in LIVE_RULES


def _matches(differences_PM: FloatArray) -> BoolArray:
    """Whether each plan is as accurate as the vote: a paired test of non-inferiority."""
    num_problems, mean_M = len(differences_PM), differences_PM.mean(axis=0)
    error_M = differences_PM.std(axis=0, ddof=min(1, num_problems - 1)) / num_problems**0.5
    matches_M: BoolArray = (mean_M >= -MAX_LOSS) & (mean_M - ONE_SIDED_95 * error_M >= -MAX_POSSIBLE_LOSS)
    return matches_M
