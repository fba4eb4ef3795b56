"""How a training run changed: from its first step to its last, along all steps, and after its best one.

Shapes: P problems, M measures, S samples, G groups (a problem at a step).
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np

from quorum.reranking.estimators.exact import IntArray
from quorum.reranking.estimators.intervals import ALPHA, NUM_FLIPS, Comparison, compare, compare_unpaired
from quorum.reranking.report.training.outcomes import ACCURACY, MEAN_REWARD, UNMARKED, Window, by_problem
from quorum.types import FloatArray

MIN_TREND_STEPS = 3
MAX_TREND_UNITS = 2_000  # more problems are tested in so many independent batches, which is faster
MIN_EXPLAINED = 0.5  # of a change in accuracy
INTERVAL_WIDTH = 3.92  # of a 95% interval, in standard errors


@dataclass(frozen=True, slots=True)
class Change:
    """The last step or window minus the first. The tests are not adjusted.

    Attributes:
        num_paired: the problems that both have, on which they are compared; 0 if the test is unpaired.
        gap: the change of the reward minus that of Pass@1, if rewards have two values, which count as 0 and 1.
        diverges: whether the gap is significant; without one, whether the two differ in their significant direction.
    """

    num_paired: int
    pass_at_1: Comparison
    reward: Comparison | None
    gap: Comparison | None
    diverges: bool


@dataclass(frozen=True, slots=True)
class Trend:
    """How much a straight line through all steps rises from the first step to the last."""

    pass_at_1: Comparison
    reward: Comparison | None


@dataclass(frozen=True, slots=True)
class BestStep:
    """The step or window with the highest Pass@1; the latest of equal ones.

    Attributes:
        decline: the last minus the best, with the p-value multiplied by the number of others that could have been the
            best. None if the last is the best.
    """

    first_step: float
    last_step: float
    pass_at_1: float
    decline: Comparison | None


@dataclass(frozen=True, slots=True)
class Marking:
    """Accuracy moved with the share of samples that mark an answer.

    Attributes:
        explained: the change of Pass@1 that this share alone would give.
        first_accuracy, last_accuracy: of the samples with a marked answer; None if there are none.
    """

    explained: float
    first_accuracy: float | None
    last_accuracy: float | None


def direction(change: Comparison | None) -> int:
    """1 for a significant rise, -1 for a significant fall, and otherwise 0."""
    if change is None or change.p_value >= ALPHA:
        return 0
    return int(np.sign(change.difference))


class _Ends:
    """Two steps or windows. They are compared on their shared problems, if that is at least half of them."""

    def __init__(self, first: Window, last: Window, *, seed: int) -> None:
        (before, self.before_PM), (after, self.after_PM) = by_problem(first), by_problem(last)
        shared, in_before, in_after = np.intersect1d(before, after, return_indices=True)
        self.num_paired, self._seed = 0, seed
        if 2 * len(shared) >= min(len(before), len(after)):
            self.num_paired = len(shared)
            self.before_PM, self.after_PM = self.before_PM[in_before], self.after_PM[in_after]

    def change_of(self, measure: int) -> Comparison | None:
        return self.test(self.after_PM[:, measure], self.before_PM[:, measure])

    def test(self, after_P: FloatArray, before_P: FloatArray) -> Comparison | None:
        """None if a side has no values."""
        is_after_P, is_before_P = ~np.isnan(after_P), ~np.isnan(before_P)
        if self.num_paired:
            is_after_P = is_before_P = is_after_P & is_before_P
        if not is_after_P.any() or not is_before_P.any():
            return None
        test = compare if self.num_paired else compare_unpaired
        return test(after_P[is_after_P], before_P[is_before_P], seed=self._seed)


def change(first: Window, last: Window, *, reward_scale: float | None, seed: int) -> Change:
    """`reward_scale` is the distance between the two values of the reward; None if it has more."""
    ends = _Ends(first, last, seed=seed)
    accuracy, reward = ends.change_of(ACCURACY), ends.change_of(MEAN_REWARD)
    assert accuracy is not None
    gap = None
    if reward_scale:
        after_P, before_P = (
            side_PM[:, MEAN_REWARD] / reward_scale - side_PM[:, ACCURACY] for side_PM in (ends.after_PM, ends.before_PM)
        )
        gap = ends.test(after_P, before_P)
    if gap is not None:
        diverges = gap.p_value < ALPHA
    else:
        diverges = reward is not None and direction(reward) != direction(accuracy)
    return Change(ends.num_paired, accuracy, reward, gap, diverges)


def trend(steps: Window, *, seed: int) -> Trend | None:
    """None with only two steps, for which `change` says the same."""
    if len(steps) < MIN_TREND_STEPS:
        return None
    _, problem_G = np.unique([name for step in steps for name in step.problems], return_inverse=True)
    step_G = np.repeat([float(step.step) for step in steps], [len(step.problems) for step in steps])
    progress_G = (step_G - step_G[0]) / (step_G[-1] - step_G[0])
    values_GM = np.concatenate([step.values_PM for step in steps])
    accuracy = _slope(progress_G, values_GM[:, ACCURACY], problem_G, seed)
    assert accuracy is not None
    return Trend(accuracy, _slope(progress_G, values_GM[:, MEAN_REWARD], problem_G, seed))


def _slope(x_G: FloatArray, y_G: FloatArray, problem_G: IntArray, seed: int) -> Comparison | None:
    """The slope by least squares; None if the values have no two steps.

    The slope is a sum with one term for each problem. Testing these terms, like paired differences, keeps a problem
    that recurs from counting as new evidence.
    """
    is_known_G = ~np.isnan(y_G)
    if len(np.unique(x_G[is_known_G])) < 2:
        return None
    x_G, y_G = x_G[is_known_G], y_G[is_known_G]
    _, unit_G = np.unique(problem_G[is_known_G] % MAX_TREND_UNITS, return_inverse=True)
    x_G, y_G = x_G - x_G.mean(), y_G - y_G.mean()
    terms_P = np.bincount(unit_G, weights=x_G * y_G) / (x_G @ x_G)
    return compare(terms_P * len(terms_P), np.zeros(len(terms_P)), seed=seed)


def best_step(windows: Sequence[Window], accuracies: Sequence[float], *, seed: int) -> BestStep:
    """`accuracies` has the Pass@1 of each window."""
    place = max(range(len(windows)), key=lambda i: (round(accuracies[i], 9), i))
    best, decline = windows[place], None
    if place < len(windows) - 1:
        decline = _Ends(best, windows[-1], seed=seed).change_of(ACCURACY)
        assert decline is not None
        decline = replace(decline, p_value=min(1.0, _fine_p_value(decline) * (len(windows) - 1)))
    return BestStep(best[0].step, best[-1].step, accuracies[place], decline)


def _fine_p_value(test: Comparison) -> float:
    """Random permutations cannot show a p-value below 1 in 10,000. There, the normal distribution does."""
    standard_error = (test.high - test.low) / INTERVAL_WIDTH
    if test.p_value > 1 / (NUM_FLIPS + 1) or standard_error == 0:
        return test.p_value
    return min(test.p_value, math.erfc(abs(test.difference) / standard_error / math.sqrt(2)))


def marking(first: Window, last: Window, accuracy: Comparison, *, seed: int) -> Marking | None:
    """None unless the share of marked answers explains at least half of a significant change in accuracy."""
    if direction(accuracy) == 0:
        return None
    unmarked = _Ends(first, last, seed=seed).change_of(UNMARKED)
    if unmarked is None or direction(unmarked) != -direction(accuracy):
        return None
    ends = [_grades_by_mark(window) for window in (first, last)]
    explained = -unmarked.difference * _lead_of_marked(ends)
    if explained / accuracy.difference < MIN_EXPLAINED:
        return None
    before, after = (float(marked_S.mean()) if len(marked_S) else None for marked_S, _ in ends)
    return Marking(explained, before, after)


def _grades_by_mark(window: Window) -> tuple[FloatArray, FloatArray]:
    """The grades of the samples with a marked answer, and of the others."""
    grade_S = np.concatenate([step.is_right_S for step in window]).astype(np.float64)
    is_marked_S = np.concatenate([step.is_marked_S for step in window])
    return grade_S[is_marked_S], grade_S[~is_marked_S]


def _lead_of_marked(ends: Sequence[tuple[FloatArray, FloatArray]]) -> float:
    """How much more often a sample with a marked answer is right than one without, at the same point of the run.

    Across the two ends, the lead would include all that the model learned. So that is used only if no end has both.
    """
    mixed = [(marked_S, others_S) for marked_S, others_S in ends if len(marked_S) and len(others_S)]
    if not mixed:
        marked_S, others_S = (np.concatenate(grades) for grades in zip(*ends, strict=True))
        return float(marked_S.mean() - others_S.mean())
    leads = [marked_S.mean() - others_S.mean() for marked_S, others_S in mixed]
    precisions = [1 / (1 / len(marked_S) + 1 / len(others_S)) for marked_S, others_S in mixed]
    return float(np.average(leads, weights=precisions))
