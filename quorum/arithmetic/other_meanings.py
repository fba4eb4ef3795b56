"""Equations that are false as arithmetic, but may mean something else."""

import re
from fractions import Fraction

from quorum.arithmetic.equations import NEAR, Equation, Side
from quorum.arithmetic.expressions import Operation, is_single, operands, operations

REACH = 120  # characters around an equation that can change its meaning

_OTHER_SYSTEM = re.compile(
    r"\b[pb]?mod(?:ulo|ular)?\b|\\equiv|≡|\bbase[- ]\$?(?:\d|two|eight)|\b(?:binary|octal|hexadecimal|xor)\b"
    r"|\b(?:units?|ones|last) digit|\boperat(?:ion|or)\b.{0,40}\bdefined"
    r"|\bdefine.{0,40}(?:\boperat|[a-z] ?\* ?[a-z]\b)",
    re.IGNORECASE,
)
_TESTED = re.compile(r"\b(?:whether|(?:check|see|test|verify) if|suppose|claims?|wrote|mistakenly)\b[^.\n]*\Z", re.I)
_REFUTED = re.compile(
    r"\W{0,3}\?|[^.=]*?(?:\.[^.=]*?)?(?:\b(?:not (?:true|hold|satisf|possible|correct|equal|valid|work|a solution)"
    r"|false|incorrect|wrong|impossible|contradict|absurd)|n't (?:hold|work|true|match)|[✗❌])",
    re.IGNORECASE,
)
_REMAINDER = re.compile(r"remainder|left over|\bR ?\d|\brest\b|余", re.IGNORECASE)
_DASH_OR_SHARE = re.compile(r"[-–] |\d+/\d+ of [a-z]")  # Ann - 3 * 4 = 12; 3/5 of the hats = 30
_CARRY = re.compile(r"\b(?:carry|carried|borrow)(?: the)? \d(?![.,]?\d)", re.IGNORECASE)  # a column of a long sum
_CLOCK = re.compile(r"\d ?[ap]\.?m\b|o'clock", re.IGNORECASE)
_DIMENSIONS = [
    set(units.split())
    for units in (
        "second sec minute min hour hr day week month year",
        "mm cm m km millimeter centimeter meter metre kilometer inch inche foot feet ft yard mile",
        "mg g kg milligram gram kilogram ounce oz pound lb ton",
        "ml l milliliter liter litre ounce cup pint quart gallon",
        "cent pennie nickel dime quarter dollar euro",
        "kb mb gb tb",
    )
]
_FACTORS = {Fraction(n) ** sign for n in (12, 16, 24, 60, 100, 1000, 3600) for sign in (1, -1)}


def has_other_arithmetic(text: str) -> bool:
    """Whether a text calculates with remainders, in another base, or with operators of its own."""
    return _OTHER_SYSTEM.search(text) is not None


def may_mean_otherwise(equation: Equation, text: str, problem: str) -> bool:
    left, right, start, end = equation.left, equation.right, equation.start, equation.end
    if not (left.is_whole and right.is_whole) or is_single(left.expression):  # `25 = 5 * 4` tests or converts a value
        return True
    after, names = text[end : end + REACH], {operation.name for operation in operations(left.expression)}
    rest_of_line = after.partition("\n")[0]
    return bool(
        _TESTED.search(text[max(0, start - REACH) : start])
        or _REFUTED.match(after)
        or ("over" in names and _REMAINDER.search(rest_of_line))
        or _CARRY.search(rest_of_line)
        or _CLOCK.search(text, start, end + 10)
        or text[end - 1] == "!"
        or _DASH_OR_SHARE.match(text, start, end)
        or "".join(text[start:end].split()) in "".join(problem.split())
        or any(map(_adds_percent, operations(left.expression)))
        or _converts(left, right)
        or _has_other_unit(left, right)
    )


def _has_other_unit(left: Side, right: Side) -> bool:
    """Whether words may explain a large error, or the sides differ by a power of ten."""
    if not left.value or abs((ratio := right.value / left.value) - 1) < 2 * NEAR:
        return False
    is_scaled = any(abs(ratio / Fraction(10) ** power - 1) < NEAR / 10 for power in range(-12, 13) if abs(power) > 1)
    return is_scaled or any(token.kind == "word" for token in left.tokens)


def is_loose(equation: Equation, text: str) -> bool:
    """Whether a right side that is a new expression need not equal the left: `2 + 3 + 4 = 2 + 3 = 5, 5 + 4 = 9`."""
    sides = equation.left, equation.right
    left, right = ([numeral.value for numeral in operands(side.expression)] for side in sides)
    has_words = any(token.kind == "word" for side in sides for token in side.tokens)
    return (
        left[: len(right)] == right
        or has_words
        or equation.is_approximate
        or "\n" in text[equation.start : equation.end]
    )


def _adds_percent(operation: Operation) -> bool:
    """`80 + 25% = 100` is how shops write it."""
    kinds = {isinstance(operand, Operation) and operand.name == "percent" for operand in operation.operands}
    return operation.name in ("plus", "minus") and len(kinds) == 2


def _converts(left: Side, right: Side) -> bool:
    """Whether two units of one kind meet without a rate, or the sides differ by a factor between units."""
    written = " ".join(token.text for token in (*left.tokens, *right.tokens)).lower()
    words = {word.removesuffix("s") for word in re.findall(r"[a-z]+", written)}
    divisors = {word.removesuffix("s") for word in re.findall(r"(?:/|\bper|\ban?) ?\b([a-z]+)", written)}
    if any(len(units & words - divisors) > 1 for units in _DIMENSIONS):
        return True
    return any(units & words for units in _DIMENSIONS) and right.value != 0 and left.value / right.value in _FACTORS
