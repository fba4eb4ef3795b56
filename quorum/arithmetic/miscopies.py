"""An answer that copies the last result with a wrong digit: `= 2,434.50`, and then `\\boxed{2444.50}`."""

import re
from collections.abc import Sequence
from decimal import Decimal
from typing import NamedTuple

from quorum.arithmetic.known_numbers import spelled_values
from quorum.arithmetic.numerals import Numeral, given_values, numerals, rounded
from quorum.arithmetic.steps import Claim
from quorum.arithmetic.work import spend

MIN_DIGITS = 4  # a shorter number is easy to copy, and may differ in one digit by chance
MAX_GAP = 200  # characters between the result and its copy

_ANNOUNCES = (
    r"(?:\b(?:so|thus|therefore|hence|the|final|answer|is|approximately)\b|\W)*?"
    r"(?:\\boxed\{|####|\banswer(?: is)?\b)\W*+"
)
_AFTER_UNIT = re.compile(rf"(?: ?[^\W\d]++| ?\\text\{{[^{{}}]*+\}})?{_ANNOUNCES}", re.IGNORECASE)
_AFTER_SENTENCE = re.compile(rf"[^.,;:\n]*?{_ANNOUNCES}", re.IGNORECASE)
_GOES_ON = re.compile(
    r"[+−×*/=]\s(?<!\*\*\s)|\b(?:add\w*|plus|minus|less|more|extra|subtract\w*|deduct\w*|(?:in|ex)clud\w*|with(?:out)?"
    r"|before|then|but|however|still|yet|next|now|round\w* (?:up|down)|adjust\w*|actual\w*|exact\w*|precis\w*"
    r"|correct\w*|closest|options?|choices?)\b",
    re.IGNORECASE,
)


class Miscopy(NamedTuple):
    original: Numeral
    copy: Numeral


def find_miscopy(answer: Numeral, text: str, found: Sequence[Claim], problem: str) -> Miscopy | None:
    """The last result and the answer, if nothing but a slip of the pen leads from one to the other."""
    if not found or not found[-1].steps:
        return None
    result = found[-1].steps[-1].result
    meant = rounded(result.value, answer.decimals)
    if not _differs_in_one_place(answer, meant):
        return None
    written = numerals(text)
    copy = next((numeral for numeral in written if numeral.value == answer.value), None)
    if copy is None or copy.start < result.end:
        return None
    between = [numeral for numeral in written if result.start <= numeral.start < copy.start]
    if not between or any(numeral.value not in (result.value, meant) for numeral in between):
        return None
    is_restated = len(between) > 1
    if not is_restated and result.value < 10**MIN_DIGITS * result.unit:  # 1883, and a decade later \boxed{1893}
        return None
    if copy.start - result.end > MAX_GAP or _GOES_ON.search(text, result.end, copy.start):
        return None
    if not (_AFTER_SENTENCE if is_restated else _AFTER_UNIT).fullmatch(text, between[-1].end, copy.start):
        return None
    if _follows_from_numbers(answer.value, meant, written, problem):
        return None
    return Miscopy(result, copy)


def _differs_in_one_place(answer: Numeral, meant: Decimal) -> bool:
    """One inner digit is changed, or two are swapped. Another first or last digit may be a step, or rounding."""
    new, old = (str(int(value / answer.unit)) for value in (answer.value, meant))
    if len(new) != len(old) or new[0] != old[0] or len(old) < MIN_DIGITS:
        return False
    if abs(answer.value - meant) < max(10 * answer.unit, answer.last_place):
        return False
    num_changed = sum(a != b for a, b in zip(new, old, strict=True))
    return num_changed == 1 or (num_changed == 2 and sorted(new) == sorted(old))


def _follows_from_numbers(answer: Decimal, meant: Decimal, written: Sequence[Numeral], problem: str) -> bool:
    """Whether the answer is given, or an unwritten step with one or two numbers leads to it, as two fees of $5 do."""
    given = (given_values(problem) | spelled_values(problem)) - {0}
    others = given | {numeral.value for numeral in written}
    difference = abs(answer - meant)
    if answer in given or difference in others:
        return True
    spend(len(given))
    pairs = ({difference - one, difference + one, difference / one} for one in given)
    return any(pair & given for pair in pairs) or difference / meant in given
