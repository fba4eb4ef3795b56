"""Formulas in a text, as MathML for the scripts of the pages, with marks for its answer and its calculations.

Generated LaTeX may be hostile, and latex2mathml copies parts of it into attributes such as link targets and styles. So
its output is rebuilt from allowed tags, attributes and values only, and sent as JSON. Formulas that cannot be converted
are shown as their source.
"""

import html
import operator
import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any, Literal
from xml.etree.ElementTree import Element

from quorum.arithmetic.claims import claims

MAX_LATEX = 400  # characters; longer formulas stay text
MAX_NODES = 600
MAX_DEPTH = 40
MAX_FORMULAS = 30_000  # distinct formulas per page; each takes about 70 microseconds and 200 bytes

# tag -> number of children it must have; None for any
ALLOWED_TAGS: dict[str, int | None] = {
    "math": None, "mrow": None, "mi": 0, "mn": 0, "mo": 0, "ms": 0, "mtext": 0, "mspace": 0, "mfrac": 2,
    "msqrt": None, "mroot": 2, "mstyle": None, "msup": 2, "msub": 2, "msubsup": 3, "mover": 2, "munder": 2,
    "munderover": 3, "mtable": None, "mtr": None, "mtd": None, "menclose": None, "mpadded": None,
    "mphantom": None, "merror": None,
}  # fmt: skip
ALLOWED_ATTRIBUTES = frozenset({
    "accent", "accentunder", "columnalign", "columnlines", "columnspacing", "depth", "display",
    "displaystyle", "fence", "form", "height", "linethickness", "lspace", "mathvariant", "maxsize",
    "minsize", "movablelimits", "notation", "rowlines", "rowspacing", "rspace", "scriptlevel",
    "separator", "stretchy", "voffset", "width",
})  # fmt: skip
# Names, or lengths below 4 em: `\hspace{9999999em}` would make the page that wide
LENGTH = r"[+-]?(?:[0-3](?:\.\d{1,4})?|\.\d{1,4})(?:em|ex|px|pt)?"
ALLOWED_VALUE = re.compile(rf"[A-Za-z][A-Za-z ]{{0,39}}|{LENGTH}(?: {LENGTH}){{0,15}}")

# Definitions can expand without bound; the other commands copy their argument into an attribute
REFUSED_COMMAND = re.compile(
    r"\\(?:def|edef|gdef|let|(?:re)?newcommand|providecommand|newenvironment|DeclareMathOperator|"
    r"href|url|class|cssId|style|data|html\w*|include\w*|input)(?![A-Za-z])"
)

FORMULA = re.compile(
    r"(?=[\\$])(?:(?<!\\)\\\[(?P<bracket>.{1,400}?)\\\]"
    r"|(?<!\\)\\\((?P<paren>.{1,400}?)\\\)"
    r"|\$\$(?P<dollars>[^$]{1,400})\$\$"
    r"|(?<![\\$\w])\$(?!\s)(?P<dollar>(?:\\\$|[^$\n]){1,400}(?<![\s\\]))\$(?![\d$])"
    r"|(?P<boxed>\\boxed(?=\{)))",
    re.DOTALL,
)
PROSE = re.compile(r"[A-Za-z]{3,} [A-Za-z]{3,}")  # `$5 for lunch and 6$` is money, not mathematics
LATEX_IN_ANSWER = re.compile(r"\\[A-Za-z]|[\^_{}]")
# Numbers and plain words, which do not change the layout of a formula
LITERAL = re.compile(r"((?<=\\text\{)[A-Za-z ][A-Za-z0-9 ',.:/()-]*(?=\})|(?<![\d.^_])\d+(?:\.\d+)?)")
PLACEHOLDERS = tuple(str(7000 + number) for number in range(MAX_LATEX))

MathTree = list[Any]  # [tag, text], [tag, child, ...] or [tag, {attribute: value}, ...]; children are trees
Segments = list[str | int]  # plain text, and indices of formulas


@dataclass(slots=True)
class Formulas:
    """The distinct formulas of a page, as LaTeX with its MathML tree. Texts refer to them by index."""

    entries: list[tuple[str, MathTree]] = field(default_factory=list)
    _indices: dict[tuple[str, bool], int | None] = field(default_factory=dict)

    def index(self, latex: str, *, is_block: bool = False) -> int | None:
        """The index of a formula; None if it cannot be converted and stays text."""
        key = latex, is_block
        if key not in self._indices:
            tree = to_mathml(latex, is_block=is_block) if len(self.entries) < MAX_FORMULAS else None
            self._indices[key] = None if tree is None else len(self.entries)
            if tree is not None:
                self.entries.append((latex, tree))
        return self._indices[key]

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
            if match.start() < end:
                continue
            latex, stop, is_block = _delimited(text, match)
            index = None if latex is None else self.index(latex, is_block=is_block)
            if index is not None:
                if match.start() > end:
                    found.append((end, match.start(), text[end : match.start()]))
                found.append((match.start(), stop, index))
                end = stop
        if end < len(text) or not found:
            found.append((end, len(text), text[end:]))
        return found

    def answer(self, text: str) -> Segments:
        """An answer as a single formula if it contains LaTeX, otherwise as text."""
        index = self.index(text) if LATEX_IN_ANSWER.search(text) and "$" not in text else None
        return self.segments(text) if index is None else [index]


