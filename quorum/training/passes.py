"""Splitting a step into forward passes that fit into memory, have little padding and keep every GPU busy.

A unit is what must stay in one pass, given as the lengths of its rows: a solution, a pair of them, or a problem.
"""

from bisect import bisect_left
from collections.abc import Sequence
from dataclasses import dataclass

Units = Sequence[Sequence[int]]

ENOUGH_REAL = 0.95  # share of tokens that are not padding, above which more passes are not worth their time
MIN_SAVING = 0.01  # share of the computed tokens that another pass per process must save


@dataclass(frozen=True, slots=True)
class Pass:
    """One forward and backward pass.

    Attributes:
        units: their indices.
        num_rows, width: the shape of its input.
    """

    units: tuple[int, ...]
    num_rows: int
    width: int

    @property
    def size(self) -> int:
        """Number of tokens, padding included."""
        return self.num_rows * self.width


def split_step(units: Units, *, tokens: int, num_ranks: int) -> list[Pass]:
    """The passes of a step, the largest first. If there are enough units, every process gets equally many.

    Args:
        tokens: limit for a pass, padding included. A larger unit gets a pass to itself.
    """
    shapes = sorted((Pass((i,), len(rows), max(rows)) for i, rows in enumerate(units)), key=lambda unit: -unit.width)
    num_real = sum(map(sum, units))
    count = -(-len(_cut(shapes, tokens)) // num_ranks) * num_ranks
    passes = _balanced(shapes, count, tokens)
    while num_real < ENOUGH_REAL * num_computed(passes):
        count += num_ranks
        more = _balanced(shapes, count, tokens)
        if len(more) < count or num_computed(more) > (1 - MIN_SAVING) * num_computed(passes):
            break
        passes = more
    return sorted(passes, key=lambda each: -each.size)


def num_computed(passes: Sequence[Pass]) -> int:
    """Number of tokens in some passes, padding included."""
    return sum(each.size for each in passes)


def _cut(shapes: Sequence[Pass], tokens: int) -> list[list[Pass]]:
    """Cut units, which are sorted by falling width, into as few passes as possible."""
    parts: list[list[Pass]] = []
    num_rows = 0
    for unit in shapes:
        num_rows += unit.num_rows
        if not parts or num_rows * parts[-1][0].width > tokens:
            parts.append([])
            num_rows = unit.num_rows
        parts[-1].append(unit)
    return parts


def _balanced(shapes: Sequence[Pass], count: int, tokens: int) -> list[Pass]:
    """`count` passes, or one per unit, of which the largest is as small as possible."""
    limit = bisect_left(range(tokens), True, key=lambda limit: len(_cut(shapes, limit)) <= count)
    parts = _cut(shapes, limit)
    while len(parts) < min(count, len(shapes)):
        i = max((i for i, part in enumerate(parts) if len(part) > 1), key=lambda i: _joined(parts[i]).size)
        half = len(parts[i]) // 2
        parts[i : i + 1] = [parts[i][:half], parts[i][half:]]
    return [_joined(part) for part in parts]


def _joined(part: Sequence[Pass]) -> Pass:
    return Pass(tuple(unit.units[0] for unit in part), sum(unit.num_rows for unit in part), part[0].width)
