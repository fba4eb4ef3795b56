"""Samples without an answer: requests that failed or were never made, and answers that another tool missed."""

from collections.abc import Iterable, Iterator

from quorum.answers import read_sample
from quorum.reranking.display.numbers import counted
from quorum.reranking.grading.grade import Graded
from quorum.samples.rows import ReadCounts, Row

MIN_SHARE = 0.25  # of the samples
MIN_EMPTY, MIN_UNFINISHED = 3, 10
MAX_TRIED = 200  # texts of rows without an answer
MAX_HELD = 100_000  # rows


def without_unfinished_end(rows: Iterable[Row], counts: ReadCounts) -> Iterator[Row]:
    """The rows without a long stretch of empty ones at the end, as in a table of problems that a run did not finish."""
    held: list[Row] = []
    num_kept = 0
    for row in rows:
        held.append(row)
        if not _is_empty(row) or len(held) > MAX_HELD:
            num_kept += len(held)
            yield from held
            held.clear()
    if num_kept and len(held) >= max(MIN_UNFINISHED, MIN_SHARE * (num_kept + len(held))):
        counts.num_unfinished = len(held)
        empty = f"The last {len(held):,} of {num_kept + len(held):,} samples are empty"
        counts.add_notes([f"{empty}, as in a run that did not finish, and are left out."])
    else:
        yield from held


def _is_empty(row: Row) -> bool:
    """Whether nothing shows that a model was asked."""
    has_text = row.generation or row.predicted_answer or (row.model_extra or {}).get("reasoning")
    return not (has_text or row.is_blank) and row.finish_reason is None and row.symbolic_correct is None


def noting_missed_answers(rows: Iterable[Row], counts: ReadCounts) -> Iterator[Row]:
    """The same rows. Adds a note if texts mark an answer although the file says that they have none."""
    num_missing = num_marked = 0
    for row in rows:
        if row.is_extracted and row.generation and not row.own_answer and "language" not in (row.model_extra or {}):
            num_missing += 1
            if num_missing <= MAX_TRIED:
                reading = read_sample(row.generation, finish_reason=row.finish_reason)
                num_marked += reading.is_marked and reading.answer is not None
        yield row
    if num_marked:
        tried = "them" if num_missing <= MAX_TRIED else f"the first {MAX_TRIED}"
        note = (
            f"The answers are those in the file, which has none for {counted(num_missing, 'sample')}. In {num_marked} "
            f"of {tried}, the text marks an answer. To let Quorum find the answers, add `--re-extract`."
        )
        counts.add_notes([note])


def empty_notes(graded: Graded) -> list[str]:
    """A note if many samples have neither a text nor an answer."""
    num_samples = num_empty = num_right = num_chars = 0
    for problem in graded.problems:
        for candidate, size, is_right in zip(problem.candidates, problem.num_chars, problem.is_right, strict=False):
            num_samples, num_right, num_chars = num_samples + 1, num_right + is_right, num_chars + size
            num_empty += not (size or is_right) and candidate.answer is None
    if not (num_chars and num_right and num_empty >= max(MIN_EMPTY, MIN_SHARE * num_samples)):
        return []
    return [
        f"{num_empty:,} of {num_samples:,} samples are empty, as after failed requests, and count as wrong. Of "
        f"the others, {num_right / (num_samples - num_empty):.1%} are right."
    ]
