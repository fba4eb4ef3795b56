"""Arithmetic and functions: exact for rationals of limited size, with certified error bounds for other numbers.

A ball (a value with an error bound) is rounded to KEY_BITS bits, about 60 significant digits, once it is accurate
enough that the rounding is certain. Large values keep more bits, so that e^1000 + 1 differs from e^1000. If a ball
contains a simple fraction and is too accurate for a chance match, its value is that fraction: sqrt(2) * sqrt(8) is 4.
"""

import hashlib
import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import lru_cache
from threading import RLock

from flint import acb, arb, ctx, fmpq, fmpz

from quorum.answers.policy import Inaccurate, TooLarge, Unevaluable

MAX_BITS = 400_000
MAX_SUM_BITS = 60_000  # of two fractions: a common denominator costs more than a product

Value = fmpq | acb


def _bits(value: fmpq) -> int:
    return int(value.p.bit_length() + value.q.bit_length())


def ball(value: Value) -> acb:
    return value if isinstance(value, acb) else acb(arb(value))


def add(left: Value, right: Value) -> Value:
    if isinstance(left, fmpq) and isinstance(right, fmpq):
        if left.q != 1 and right.q != 1 and _bits(left) + _bits(right) > MAX_SUM_BITS:
            raise TooLarge("too large")
        return left + right
    return ball(left) + ball(right)


def subtract(left: Value, right: Value) -> Value:
    return add(left, -right)


def multiply(left: Value, right: Value) -> Value:
    if isinstance(left, fmpq) and isinstance(right, fmpq):
        if _bits(left) + _bits(right) > MAX_BITS:
            raise TooLarge("too large")
        return left * right
    return ball(left) * ball(right)


def divide(left: Value, right: Value) -> Value:
    if isinstance(right, fmpq):
        if right == 0:
            raise Unevaluable("division by zero")
        return multiply(left, 1 / right)
    return ball(left) / right


def power(base: Value, exponent: Value) -> Value:
    """`base ** exponent`; 0^0 is undefined."""
    if isinstance(exponent, fmpq):
        if exponent.q == 1 and isinstance(base, fmpq):
            return _integer_power(base, exponent.p)
        if base == 0 and exponent > 0:
            return fmpq(0)
        if exponent.q != 1 and exponent.q < 10_000 and exponent.p.bit_length() < 32:
            return _rational_power(base, exponent)
        if isinstance(base, acb) and exponent.q == 1:
            return base ** acb(arb(exponent.p))
    if base == 0:
        raise Unevaluable("a power of zero")
    return ball(base) ** ball(exponent)


def _integer_power(base: fmpq, exponent: fmpz) -> Value:
    if base == 0 and exponent <= 0:
        raise Unevaluable("a power of zero")
    if base in (0, 1, -1):
        return base ** int(exponent % 2 + 2)
    size = max(base.p.bit_length(), base.q.bit_length())
    if exponent.bit_length() > 24 or size * abs(int(exponent)) > MAX_BITS:
        raise TooLarge("too large")
    return base ** int(exponent)


def _rational_power(base: Value, exponent: fmpq) -> Value:
    root, degree = int(exponent.q), int(exponent.p)
    if isinstance(base, fmpq):
        exact = _exact_root(base, root)
        if exact is not None:
            return _integer_power(exact, fmpz(degree))
    inexact = ball(base)
    if root % 2 and inexact.imag == 0 and inexact.real < 0:
        magnitude = acb((-inexact).real.root(root)) ** degree
        return -magnitude if degree % 2 else magnitude
    if inexact.imag == 0 and inexact.real > 0:
        return acb(inexact.real.root(root)) ** degree
    return inexact ** acb(arb(exponent))


@lru_cache(maxsize=4096)
def _exact_root(base: fmpq, root: int) -> fmpq | None:
    if base < 0:
        if root % 2 == 0:
            return None
        exact = _exact_root(-base, root)
        return None if exact is None else -exact
    numerator, denominator = base.p.root(root), base.q.root(root)
    return fmpq(numerator, denominator) if numerator**root == base.p and denominator**root == base.q else None


def _real(value: Value) -> arb:
    complex_ball = ball(value)
    if complex_ball.imag != 0:
        raise Unevaluable("not real")
    return complex_ball.real


def _integer(value: Value) -> int:
    if not isinstance(value, fmpq) or value.q != 1 or value.p.bit_length() > 64:
        raise Unevaluable("not an integer")
    return int(value.p)


def _logarithm(value: Value, base: Value | None = None) -> acb:
    if value == 0:
        raise Unevaluable("logarithm of zero")
    logarithm = ball(value).log()
    return logarithm if base is None else logarithm / ball(base).log()


def _absolute(value: Value) -> Value:
    if isinstance(value, fmpq):
        return abs(value)
    return acb(abs(value))


