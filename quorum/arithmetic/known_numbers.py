"""Numbers that a solution may use without calculating them."""

import re
from decimal import Decimal
from functools import lru_cache

from quorum.answers.finding.question import NUMBER_WORDS
from quorum.answers.parsing.literals import in_digits
from quorum.arithmetic.numerals import MAX_CHARS, digits, given_values, numerals


def _decimals(numbers: str) -> frozenset[Decimal]:
    return frozenset(map(Decimal, numbers.split()))


CONSTANTS = frozenset(map(Decimal, (*range(13), 16, 24, 30, 52, 60, 100, 360, 365, 1000, 3600)))
SHARES = _decimals("0.5 0.25")  # which a question gives in words
FACTORS = _decimals(  # between units
    "144 168 1024 1440 1728 1760 5280 10000 43560 63360 86400 100000 1000000 1000000000 0.01 0.001"
    " 2.54 25.4 30.48 0.3048 3.281 3.28084 1.609 1.60934 1.609344 0.621371 2.205 2.2046 2.20462 0.4536 0.453592"
    " 0.45359237 28.35 28.3495 453.592 3.785 3.78541 4.546 4.184 745.7 273.15 365.25 9.81 9.80665 8.314 3.14159"
)

_SCALES = {"k": 3, "thousand": 3, "grand": 3, "mil": 3, "m": 6, "million": 6, "bn": 9, "billion": 9}
_SCALE = re.compile(rf" ?({'|'.join(_SCALES)})\b", re.IGNORECASE)
_SPACED = re.compile(r"(?<=\d) (?=\d{3}\b)")


@lru_cache(maxsize=64)
def spelled_values(problem: str) -> frozenset[Decimal]:
    """The numbers that a question writes as `seventeen`, `12.5k` or `400 000`."""
    problem = problem[:MAX_CHARS]
    in_words = " ; ".join(in_digits(words[0]) for words in NUMBER_WORDS.finditer(problem))
    values = {numeral.value for numeral in numerals(in_words) + numerals(_SPACED.sub("", problem))}
    for numeral in numerals(problem):
        if scale := _SCALE.match(problem, numeral.end):
            values.add(numeral.value.scaleb(_SCALES[scale[1].lower()]))
    return frozenset(values)


@lru_cache(maxsize=64)
def _given_digits(problem: str) -> frozenset[tuple[int, ...]]:
    return frozenset(digits(numeral.value) for numeral in numerals(problem[:MAX_CHARS]))


def is_known(value: Decimal, problem: str) -> bool:
    """Whether it is a constant, or a number of the question, perhaps in another unit: 2350 for 2.35 litres."""
    if value in CONSTANTS or value in SHARES or value in FACTORS:
        return True
    if value in given_values(problem) or value in spelled_values(problem):
        return True
    return len(digits(value)) > 2 and digits(value) in _given_digits(problem)
