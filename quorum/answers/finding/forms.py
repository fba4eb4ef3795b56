"""Find answers that are not single values: yes or no, the letter of a choice, a date, words, or several parts.

A text that marks no answer has its answer guessed from its last value. If the question asks for something else, that
guess cannot be right, so the text is searched for an answer of the form that it asks for.
"""

import re
from collections.abc import Sequence
from functools import lru_cache
from itertools import pairwise
from typing import Literal, NamedTuple

from quorum.answers.comparing.choices import choice_texts, has_choices
from quorum.answers.comparing.rounding import approximation, asks_rounded
from quorum.answers.finding.boxes import find_boxes
from quorum.answers.finding.phrases import chosen_letter, repeats
from quorum.answers.parsing.names import is_name, items
from quorum.answers.parsing.units import DATE
from quorum.answers.patterns import regex

_VERDICTS = ("yes", "no", "true", "false")
_VERDICT = regex(r"(?:\A|[.!?:\n]\s?|\b(?:so|thus|therefore|hence),? )[\s*]*(yes|no|true|false)\**[,.:;!]", re.I)
_LETTER = regex(r"\(?[A-K]\)?|\(?[a-e]\)?")
_LETTERS = regex(r"[A-K](?:(?:,? and |, ?| )?[A-K]){1,7}")
_OPTION = regex(r"\b(?i:option|choice)[\s:*(]{1,5}([A-K]|[a-e](?=\)))\b(?!['’])")
_LABELLED = regex(r"[\s*]*(?:\(([A-Ka-e])\)(?:\s|\Z)|([A-K])(?:\)|\.\s|[.*]*\Z))")
_IN_BRACKETS = regex(r"(?<![^\s*])\(?([A-K])\)")  # but not P(A)
_REJECTED = regex(r"\b(?:incorrect|wrong|not (?:the )?(?:correct|right|answer)|is not \(?[A-K]\b)")
_WORDS = regex(r"[^\W\d_]+(?:[ '’-][^\W\d_]+){0,2}")
_DECLINES = regex(
    r"\A(?:I|we)(?:['’]| (?!and |or |only))|\b(?:sorry|unsure|not sure|unclear|unable|no (?:idea|clue)"
    r"|(?:cannot|can['’]t|to) (?:say|tell|answer|determine|solve|help)|(?:not|don['’]t) know|who knows)\b",
    re.IGNORECASE,
)
_MATHEMATICS = regex(r"[\d\\=+*/^$]")
_STATED = regex(r".*\banswer(?: is\b:?|\**:)[*\s]*(\S[^\n]*)\Z", re.IGNORECASE | re.DOTALL)
_THOUSANDS = regex(r"\d,(?:\\!\s?)?\d{3}(?!\d)")
_CORRECTS = regex(
    r"\b(?:wait|actually|however|but|sorry|oops|no|not|mistake|error|wrong|correct\w*|instead|rather|maybe|perhaps"
    r"|so|thus|therefore|hence)\b",
    re.IGNORECASE,
)
_BOX_REACH = 800  # characters before the last box
_REACH = 400  # characters at the end of a text