def _floor(value: Value) -> Value:
    if isinstance(value, fmpq):
        return fmpq(value.p // value.q)
    exact = _real(value).floor().unique_fmpz()
    if exact is None and ctx.prec >= PRECISIONS[1] and _real(value).rad() < arb(2) ** (-ctx.prec // 2):
        exact = _real(value).unique_fmpz()  # log_2(8) is 3, as far as any precision can tell
    if exact is None:
        raise Inaccurate("floor at a jump")
    return fmpq(exact)


def _factorial(value: Value) -> Value:
    if isinstance(value, fmpq) and value.q == 1 and 0 <= value <= 5_000:
        return fmpq(fmpz.fac_ui(value.p))
    if isinstance(value, fmpq) and value.q == 1:
        raise TooLarge("too large")
    return (ball(value) + 1).gamma()


def _binomial(upper: Value, lower: Value) -> Value:
    if isinstance(upper, fmpq) and isinstance(lower, fmpq) and upper.q == lower.q == 1:
        n, k = _integer(upper), _integer(lower)
        if n < 0:
            raise Unevaluable("negative binomial")
        if not 0 <= k <= n:
            return fmpq(0)
        if min(k, n - k) * n.bit_length() > MAX_SUM_BITS:
            raise TooLarge("too large")
        return fmpq(fmpz.bin_uiui(n, k))
    if isinstance(lower, fmpq) and lower.q == 1 and 0 <= lower <= 100:
        falling: Value = fmpq(1)
        for step in range(int(lower.p)):
            falling = multiply(falling, subtract(upper, fmpq(step)))
        return divide(falling, fmpq(fmpz.fac_ui(lower.p)))
    n_ball, k_ball = ball(upper), ball(lower)
    return (n_ball + 1).gamma() * (k_ball + 1).rgamma() * (n_ball - k_ball + 1).rgamma()


def _extreme(values: tuple[Value, ...], sign: int) -> Value:
    best = values[0]
    for value in values[1:]:
        difference = _real(subtract(value, best)) * sign
        if difference > 0:
            best = value
        elif not difference <= 0:
            raise Unevaluable("too close to order")
    return best


def _gcd(*values: Value) -> Value:
    result = fmpz(0)
    for value in values:
        result = result.gcd(fmpz(_integer(value)))
    return fmpq(result)


def _lcm(*values: Value) -> Value:
    result = fmpz(1)
    for value in values:
        result = result.lcm(fmpz(_integer(value)))
    return fmpq(result)


def _method(name: str) -> Callable[[Value], Value]:
    """The method of a ball with this name, as a function."""
    return lambda x: getattr(ball(x), name)()


ANGLES = frozenset("sin cos tan cot sec csc".split())
_METHODS = "sin cos tan cot sec csc asin acos atan sinh cosh tanh coth asinh acosh atanh".split()
FUNCTIONS: dict[str, Callable[..., Value]] = {name: _method(name) for name in _METHODS} | {
    "sqrt": lambda x: power(x, fmpq(1, 2)),
    "cbrt": lambda x: power(x, fmpq(1, 3)),
    "root": lambda x, degree: power(x, divide(fmpq(1), degree)),
    "acot": lambda x: acb.pi() / 2 - ball(x).atan(),
    "asec": lambda x: (1 / ball(x)).acos(),
    "acsc": lambda x: (1 / ball(x)).asin(),
    "ln": _logarithm,
    "log": _logarithm,
    "lg": lambda x: _logarithm(x, fmpq(10)),
    "exp": lambda x: fmpq(1) if x == 0 else ball(x).exp(),
    "abs": _absolute,
    "floor": _floor,
    "ceil": lambda x: -_floor(-x),
    "factorial": _factorial,
    "binom": _binomial,
    "gcd": _gcd,
    "lcm": _lcm,
    "max": lambda *x: _extreme(x, 1),
    "min": lambda *x: _extreme(x, -1),
    "sgn": lambda x: acb(_real(x).sgn()),
}


KEY_BITS = 200
SPARE_BITS = 160
MAX_HEIGHT = 192  # bits of numerator and denominator together
PRECISIONS = (512, 2_048, 8_192)  # bits; tried in turn
MAX_EXPONENT_BITS = 7_000

# python-flint has one global precision. The locks are by process, because a fork copies a lock that another thread
# holds, and nothing would release the copy.
_LOCKS: dict[int, RLock] = {}


@contextmanager
def precision(bits: int) -> Iterator[None]:
    """Set the working precision in bits."""
    with _LOCKS.setdefault(os.getpid(), RLock()):
        before, ctx.prec = ctx.prec, bits
        try:
            yield
        finally:
            ctx.prec = before


def certified(compute: Callable[[], str]) -> str:
    """Run `compute` at increasing precision until the result is certified."""
    for bits in PRECISIONS:
        with precision(bits):
            try:
                return compute()
            except Inaccurate:
                continue
    raise TooLarge("no working precision certifies the value")


def ball_key(value: fmpq | acb) -> str:
    """The canonical string of a number: `3/4`, or `0x1a2bp-199` for an irrational one. Complex numbers have two parts.

    Raises:
        Inaccurate: a higher working precision is needed.
        TooLarge: the number is infinite or too large to write down.
    """
    if isinstance(value, fmpq):
        return _shortened(str(value))
    return _complex_key(value, as_fraction=True)


def point_key(value: fmpq | acb, *, all_digits: bool = True) -> str:
    """The canonical string of a function's value at a point. Like `ball_key`, but never recognizes fractions.

    Args:
        all_digits: keep every digit before the decimal point of a large value, which takes a higher precision.
    """
    return _complex_key(ball(value), as_fraction=False, all_digits=all_digits)


def _complex_key(value: acb, *, as_fraction: bool, all_digits: bool = True) -> str:
    if not value.is_finite():
        raise TooLarge("not finite")
    real = _real_key(value.real, as_fraction=as_fraction, all_digits=all_digits)
    if value.imag == 0:
        return real
    imaginary = _real_key(value.imag, as_fraction=as_fraction, all_digits=all_digits)
    return real if imaginary == "0" else f"{real}+{imaginary}i"


def _real_key(value: arb, *, as_fraction: bool, all_digits: bool) -> str:
    if value == 0:
        return "0"
    if value.contains(0):
        if ctx.prec < PRECISIONS[1]:
            raise Inaccurate
        if value.rad() < arb(2) ** (-ctx.prec // 2):
            return "0"
        raise Inaccurate
    mantissa, exponent = value.mid().man_exp()
    top = int(exponent) + mantissa.bit_length()
    if top > MAX_EXPONENT_BITS:
        raise TooLarge("too large")
    bits = KEY_BITS + max(0, top) * all_digits
    if value.rel_accuracy_bits() < bits + SPARE_BITS and not value.is_exact():
        raise Inaccurate
    if as_fraction:
        fraction = _small_fraction(mantissa, int(exponent), min(value.rel_accuracy_bits(), ctx.prec))
        if fraction is not None:
            return str(fraction)
    return _shortened(_rounded(int(mantissa), int(exponent), bits))


def _rounded(mantissa: int, exponent: int, bits: int) -> str:
    """`mantissa * 2**exponent` rounded to `bits` bits, in hexadecimal without trailing zero bits."""
    shift = max(mantissa.bit_length() - bits, 0)
    size = (abs(mantissa) + (1 << shift >> 1)) >> shift
    zeros = (size & -size).bit_length() - 1
    return f"{'-' if mantissa < 0 else ''}0x{size >> zeros:x}p{exponent + shift + zeros}"


def _shortened(key: str) -> str:
    """Replace a long key by its hash, to save memory."""
    return key if len(key) <= 400 else "sha256:" + hashlib.sha256(key.encode()).hexdigest()


def _small_fraction(mantissa: fmpz, exponent: int, accuracy: int) -> fmpq | None:
    """The fraction of at most MAX_HEIGHT bits that matches all `accuracy` bits of a number; None if there is none.

    It is the convergent of the continued fraction that comes before a huge partial quotient.
    """
    if exponent >= 0:
        return fmpq(mantissa << exponent)
    if exponent < -4 * PRECISIONS[-1]:
        return None
    spare = max(int(mantissa.bit_length()) - MAX_HEIGHT - 96, 0)
    p, q = abs(int(mantissa)) >> spare, 1
    p, q = (p << (exponent + spare), q) if exponent + spare >= 0 else (p, 1 << -(exponent + spare))
    numerator, denominator, last_numerator, last_denominator = 1, 0, 0, 1
    while q:
        quotient, remainder = divmod(p, q)
        if denominator and quotient >> 64:
            break
        numerator, last_numerator = quotient * numerator + last_numerator, numerator
        denominator, last_denominator = quotient * denominator + last_denominator, denominator
        if numerator * denominator >> MAX_HEIGHT:
            return None
        p, q = q, remainder
    difference = abs(fmpz(numerator) * (fmpz(1) << -exponent) - fmpz(denominator) * abs(mantissa))
    if difference << (accuracy - 16) > fmpz(denominator) * abs(mantissa):
        return None
    return fmpq(-numerator if mantissa < 0 else numerator, denominator)


def round_significant(value: fmpq | acb, digits: int) -> fmpq | acb:
    """Round a real number to significant digits, halves away from zero. Complex numbers are returned unchanged."""
    if isinstance(value, acb):
        if value.imag != 0:
            return value
        mantissa, exponent = value.real.mid().man_exp()
        value = fmpq(mantissa) * fmpq(2) ** int(exponent)
    if value == 0:
        return value
    size = abs(value)
    places = digits - len(str(size.p // size.q)) if size >= 1 else digits + len(str(size.q // size.p)) - 1
    scaled = size * fmpq(10) ** places
    if scaled < fmpz(10) ** (digits - 1):
        places, scaled = places + 1, scaled * 10
    rounded = fmpq((scaled + fmpq(1, 2)).floor()) / fmpq(10) ** places
    return -rounded if value < 0 else rounded
