"""Which false calculations can have changed a solution's answer. In doubt, one can."""

from collections.abc import Sequence
from decimal import Decimal
from typing import NamedTuple

from quorum.answers import extract_answer
from quorum.arithmetic.claims import false_calculations, read_claims
from quorum.arithmetic.expressions import operands, substituted
from quorum.arithmetic.known_numbers import is_known
from quorum.arithmetic.numerals import MAX_CHARS, MAX_NUMBERS, Numeral, numerals, plain_number, rounded
from quorum.arithmetic.steps import Claim, Step
from quorum.arithmetic.wording import counts_whole_things, decides, overrules_direction
from quorum.arithmetic.work import TooMuchWork, calculating, settled, spend

SCALES = Decimal(1), Decimal(100), Decimal("0.01")  # a share may be repeated in percent


class Affected(NamedTuple):
    """The false claims that a number depends on, by index, and its value without them if that is known."""

    claims: frozenset[int]
    value: Decimal | None = None


def harmful_calculations(text: str, problem: str = "") -> list[str]:
    """Those of `false_calculations` that can have changed the final answer.

    One is left out if the answer follows from other numbers, or if its true result leads to the same answer, for
    example after rounding.
    """
    false, text = false_calculations(text, problem), text.strip()
    if not false or len(text) > MAX_CHARS:
        return false
    found, is_complete = read_claims(text, problem)
    answer, written = plain_number(extract_answer(text, problem=problem or None) or ""), numerals(text)
    if answer is None or not is_complete or len(written) == MAX_NUMBERS:
        return false
    places = [place for place, claim in enumerate(found) if not claim.is_right]
    dependencies = _Dependencies(text, problem)
    try:
        with calculating():
            harmful = dependencies.of_answer(answer, written, found)
            if decides(text[found[places[0]].equation.end :], problem) and not dependencies.keep_order(written):
                return false
    except ArithmeticError, TooMuchWork:
        return false
    return [one for place, one in zip(places, false, strict=True) if place in harmful or not found[place].steps]


class _Dependencies:
    """Reads the numbers in their order. One that no step explains depends on every false claim before it."""

    def __init__(self, text: str, problem: str) -> None:
        self._problem, self._is_nearest = problem, overrules_direction(problem)
        self._is_directed = not self._is_nearest and counts_whole_things(text)
        self._false: set[int] = set()
        self._affected: dict[Decimal, Affected] = {}
        self._sound: set[Decimal] = set()
        self._results: set[Decimal] = set()  # the sound numbers that a step gives

    def of_answer(self, answer: Numeral, written: Sequence[Numeral], found: Sequence[Claim]) -> frozenset[int]:
        steps = {step.result: (place, step) for place, claim in enumerate(found) for step in claim.steps}
        for numeral in written:
            if numeral in steps:
                self._result(*steps[numeral])
            elif numeral.value not in self._affected:
                self._mention(numeral)
        affected = self._affected.get(answer.value)
        if affected is None:
            return frozenset() if answer.value in self._results else frozenset(self._false)
        if affected.value is not None and self._rounds_alike(answer, answer.value, affected.value):
            return frozenset()
        return affected.claims

    def keep_order(self, written: Sequence[Numeral]) -> bool:
        """Whether every comparison would end as it did: only fractions change, and none passes another number."""
        moves = [(old, one.value) for old, one in self._affected.items() if one.value is not None]
        if len(moves) < len(self._affected) or not all(old % 1 for old, _ in moves):
            return False
        others = {numeral.value for numeral in (*written, *numerals(self._problem))} | {new for _, new in moves}
        spend(len(moves) * len(others) // 4)
        return not any(min(move) < other < max(move) for move in moves for other in others)

    def _rounds_alike(self, numeral: Numeral, old: Decimal, new: Decimal) -> bool:
        """Whether `new` also becomes this number, however `old` was rounded to it: up, down or to the nearest."""
        is_nearest = rounded(new, numeral.decimals) == numeral.value
        if new == numeral.value or (is_nearest and (numeral.decimals > 0 or self._is_nearest)):
            return True
        if old == numeral.value or (old < numeral.value) != (new < numeral.value):
            return False
        was_nearest = rounded(old, numeral.decimals) == numeral.value
        is_directed = not numeral.decimals and (self._is_directed or not was_nearest)
        return is_nearest or (is_directed and abs(new - numeral.value) < 1)

    def _result(self, place: int, step: Step) -> None:
        used = [self._affected[one.value] for one in operands(step.expression) if one.value in self._affected]
        claims = frozenset[int]().union(*(one.claims for one in used))
        if not step.is_right:
            self._false.add(place)
            claims |= {place}
        written, earlier = step.result.value, self._affected.get(step.result.value)
        if not claims:
            self._results.add(written)
            return
        value = None
        if all(one.value is not None for one in used):
            value = settled(step.scale * substituted(step.expression, self._true).value)
        if earlier is not None and earlier.value != value:  # the number has two meanings
            claims, value = claims | earlier.claims, None
        self._affected[written] = Affected(claims, value)

    def _true(self, numeral: Numeral) -> Numeral:
        affected = self._affected.get(numeral.value)
        return numeral if affected is None or affected.value is None else numeral._replace(value=affected.value)

    def _mention(self, numeral: Numeral) -> None:
        written = numeral.value
        spend(1 + (len(self._affected) + len(self._results)) // 4)
        for old, affected in reversed(self._affected.items()):
            for scale in SCALES if written > 12 or numeral.decimals else SCALES[:1]:
                if abs(old * scale - written) < numeral.unit:
                    self._rounded(numeral, old * scale, affected, scale)
                    return
        if any(abs(result * scale - written) < numeral.unit for result in self._results for scale in SCALES[:2]):
            self._results.add(written)
        elif not self._false or is_known(written, self._problem):
            self._sound.add(written)
        elif written not in self._sound:
            self._affected[written] = Affected(frozenset(self._false))

    def _rounded(self, numeral: Numeral, old: Decimal, affected: Affected, scale: Decimal) -> None:
        if affected.value is not None and self._rounds_alike(numeral, old, affected.value * scale):
            self._results.add(numeral.value)
        else:
            self._affected[numeral.value] = Affected(affected.claims)
