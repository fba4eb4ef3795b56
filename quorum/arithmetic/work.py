"""The precision of calculations, and a limit on their work that is the same on every machine."""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from decimal import Context, Decimal, localcontext

MAX_WORK = 11_000  # a unit is about one token or one operation

_WORKING, _SETTLED = Context(prec=100, Emax=80, Emin=-200), Context(prec=85, Emin=0)
_remaining = ContextVar[int]("remaining")


class TooMuchWork(Exception):
    """The text has more calculations than can be checked quickly."""


@contextmanager
def calculating() -> Iterator[None]:
    _remaining.set(MAX_WORK)
    with localcontext(_WORKING):
        yield


def spend(work: int) -> None:
    if (remaining := _remaining.get() - work) < 0:
        raise TooMuchWork
    _remaining.set(remaining)


def settled(value: Decimal) -> Decimal:
    """Without its guard digits, so that 1 / 3 * 3 is exactly 1."""
    return _SETTLED.plus(value)
