"""The sentences and the table about a training run."""

from quorum.reranking.display.markup import Block, code
from quorum.reranking.display.numbers import counted, interval, p_value, percent, points
from quorum.reranking.display.tables import Html, Table
from quorum.reranking.estimators.intervals import Comparison
from quorum.reranking.grading.run_rows import MAX_WINDOWS, OWN_GRADE
from quorum.reranking.report.training.changes import BestStep, Change, direction
from quorum.reranking.report.training.progress import Accuracy, StepMetrics, TrainingProgress

UNCHANGED = "did not change significantly"


def training_conclusion(run: TrainingProgress) -> str:
    """`Accuracy rose by 8.0 points; the reward rose by 18.4 points`."""
    if run.change is None:
        return f"Reward and accuracy at step {run.steps[0].last_step}"
    accuracy = _accuracy_effect(run, run.change)
    if run.change.reward is None:
        return f"Accuracy {accuracy}"
    reward = _effect(run.change.reward, run.trend.reward if run.trend else None, is_share=_is_share(run))
    if not run.has_references:
        return f"The share of rewarded samples {accuracy}" if _peak(run) else f"The reward {reward}"
    if accuracy == reward == UNCHANGED:
        return "Neither accuracy nor the reward changed significantly"
    if _peak(run):
        return f"Accuracy {accuracy}"
    return f"Accuracy {accuracy}; the reward {reward}"


def _accuracy_effect(run: TrainingProgress, change: Change) -> str:
    text = _effect(change.pass_at_1, run.trend.pass_at_1 if run.trend else None, is_share=True)
    peak = _peak(run)
    if peak is not None and peak.decline is not None:
        fall = _effect(peak.decline, None, is_share=True)
        if direction(change.pass_at_1) > 0:
            return f"{text} in all, but {fall} after {_named_steps(peak)}"
        return f"peaked at {_named_steps(peak)}, then {fall}"
    if run.marking is not None:
        return f"{text}, mostly as {'more' if run.marking.explained > 0 else 'fewer'} replies mark an answer"
    return text


def training_blocks(run: TrainingProgress, *, is_page: bool = False) -> list[Block]:
    """The findings, the table with its note, and a few samples whose grade and reward disagree."""
    rows = shown_steps(run, MAX_WINDOWS)
    notes = [run.source] if run.source else []
    if run.windows:
        notes.append("Steps have few problems, so each row averages several, which vote separately.")
    if len(rows) < len(run.windows or run.steps):
        notes.append(f"The table shows {len(rows)} of them; report.json has all.")
    if _has_marks(run):
        notes.append('"Unmarked" replies have no answer in a box, a tag or a statement; their last number may count.')
    notes.append("Brackets hold 95% confidence intervals.")
    return [_findings(run), _table(run, rows, is_page=is_page), " ".join(notes), *_mismatches(run, is_page=is_page)]


def described_steps(run: TrainingProgress) -> str:
    """What the rest of the report is about: `Step 60`, or `Steps 76 to 100`."""
    first, last = run.first_described_step, run.steps[-1].last_step
    return f"Steps {first} to {last}" if first < last else f"Step {last}"


def shown_steps(run: TrainingProgress, limit: int) -> list[StepMetrics]:
    """The windows, or evenly spaced steps with the first and the last. The best one replaces its neighbour."""
    rows = run.windows or run.steps
    places = {round(i * (len(rows) - 1) / (limit - 1)) for i in range(limit)}
    if run.best is not None:
        best = [row.first_step for row in rows].index(run.best.first_step)
        if best not in places:
            places.remove(min(places - {0, len(rows) - 1}, key=lambda place: abs(place - best)))
            places.add(best)
    return [rows[place] for place in sorted(places)]


def samples_label(run: TrainingProgress) -> str:
    """The number of samples in a vote, or `N` if it differs between steps."""
    sizes = {step.min_n for step in run.steps}
    return str(min(sizes)) if len(sizes) == 1 else "N"


def num_mismatches(run: TrainingProgress) -> tuple[int, int]:
    """The right answers without a reward, and the wrong ones with one."""
    return sum(step.num_right_unrewarded for step in run.steps), sum(step.num_wrong_rewarded for step in run.steps)


def _is_share(run: TrainingProgress) -> bool:
    return run.reward_range == (0, 1)


def _peak(run: TrainingProgress) -> BestStep | None:
    """The best step, if it is not the first, and accuracy fell significantly after it."""
    if run.best is None or run.best.first_step == run.steps[0].first_step:
        return None
    return run.best if direction(run.best.decline) < 0 else None


