"""Correct a solution's slips, and carry the true values through to its answer. In doubt, change nothing.

Source: the external calculator of arXiv:2201.11903, appendix B.
"""

import re
from collections.abc import Iterator, Sequence
from fractions import Fraction
from typing import NamedTuple

from quorum.arithmetic.claims import MAX_CHARS, Claim, Step, given_values, read_claims
from quorum.arithmetic.expressions import OPERATIONS, Expression, Operation, evaluate, operands
from quorum.arithmetic.numerals import Numeral, numerals, rounded
from quorum.types import Correction

MAX_NUMBERS = 500
MAX_DECIMALS = 4  # that a corrected number gets beyond those of the written one
CENT_DECIMALS = 2  # with more, a number was rounded only to write it down
CONSTANTS = frozenset(map(Fraction, (*range(13), 16, 24, 30, 52, 60, 100, 360, 365, 1000, 3600)))
SHARES = Fraction(1, 2), Fraction(1, 4)  # which a question gives in words

_DECIDES = re.compile(
    r"(?<![<>=-])[<>≤≥](?![<>])|\\[lg]eq?\b|\b(?:(?:is|are|not) (?:still )?(?:\w+er|more|less) than|exceeds?|enough"
    r"|max\(|min\(|choose|better|best|divisible|remainder|wait\b|mistake|incorrect|error|oops"
    r"|(?:larg|small|high|low|great|cheap|bigg|clos)e(?:st\b|r(?! [a-z]+s\b)))",  # but not "smaller pieces"
    re.IGNORECASE,
)
_COMPARES = re.compile(r"\bcompar(?:e|ing|ison)\b", re.IGNORECASE)  # which may also mean to subtract
_ASKS_DIFFERENCE = re.compile(r"\bhow (?:much|many) (?:more|less|fewer)\b|\bdifference\b", re.IGNORECASE)
_NOT_A_NUMBER = re.compile(r"^\W*[-−]|\\(?!text|[$%,! ])|[π√!^]")
_DIRECTED = re.compile(r"\b(?:up|down)\b")


class Uncertain(ArithmeticError):
    """The way from a slip to the answer is not certain."""


class Meaning(NamedTuple):
    """What a written number stands for. It is shown with at least `decimals` decimals."""

    value: Fraction
    decimals: int = 0


def recalculate(text: str, answer: str, problem: str = "") -> tuple[str, tuple[Correction, ...]]:
    """The solution with corrected numbers, and each correction. There are none unless they change the answer."""
    written = numerals(answer)
    if len(written) != 1 or _NOT_A_NUMBER.search(answer) or len(text) > MAX_CHARS or "```" in text:
        return text, ()
    try:
        found = read_claims(text, problem)
        return _rewritten(text, _carried(written[0], text, found, problem))
    except ArithmeticError:
        return text, ()


class Trace:
    """Follows the numbers of a solution in their order. A number comes from the last step that had it as its result."""

    def __init__(self, problem: str, *, rounds_to_whole: bool) -> None:
        self.changed: dict[Fraction, Meaning] = {}
        self.unexplained: set[Fraction] = set()  # appeared after a slip without a step, so they may depend on it
        self._given = given_values(problem) | CONSTANTS
        self._unchanged = set(self._given)
        self._unrounded: dict[Fraction, Fraction] = {}  # what right results such as 2.6667 stand for
        self._rounds_to_whole = rounds_to_whole

    def mention(self, numeral: Numeral) -> None:
        written = numeral.value
        if written not in self.changed and written not in self._unchanged:
            origins = [new.value for old, new in self.changed.items() if self._is_rounded(numeral, old, new.value)]
            if len(origins) == 1:
                self.changed[written] = Meaning(rounded(origins[0], numeral.decimals))
            else:
                if self.changed and written not in SHARES and not self._is_part(written):
                    self.unexplained.add(written)
                self._unchanged.add(written)

    def part(self, numeral: Numeral, whole: Expression) -> None:
        """A number of a rearranged expression, as 0.34 is in `16.34 = 16 + 0.34`."""
        is_known = all(one.value in self._unchanged and one.value not in self.unexplained for one in operands(whole))
        if is_known and numeral.value not in self.changed:
            self._unchanged.add(numeral.value)
        else:
            self.mention(numeral)

    def result(self, step: Step, *, is_approximate: bool) -> None:
        written, used = step.result.value, operands(step.expression)
        if any(numeral.value in self.unexplained for numeral in used):
            self.unexplained.add(written)
        value = step.scale * evaluate(step.expression, {numeral.start: self._value(numeral) for numeral in used})
        if step.is_right and not any(numeral.value in self.changed for numeral in used):
            if written in self.changed:
                raise Uncertain
            if step.result.decimals > CENT_DECIMALS and written not in self._given:
                self._unrounded[written] = value
            self._unchanged.add(written)
            return
        if value == written and written not in self.changed:
            self._unchanged.add(written)
            return
        meaning = Meaning(value, _decimals(step, value, is_approximate=is_approximate))
        is_ambiguous = written in self._unchanged or self.changed.setdefault(written, meaning).value != value
        if is_ambiguous or not 0 < value < 10**60 or not (step.is_right or _is_slip(step)):
            raise Uncertain

    def _value(self, numeral: Numeral) -> Fraction:
        written = numeral.value
        return self.changed[written].value if written in self.changed else self._unrounded.get(written, written)

    def _is_rounded(self, numeral: Numeral, old: Fraction, new: Fraction) -> bool:
        """Whether a number is `old`, rounded in a way that is certain for `new`. 7.8 buses may have been rounded up."""
        if rounded(new, numeral.decimals) == new:
            return abs(old - numeral.value) < numeral.unit and rounded(old, numeral.decimals) != old
        return rounded(old, numeral.decimals) == numeral.value and (numeral.decimals > 0 or self._rounds_to_whole)

    def _is_part(self, value: Fraction) -> bool:
        """Whether it is a part of a known factor, as 4000 and 736 are of 4736 in a long multiplication."""
        digits = str(value).rstrip("0")
        return any(known > value and digits in str(int(known)) for known in self._unchanged - CONSTANTS)


