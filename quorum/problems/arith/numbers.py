"""Domains: random numbers that keep every later calculation exact, given the values of the story so far.

Values are whole numbers or, for money, multiples of 0.25. Floats represent both exactly, so nothing is rounded.
"""

import random
from collections.abc import Callable, Mapping, Sequence

Value = float  # an int wherever it is whole
Values = Mapping[str, Value]
Domain = Callable[[random.Random, Values], Value | None]

QUARTER = 0.25
PERCENTS = (5, 10, 15, 20, 25, 30, 40, 50, 60, 70, 75, 80, 90)
BILLS = (5, 10, 20, 50, 100, 200, 500, 1000)
WEIGHTED_TIMES = (2, 2, 2, 3, 3, 4, 5)

PART_WORDS = {
    2: "half", 3: "a third", 4: "a quarter", 5: "a fifth", 6: "a sixth", 8: "an eighth", 10: "a tenth",
}  # fmt: skip
PARTS_WORDS = {
    (2, 3): "two thirds", (3, 4): "three quarters", (2, 5): "two fifths", (3, 5): "three fifths",
    (4, 5): "four fifths", (3, 8): "three eighths", (5, 8): "five eighths", (3, 10): "three tenths",
    (7, 10): "seven tenths",
}  # fmt: skip
TIMES_WORDS = {2: "twice", 3: "three times", 4: "four times", 5: "five times"}
ONES = tuple(
    """
zero one two three four five six seven eight nine ten eleven twelve thirteen fourteen fifteen sixteen seventeen
eighteen nineteen
""".split()
)
TENS = ("", "", *"twenty thirty forty fifty sixty seventy eighty ninety".split())


def pick[T](rng: random.Random, items: Sequence[T]) -> T:
    """A random item. Uses only `Random.random`, because the other methods may change between versions of Python."""
    return items[int(rng.random() * len(items))]


def integer(rng: random.Random, low: int, high: int) -> int:
    """A whole number from low to high, both included."""
    return low + int(rng.random() * (high - low + 1))


def whole(value: Value) -> Value:
    """The value, as an int if it is whole."""
    return int(value) if value == int(value) else value


def is_multiple(value: Value, unit: float) -> bool:
    return (value / unit).is_integer()


def calculation_text(value: Value) -> str:
    """A value as written in a calculation: `12`, `2.5`."""
    return str(value) if isinstance(value, int) else repr(whole(value))


def sentence_text(value: Value) -> str:
    """A value as written in a sentence, where a price has two decimals: `12`, `2.50`."""
    return str(value) if isinstance(value, int) else f"{value:.2f}"


def in_words(value: int) -> str:
    """A number from 0 to 999 in words: `twenty-five`, `three hundred`, `one hundred ten`."""
    if value >= 100:
        rest = f" {in_words(value % 100)}" if value % 100 else ""
        return f"{ONES[value // 100]} hundred{rest}"
    if value < 20:
        return ONES[value]
    return TENS[value // 10] + (f"-{ONES[value % 10]}" if value % 10 else "")


def between(low: int, high: int) -> Domain:
    return lambda rng, values: integer(rng, low, high)


def amount(low: int, high: int) -> Domain:
    """A whole number. Half of them are multiples of 10 or 12, so that later steps find whole shares and percentages."""

    def draw(rng: random.Random, values: Values) -> Value:
        unit = pick(rng, (1, 1, 1, 10, 12, 20))
        return integer(rng, -(-low // unit), high // unit) * unit

    return draw


def below(name: str, *, low: int = 2, high: int = 100) -> Domain:
    """A whole number below a value."""

    def draw(rng: random.Random, values: Values) -> Value | None:
        top = min(high, int(values[name]) - 1)
        return integer(rng, low, top) if top >= low else None

    return draw


def above(name: str, *, by: int = 100) -> Domain:
    """A whole number above a value, often a round one."""

    def draw(rng: random.Random, values: Values) -> Value:
        low = int(values[name]) + 1
        unit = pick(rng, (1, 5, 10))
        return -(-integer(rng, low, low + by) // unit) * unit

    return draw


def share_of(name: str, low: int = 2, high: int = 12, *, unit: float = 1) -> Domain:
    """A divisor of a value, with a quotient of at least 2."""

    def draw(rng: random.Random, values: Values) -> Value | None:
        value = values[name]
        fitting = [n for n in range(low, high + 1) if value >= 2 * n and is_multiple(value / n, unit)]
        return pick(rng, fitting) if fitting else None

    return draw


def multiple_of(name: str, low: int = 2, high: int = 12) -> Domain:
    return lambda rng, values: values[name] * integer(rng, low, high)


def times() -> Domain:
    return lambda rng, values: pick(rng, WEIGHTED_TIMES)


def part_of(name: str, *, unit: float = 1) -> Domain:
    """The denominator of a fraction in `PART_WORDS` that leaves at least 2."""

    def draw(rng: random.Random, values: Values) -> Value | None:
        value = values[name]
        fitting = [n for n in PART_WORDS if value >= 2 * n and is_multiple(value / n, unit)]
        return pick(rng, fitting) if fitting else None

    return draw


def numerator(denominator: str) -> Domain:
    """The numerator of a fraction in `PARTS_WORDS` with this denominator."""

    def draw(rng: random.Random, values: Values) -> Value | None:
        fitting = [a for a, b in PARTS_WORDS if b == values[denominator]]
        return pick(rng, fitting) if fitting else None

    return draw


def times_up_to(name: str, limit: int) -> Domain:
    """A factor that keeps a product within a limit."""

    def draw(rng: random.Random, values: Values) -> Value | None:
        fitting = [n for n in WEIGHTED_TIMES if values[name] * n <= limit]
        return pick(rng, fitting) if fitting else None

    return draw


def percent_of(name: str, *, unit: float = 1, among: Sequence[int] = PERCENTS) -> Domain:
    """A percentage that gives a multiple of the unit, and at least 1."""

    def draw(rng: random.Random, values: Values) -> Value | None:
        value = values[name]
        fitting = [p for p in among if is_multiple(value * p / 100, unit) and value * p >= 100]
        return pick(rng, fitting) if fitting else None

    return draw


def price(low: int, high: int) -> Domain:
    """A number of dollars; one in three has 25, 50 or 75 cents."""

    def draw(rng: random.Random, values: Values) -> Value:
        cents = pick(rng, (0, 0, 0, 0, 0, 0, QUARTER, 2 * QUARTER, 3 * QUARTER))
        return whole(integer(rng, low, high) + cents)

    return draw


def price_below(name: str, low: int, high: int) -> Domain:
    """A price below a value."""

    def draw(rng: random.Random, values: Values) -> Value | None:
        top = min(high, int(values[name]) - 1)
        return price(low, top)(rng, values) if top >= low else None

    return draw


def bill_over(name: str) -> Domain:
    """One of the two smallest bills above a value, so there is always change."""

    def draw(rng: random.Random, values: Values) -> Value | None:
        fitting = [bill for bill in BILLS if bill > values[name]][:2]
        return pick(rng, fitting) if fitting else None

    return draw
