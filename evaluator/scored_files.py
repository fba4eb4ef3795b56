"""Adding scores to sample files. Interrupted runs resume."""

import itertools
import math
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

from quorum.errors import InputError, Unavailable
from quorum.evaluator.generative.reply_evaluator import share, writes_replies
from quorum.models.base_evaluator import BaseEvaluator
from quorum.models.evaluator_calls import check_problems, score_problems
from quorum.models.score_checks import has_failed
from quorum.runs.batches import Backend, chunk_of, here, make_rows
from quorum.runs.shards import Journal
from quorum.samples import Row
from quorum.samples.by_problem import RowBlock, StoredRows, by_problem, first_problems
from quorum.samples.rank_scores import KIND, LOGIT, SCORE, with_score_fields
from quorum.types import CHOICE_FIELDS

ROWS_PER_BLOCK = 512
REPLIES_PER_BLOCK = 128  # rows for evaluators that write replies, which takes much longer

Fields = dict[str, Any]
RowScorer = Callable[[Sequence[Row]], list[Fields]]
"""Gives the rows of one problem their score, and further fields."""


@dataclass(slots=True)
class ScoreTally:
    """Counts of scored rows.

    Attributes:
        rows: all rows.
        failed: rows whose sampling failed. They get no score.
        too_long: rows that exceed the evaluator's context or that its server refused. They get no score.
        nan: rows on which the evaluator failed. The next run scores their problems again.
        caveats: why confidences in the rows are not calibrated.
        column: the field that holds the score.
    """

    rows: int = 0
    failed: int = 0
    too_long: int = 0
    nan: int = 0
    caveats: dict[str, None] = field(default_factory=dict)
    column: str = SCORE

    def add(self, row: Row) -> None:
        self.rows += 1
        score = getattr(row, self.column, None)
        self.nan += has_failed(score)
        if caveat := (row.model_extra or {}).get("confidence_caveat"):
            self.caveats[caveat] = None
        if score is None:
            self.failed += row.finish_reason == "error"
            self.too_long += row.finish_reason != "error"


def rows_to_score(rows: Iterable[Row], *, limit: int | None = None, output: Path | None = None) -> Iterator[Row]:
    """Group rows by problem, keeping the order of the problems and of the rows within each.

    A row without the problem's text gets it from another row, because the evaluator needs it.

    Args:
        limit: maximum number of problems; all if None.
        output: names the disk for temporary files; see `by_problem`.

    Raises:
        InputError: no row of a problem has its text.
    """
    if limit is not None:
        rows = first_problems(rows, limit, problem_id=lambda row: row.id)
    return (row for problem in by_problem(rows, output=output) for row in _with_text(problem))


def _with_text(rows: Sequence[Row]) -> Iterator[Row]:
    text = next((row.problem for row in rows if row.problem.strip()), None)
    if text is None:
        raise InputError(
            f"problem {rows[0].id}: none of its {len(rows):,} rows has the text of the problem, which the evaluator "
            "needs. Add the field `problem`."
        )
    for row in rows:
        yield row if row.problem.strip() else row.model_copy(update={"problem": text})


def score_file(
    evaluator: BaseEvaluator,
    rows: StoredRows,
    output: Path,
    *,
    settings: Mapping[str, Any],
    scorer: RowScorer | None = None,
    column: str = SCORE,
    overwrite: bool = False,
    backend: Backend = here,
    chunk: tuple[int, int] | None = None,
    on_resume: Callable[[int], None] | None = None,
    on_rows: Callable[[int], None] | None = None,
    on_batch: Callable[[Sequence[Row]], None] | None = None,
) -> ScoreTally | None:
    """Score rows and write them to a file.

    The rows of a problem are written as soon as they are scored. After a crash, calling this again scores only the
    missing problems. The file has the same bytes for any backend and any number of interruptions.

    Args:
        evaluator: must be picklable if the backend uses other processes.
        rows: grouped by problem, so that text shared by solutions is computed once.
        output: `.jsonl`, `.jsonl.gz` or `.parquet`.
        settings: anything else that affects the scores, such as a hash of the weights. Resuming with other settings is
            an error.
        scorer, column: see `scored_rows`.
        overwrite: start again instead of resuming.
        backend: where blocks are scored.
        chunk: (number, total): score only this part of the blocks. The concatenated files of all chunks equal the file
            of a run without chunks.
        on_resume: called once with the number of rows already on disk.
        on_rows: called with the number of rows just scored; only with the backend `here`.
        on_batch: called with the rows of every finished block.

    Returns:
        Counts for the whole file, or None if it was already complete.

    Raises:
        InputError: there are no rows, or the file was made with other settings.
        QuorumError: see `make_rows`.
    """
    if not rows:
        raise InputError("there are no rows to score. Check the input files.")
    tally = ScoreTally(column=column)
    is_new = make_rows(
        output,
        _blocks(evaluator, rows),
        partial(_scored_block, evaluator, scorer=scorer, column=column, on_rows=on_rows),
        keeps_rows=True,
        keys=lambda block: [row.key for row in block],
        needs_retry=partial(_has_failures, column=column),
        per_batch=1,
        settings={"evaluator": evaluator.name, "rows": rows.digest, **settings}
        | ({} if column == SCORE else {"column": column}),
        on_row=tally.add,
        overwrite=overwrite,
        backend=backend,
        chunk=chunk,
        on_resume=on_resume,
        on_batch=on_batch,
    )
    return tally if is_new else None


def _has_failures(rows: Sequence[Row], *, column: str) -> bool:
    return any(has_failed(getattr(row, column, None)) for row in rows)


