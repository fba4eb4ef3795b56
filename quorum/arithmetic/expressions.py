"""Parse and evaluate arithmetic among words. Unlike the parser of answers, it keeps the place of each number."""

from collections.abc import Callable, Sequence
from decimal import Decimal
from typing import NamedTuple

from quorum.arithmetic.numerals import Numeral, power_of_ten
from quorum.arithmetic.operators import OPERATORS
from quorum.arithmetic.tokens import Token
from quorum.arithmetic.work import spend

MAX_DEPTH = 30
MAX_UNIT_WORDS = 5

_PREFIX = {name for name, one in OPERATORS.items() if one.position == "prefix"}
_POSTFIX = {name for name, one in OPERATORS.items() if one.position == "postfix"}
_SIGNS = {"plus", "minus", "times"}
_FACTORS = {"open", *_PREFIX} - {"frac"}  # a number before a fraction may be a mixed number, and is not read


class Operation(NamedTuple):
    name: str
    operands: tuple["Expression", ...]
    value: Decimal


type Expression = Numeral | Operation


def calculate(name: str, *values: Decimal) -> Decimal:
    """Raises ArithmeticError if the value is too large or not real."""
    spend(OPERATORS[name].work)
    if not (value := OPERATORS[name].value(*values)).is_finite():
        raise ArithmeticError
    return value


def applied(name: str, *parts: Expression) -> Operation:
    return Operation(name, parts, calculate(name, *[part.value for part in parts]))


def substituted(expression: Expression, replacement: Callable[[Numeral], Numeral]) -> Expression:
    if isinstance(expression, Numeral):
        return replacement(expression)
    parts = tuple(substituted(part, replacement) for part in expression.operands)
    return expression if parts == expression.operands else applied(expression.name, *parts)


def operands(expression: Expression) -> list[Numeral]:
    """Its numbers, from left to right."""
    if isinstance(expression, Numeral):
        return [expression]
    return [numeral for part in expression.operands for numeral in operands(part)]


def operations(expression: Expression) -> list[Operation]:
    if isinstance(expression, Numeral):
        return []
    return [expression, *(operation for part in expression.operands for operation in operations(part))]


def is_single(expression: Expression) -> bool:
    """Whether it is one number, perhaps negative, in percent or in scientific notation."""
    if isinstance(expression, Numeral):
        return True
    return expression.name in ("negative", "percent", "scientific") and is_single(expression.operands[0])


class Parser:
    """Reads the longest expression that some tokens begin with, and steps over the words after its numbers."""

    def __init__(self, tokens: Sequence[Token]) -> None:
        self._tokens, self.position, self._depth = tokens, 0, 0
        self._kinds = [token.kind for token in tokens] + [""] * 3  # to look beyond either end

    def sum(self) -> Expression:
        left = self._product()
        while sign := self._take("plus", "minus"):
            left = applied(sign, left, self._product())
        return left

    def _product(self) -> Expression:
        left = self._factor()
        while self._kind() and (sign := self._take("times", "over") or self._unwritten_sign(left)):
            is_scaled = self._kind(1) == "scientific" and "10" in self._tokens[self.position + 1].text
            right = self._factor()
            if sign == "over" and (is_scaled or self._kind() == "over" or self._kind() in _FACTORS):
                raise ArithmeticError  # 1/2 * 10^3, 6 / 1/2 and 6/2(3) are ambiguous
            left = applied(sign, left, right)
        return left

    def _unwritten_sign(self, left: Expression) -> str | None:
        """As in `2(3)` and `15% of 80`."""
        before = self._tokens[self.position - 1]
        if before.text == "of" and self._kind(-2) != "word" and self._kind() == "number":
            return "times" if isinstance(left, Operation) and left.name in ("percent", "over") else None
        if self._kind() not in _FACTORS or "word" in (before.kind, self._kind(1)):
            return None
        is_remark = self._kind() == "open" and (before.kind == "number" or self._kind(2) == "word")  # 12 (3 boxes)
        return None if is_remark and self._tokens[self.position].start == before.end + 1 else "times"

    def _factor(self, *, is_exponent: bool = False) -> Expression:
        base = applied("negative", self._factor(is_exponent=is_exponent)) if self._take("minus") else self._atom()
        if not self._kind():
            return base
        if sign := self._take(*_POSTFIX):
            base = applied(sign, base)
        if self._take("power"):
            base = applied("power", base, self._factor(is_exponent=True))
        if not is_exponent and self._take("scientific"):
            base = applied("scientific", base, Operation("ten", (), power_of_ten(self._tokens[self.position - 1].text)))
        if self._kind() in ("word", "over", "open"):
            self._skip_words()
        return base

    def _atom(self) -> Expression:
        kind = self._kind()
        self.position += 1
        if kind == "number" and (numeral := self._tokens[self.position - 1].numeral):
            return numeral
        if kind in _PREFIX:
            return applied("over" if kind == "frac" else kind, *self._arguments(OPERATORS[kind].arity))
        if kind == "open" and self._depth < MAX_DEPTH:
            self._depth += 1
            inner = self.sum()
            self._depth -= 1
            if self._take("close"):
                return inner
        raise ArithmeticError

    def _arguments(self, arity: int) -> list[Expression]:
        r"""`\frac12`, `\sqrt[3]{8}` and `\ln 2^3` are not read."""
        is_bracket = self._kind() == "open" and self._tokens[self.position].text != "["
        if arity and not is_bracket and (arity > 1 or self._kind() != "number" or self._kind(1) == "power"):
            raise ArithmeticError
        return [self._atom() for _ in range(arity)]

    def _skip_words(self) -> None:
        """Such as `boxes per day`, `km/h`, `cm^2` or `(for 10 units)`."""
        for _ in range(MAX_UNIT_WORDS):
            if self._kind() == "over" and self._kind(1) == "word":
                self.position += self._tokens[self.position - 1].end == self._tokens[self.position].start
            if not self._take("word"):
                break
            if not self._take("square", "cube") and (self._kind(), self._kind(1)) == ("power", "number"):
                self.position += 2
        if (self._kind(), self._kind(1)) == ("open", "word"):
            self._skip_remark()

    def _skip_remark(self) -> None:
        """One with a number is skipped only inside a calculation, unlike that in `= 23 (carry the 2)`."""
        length = next(i for i in range(2, len(self._tokens) + 1) if self._kind(i) not in ("word", "number"))
        if self._kind(length) != "close":
            return
        has_number = "number" in self._kinds[self.position : self.position + length]
        if not has_number or not _SIGNS.isdisjoint([*self._kinds[: self.position], self._kind(length + 1)]):
            self.position += length + 1

    def _kind(self, ahead: int = 0) -> str:
        return self._kinds[self.position + ahead]

    def _take(self, *kinds: str) -> str | None:
        if (kind := self._kinds[self.position]) not in kinds:
            return None
        self.position += 1
        return kind
