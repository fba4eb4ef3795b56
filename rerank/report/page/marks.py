"""Which calculations of a solution the page marks as right or wrong.

Only `claims` calls a calculation wrong, and it takes longer than all else that a report does with a solution. So the
reranker's quick reading settles the plain cases, and `claims` reads a part of the other solutions.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass, field

from quorum.arithmetic.claims import claims
from quorum.reranking.graded import is_correct
from quorum.reranking.grading.excerpts import MAX_WHOLE
from quorum.reranking.grading.grade import GradedProblem
from quorum.reranking.learned.arithmetic.calculations import Calculation, calculations
from quorum.types import Candidate

MIN_CHARS, SHARE = 100_000, 0.03  # `claims` reads so many characters, or this share of the solutions if that is more
MAX_SKIMMED_CHARS = 6_000_000  # of the solutions whose lines are read

_OPEN_END = re.compile(r"[\d)}%] *(?:[-+*/×÷^]|\\times|\\cdot|\\div) *[\\$(]*\d|\\frac\{[\\$]*\d")
_SIMPLE = re.compile(r"\d *(?:[-+*/×÷]|\\times|\\cdot|\\div) *[\\$]*[\d.,]+ *= *[\\$]*\d")  # worth reading among others
_ROUNDED = re.compile(r"≈|\\approx|\.\d{3}")


@dataclass(slots=True)
class Marks:
    """What is known of the calculations of one solution.

    Attributes:
        spans: start, end and correctness of each that was checked.
        is_complete: whether all were checked.
        is_suspect: whether one seems wrong.
    """

    spans: list[tuple[int, int, bool]] = field(default_factory=list)
    is_complete: bool = False
    is_suspect: bool = False


def marks_of(solutions: Sequence[tuple[GradedProblem, Candidate]]) -> list[Marks]:
    """The marks of each solution. Those that seem to have a slip are read first, above all if their answer is wrong."""
    found, num_skimmed = [], 0
    for _, candidate in solutions:
        text = candidate.generation
        is_skimmed = len(text) <= MAX_WHOLE and num_skimmed < MAX_SKIMMED_CHARS
        num_skimmed += len(text) if is_skimmed else 0
        found.append(plain_marks(text) if is_skimmed else Marks())

    def urgency(place: int) -> tuple[bool, bool, int]:
        problem, candidate = solutions[place]
        return not found[place].is_suspect, bool(is_correct(problem, candidate)), candidate.sample

    budget = max(MIN_CHARS, SHARE * num_skimmed)
    for place in sorted((place for place, marks in enumerate(found) if not marks.is_complete), key=urgency):
        problem, candidate = solutions[place]
        if len(candidate.generation) <= budget:
            budget -= len(candidate.generation)
            found[place] = Marks(claims(candidate.generation, problem.problem.text), is_complete=True)
    return found


def plain_marks(text: str) -> Marks:
    """Marks the lines that are plainly right: no calculation seems wrong, is rounded, or may go on in the next line."""
    lines = text.split("\n")
    is_open = ["=" in line and _OPEN_END.search(line, line.rfind("=")) is not None for line in lines]
    marks, offset = Marks(is_complete=not any(is_open) and not _ROUNDED.search(text)), 0
    for line, may_go_on in zip(lines, is_open, strict=True):
        if "=" in line and not may_go_on and (marks.is_complete or _SIMPLE.search(line)):
            found = calculations(line)
            if all(map(_is_plain, found)):
                marks.spans += [(offset + step.start, offset + step.end, True) for step in found]
            else:
                marks.is_complete = False
                marks.is_suspect |= not all(step.is_right for step in found)
        offset += len(line) + 1
    return marks


def _is_plain(step: Calculation) -> bool:
    return step.is_right and (20 * step.result).is_integer()  # 0.67 may be rounded, unlike 0.75
