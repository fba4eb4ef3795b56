"""The operators, functions and constants of programs, with a size check before every computation.

Results have the same value and type as in Python, or the operator raises Stopped. There are no operators on strings,
because formatting and repetition could fill the memory without a loop.

Every function takes the machine, to pay for its work, and then its arguments. Where the arguments do not bound the size
of a result, the size is estimated before anything is computed.
"""

import math
from collections.abc import Callable
from typing import Any

from quorum.programs.machine import MAX_BITS, MAX_ELEMENTS, TOO_LARGE, Machine, Stopped, Value

type Operator = Callable[[Machine, Any, Any], Any]  # operands are checked at run time

_SMALL = 1 << 128  # products of smaller integers need no size check
_NUMBERS = (int, float, bool)
_LISTS = (list, tuple)


def add(machine: Machine, a: Any, b: Any) -> Any:
    if type(a) is float or type(b) is float:
        return a + b
    if type(a) in _LISTS and type(a) is type(b):
        machine.reserve(len(a) + len(b))
        return a + b
    return bounded(integer(a) + integer(b))


def subtract(machine: Machine, a: Any, b: Any) -> Any:
    if type(a) is float or type(b) is float:
        return a - b
    return bounded(integer(a) - integer(b))


def multiply(machine: Machine, a: Any, b: Any) -> Any:
    if type(a) is float or type(b) is float:
        return a * b
    if type(a) in _LISTS:
        return _repeat(machine, a, integer(b))
    if type(b) in _LISTS:
        return _repeat(machine, b, integer(a))
    return multiply_integers(machine, integer(a), integer(b))


def divide(machine: Machine, a: Any, b: Any) -> Any:
    charge_integers(machine, number(a), number(b))
    return a / b


def floor_divide(machine: Machine, a: Any, b: Any) -> Any:
    charge_integers(machine, number(a), number(b))
    return a // b


def modulo(machine: Machine, a: Any, b: Any) -> Any:
    charge_integers(machine, number(a), number(b))
    return a % b


def power(machine: Machine, a: Any, b: Any) -> Any:
    """`a ** b`. The size of an integer power is estimated first. Complex results, as of (-8) ** (1/3), are rejected."""
    if type(number(a)) is float or type(number(b)) is float or b < 0:
        result = a**b
        if type(result) is complex:
            raise Stopped("the power is complex")
        return result
    if -2 < a < 2:
        machine.charge(b.bit_length() >> 5)  # one squaring per bit
        return a**b  # 0, 1 or -1
    # |a| >= 2 ** (bits - 1), so its power has more than (bits - 1) * b bits, and at most bits * b
    if (a.bit_length() - 1) * b >= MAX_BITS:
        raise Stopped("the integer is too large")
    machine.charge(a.bit_length() * b >> 10)
    return bounded(a**b)


def power_modulo(machine: Machine, base: Any, exponent: Any, modulus: Any) -> int:
    """`pow(base, exponent, modulus)`, which costs the cube of the length of its arguments."""
    base, exponent, modulus = integer(base), integer(exponent), integer(modulus)
    num_digits = modulus.bit_length() // 30 + 1
    machine.charge((exponent.bit_length() * num_digits**2 >> 10) + (base.bit_length() >> 8))
    result: int = pow(base, exponent, modulus)
    return result


def shift_left(machine: Machine, a: Any, b: Any) -> int:
    a, b = integer(a), integer(b)
    if a and b > MAX_BITS - a.bit_length():
        raise Stopped("the integer is too large")
    result: int = a << (b if a else min(b, 0))  # 0 << 10**9 is 0, and a negative shift is an error
    return result


def shift_right(machine: Machine, a: Any, b: Any) -> int:
    result: int = integer(a) >> min(integer(b), MAX_BITS + 1)
    return result


def multiply_integers(machine: Machine, a: int, b: int) -> int:
    if -_SMALL < a < _SMALL and -_SMALL < b < _SMALL:
        return a * b
    num_bits = a.bit_length() + b.bit_length()
    if num_bits > MAX_BITS + 1:
        raise Stopped("the integer is too large")
    charge_integers(machine, a, b)
    return bounded(a * b)


