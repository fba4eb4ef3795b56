"""Which calculations of a solution the page marks as right or wrong."""

import re

from quorum.arithmetic.claims import claims
from quorum.reranking.grading.excerpts import Excerpt
from quorum.reranking.learned.arithmetic.calculations import Calculation, calculations

Marks = list[tuple[int, int, bool]]

_OPEN_END = re.compile(r"[\d)}%] *(?:[-+*/×÷^]|\\times|\\cdot|\\div) *[\\$(]*\d|\\frac\{[\\$]*\d")
_ROUNDED = re.compile(r"≈|\\approx|\.\d{3}")


def marks_of(text: str, problem: str, excerpt: Excerpt | None) -> Marks:
    """Most solutions are settled by the lines that the reranker has read. Only `claims` calls a calculation wrong."""
    if (marks := _plainly_right(text)) is not None:
        return marks
    return excerpt.marks(problem) if excerpt and excerpt.text == text else claims(text, problem)


def _is_plain(step: Calculation) -> bool:
    return step.is_right and (20 * step.result).is_integer()  # 0.67 may be rounded, unlike 0.75


def _plainly_right(text: str) -> Marks | None:
    """None if a calculation seems wrong, is rounded, or may go on in the next line."""
    if _ROUNDED.search(text):
        return None
    marks, offset = [], 0
    for line in text.split("\n"):
        if "=" in line:
            found = calculations(line)
            if not all(map(_is_plain, found)) or _OPEN_END.search(line, line.rfind("=")):
                return None
            marks += [(offset + step.start, offset + step.end, True) for step in found]
        offset += len(line) + 1
    return marks
