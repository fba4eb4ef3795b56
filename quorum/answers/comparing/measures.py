"""The unit that an answer states, in one spelling. Words that are no known unit, such as `apples`, state none."""

import re
from collections import Counter
from functools import lru_cache
from typing import NamedTuple

from quorum.answers.parsing import nodes
from quorum.answers.parsing.nodes import Node
from quorum.answers.patterns import regex

Powers = frozenset[tuple[str, int]]  # of base units, and of "ten"

# Each line has the spellings of one unit. Only a single letter keeps its case, since `M` is no metre.
_BASE_UNITS = """
    m meter metre 米 метр м
    inch inches in
    foot feet ft
    yard yd
    mile mi
    acre
    g gram gramme gm 克
    pound lb
    ounce oz
    ton tonne 吨
    gallon gal
    quart qt
    pint
    cup
    tablespoon tbsp
    teaspoon tsp
    s second sec 秒
    minute min 分钟
    h hour hr 小时
    day 天
    week wk
    month
    year yr
    dollar usd
    cent
    euro eur
    yen jpy yuan rmb cny 元
    rupee inr rs
    % percent
    degree deg 度
    radian rad
    K kelvin
    mol mole
    A amp ampere
    cal
    ev
    atm
    mmhg
    byte
"""
_DERIVED_UNITS = {
    "mm millimeter millimetre 毫米 мм": "m/ten^3",
    "cm centimeter centimetre 厘米 см": "m/ten^2",
    "dm decimeter decimetre 分米": "m/ten",
    "km kilometer kilometre 千米 公里 км": "ten^3 m",
    "nm nanometer nanometre": "m/ten^9",
    "hectare ha": "ten^4 m^2",
    "L l liter litre 升": "dm^3",
    "ml milliliter millilitre cc 毫升": "cm^3",
    "cl": "ten ml",
    "dl": "ten^2 ml",
    "mg milligram": "g/ten^3",
    "kg kilogram kilo 千克 公斤 кг": "ten^3 g",
    "ms millisecond": "s/ten^3",
    "mph": "mile/h",
    "kph kmph": "km/h",
    "gbp": "pound",  # the word does not tell money from weight
    "mmol": "mol/ten^3",
    "hz hertz": "s^-1",
    "khz": "ten^3 hz",
    "N newton": "kg m/s^2",
    "kn": "ten^3 N",
    "pa pascal": "N/m^2",
    "kpa": "ten^3 pa",
    "J joule": "N m",
    "kj kilojoule": "ten^3 J",
    "kcal": "ten^3 cal",
    "W watt": "J/s",
    "kw kilowatt": "ten^3 W",
    "kwh": "kw h",
    "V volt": "W/A",
    "kb kilobyte": "ten^3 byte",
    "mb megabyte": "ten^6 byte",
    "gb gigabyte": "ten^9 byte",
}
_BASE_OF = {name: line.split()[0] for line in _BASE_UNITS.splitlines() for name in line.split()} | {"ten": "ten"}
_DEFINITIONS = {name: definition for names, definition in _DERIVED_UNITS.items() for name in names.split()}
_TEMPERATURES = ("c", "celsius", "centigrade", "f", "fahrenheit")
_LENGTHS, _SHORT_TIMES = frozenset(("m", "inch", "foot", "yard", "mile")), frozenset(("s", "minute", "h"))

_POWER_BEFORE = {"square": 2, "sq": 2, "cubic": 3, "cu": 3}
_POWER_AFTER = {"squared": "^2", "cubed": "^3"}
_PER = regex(r"/|\b(?:per|an?|each|every)\b")
_FACTOR = regex(r"(?:(square|sq|cubic|cu)\b[ .]*)?([^\W\d_]+|%)[ .]*(?:\^[ {(]*(-? ?\d))?", re.IGNORECASE)
_PRICE = regex(r"[^$]*\$ ?-?[\d.][^$]*")  # a single dollar sign, which is no delimiter of a formula


class Unit(NamedTuple):
    """A unit, and the shorter one that people also write for it: dollars for dollars per hour, but no km for km/h."""

    powers: Powers
    short: Powers | None = None

    def matches(self, other: "Unit") -> bool:
        return self.powers in (other.powers, other.short) or self.short == other.powers


def stated_unit(text: str, tree: Node | None) -> Unit | None:
    """The unit of an answer, or the one that its items share; None if it has none that is known."""
    written = _written_units(tree)
    if "$" in text and _PRICE.fullmatch(text) and "\\$" not in text:
        written = {words if _unit(words) else f"dollar {words}" for words in written or {""}}
    units = set(map(_unit, written))
    return units.pop() if len(units) == 1 else None


def _written_units(node: Node | None) -> set[str]:
    match node:
        case nodes.Quantity(value=value, unit=unit):
            inner = " ".join(sorted(_written_units(value)))
            is_before = isinstance(value, nodes.Quantity) and _PER.match(value.unit)  # $5 per hour
            return {f"{unit} {inner}" if is_before or not inner else f"{inner} {unit}"}
        case nodes.Degree():
            return {"degree"}
        case nodes.Negative(operand=inner) | nodes.Braces(content=inner):
            return _written_units(inner)
        case nodes.Sequence(items=parts) | nodes.Relation(operands=parts):
            return set[str]().union(*map(_written_units, parts))
    return set()


@lru_cache(maxsize=1_024)
def _unit(words: str) -> Unit | None:
    for word, power in _POWER_AFTER.items():
        words = words.replace(word, power)
    first, *rest = words.lower().split() or [""]
    if _base_units(first) == {"degree": 1} and rest and rest[0] in _TEMPERATURES:
        return Unit(frozenset({(f"degree {rest[0][0]}", 1)}), short=frozenset({("degree", 1)}))
    amount = _product(_PER.split(words)[0])
    if not amount:
        return None
    whole = _quotient(words)
    is_speed = not _LENGTHS.isdisjoint(amount) and not _SHORT_TIMES.isdisjoint(whole)
    return Unit(_powers(whole), short=None if is_speed or whole == amount else _powers(amount))


def _quotient(words: str) -> Counter[str]:
    powers, *divisors = map(_product, _PER.split(words))
    for divisor in divisors:
        powers.subtract(divisor)
    return powers


def _product(words: str) -> Counter[str]:
    """The base units of a product, up to the first word that is no unit, as in `years old` and `m in total`."""
    powers = Counter[str]()
    factors: list[dict[str, int]] = []
    for before, name, exponent in _FACTOR.findall(words):
        factor = _base_units(name)
        if not factor or (factors and name == "in"):
            break
        if factor not in factors:  # `$5 dollars` says it twice
            power = _POWER_BEFORE.get(before.lower()) or int(exponent.replace(" ", "") or 1)
            powers.update({base: power * own for base, own in factor.items()})
        factors.append(factor)
    return powers


def _base_units(name: str) -> dict[str, int]:
    for spelling in (name.lower(), name.lower().removesuffix("s")) if len(name) > 1 else (name,):
        if spelling in _BASE_OF:
            return {_BASE_OF[spelling]: 1}
        if spelling in _DEFINITIONS:
            return dict(_quotient(_DEFINITIONS[spelling]))
    return {}


def _powers(powers: Counter[str]) -> Powers:
    return frozenset((base, power) for base, power in powers.items() if power)
