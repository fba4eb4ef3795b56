"""What a calculation gives if it was only written carelessly. Floats suffice: these values never enter a text."""

import math
import operator
from collections.abc import Callable, Iterator

from quorum.arithmetic.expressions import Expression, Operation
from quorum.arithmetic.work import spend

MAX_REGROUPED = 6  # parts of an expression

_SIGNS: dict[str, Callable[[float, float], float]] = {
    "plus": operator.add, "minus": operator.sub, "times": operator.mul, "over": operator.truediv, "power": math.pow,
}  # fmt: skip
_SUBUNITS = [factor**sign for factor in (12, 60, 100, 1000) for sign in (1, -1)]


def _combined(name: str, lefts: list[float], rights: list[float]) -> list[float]:
    spend(1 + len(lefts) * len(rights) // 8)
    found = []
    for left in lefts:
        for right in rights:
            try:
                found.append(_SIGNS[name](left, right))
            except ArithmeticError, ValueError:
                continue
    return found


def with_other_brackets(expression: Expression) -> list[float]:
    parts, signs, queue = [expression], list[str](), [expression]
    for part in queue:  # outer operations first
        if isinstance(part, Operation) and part.name in _SIGNS and len(parts) < MAX_REGROUPED:
            place = parts.index(part)
            parts[place : place + 1] = part.operands
            signs.insert(place, part.name)
            queue += part.operands
    values = {(i, i): [float(part.value)] for i, part in enumerate(parts)}
    for last in range(len(parts)):
        for first in reversed(range(last)):
            splits = (_combined(signs[i], values[first, i], values[i + 1, last]) for i in range(first, last))
            values[first, last] = list(set[float]().union(*splits))
    return values[0, len(signs)]


def with_one_change(expression: Expression) -> Iterator[float]:
    """With another sign or base, without a part, or with a term in percent or in another unit."""
    if not isinstance(expression, Operation):
        return
    name, parts, value = expression
    if name == "log":
        yield from (float(value) / math.log10(base) for base in (math.e, 2))
    if name == "negative":
        yield from (-other for other in (float(value), *with_one_change(parts[0])))
    if name in _SIGNS:
        a, b = float(parts[0].value), float(parts[1].value)
        yield from (a, b, a + b, a - b, b - a, a * b, *((a / b, b / a) if a and b else ()))
        lefts, rights = list(with_one_change(parts[0])), list(with_one_change(parts[1]))
        if name in ("plus", "minus"):
            lefts += [a * factor for factor in _SUBUNITS]
            rights += [b * factor for factor in (a, a / 100, *_SUBUNITS)]
        yield from _combined(name, lefts, [b]) + _combined(name, [a], rights)
