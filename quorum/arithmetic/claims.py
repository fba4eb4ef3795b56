"""The calculations that a solution claims, and whether they are true."""

import math
from collections.abc import Mapping
from contextlib import suppress
from fractions import Fraction
from functools import lru_cache
from itertools import islice
from typing import NamedTuple

from quorum.answers.parsing.notations import writes_commas
from quorum.arithmetic.equations import Equation, equations
from quorum.arithmetic.expressions import (
    DIGITS,
    Expression,
    NotArithmetic,
    Operation,
    evaluate,
    is_single,
    operands,
    operations,
)
from quorum.arithmetic.numerals import Numeral, numerals
from quorum.arithmetic.other_meanings import has_other_arithmetic, is_loose, may_mean_otherwise

MAX_CHARS = 50_000  # of a solution; only its end is read
MAX_EQUATIONS = 500
MAX_ROUNDED = 8  # operands of a calculation that is checked
ROOT_ERROR = Fraction(1, 2000)  # of a root that was rounded on the way, as a share of it
FLOAT_DIGITS = 14  # that a calculator gets right

Errors = Mapping[Fraction, Fraction]  # how far each number whose origin is known may be from what it stands for


class Step(NamedTuple):
    """A number that stands for `scale` times an expression. `2 * 3 + 4 * 5 = 6 + 20` has two steps."""

    expression: Expression
    result: Numeral
    scale: Fraction
    is_right: bool


class Claim(NamedTuple):
    """An equation with its verdict. One that rearranges its numbers, as `8 * 19 = 8 * (20 - 1)` does, has no steps."""

    equation: Equation
    is_right: bool
    steps: list[Step]

    @property
    def parts(self) -> list[Numeral]:
        """The numbers on the right side of an exact rearrangement."""
        left, right = self.equation.left, self.equation.right
        return operands(right.expression) if not self.steps and left.value == right.value else []


def claims(text: str, problem: str = "") -> list[tuple[int, int, bool]]:
    """Start, end and correctness of each calculation in a text. One that may mean something else is left out."""
    offset = 0 if len(text) <= MAX_CHARS else len(text) - len(text[-MAX_CHARS:].partition("\n")[2])
    offset = len(text) - len(text[offset:].lstrip())
    found = read_claims(text[offset:].rstrip(), problem)
    return [(offset + equation.start, offset + equation.end, is_right) for equation, is_right, _ in found]


def false_calculations(text: str, problem: str = "") -> list[str]:
    """The false calculations in a text, each written on one line."""
    return [" ".join(text[start:end].split()) for start, end, is_right in claims(text, problem) if not is_right]


@lru_cache(maxsize=64)  # marks, scores and recalculation share one reading
def read_claims(text: str, problem: str) -> list[Claim]:
    if not any(sign in text for sign in ("=", "≈", r"\approx")):
        return []
    has_commas = writes_commas(text)
    found = _judged(text, problem, has_commas)
    if all(claim.is_right for claim in found):
        return found
    if has_other_arithmetic(f"{problem}\n{text}"):
        return [claim for claim in found if claim.is_right]
    # Models mix number formats, so `1.200` may be either.
    excused = {claim.equation.start for claim in _judged(text, problem, not has_commas) if claim.is_right}
    return [claim for claim in found if claim.is_right or claim.equation.start not in excused]


@lru_cache(maxsize=64)
def given_values(problem: str) -> frozenset[Fraction]:
    """The numbers of a question, their fractional parts, and what they become as rates."""
    values = [numeral.value for numeral in numerals(problem[:MAX_CHARS])]
    return frozenset(y for x in values for y in (x, x % 1, x / 100, 1 + x / 100, 1 - x / 100))


def _judged(text: str, problem: str, has_commas: bool) -> list[Claim]:
    errors, found = dict.fromkeys(given_values(problem), Fraction(0)), []
    for equation in islice(equations(text, has_commas=has_commas), MAX_EQUATIONS):
        with suppress(ArithmeticError):
            claim = _claim(equation, errors)
            if claim.is_right or not _is_doubtful(claim, text, problem):
                found.append(claim)
                if claim.parts and not _slack(equation.left.expression, errors):
                    errors = {part.value: Fraction(0) for part in claim.parts} | errors
                for expression, result, scale, is_right in claim.steps:
                    error = abs(scale * evaluate(expression) - result.value) + abs(scale) * _slack(expression, errors)
                    errors[result.value] = error if is_right else Fraction(0)
    return found


