"""Words of an answer that only echo its question. Elsewhere, they would change or limit the value."""

import re

from quorum.answers.parsing.lexer import without_text_commands
from quorum.answers.parsing.units import MEANINGFUL
from quorum.answers.patterns import regex

_REACH = 500  # characters at the end of a problem
_NUMBER = r"(?:\\?\$)?-?\d[\d,]*(?:\.\d+)?(?:\\?%)?"
_WITH_WORDS = regex(rf"({_NUMBER})(?:\s|\\[ ,;]|\\text\{{)+([A-Za-z][A-Za-z ]*)\}}?")
_WITH_BOUND = regex(rf"(?:at (least|most)|a (minimum|maximum) of)\s+({_NUMBER}(?: [a-z]+)?)", re.IGNORECASE)
_QUESTION = regex(r"[^.?!]{1,300}\?|(?:find|calculate|compute|determine)\b[^.?!]{1,300}", re.IGNORECASE)
_ASKS_LEAST = regex(r"at least(?: how|\?)|\b(?:minimum|fewest|(?:least|smallest) (?:number|possible))\b")
_ASKS_MOST = regex(r"at most(?: how|\?)|\b(?:maximum|(?:greatest|largest) (?:number|possible))\b")
_DIFFERENCE = regex(r"(?:\w+ )?(more|less|fewer)(?: \w+)? than (?:the |his |her )?([a-z]{2,})")
_RELATING = frozenset("than to from if not no or and remainder plus minus".split())
_OPPOSITES = (
    *(("more", "less"), ("more", "fewer"), ("increas", "decreas"), ("profit", "loss"), ("gain", "los")),
    *(("north", "south"), ("east", "west"), ("above", "below"), ("left", "right"), ("before", "after")),
)


def without_echo(answer: str, problem: str, expected: str) -> str:
    """`3 more pens` is 3 after "How many more?", and so is "at least 3" after "At least how many?".

    After "More or less, and by how many?", the word is part of the answer.
    """
    if " " not in answer:
        return answer
    if found := _WITH_WORDS.fullmatch(answer):
        return _without_direction(found, problem)
    bound = _WITH_BOUND.fullmatch(without_text_commands(answer).strip())
    if bound is None or not re.fullmatch(_NUMBER, expected):
        return answer
    asks = _ASKS_LEAST if (bound[1] or bound[2]).lower() in ("least", "minimum") else _ASKS_MOST
    return bound[3] if asks.search(_question(problem)) else answer


def _without_direction(answer: re.Match[str], problem: str) -> str:
    number, words = answer[1], answer[2].lower().split()
    directions = MEANINGFUL.intersection(words)
    if not directions:
        return answer[0]
    question = _question(problem)
    if any(all(f" {word}" in question for word in pair) for pair in _OPPOSITES):
        return answer[0]
    if difference := _DIFFERENCE.fullmatch(" ".join(words)):
        is_asked = re.search(rf"how (?:many|much) (?:\w+ )?{difference[1]}\b(?!.*{difference[2]}.*than)", question)
        return number if is_asked else answer[0]
    if _RELATING.intersection(words) or not directions <= set(re.findall("[a-z]+", question)):
        return answer[0]
    unit = " ".join(word for word in answer[2].split() if word.lower() not in directions)
    return rf"{number} \text{{ {unit}}}" if unit else number


def _question(problem: str) -> str:
    return " ".join(_QUESTION.findall(problem[-_REACH:])).lower()