def _has_marks(run: TrainingProgress) -> bool:
    """Programs and bare answers are never marked, so their share says nothing."""
    return any(step.unmarked < 1 for step in run.steps)


def _findings(run: TrainingProgress) -> list[str]:
    sentences = []
    if run.change is not None:
        sentences += [*_accuracy(run, run.change), *_marking(run), *_reward(run, run.change)]
    if len(run.summed_fields) > 1:
        sentences.append(_sum(run))
    if run.num_cut_references:
        samples = counted(sum(step.num_samples for step in run.steps), "sample")
        sentences.append(
            f"**Accuracy is too low: the expected answer ends inside a formula** for {run.num_cut_references:,} of "
            f"{samples}, such as {code(run.cut_reference or '')}. They are not compared with the reward. Take the "
            "expected answers from the data set again."
        )
    if run.reward_field is not None and not run.has_references:
        sentences.append(
            "**The log has no expected answers, so accuracy only repeats its own rewards or grades.** To grade the "
            "answers, add `--references FILE` with the problems."
        )
    return sentences


def _accuracy(run: TrainingProgress, change: Change) -> list[str]:
    rows = run.windows or run.steps
    pairing = f"paired on {counted(change.num_paired, 'problem')}" if change.num_paired else "on other problems"
    ends = f"{_named_steps(rows[-1])} against {_named_steps(rows[0])}"
    sentences = [f"Pass@1 at {ends}, {pairing}: {_figures(change.pass_at_1, is_share=True)}."]
    if run.trend is not None:
        figures = _figures(run.trend.pass_at_1, is_share=True)
        sentences.append(f"Its trend, a straight line through all {len(run.steps):,} steps: {figures}.")
    if run.best is not None:
        sentences.append(_best(run.best, rows[-1]))
    return sentences


def _best(best: BestStep, last: StepMetrics) -> str:
    text = f"Pass@1 is highest at {_named_steps(best)}: {percent(best.pass_at_1)}%."
    if best.decline is None:
        return text
    figures = f"{percent(last.pass_at_1.value)}%, {p_value(best.decline.p_value)} after adjusting for picking the best"
    if direction(best.decline) < 0:
        return f"{text} **It is significantly lower at the end** ({figures})."
    return f"{text} The end is not significantly lower ({figures})."


def _marking(run: TrainingProgress) -> list[str]:
    if run.marking is None:
        return []
    rows, marking = run.windows or run.steps, run.marking
    shares = f"from {percent(rows[0].unmarked)}% to {percent(rows[-1].unmarked)}%"
    if marking.explained > 0:
        finding = f"**Finishing explains most of the gain.** The share of replies without a marked answer fell {shares}"
        meaning = "The model may have learned to stay within the token limit or to use the format, and not more math."
    else:
        finding = f"**Not finishing explains most of the loss.** The share of unmarked replies rose {shares}"
        meaning = "Check whether the replies have outgrown the token limit."
    text = f"{finding}, which alone would change Pass@1 by {points(marking.explained)} points."
    if marking.first_accuracy is not None and marking.last_accuracy is not None:
        before, after = percent(marking.first_accuracy), percent(marking.last_accuracy)
        text += f" Of the replies with a marked answer, {before}% were right at first, and {after}% at the end."
    return [f"{text} {meaning}"]


def _reward(run: TrainingProgress, change: Change) -> list[str]:
    if change.reward is None:
        return []
    text = f"The reward ({_reward_name(run)}): {_figures(change.reward, is_share=_is_share(run))}."
    if run.trend is not None and run.trend.reward is not None:
        text += f" Its trend: {_figures(run.trend.reward, is_share=_is_share(run))}."
    if not change.diverges or not run.has_references:
        return [text]
    if change.gap is not None:
        how = f"against accuracy, the share of rewarded samples moved {_figures(change.gap, is_share=True)}"
    else:
        how = "they do not both change significantly in one direction"
    return [text, f"**Reward and accuracy part ways**: {how}."]


def _reward_name(run: TrainingProgress) -> str:
    if run.reward_field == OWN_GRADE:
        return "the file's own grade"
    if len(run.summed_fields) > 1:
        return "a sum"
    return code(run.summed_fields[0] if run.summed_fields else str(run.reward_field))


