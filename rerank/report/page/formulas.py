"""Splits a text into plain text, formulas, and marks for its answer and its calculations.

The browser typesets a formula when it is shown; see `typeset/typeset.js`.
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Literal

MAX_LATEX = 400  # characters; longer formulas stay text

FORMULA = re.compile(
    r"\\(?<!\\\\)(?:\[(?P<bracket>.{1,400}?)\\\]|\((?P<paren>.{1,400}?)\\\)|(?P<boxed>boxed(?=\{)))"
    r"|\$(?:\$(?P<dollars>[^$]{1,400})\$\$"
    r"|(?<![\\$\w]\$)(?!\s)(?P<dollar>(?:\\\$|[^$\n]){1,400}(?<![\s\\]))\$(?![\d$]))",
    re.DOTALL,
)
PROSE = re.compile(r"[A-Za-z]{3,} [A-Za-z]{3,}")  # `$5 for lunch and 6$` is money, not mathematics
LATEX_IN_ANSWER = re.compile(r"\\[A-Za-z]|[\^_{}]")
DELIMITER = re.compile(r"\$|(?<!\\)\\[(\[]")
OPENING = {"bracket": r"\[", "paren": r"\(", "dollars": "$$", "dollar": "$", "boxed": ""}  # by the group of FORMULA

Formula = tuple[str, str]  # its LaTeX, and the delimiter that opens it
Segments = list[str | int]  # plain text, and indices of formulas


@dataclass(slots=True)
class Formulas:
    """The distinct formulas of a page. Texts refer to them by index."""

    entries: list[Formula] = field(default_factory=list)
    _indices: dict[Formula, int] = field(default_factory=dict)

    def index(self, formula: Formula) -> int:
        index = self._indices.setdefault(formula, len(self.entries))
        if index == len(self.entries):
            self.entries.append(formula)
        return index

    def segments(self, text: str) -> Segments:
        """Split a text into plain text and formulas: `$...$`, `$$...$$`, `\\(...\\)`, `\\[...\\]`, `\\boxed{...}`.

        A dollar sign is ambiguous: `$5 and $6` is money. It opens a formula only when no space follows,
        closes one only when no space precedes and no digit follows, and two words in a row without a
        backslash are prose.
        """
        return [segment for _, _, segment in self.pieces(text)]

    def pieces(self, text: str) -> list[tuple[int, int, str | int]]:
        """The segments of a text, with their start and end in it."""
        if "$" not in text and "\\" not in text:
            return [(0, len(text), text)]
        found: list[tuple[int, int, str | int]] = []
        end = 0
        for match in FORMULA.finditer(text):
            start, stop = match.span()
            kind = match.lastgroup or ""
            latex = match[kind]
            if kind == "boxed":
                stop = _closing_brace(text, stop)
                latex = text[start:stop]
            is_prose = kind == "dollar" and "\\" not in latex and PROSE.search(latex) is not None
            if start < end or not latex or is_prose:
                continue
            if start > end:
                found.append((end, start, text[end:start]))
            found.append((start, stop, self.index((latex, OPENING[kind]))))
            end = stop
        if end < len(text) or not found:
            found.append((end, len(text), text[end:]))
        return found

    def answer(self, text: str) -> Segments:
        """An answer as a single formula if it contains LaTeX, otherwise as text."""
        if LATEX_IN_ANSWER.search(text) and len(text) <= MAX_LATEX and not DELIMITER.search(text):
            return [self.index((text, ""))]
        return self.segments(text)


def _closing_brace(text: str, start: int) -> int:
    """The end of the braced group that opens at `start`; 0 if it is unclosed or too long."""
    depth = 0
    for i in range(start, min(len(text), start + MAX_LATEX)):
        depth += {"{": 1, "}": -1}.get(text[i], 0)
        if depth == 0:
            return i + 1
    return 0


Kind = Literal["mark", "wrong", "right"]  # the answer, a wrong calculation, a right one; the first wins in a formula
Span = tuple[int, int, Kind]
Marked = list[str | int | dict[Kind, Segments]]

_KINDS: tuple[Kind, ...] = ("mark", "wrong", "right")


def marked_segments(
    text: str,
    formulas: Formulas,
    *,
    answer: tuple[int, int] | None = None,
    marks: Iterable[tuple[int, int, bool]],
) -> Marked:
    """Split a solution into text, formulas and marked parts. A formula with a marked part is marked as a whole.

    Args:
        answer: where the answer stands.
        marks: the `claims` of the text.
    """
    spans = _apart(marks, answer)
    found: Marked = []
    first = last = 0
    for start, end, segment in formulas.pieces(text):
        if first == len(spans) or end <= spans[first][0]:
            found.append(segment)
            continue
        while first < len(spans) and spans[first][1] <= start:
            first += 1
        last = max(first, last)
        while last < len(spans) and spans[last][0] < end:
            last += 1
        inside = spans[first:last]
        if isinstance(segment, int):
            kinds = {kind for _, _, kind in inside}
            kind = next((kind for kind in _KINDS if kind in kinds), None)
            found.append({kind: [segment]} if kind else segment)
            continue
        at = start
        for span_start, span_end, kind in inside:
            span_start, span_end = max(span_start, at), min(span_end, end)
            if span_start > at:
                found.append(text[at:span_start])
            found.append({kind: [text[span_start:span_end]]})
            at = span_end
        if at < end:
            found.append(text[at:end])
    return found or [text]


def _apart(calculations: Iterable[tuple[int, int, bool]], answer: tuple[int, int] | None) -> list[Span]:
    """The answer and the calculations in their order, without overlaps. In `2 * 8 = 16 = 4 * 4`, two share the 16."""
    spans: list[Span] = []
    at = 0
    for start, end, is_right in calculations:
        start = max(start, at)
        if answer is not None and start < answer[1] and answer[0] < end:
            end = answer[0]
            at = answer[1]
        if start < end:
            spans.append((start, end, "right" if is_right else "wrong"))
            at = max(at, end)
    if answer is not None:
        spans.append((*answer, "mark"))
    return sorted(spans)
