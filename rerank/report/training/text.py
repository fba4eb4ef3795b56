"""The sentences and the table about a training run."""

from quorum.reranking.display.markup import Block, code
from quorum.reranking.display.numbers import counted, interval, p_value, percent, points
from quorum.reranking.display.tables import Table
from quorum.reranking.estimators.intervals import Comparison
from quorum.reranking.grading.run_rows import OWN_GRADE
from quorum.reranking.report.training.progress import MAX_WINDOWS, Accuracy, StepMetrics, TrainingProgress, direction


def training_conclusion(run: TrainingProgress) -> str:
    """`Accuracy rose by 8.0 points; the reward rose by 18.4 points`."""
    if run.change is None:
        return f"Reward and accuracy at step {run.steps[0].last_step}"
    text = f"Accuracy {_effect(run.change.pass_at_1, is_share=True)}"
    if run.change.reward is None:
        return text
    reward = f"reward {_effect(run.change.reward, is_share=run.reward_range == (0, 1))}"
    if run.num_checked and direction(run.change.reward) == direction(run.change.pass_at_1) == 0:
        return "Neither accuracy nor the reward changed significantly"
    return f"{text}; the {reward}" if run.num_checked else f"The {reward}"


def training_blocks(run: TrainingProgress) -> list[Block]:
    """The findings, the table with its note, and the samples whose grade and reward disagree."""
    rows = shown_steps(run, MAX_WINDOWS)
    notes = [
        run.source,
        "Steps have few problems, so each row averages several, which vote separately." * bool(run.windows),
        f"The table shows {len(rows)} of them; report.json has all." * (len(rows) < len(run.windows or run.steps)),
        "Brackets hold 95% confidence intervals.",
    ]
    return [_findings(run), _table(run, rows), " ".join(filter(None, notes)), *_mismatches(run)]


def described_steps(run: TrainingProgress) -> str:
    """What the rest of the report is about: `Step 60`."""
    return f"Step {run.steps[-1].last_step}"


def shown_steps(run: TrainingProgress, limit: int) -> list[StepMetrics]:
    """The windows, or evenly spaced steps with the first and the last."""
    rows = run.windows or run.steps
    return [rows[i] for i in sorted({round(i * (len(rows) - 1) / (limit - 1)) for i in range(limit)})]


def samples_label(run: TrainingProgress) -> str:
    """The number of samples in a vote, or `N` if it differs between steps."""
    sizes = {step.min_n for step in run.steps}
    return str(min(sizes)) if len(sizes) == 1 else "N"


def _findings(run: TrainingProgress) -> list[str]:
    sentences, rows = [], run.windows or run.steps
    if (change := run.change) is not None:
        first, last = (
            f"{'steps' if row.first_step < row.last_step else 'step'} {_steps(row)}" for row in (rows[0], rows[-1])
        )
        pairing = f"paired on {counted(change.num_paired, 'problem')}" if change.num_paired else "on other problems"
        sentences.append(f"Pass@1 at {last} against {first}, {pairing}: {_figures(change.pass_at_1, is_share=True)}.")
        if change.reward is not None:
            name = "the file's own grade" if run.reward_field == OWN_GRADE else code(str(run.reward_field))
            sentences.append(f"The reward ({name}): {_figures(change.reward, is_share=run.reward_range == (0, 1))}.")
        if change.diverges and run.num_checked:
            how = "they do not both change significantly in one direction"
            if change.gap is not None:
                how = f"against accuracy, the share of rewarded samples moved {_figures(change.gap, is_share=True)}"
            sentences.append(f"**Reward and accuracy part ways**: {how}.")
    if run.reward_field is not None and not run.num_checked:
        sentences.append(
            "**The log has no expected answers, so accuracy only repeats its own rewards or grades.** To grade the "
            "answers, add `--references FILE` with the problems."
        )
    return sentences


def _effect(change: Comparison, *, is_share: bool) -> str:
    size = f"{percent(abs(change.difference))} points" if is_share else f"{abs(change.difference):.3g}"
    return {1: f"rose by {size}", -1: f"fell by {size}", 0: "did not change significantly"}[direction(change)]


def _figures(change: Comparison, *, is_share: bool) -> str:
    size, low, high = (points(x) if is_share else f"{x:+.3g}" for x in (change.difference, change.low, change.high))
    return f"{size}{' points' * is_share} (95% CI {low} to {high}, {p_value(change.p_value)})"


def _table(run: TrainingProgress, rows: list[StepMetrics]) -> Table:
    n, has_tokens = samples_label(run), all(row.num_tokens is not None for row in rows)
    reward = "{:.1%}" if run.reward_range == (0, 1) else "{:.3f}"
    return Table.of(
        {
            "step": _steps(row),
            "problems": f"{row.num_problems:,}",
            "N": _span(row.min_n, row.max_n) if n == "N" else None,
            "Pass@1": _cell(row.pass_at_1),
            **({} if n == "1" else {f"Maj1@{n}": _cell(row.maj1), f"Pass@{n}": _cell(row.pass_at_n)}),
            "reward": None if row.reward is None else reward.format(row.reward),
            "tokens" if has_tokens else "characters": f"{row.num_tokens if has_tokens else row.num_chars:,.0f}",
            "no answer": f"{percent(row.unanswered)}%",
            "right, no reward": f"{row.num_right_unrewarded:,}" if run.num_checked else None,
            "wrong, rewarded": f"{row.num_wrong_rewarded:,}" if run.num_checked else None,
        }
        for row in rows
    )


def _cell(accuracy: Accuracy) -> str:
    return f"{percent(accuracy.value)}% ({interval(accuracy.low, accuracy.high)})"


def _steps(row: StepMetrics) -> str:
    return _span(row.first_step, row.last_step)


def _span(first: float, last: float) -> str:
    return f"{first}" if first == last else f"{first} to {last}"


def _mismatches(run: TrainingProgress) -> list[Block]:
    if not run.examples:
        return [f"Grade and reward agree on all {counted(run.num_checked, 'sample')}."] * bool(run.num_checked)
    unrewarded = counted(sum(step.num_right_unrewarded for step in run.steps), "right answer")
    rewarded = counted(sum(step.num_wrong_rewarded for step in run.steps), "wrong answer")
    return [
        f"Among {counted(run.num_checked, 'sample')}, {unrewarded} got no reward above {sum(run.reward_range) / 2:g}, "
        f"and {rewarded} did. A reward may require a format on purpose, and Quorum's grader also makes mistakes:",
        [f"Step {each.step}, reward {each.reward:g}. {each.sample}" for each in run.examples],
    ]
