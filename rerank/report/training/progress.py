"""Accuracy and reward by step, and how they changed from the first step to the last.

Shapes: P problems, M measures, S samples, G groups (a problem at a step).
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import islice, pairwise
from statistics import median

import numpy as np

from quorum.metrics import BoolArray
from quorum.reranking.estimators.intervals import ALPHA, Comparison, compare, compare_unpaired, intervals
from quorum.reranking.grading.run_rows import RunRows
from quorum.reranking.grading.summary import GradedExample, ending_of
from quorum.reranking.report.training.outcomes import MEASURES, StepOutcomes
from quorum.types import FloatArray

MIN_PROBLEMS = 25  # of a window
MANY_PROBLEMS = 100  # a step with so many needs no window
MAX_WINDOWS = 20
NUM_EXAMPLES = 3
_ACCURACY, _REWARD = MEASURES.index("pass_at_1"), MEASURES.index("reward")

Window = Sequence[StepOutcomes]


@dataclass(frozen=True, slots=True)
class Accuracy:
    """A mean over problems, with its 95% confidence interval."""

    value: float
    low: float
    high: float


@dataclass(frozen=True, slots=True)
class StepMetrics:
    """Means over the problems of one step, or of a window. In a window, too, each step votes by itself.

    Attributes:
        min_n, max_n: the N of `maj1` and `pass_at_n`, which is the fewest samples of any problem of a step.
        unanswered: the share of samples without an answer.
        num_flat_groups: problems whose samples all have the same reward.
    """

    first_step: float
    last_step: float
    num_problems: int
    num_samples: int
    min_n: int
    max_n: int
    pass_at_1: Accuracy
    maj1: Accuracy
    pass_at_n: Accuracy
    reward: float | None
    num_tokens: float | None
    num_chars: float
    unanswered: float
    num_flat_groups: int
    num_right_unrewarded: int
    num_wrong_rewarded: int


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
class Mismatch:
    """A sample whose grade and reward disagree."""

    step: float
    reward: float
    sample: GradedExample


@dataclass(frozen=True, slots=True)
class TrainingProgress:
    """`training` in report.json.

    Attributes:
        source: a sentence on where the steps came from.
        reward_field: of the rows; None without rewards.
        reward_range: the lowest and highest reward, at least 0 to 1. Those above its middle count as rewarded.
        num_checked: samples with both a reward and a reference.
        windows: neighbouring steps together; empty if the steps have enough problems.
        change: None with only one step.
    """

    source: str
    reward_field: str | None
    reward_range: tuple[float, float]
    num_checked: int
    steps: tuple[StepMetrics, ...]
    windows: tuple[StepMetrics, ...]
    change: Change | None
    examples: tuple[Mismatch, ...]


def training_progress(steps: Window, rows: RunRows, *, source: str, seed: int) -> TrainingProgress:
    rewards = np.unique(np.concatenate([step.reward_S[~np.isnan(step.reward_S)] for step in steps])).tolist()
    low, high = min([0.0, *rewards]), max([1.0, *rewards])
    middle, windows = (low + high) / 2, _windows(steps)
    scale = high - low if set(rewards) <= {low, high} else None
    return TrainingProgress(
        source=source,
        reward_field=rows.reward_field if rewards else None,
        reward_range=(low, high),
        num_checked=sum(int((step.is_checked_S & ~np.isnan(step.reward_S)).sum()) for step in steps),
        steps=tuple(_metrics([step], middle, seed) for step in steps),
        windows=tuple(_metrics(window, middle, seed) for window in windows if len(windows) < len(steps)),
        change=_change(windows[0], windows[-1], scale=scale, seed=seed) if len(steps) > 1 else None,
        examples=(*_examples(steps, rows, middle, is_right=True), *_examples(steps, rows, middle, is_right=False)),
    )


def _windows(steps: Window) -> list[Window]:
    """Join steps with few problems. That adds nothing if they all have the same ones."""
    per_step = median(len(step.problems) for step in steps)
    if per_step >= MANY_PROBLEMS or len({name for step in steps for name in step.problems}) < 2 * per_step:
        return [[step] for step in steps]
    num_windows = min(max(2, len(steps) // math.ceil(MIN_PROBLEMS / per_step)), MAX_WINDOWS)
    return [steps[start:end] for start, end in pairwise(len(steps) * i // num_windows for i in range(num_windows + 1))]


def _by_problem(window: Window) -> tuple[list[str], FloatArray]:
    """The problems, and their means over the steps. A problem that recurs is no new evidence."""
    names_P, problem_G = np.unique([name for step in window for name in step.problems], return_inverse=True)
    sums_PM = np.zeros((len(names_P), len(MEASURES)))
    np.add.at(sums_PM, problem_G, np.concatenate([step.values_PM for step in window]))
    return names_P.tolist(), sums_PM / np.bincount(problem_G)[:, None]


def _metrics(window: Window, threshold: float, seed: int) -> StepMetrics:
    values_PM = window[0].values_PM if len(window) == 1 else _by_problem(window)[1]
    one, vote, best = (
        Accuracy(float(values_P.mean()), found.low, found.high)
        for values_P, found in zip(values_PM.T, intervals(values_PM[:, :_REWARD], seed=seed), strict=False)
    )
    reward, num_tokens, num_chars, unanswered = (
        None if np.isnan(values_P).all() else float(np.nanmean(values_P)) for values_P in values_PM.T[_REWARD:]
    )
    return StepMetrics(
        first_step=window[0].step,
        last_step=window[-1].step,
        num_problems=len(values_PM),
        num_samples=sum(len(step.answers) for step in window),
        min_n=min(step.n for step in window),
        max_n=max(step.n for step in window),
        pass_at_1=one,
        maj1=vote,
        pass_at_n=best,
        reward=reward,
        num_tokens=num_tokens,
        num_chars=num_chars or 0.0,
        unanswered=unanswered or 0.0,
        num_flat_groups=sum(step.num_flat_groups for step in window),
        num_right_unrewarded=sum(int(_disagrees(step, threshold, is_right=True).sum()) for step in window),
        num_wrong_rewarded=sum(int(_disagrees(step, threshold, is_right=False).sum()) for step in window),
    )


def _change(first: Window, last: Window, *, scale: float | None, seed: int) -> Change:
    (before, before_PM), (after, after_PM) = _by_problem(first), _by_problem(last)
    shared, in_before, in_after = np.intersect1d(before, after, return_indices=True)
    if is_paired := 2 * len(shared) >= min(len(before), len(after)):
        before_PM, after_PM = before_PM[in_before], after_PM[in_after]

    def test(after_P: FloatArray, before_P: FloatArray) -> Comparison | None:
        if is_paired:
            is_known_P = ~np.isnan(after_P + before_P)
            return compare(after_P[is_known_P], before_P[is_known_P], seed=seed) if is_known_P.any() else None
        after_P, before_P = after_P[~np.isnan(after_P)], before_P[~np.isnan(before_P)]
        return compare_unpaired(after_P, before_P, seed=seed) if len(after_P) and len(before_P) else None

    accuracy, reward = (test(after_PM[:, measure], before_PM[:, measure]) for measure in (_ACCURACY, _REWARD))
    assert accuracy is not None
    gap = test(*(side[:, _REWARD] / scale - side[:, _ACCURACY] for side in (after_PM, before_PM))) if scale else None
    diverges = gap.p_value < ALPHA if gap else reward is not None and direction(reward) != direction(accuracy)
    return Change(len(shared) * is_paired, accuracy, reward, gap, diverges)


def direction(change: Comparison) -> int:
    """1 for a significant rise, -1 for a significant fall, and otherwise 0."""
    return int(np.sign(change.difference)) * (change.p_value < ALPHA)


def _disagrees(step: StepOutcomes, threshold: float, *, is_right: bool) -> BoolArray:
    contradicts_S = step.reward_S <= threshold if is_right else step.reward_S > threshold
    return np.asarray(step.is_checked_S & (step.is_right_S == is_right) & contradicts_S)


def _examples(steps: Window, rows: RunRows, threshold: float, *, is_right: bool) -> list[Mismatch]:
    """A few mismatches, evenly spread over all of them."""
    found = [(step, i) for step in steps for i in np.flatnonzero(_disagrees(step, threshold, is_right=is_right))]
    examples = []
    for step, i in islice(found[:: max(1, (len(found) - 1) // (NUM_EXAMPLES - 1))], NUM_EXAMPLES):
        row = rows.row_at(int(step.position_S[i]))
        sample = GradedExample(row.id, ending_of(row.generation), *step.answers[int(i)], is_right)
        examples.append(Mismatch(step.step, float(step.reward_S[i]), sample))
    return examples