_SENTENCE_START = r"(?:\A|[.:!\n]\s*|, )"
_ASKS_VERDICT = regex(
    rf"\b(?:yes or no|true or false|yes/no|true/false|(?:determine|decide) whether)\b|{_SENTENCE_START}"
    r"(?:is|are|was|were|do|does|did|can|could|will|would|has|have|must|should) (?!you\b)(?:[^.?]|\.\d){1,300}\?",
    re.IGNORECASE,
)
_ASKS_VALUE = regex(
    r"\b(?:how|what|which|find|compute|calculate|evaluate|solve|simplify"
    r"|(?:give|state|count) (?:the|their|its|his|her)"
    r"(?! (?:\w+ )?(?:answer|reason|proof|result|word|step|response)))\b",
    re.IGNORECASE,
)
_ASKS_DATE = regex(
    r"\b(?:what|which|find|give|state|determine|calculate|compute|tell)\b[^.?]{0,80}\bdate\b|\bdate\b[^.?]{0,40}\?"
    r"|MM/DD|YYYY",
    re.IGNORECASE,
)
_ASKS_LETTER = regex(r"\b(?:which of the(?:se| following)|(?<!\d )(?<!number of )(?:option|choice)s?)\b", re.I)
_ASKS_WORDS = regex(
    r"\b(?:who|whom|whose|where|(?:which|what)(?: is the)? (?:capital|city|country|colou?r|day|month"
    r"|weekday|season|shape|direction|name|word|animal)|(?:(?<![a-z,] )|(?<=\b[io]n ))which)\b[^.?]{0,200}\?",
    re.IGNORECASE,
)
_ASKS_AMOUNT = regex(r"\bhow (?:many|much|long|far|old)\b|[$=]", re.IGNORECASE)
_ASKS_SEVERAL = regex(
    r"\b(?:(?:find|determine|list|enter) all|separated by commas)\b|\(a\).{1,400}\(b\)"
    r"|\?(?!\s*(?:can|could) you\b).{1,400}\?"
    r"|(?:\A|[.,:\n]\s?)(?:find|determine|compute|calculate|give|what (?:is|are)) "
    r"(?:(?! of | between | if | when | for )[^.?]){1,80} and (?![^?]{0,400}\. [^?]{0,400}\?)"
    r"|\b(?:find|determine|what are) (?:the|both|all)(?: \w+){0,2} (?:roots|solutions|values|zeros)\b",
    re.IGNORECASE | re.DOTALL,
)
_ASKS_TOTAL = regex(r"\ball\b[^?]{1,200}\b(?:give|enter|submit|report) (?:only )?their (?:sum|product)\b", re.I)
_ALTERNATIVES = regex(r"\b(?:[A-Za-z]+, ){0,4}[A-Za-z]+,? or (?:an? )?[A-Za-z]+(?=[?.:])")
_PROPERTIES = {"the parity of": ["even", "odd"], "the sign of": ["positive", "negative"]}
_ASKS_NUMBER = regex(r"\b(?:how|what|find|compute|calculate|count|probability|number of)\b", re.IGNORECASE)
_ROUNDED = regex(
    r"\s?(?:≈|\\approx)\s?(-?(?:\\?\$\s?|[€£¥₹])?\d++(?:(?:,|\{,\})\d{3}(?!\d))*+(?:[.,]\d++)?+"
    r"(?:\s?(?:×|\\times|\\cdot)\s?10\^(?:\{-?\d+\}|-?\d+))?+"
    r"(?:\s?(?:\\?%|[€°]|\^\\circ|\^\{\\circ\}))?+"
    r"(?:(?:\s|\\[ ,;])*\\(?:text|mathrm)\{[^{}]*\}(?:\^\d|\^\{\d\})?)?+)"
    r"(?=[\s$}*]*(?:\\[])]|[.,;](?!\S)|[^\W\d_]|\Z))"
)
_CLOSING_DOLLAR = regex(r"(?<=[\d}%])\$")
_QUESTION_REACH = 1_000  # characters at the end of a problem

Kind = Literal["value", "verdict", "date", "letter", "words"]


class Form(NamedTuple):
    """What an answer looks like. `num_parts` is None for several, of unknown number."""

    kind: Kind
    num_parts: int | None = 1


@lru_cache(maxsize=1_024)
def asked_form(problem: str) -> Form:
    """The form that a question asks for. "Is 91 prime?" asks for a verdict, "Can you tell how many?" for a value."""
    question = problem[-_QUESTION_REACH:]
    kind: Kind = "value"
    if has_choices(problem):
        kind = "letter"
    elif (asked := _ASKS_VERDICT.search(question)) and not _ASKS_VALUE.search(question, asked.start()):
        kind = "verdict"
    elif not _ASKS_AMOUNT.search(question):
        kinds: dict[Kind, re.Pattern[str]] = {"date": _ASKS_DATE, "letter": _ASKS_LETTER, "words": _ASKS_WORDS}
        kind = next((name for name, pattern in kinds.items() if pattern.search(question)), kind)
    has_parts = _ASKS_SEVERAL.search(question) and not _ASKS_TOTAL.search(question)
    return Form(kind, None if has_parts else 1)


def form_of(expected: str) -> Form:
    """The form of a reference answer. Only for grading a single solution, because a vote must not depend on it."""
    if expected.lower() in _VERDICTS:
        return Form("verdict")
    if DATE.fullmatch(expected):
        return Form("date")
    num_parts = len(items(expected)) if "," in expected and not _THOUSANDS.search(expected) else 1
    if _LETTER.fullmatch(expected) or _LETTERS.fullmatch(expected):
        return Form("letter", num_parts)
    return Form("value" if _MATHEMATICS.search(expected) else "words", num_parts)


