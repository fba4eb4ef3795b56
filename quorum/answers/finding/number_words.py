"""Words that change the number beside them: "negative 7" is -7, and "3 and a half" is 3 1/2."""

import re

from quorum.answers.parsing.numbers import UNIT
from quorum.answers.patterns import regex

_SIGN_WORDS = ("egative ", "inus ")
_NEGATIVE = regex(
    r"(?:(?<![\w-])[Nn]egative|(?P<lead>(?:\b(?:is|was|be|equals|gets?|gives|to|at|of|reaches|becomes)|[=:]) \**)minus)"
    r" (?=[$€£¥₹]?\d)(?![\d.]+-[a-z])"
)
_NUMERATORS = {"a": 1, "one": 1, "two": 2, "three": 3}
_DENOMINATORS = {"half": 2, "third": 3, "quarter": 4, "fourth": 4, "fifth": 5, "eighth": 8}
_FRACTION = regex(
    rf"(?<![\d.,/])(?P<whole>\d{{1,9}})(?P<unit> [a-z]{{2,12}})? and (?P<top>{'|'.join(_NUMERATORS)})[ -]"
    rf"(?P<bottom>{'|'.join(_DENOMINATORS)})s?\b(?!-| of\b| as\b)(?= (?P<next>[a-z]+)|)"
)


def with_signs_and_fractions(text: str) -> str:
    """Write such words in symbols. "9 minus 2" is a calculation, and "3 and a third number" two things."""
    if any(word in text for word in _SIGN_WORDS):
        text = _NEGATIVE.sub(r"\g<lead>-", text)
    if any(f" and {word}" in text for word in ("a ", "one", "two", "three")):
        text = _FRACTION.sub(_mixed_number, text)
    return text


def _mixed_number(found: re.Match[str]) -> str:
    unit, following = found["unit"] or "", found["next"]
    is_counted = not following or UNIT.fullmatch(following) or (len(following) > 3 and following.endswith("s"))
    if unit:  # "2 hours and a half", unlike "2 dollars and three quarters" and "2 cups and a half teaspoon"
        is_one = found["bottom"] == "half" and UNIT.fullmatch(unit.strip()) and not following
    else:
        is_one = is_counted or found["bottom"] == "half"
    if not is_one:
        return found[0]
    return f"{found['whole']} {_NUMERATORS[found['top']]}/{_DENOMINATORS[found['bottom']]}{unit}"
