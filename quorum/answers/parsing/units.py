"""Read the words after a value, which words.py has told from variables. Recognize dates and times of day."""

import math
import re

from flint import fmpq

from quorum.answers.parsing import nodes
from quorum.answers.parsing.lexer import UNIT_LETTERS, Token, TokenReader
from quorum.answers.parsing.nodes import Node
from quorum.answers.parsing.numbers import UNIT
from quorum.answers.parsing.words import CURRENCY_CODES, is_word
from quorum.answers.patterns import regex
from quorum.answers.policy import ParseError

CURRENCIES = {"$": "dollar", "currency": "currency", "euro": "euro", "pounds": "pound", "yen": "yen", "rupee": "rupee"}
_SCALES = {
    "dozen": 12, "hundred": 100, "thousand": 10**3, "million": 10**6, "billion": 10**9, "trillion": 10**12,
}  # fmt: skip
# Words after a number that mean more than a unit: 20% increase, 3 km north
MEANINGFUL = frozenset(
    "less more than increase decrease increased decreased profit loss gain north south east west above below left "
    "right ago later before after over under out to from if not no remainder plus minus".split()
)
# The same in other scripts, where no space may separate it from a unit: 24人以上
_BOUND = regex(
    "以上|以下|以内|以外|未満|未满|超|多于|少于|이상|이하|미만|초과|больше|меньше|более|менее|más|أكثر|أقل|से अधिक|से कम"
)
# A number among the words, or a first word that changes the value: `5 \text{ or 7}`, `5 squared`
_CHANGES_VALUE = regex(
    r"(?<![\w^{-])(?<![\^{-] )\d"
    r"|^(?:squared|cubed|factorial|or|and|(?:hundred|thousand|[mb]illion|ten|third|fif)(?:th)?s)\b"
)
_SYMBOLS = frozenset((*UNIT_LETTERS, "C", "F", "mu", "Omega"))


class UnitReader(TokenReader):
    """Reads units."""

    def scale_word(self, value: Node) -> Node | None:
        """Read a word like `million` after a number, but not the words after it."""
        token = self.peek()
        if token.kind not in ("word", "text") or not _is_numeric(value):
            return None
        word, _, rest = token.value.partition(" ")
        if word.casefold() not in _SCALES:
            return None
        self.tokens[self.position] = Token("text", rest, True)
        self.position += not rest
        return nodes.Number(fmpq(_SCALES[word.casefold()]))

    def unit(self, value: Node) -> str | None:
        """Read the unit after a number; None if there is no unit."""
        token = self.peek()
        if token.kind == "cmd" and token.value in CURRENCIES:
            self.next()
            return CURRENCIES[token.value]
        return self.unit_words() if self.starts_unit(value) else None

    def starts_unit(self, value: Node) -> bool:
        kind, words, _ = self.peek()
        if kind == "text":
            return _is_numeric(value) or (len(words) > 1 and all(map(_is_counted, words.split())))
        if kind == "word":
            return _is_numeric(value) and (is_word(words) or len(words) > 3 or words in CURRENCY_CODES)
        return words == "pmod" or (kind == "sym" and isinstance(value, nodes.Degree) and words in "CFK")

    def unit_words(self) -> str:
        words: list[str] = []
        while True:
            token = self.peek()
            is_symbol = token.kind == "sym" and (token.value in _SYMBOLS or words[-1:] in (["/"], ["pmod"]))
            is_symbol = is_symbol or (bool(words) and token.value == "a" and bool(UNIT.fullmatch(self.peek(1).value)))
            if is_symbol or token.kind in ("text", "word", "fn") or token.value == "pmod":
                words.append(self.next().value)
            elif words and self.at("^") and self.peek(1).kind in ("num", "op"):
                self.next()
                negative = self.accept("{") and self.accept("-")
                words.append(("^-" if negative else "^") + self.next().value)
                self.accept("}")
            elif words and self.at("/", "*") and self.peek(1).kind in ("text", "word", "sym", "fn"):
                words.append(self.next().value)
            elif words and words[-1] == "pmod" and self.accept("{"):
                words.append(self.next().value)
                self.expect("}")
            else:
                break
        text = " ".join(words)
        if not text.startswith("pmod") and (self.peek().kind in ("num", "sym") or _CHANGES_VALUE.search(text)):
            raise ParseError("the value goes on after these words")  # 5 feet 6 inches, 2 times x
        if any(word.casefold() in MEANINGFUL for word in text.split()) or (not text.isascii() and _BOUND.search(text)):
            raise ParseError("these words mean more than a unit")
        return text


def _is_counted(word: str) -> bool:
    """Whether a word after a formula is a unit or a plural, as in `2n moves`, unlike those in `n is odd`."""
    word = word.strip("().,")
    return bool(
        UNIT.fullmatch(re.split(r"[/^]", word)[0]) or (len(word) > 3 and word.endswith("s")) or not word.isascii()
    )


def _is_numeric(node: Node) -> bool:
    """Whether a unit can follow: only after numbers and constants."""
    match node:
        case nodes.Number():
            return True
        case nodes.Symbol(name=name):
            return name == "pi"
        case nodes.Negative(operand=inner) | nodes.Degree(operand=inner) | nodes.Braces(content=inner):
            return _is_numeric(inner)
        case nodes.Quantity():
            return True
        case nodes.Binary(left=left, right=right):
            return _is_numeric(left) and _is_numeric(right)
        case nodes.Apply(arguments=arguments):
            return all(map(_is_numeric, arguments))
        case _:
            return False


