"""What a solution may have used without writing it down: a number of the question, or more digits of a factor."""

from collections import Counter, defaultdict
from contextlib import suppress
from decimal import Decimal
from functools import lru_cache, partial
from itertools import pairwise

from quorum.answers.parsing.notations import writes_commas
from quorum.arithmetic.expressions import operands, operations, substituted
from quorum.arithmetic.known_numbers import EXACT_FACTORS, spelled_values
from quorum.arithmetic.numerals import Numeral, digits, given_values, numerals
from quorum.arithmetic.slips import is_close, miscarries
from quorum.arithmetic.steps import Step
from quorum.arithmetic.tokens import tokens
from quorum.arithmetic.work import spend

MIN_PRECISE = 100  # times its last place; a shorter result fits many factors by chance
MAX_ROUNDING = Decimal("0.05")  # the share by which a short factor may differ from the exact one
_NAMED_CONSTANTS = frozenset(map(Decimal, ("2.2", "3.14", "9.8", "365")))  # other numbers of a question are exact


def skips_step(step: Step, text: str, problem: str) -> bool:
    """Whether a number of the question leads from the value to the result. A close result may do so by chance."""
    spelled = {number for number in spelled_values(problem) if number > 2}  # "one" and "two" are everywhere
    given, old, new = (given_values(problem) | spelled) - {0, 1}, step.value, step.result.value
    spend(len(given) // 2)
    used = [numeral.value for numeral in operands(step.expression)]
    if is_close(step) or miscarries(step):
        given -= set(used)
    is_long_sum = len(used) > 2 and operations(step.expression)[0].name in ("plus", "minus")
    allowed = step.result.unit / 2 if len(digits(new)) > 3 and not is_close(step) else 0
    for number in given:
        others = {"times": old * number, "over": old / number}
        if number > 1:
            others |= {"plus": old + number, "minus": old - number}
        for sign, other in others.items():
            if abs(other - new) > allowed:
                continue
            if not is_long_sum or number in used or not _has_other_job(number, sign, text, problem):
                return True
    return False


def _has_other_job(number: Decimal, sign: str, text: str, problem: str) -> bool:
    """Whether the question has a number once, and the solution uses it, but never with this sign.

    After `9 - 2 = 7`, the 2 was not added in silence to `3 + 9 + 7 + 21 + 7 = 49`. A fee that is added
    elsewhere may have been.
    """
    if _counts(problem)[number] != 1:
        return False
    signs = _signs(text).get(number)
    return signs is not None and sign not in signs


@lru_cache(maxsize=8)
def _counts(text: str) -> Counter[Decimal]:
    return Counter(numeral.value for numeral in numerals(text))


@lru_cache(maxsize=8)
def _signs(text: str) -> dict[Decimal, set[str]]:
    """How each number of a text is used: added, subtracted, as a factor or as a divisor."""
    signs = defaultdict(set)
    found = (token for token in tokens(text, has_commas=writes_commas(text)) if token.kind != "word")
    for first, second in pairwise(found):
        if second.numeral and first.kind in ("plus", "minus", "times", "over"):
            signs[second.numeral.value].add(first.kind)
        elif first.numeral and second.kind in ("plus", "times"):
            signs[first.numeral.value].add(second.kind)
    return dict(signs)


def with_exact_factor(step: Step, text: str, problem: str) -> list[float]:
    """The values if an operand is short for a constant, or for a number in the texts: 2.2 for 2.20462."""
    if step.result.value < MIN_PRECISE * step.result.unit:
        return []
    candidates, values = EXACT_FACTORS.union(_counts(problem), _counts(text)) - {step.result.value}, []
    for short in {numeral.value: numeral for numeral in operands(step.expression)}.values():
        spend(1 + len(candidates) // 16)
        if short.value in _counts(problem) and short.value not in _NAMED_CONSTANTS:
            continue
        reach = min(short.unit, MAX_ROUNDING * short.value)
        for exact in candidates:
            if abs(exact - short.value) < reach and exact % short.unit:
                with suppress(ArithmeticError):
                    values.append(float(substituted(step.expression, partial(_replaced, short.value, exact)).value))
    return values


def _replaced(short: Decimal, exact: Decimal, numeral: Numeral) -> Numeral:
    return numeral._replace(value=exact) if numeral.value == short else numeral
