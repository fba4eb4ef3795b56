"""Compare an answer with its reference up to a tolerance. This is not transitive, so clusters never use it."""

from fractions import Fraction

from quorum.answers.patterns import regex

_NUMBER = regex(r"(?<![^(\[\]{,;:+])(?:(-?0x[\da-f]+)p([-+]?\d{1,4})|-?\d{1,999}(?:/\d{1,999})?)(?![^)\[\]},;+i ])")
_NUMERIC = regex(r"(?:region:|interval:|matrix:)?(?:(?! mod )[^:])+")  # not a date, a residue or a function


def is_within(key: str, expected_key: str, tolerance: str) -> bool:
    """Whether two keys differ only in their numbers, each by at most a tolerance such as `2%` or `0.01`."""
    if not _NUMERIC.fullmatch(key) or _NUMBER.sub("#", key) != _NUMBER.sub("#", expected_key):
        return False
    limit = Fraction(tolerance.removesuffix("%"))
    return all(
        abs(value - expected) <= (limit * abs(expected) / 100 if tolerance.endswith("%") else limit)
        for value, expected in zip(_numbers(key), _numbers(expected_key), strict=False)
    )


def _numbers(key: str) -> list[Fraction]:
    """The numbers of a key; by size for a plain list, whose key sorts them as texts."""
    numbers = [int(n[1], 16) * Fraction(2) ** int(n[2]) if n[1] else Fraction(n[0]) for n in _NUMBER.finditer(key)]
    return sorted(numbers) if key[0] == "{" and len(set(_NUMBER.sub("", key[1:-1]).split(","))) == 1 else numbers
