"""Answers that state a value twice, as `sqrt(2) ≈ 1.41` does. The problem decides which of the two counts."""

import re
from typing import NamedTuple

from quorum.answers.comparing.keys import canonical, key_of, syntax_tree
from quorum.answers.comparing.numeric import is_near, is_rounded
from quorum.answers.parsing import nodes
from quorum.answers.parsing.cleaning import clean
from quorum.answers.parsing.names import is_name, items, sides
from quorum.answers.patterns import regex
from quorum.answers.policy import Policy, Unevaluable

_ASKS_ROUNDED = regex(
    r"\b(?:approximat|(?<!\ban )estimate|(?<!repeating )decimal|significant (?:fig|dig)|(?<!\bis the )nearest"
    r"|rounded\b|round(?=[.,)]|\Z| (?:to|off|up|down|your|the|it|this|that|each|all|any|answers?|results?|final)\b"
    r"| \W?\d))",
    re.IGNORECASE,
)
_NO_ROUNDING = regex(
    r"(?:\bnot|n['’]t|\bwithout) (?:\w+ ){0,2}(?:round|decimal|approximat)(?![^.]*(?:intermediate|until))"
    r"|\b(?:first|second|third|next|last|final|each|a) round\b"
    r"|\bdistance\b[^.?]{0,60}\bto the nearest (?:corner|point)",
    re.IGNORECASE,
)


def asks_rounded(problem: str) -> bool:
    """Whether a problem asks for a rounded value. "A round table" and "do not round" do not."""
    return _ASKS_ROUNDED.search(_NO_ROUNDING.sub(" ", problem)) is not None


class Approximation(NamedTuple):
    """The two sides of `≈`. The exact one may be a mere name, or empty."""

    exact: str
    rounded: str


_APPROXIMATION = regex(r"(?>(.*)(?:≈|\\approx(?![a-z])))([^=]+)", re.DOTALL)
_THOUSANDS = regex(r"(?<=\d),(?=\d{3}(?!\d))")


def approximation(answer: str) -> Approximation | None:
    """The sides of an answer that ends in an approximate value; None for any other, and for a list."""
    found = _APPROXIMATION.fullmatch(answer)
    if found is None or len(items(_THOUSANDS.sub("", answer))) > 1:
        return None
    return Approximation(found[1].strip(), found[2].strip())


def as_rounded(answer: str, problem: str, expected: str) -> str:
    """Both sides of an expected `sin(2.5) ≈ 0.598` are right, but only the second if the problem asks to round."""
    if (result := _unconfirmed_result(expected)) is not None:
        return result if key_of(answer) == key_of(expected) else answer
    wanted = approximation(clean(expected))
    if wanted is None:
        return answer
    own = approximation(clean(answer)) or Approximation("", answer)
    if asks_rounded(problem):
        return own.rounded
    one, other = canonical(own.rounded, Policy()), canonical(wanted.rounded, Policy())
    is_same = one.key == other.key and one.units_agree(other) and not _differ(own.exact, wanted.exact)
    return expected if is_same else answer


def _differ(*calculations: str) -> bool:
    """Whether exact values are stated, and are not the same: 22/7 is not pi, although both are about 3.14."""
    keys = set()
    for calculation in calculations:
        value = sides(calculation)[-1]
        tree, form = syntax_tree(value), canonical(value, Policy())
        if tree is None or is_name(value) or nodes.variables(tree) or is_rounded(tree) or not form.decided:
            return False
        keys.add(form.key)
    return len(keys) > 1


def _unconfirmed_result(expected: str) -> str | None:
    r"""The right side of a reference that holds by rounding or by a convention: `1/3 = 0.33`, `\log 0.01 = -2`.

    Such an equation has no key, because it is not exactly true. Plain arithmetic that is false has no result either.
    """
    if expected.count("=") != 1 or canonical(expected, Policy()).decided:
        return None
    tree = syntax_tree(expected)
    if not isinstance(tree, nodes.Relation) or tree.operators != ("=",):
        return None
    calculation, result = tree.operands
    if isinstance(calculation, nodes.Number) or nodes.variables(tree):
        return None
    has_convention = any(isinstance(part, nodes.Apply | nodes.Degree) for part in nodes.walk(tree))
    try:
        holds = has_convention or is_near(calculation, result)
    except Unevaluable:
        return None
    return sides(clean(expected))[-1].strip() if holds else None
