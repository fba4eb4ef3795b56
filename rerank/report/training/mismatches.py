"""Samples whose grade and reward disagree.

Shapes: S samples.
"""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from quorum.metrics import BoolArray
from quorum.reranking.grading.kept_texts import KeptTexts
from quorum.reranking.grading.run_rows import RunRows
from quorum.reranking.grading.summary import GradedExample, ending_of
from quorum.reranking.report.training.outcomes import StepOutcomes, Window
from quorum.samples.importers.trainers import correctness_column, is_about_form
from quorum.types import FloatArray

NUM_EXAMPLES = 3  # of each kind, in the text
MAX_LISTED = 1_000  # of each kind, on the page
MAX_QUESTION = 4_000  # characters


@dataclass(frozen=True, slots=True)
class Mismatch:
    """A sample whose grade and reward disagree. `reward` is that of `TrainingProgress.compared_field`."""

    step: float
    reward: float
    sample: GradedExample


@dataclass(frozen=True, slots=True)
class ListedMismatch:
    """A mismatch with what the page shows of it. `rewards` has each column, and `solution` may lack its middle."""

    mismatch: Mismatch
    problem: str
    solution: str
    rewards: dict[str, float]


@dataclass(frozen=True, slots=True)
class FormatFailures:
    """How many right answers without a reward have no reward for their format, in the column `field`."""

    field: str
    value: float
    num_samples: int


def reward_range(rewards_S: FloatArray) -> tuple[float, float]:
    """The lowest and highest reward, at least 0 to 1."""
    return float(np.nanmin(rewards_S, initial=0.0)), float(np.nanmax(rewards_S, initial=1.0))


def has_two_values(rewards_S: FloatArray) -> bool:
    return bool(np.isin(rewards_S[~np.isnan(rewards_S)], reward_range(rewards_S)).all())


@dataclass(frozen=True, slots=True)
class RewardCheck:
    """What grades are compared with.

    Attributes:
        part: the column of the reward for a right answer; None for the whole reward.
        threshold: the middle of its range. A sample above it counts as rewarded.
        is_possible: False for a sum of several rewards, none of which is named as that for a right answer.
    """

    part: str | None
    threshold: float
    is_possible: bool = True

    @classmethod
    def of(cls, steps: Window, rows: RunRows) -> "RewardCheck":
        """A wrong answer in the right format earns part of a sum, so only the part for correctness is compared."""
        rewards_S = np.concatenate([step.reward_S for step in steps])
        is_sum = len(rows.summed) > 1
        part = None
        if not rows.is_reward_named and (is_sum or not has_two_values(rewards_S)):
            part = correctness_column(rows.reward_parts)
        if part is not None:
            rewards_S = np.concatenate([step.parts_S[part] for step in steps])
        return cls(part, sum(reward_range(rewards_S)) / 2, is_possible=part is not None or not is_sum)

    def rewards(self, step: StepOutcomes) -> FloatArray:
        return step.reward_S if self.part is None else step.parts_S[self.part]

    def checked(self, step: StepOutcomes) -> BoolArray:
        """Which samples have both a sound reference and a reward."""
        return np.asarray(step.is_checked_S & ~np.isnan(self.rewards(step)) & self.is_possible)

    def disagrees(self, step: StepOutcomes, *, is_right: bool) -> BoolArray:
        """Which samples are right but not rewarded, or else wrong but rewarded."""
        is_rewarded_S = self.rewards(step) > self.threshold
        return np.asarray(self.checked(step) & (step.is_right_S == is_right) & (is_rewarded_S != is_right))


def format_failures(steps: Window, check: RewardCheck) -> FormatFailures | None:
    """The reward for a format that most right answers without a reward lack, and most with one have."""
    is_unrewarded_S = np.concatenate([check.disagrees(step, is_right=True) for step in steps])
    is_rewarded_S = np.concatenate([check.checked(step) & step.is_right_S for step in steps]) & ~is_unrewarded_S
    for name in filter(is_about_form, steps[0].parts_S):
        values_S = np.concatenate([step.parts_S[name] for step in steps])
        lowest, _ = reward_range(values_S)
        num_failures = int((values_S[is_unrewarded_S] == lowest).sum())
        is_common = 2 * num_failures > is_unrewarded_S.sum()
        if is_common and 2 * (values_S[is_rewarded_S] == lowest).sum() <= is_rewarded_S.sum():
            return FormatFailures(name, lowest, num_failures)
    return None


def examples(steps: Window, rows: RunRows, check: RewardCheck) -> tuple[Mismatch, ...]:
    """A few mismatches of each kind."""
    return tuple(_mismatch(step, i, rows, check) for step, i in _spread(steps, check, NUM_EXAMPLES))


def listed_mismatches(steps: Window, rows: RunRows, check: RewardCheck, *, max_bytes: int) -> list[ListedMismatch]:
    """The mismatches for the page, by step. Their solutions take up to `max_bytes`."""
    if not max_bytes:
        return []
    found = sorted(_spread(steps, check, MAX_LISTED), key=lambda each: (each[0].step, each[1]))
    texts, problems = KeptTexts(max_bytes), []
    for number, (step, i) in enumerate(found):
        row = rows.row_at(int(step.position_S[i]))
        texts.add(("", number), row.generation)
        problems.append(row.problem if len(row.problem) <= MAX_QUESTION else "…" + row.problem[-MAX_QUESTION:])
    solutions = {number: text for (_, number), text in texts.take()}
    listed = []
    for number, (step, i) in enumerate(found):
        columns = {str(rows.reward_field): step.reward_S, **step.parts_S}
        rewards = {name: float(values_S[i]) for name, values_S in columns.items() if not np.isnan(values_S[i])}
        mismatch = _mismatch(step, i, rows, check)
        listed.append(ListedMismatch(mismatch, problems[number], solutions.get(number, ""), rewards))
    return listed


def _spread(steps: Window, check: RewardCheck, number: int) -> Sequence[tuple[StepOutcomes, int]]:
    """The step and index of up to `number` mismatches of each kind, evenly spread over all of them."""
    chosen = []
    for is_right in (True, False):
        found = [(step, int(i)) for step in steps for i in np.flatnonzero(check.disagrees(step, is_right=is_right))]
        places = np.linspace(0, len(found) - 1, min(number, len(found)))
        chosen += [found[round(place)] for place in places]
    return chosen


def _mismatch(step: StepOutcomes, i: int, rows: RunRows, check: RewardCheck) -> Mismatch:
    row = rows.row_at(int(step.position_S[i]))
    sample = GradedExample(row.id, ending_of(row.generation), *step.answers[i], bool(step.is_right_S[i]))
    return Mismatch(step.step, float(check.rewards(step)[i]), sample)
