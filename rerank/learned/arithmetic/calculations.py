r"""Find the calculations in a solution, and say whether they are right: `16 + 23 = 39 minutes`.

Units, prices, chains (`2 * 8 = 16 = 4 * 4`), `\frac{200}{2}`, `\times` and `\sqrt{}` are read. A calculation with
variables is left out: `2x + 4 = 10` is an equation to solve, not a claim about numbers. Time is linear in the text.
"""

import math
import re
from bisect import bisect_right
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache
from itertools import pairwise
from typing import NamedTuple

from quorum.reranking.learned.arithmetic.equations import equations, formulas

MAX_TOKENS = 500  # in a line; longer ones are data or loops, not calculations
MAX_DIGITS = 15
MAX_VALUE = 1e15
MAX_DEPTH = 20  # brackets inside brackets
ROUNDED = 1e-3  # error of an expression with rounded numbers, as a share of its value

NUMBER = r"\d{1,3}(?:,\d{3})+(?![\d,])(?:\.\d+)?|\d+(?:\.\d+)?|\.\d+"
_TOKEN = re.compile(
    rf"""
    (?=[^ ])(?:
      (?P<word>(?:x|X|of|times)\b|(?:(?!(?:x|X|of|times)\b)[^\W\d_]+['’]?[ ]*)+)
    | (?P<number>{NUMBER})
    | (?P<equals>\\approx\b|==?|≈|≃)
    | (?P<unit>\\(?:text|mathrm|mbox|textbf|textit)\s*\{{[^{{}}\n]*\}})
    | (?P<operator>\\times\b|\\cdot\b|\\div\b|(?<=[\d)])\*\*(?=[\d(])|\*(?!\*)|[-+/^×÷·−–∙⋅])
    | (?P<open>\\left\s*[(\[]|[({{\[])
    | (?P<close>\\right\s*[)\]]|[)}}\]])
    | (?P<percent>\\?%)
    | (?P<fraction>\\[dtc]?frac\b)
    | (?P<root>\\sqrt\b|√)
    | (?P<pi>\\pi\b|π)
    | (?P<stop>\\\\|\\[\[\]()]|[.;:?!,](?=\s|$)|<<|>>|\\(?![$,;!()\[\]\s])[a-zA-Z]*|[<>|~])
    )
    """,
    re.VERBOSE,
)
_ASCII_TOKEN = re.compile(_TOKEN.pattern.replace(r"[^\W\d_]", "[A-Za-z]"), re.VERBOSE)  # the same, but faster
_VALUE = re.compile(r"\d|π|\\pi")
_EQUALS = re.compile(r"=|≈|≃|\\approx")
_EQUALS_OPERAND = re.compile(rf"(?:{_EQUALS.pattern})(?! ?[A-Za-z]|\s*$)")  # a right side cannot start with a word
_OPERATORS = {"\\times": "*", "×": "*", "·": "*", "∙": "*", "⋅": "*", "\\cdot": "*", "\\div": "/", "÷": "/"}
_OPERATORS |= {"−": "-", "–": "-", "**": "^", **{sign: sign for sign in "+-*/^"}}
_OPERANDS = frozenset({"number", "open", "fraction", "root", "pi"})
_VARIABLES = frozenset("abcknpqrtvwxyzABCNXYZ")  # single letters that are no units
_TIMES = frozenset({"x", "X", "of", "times"})


class Calculation(NamedTuple):
    """A claim that an expression has a value.

    Attributes:
        operands: the numbers on the left side.
        result: the number that the text gives.
        is_right: whether it is the expression's value, rounded as written.
        start, end: where the calculation stands in its text.
        expression: the left side.
        others: the numbers on the right side.
    """

    operands: tuple[float, ...]
    result: float
    is_right: bool
    start: int
    end: int
    expression: str
    others: tuple[float, ...]


def calculations(text: str) -> list[Calculation]:
    """The calculations of a text, in their order. Positions count from the start of their line."""
    if _EQUALS.search(text) is None:
        return []
    return [found for line in text.split("\n") if _EQUALS_OPERAND.search(line) for found in _in_line(line)]


