"""Grade samples one by one: what `quorum grade` writes, and what training data is chosen from."""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import lru_cache, partial
from pathlib import Path
from typing import Any

from quorum.answers import Grade, as_asked, extract_answer, grade, is_settled
from quorum.answers.comparing.asked import as_graded
from quorum.answers.comparing.copies import COPY
from quorum.answers.finding.thinking import without_thinking
from quorum.answers.policy import Policy
from quorum.errors import InputError
from quorum.programs.solutions import with_language
from quorum.reranking.grading.extract import ALONE_S
from quorum.reranking.grading.grade import grade_rows
from quorum.reranking.grading.judge import Judge
from quorum.runs.pool import Pool, num_workers
from quorum.samples.by_problem import Work, map_problems
from quorum.samples.rows import Row
from quorum.samples.steps import step_of

# Conventions that may decide a grade, with values to try in place of the current one.
_CONVENTIONS: tuple[tuple[str, tuple[Any, ...]], ...] = (
    ("percent", ("fraction", "number", "distinct")),
    ("units", ("keep", "ignore")),
    ("list_order", ("keep", "ignore")),
    ("interval_or_tuple", ("tuple", "interval", "either")),
    ("significant_digits", (3,)),
)
_WHOLE_NUMBER = re.compile(r"-?[0-9]+")


def graded_rows(
    rows: Iterable[Row],
    *,
    policy: Policy = Policy(),
    workers: int | None = None,
    last_number: bool = True,
    re_extract: bool = False,
    judge: Judge | None = None,
    output: Path | None = None,
) -> Iterator[Row]:
    """Add a grade to every row, in the order of the input. Memory does not grow with the number of problems.

    A row gets its `predicted_answer`, whether it is correct (`symbolic_correct`), the number of its `cluster` of
    equivalent answers, and `why`, which is empty if the grade is obvious. Without an expected answer, a row keeps the
    grade it has.

    Args:
        rows: in any order.
        policy, workers, last_number, re_extract, judge: see `grade_rows`.
        output: where the rows go; see `map_problems`.

    Raises:
        InputError: see `grade_rows`; or no row has a grade in the end.
    """
    grade_step = partial(_graded, policy=policy, last_number=last_number, re_extract=re_extract, judge=judge)
    work = partial(_by_step, grade_step)
    with Pool(1 if judge else workers or num_workers()) as pool:
        for (row,) in map_problems(_checked(rows), work, output=output, run=partial(pool.map, alone_s=ALONE_S)):
            yield row


def _checked(rows: Iterable[Row]) -> Iterator[Row]:
    """Pass the rows on. Raise an InputError at the end if none can be graded."""
    can_be_graded, row = False, None
    for row in rows:
        can_be_graded |= row.expected_answer is not None or row.symbolic_correct is not None
        yield row
    if row is not None and not can_be_graded:
        raise InputError(
            "no sample can be graded, because no row has an `expected_answer`. Add the field to one row of each "
            "problem, or name a file with the answers with --references."
        )


def _by_step(work: Work, rows: Sequence[Row]) -> Iterator[tuple[int, list[Row]]]:
    """Work on each training step by itself, so that its clusters are its own."""
    steps: dict[float | None, list[int]] = {}
    for index, row in enumerate(rows):
        steps.setdefault(step_of(row), []).append(index)
    for indices in steps.values() or [[]]:
        yield from ((indices[place], result) for place, result in work([rows[index] for index in indices]))


