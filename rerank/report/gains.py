"""A result or a paired gain with its 95% interval, for a cell of a table."""

from quorum.reranking.display.numbers import percent, points
from quorum.reranking.estimators.intervals import compare, interval
from quorum.types import FloatArray


def accuracy(values: FloatArray) -> str:
    """`69.5 (67.0 to 71.9)`: the mean over problems in percent."""
    found = interval(values)
    return f"{percent(float(values.mean()))} ({percent(found.low)} to {percent(found.high)})"


def gain(values: FloatArray, others: FloatArray) -> str:
    """`+3.2 (+0.3 to +6.0)`: the difference of two results in points."""
    found = compare(values, others)
    return f"{points(found.difference)} ({points(found.low)} to {points(found.high)})"
