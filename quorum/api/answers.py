"""Extract an answer, grade it, and group equivalent answers. Training calls these, so they import little."""

from collections.abc import Iterable
from functools import lru_cache

from quorum.answers import Policy, is_correct
from quorum.answers import cluster as cluster_answers
from quorum.answers.extract import reference_answer, solves
from quorum.errors import InputError
from quorum.programs.solutions import is_program, read_answer


def extract(text: str | float | None, *, problem: str | None = None, last_number: bool = True) -> str | None:
    """The final answer of a solution, or the result of a program. None or NaN has none."""
    _check_single("text", text)
    known = cell_text(text)
    return None if known is None else read_answer(known, problem=problem, last_number=last_number)


def grade(
    candidate: str | float | None,
    *,
    expected: str | float,
    problem: str | None = None,
    tolerance: str | float | None = None,
) -> bool:
    r"""Whether an answer is equivalent to the expected one: `0.5` is `\frac{1}{2}`, and `1,000` is `1000`.

    Args:
        candidate: an answer or a whole solution. None means no answer, which is wrong.
        expected: an answer, or a reference solution that marks it with `\boxed{}` or `####`, as in GSM8K.
        problem: the question. If it lists choices, the letter and the value of a choice are the same answer.
        tolerance: how far a number may be from the expected one: relative to it ("2%"), or absolute (0.01).

    Returns:
        Also False if equivalence cannot be decided. `quorum.answers.grade` distinguishes the two: it returns a
        `Grade`, which is EQUAL, UNEQUAL or UNKNOWN.
    """
    for name, value in (("candidate", candidate), ("expected", expected), ("problem", problem)):
        _check_single(name, value)
    text, policy = cell_text(candidate), Policy(tolerance=cell_text(tolerance))
    return text is not None and is_solved(text, problem=cell_text(problem), expected=str(expected), policy=policy)


def is_solved(
    text: str, *, problem: str | None, expected: str, policy: Policy, last_number: bool = True, is_reward: bool = False
) -> bool:
    """`grade` for a program or words. A reward needs a result; see `solves`."""
    question, reference = problem or "", _reference(expected)
    if is_program(text):
        return is_correct(read_answer(text, "programs"), problem=question, expected=reference, policy=policy)
    return solves(
        text, problem=question, expected=reference, policy=policy, last_number=last_number, needs_result=is_reward
    )


def _check_single(name: str, value: object) -> None:
    if getattr(value, "ndim", 0):
        raise InputError(
            f"`{name}` takes one value, but got a whole {type(value).__name__}. Call the function for each row, or "
            "pass the table to `quorum.report`."
        )


def cluster(answers: Iterable[str | float | None]) -> list[int | None]:
    """Number the clusters of equivalent answers by first appearance. A missing answer, None or NaN, stays None."""
    return cluster_answers([cell_text(answer) for answer in answers])


def cell_text(value: str | float | None) -> str | None:
    known = known_cell(value)
    return None if known is None else str(known)


def known_cell[CellT](value: CellT | None) -> CellT | None:
    """The value of a cell in a table; None for an empty one, into which pandas writes NaN or NA."""
    return None if type(value).__name__ == "NAType" or value != value else value


@lru_cache(maxsize=1024)  # training grades many solutions to the same problem
def _reference(expected: str) -> str:
    return reference_answer(expected) or ""