def charge_integers(machine: Machine, a: int | float, b: int | float) -> None:
    """Pay for the product, quotient or common divisor of two long integers, which costs the square of their length."""
    if isinstance(a, int) and isinstance(b, int) and not (-_SMALL < a < _SMALL and -_SMALL < b < _SMALL):
        machine.charge(a.bit_length() * b.bit_length() // 900 >> 10)


def number(value: Value) -> int | float:
    """The value, if it is a number."""
    if type(value) not in _NUMBERS:
        raise Stopped("not a number")
    return value  # type: ignore[return-value]


def integer(value: Any) -> Any:
    """The value, if it is an integer or a bool, which Python's operators accept as one."""
    if type(value) is int or type(value) is bool:
        return value
    raise Stopped("not an integer")


def bounded(value: int) -> int:
    """The integer, if it is not too large. For results that are at most a little larger than the operands."""
    if -TOO_LARGE < value < TOO_LARGE:
        return value
    raise Stopped("the integer is too large")


def _repeat(machine: Machine, elements: Any, count: int) -> Any:
    if count > MAX_ELEMENTS:
        count = MAX_ELEMENTS + 1 if elements else 0
    machine.reserve(len(elements) * max(count, 0))
    return elements * count


OPERATORS: dict[str, Operator] = {
    "+": add,
    "-": subtract,
    "*": multiply,
    "/": divide,
    "//": floor_divide,
    "%": modulo,
    "**": power,
    "<<": shift_left,
    ">>": shift_right,
    "&": lambda machine, a, b: integer(a) & integer(b),
    "|": lambda machine, a, b: integer(a) | integer(b),
    "^": lambda machine, a, b: integer(a) ^ integer(b),
}


type Library = Callable[..., Any]

_MAX_FACTORIAL = 600  # 537! already has more than MAX_BITS bits
_MAX_DECIMALS = 1300  # for `round`; no integer or float has more digits
_MAX_RANGE = 2**62


def sequence(value: Any) -> list[Any] | tuple[Any, ...] | range:
    """The value, if it is a list, a tuple or a range."""
    if not isinstance(value, list | tuple | range):
        raise Stopped("not a list")
    return value


def elements(machine: Machine, value: Any) -> list[Any] | tuple[Any, ...] | range:
    """The value, if it has at most MAX_ELEMENTS elements. Pays for going through them."""
    machine.charge(len(sequence(value)) >> 2)
    if len(value) > MAX_ELEMENTS:
        raise Stopped("the range is too long")
    return sequence(value)


def _range(machine: Machine, *arguments: Any) -> range:
    if any(abs(integer(argument)) > _MAX_RANGE for argument in arguments):
        raise Stopped("the range is too long")
    return range(*arguments)


def _round(machine: Machine, value: Any, decimals: Any = None) -> Any:
    if decimals is not None and abs(integer(decimals)) > _MAX_DECIMALS:
        raise Stopped("too many decimals")
    # A float may have a thousand decimal digits, and an integer is divided by a power of ten
    machine.charge(1 + (value.bit_length() >> 9 if decimals is not None and isinstance(value, int) else 0))
    return _bounded(round(number(value), decimals))


def _list(machine: Machine, values: Any) -> list[Any]:
    machine.reserve(len(sequence(values)))
    return list(elements(machine, values))


def _sorted(machine: Machine, values: Any) -> list[Any]:
    copy = _list(machine, values)
    machine.charge(len(copy) * len(copy).bit_length() >> 4)
    return sorted(copy)


def _sum(machine: Machine, values: Any, start: Any = 0) -> Any:
    return _bounded(sum([number(value) for value in elements(machine, values)], number(start)))


def _power(machine: Machine, *arguments: Any) -> Any:
    return power_modulo(machine, *arguments) if len(arguments) == 3 else power(machine, *arguments)


def _factorial(machine: Machine, count: Any) -> int:
    if integer(count) > _MAX_FACTORIAL:
        raise Stopped("the integer is too large")
    machine.charge(abs(count) >> 4)
    return bounded(math.factorial(count))


def _comb(machine: Machine, n: Any, k: Any) -> int:
    # comb(n, k) is comb(n, n - k), and for k <= n / 2 at least (n / k) ** k, which is at least 2 ** k
    fewer = min(integer(k), integer(n) - k)
    if fewer > MAX_BITS or fewer * (n.bit_length() - fewer.bit_length() - 1) > MAX_BITS:
        raise Stopped("the integer is too large")
    machine.charge(max(fewer, 0) >> 1)
    return bounded(math.comb(n, k))


def _perm(machine: Machine, n: Any, k: Any = None) -> int:
    k = integer(n) if k is None else integer(k)
    if k <= integer(n) and (k > _MAX_FACTORIAL or k * ((n - k + 1).bit_length() - 1) > MAX_BITS):
        raise Stopped("the integer is too large")
    machine.charge(max(min(k, n), 0) >> 3)
    return bounded(math.perm(n, k))


def _gcd(machine: Machine, *arguments: Any) -> int:
    divisor = 0
    for argument in arguments:
        machine.charge(min(divisor.bit_length(), integer(argument).bit_length()) >> 7)
        divisor = math.gcd(divisor, argument)
    return divisor


def _lcm(machine: Machine, *arguments: Any) -> int:
    multiple = 1
    for argument in arguments:
        divisor = _gcd(machine, multiple, argument)
        multiple = multiply_integers(machine, multiple, abs(argument) // divisor) if divisor else 0
    return multiple


def _isqrt(machine: Machine, value: Any) -> int:
    charge_integers(machine, integer(value), value)
    return math.isqrt(value)


def _prod(machine: Machine, values: Any) -> Any:
    factors = elements(machine, values)
    machine.charge(len(factors) >> 2)
    result: Any = 1
    for factor in factors:
        result = multiply(machine, result, number(factor))
    return result


def _bounded(value: Any) -> Any:
    return bounded(value) if isinstance(value, int) else value


def _numbers(machine: Machine, arguments: tuple[Any, ...]) -> list[Any]:
    """The numbers that `max` and `min` compare: the elements of a single list, or else the arguments."""
    values = elements(machine, arguments[0]) if len(arguments) == 1 else arguments
    return [number(value) for value in values]


def _of_numbers(function: Callable[..., Any]) -> Library:
    """A function of `math` whose result is not larger than a float or its argument."""
    return lambda machine, *arguments: function(*map(number, arguments))


BUILTINS: dict[str, Library] = {
    "abs": lambda machine, x: abs(number(x)),
    "all": lambda machine, values: all(elements(machine, values)),
    "any": lambda machine, values: any(elements(machine, values)),
    "bool": lambda machine, x: bool(x),
    "divmod": lambda machine, a, b: (floor_divide(machine, a, b), modulo(machine, a, b)),
    "float": lambda machine, x: float(number(x)),
    "int": lambda machine, x: int(number(x)),
    "len": lambda machine, values: len(sequence(values)),
    "list": _list,
    "max": lambda machine, *arguments: max(_numbers(machine, arguments)),
    "min": lambda machine, *arguments: min(_numbers(machine, arguments)),
    "pow": _power,
    "range": _range,
    "round": _round,
    "sorted": _sorted,
    "sum": _sum,
    "tuple": lambda machine, values: tuple(_list(machine, values)),
}

_PLAIN = (
    "acos acosh asin asinh atan atan2 atanh cbrt ceil copysign cos cosh degrees erf erfc exp exp2 expm1 fabs floor fmod"
    " gamma hypot isclose isfinite isinf isnan lgamma log log10 log1p log2 pow radians remainder sin sinh sqrt tan"
    " tanh trunc"
).split()

MATH_FUNCTIONS: dict[str, Library] = {name: _of_numbers(getattr(math, name)) for name in _PLAIN} | {
    "comb": _comb,
    "factorial": _factorial,
    "fsum": lambda machine, values: math.fsum(float(number(value)) for value in elements(machine, values)),
    "gcd": _gcd,
    "isqrt": _isqrt,
    "lcm": _lcm,
    "perm": _perm,
    "prod": _prod,
}

MATH_CONSTANTS: dict[str, float] = {name: getattr(math, name) for name in ("e", "inf", "nan", "pi", "tau")}
