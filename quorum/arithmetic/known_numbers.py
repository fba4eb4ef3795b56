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
EXACT_FACTORS = _decimals(  # between units, and of nature
    "2.54 25.4 30.48 0.3048 0.9144 3.28084 1.09361 39.3701 0.393701 1.609344 0.621371 1.852 10.7639 0.092903 2.47105"
    " 0.404686 2.20462262 0.45359237 453.59237 28.349523 31.1035 6.35029 3.785412 0.264172 4.54609 29.5735 236.588"
    " 4.184 4.186 745.7 0.7457 14.6959 101.325 1.01325 273.15 9.81 9.80665 32.174 8.314462 0.0820574 6.02214 1.602177"
    " 6.62607 2.99792458 3.14159265 2.71828183 1.41421356 1.73205081 0.69314718"
    " 365.25 365.2425 52.142857 52.1775 30.416667 30.4375 4.333333 4.345238 4.348125"
)
FACTORS = _decimals("144 168 1024 1440 1728 1760 5280 10000 43560 63360 86400 100000 1000000 1000000000 0.01 0.001")

_SHORT_FACTORS = frozenset(Decimal(f"{exact:.{length}g}") for exact in EXACT_FACTORS for length in range(3, 10))
_SCALES = {"k": 3, "thousand": 3, "grand": 3, "mil": 3, "m": 6, "million": 6, "bn": 9, "billion": 9}
_SCALE = re.compile(rf" ?({'|'.join(_SCALES)})\b", re.IGNORECASE)
_AMOUNTS = {"decade": 10, "dozen": 12, "hundred": 100, "century": 100, "thousand": 1000}
_AMOUNT = re.compile(rf"\ba ({'|'.join(_AMOUNTS)})\b", re.IGNORECASE)
_SPACED = re.compile(r"(?<=\d) (?=\d{3}\b)")


@lru_cache(maxsize=64)
def spelled_values(problem: str) -> frozenset[Decimal]:
    """The numbers of a question, with those that it writes as `seventeen`, `12.5k` or `400 000`."""
    problem = problem[:MAX_CHARS]
    in_words = " ; ".join(in_digits(words[0]) for words in NUMBER_WORDS.finditer(problem))
    values = {numeral.value for numeral in numerals(in_words) + numerals(_SPACED.sub("", problem))}
    values |= {Decimal(_AMOUNTS[word.lower()]) for word in _AMOUNT.findall(problem)}
    for numeral in numerals(problem):
        if scale := _SCALE.match(problem, numeral.end):
            values.add(numeral.value.scaleb(_SCALES[scale[1].lower()]))
    return frozenset(values)


@lru_cache(maxsize=64)
def _given_digits(problem: str) -> frozenset[tuple[int, ...]]:
    return frozenset(digits(numeral.value) for numeral in numerals(problem[:MAX_CHARS]))


def is_known(value: Decimal, problem: str) -> bool:
    """Whether it is a constant, or a number of the question, perhaps in another unit: 2350 for 2.35 litres."""
    if value in CONSTANTS or value in SHARES or value in FACTORS or value in _SHORT_FACTORS:
        return True
    spelled = spelled_values(problem)
    if value in given_values(problem) or value in spelled:
        return True
    if len(digits(value)) > 2:
        return digits(value) in _given_digits(problem)
    return len(digits(value)) == 2 and (value * 1000 in spelled or value / 1000 in spelled)