def marked(text: str) -> list[tuple[int, int, bool]]:
    """Start, end and correctness of each calculation in a text."""
    found = [(step.start, step.end, step.is_right) for step in equations(text)]
    spans, line_start = formulas(text), 0
    for line in text.split("\n"):
        if _EQUALS_OPERAND.search(line):
            for step in _in_line(line):
                start, end = line_start + step.start, line_start + step.end
                next_formula = bisect_right(spans, (start, len(text)))
                is_apart = next_formula == 0 or spans[next_formula - 1][1] <= start
                if is_apart and (next_formula == len(spans) or end <= spans[next_formula][0]):
                    found.append((start, end, step.is_right))
        line_start += len(line) + 1
    return sorted(found)


def number(text: str) -> float | None:
    """The value of a number as people write it, or None."""
    return float(text.replace(",", "")) if len(text) <= MAX_DIGITS else None


def corrected(found: Sequence[Calculation], answer: float) -> float:
    """The answer that follows if every wrong result is replaced by the right one, also where later steps use it."""
    right: dict[float, float] = {}
    for step in found:
        uses_corrected = any(operand in right for operand in step.operands)
        if step.is_right and not uses_corrected:
            right.pop(step.result, None)
            continue
        value = _value(step.expression, right)
        if value is None:
            continue
        if step.result.is_integer() and abs(value - step.result) < 1:
            value = step.result  # rounded as before
        if value == step.result:
            right.pop(step.result, None)
        else:
            right[step.result] = value
    return right.get(answer, answer)


class _NoValueError(Exception):
    """The tokens are no expression, or its value is too large."""


@dataclass(slots=True)
class _Tokens:
    kinds: list[str]
    texts: list[str]
    spans: list[tuple[int, int]]


class _Side(NamedTuple):
    """An expression beside an equals sign: its value, its numbers, and its tokens `first` to `last`, exclusive."""

    value: float
    operands: tuple[float, ...]
    num_operators: int
    first: int
    last: int


def _tokens(line: str) -> _Tokens:
    """`kinds` ends with one more sign of equality, at which every expression stops."""
    matches = list((_ASCII_TOKEN if line.isascii() else _TOKEN).finditer(line))
    return _Tokens(
        [m.lastgroup or "" for m in matches] + ["equals"], [m[0] for m in matches], [m.span() for m in matches]
    )


@lru_cache(maxsize=20_000)  # solutions to the same problem share many lines
def _in_line(line: str) -> tuple[Calculation, ...]:
    if (
        len(line) > 20 * MAX_TOKENS
        or not (value := _VALUE.search(line))
        or not _EQUALS_OPERAND.search(line, value.end())
    ):
        return ()
    tokens = _tokens(line)
    signs = [i for i, kind in enumerate(tokens.kinds) if kind == "equals"]
    if len(tokens.texts) > MAX_TOKENS:
        return ()
    found, start, sides = [], 0, None
    for sign, end in pairwise(signs):
        may_calculate = sign - start > 1 and tokens.kinds[sign + 1] not in ("word", "stop", "unit")
        left = (sides or _sides(tokens, start, sign))[1] if may_calculate else None
        start, sides = sign + 1, None
        if left is not None and left.num_operators:
            sides = _sides(tokens, start, end)
            if sides[0] is not None:
                found.append(_compared(line, tokens, left, sides[0]))
    return tuple(found)


def _compared(line: str, tokens: _Tokens, left: _Side, right: _Side) -> Calculation:
    """The claim that two expressions are equal. `5 * 3 = 15 apples / 3 boys` may claim 15 or 5; either will do."""
    written = tokens.texts[right.first]
    result, decimals = right.value, 6 if right.num_operators else len(written.partition(".")[2])
    is_right = _is_close(left.value, result, decimals)
    if right.num_operators and not all(operand.is_integer() for operand in (*left.operands, *right.operands)):
        is_right = is_right or abs(left.value - result) <= ROUNDED * abs(result)  # its numbers are rounded
    if not is_right and right.num_operators and tokens.kinds[right.first] == "number":
        alone = number(written)
        if alone is not None and _is_close(left.value, alone, len(written.partition(".")[2])):
            is_right, result = True, alone
    start, end = tokens.spans[left.first][0], tokens.spans[right.last - 1][1]
    if not is_right and ("%" in line[start : end + 2] or "cent" in line):
        is_right = _is_close(left.value * 100, result, decimals) or _is_close(left.value, result * 100, decimals)
    expression = line[start : tokens.spans[left.last - 1][1]]
    return Calculation(left.operands, result, is_right, start, end, expression, right.operands)


