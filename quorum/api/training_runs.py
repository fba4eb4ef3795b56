"""Grade every step of a training run for its report."""

from collections import Counter
from dataclasses import dataclass, replace

from quorum.api.sample_data import GradedSamples
from quorum.errors import InputError
from quorum.reranking.display.numbers import counted
from quorum.reranking.grading.grade import with_enough_samples
from quorum.reranking.grading.run_rows import OWN_GRADE, RunRows
from quorum.reranking.report.rounds import first_round
from quorum.reranking.report.training.mismatches import ListedMismatch, RewardCheck, listed_mismatches
from quorum.reranking.report.training.outcomes import StepOutcomes, step_outcomes
from quorum.reranking.report.training.progress import TrainingProgress, training_progress
from quorum.samples.detection.known_names import NONE
from quorum.samples.steps import POOLING


@dataclass(frozen=True, slots=True)
class FollowedRun:
    """The numbers of a run, and the samples for its page. `progress` is None for samples that are no run."""

    progress: TrainingProgress | None = None
    mismatches: tuple[ListedMismatch, ...] = ()


def follow_run(rows: RunRows, last: GradedSamples, *, min_samples: int, page_bytes: int, seed: int) -> FollowedRun:
    """Grade each step like the last one, if there are several steps or a reward to show.

    Raises:
        InputError: a step cannot be graded, or no row has the reward that the user named.
    """
    min_steps = 1 if rows.reward_field else 2
    if len(rows.steps) < min_steps:
        return FollowedRun()
    grade_columns = [layout.get(OWN_GRADE) for layout in last.counts.layouts]
    if rows.reward_field in (None, *grade_columns) and "canonical" not in last.counts.importers.values():
        rows.reward_field = OWN_GRADE  # in Quorum's rows, the grades are its own

    steps, left_out = _graded_steps(rows, last, min_samples=min_samples, seed=seed)
    notes = [note for note in last.counts.notes if note.endswith(POOLING)]
    notes += [rows.note] if rows.note else []
    notes += [f"Over all steps, left out {counted(number, 'problem')} {why}." for why, number in left_out.items()]
    check = RewardCheck.of(steps, rows)
    progress = training_progress(steps, rows, check, source=" ".join(notes), seed=seed)
    if progress.reward_field is None and rows.reward_field not in (None, NONE, OWN_GRADE):
        raise InputError(
            f"no row has a number in `{rows.reward_field}`. Name the reward with --field reward=COLUMN, or leave it "
            "out with --field reward=none."
        )
    return FollowedRun(progress, tuple(listed_mismatches(steps, rows, check, max_bytes=page_bytes)))


def _graded_steps(
    rows: RunRows, last: GradedSamples, *, min_samples: int, seed: int
) -> tuple[list[StepOutcomes], Counter[str]]:
    """The outcomes of each step, and how many problems were left out, by reason."""
    steps, left_out = [], Counter[str]()
    for step in rows.steps:
        try:
            graded, num_excluded = with_enough_samples(last.grade(rows.of_step(step)), min_samples)
        except InputError as error:
            error.args = (f"at step {step}, {error}",)
            raise
        left_out.update({"with too few samples": num_excluded, "without a reference or grade": graded.num_unlabelled})
        if graded.has_rounds:
            graded = replace(graded, problems=tuple(map(first_round, graded.problems)))
        steps.append(step_outcomes(step, graded, reward_parts=rows.reward_parts, seed=seed))
    return steps, +left_out
