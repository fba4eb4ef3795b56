"""What keys leave out, but counts when an answer is graded: a domain, a limit, a unit's power, an equation's form."""

import re

from quorum.answers.comparing.keys import key_of
from quorum.answers.parsing.cleaning import clean
from quorum.answers.parsing.names import is_name, sides
from quorum.answers.parsing.qualifiers import domain_of, limit_of, limits_in
from quorum.answers.patterns import regex

_ASKS_EQUATION = regex(
    r"\b(?:write|set up|give|state|which|what is|translate\b[^.?]{0,40}\b(?:in)?to) (?:an? |the )?(?:\w+ )?equation\b"
    r"(?! of the\b| whose\b)"  # as of a curve, which `x = 3` may be
    r"(?![^?]{0,200}(?:(?:\b(?:and|then)|,) (?:solve|find|determine|use it)|\. (?:how|what is the (?!equation))))",
    re.IGNORECASE,
)
_IS_GEOMETRY = regex(r"\b(?:line|plane|asymptote|axis|directrix|tangent)", re.IGNORECASE)  # `x = 3` is an equation
_COMMAND = regex(r"\\(?:text\w*|math[a-z]+)\s*\{[^{}]*\}|\\[A-Za-z]+")
_IN_WORDS = regex(r"\b(square|cubic) ([A-Za-z]{1,12})\b")
_POWER = regex(r"([A-Za-z]{1,12})[\s}]{0,3}(\^\s?(?:\d|\{\s?-?\s?\d\s?\}))[\s}]{0,3}\Z")


def says_something_else(answer: str, problem: str, expected: str) -> bool:
    """Whether an answer differs from the expected one, even if their keys are equal.

    `f(x) = cx` for integers c are fewer functions than for real c, and 5 is not the `2x = 10` that a problem asks for.
    """
    if expected.isdigit() or answer == expected:
        return False
    answer, expected = clean(answer), clean(expected)
    if (wanted := domain_of(expected)) is not None:
        return domain_of(answer) not in (None, wanted) or _limits_domain(answer, wanted)
    if _has_other_limit(answer, problem, expected) or _has_other_power(answer, expected):
        return True
    if "=" not in expected or not _ASKS_EQUATION.search(problem) or _IS_GEOMETRY.search(problem):
        return False
    return _is_solved(answer) and not _is_solved(expected)


def _limits_domain(answer: str, domain: str) -> bool:
    """Whether an answer limits a constant that runs over all numbers of a kind: `c > 0` for `c ∈ ℝ`."""
    limit = limit_of(answer) if domain in ("Z", "Q", "R", "C") else None
    return limit is not None and limit.name not in answer.partition("=")[0]


def _has_other_limit(answer: str, problem: str, expected: str) -> bool:
    """Whether the expected `x ≥ 0` is changed or missing. It may be missing if it goes without saying."""
    if (wanted := limit_of(expected)) is None:
        return False
    if (own := limit_of(answer)) is not None:
        return own.relation != wanted.relation or key_of(own.bound) != key_of(wanted.bound)
    is_pole = wanted.relation == "!=" and ("/" in expected or "frac" in expected)
    return not (is_pole or wanted.is_counting or wanted in limits_in(problem))


def _has_other_power(answer: str, expected: str) -> bool:
    """Whether both end in the same unit with different powers, as an area and a volume do."""
    answer, expected = (_IN_WORDS.sub(_as_power, text) for text in (answer, expected))
    own, wanted = _POWER.search(answer), _POWER.search(expected)
    if not own or not wanted or own[1] != wanted[1] or key_of(own[2][1:]) == key_of(wanted[2][1:]):
        return False
    is_quotient = ("/" in answer) != ("/" in expected)  # m/s^2 and m s^{-2}
    if is_quotient and key_of(own[2][1:]) == key_of(f"-({wanted[2][1:]})"):
        return False
    return key_of(expected) == key_of(expected[: wanted.start(2)] + expected[wanted.end(2) :])  # unlike a variable's


def _as_power(words: re.Match[str]) -> str:
    return f"{words[2]}^{2 if words[1] == 'square' else 3}"


def _is_solved(cleaned: str) -> bool:
    """Whether an answer is a number, with or without a name."""
    *names, value = sides(cleaned)
    return all(map(is_name, names)) and not re.search("[A-Za-z]", _COMMAND.sub("", value))
