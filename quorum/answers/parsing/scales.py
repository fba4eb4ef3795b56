"""Large numbers as other languages write them: `7万5000`, `70 тысяч`, `elfu 70` and `三十六`."""

import re
from collections.abc import Callable, Iterable
from decimal import Decimal
from functools import lru_cache

from quorum.answers.languages import LANGUAGES, Words, scale_words
from quorum.answers.patterns import regex

_SCALES = {"十": 10} | {word: scale for words in LANGUAGES.values() for word, scale in scale_words(words).items()}
_DIGITS = {digit: value for value, digit in enumerate("零一二三四五六七八九")} | {"〇": 0, "两": 2, "兩": 2}


def _any_scale(of: Callable[[Words], bool]) -> str:
    found = {word for words in LANGUAGES.values() if of(words) for word in scale_words(words)}
    return "|".join(sorted(found, key=lambda word: (-len(word), word)))


_SCALE = (
    rf"(?:(?:{_any_scale(lambda words: words.has_spaces)})(?![\w\u0980-\u0c7f])"
    rf"|(?!千[米克瓦卡焦帕赫伏字]|[百千]分[之点比]|พันธ)"  # 千米 is a kilometre
    rf"(?:{_any_scale(lambda words: not words.has_spaces)}))"
)
_NUMBER = r"(?:\d{1,3}(?:,\d{3}){1,4}|\d{1,15})(?:\.\d{1,9})?(?!\d)"
_SCALED = regex(
    rf"(?<![\d.,/^])(?:{_NUMBER}(?: ?{_SCALE}){{1,2}})(?: ?{_NUMBER}(?: ?{_SCALE}){{1,2}}){{0,4}}"
    r"(?:零?\d,?\d{0,3}(?!\d)| \d{3}(?!\d))?",
    re.IGNORECASE,
)
_LEADING = regex(rf"\b(?<!\d )({_any_scale(lambda words: words.scale_comes_first)}) ({_NUMBER})", re.IGNORECASE)
_IN_TEXT = regex(rf"(?<=\d)(?:\s|\\[, ]){{0,3}}\\(?:text|mathrm)\{{ ?({_SCALE}[^{{}}]{{0,30}})\}}", re.IGNORECASE)
_PART = regex(rf"{_NUMBER}|{_SCALE}", re.IGNORECASE)
_SCALE_WORD = regex(rf"(?<![a-zа-я]){_SCALE}", re.IGNORECASE)
_STEMS = tuple(word for word in _SCALES if not any(other != word and other in word for other in _SCALES))
_ASCII_STEMS = tuple(filter(str.isascii, _STEMS))
# Only before a word that counts, since 三角形 is a triangle.
_NUMERAL = regex(
    r"(?!.*[一二三四五六七八九]{2})([一二三四五六七八九两兩十百千零][一二三四五六七八九两兩十百千万萬亿億零]{0,24}?)"
    r"((?:千?[米克]|[个個人元円只本枚天岁歳名件张条]|美元|小时|分钟|時間|ドル)?)(?:です)?"
)


def without_scale_words(text: str) -> str:
    """Write `7万5000円` as `75000円`. English text stays as it is."""
    if not _may_have_scale(text):
        return text
    text = _LEADING.sub(r"\2 \1", _IN_TEXT.sub(r" \1", text))
    return _SCALED.sub(lambda found: _total(_PART.findall(found[0].lower())), text)


def without_numerals(answer: str) -> str:
    """Write an answer that is a Chinese or Japanese numeral in digits."""
    found = None if answer.isascii() else _NUMERAL.fullmatch(answer)
    return _total(str(_DIGITS.get(sign, sign)) for sign in found[1]) + found[2] if found else answer


@lru_cache(maxsize=4_096)
def scales_in(text: str) -> frozenset[int]:
    """The scales that a text counts in, such as 10,000 for 万元."""
    words = _SCALE_WORD.findall(text.lower()) if _may_have_scale(text) else []
    return frozenset(_SCALES[word] for word in words if word in _SCALES)


def _may_have_scale(text: str) -> bool:
    return " the " not in text and any(map(text.lower().__contains__, _ASCII_STEMS if text.isascii() else _STEMS))


def _total(parts: Iterable[str]) -> str:
    """A scale multiplies all before it, back to a larger one: 1亿2千3百万 is 1亿 + (2千 + 3百)万."""
    groups: list[tuple[int, Decimal]] = []
    for part in parts:
        if part[0].isdigit():
            groups.append((1, Decimal(part.replace(",", ""))))
            continue
        scale, smaller = _SCALES.get(part, 1), []
        while groups and groups[-1][0] <= scale:
            smaller.append(groups.pop()[1])
        groups.append((scale, Decimal(sum(smaller) if smaller else 1) * scale))
    return f"{Decimal(sum(value for _, value in groups)).normalize():f}"