def _is_close(value: float, written: float, decimals: int) -> bool:
    """Whether a number is a value as written, rounded up or down to its decimals. Whole numbers need no rounding."""
    difference = abs(value - written)
    if difference <= 1e-9 * max(abs(value), 1.0):
        return True
    return not value.is_integer() and difference < 1.01 * 10.0**-decimals


def _sides(tokens: _Tokens, start: int, end: int) -> tuple[_Side | None, _Side | None]:
    """The expressions that begin and that end the tokens between two equals signs."""
    first = last = None
    i = start
    while i < end:
        kind = tokens.kinds[i]
        is_sign = kind == "operator" and tokens.texts[i] in "-−" and i + 1 < end and tokens.kinds[i + 1] in _OPERANDS
        is_sign = is_sign and (i > 0 or tokens.spans[i][1] == tokens.spans[i + 1][0])  # else it starts a list item
        if kind not in _OPERANDS and not (is_sign and (i == start or tokens.kinds[i - 1] in ("stop", "open"))):
            last = None if kind in ("stop", "number") else last
            i += 1
            continue
        reader = _Reader(tokens, i)
        try:
            value = reader.total()
        except _NoValueError, OverflowError:
            last, i = None, max(reader.at, i) + 1
            continue
        side = _Side(value, tuple(reader.operands), reader.num_operators, i, reader.at)
        if i == start:
            first = side
        is_bullet = i - 1 == start and tokens.texts[start] in "-*"
        continues = i > start and tokens.kinds[i - 1] in ("operator", "open") and not is_bullet
        last = side if reader.at == end and not continues else None
        i = reader.at
    return first, last


def _value(expression: str, replaced: Mapping[float, float]) -> float | None:
    tokens = _tokens(expression)
    reader = _Reader(tokens, 0, replaced)
    try:
        value = reader.total()
    except _NoValueError, OverflowError:
        return None
    return value if reader.at == len(tokens.texts) else None


