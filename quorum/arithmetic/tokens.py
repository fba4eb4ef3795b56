"""Split plain text, Markdown and LaTeX into the same tokens."""

import re
from collections.abc import Iterator
from typing import NamedTuple

from quorum.arithmetic.numerals import NUMERAL, Numeral, read_numeral

_UNSPACED = "\u0e00-\u0e7f\u3040-\u9fff"  # scripts whose words touch their numbers
_LETTER = r"(?:[^\W\d_²³¼-¾⅐-⅞⁰-₉π]|[\u0900-\u0e7f])"
_PATTERNS = {  # the first that matches decides
    "line": r"(?:\n|\A)[ \t]*+(?:[-*•]|\d{1,2}[.)])[ \t]|\n|\\\\",
    "other": r"\d++(?:(?::| : )\d++)++|\d++-[a-z]{2,}|0x[0-9a-fA-F]++"  # 7:40, 2-year, 0x1f
    r"|(?<!\d)\.\.\.|[<>!=]=|```(?s:.*?)(?:```|\Z)",
    "number": NUMERAL,
    "prose": r"(?:(?<=\n)|(?<=[.:] )|\A)[A-Za-z#][^\n=≈＝.:\\`]*+(?=[.:]\s)",  # a whole sentence, to save time
    "power": r"\^|(?<=[\d)])\*\*(?=-?[\d(])|(?<=[\d)] )\*\*(?= -?[\d(])",
    "edge": r"\\[\[\]()]|\$\$|\\(?:begin|end)\{(?:align|gather|equation|split|eqnarray)[a-z*]{0,4}\}",
    "skip": r"\*\*|\\?\$|[€£¥₹&~`\"\r\u00a0]|(?<=\d)(?:\\l?dots|…)|(?<=\d\d )\\l?dots(?= ?(?:[\n$]|\\[\])]|\Z))"
    r"|\\[,;:! ]|\\(?:left|right|[bB]igg?|displaystyle|boxed|mathbf)\b",
    "stop": r"<<|>>|[-=]>|[.,;:?。，：；→⇒]|\\(?:q?quad|implies|Rightarrow|therefore)\b",
    "equals": r"[=≈＝](?: (?:approximately|about|roughly)(?= \$?\d))?|\\approx(?![a-z])",
    "times": r"[*×·⋅]|\\(?:times|cdot|\*)(?![a-z])|(?<= )[xX](?= [\d$(])|(?<=\d)x(?=[\d$])",
    "text": r"\\(?:text(?:bf|rm|it)?|mathrm|mbox) ?\{[^{}]{0,200}+\}",
    "word": rf"{_LETTER}++(?:['’_-]{_LETTER}++)*+",
    "sign": r"\\[A-Za-z]++|\\?(?s:.)",
}
_TOKEN = re.compile(r"(?![ \t])(?:" + "|".join(f"(?P<{kind}>{pattern})" for kind, pattern in _PATTERNS.items()) + ")")
_SIGNS = {
    sign: kind
    for kind, signs in {
        "plus": "+", "minus": "- − –", "over": r"/ ÷ \div", "percent": r"% \%", "factorial": "!", "square": "²",
        "cube": "³", "open": "( [ {", "close": ") ] }", "frac": r"\frac \dfrac \tfrac", "binom": r"\binom \dbinom",
        "root": r"\sqrt √ sqrt", "pi": r"\pi π pi",
    }.items()
    for sign in signs.split()
}  # fmt: skip
_CALCULATES = re.compile(
    r"plus|minus|twice|double|triple|half|thirds?|squared|cubed|root|negative|divided|multiplied|choose|log|ln"
    r"|(?:arc)?(?:sin|cos|tan)|hundred|thousand|[mb]illions?|dozens?",
    re.IGNORECASE,
)
_ONE_LETTER_WORD = re.compile(
    rf"[aAI] [a-z]{{2}}|(?<=\d )(?<!\^\d )[mgL]|(?<=[a-z]/)[hs]|(?<!\d)[\u0400-\u04ff]|[{_UNSPACED}]"
)
_VARIABLES = re.compile(
    r"\w_|\w-\w\b|(?:(?<=[})π])|(?<=[})π] )|(?<=pi ))(?!of|is|in|to|[ck]m|kg|ft)(?:\w\w|[A-Z]{3})\b"
)


class Token(NamedTuple):
    """`kind` is a key of `_PATTERNS` or a value of `_SIGNS`. "other" is mathematics that is not read."""

    kind: str
    text: str
    start: int
    end: int
    numeral: Numeral | None = None


def tokens(text: str, *, has_commas: bool) -> Iterator[Token]:
    for match in _TOKEN.finditer(text):
        kind, written, numeral = str(match.lastgroup), match[0], None
        if kind == "skip":
            continue
        if kind == "number":
            numeral = read_numeral(match, has_commas=has_commas)
            kind = kind if numeral else "other"
        elif kind == "prose":
            kind = "other"
        elif kind == "text":
            written = written.partition("{")[2][:-1].strip()
            kind = "other" if _CALCULATES.fullmatch(written.partition(" ")[0]) else "word"
        elif kind in ("sign", "word"):
            kind = _SIGNS.get(written) or ("word" if kind == "word" and _is_prose(match) else "other")
        yield Token(kind, written, *match.span(), numeral)


def _is_prose(word: re.Match[str]) -> bool:
    """Unlike a variable, `5ab`, `gcd(`, or a word that changes a value."""
    text, start, end = word.string, *word.span()
    if end - start == 1:
        return _ONE_LETTER_WORD.match(text, start) is not None
    touches = text[start - 1 : start].isdigit() or text[end : end + 1] == "(" or text[end : end + 1].isdecimal()
    return (
        not (touches and word[0].isascii()) and not _CALCULATES.fullmatch(word[0]) and not _VARIABLES.match(text, start)
    )
