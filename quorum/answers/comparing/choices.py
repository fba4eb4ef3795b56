"""Multiple choice: find the choices that a problem lists, and the letter that an answer stands for."""

import re
from collections import Counter
from collections.abc import Mapping
from functools import lru_cache

from quorum.answers.comparing.keys import canonical
from quorum.answers.comparing.order import asks_order
from quorum.answers.parsing.cleaning import clean, tidy
from quorum.answers.patterns import regex
from quorum.answers.policy import Policy

# `(A) 12`, `$\textbf{(A)}\ 12$`, `A) 12`, and at the start of a line `A. 12`, `A: 12` and `a) 12`
_LABEL = regex(
    r"(?:\\(?:text|textbf|textrm|mathrm|mathbf|mbox)\s?\{\s{0,2})?"
    r"(?:\((?P<bracketed>[A-K])\)|(?<![\w(])(?P<open>[A-K])\)|^[ \t*]{0,4}(?P<first>[A-K])[.:](?=\s)"
    r"|(?<![A-Za-z])(?:（(?P<wide>[A-K])）|(?P<chinese>[A-K])[．、])"
    r"|^[ \t*]{0,4}\(?(?P<small>[a-j])\)(?=\s))"
    r"(?:\s|\\ |\\quad|~|\}|\*){0,8}",
    re.MULTILINE,
)
# Two labels are more often parts of a problem, which ask something or take more words than a choice.
_PART = regex(
    r"[?？]|^\W*(?:find|compute|calculate|determine|show|prove|what|how|solve|evaluate|simplify|give)\b|求", re.I
)
_MAX_CHOICE_WORDS = 6
_FIGURE = regex(r"\[asy\](?:[^\[]|\[(?!/?asy\]))*+\[/asy\]")  # its code is full of points such as (A)
_LONGEST_VALUE = 500  # characters
_AFTER_VALUE = regex(r"(?:\\q{0,2}quad|\\\\|\\ |[\s$,;~*]|\\(?:text|textbf|mathrm)\s?\{\s{0,2}\Z)+\Z")
_CHOSEN = regex(r"(?:(?:[Oo]ption|[Cc]hoice) )?\(?(?P<letter>[A-K])(?:\)|(?=[.:]?\Z|[.:]\s))|\(?(?P<small>[a-j])\)")
# `C, 7`, `C (7)` and `C - 7`, but not `A, B or 7` and `C(7)`
_BEFORE_VALUE = regex(
    r"(?P<letter>[A-K])(?:\s?[,;:，、（]|[\s\\,~]+[-–—(\[])(?!.*(?<![\w°\\])(?<!circ )(?!(?P=letter))[A-K]\b)"
)
# `(C) 42` and `C. Paris`, but not `(A) and (B)`
_WITH_LETTER = regex(r"\(?(?P<letter>[A-K]|(?<=\()[a-d])[.:)]\s+(?!(?:and|or)\b|.*(?:[A-K]|\([a-e])\))\S")
_NAMED_VALUE = regex(r"\((?P<letter>[A-K])\)\s+(?!(?:and|or)\b|.*[A-K]\))(?P<value>\S.{0,200})")
_CHOICE_LINE = regex(
    r"(?i:[#> ]*(?:(?:final |my |best )?(?:conclusion|choice|option|selection|result|decision|verdict) ?[:：]? "
    r"|(?:so|thus|therefore|hence)[,:]? )?(?:option |choice )?)"
    r"[(\[]?(?P<letter>[A-K])(?:[)\].]{0,2}|[).:] (?P<text>.+))"
)
_SEVERAL = regex(r"\(?[A-K]\)?(?:(?:\s?(?:[,;&]|\band\b))*\s?\(?[A-K]\)?)+")  # `A, C and D`, `ACD`


def as_choice(answer: str, problem: str, expected: str | None) -> str | None:
    """The letter or letters that an answer chooses; None if this is no multiple choice, or the answer is no choice.

    If the problem lists no choices that can be read, but the expected answer is a letter, `(C) 42` is `C`. If it is
    `(C) 42`, so are `(C)` and `42`.
    """
    choices = _choices(problem)
    if (choices or (expected and _SEVERAL.fullmatch(expected))) and (several := _several_letters(answer)):
        return several if asks_order(problem) else "".join(sorted(several))
    if choices:
        return _letter(answer, choices)
    if expected is not None and (wanted := _NAMED_VALUE.fullmatch(expected.strip())):
        letters = {f"letter:{letter}": letter for letter in "ABCDEFGHIJK"}
        return _letter(answer, letters | {_key(wanted["value"]): wanted["letter"]})
    chosen = _WITH_LETTER.match(answer) or (answer[:1].isupper() and _BEFORE_VALUE.match(_unformatted(answer)))
    return chosen["letter"] if expected is not None and chosen and _key(expected).startswith("letter:") else None


def has_choices(problem: str) -> bool:
    """Whether a problem lists choices, such as `(A) 3`."""
    return bool(_choices(problem))


