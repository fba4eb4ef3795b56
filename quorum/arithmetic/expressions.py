"""Parse and evaluate arithmetic among words. Unlike the parser of answers, it keeps the place of each number."""

import math
import operator
from collections.abc import Callable, Iterator, Mapping, Sequence
from decimal import Context
from fractions import Fraction
from functools import lru_cache
from typing import NamedTuple, TypeAlias

from quorum.arithmetic.numerals import Numeral
from quorum.arithmetic.tokens import Token

MAX_BITS = 2_000
MAX_DEPTH = 30
MAX_UNIT_WORDS = 5
DIGITS = 60  # of roots, pi and powers such as 1.0001^3650; all other values are exact


class Operation(NamedTuple):
    name: str
    operands: tuple["Expression", ...]


Expression: TypeAlias = Numeral | Operation


class NotArithmetic(ArithmeticError):
    """The tokens are no expression, or its value is too large or not real."""


@lru_cache(maxsize=1024)
def _power(base: Fraction, exponent: Fraction) -> Fraction:
    if exponent.denominator == 1 and _bits(base) * abs(exponent) <= MAX_BITS:
        return base**exponent.numerator
    context = Context(prec=DIGITS, Emax=DIGITS // 2, Emin=-DIGITS)  # larger results would not be exact to the unit
    return Fraction(context.power(*(context.divide(x.numerator, x.denominator) for x in (base, exponent))))


def _count(value: Fraction) -> int:
    if value.denominator != 1 or not 0 <= value <= MAX_BITS:
        raise NotArithmetic
    return value.numerator


def _bits(value: Fraction) -> int:
    return max(value.numerator.bit_length(), value.denominator.bit_length())


OPERATIONS: dict[str, Callable[..., Fraction]] = {
    "plus": operator.add,
    "minus": operator.sub,
    "times": operator.mul,
    "over": operator.truediv,
    "negative": operator.neg,
    "power": _power,
    "square": lambda x: _power(x, Fraction(2)),
    "cube": lambda x: _power(x, Fraction(3)),
    "root": lambda x: _power(x, Fraction(1, 2)),
    "percent": lambda x: x / 100,
    "factorial": lambda n: Fraction(math.factorial(_count(n))),
    "binom": lambda n, k: Fraction(math.comb(_count(n), _count(k))),
    "pi": lambda: Fraction("3.14159265358979323846264338327950288419716939937510582097494"),
}


def evaluate(expression: Expression, replaced: Mapping[int, Fraction] | None = None) -> Fraction:
    """The value, with other values for the numbers that start at some places. Raises ArithmeticError."""
    if isinstance(expression, Numeral):
        return replaced.get(expression.start, expression.value) if replaced else expression.value
    value = OPERATIONS[expression.name](*(evaluate(operand, replaced) for operand in expression.operands))
    if _bits(value) > MAX_BITS:
        raise NotArithmetic
    return value


def operands(expression: Expression) -> list[Numeral]:
    """Its numbers, from left to right."""
    if isinstance(expression, Numeral):
        return [expression]
    return [numeral for operand in expression.operands for numeral in operands(operand)]


def operations(expression: Expression) -> Iterator[Operation]:
    if isinstance(expression, Operation):
        yield expression
        for operand in expression.operands:
            yield from operations(operand)


def is_single(expression: Expression) -> bool:
    """Whether it is one number, perhaps negative or in percent."""
    return all(operation.name in ("negative", "percent") for operation in operations(expression))


class Parser:
    """Reads the longest expression from `position` on, and skips the units after its numbers."""

    def __init__(self, tokens: Sequence[Token], position: int = 0) -> None:
        self._tokens, self.position, self._depth = tokens, position, 0

    def sum(self) -> Expression:
        left = self._product()
        while sign := self._take("plus", "minus"):
            left = Operation(sign, (left, self._product()))
        return left

    def _product(self) -> Expression:
        left = self._factor()
        while sign := self._take("times", "over") or self._unwritten_sign(left):
            right = self._factor()
            if sign == "over" and self._kind() in ("over", "open", "root", "pi"):  # 6 / 1/2 and 6/2(3) are ambiguous
                raise NotArithmetic
            left = Operation(sign, (left, right))
        return left

    def _unwritten_sign(self, left: Expression) -> str | None:
        """As in `2(3)` and `15% of 80`. A number before a fraction may be a mixed number, and is not read."""
        before = self._tokens[self.position - 1]
        if before.text == "of" and self._kind(-2) != "word" and self._kind() == "number":
            return "times" if isinstance(left, Operation) and left.name in ("percent", "over") else None
        is_factor = self._kind() in ("open", "root", "pi", "binom") and self._kind(1) != "word"
        is_remark = self._kind() == "open" and (before.kind == "number" or self._kind(2) == "word")
        is_remark = is_remark and self._tokens[self.position].start == before.end + 1  # 12 (3 boxes)
        return "times" if is_factor and before.kind != "word" and not is_remark else None

    def _factor(self) -> Expression:
        self._depth += 1
        if self._depth > MAX_DEPTH:
            raise NotArithmetic
        base = Operation("negative", (self._factor(),)) if self._take("minus") else self._atom()
        if sign := self._take("percent", "factorial", "square", "cube"):
            base = Operation(sign, (base,))
        if self._take("power"):
            base = Operation("power", (base, self._factor()))
        self._skip_unit()
        self._depth -= 1
        return base

    def _atom(self) -> Expression:
        match self._take("number", "open", "frac", "binom", "root", "pi"):
            case "number" if numeral := self._tokens[self.position - 1].numeral:
                return numeral
            case "open":
                inner = self.sum()
                if self._take("close"):
                    return inner
            case "frac" | "binom" as name if self._kind() == "open":
                return Operation("over" if name == "frac" else name, (self._atom(), self._atom()))
            case "root" if self._kind() in ("number", "open") and self._tokens[self.position].text != "[":
                return Operation("root", (self._atom(),))
            case "pi":
                return Operation("pi", ())
        raise NotArithmetic

    def _skip_unit(self) -> None:
        """Such as `boxes per day`, `km/h`, `cm^2` or `(for Ann)`."""
        for _ in range(MAX_UNIT_WORDS):
            if self._kind() == "over" and self._kind(1) == "word" and self._touches_previous():
                self.position += 1
            if not self._take("word"):
                break
            if not self._take("square", "cube") and (self._kind(), self._kind(1)) == ("power", "number"):
                self.position += 2
        if (self._kind(), self._kind(1)) == ("open", "word"):
            length = next(i for i in range(2, len(self._tokens) + 1) if self._kind(i) != "word")
            self.position += length + 1 if self._kind(length) == "close" else 0

    def _touches_previous(self) -> bool:
        return self._tokens[self.position - 1].end == self._tokens[self.position].start

    def _kind(self, ahead: int = 0) -> str:
        place = self.position + ahead
        return self._tokens[place].kind if 0 <= place < len(self._tokens) else ""

    def _take(self, *kinds: str) -> str | None:
        if (kind := self._kind()) not in kinds:
            return None
        self.position += 1
        return kind
