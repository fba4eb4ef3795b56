"""Read numbers as people and programs write them: digits, other bases, words, printed floats."""

import re
from collections.abc import Callable
from functools import partial

from flint import acb, arb, fmpq, fmpz, fmpz_mat

from quorum.answers.parsing.exact import precision, round_significant
from quorum.answers.parsing.nodes import Number
from quorum.answers.patterns import regex
from quorum.answers.policy import ParseError, TooLarge

MAX_EXPONENT = 20_000


def decimal(literal: str) -> Number:
    """Read `12`, `-1.50`, `.5` or `3.54e-07` exactly, with any number of digits.

    Raises:
        TooLarge: the exponent is beyond MAX_EXPONENT.
    """
    literal, sign = literal.lstrip("-"), -1 if literal.startswith("-") else 1
    mantissa, _, exponent = literal.lower().partition("e")
    whole, _, fraction = mantissa.partition(".")
    power = int(exponent or 0) - len(fraction) if len(exponent) < 8 else MAX_EXPONENT + 1
    if abs(power) > MAX_EXPONENT + len(fraction):
        raise TooLarge("exponent too large")
    digits = sign * fmpz((whole + fraction) or "0")
    if power >= 0:
        return Number(fmpq(digits * fmpz(10) ** power))
    significant = len((whole + fraction).strip("0")) if "." in literal or exponent else 0
    return Number(fmpq(digits, fmpz(10) ** -power), significant)


def repeating(literal: str, repetend: str) -> Number:
    """Read a repeating decimal: `0.1` with repetend `6` is 0.1666..."""
    if not repetend.isdigit() or len(repetend) > 200:
        raise ParseError("not a repeating decimal")
    fixed = decimal(literal if not literal.endswith(".") else literal[:-1])
    places = len(literal.partition(".")[2])
    cycle = fmpz(10) ** len(repetend) - 1
    return Number(fixed.value + fmpq(fmpz(repetend), cycle * fmpz(10) ** places))