def to_mathml(latex: str, *, is_block: bool = False) -> MathTree | None:
    """Convert one formula.

    Returns:
        A tree of allowed nodes; None if the formula is too long, does not parse, defines commands, contains links, or
        gives MathML that browsers would draw wrongly.
    """
    if len(latex) > MAX_LATEX or REFUSED_COMMAND.search(latex):
        return None
    parts = LITERAL.split(latex if "\\ " in latex else latex.strip(" \n"))
    if (layout := _layout(tuple(parts[::2]), is_block)) is None:
        return _converted(latex, is_block)
    return _filled(layout, dict(zip(PLACEHOLDERS, parts[1::2], strict=False)))


@lru_cache(maxsize=4096)
def _layout(around_literals: tuple[str, ...], is_block: bool) -> MathTree | None:
    r"""The tree with placeholders, which most formulas share with others. None if one is split, as in `\frac12`."""
    placeholders = PLACEHOLDERS[: len(around_literals) - 1]
    tree = _converted("".join(map(operator.add, around_literals, (*placeholders, ""))), is_block)
    written = repr(tree)
    return tree if all(written.count(repr(placeholder)) == 1 for placeholder in placeholders) else None


def _filled(layout: MathTree, literals: Mapping[str, str]) -> MathTree:
    if isinstance(last := layout[-1], str):
        return [*layout[:-1], literals[last].replace(" ", "\u00a0")] if last in literals else layout
    return [_filled(part, literals) if isinstance(part, list) else part for part in layout]


def _converted(latex: str, is_block: bool) -> MathTree | None:
    from latex2mathml.converter import Converter

    try:
        element = Converter(display="block" if is_block else "inline").convert_to_element(latex)
        if sum(1 for _ in element.iter()) > MAX_NODES:
            return None
        return _rebuild(element, depth=0)
    except Exception:  # the library raises IndexError, KeyError, RecursionError, ... for formulas it cannot read
        return None


def _delimited(text: str, match: re.Match[str]) -> tuple[str | None, int, bool]:
    """The LaTeX of a match, where it ends, and whether it is displayed on its own line."""
    kind = match.lastgroup
    if kind == "boxed":
        stop = _closing_brace(text, match.end())
        return (None if stop is None else text[match.start() : stop]), stop or match.end(), False
    latex = match[kind or 0]
    is_prose = kind == "dollar" and "\\" not in latex and PROSE.search(latex) is not None
    return (None if is_prose else latex), match.end(), kind in ("bracket", "dollars")


def _closing_brace(text: str, start: int) -> int | None:
    """The end of the braced group that opens at `start`; None if it is unclosed or too long."""
    depth = 0
    for i in range(start, min(len(text), start + MAX_LATEX)):
        depth += {"{": 1, "}": -1}.get(text[i], 0)
        if depth == 0:
            return i + 1
    return None


def _rebuild(element: Element, *, depth: int) -> MathTree:
    """The element as a tree of allowed nodes.

    Raises:
        ValueError: a tag that is not allowed, a missing child, or an unknown command.
    """
    tag = element.tag
    if depth > MAX_DEPTH or ALLOWED_TAGS.get(tag, -1) not in (None, len(element)):
        raise ValueError(tag)
    if tag == "mrow" and len(element) == 1:
        return _rebuild(element[0], depth=depth + 1)
    text = html.unescape(element.text or "")
    if text.startswith("\\") and len(text) > 1:
        raise ValueError(text)
    attributes = {
        name: value
        for name, value in sorted(element.items())
        if name in ALLOWED_ATTRIBUTES and ALLOWED_VALUE.fullmatch(value) and value != "inline"
    }
    children = [_rebuild(child, depth=depth + 1) for child in element]
    return [tag, *([attributes] if attributes else []), *([text] if text else []), *children]


Kind = Literal["mark", "wrong", "right"]  # the answer, a wrong calculation, a right one; the first wins in a formula
Span = tuple[int, int, Kind]
Marked = list[str | int | dict[Kind, Segments]]

_KINDS: tuple[Kind, ...] = ("mark", "wrong", "right")


def marked_segments(
    text: str,
    formulas: Formulas,
    *,
    answer: tuple[int, int] | None = None,
    marks: Iterable[tuple[int, int, bool]] | None = None,
) -> Marked:
    """Split a solution into text, formulas and marked parts. A formula with a marked part is marked as a whole.

    Args:
        answer: where the answer stands.
        marks: the `claims` of the text, if they were read before.
    """
    spans = _apart(claims(text) if marks is None else marks, answer)
    found: Marked = []
    first = last = 0
    for start, end, segment in formulas.pieces(text):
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
