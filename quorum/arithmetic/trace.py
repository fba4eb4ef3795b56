"""Follow corrected values through the later numbers of a solution."""

import re
from collections.abc import Sequence
from decimal import Decimal
from typing import NamedTuple

from quorum.arithmetic.expressions import Expression, operands, substituted
from quorum.arithmetic.known_numbers import CONSTANTS, is_known
from quorum.arithmetic.miscopies import Miscopy
from quorum.arithmetic.numerals import Numeral, digits, given_values, numerals, rounded
from quorum.arithmetic.slips import is_slip
from quorum.arithmetic.steps import Claim, Step
from quorum.arithmetic.wording import asks_nearest, is_directed, overrules_direction
from quorum.arithmetic.work import settled, spend

MAX_DECIMALS = 4  # that a corrected number gets beyond those of the written one
CENT_DECIMALS = 2  # with more, a number was rounded only to write it down

_CHECKS = re.compile(r"\b(?:check|verif|confirm|indeed)", re.IGNORECASE)
_NEXT_WORD = re.compile(r" ?([^\W\d_]+|%)")
_LIST_MARK = re.compile(r"\n[ \t*#]*\d+[.)] \Z|\b[Ss]tep \d+\D{0,2}\Z")


class Uncertain(ArithmeticError):
    """The way from a slip to the answer is not certain."""


class Corrected(NamedTuple):
    """What a written number stands for. It is shown with at least `decimals` decimals."""

    value: Decimal
    decimals: int = 0