def _sum(run: TrainingProgress) -> str:
    text = f"The reward is the sum of {', '.join(map(code, run.summed_fields))}."
    if run.num_misordered:
        return (
            f"{text} **The trainer used another reward**: in {counted(run.num_misordered, 'problem')}, its advantages "
            "order the samples differently. The columns may have weights, or one may be no reward. To follow one "
            "column, add `--field reward=COLUMN`."
        )
    if run.compared_field is None and run.has_references:
        return f"{text} To compare grades with the one for a right answer, name it with `--field reward=COLUMN`."
    return text


def _effect(ends: Comparison, trend: Comparison | None, *, is_share: bool) -> str:
    """The change from the first step to the last. If that is not significant, the trend may be."""
    for change, rise, fall in ((ends, "rose", "fell"), (trend, "trends up", "trends down")):
        if change is not None and direction(change):
            size = f"{percent(abs(change.difference))} points" if is_share else f"{abs(change.difference):.3g}"
            return f"{rise if change.difference > 0 else fall} by {size}"
    return UNCHANGED


def _figures(change: Comparison, *, is_share: bool) -> str:
    if is_share:
        size, low, high = f"{points(change.difference)} points", points(change.low), points(change.high)
    else:
        size, low, high = (f"{number:+.3g}" for number in (change.difference, change.low, change.high))
    return f"{size} (95% CI {low} to {high}, {p_value(change.p_value)})"


def _table(run: TrainingProgress, rows: list[StepMetrics], *, is_page: bool) -> Table:
    n, has_marks = samples_label(run), _has_marks(run)
    has_tokens = all(row.num_tokens is not None for row in rows)
    reward_format = "{:.1%}" if _is_share(run) else "{:.3f}"

    def cell(accuracy: Accuracy) -> str:
        value, ends = f"{percent(accuracy.value)}%", f"({interval(accuracy.low, accuracy.high)})"
        return Html(f"{value} <small>{ends}</small>") if is_page else f"{value} {ends}"

    def cells(row: StepMetrics) -> dict[str, str | None]:
        found: dict[str, str | None] = {
            "step": _span(row.first_step, row.last_step),
            "problems": f"{row.num_problems:,}",
        }
        if n == "N":
            found["N"] = _span(row.min_n, row.max_n)
        found["Pass@1"] = cell(row.pass_at_1)
        if n != "1":
            found[f"Maj1@{n}"], found[f"Pass@{n}"] = cell(row.maj1), cell(row.pass_at_n)
        found["reward"] = None if row.reward is None else reward_format.format(row.reward)
        if has_tokens:
            found["tokens"] = f"{row.num_tokens:,.0f}"
        else:
            found["characters"] = f"{row.num_chars:,.0f}"
        if has_marks:
            found["unmarked"] = f"{percent(row.unmarked)}%"
        found["no answer"] = f"{percent(row.unanswered)}%"
        if run.num_checked:
            found["right, no reward"] = f"{row.num_right_unrewarded:,}"
            found["wrong, rewarded"] = f"{row.num_wrong_rewarded:,}"
        return found

    return Table.of(map(cells, rows))


def _named_steps(row: StepMetrics | BestStep) -> str:
    return f"{'steps' if row.first_step < row.last_step else 'step'} {_span(row.first_step, row.last_step)}"


def _span(first: float, last: float) -> str:
    return f"{first}" if first == last else f"{first} to {last}"


def _mismatches(run: TrainingProgress, *, is_page: bool) -> list[Block]:
    if not run.num_checked:
        return []
    reward = "reward" if run.compared_field == run.reward_field else code(str(run.compared_field))
    samples = counted(run.num_checked, "sample")
    if not run.examples:
        return [f"Grade and {reward} agree on all {samples}."]
    num_unrewarded, num_rewarded = num_mismatches(run)
    sentences = [
        f"Among {samples}, {counted(num_unrewarded, 'right answer')} got no {reward} above {run.threshold:g}, and "
        f"{counted(num_rewarded, 'wrong answer')} did."
    ]
    if (failures := run.format_failures) is not None:
        sentences.append(
            f"Of the right ones, {failures.num_samples:,} got {failures.value:g} in {code(failures.field)}."
        )
    sentences.append("A reward may require a format on purpose, and Quorum's grader also makes mistakes.")
    if not is_page:
        sentences.append("To browse them, open the report.html that `-o FOLDER` writes.")
    sentences.append("Examples:")
    return [" ".join(sentences), [f"Step {each.step}, reward {each.reward:g}. {each.sample}" for each in run.examples]]