def _is_doubtful(claim: Claim, text: str, problem: str) -> bool:
    return may_mean_otherwise(claim.equation, text, problem) or (not claim.steps and is_loose(claim.equation, text))


def _claim(equation: Equation, errors: Errors) -> Claim:
    left, right = equation.left, equation.right
    pairs = _aligned(left.expression, right.expression)
    steps = [_step(expression, result, equation, errors) for expression, result in pairs or ()]
    if steps and all(step.is_right for step in steps):
        return Claim(equation, True, steps)
    if is_single(right.expression):
        return Claim(equation, False, steps)
    slack = 0 if left.value == right.value else _slack(left.expression, errors) + _slack(right.expression, errors)
    if any(abs(scale * left.value - right.value) <= slack for scale in _scales(equation)):
        return Claim(equation, True, [])
    if not is_single(left.expression) and (first := operands(right.expression)[:1]):
        running = _step(left.expression, first[0], equation, errors)  # 3 + 4 = 7 * 2 = 14
        if running.is_right:
            return Claim(equation, True, [running])
    return Claim(equation, False, steps)


def _aligned(left: Expression, right: Expression) -> list[tuple[Expression, Expression]] | None:
    """Each part of the left side with the number that replaces it on the right; None if the sides differ otherwise."""
    if is_single(right):
        return [(left, right)] if not is_single(left) else [] if evaluate(left) == evaluate(right) else None
    if not (isinstance(left, Operation) and isinstance(right, Operation) and left.name == right.name):
        return None
    parts = list(map(_aligned, left.operands, right.operands))
    return None if None in parts else [pair for part in parts for pair in part or ()]


def _scales(equation: Equation) -> list[Fraction]:
    """People write `1/4 = 25%`, but also `1/4 * 100 = 25%`."""
    has_percent = any("percent" in (t.kind, t.text) for side in (equation.left, equation.right) for t in side.tokens)
    return [Fraction(1), Fraction(100), Fraction(1, 100)] if has_percent else [Fraction(1)]


def _step(expression: Expression, written: Expression, equation: Equation, errors: Errors) -> Step:
    (result,), value = operands(written), evaluate(expression)
    if written is result and value == result.value:
        return Step(expression, result, Fraction(1), True)
    scales = [scale / evaluate(written, {result.start: Fraction(1)}) for scale in _scales(equation)]
    scale = min(scales, key=lambda x: abs(x * value - result.value) / (abs(x * value) + result.value or 1))
    is_right = scale * value == result.value or _is_rounding(
        result, scale * value, abs(scale) * _slack(expression, errors), is_approximate=equation.is_approximate
    )
    return Step(expression, result, scale, is_right)


def _is_rounding(result: Numeral, value: Fraction, slack: Fraction, *, is_approximate: bool) -> bool:
    """Whether the value was rounded or cut. Whole things, such as buses, are also rounded up."""
    unit, excess = result.unit, result.value - value
    while is_approximate and result.value and not result.decimals and result.value % (10 * unit) == 0:
        unit *= 10
    if result.decimals:
        slack += abs(value) / 10**FLOAT_DIGITS
    return abs(excess) < unit + slack and (not result.decimals or excess <= unit / 2 + slack)


def _slack(expression: Expression, errors: Errors) -> Fraction:
    """How much the value can change because operands were rounded."""
    value, names = evaluate(expression), {operation.name for operation in operations(expression)}
    slack = abs(value) * Fraction(1 - 3.14 / math.pi) if "pi" in names else Fraction(0)
    if "root" in names or ("power" in names and value.denominator > 1):
        slack += (1 + abs(value)) / 10 ** (DIGITS - 20)
    if "root" in names and len(names) > 1:
        slack += abs(value) * ROOT_ERROR
    inexact = [(numeral, error) for numeral in operands(expression) if (error := _error(numeral, errors))]
    if len(inexact) > MAX_ROUNDED:
        raise NotArithmetic
    for numeral, error in inexact:
        moved = (evaluate(expression, {numeral.start: numeral.value + sign * error}) for sign in (1, -1))
        slack += max(abs(other - value) for other in moved)
    return slack


def _error(numeral: Numeral, errors: Errors) -> Fraction | int:
    looks_rounded = numeral.decimals > 1 and (20 * numeral.value).denominator > 1  # 0.67, unlike 0.75
    return errors.get(numeral.value, numeral.unit if looks_rounded else 0)