def _carried(answer: Numeral, text: str, found: Sequence[Claim], problem: str) -> dict[Numeral, Meaning]:
    """The new meaning of each number that a slip has changed. Raises Uncertain."""
    first = next((claim for claim in found if not claim.is_right), None)
    if first is None or _decides(text[first.equation.start :], problem):
        return {}
    steps = {step.result.start: (step, claim.equation.is_approximate) for claim in found for step in claim.steps}
    wholes = {part.start: claim.equation.left.expression for claim in found for part in claim.parts}
    trace, changes = Trace(problem, rounds_to_whole="nearest" in problem + text and not _DIRECTED.search(text)), {}
    if len(written := numerals(text)) > MAX_NUMBERS:
        raise Uncertain
    for numeral in written:
        if numeral.start in steps:
            step, is_approximate = steps[numeral.start]
            trace.result(step, is_approximate=is_approximate)
        elif numeral.start in wholes:
            trace.part(numeral, wholes[numeral.start])
        else:
            trace.mention(numeral)
        if numeral.value in trace.changed:
            changes[numeral] = trace.changed[numeral.value]
    if answer.value not in trace.changed or answer.value in trace.unexplained:
        raise Uncertain
    again = read_claims(_rewritten(text, changes)[0], problem)
    if len(again) < len(found) or not all(claim.is_right for claim in again):
        raise Uncertain
    return changes


def _decides(text: str, problem: str) -> bool:
    return bool(_DECIDES.search(text) or (_COMPARES.search(text) and not _ASKS_DIFFERENCE.search(problem)))


def _is_slip(step: Step) -> bool:
    """Whether the result is wrong, rather than the expression: `6 + 7 = 42` has the wrong sign."""
    assert isinstance(step.expression, Operation)
    value, written = step.scale * evaluate(step.expression), step.result.value
    return value > 0 and written not in _misprints(step.expression)


def _misprints(operation: Operation) -> Iterator[Fraction]:
    values = list(map(evaluate, operation.operands))
    yield from values
    if len(values) == 2 and all(values):
        for name in ("plus", "minus", "times", "over"):
            yield from (OPERATIONS[name](*values), OPERATIONS[name](*reversed(values)))


def _decimals(step: Step, value: Fraction, *, is_approximate: bool) -> int:
    """The decimals that a corrected result needs; 0 if the sample has chosen how to round it."""
    was_rounded = step.is_right and step.scale * evaluate(step.expression) != step.result.value
    if was_rounded and not step.result.decimals and value.denominator > 1:
        raise Uncertain  # up, down or to the nearest?
    return 0 if was_rounded or is_approximate else _needed_decimals(value, step.result)


def _needed_decimals(value: Fraction, written: Numeral) -> int:
    exact = (decimals for decimals in range(MAX_DECIMALS + 1) if rounded(value, decimals) == value)
    return 0 if written.decimals >= 2 else next(exact, 2)


def _rewritten(text: str, changes: dict[Numeral, Meaning]) -> tuple[str, tuple[Correction, ...]]:
    pieces, corrections, end, growth = [], [], 0, 0
    for numeral, meaning in changes.items():
        old, new = (
            text[numeral.start : numeral.end],
            numeral.spell(meaning.value, max(meaning.decimals, numeral.decimals)),
        )
        if new != old:
            pieces += [text[end : numeral.start], new]
            corrections.append(Correction(numeral.start + growth, old, new))
            end, growth = numeral.end, growth + len(new) - len(old)
    return "".join([*pieces, text[end:]]), tuple(corrections)