class _Reader:
    """Evaluates the expression that begins at a token, as far as it goes, and skips units."""

    def __init__(self, tokens: _Tokens, start: int, replaced: Mapping[float, float] | None = None) -> None:
        self._kinds, self._texts, self._spans = tokens.kinds, tokens.texts, tokens.spans
        self._replaced = replaced
        self._depth = 0
        self.at = start
        self.operands: list[float] = []
        self.num_operators = 0

    def total(self) -> float:
        value = self._product()
        while self._kinds[self.at] == "operator" and self._operator() in "+-" and self._is_operand(1):
            sign = self._operator()
            self.at += 1
            self.num_operators += 1
            value = value + self._product() if sign == "+" else value - self._product()
        return value

    def _product(self) -> float:
        value = self._power()
        while (sign := self._factor_sign()) is not None:
            self.num_operators += 1
            factor = self._power()
            if sign == "/" and factor == 0:
                raise _NoValueError
            value = value / factor if sign == "/" else value * factor
        return value

    def _factor_sign(self) -> str | None:
        """Skip `*`, `/`, `x` or `of`; a bracket or root after a number multiplies without a sign."""
        kind = self._kinds[self.at]
        if kind == "operator" and self._operator() in "*/" and self._is_operand(1):
            self.at += 1
            return self._operator(-1)
        if kind == "word" and self._texts[self.at] in _TIMES and self._kinds[self.at + 1] in _OPERANDS:
            if self._texts[self.at - 1] == "0" and self._touches():
                raise _NoValueError  # a hexadecimal number
            self.at += 1
            return "*"
        follows = self._texts[self.at - 1][-1] in ")}0123456789"
        is_bracket = kind == "open" and self._texts[self.at][-1] == "(" and self._is_operand(1)
        return "*" if follows and (is_bracket or kind in ("root", "pi")) else None

    def _power(self) -> float:
        if self._kinds[self.at] == "operator":  # a minus sign
            self.at += 1
            return -self._power()
        value = self._atom()
        if self._kinds[self.at] == "operator" and self._operator() == "^":
            self.at += 1
            self.num_operators += 1
            exponent = self._group() if self._kinds[self.at] == "open" else self._power()
            is_whole = exponent.is_integer()
            if abs(exponent) > 64 or abs(value) > 1e6 or (value < 0 and not is_whole) or (value == 0 and exponent < 0):
                raise _NoValueError
            value = value**exponent
        if self._kinds[self.at] == "percent":
            self.at += 1
            value /= 100
        self._skip_units()
        if not abs(value) < MAX_VALUE:
            raise _NoValueError
        return value

    def _atom(self) -> float:
        kind = self._kinds[self.at]
        if kind == "number":
            value = number(self._texts[self.at])
            if value is None:
                raise _NoValueError
            self.at += 1
            self.operands.append(value)
            if self._kinds[self.at] == "fraction" and self._touches():
                return value + self._atom()  # a mixed number
            return self._replaced.get(value, value) if self._replaced else value
        if kind == "open":
            return self._group()
        self.at += 1
        if kind == "fraction":
            self.num_operators += 1
            top, bottom = self._group(), self._group()
            if bottom == 0:
                raise _NoValueError
            return top / bottom
        if kind == "root":
            self.num_operators += 1
            value = self._group() if self._kinds[self.at] == "open" else self._atom()
            if value < 0:
                raise _NoValueError
            return math.sqrt(value)
        if kind == "pi":
            return math.pi
        raise _NoValueError

    def _group(self) -> float:
        self._depth += 1
        if self._kinds[self.at] != "open" or self._depth > MAX_DEPTH:
            raise _NoValueError
        self.at += 1
        value = self.total()
        if self._kinds[self.at] != "close":
            raise _NoValueError
        self.at += 1
        self._depth -= 1
        return value

    def _skip_units(self) -> None:
        """Skip the words after a number: `GB/minute`, `(apples)`. A variable makes the expression unreadable."""
        while True:
            kind = self._kinds[self.at]
            if kind == "unit":
                self.at += 1
            elif kind == "word":
                if self._texts[self.at] in _TIMES and self._kinds[self.at + 1] in _OPERANDS:
                    return
                self._refuse_variable(0)
                self.at += 1
            elif kind == "operator" and self._texts[self.at] in "/-" and self._kinds[self.at + 1] in ("word", "unit"):
                self._refuse_variable(1)
                self.at += 2
            elif kind == "open" and self._texts[self.at] == "(" and self._kinds[self.at + 1] in ("word", "unit"):
                length = 1
                while self._kinds[self.at + length] in ("word", "unit"):
                    length += 1
                if self._kinds[self.at + length] != "close":
                    return
                self.at += length + 1
            else:
                return

    def _refuse_variable(self, offset: int) -> None:
        place = self.at + offset
        word = self._texts[place].split(" ", 1)[0]
        if len(word) == 1 and (word in _VARIABLES or self._spans[place][0] == self._spans[place - 1][1]):
            raise _NoValueError

    def _touches(self) -> bool:
        """Whether no space stands before the next token."""
        return self._spans[self.at - 1][1] == self._spans[self.at][0]

    def _operator(self, offset: int = 0) -> str:
        return _OPERATORS[self._texts[self.at + offset]]

    def _is_operand(self, offset: int) -> bool:
        kind = self._kinds[self.at + offset]
        is_minus = kind == "operator" and self._operator(offset) == "-"
        return kind in _OPERANDS or (is_minus and self._kinds[self.at + offset + 1] in _OPERANDS)
