"""Split plain text, Markdown and LaTeX into the same tokens."""

import re
from collections.abc import Iterator
from functools import lru_cache
from typing import NamedTuple

from quorum.arithmetic.numerals import EXPONENT, NUMERAL, Numeral, read_numeral
from quorum.arithmetic.operators import OPERATORS

_UNSPACED = "\u0e00-\u0e7f\u3040-\u9fff"  # scripts whose words touch their numbers
_LETTER = r"(?:[^\W\d_²³¼-¾⅐-⅞⁰-₉π]|[\u0900-\u0e7f])"
_PATTERNS = {  # the first that matches decides
    "line": r"(?:\n|\A)[ \t]*+(?:[-*•]|\d{1,2}[.)](?!  \d))[ \t]|\n|\\\\",
    "other": r"\d++(?:(?::| : )\d++)++|\d++-[a-z]{2,}|0x[0-9a-fA-F]++"  # 7:40, 2-year, 0x1f, 7.  84
    r"|\d++\.  \d++|(?<!\d)\.\.\.|[<>!=]=|```(?s:.*?)(?:```|\Z)",
    "number": NUMERAL,
    "prose": r"(?:(?<=\n)|(?<=[.:] )|(?<=\n- )|\A)(?:\*\*)?[A-Za-z#]"  # a whole sentence, to save time
    r"(?:[^\n=≈＝.:\\`]++|\.\d|\\[()$%]){0,20}+(?=[.:][\s*]|\.\Z)",
    "phrase": r"(?<!\d)(?<!\d )[A-Z][a-z]++(?: [a-z]{2,}+(?= )){1,20}+",  # several words, to save time
    "e": r"e(?=\^)",
    "power": r"(?<=[\d)])\*\*(?=-?[\d(])|(?<=[\d)] )\*\*(?= -?[\d(])",
    "edge": r"\\[\[\]()]|\$\$|\\(?:begin|end)\{(?:align|gather|equation|split|eqnarray)[a-z*]{0,4}\}",
    "skip": r"\*\*|\\?\$|[€£¥₹&~`\"\r\u00a0]|(?<=\d\d)(?:\\l?dots|…)(?! ?\+)"
    r"|(?<=\d\d )\\l?dots(?= ?(?:[\n$]|\\[\])]|\Z))"
    r"|\\[,;:! ]|\\(?:left|right|[bB]igg?|displaystyle|boxed|mathbf)\b",
    "stop": r"<<|>>|[-=]>|[.,;:?。，：；→⇒]|\\(?:q?quad|implies|Rightarrow|therefore)\b",
    "equals": r"[=≈＝](?: (?:approximately|about|roughly)(?= \$?\d))?|\\approx(?![a-z])",
    "times": r"(?<= )[xX](?= [\d$(])|(?<=\d)x(?=[\d$])",
    "text": r"\\(?:text(?:bf|rm|it)?|mathrm|mbox) ?\{[^{}]{0,200}+\}",
    "logarithm": r"\\?log(?:_\{\d+\}|_?\d+|[₀-₉]+)",
    "word": rf"{_LETTER}++(?:['’_-]{_LETTER}++)*+",
    "sign": r"\\[A-Za-z]++|\\?(?s:.)",
}
_TOKEN = re.compile(
    rf"(?<=\d)(?P<scientific>{EXPONENT})|[ \t]*+(?:"
    + "|".join(f"(?P<{kind}>{pattern})" for kind, pattern in _PATTERNS.items())
    + r"|\Z)"
)
_SIGNS = {sign: name for name, operator in OPERATORS.items() for sign in operator.spellings.split()}
_SIGNS |= dict.fromkeys("([{", "open") | dict.fromkeys(")]}", "close")
_CALCULATES = re.compile(
    r"plus|minus|twice|double|triple|half|thirds?|squared|cubed|root|negative|divided|multiplied|choose"
    r"|(?:arc)?(?:sin|cos|tan)|hundred|thousand|(?:m|b|tr)illions?|dozens?",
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
        if (kind := match.lastgroup) is None or kind == "skip":
            continue
        written, (start, end), numeral = match[kind], match.span(kind), None
        if kind == "number":
            numeral = read_numeral(written, start, has_commas=has_commas)
            kind = kind if numeral else "other"
        elif kind == "word":
            kind = _SIGNS.get(written) or ("word" if _is_prose(text, start, end) else "other")
        elif kind in ("sign", "logarithm", "prose"):
            kind = _SIGNS.get(written, "other")
        elif kind == "phrase":
            kind = "other" if any(map(_calculates, written.split())) else "word"
        elif kind == "text":
            written = written.partition("{")[2][:-1].strip()
            kind = "other" if _calculates(written.partition(" ")[0]) else "word"
        yield Token(kind, written, start, end, numeral)


@lru_cache(maxsize=4096)
def _calculates(word: str) -> bool:
    return word in _SIGNS or _CALCULATES.fullmatch(word) is not None


def _is_prose(text: str, start: int, end: int) -> bool:
    """Unlike a variable, `5ab`, `gcd(`, or a word that changes a value."""
    if end - start == 1:
        return _ONE_LETTER_WORD.match(text, start) is not None
    word, after = text[start:end], text[end : end + 1]
    touches = text[start - 1 : start].isdigit() or after == "(" or after.isdecimal()
    return not (touches and word.isascii()) and not _calculates(word) and not _VARIABLES.match(text, start)
