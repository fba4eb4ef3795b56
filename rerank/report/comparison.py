"""Two runs on the same problems: their differences metric by metric, and the problems that only one solves."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any, Literal

import numpy as np

from quorum.reranking.display.markup import Block, to_markdown
from quorum.reranking.display.names import listed, title
from quorum.reranking.display.numbers import counted, p_value, percent
from quorum.reranking.display.tables import Table
from quorum.reranking.grading.summary import InputSummary
from quorum.reranking.report.differences import VERDICTS, Measured, MetricDifference, difference_cells
from quorum.reranking.report.model_table import ModelComparison, model_table
from quorum.reranking.report.runs import MetricKey, Run
from quorum.reranking.strategies import STRATEGIES, VOTE
from quorum.types import FloatArray

MAX_PRINTED = 10  # problems that only one run solves; the page and the JSON have all
MAX_CELL = 40
SURE = 0.9  # a run solves a problem if it is right on this share of all subsets of n samples


@dataclass(frozen=True, slots=True)
class Flip:
    """A problem that one run solves and the other does not.

    Attributes:
        solved_by: "a" or "b".
        a_answer, b_answer: what `flip_strategy` selects from all samples; None for no answer.
    """

    id: str
    problem: str
    expected_answer: str | None
    solved_by: Literal["a", "b"]
    a_answer: str | None
    b_answer: str | None


@dataclass(frozen=True, slots=True)
class RunComparison:
    """Two runs, compared on the `num_problems` problems that both have.

    Attributes:
        num_only_a, num_only_b: problems of one run only, which are left out.
        flip_strategy: the strategy that `flips` is about: majority vote, or the first one that was asked for; None if
            only metrics that choose no answer are compared, such as Pass@N.
        flips: the problems that one run solves and the other does not, leaving out ties; see SURE.
        settings: how both runs were graded, and the seed.
        a_files, b_files: path, size and SHA-256, if known.
        a_warnings, b_warnings: about the samples.
        warnings: about the comparison.
        reranker_note: why the learned reranker is left out, or compared on some of the problems only.
        a_reading, b_reading: how the files were read; None for a report that does not say.
    """

    a: str
    b: str
    num_problems: int
    num_only_a: int
    num_only_b: int
    n: int
    metrics: tuple[MetricDifference, ...]
    flip_strategy: str | None
    flips: tuple[Flip, ...]
    settings: dict[str, Any]
    a_files: tuple[dict[str, Any], ...]
    b_files: tuple[dict[str, Any], ...]
    a_warnings: tuple[str, ...]
    b_warnings: tuple[str, ...]
    warnings: tuple[str, ...]
    reranker_note: str | None = None
    a_reading: InputSummary | None = None
    b_reading: InputSummary | None = None


def compare_runs(measured: Measured, models: ModelComparison) -> RunComparison:
    """The comparison of exactly two runs, with the problems that only one of them solves."""
    (a, b), (a_values, b_values), seed = measured.runs, measured.values, measured.seed
    choosing = [
        key for key in measured.keys if key[0] in STRATEGIES
    ]  # others, such as Pass@N, choose no answer to show
    flip_key = next((key for key in choosing if key[0] == VOTE), next(iter(choosing), None))
    flips: tuple[Flip, ...] = ()
    if flip_key is not None:
        flips = _flips(a, b, measured.ids, (a_values[flip_key].values, b_values[flip_key].values), flip_key, seed=seed)
    return RunComparison(
        a=a.name,
        b=b.name,
        num_problems=models.num_problems,
        num_only_a=models.models[0].num_left_out,
        num_only_b=models.models[1].num_left_out,
        n=models.n,
        metrics=models.pairs[0].metrics,
        flip_strategy=None if flip_key is None else flip_key[0],
        flips=flips,
        settings=models.settings,
        a_files=a.files,
        b_files=b.files,
        a_warnings=a.warnings,
        b_warnings=b.warnings,
        warnings=measured.warnings,
        reranker_note=measured.reranker_note,
        a_reading=a.reading,
        b_reading=b.reading,
    )


def _flips(
    a: Run, b: Run, ids: Sequence[str], values: tuple[FloatArray, FloatArray], metric: MetricKey, *, seed: int
) -> tuple[Flip, ...]:
    a_values, b_values = values
    is_flip = (np.maximum(a_values, b_values) >= SURE) & (np.minimum(a_values, b_values) <= 1 - SURE)
    places = np.flatnonzero(is_flip).tolist()
    flipped = [ids[i] for i in places]
    strategy, _, k = metric
    answers = zip(*(run.answers(flipped, strategy, k, seed=seed) for run in (a, b)), strict=True)
    return tuple(
        Flip(
            id=ids[i],
            problem=a.problems[ids[i]].text or b.problems[ids[i]].text,
            expected_answer=a.problems[ids[i]].expected_answer,
            solved_by="a" if a_values[i] > b_values[i] else "b",
            a_answer=a_answer,
            b_answer=b_answer,
        )
        for i, (a_answer, b_answer) in zip(places, answers, strict=True)
    )


def metric_table(comparison: RunComparison) -> Table:
    return Table.of(
        {
            "metric": title(m.name, m.n, m.k),
            "A": f"{percent(m.a_value)}%",
            "B": f"{percent(m.b_value)}%",
            **difference_cells(m, heading="A - B"),
            "A is": VERDICTS[m.verdict],
        }
        for m in listed(comparison.metrics)
    )


def reading_lines(comparison: RunComparison) -> list[str]:
    sides = (("A", comparison.a_reading), ("B", comparison.b_reading))
    return [line for side, reading in sides if reading for line in reading.side_lines(side)]


def comparison_notes(comparison: RunComparison) -> list[str]:
    warnings = {"": comparison.warnings, " on A": comparison.a_warnings, " on B": comparison.b_warnings}
    return [f"**Note{about}.** {warning}" for about in warnings for warning in warnings[about]]


def comparison_markdown(comparison: RunComparison) -> str:
    return to_markdown(comparison_blocks(comparison))


def comparison_blocks(comparison: RunComparison, models: ModelComparison | None = None) -> Iterator[Block]:
    """The main result, a row for each model, all metrics, and the problems that only one run solves."""
    yield reading_lines(comparison)
    yield f"# {conclusion(comparison)}"
    runs = [f"{side}: {name}" for side, name in (("A", comparison.a), ("B", comparison.b)) if name != side]
    left_out = f"Left out: {counted(comparison.num_only_a, 'problem')} only in A, {comparison.num_only_b:,} only in B"
    yield runs + [left_out] * bool(comparison.num_only_a or comparison.num_only_b)
    yield from (f"> {note}" for note in comparison_notes(comparison))
    if models is not None:
        yield from model_table(models)
    yield metric_table(comparison)
    yield (
        f"Compared on {counted(comparison.num_problems, 'problem')} with {counted(comparison.n, 'sample')} each. "
        "Differences are in percentage points, paired by problem. Intervals and p come from the same permutation test, "
        f"adjusted for {counted(len(listed(comparison.metrics)), 'metric')} (Holm). {comparison.reranker_note or ''}"
    ).rstrip()
    for side, what in (("a", "that A solves and B does not"), ("b", "that B solves and A does not")):
        if flips := [flip for flip in comparison.flips if flip.solved_by == side]:
            yield f"## {counted(len(flips), 'problem')} {what}" + f", the first {MAX_PRINTED}" * (
                len(flips) > MAX_PRINTED
            )
            rows = ((flip.id, flip.expected_answer, flip.a_answer, flip.b_answer) for flip in flips[:MAX_PRINTED])
            yield Table(["problem", "expected", "A", "B"], [list(map(_cell, row)) for row in rows])


def _cell(text: str | None) -> str:
    """Generated text as one short line."""
    line = "no answer" if text is None else " ".join(text.split())
    return line if len(line) <= MAX_CELL else line[: MAX_CELL - 1] + "…"


def conclusion(comparison: RunComparison) -> str:
    """`Majority vote: A is better than B by 3.2 points (p = 0.004)`."""
    vote = next((m for m in comparison.metrics if m.name == "maj1"), comparison.metrics[0])
    subject = "Majority vote" if vote.name == "maj1" else title(vote.name, vote.n, vote.k)
    if vote.verdict == "tied":
        return f"{subject}: no significant difference between A and B ({p_value(vote.p_adjusted)})"
    return (
        f"{subject}: A is {vote.verdict} than B by {percent(abs(vote.difference))} points ({p_value(vote.p_adjusted)})"
    )