def rows_in_chunk(evaluator: BaseEvaluator, rows: StoredRows, chunk: tuple[int, int] | None) -> int:
    """The number of rows that `score_file` scores for a chunk."""
    return sum(block.num_rows for block in chunk_of(_blocks(evaluator, rows), chunk))


def _blocks(evaluator: BaseEvaluator, rows: StoredRows) -> list[RowBlock]:
    """The rows in the parts that are scored and saved together."""
    size = REPLIES_PER_BLOCK if writes_replies(evaluator) else ROWS_PER_BLOCK
    return rows.blocks(max(1, size // max(rows.most_per_problem, 1)))


@dataclass(frozen=True, slots=True)
class _Problem:
    """The rows of one problem. They are scored in one call, because some evaluators compare them."""

    id: str
    rows: tuple[Row, ...]


def _problems(rows: Iterable[Row]) -> list[_Problem]:
    return [_Problem(name, tuple(group)) for name, group in itertools.groupby(rows, key=lambda row: row.id)]


def _scored_block(
    evaluator: BaseEvaluator,
    blocks: Sequence[Iterable[Row]],
    *,
    scorer: RowScorer | None,
    column: str,
    on_rows: Callable[[int], None] | None,
    journal: Journal | None = None,
) -> list[Row]:
    rows = [row for block in blocks for row in block]
    return scored_rows(evaluator, rows, scorer=scorer, column=column, on_rows=on_rows, journal=journal)


def scored_rows(
    evaluator: BaseEvaluator,
    rows: Sequence[Row],
    *,
    scorer: RowScorer | None = None,
    column: str = SCORE,
    on_rows: Callable[[int], None] | None = None,
    journal: Journal | None = None,
) -> list[Row]:
    """Add the evaluator's score and name to rows. Consecutive rows of one problem are scored together.

    Args:
        scorer: calls the evaluator, if the rows are to get more than a score.
        column: the field for the score. Any other than the usual one leaves the rest of the row as it is.
        on_rows: called with the number of rows just scored.
        journal: gets the rows of each problem as soon as they are scored, and has those of an interrupted run.
    """
    problems = _problems(rows)
    kept = (
        {} if journal is None else {row.key: row for row in journal.rows() if not _has_failures([row], column=column)}
    )
    scored = {
        number: [kept[row.key] for row in problem.rows]
        for number, problem in enumerate(problems)
        if all(row.key in kept for row in problem.rows)
    }
    missing = [number for number in range(len(problems)) if number not in scored]
    has_answered = False
    try:
        for place, scores in _scores(evaluator, scorer, [problems[number] for number in missing]):
            has_answered = True
            number = missing[place]
            scored[number] = _with_scores(problems[number], scores, evaluator.name, column)
            if journal is not None and not _has_failures(scored[number], column=column):
                journal.add(*scored[number])
            if on_rows is not None:
                on_rows(len(scored[number]))
    except Unavailable as error:
        error.has_answered |= has_answered
        raise
    return [row for number in range(len(problems)) for row in scored[number]]


def _with_scores(problem: _Problem, scores: Iterable[Fields], evaluator: str, column: str) -> list[Row]:
    """The rows with their scores. Those whose sampling failed have none."""
    left, rows = iter(scores), []
    for row in problem.rows:
        fields = {SCORE: None} if row.finish_reason == "error" else with_score_fields(next(left))
        if column == SCORE:
            rows.append(_without_choice(row).model_copy(update={**fields, "evaluator": evaluator}))
        else:
            rows.append(row.model_copy(update={column: fields[SCORE]}))
    return rows


def _without_choice(row: Row) -> Row:
    """The row without the confidence and the raw reward that belonged to an earlier score."""
    extra = row.model_extra or {}
    stale = {*(CHOICE_FIELDS if "num_compared" in extra else ()), *((LOGIT, KIND) if LOGIT in extra else ())}
    return Row.model_validate(row.model_dump(exclude_unset=True, exclude=stale)) if stale else row


def _scores(
    evaluator: BaseEvaluator, scorer: RowScorer | None, problems: Sequence[_Problem]
) -> Iterator[tuple[int, list[Fields]]]:
    """(index of the problem, new fields of its rows), without the rows whose sampling failed."""
    drawn = [[row for row in problem.rows if row.finish_reason != "error"] for problem in problems]
    if scorer is not None:
        return ((number, scorer(rows) if rows else []) for number, rows in enumerate(drawn))
    solved = [(p.rows[0].problem, [row.generation for row in rows]) for p, rows in zip(problems, drawn, strict=True)]
    size = evaluator.num_checks
    if size == 1:
        return ((number, [{SCORE: score} for score in scores]) for number, scores in score_problems(evaluator, solved))
    checks = [(problem, list(itertools.product(texts, range(size)))) for problem, texts in solved]
    results = check_problems(evaluator, checks)
    return ((number, _with_verdicts(verdicts, size)) for number, verdicts in results)


def _with_verdicts(verdicts: Sequence[float | None], size: int) -> list[Fields]:
    """The score of each solution with the single verdicts behind it, from which scoring rules can be replayed."""
    if share(verdicts) is None:  # a judge without any verdict on a problem has failed
        verdicts = [math.nan] * len(verdicts)
    of_solutions = (list(verdicts[start : start + size]) for start in range(0, len(verdicts), size))
    return [{SCORE: share(own), "verdicts": [None if has_failed(v) else v for v in own]} for own in of_solutions]


def largest_drift(scores: Sequence[float | None], reference: Sequence[float | None]) -> float:
    """The largest difference between two lists of scores, ignoring missing ones."""
    pairs = zip(scores, reference, strict=True)
    return max((abs(a - b) for a, b in pairs if a is not None and b is not None and not math.isnan(a + b)), default=0.0)
