"""The numbers in a text, read and written in the text's own format."""

import math
import re
from dataclasses import dataclass
from fractions import Fraction
from functools import lru_cache

from quorum.answers.parsing.notations import writes_commas

MAX_CHARS = 80

_SPACE = r"\\,|[\u00a0\u202f\u2009]"
# Small models garble the groups of a long result: 98,455, 522 and 552,3176.
_GARBLED = r"(?<== )[1-9][0-9]{0,2}(?:,[0-9]{3})*+(?:, {1,2}[0-9]{3})++(?= ?[\n(]| [a-z]{2}|\.\s| ?\\[\])])"
_MISGROUPED = re.compile(r"[1-9]\d{0,2}(?:, {0,2}\d{3,4})+")
NUMERAL = (
    rf"{_GARBLED}|(?:[0-9]++|(?<![\w.)])\.[0-9]++)(?:(?:,\\!|[.,]|\{{,\}})[0-9]++|(?:{_SPACE})[0-9]{{3}}(?![0-9]))*+"
)
_NUMERAL = re.compile(NUMERAL)
_FORMAT = (
    r"(?P<whole>[1-9]\d{{0,2}}(?P<group>{group})\d{{3}}(?:(?P=group)\d{{3}})*|\d*)(?:(?P<point>{point})(?P<part>\d+))?"
)
_WITH_POINT = re.compile(_FORMAT.format(group=rf",\\!|,|\{{,\}}|{_SPACE}", point=r"\."))
_WITH_COMMA = re.compile(_FORMAT.format(group=rf"\.|{_SPACE}", point=r",|\{,\}"))


@dataclass(frozen=True, slots=True, eq=False)
class Numeral:
    """A number without a sign, at its place in a text.

    Attributes:
        group, point: what separates its thousands and its decimals.
    """

    start: int
    end: int
    value: Fraction
    decimals: int
    group: str
    point: str

    @property
    def unit(self) -> Fraction:
        """The value of its last place."""
        return Fraction(1, 10**self.decimals)

    def spell(self, value: Fraction, decimals: int) -> str:
        """Another value in the same format."""
        whole, part = divmod(int(rounded(value, decimals) * 10**decimals), 10**decimals)
        return f"{whole:,}".replace(",", self.group) + (f"{self.point}{part:0{decimals}}" if decimals else "")


def rounded(value: Fraction, decimals: int) -> Fraction:
    """Halves round up, as at school."""
    return Fraction(math.floor(value * 10**decimals + Fraction(1, 2)), 10**decimals)


def numerals(text: str) -> list[Numeral]:
    has_commas = writes_commas(text)
    return [numeral for match in _NUMERAL.finditer(text) if (numeral := read_numeral(match, has_commas=has_commas))]


def read_numeral(match: re.Match[str], *, has_commas: bool) -> Numeral | None:
    """None for digits that are no single number, such as `1,2,3`."""
    parts = _parts(match[0], has_commas) if len(match[0]) <= MAX_CHARS else None
    return None if parts is None else Numeral(match.start(), match.end(), *parts)


@lru_cache(maxsize=16_384)
def _parts(written: str, has_commas: bool) -> tuple[Fraction, int, str, str] | None:
    written = written.partition(", ")[0] if has_commas else written
    match = (has_commas and _WITH_COMMA.fullmatch(written)) or _WITH_POINT.fullmatch(written)
    if match is None:
        return (Fraction(re.sub(r"\D", "", written)), 0, ",", ".") if _MISGROUPED.fullmatch(written) else None
    decimals, point = len(match["part"] or ""), match["point"] or ("," if match.re is _WITH_COMMA else ".")
    return Fraction(int(re.sub(r"\D", "", written)), 10**decimals), decimals, match["group"] or "", point
