"""What a slip looks like. `lab/studies/recalculation/README.md` counts each kind among recorded slips."""

from decimal import Decimal

from quorum.arithmetic.equations import NEAR
from quorum.arithmetic.expressions import operands, operations
from quorum.arithmetic.numerals import digits, rounded
from quorum.arithmetic.steps import Step

MAX_SUM_ERROR = Decimal("0.3")


def is_close(step: Step) -> bool:
    """`347 * 286 = 99,902`."""
    return abs(step.result.value - step.value) < NEAR * step.value


def has_wrong_digit(step: Step) -> bool:
    """One digit is changed, dropped or added, or two are swapped: `5979 - 5544 = 335`."""
    values = step.result.value, rounded(step.value, step.result.decimals)
    short, long = sorted((str(int(value / step.result.unit)) for value in values), key=len)
    if len(short) < len(long):
        return len(short) > 2 and any(long[:i] + long[i + 1 :] == short for i in range(len(long)))
    if len(long) == 1:
        return abs(int(long) - int(short)) == 1
    num_changed = sum(a != b for a, b in zip(short, long, strict=True))
    return num_changed == 1 or (num_changed == 2 and sorted(short) == sorted(long))


def loses_place(step: Step) -> bool:
    """A long result starts well, but has a digit too many or too few: `93 * 6659 = 6202427`."""
    ratio = step.result.value / step.value
    return len(digits(step.result.value)) > 3 and min(abs(ratio * 10 - 1), abs(ratio / 10 - 1)) < NEAR / 5


def loses_carry(step: Step) -> bool:
    """In a sum of several numbers: `2814 + 516 + 2792 = 7432`."""
    is_sum = len(operands(step.expression)) > 2 and operations(step.expression)[0].name in ("plus", "minus")
    return is_sum and abs(step.result.value - step.value) < MAX_SUM_ERROR * step.value


def miscarries(step: Step) -> bool:
    """A product of two whole numbers is off by one or two tens: `16 * 6 = 106`."""
    factors, error = operands(step.expression), abs(step.result.value - step.value)
    is_product = [one.name for one in operations(step.expression)] == ["times"] and not any(f.decimals for f in factors)
    return is_product and error in (10, 20) and error < step.value / 2


def is_guessed(step: Step) -> bool:
    """Nobody can do it in their head, and only the magnitude is right: `1.015^24 = 1.1608`."""
    is_hard = len(digits(step.value)) > 5 or (len(operands(step.expression)) > 3 and step.result.decimals > 0)
    return is_hard and len(digits(step.result.value)) > 2 and step.value / 2 < step.result.value < step.value * 2


SLIPS = is_close, has_wrong_digit, loses_place, loses_carry, miscarries, is_guessed


def is_slip(step: Step) -> bool:
    return step.value > 0 and any(fits(step) for fits in SLIPS)
