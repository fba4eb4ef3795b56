"""The numbers in a text, read and written in the text's own format."""

import re
from decimal import ROUND_HALF_UP, Decimal
from functools import lru_cache
from itertools import islice
from typing import NamedTuple

from quorum.answers.parsing.notations import writes_commas

MAX_CHARS = 50_000  # of a solution or a question
MAX_DIGITS = 80
MAX_NUMBERS = 1_000  # that are read of a text

_SPACE = r"\\,|[\u00a0\u202f\u2009]"
# Small models garble the groups of a long result: 98,455, 522 and 552,3176.
_GARBLED = r"(?<== )[1-9][0-9]{0,2}(?:,[0-9]{3})*+(?:, {1,2}[0-9]{3})++(?= ?[\n(]| [a-z]{2}|\.\s| ?\\[\])])"
_MISGROUPED = re.compile(r"[1-9]\d{0,2}(?:, {0,2}\d{3,4})+")
NUMERAL = (
    rf"{_GARBLED}|(?:[0-9]++|(?<![\w.)])\.[0-9]++)(?:(?:,\\!|[.,]|\{{,\}})[0-9]++|(?:{_SPACE})[0-9]{{3}}(?![0-9]))*+"
)
EXPONENT = (  # of scientific notation
    r"(?:[eE][-+−]?\d\d?| ?(?:[x×*·]|\\times|\\cdot) ?10\^(?:[-−]?\d\d?|\{[-−]?\d\d?\}|\([-−]?\d\d?\)))(?![\d^!]|\.\d)"
)
_NUMERAL = re.compile(rf"(?=[0-9.])({NUMERAL})(?:{EXPONENT})?")
_NOT_A_NUMBER = re.compile(r"\\(?!text|[$%,! ])|[π√!^]")
_FORMAT = (
    r"(?!0\d)(?:[1-9]\d{{0,2}}(?P<group>{group})\d{{3}}(?:(?P=group)\d{{3}})*|\d*)(?:(?P<point>{point})(?P<part>\d+))?"
)
_WITH_POINT = re.compile(_FORMAT.format(group=rf",\\!|,|\{{,\}}|{_SPACE}", point=r"\."))
_WITH_COMMA = re.compile(_FORMAT.format(group=rf"\.|{_SPACE}", point=r",|\{,\}"))


class Numeral(NamedTuple):
    """A number without a sign, at its place in a text.

    Attributes:
        group, point: what separates its thousands and its decimals.
    """

    start: int
    end: int
    value: Decimal
    decimals: int
    group: str
    point: str

    @property
    def unit(self) -> Decimal:
        """The value of its last place."""
        return Decimal(1).scaleb(-self.decimals)

    @property
    def last_place(self) -> Decimal:
        """The value of its last place that is not 0."""
        return Decimal(1).scaleb(int(self.value.normalize().as_tuple().exponent))

    def __str__(self) -> str:
        whole, _, part = f"{self.value:,.{self.decimals}f}".partition(".")
        return whole.replace(",", self.group) + (part and self.point + part)


def rounded(value: Decimal, decimals: int) -> Decimal:
    """Halves round up, as at school."""
    return value.quantize(Decimal(1).scaleb(-decimals), ROUND_HALF_UP)


def digits(value: Decimal) -> tuple[int, ...]:
    """Without zeros at either end."""
    return value.normalize().as_tuple().digits


def power_of_ten(exponent: str) -> Decimal:
    return Decimal(1).scaleb(int(re.findall(r"-?\d+", exponent.replace("−", "-"))[-1]))


def numerals(text: str) -> list[Numeral]:
    """The first MAX_NUMBERS. In scientific notation, only the mantissa counts."""
    has_commas = writes_commas(text)
    found = (read_numeral(match[1], match.start(), has_commas=has_commas) for match in _NUMERAL.finditer(text))
    return list(islice(filter(None, found), MAX_NUMBERS))


def plain_number(answer: str) -> Numeral | None:
    """The number that an answer is, with or without a unit; None for fractions, roots and lists."""
    written = numerals(answer)
    return None if len(written) != 1 or _NOT_A_NUMBER.search(re.sub(EXPONENT, "", answer)) else written[0]


@lru_cache(maxsize=64)
def given_values(problem: str) -> frozenset[Decimal]:
    """The numbers of a question, their fractional parts, and what they become as rates."""
    values = {numeral.value for numeral in numerals(problem[:MAX_CHARS])}
    return frozenset(y for x in values for y in (x, x % 1, x / 100, 1 + x / 100, 1 - x / 100))


def read_numeral(written: str, start: int, *, has_commas: bool) -> Numeral | None:
    """None for digits that are no single number, such as `1,2,3` or `0945`."""
    parts = _parts(written, has_commas) if len(written) <= MAX_DIGITS else None
    return None if parts is None else Numeral(start, start + len(written), *parts)


@lru_cache(maxsize=16_384)
def _parts(written: str, has_commas: bool) -> tuple[Decimal, int, str, str] | None:
    written = written.partition(", ")[0] if has_commas else written
    match = (has_commas and _WITH_COMMA.fullmatch(written)) or _WITH_POINT.fullmatch(written)
    figures = "".join(filter(str.isdigit, written))
    if match is None:
        return (Decimal(figures), 0, ",", ".") if _MISGROUPED.fullmatch(written) else None
    decimals, point = len(match["part"] or ""), match["point"] or ("," if match.re is _WITH_COMMA else ".")
    return Decimal(f"{figures}e-{decimals}"), decimals, match["group"] or "", point
