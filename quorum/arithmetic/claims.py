"""The calculations that a solution claims, and whether they are true."""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from decimal import Decimal
from functools import lru_cache
from typing import NamedTuple

from quorum.answers.parsing.notations import writes_commas
from quorum.arithmetic.equations import Equation, equations
from quorum.arithmetic.numerals import MAX_CHARS, given_values
from quorum.arithmetic.other_meanings import Suspect, has_other_meaning
from quorum.arithmetic.steps import Claim, judge, slack
from quorum.arithmetic.work import TooMuchWork, calculating


class Reading(NamedTuple):
    claims: tuple[Claim, ...]
    is_complete: bool


def claims(text: str, problem: str = "") -> list[tuple[int, int, bool]]:
    """Start, end and correctness of each calculation in a text. One that may mean something else is left out."""
    end = (text if len(text) <= MAX_CHARS else text[-MAX_CHARS:].partition("\n")[2]).lstrip()
    offset, found = len(text) - len(end), read_claims(end.rstrip(), problem).claims
    return [(offset + equation.start, offset + equation.end, is_right) for equation, is_right, _ in found]


def false_calculations(text: str, problem: str = "") -> list[str]:
    """The false calculations in a text, each written on one line."""
    return [" ".join(text[start:end].split()) for start, end, is_right in claims(text, problem) if not is_right]


@lru_cache(maxsize=64)  # marks, scores and recalculation share one reading
def read_claims(text: str, problem: str) -> Reading:
    if not any(sign in text for sign in ("=", "≈", r"\approx")):
        return Reading((), is_complete=True)
    found = []
    with calculating(), suppress(TooMuchWork):
        for claim in judged(equations(text, has_commas=writes_commas(text)), problem):
            if claim.is_right or not has_other_meaning(Suspect(claim, text, problem)):
                found.append(claim)  # what was read within the limit is kept
        return Reading(tuple(found), is_complete=True)
    return Reading(tuple(found), is_complete=False)


def judged(found: Iterable[Equation], problem: str) -> Iterator[Claim]:
    """The verdict on each equation, which allows for how earlier ones rounded its numbers."""
    errors = dict.fromkeys(given_values(problem), Decimal(0))
    for equation in found:
        try:
            claim = judge(equation, errors)
            if claim.parts and not slack(equation.left.expression, errors):
                errors.update({part.value: Decimal(0) for part in claim.parts if part.value not in errors})
        except ArithmeticError:
            continue
        for step in claim.steps:
            if step.is_right:
                errors[step.result.value] = abs(step.value - step.result.value) + step.slack
            elif equation.is_whole:
                errors[step.result.value] = Decimal(0)
        yield claim