class Trace:
    """Reads the numbers of a solution in their order. A number comes from the last step that had it as its result."""

    def __init__(self, text: str, problem: str, answer: Numeral) -> None:
        self._text, self._problem, self._answer = text, problem, answer
        self._given, both = given_values(problem) | CONSTANTS, f"{problem}\n{text}"
        self._scales = [Decimal(1), *([Decimal(100), Decimal("0.01")] * ("%" in text or "percent" in both))]
        self._says_nearest, self._is_directed = "nearest" in both, is_directed(both)
        self._changed: dict[Decimal, Corrected] = {}
        self._unchanged = set(self._given)
        self._unexplained: set[Decimal] = set()  # no step that can be trusted gives them, so they may depend on a slip
        self._unrounded: dict[Decimal, Decimal] = {}  # what right results such as 2.6667 stand for

    def follow(
        self, written: Sequence[Numeral], found: Sequence[Claim], miscopy: Miscopy | None = None
    ) -> dict[Numeral, Numeral]:
        """The replacement of each number that a slip has changed. Raises Uncertain."""
        steps = {step.result: (step, claim.equation.is_approximate) for claim in found for step in claim.steps}
        wholes = {part: claim.equation.left.expression for claim in found for part in claim.parts}
        last = max(steps, default=None)
        changes = {}
        for numeral in written:
            if numeral == last and self._gives_answer(steps[numeral][0], written):
                self._unchanged.discard(self._answer.value)
            if numeral in steps:
                self._result(steps[numeral][0], is_approximate=steps[numeral][1])
            elif miscopy and numeral == miscopy.copy:
                self._copy(miscopy)
            elif numeral.value not in self._changed and numeral.value not in self._unchanged:
                self._mention(numeral, wholes.get(numeral))
            if corrected := self._changed.get(numeral.value):
                decimals = max(corrected.decimals, numeral.decimals)
                changes[numeral] = numeral._replace(value=rounded(corrected.value, decimals), decimals=decimals)
        return changes

    def leads_to_answer(self) -> bool:
        return self._answer.value in self._changed and self._answer.value not in self._unexplained

    def _gives_answer(self, last: Step, written: Sequence[Numeral]) -> bool:
        """Whether the answer is the last result, although a constant or a number of the question has the same value.

        After `65 - 62 = 3`, "$3 are left" means the result. "The 3 packs" of the question, and step "3.", do not.
        """
        answer, used = self._answer, {numeral.value for numeral in operands(last.expression)}
        if answer.value not in self._given or answer.value in used or not used & self._changed.keys():
            return False
        if abs(last.result.value - answer.value) >= answer.unit or _CHECKS.search(self._text):
            return False
        asked = {_next_word(self._problem, one) for one in numerals(self._problem) if one.value == answer.value}
        later = [one for one in written if one.start > last.result.start and one.value == answer.value]
        spend(len(written) // 4 + len(self._problem) // 50)
        if any(_LIST_MARK.search(self._text[max(0, one.start - 12) : one.end + 2]) for one in later):
            return False
        return not any(_next_word(self._text, one) in asked - {""} for one in later)

    def _copy(self, miscopy: Miscopy) -> None:
        original, copy = miscopy
        self._changed[copy.value] = self._changed.get(original.value, Corrected(original.value))
        if original.value in self._unexplained:
            self._unexplained.add(copy.value)

    def _mention(self, numeral: Numeral, whole: Expression | None) -> None:
        """A new number without a step. It may be a part of a rearranged `whole`, as in `16.34 = 16 + 0.34`."""
        written = numeral.value
        if not self._changed or (whole and all(self._is_sound(one.value) for one in operands(whole))):
            self._unchanged.add(written)
            return
        spend(len(self._changed) + len(self._unchanged) // 4)
        for old, new in reversed(self._changed.items()):
            for scale in self._scales if len(digits(written)) > 1 else self._scales[:1]:
                if self._is_rounded(numeral, old * scale, new.value * scale):
                    self._changed[written] = Corrected(rounded(new.value * scale, numeral.decimals))
                    if old in self._unexplained:
                        self._unexplained.add(written)
                    return
        if not is_known(written, self._problem) and not self._is_part(written):
            self._unexplained.add(written)
        self._unchanged.add(written)

    def _result(self, step: Step, *, is_approximate: bool) -> None:
        """A result changes if it is a slip, or if its operands have changed. It inherits their doubts."""
        written, used = step.result.value, {numeral.value for numeral in operands(step.expression)}
        is_explained = step.is_right or is_slip(step)
        if not is_explained or used & self._unexplained:
            self._unexplained.add(written)
        value = settled(step.scale * substituted(step.expression, self._current).value)
        if not is_explained or value == written or (step.is_right and not used & self._changed.keys()):
            if written in self._changed:
                raise Uncertain
            if step.is_right and step.result.decimals > CENT_DECIMALS and written not in self._given:
                self._unrounded[written] = value
            self._unchanged.add(written)
            return
        if written in self._unchanged and step.result.decimals and rounded(value, step.result.decimals) == written:
            self._unexplained.add(written)  # it looks the same either way, so only its later use would be in doubt
            return
        corrected = Corrected(value, _decimals(step, value, is_approximate=is_approximate))
        if written in self._unchanged or self._changed.setdefault(written, corrected).value != value or value <= 0:
            raise Uncertain

    def _is_sound(self, value: Decimal) -> bool:
        return value in self._unchanged and value not in self._unexplained

    def _current(self, numeral: Numeral) -> Numeral:
        written = numeral.value
        value = self._changed[written].value if written in self._changed else self._unrounded.get(written)
        return numeral if value is None else numeral._replace(value=value)

    def _is_rounded(self, numeral: Numeral, old: Decimal, new: Decimal) -> bool:
        """Whether a number is `old`, rounded in a way that is certain for `new`. 7.8 buses may have been rounded up."""
        if abs(old - numeral.value) >= numeral.unit:
            return False
        if rounded(new, numeral.decimals) == new:
            return True
        if numeral.value == self._answer.value and asks_nearest(self._problem):
            if numeral.decimals > 0:
                return True
            if overrules_direction(self._problem):
                return not self._is_directed or rounded(old, 0) == numeral.value
        if rounded(old, numeral.decimals) != numeral.value:
            return False
        return numeral.decimals > 0 or ((old > 100 or self._says_nearest) and not self._is_directed)

    def _is_part(self, value: Decimal) -> bool:
        """Whether it is a part of a known factor, as 4000 and 736 are of 4736 in a long multiplication."""
        figures = str(value).rstrip("0")
        return any(known > value and figures in str(int(known)) for known in self._unchanged - CONSTANTS)


def _next_word(text: str, numeral: Numeral) -> str:
    word = _NEXT_WORD.match(text, numeral.end)
    return word[1].lower() if word else ""


def _decimals(step: Step, value: Decimal, *, is_approximate: bool) -> int:
    """The decimals that a corrected result needs; 0 if the sample has chosen how to round it."""
    was_rounded = step.is_right and step.value != step.result.value
    if was_rounded and not step.result.decimals and value % 1 and not is_approximate:
        raise Uncertain  # up, down or to the nearest?
    if was_rounded or is_approximate or step.result.decimals >= CENT_DECIMALS:
        return 0
    return next((n for n in range(MAX_DECIMALS + 1) if rounded(value, n) == value), CENT_DECIMALS)
