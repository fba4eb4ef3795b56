"""The calculations that a solution claims to be true, without those that only look false."""

import re

from quorum.arithmetic.calculations import marked

_REACH = 60  # characters around a calculation that can change its meaning
_IN_IT = re.compile(
    r"(?<![A-Za-z\\'’])(?<![\d/] )(?<!/)[a-hj-wyz](?![A-Za-z])|\^\d [a-z]\b|π[a-z]"  # an unknown: (3)^2 h
    r"|- [A-Za-z]+ [a-z]"  # 49 - number in both = 44
    r"|\\%.*(?:\\times|\\cdot)|(?:\\times|\\cdot)[^=]*\\%"  # in a formula, 20\% is read as 20
    r"|^(?=.*(?:\\circ|°))(?=.*(?:\\pi|π|\\arc|\^\{-1))"  # degrees beside radians
    r"|\d!(?:\s*\Z|.*&=)|_\{?\d|\(\d+-[a-z]"  # an exclamation or factorial in plain text, a base, a "(2-year plan)"
    r"|(?:[a-z]+ ){3}of \d"  # 8 each will have a total of 6 * 8 = 48
    r"|^\s*\d+\s*(?:\\text\{[^{}]*\}\s*)?=",  # a value that is tested or converted: 25 m = 25 * 1000 mm
    re.DOTALL,
)
_BEFORE = re.compile(r"(?:\d |,\\!|\{,\}|\\,|\\\\)\Z")  # its first number began earlier: 1 1/2, 22,\!000
_AFTER = re.compile(
    r"\s?[*×/^]\s?[A-Za-z(]|,\\!|\{,\}"  # its last side goes on
    r"|[^.\n]*(?:remainder|\bR ?\d)|[^.]*\b(?:(?:is|does) not (?:true|hold|satisfy)|false|contradiction)"
)
_LABEL = re.compile(r"=[^=\d\n]*[a-z] \Z")  # Growth = height at the end of 2018 * 10% = 110 * 0.1
_ROUNDED = re.compile(r"\d\.\d.*≈")


def claims(text: str) -> list[tuple[int, int, bool]]:
    """Start, end and correctness of each calculation in a text. One that may mean something else is left out."""
    return [
        (start, end, is_right)
        for start, end, is_right in marked(text)
        if is_right or not _is_doubtful(text, start, end)
    ]


def false_calculations(text: str) -> list[str]:
    """The false calculations in a text, each written on one line."""
    return [" ".join(text[start:end].split()) for start, end, is_right in claims(text) if not is_right]


def _is_doubtful(text: str, start: int, end: int) -> bool:
    before, written, after = text[max(0, start - _REACH) : start], text[start:end], text[end : end + _REACH]
    is_label = _LABEL.search(before) and after.lstrip().startswith("=")
    return bool(
        is_label or _IN_IT.search(written) or _ROUNDED.search(written) or _BEFORE.search(before) or _AFTER.match(after)
    )