def _graded(
    rows: Sequence[Row], *, policy: Policy, last_number: bool, re_extract: bool, judge: Judge | None
) -> Iterator[tuple[int, list[Row]]]:
    """Yield the index of each row, and the row with its grade. Each problem must be complete."""
    rows = list(map(with_language, rows))
    graded = grade_rows(
        (row.model_copy(update={"temperature": None}) for row in rows),  # so that greedy samples are no exception
        policy=policy,
        workers=1,
        last_number=last_number,
        re_extract=re_extract,
        need_expected=False,
        page_bytes=0,
        judge=judge,
        join_copies=False,
    )
    found = {
        (problem.problem.id, candidate.sample): (problem, candidate, label, is_right)
        for problem in graded.problems
        for candidate, label, is_right in zip(problem.candidates, problem.labels, problem.is_right, strict=True)
    }
    for index, row in enumerate(rows):
        problem, candidate, label, is_correct = found[row.key]
        answer, expected = candidate.answer, problem.problem.expected_answer
        fields: dict[str, Any] = {"predicted_answer": answer, "cluster": label, "why": ""}
        if expected is not None:
            is_read = answer is not None and (re_extract or not row.is_extracted)
            asked = None if answer is None else as_graded(answer, problem.problem.text, expected)
            wanted = as_asked(expected, problem.problem.text, expected=expected)
            why = _why(
                row, asked, wanted, policy, is_correct=is_correct, is_read=is_read, is_cut_off=candidate.is_cut_off
            )
            if asked == COPY:
                why = "it repeats the question or is not in the asked form, and leaves the work undone"
            elif (
                judge is not None
                and asked is not None
                and not is_settled(candidate=asked, expected=wanted, policy=policy)
            ):
                why = f"the judge {'accepts' if is_correct else 'rejects'} it"
            elif asked != answer:
                why = f"read as {asked}, as the problem asks" + (f"; {why}" if why else "")
            fields |= {"symbolic_correct": is_correct, "why": why}
        yield index, [row.model_copy(update=fields)]


def _why(
    row: Row, answer: str | None, expected: str, policy: Policy, *, is_correct: bool, is_read: bool, is_cut_off: bool
) -> str:
    """What decided a grade; empty if that is obvious.

    Args:
        is_read: whether the answer was read from the solution, and not given with it.
    """
    reasons = [_why_missing(row, is_cut_off=is_cut_off) if answer is None else _why_equal(answer, expected, policy)]
    if is_read and not is_correct and not is_cut_off and extract_answer(row.generation, last_number=False) is None:
        reasons.append("the solution marks no answer, so the value in its conclusion counts")
    if row.symbolic_correct is not None and row.symbolic_correct != is_correct:
        reasons.append(f"the file says {'correct' if row.symbolic_correct else 'wrong'}")
    return "; ".join(reason for reason in reasons if reason)


def _why_missing(row: Row, *, is_cut_off: bool) -> str:
    if row.generation.strip() and not without_thinking(row.generation).strip():
        return "no answer: the reasoning never ends"
    return "no answer: the solution was cut off" if is_cut_off else "no answer found"


@lru_cache(maxsize=16_384)
def _why_equal(answer: str, expected: str, policy: Policy) -> str | None:
    """The convention that decides whether two answers are equal, or that they cannot be compared."""
    if policy.tolerance and grade(candidate=answer, expected=expected, policy=policy) is Grade.EQUAL:
        exact = grade(candidate=answer, expected=expected, policy=replace(policy, tolerance=None))
        if exact is not Grade.EQUAL:
            return f"correct within --tolerance {policy.tolerance}"
    if answer == expected or (_WHOLE_NUMBER.fullmatch(answer) and _WHOLE_NUMBER.fullmatch(expected)):
        return None
    found = grade(candidate=answer, expected=expected, policy=policy)
    if found is Grade.UNKNOWN:
        return "Quorum cannot evaluate one of the answers, and their texts differ"
    now, otherwise = ("correct", "wrong") if found is Grade.EQUAL else ("wrong", "correct")
    for name, values in _CONVENTIONS:
        for value in values:
            other = grade(candidate=answer, expected=expected, policy=replace(policy, **{name: value}))
            if (other is Grade.EQUAL) != (found is Grade.EQUAL):
                return f"{now}, but {otherwise} with --{name.replace('_', '-')} {value}"
    return None
