"""Accuracy and reward by step: the numbers of `training` in report.json.

Shapes: P problems, M measures, S samples.
"""

from dataclasses import dataclass

import numpy as np

from quorum.reranking.estimators.intervals import intervals
from quorum.reranking.grading.run_rows import RunRows
from quorum.reranking.report.training import changes, mismatches
from quorum.reranking.report.training.changes import BestStep, Change, Marking, Trend
from quorum.reranking.report.training.mismatches import FormatFailures, Mismatch, RewardCheck
from quorum.reranking.report.training.outcomes import MEAN_REWARD, MEASURES, Window, by_problem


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
        unmarked: the share without one in a box, a tag or a statement. Some of these answer with their last number.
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
    unmarked: float


@dataclass(frozen=True, slots=True)
class TrainingProgress:
    """`training` in report.json.

    Attributes:
        source: a sentence on where the steps came from.
        reward_field: of the rows; None without rewards.
        reward_range: the lowest and highest reward, at least 0 to 1.
        num_checked: samples whose grade was compared with a reward.
        windows: neighbouring steps together; empty if the steps have enough problems.
        change, best: None with only one step.
        trend: None with fewer than three steps.
        marking: set if the share of marked answers explains most of the change.
        has_references: whether any sample was graded by an expected answer.
        summed_fields: the columns whose sum is the reward, in TRL's logs.
        num_misordered: problems in which that sum orders the samples differently than their advantages.
        compared_field, threshold: grades are compared with this reward. Above the threshold, a sample is rewarded.
        num_cut_references, cut_reference: samples whose expected answer ends inside a formula, and the first of these
            answers. They count as wrong, and are not compared with the reward.
        first_described_step: the rest of the report describes the problems from this step on.
    """

    source: str
    reward_field: str | None
    reward_range: tuple[float, float]
    num_checked: int
    steps: tuple[StepMetrics, ...]
    windows: tuple[StepMetrics, ...]
    change: Change | None
    examples: tuple[Mismatch, ...]
    trend: Trend | None
    best: BestStep | None
    marking: Marking | None
    has_references: bool
    summed_fields: tuple[str, ...]
    num_misordered: int
    compared_field: str | None
    threshold: float
    format_failures: FormatFailures | None
    num_cut_references: int
    cut_reference: str | None
    first_described_step: float


def training_progress(steps: Window, rows: RunRows, check: RewardCheck, *, source: str, seed: int) -> TrainingProgress:
    rewards_S = np.concatenate([step.reward_S for step in steps])
    reward_field = None if np.isnan(rewards_S).all() else rows.reward_field
    low, high = mismatches.reward_range(rewards_S)

    by_step = {step.step: step for step in steps}
    windows = [[by_step[step] for step in window] for window in rows.windows]
    step_metrics = tuple(_metrics([step], check, seed) for step in steps)
    window_metrics: tuple[StepMetrics, ...] = ()
    if len(windows) < len(steps):
        window_metrics = tuple(_metrics(window, check, seed) for window in windows)

    change, best, marking = None, None, None
    if len(windows) > 1:
        reward_scale = high - low if mismatches.has_two_values(rewards_S) and len(rows.summed) < 2 else None
        change = changes.change(windows[0], windows[-1], reward_scale=reward_scale, seed=seed)
        accuracies = [row.pass_at_1.value for row in window_metrics or step_metrics]
        best = changes.best_step(windows, accuracies, seed=seed)
        marking = changes.marking(windows[0], windows[-1], change.pass_at_1, seed=seed)

    cut_references = [step.answers[i][1] for step in steps for i in np.flatnonzero(step.is_cut_reference_S)]
    return TrainingProgress(
        source=source,
        reward_field=reward_field,
        reward_range=(low, high),
        num_checked=sum(int(check.checked(step).sum()) for step in steps),
        steps=step_metrics,
        windows=window_metrics,
        change=change,
        examples=mismatches.examples(steps, rows, check),
        trend=changes.trend(steps, seed=seed),
        best=best,
        marking=marking,
        has_references=bool(cut_references) or any(step.is_checked_S.any() for step in steps),
        summed_fields=tuple(rows.summed),
        num_misordered=sum(step.num_misordered for step in steps) if len(rows.summed) > 1 else 0,
        compared_field=(check.part or reward_field) if check.is_possible else None,
        threshold=check.threshold,
        format_failures=mismatches.format_failures(steps, check),
        num_cut_references=len(cut_references),
        cut_reference=next(iter(cut_references), None),
        first_described_step=rows.described_steps[0],
    )


def _metrics(window: Window, check: RewardCheck, seed: int) -> StepMetrics:
    values_PM = window[0].values_PM if len(window) == 1 else by_problem(window)[1]
    means = {
        name: float(np.nanmean(values_P))
        for name, values_P in zip(MEASURES, values_PM.T, strict=True)
        if not np.isnan(values_P).all()
    }
    accuracies = {
        name: Accuracy(means[name], found.low, found.high)
        for name, found in zip(MEASURES, intervals(values_PM[:, :MEAN_REWARD], seed=seed), strict=False)
    }
    return StepMetrics(
        first_step=window[0].step,
        last_step=window[-1].step,
        num_problems=len(values_PM),
        num_samples=sum(len(step.answers) for step in window),
        min_n=min(step.n for step in window),
        max_n=max(step.n for step in window),
        pass_at_1=accuracies["pass_at_1"],
        maj1=accuracies["maj1"],
        pass_at_n=accuracies["pass_at_n"],
        reward=means.get("reward"),
        num_tokens=means.get("num_tokens"),
        num_chars=means.get("num_chars", 0.0),
        unanswered=means["unanswered"],
        num_flat_groups=sum(step.num_flat_groups for step in window),
        num_right_unrewarded=sum(int(check.disagrees(step, is_right=True).sum()) for step in window),
        num_wrong_rewarded=sum(int(check.disagrees(step, is_right=False).sum()) for step in window),
        unmarked=means["unmarked"],
    )