def closing_choice(solution: str, problem: str) -> str | None:
    """The letter in a last line that only names a choice: `C`, "Conclusion: C", or the choice as the problem has it."""
    choices = choice_texts(problem)
    if not choices:
        return None
    *earlier, last = solution[-2 * _LONGEST_VALUE :].strip().split("\n")
    found = _CHOICE_LINE.fullmatch(last.replace("*", "").strip())
    if found is None or found["letter"] not in choices:
        return None
    if earlier and (_LABEL.search(earlier[-1].lstrip("- ")[:8]) or len(earlier[-1].strip()) == 1):
        return None  # the end of a list of all choices
    is_whole = not found["text"] or _spelled(found["text"]) == _spelled(choices[found["letter"]])
    return found["letter"] if is_whole else None


def ends_with_choice(solution: str, problem: str) -> bool:
    """Whether a text ends with the words of a choice, and so is complete without a full stop."""
    texts = [text for text in choice_texts(problem).values() if " " in text]
    return bool(texts) and _spelled(solution[-_LONGEST_VALUE:]).endswith(tuple(map(_spelled, texts)))


def _spelled(text: str) -> str:
    return " ".join(text.casefold().split()).strip(' .*"')


@lru_cache(maxsize=4_096)
def choice_texts(problem: str) -> Mapping[str, str]:
    """The text of each choice by its letter; empty if there are no choices."""
    problem = _FIGURE.sub("", problem) if "[asy]" in problem else problem
    labels = _labels(problem)
    ends = [label.start() for _, label in labels[1:]] + [len(problem)]
    values = [problem[label.end() : end].split("\n")[0] for (_, label), end in zip(labels, ends, strict=False)]
    if len(labels) < 3 and not (len(labels) == 2 and _are_two_choices(problem, labels, values)):
        return {}
    texts = (_AFTER_VALUE.sub("", value[:_LONGEST_VALUE]) for value in values)
    return {letter: text for (letter, _), text in zip(labels, texts, strict=True)}


@lru_cache(maxsize=4_096)
def _choices(problem: str) -> Mapping[str, str]:
    """The letter of each choice by the canonical key of its value, and by `letter:C`."""
    keys = {letter: _key(text) for letter, text in choice_texts(problem).items()}
    counts = Counter(keys.values())
    by_value = {key: letter for letter, key in keys.items() if counts[key] == 1}
    return by_value | {f"letter:{letter}": letter for letter in keys}


def _labels(problem: str) -> list[tuple[str, re.Match[str]]]:
    """The last labels that run from A, or from F as in every second problem of the ACT, which has no I."""
    labels: list[tuple[str, re.Match[str]]] = []
    if not ("B" in problem or "H" in problem or "\nb)" in problem or "\n(b)" in problem):
        return labels
    for label in _LABEL.finditer(problem):
        letter = label[label.lastgroup or 0].upper()
        last = labels[-1][0] if labels else "@"
        if ord(letter) == ord(last) + 1 or (last, letter) == ("H", "J"):
            labels.append((letter, label))
        elif letter == "A" or (letter == "F" and len(labels) < 3):
            labels = [(letter, label)]
    return labels


def _are_two_choices(problem: str, labels: list[tuple[str, re.Match[str]]], values: list[str]) -> bool:
    """Whether two labels are choices, unlike the parts (a) and (b) of a problem and the arguments in f(A) and f(B)."""
    stand_alone = all(
        not problem[label.start() - 1 : label.start()].strip(" \n\t$?:？：*") or label[0][0] != "("
        for _, label in labels
    )
    is_listed = problem[: labels[0][1].start()].count("(") <= problem[: labels[0][1].start()].count(")")
    are_short = all(
        any(c.isalnum() for c in value) and len(value.split()) <= _MAX_CHOICE_WORDS and not _PART.search(value)
        for value in values
    )
    return stand_alone and are_short and labels[0][0] == "A" and not labels[0][1]["small"] and is_listed


def _key(value: str) -> str:
    return canonical(tidy(value) or "", Policy()).key


def _letter(answer: str, choices: Mapping[str, str]) -> str | None:
    """The letter that an answer names, or else the letter of its value."""
    chosen = _CHOSEN.match(text := _unformatted(answer))
    named = choices.get(f"letter:{(chosen['letter'] or chosen['small']).upper()}") if chosen else None
    is_small = len(answer) == 1 and answer.islower()  # `e` is Euler's number only if that is a choice
    leading = answer.upper() if is_small else text[0] if _BEFORE_VALUE.match(text) else None
    return named or choices.get(_key(answer)) or choices.get(f"letter:{leading}")


def _unformatted(answer: str) -> str:
    return re.sub(r"\\text(?:bf)?|[{}]", "", clean(answer)).strip()


def _several_letters(answer: str) -> str | None:
    """The letters of several choices: `ADC` for `A, D and C`; None if the answer is anything else."""
    text = _unformatted(answer)
    letters = re.findall("[A-K]", text) if _SEVERAL.fullmatch(text) else []
    return "".join(letters) if len(set(letters)) == len(letters) > 1 else None