def singular(unit: str) -> str:
    """The unit in singular and lower case: `Dollars` becomes `dollar`."""
    unit = " ".join(unit.casefold().split())
    return unit[:-1] if len(unit) > 3 and unit.endswith("s") and not unit.endswith("ss") else unit


_MONTHS = "january february march april may june july august september october november december".split()
MONTH = (
    r"(?:Jan(?:uary)?|Feb(?:ruary)?|Mar(?:ch)?|Apr(?:il)?|May|June?|July?|Aug(?:ust)?|Sept?(?:ember)?"
    r"|Oct(?:ober)?|Nov(?:ember)?|Dec(?:ember)?)\.?"
)
_MONTH = rf"(?P<month>{MONTH})"
_DAY = r"(?P<day>\d{1,2})(?:st|nd|rd|th)?"
_YEAR = r"(?P<year>\d{4})"
_WEEKDAY = r"(?:(?:mon|tues|wednes|thurs|fri|satur|sun)day,?\s+)?"
_DATES = tuple(
    regex(_WEEKDAY + pattern, re.IGNORECASE)
    for pattern in (
        rf"{_MONTH}\s+{_DAY}(?:\s*,?\s*{_YEAR})?",
        rf"(?:the\s+)?{_DAY}\s+(?:of\s+)?{_MONTH}(?:\s*,?\s*{_YEAR})?",
        r"(?P<year>\d{4})[-/](?P<number>\d{1,2})[-/](?P<day>\d{1,2})",
    )
)
_IN_NUMBERS = regex(r"(\d\d?)([-/.])(\d\d?)\2([12]\d{3}|\d\d)")
DATE = regex(  # in a text
    rf"(?<![\d/.-])(?:\d\d?(?:/\d\d?/|-\d\d?-|\.\d\d?\.)\d{{4}}|\d{{4}}-\d\d-\d\d)(?!\d)"
    rf"|\b{MONTH}\s\d{{1,2}}(?:st|nd|rd|th)?(?!\d)(?:,?\s\d{{4}})?"
    rf"|\b\d{{1,2}}(?:st|nd|rd|th)?\s{MONTH}(?:\s\d{{4}})?(?![A-Za-z])"
)
_TIME_OR_DAY = regex(r"\d{1,4}\s*[-/:a-zA-Z.]")
_TIME = regex(r"(\d{1,2})(?::(\d{2}))?(?::(\d{2}))?\s*(a\.?m\.?|p\.?m\.?|noon|midnight)?", re.IGNORECASE)


def moment_key(text: str) -> str | None:
    """The key of a date or a time of day; None for everything else.

    `May 5, 2020`, `5 May 2020` and `2020-05-05` are the same date. `5/6/2020` may be in May or in June, so it only
    equals `05/06/2020`. `3:30 pm` is 15:30. Without am or pm, `7:32` is read as the ratio of 7 to 32, but `2:30` is a
    time, because a ratio would be in lowest terms.
    """
    if len(text) > 40 or not (text[:1].isalpha() or _TIME_OR_DAY.match(text)):
        return None
    text = text.replace("\\text", "").replace("{", "").replace("}", "").replace("\\", "").strip()
    for pattern in _DATES:
        if date := pattern.fullmatch(text):
            return _date_key(date)
    if date := _IN_NUMBERS.fullmatch(text):
        return _ambiguous_date_key(date[1], date[3], date[4])
    time = _TIME.fullmatch(text)
    return _time_key(time) if time else None


def _date_key(date: re.Match[str]) -> str | None:
    parts = date.groupdict()
    name = parts.get("month")
    month = int(parts["number"]) if name is None else _month(name)
    day = int(parts["day"])
    if not (1 <= month <= 12 and 1 <= day <= 31):
        return None
    return f"date:{parts['year'] or '----'}-{month:02}-{day:02}"


def _ambiguous_date_key(first: str, second: str, year: str) -> str | None:
    """The key of a date whose day and month may be in either order; None if the numbers are a calculation."""
    low, high = sorted((int(first), int(second)))
    # With a short year and no leading zero, `12/6/20` may be a quotient.
    is_date = 1 <= low <= 12 and high <= 31 and (len(year) == 4 or "0" in (first[0], second[0], year[0]))
    return f"date:{int(first)}/{int(second)}/{year}" if is_date else None


def _month(name: str) -> int:
    return next(number for number, month in enumerate(_MONTHS, start=1) if month.startswith(name.lower()[:3]))


def _time_key(time: re.Match[str]) -> str | None:
    hour, minute, second = int(time[1]), int(time[2] or 0), int(time[3] or 0)
    half = (time[4] or "").lower().replace(".", "")
    if minute > 59 or second > 59 or hour > 24:
        return None
    if not half:
        if time[2] is None or (time[3] is None and math.gcd(hour, minute) == 1):
            return None
    elif hour > 12:
        return None
    elif half in ("am", "midnight"):
        hour %= 12
    elif half in ("pm", "noon"):
        hour = hour % 12 + 12
    return f"time:{hour:02}:{minute:02}:{second:02}" + ("" if half else "?")
