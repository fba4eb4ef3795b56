"""Whether the two sides of an equation agree, given how their numbers were rounded."""

from collections.abc import Mapping
from decimal import Decimal
from typing import NamedTuple

from quorum.arithmetic.equations import Equation
from quorum.arithmetic.expressions import Expression, Operation, applied, calculate, is_single, operands, substituted
from quorum.arithmetic.numerals import Numeral, digits, rounded
from quorum.arithmetic.operators import OPERATORS
from quorum.arithmetic.work import settled

FLOAT_DIGITS = 14  # that a calculator gets right
EXACT_DIGITS = 25  # a root with more is endless
ZERO, ONE = Decimal(0), Decimal(1)
_CHAINS = {"times": ("times", "over"), "plus": ("plus", "minus")}

Errors = Mapping[Decimal, Decimal]  # how far each number whose origin is known may be from what it stands for


class Step(NamedTuple):
    """A number that should be `value`, which is `scale` times an expression. `2 * 3 + 4 * 5 = 6 + 20` has two steps."""

    expression: Expression
    result: Numeral
    scale: Decimal
    value: Decimal
    slack: Decimal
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


def judge(equation: Equation, errors: Errors) -> Claim:
    left, right = equation.left.expression, equation.right.expression
    steps = [_step(expression, result, equation, errors) for expression, result in _aligned(left, right) or ()]
    if steps and all(step.is_right for step in steps):
        return Claim(equation, True, steps)
    if is_single(right):
        return Claim(equation, False, steps)
    error = min(abs(settled(scale * left.value) - settled(right.value)) for scale in _scales(equation))
    if not error or error <= slack(left, errors) + slack(right, errors):
        return Claim(equation, True, [])
    if not is_single(left) and (first := operands(right)[:1]):
        running = _step(left, first[0], equation, errors)  # 3 + 4 = 7 * 2 = 14
        if running.is_right:
            return Claim(equation, True, [running])
    return Claim(equation, False, steps)


def _aligned(left: Expression, right: Expression) -> list[tuple[Expression, Expression]] | None:
    """Each part of the left side with the number that replaces it on the right; None if the sides differ otherwise."""
    if is_single(right):
        return [(left, right)] if not is_single(left) else [] if left.value == right.value else None
    if isinstance(left, Numeral) or isinstance(right, Numeral):
        return None
    if (left := _regrouped(left, right)).name != right.name:
        return None
    parts = list(map(_aligned, left.operands, right.operands, strict=False))
    return None if None in parts else [pair for part in parts for pair in part or ()]


def _regrouped(left: Operation, right: Operation) -> Operation:
    """`5 * 6 / 3` as `5 * (6 / 3)`, if the right side is `5 * 2`."""
    if left.name in _CHAINS.get(right.name, ()) and isinstance(head := left.operands[0], Operation):
        name, parts, _ = _regrouped(head, right)
        if name == right.name and parts[0].value == right.operands[0].value != head.value:
            return applied(name, parts[0], applied(left.name, parts[1], left.operands[1]))
    return left


def _scales(equation: Equation) -> list[Decimal]:
    """People write `1/4 = 25%`, but also `1/4 * 100 = 25%`."""
    has_percent = any("percent" in (t.kind, t.text) for t in (*equation.left.tokens, *equation.right.tokens))
    return [ONE, ONE * 100, ONE / 100] if has_percent else [ONE]


def _step(expression: Expression, written: Expression, equation: Equation, errors: Errors) -> Step:
    (result,), value = operands(written), settled(expression.value)
    if written is result and value == result.value:
        return Step(expression, result, ONE, value, slack(expression, errors), True)
    notation = ONE if written is result else substituted(written, lambda numeral: numeral._replace(value=ONE)).value
    scales = [scale / notation for scale in _scales(equation)]
    scale = min(scales, key=lambda x: abs(x * value - result.value) / (abs(x * value) + result.value or 1))
    allowed = abs(scale) * slack(expression, errors)
    if allowed and _ends_alike(result.value, scale * value):
        exact = {numeral.value: errors.get(numeral.value, ZERO) for numeral in operands(expression)}
        allowed = abs(scale) * slack(expression, exact)
    is_right = _is_rounding(result, scale * value, allowed, is_approximate=equation.is_approximate)
    return Step(expression, result, scale, scale * value, allowed, is_right)


def _ends_alike(result: Decimal, value: Decimal) -> bool:
    """Whether a result has the last digits of the value, as in `2,846 * 0.07 = 200.22` for 199.22.

    Then it was calculated from the operands as they stand: longer ones would have changed these digits.
    """
    if result == value or len(digits(value)) < 4:
        return False
    last_place = ONE.scaleb(int(value.normalize().as_tuple().exponent))
    return (result - value) % (100 * last_place) == 0


def _is_rounding(result: Numeral, value: Decimal, allowed: Decimal, *, is_approximate: bool) -> bool:
    """Whether the value was rounded or cut. Whole things, such as buses, are also rounded up."""
    unit, excess = result.unit, result.value - value
    if result.decimals:
        allowed += abs(value) / 10**FLOAT_DIGITS
    elif is_approximate:
        unit = result.last_place
    if rounded(value / unit, FLOAT_DIGITS) % 1 == 0:  # there is nothing to cut
        return abs(excess) <= unit / 2 + allowed
    return abs(excess) < unit + allowed and (not result.decimals or excess <= unit / 2 + allowed)


def slack(expression: Expression, errors: Errors, *, is_part: bool = False) -> Decimal:
    """How much the value can change because operands, or endless values on the way, were rounded."""
    if isinstance(expression, Numeral):
        looks_rounded = expression.decimals > 1 and 20 * expression.value % 1  # 0.67, unlike 0.75
        may_be_cut = len(digits(expression.value)) > 1  # 0.66 for 2/3, but never 0.07 for 0.079
        error = expression.unit if may_be_cut else expression.unit * 2 / 3
        return errors.get(expression.value, error if looks_rounded else ZERO)
    name, parts, value = expression
    total = ZERO
    if name in OPERATORS and OPERATORS[name].error and len(digits(value)) > EXACT_DIGITS:
        total = abs(value) * (OPERATORS[name].error if is_part or not parts else ONE / 10**EXACT_DIGITS)
    for part in parts:
        if error := slack(part, errors, is_part=True):
            moved = ([one.value + change if one is part else one.value for one in parts] for change in (error, -error))
            total += max(abs(calculate(name, *values) - value) for values in moved)
    return total
