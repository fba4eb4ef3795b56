"""Every operator, function and constant that is read. A new function takes one entry."""

import math
import operator
from collections.abc import Callable
from decimal import Context, Decimal
from typing import Literal, NamedTuple

from quorum.arithmetic.work import settled

MAX_COUNT = 1_000
ROUNDED = Decimal("0.00051")  # the relative error of 3.14 for pi

_IRRATIONAL = Context(prec=36, Emax=24, Emin=-80)  # larger results would not be exact to the cent
_PI, _E = Decimal("3.14159265358979323846264338327950288"), _IRRATIONAL.exp(1)


class Operator(NamedTuple):
    """`error` is the share by which people round an endless value on the way. `work` is what a value costs."""

    spellings: str
    position: Literal["infix", "prefix", "postfix"]
    arity: int
    value: Callable[..., Decimal]
    error: Decimal = Decimal(0)
    work: int = 1


def _power(base: Decimal, exponent: Decimal) -> Decimal:
    if (exponent := settled(exponent)) % 1 == 0:
        return base**exponent
    return Context(prec=33).plus(_IRRATIONAL.power(_IRRATIONAL.plus(base), exponent))  # 64^(1/3) is exactly 4


def _count(value: Decimal) -> int:
    if (value := settled(value)) % 1 or not 0 <= value <= MAX_COUNT:
        raise ArithmeticError
    return int(value)


def _function(spellings: str, value: Callable[[Decimal], Decimal]) -> Operator:
    return Operator(spellings, "prefix", 1, value, ROUNDED, work=40)


OPERATORS = {
    "plus": Operator("+", "infix", 2, operator.add),
    "minus": Operator("- − –", "infix", 2, operator.sub),
    "times": Operator(r"* × · ⋅ \times \cdot \*", "infix", 2, operator.mul),
    "over": Operator(r"/ ÷ \div", "infix", 2, operator.truediv),
    "power": Operator("^", "infix", 2, _power, Decimal("1e-30"), work=40),
    "scientific": Operator("", "infix", 2, operator.mul),
    "negative": Operator("", "prefix", 1, operator.neg),
    "percent": Operator(r"% \%", "postfix", 1, lambda x: x / 100),
    "square": Operator("²", "postfix", 1, lambda x: x**2),
    "cube": Operator("³", "postfix", 1, lambda x: x**3),
    "factorial": Operator("!", "postfix", 1, lambda n: +Decimal(math.factorial(_count(n))), work=60),
    "frac": Operator(r"\frac \dfrac \tfrac", "prefix", 2, operator.truediv),
    "binom": Operator(r"\binom \dbinom", "prefix", 2, lambda n, k: +Decimal(math.comb(_count(n), _count(k))), work=20),
    "pi": Operator(r"\pi π pi", "prefix", 0, lambda: _PI, ROUNDED),
    "e": Operator("", "prefix", 0, lambda: _E, Decimal("1e-30")),
    "root": _function(r"\sqrt √ sqrt", _IRRATIONAL.sqrt),
    "exp": _function(r"\exp exp", _IRRATIONAL.exp),
    "ln": _function(r"\ln ln", _IRRATIONAL.ln),
    "log": _function(r"\log log \log_{10} log_10 log10 log₁₀", _IRRATIONAL.log10),
    "log2": _function(r"\log_2 \log_{2} log_2 log2 log₂", lambda x: round(_IRRATIONAL.ln(x) / _IRRATIONAL.ln(2), 32)),
}
