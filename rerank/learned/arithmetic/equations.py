r"""Check the calculations in LaTeX formulas with the exact arithmetic that compares answers.

`\(\binom{5}{2} = \frac{5!}{2! \cdot 3!} = 10\)` has two calculations. An equation with variables is left out: it may be
a condition or a step towards one. So are remainders, where `2^{10} = 24` can be right.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from functools import lru_cache
from itertools import pairwise

from flint import fmpq

from quorum.answers.comparing.numeric import Point, evaluate
from quorum.answers.parsing.cleaning import clean
from quorum.answers.parsing.exact import PRECISIONS, precision
from quorum.answers.parsing.nodes import Apply, Binary, walk
from quorum.answers.parsing.parser import parse
from quorum.answers.policy import Inaccurate, ParseError, Unevaluable

MAX_CHARS = 300  # characters of one side of an equation
ROUNDED = 2e-3  # error of a result that was calculated with rounded numbers, as a share of it

_FORMULA = re.compile(
    r"\\\((?P<inline>(?:[^\\]|\\[^()])*+)\\\)|\\\[(?P<block>(?:[^\\]|\\[^\[\]])*+)\\\]|\$\$(?P<dollars>[^$]++)\$\$"
    r"|(?<![\\$\w])\$(?!\s)(?P<dollar>[^$\n]++)(?<![\s\\])\$(?![\d$])"  # `$5 or $6` is money
)
_PART = re.compile(r"\\\\|\\q?quad|\\(?:begin|end)\{[a-z]{1,12}\*?\}|\\(?:implies|Rightarrow|to)\b|[,;](?=\s|\\)|\n\n")
_EQUALS = re.compile(r"(?<![<>!:])=|\\approx\b|≈")
_OTHER_RELATION = re.compile(r"\\(?:equiv|neq?|leq?|geq?|sim|cong|[lg]t)\b|[<>≤≥≠≡]|mod")
_VARIABLE = re.compile(r"(?<![A-Za-z\\])(?:[a-dfj-z]|[ABD-HJ-OQ-Z]|[A-Z]{2,3}(?![ (]))(?![A-Za-z])(?<!\d.)(?<!\d\s.)")
_BINDS_LETTERS = re.compile(r"\\(?:sum|prod|i?int|lim|text|math|mbox|operator|begin|color)")
_DECIMAL = re.compile(r"\d\.\d")
_PLAIN_DECIMAL = re.compile(r"-?[\d,]*\.(\d+)")


@dataclass(frozen=True, slots=True)
class Equation:
    """A claim that two expressions without variables are equal, and where it stands in the text."""

    start: int
    end: int
    is_right: bool


def equations(text: str) -> list[Equation]:
    """The calculations in the formulas of a text, in their order."""
    if "=" not in text and "approx" not in text:
        return []
    return [found for formula in _FORMULA.finditer(text) for found in _in_formula(text, formula)]


def has_wrong_equation(text: str) -> bool:
    """Whether a calculation in the formulas of a text is wrong."""
    return not all(equation.is_right for equation in equations(text))


def formulas(text: str) -> list[tuple[int, int]]:
    """Where formulas start and end."""
    return [formula.span() for formula in _FORMULA.finditer(text)]


@dataclass(frozen=True, slots=True)
class _Side:
    value: complex
    is_calculated: bool
    decimals: int | None  # of a plain decimal number
    has_decimals: bool


def _in_formula(text: str, formula: re.Match[str]) -> Iterator[Equation]:
    first, last = formula.span(formula.lastgroup or 0)
    if _OTHER_RELATION.search(text, first, last) or not _EQUALS.search(text, first, last):
        return
    ends = [(first, first), *(cut.span() for cut in _PART.finditer(text, first, last)), (last, last)]
    for (_, start), (end, _) in pairwise(ends):
        signs = [(start, start), *(sign.span() for sign in _EQUALS.finditer(text, start, end)), (end, end)]
        sides = [(a, b, _has_variable(text[a:b])) for (_, a), (b, _) in pairwise(signs)]
        for (left_start, left_end, skips_left), (right_start, right_end, skips_right) in pairwise(sides):
            left = None if skips_left or skips_right else _side(text[left_start:left_end])
            if left and (right := _side(text[right_start:right_end])) and (left.is_calculated or right.is_calculated):
                yield Equation(left_start, right_end, _are_equal(left, right))


def _has_variable(side: str) -> bool:
    """Whether a side is sure to have no value, which saves parsing most of them."""
    return _VARIABLE.search(side) is not None and _BINDS_LETTERS.search(side) is None


@lru_cache(maxsize=20_000)  # solutions to the same problem share many formulas
def _side(text: str) -> _Side | None:
    """The value of an expression; None if it has none, or depends on variables."""
    text = text.replace("&", "").strip().rstrip(".,")
    if not text or len(text) > MAX_CHARS:
        return None
    point = Point()
    try:
        node = parse(clean(text))
        with precision(PRECISIONS[0]):
            value = evaluate(node, point)
        number = complex(int(value.p) / int(value.q)) if isinstance(value, fmpq) else complex(value)
    except ParseError, Unevaluable, Inaccurate, OverflowError, ValueError:
        return None
    if point.depends:
        return None
    plain = _PLAIN_DECIMAL.fullmatch(text)
    is_calculated = any(isinstance(part, Binary | Apply) for part in walk(node))
    return _Side(number, is_calculated, len(plain[1]) if plain else None, _DECIMAL.search(text) is not None)


def _are_equal(left: _Side, right: _Side) -> bool:
    """Whether two values agree, up to rounding if one side has decimals."""
    difference, size = abs(left.value - right.value), max(abs(left.value), abs(right.value))
    if difference <= 1e-9 * max(size, 1.0):
        return True
    if right.decimals is not None and difference < 1.01 * 10.0**-right.decimals:
        return True
    return (left.has_decimals or right.has_decimals) and difference <= ROUNDED * size