def ellipsis(literal: str) -> Number:
    """Read `0.333...` or `0.1666...`: the digits before the dots repeat.

    A single digit must appear three times, a longer cycle twice. The last cycle may be incomplete.

    Raises:
        ParseError: no digits repeat, as in `3.14159...`.
    """
    whole, _, fraction = literal.partition(".")
    for start in range(min(len(fraction), 12)):
        tail = fraction[start:]
        for length in range(1, len(tail) // 2 + 1):
            cycle = tail[:length]
            if len(tail) >= (3 if length == 1 else 2 * length) and all(
                c == cycle[i % length] for i, c in enumerate(tail)
            ):
                return repeating(f"{whole or '0'}.{fraction[:start]}", cycle)
    raise ParseError("no repeating digits before the dots")


def based(literal: str, base: int) -> Number:
    """Read a number in another base: `1011_2` is 11 and `0.11_2` is 0.75.

    Raises:
        ParseError: a digit is too large for the base, or the base is not between 2 and 36.
    """
    digits, _, fraction = literal.partition(".")
    if not 2 <= base <= 36 or not (digits + fraction).isalnum() or len(literal) > 2_000:
        raise ParseError("not a number in that base")
    try:
        return Number(fmpq(int(digits + fraction, base), fmpz(base) ** len(fraction)))
    except ValueError as error:
        raise ParseError("a digit is too large for the base") from error


_ONES = "zero one two three four five six seven eight nine ten eleven twelve thirteen fourteen fifteen sixteen".split()
_ONES += "seventeen eighteen nineteen".split()
_TENS = "twenty thirty forty fifty sixty seventy eighty ninety".split()
_SMALL = {word: value for value, word in enumerate(_ONES)} | {word: 10 * n for n, word in enumerate(_TENS, start=2)}
_SCALES = {"thousand": 10**3, "million": 10**6, "billion": 10**9, "trillion": 10**12}
_PARTS = dict(zip("half third quarter fourth fifth sixth eighth tenth".split(), (2, 3, 4, 4, 5, 6, 8, 10), strict=True))
_PARTS |= {f"{part}s": value for part, value in _PARTS.items()} | {"halves": 2}
_AFTER_ARTICLE = frozenset((*_PARTS, "dozen", "hundred", *_SCALES))
_NOT_UNITS = frozenset((*_SMALL, "hundred", *_SCALES, "and"))
_UNIT = regex(r"(?P<number>.+) (?P<unit>[a-z]{3,20})", re.IGNORECASE)
_LONGEST = 100  # characters


def in_digits(text: str) -> str:
    """Write a number in words with digits: `Twenty-one apples` becomes `21 apples`. Other text stays as it is.

    `half` is 1/2, `a dozen` is 12 and `two and a half` is 5/2, but `a` and `third` alone are no numbers.

    A single word may follow the number, so `one of the two sides` and `two or three` are not numbers.
    """
    if len(text) > _LONGEST or not text[:1].isalpha():
        return text
    if (number := _number(text)) is not None:
        return number
    counted = _UNIT.fullmatch(text)
    if counted is None or counted["unit"].casefold() in _NOT_UNITS or (number := _number(counted["number"])) is None:
        return text
    return f"{number} {counted['unit']}"


def _with_half(words: list[str]) -> str | None:
    """Read `half`, `half an` (hour), `half a dozen` and `two and a half`."""
    if words in (["half"], ["half", "a"], ["half", "an"], ["a", "half"]):
        return "1/2"
    if len(words) == 3 and words[:2] == ["half", "a"] and words[2] in _AFTER_ARTICLE:
        return f"1/2 {words[2]}"
    if len(words) > 3 and words[-3:-1] == ["and", "a"] and words[-1] in _PARTS:
        whole, part = _integer(words[:-3]), _PARTS[words[-1]]
        return None if whole is None else f"{whole * part + 1}/{part}"
    return None


def _number(text: str) -> str | None:
    words = re.split(r"[ -]", text.casefold())
    sign = "-" if words[0] in ("minus", "negative") else ""
    words = words[bool(sign) :]
    if not words:
        return None
    if half := _with_half(words):
        return sign + half
    if words[0] == "a" and len(words) > 1 and words[1] in _AFTER_ARTICLE:
        words = ["one", *words[1:]]
    if words[-1] == "dozen":
        number = _integer(words[:-1] or ["one"])
        return None if number is None else f"{sign}{12 * number}"
    part = _PARTS.get(words[-1]) if len(words) > 1 else None
    value = _integer(words[:-1] if part else words)
    if value is None:
        return None
    return f"{sign}{value}/{part}" if part else f"{sign}{value}"


def _integer(words: list[str]) -> int | None:
    """The value of `two hundred and five`; None if the words are no number, as in `five six`."""
    total = group = 0
    smallest_scale = 10**15
    for word in words:
        if word in _SMALL:
            value, free = _SMALL[word], 10 if group % 100 >= 20 and group % 10 == 0 else 100 if group % 100 == 0 else 0
            if value >= free:
                return None
            group += value
        elif word == "hundred" and 0 < group < 100:
            group *= 100
        elif word in _SCALES and group and _SCALES[word] < smallest_scale:
            smallest_scale = _SCALES[word]
            total, group = total + group * smallest_scale, 0
        elif word != "and" or total + group == 0:
            return None
    return total + group if words and words[-1] != "and" else None


MAX_CHANCE = 10**6  # at most one decimal in this many may match a form by chance; about ten forms are tried


def unrounded(value: fmpq, digits: int) -> fmpq | Callable[[], acb] | None:
    """Find the simple exact value that a decimal with `digits` significant digits was rounded from.

    0.0833333333333333 is 1/12, 0.30000000000000004 is 3/10 and 4.123105625617661 is sqrt(17). A fraction needs at least
    12 digits and an irrational number 15, and the value must be so simple that fewer than one decimal in 10^5 matches
    one by chance. Shorter decimals, such as 33.3 or 0.8660254, are taken literally. The rounding errors of a float
    are removed: 701306776.8820001 is 701306776.882. A whole number has none: 2499999999999999.0 stays.

    Returns:
        A fraction, a function that computes the irrational number at the working precision, or None.
    """
    if digits < 12 or value.q == 1:
        return None
    last_place = fmpq(1) / fmpz(10) ** _decimal_places(value)
    # Allowed error: one unit in the last place if cut or rounded, more if printed from a float, else half a unit
    tolerance = last_place if digits < 16 else 10 * last_place if digits <= 17 else last_place / 2
    simple = _fraction_near(value, tolerance)
    if simple is not None or digits < 15:
        return simple
    for inverse, image in _irrational_forms(value):
        argument = _fraction_near(image, abs(image) / fmpz(10) ** 14)
        if argument is not None and _agrees(inverse, argument, value, tolerance):
            return lambda inverse=inverse, argument=argument: inverse(argument)  # type: ignore[misc]
    return _quadratic(value, tolerance) or (_without_rounding_errors(value) if digits in (16, 17) else None)


def _without_rounding_errors(value: fmpq) -> fmpq | None:
    """The decimal with 12 digits that differs from a float by at most two of its steps."""
    short = round_significant(value, 12)
    return short if isinstance(short, fmpq) and abs(short - value) <= abs(value) / 2**51 else None


def _decimal_places(value: fmpq) -> int:
    """The number of decimal places of a terminating decimal."""
    twos = fives = 0
    rest = value.q
    while rest % 2 == 0:
        rest, twos = rest // 2, twos + 1
    while rest % 5 == 0:
        rest, fives = rest // 5, fives + 1
    return max(twos, fives)


def _fraction_near(value: fmpq, tolerance: fmpq) -> fmpq | None:
    """The first convergent within `tolerance`, unless its denominator is so large that the match may be chance."""
    sign = -1 if value < 0 else 1
    p, q = abs(value.p), value.q
    before, here = (fmpz(0), fmpz(1)), (fmpz(1), fmpz(0))
    while q != 0:
        quotient, remainder = divmod(p, q)
        before, here = here, (quotient * here[0] + before[0], quotient * here[1] + before[1])
        if tolerance * here[1] * here[1] * MAX_CHANCE > 1:
            return None
        candidate = fmpq(here[0], here[1])
        if abs(candidate - abs(value)) <= tolerance:
            return sign * candidate
        p, q = q, remainder
    return None


def _irrational_forms(value: fmpq) -> list[tuple[Callable[[fmpq], acb], fmpq]]:
    """Possible forms (roots, multiples of pi and e, exponentials, logarithms), each with the fraction it needs."""
    sign = -1 if value < 0 else 1
    with precision(160):
        ball, pi = arb(value), arb.pi()
        forms: list[tuple[Callable[[fmpq], acb], fmpq]] = [
            (lambda x: sign * acb(arb(x)).sqrt(), value * value),
            (lambda x: sign * acb(arb(x).root(3)), abs(value * value * value)),
            (lambda x: acb.pi() * arb(x), _middle(ball / pi)),
            (lambda x: arb(x) / acb.pi(), _middle(ball * pi)),
            (lambda x: acb.pi() ** 2 * arb(x), _middle(ball / pi**2)),
            (lambda x: sign * (acb.pi() * arb(x)).sqrt(), _middle(ball**2 / pi)),
            (lambda x: acb(1).exp() * arb(x), _middle(ball / arb(1).exp())),
            (lambda x: sign * acb(arb(x)).exp(), _middle(abs(ball).log())),
        ]
        if abs(value) < 20:
            forms.append((lambda x: acb(arb(x)).log(), _middle(ball.exp())))
    return forms


def _middle(ball: arb) -> fmpq:
    mantissa, exponent = ball.mid().man_exp()
    if exponent >= 0:
        return fmpq(mantissa << int(exponent))
    return fmpq(mantissa, fmpz(1) << -int(exponent))


def _agrees(inverse: Callable[[fmpq], acb], argument: fmpq, value: fmpq, tolerance: fmpq) -> bool:
    with precision(160):
        found = inverse(argument)
        return bool(found.is_finite() and abs(found.real - arb(value)) <= arb(tolerance))


def _quadratic(value: fmpq, tolerance: fmpq) -> Callable[[], acb] | None:
    """The root of a x^2 + b x + c nearest to `value`, with |a|, |b|, |c| <= 60, found by lattice reduction."""
    scale = fmpz(10) ** 13
    column = [int(scale), *(int((power.p * scale) // power.q) for power in (value, value * value))]
    reduced = fmpz_mat(3, 4, [1, 0, 0, column[0], 0, 1, 0, column[1], 0, 0, 1, column[2]]).lll()
    c, b, a = (int(reduced[0, k]) for k in range(3))
    if a == 0 or max(abs(a), abs(b), abs(c)) > 60 or b * b - 4 * a * c <= 0:
        return None
    for sign in (1, -1):
        root = partial(_quadratic_root, a, b, c, sign)
        if _agrees(lambda _, root=root: root(), fmpq(0), value, tolerance):  # type: ignore[misc]
            return root
    return None


def _quadratic_root(a: int, b: int, c: int, sign: int) -> acb:
    return (sign * acb(b * b - 4 * a * c).sqrt() - b) / (2 * a)