def in_form(kind: Kind, text: str) -> str | None:
    """The answer of a text that is of this kind; None if it has none, or the kind is a value.

    "No, 91 is 7 times 13." is `No` and "It is 1, which is option A." is `A`. A reply of up to three words is the answer
    as it stands, unless it declines, and so is a last line after "The answer is".
    """
    end = text[-_REACH:].strip()
    if kind == "value":
        return None
    if kind == "verdict":
        found = _VERDICT.findall(end) or _VERDICT.findall(text[:20])
        return found[0] if len({word.lower() for word in found}) == 1 else None
    if kind == "date":
        return next(reversed(DATE.findall(end.rpartition("\n")[2])), None)
    if kind == "letter":
        if letter := end.rstrip(".") if _LETTERS.fullmatch(end.rstrip(".")) else _letter(end.rpartition("\n")[2]):
            return letter
    elif stated := _STATED.match(end):
        return stated[1].partition(". ")[0].strip(".*\"' ") or None
    reply = end.rstrip(".")
    return reply if _WORDS.fullmatch(reply) and not _DECLINES.search(reply) else None


def offered_words(text: str, problem: str) -> str | None:
    """The one alternative of the problem that the last sentence names: "So 21 is odd" for "Is it even or odd?"."""
    question = problem[-_REACH:]
    listed = _ALTERNATIVES.search(question) if " or " in question and not _ASKS_NUMBER.search(question) else None
    offered = re.split(r",? or (?:an? )?|, ", listed[0]) if listed else []
    offered = next((words for asked, words in _PROPERTIES.items() if asked in question), offered)
    offered = [words.strip() for words in choice_texts(problem).values()] or offered
    if not offered or not all(len(words) > 1 and not _MATHEMATICS.search(words) for words in offered):
        return None
    if offered[0].lower() in ("yes", "no"):
        return in_form("verdict", text)
    sentence = re.split(r"\. |\n", text[-_REACH:].strip())[-1].partition(" than ")[0]
    named = [words for words in offered if re.search(rf"\b{re.escape(words)}\b", sentence, re.IGNORECASE)]
    return named[0] if len(named) == 1 and not re.search(r"(?:not|n['’]t|\bif|whether)\b", sentence) else None


def rounded_form(answer: str, text: str, problem: str) -> str:
    """Of `sin(2.5) ≈ 0.598`, the second is the answer if the problem asks to round."""
    stated = approximation(answer) if "≈" in answer or "approx" in answer else None
    if stated and stated.exact and not is_name(stated.exact):
        return _CLOSING_DOLLAR.sub("", stated.rounded) if asks_rounded(problem) else answer
    place = text.rfind(answer, -_REACH)  # finding the answer may have dropped its rounded value
    rounded = _ROUNDED.match(text, place + len(answer)) if place >= 0 else None
    return rounded[1] if rounded and asks_rounded(problem) and repeats(answer, rounded[1]) else answer


def all_parts(num_parts: int | None, text: str, start: int) -> str | None:
    """The last boxes of a text as one answer, if they have the parts that are asked for; otherwise None.

    "The quotient is \\boxed{x} and the remainder is \\boxed{5}" answers a problem that asks for both.

    Args:
        start: where the text's last answer is marked. That has to be the last box.
    """
    floor = max(0, start - _BOX_REACH)
    end = text[floor:]
    boxes = find_boxes(end) if num_parts != 1 else []
    if not boxes or floor + boxes[-1].start != start:
        return None
    parts = list(boxes[-1].contents)
    for later, box in pairwise(reversed(boxes)):
        is_complete = len(items(", ".join(parts))) >= num_parts if num_parts else _repeats(box.contents, parts)
        if is_complete or _CORRECTS.search(end, box.end, later.start):
            break
        parts = [*box.contents, *parts]
    answer = ", ".join(parts)
    return answer if len(parts) > len(boxes[-1].contents) and num_parts in (None, len(items(answer))) else None


def _repeats(earlier: Sequence[str], parts: Sequence[str]) -> bool:
    """Whether the last boxes sum up an earlier one: they have a list, or the same text."""
    return any("," in part or part in earlier for part in parts)


def _letter(line: str) -> str | None:
    """The only choice that a line names."""
    named = set(_OPTION.findall(line))
    if label := _LABELLED.match(line):
        named.add(label[1] or label[2])
    named = named or set(_IN_BRACKETS.findall(line.rpartition(". ")[2]))
    if len(named) == 1:
        return None if _REJECTED.search(line) else named.pop()
    return None if named or any(map(str.isdigit, line)) else chosen_letter(line)
