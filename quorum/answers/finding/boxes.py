"""Answers in a box or between tags: `\\boxed{5}`, `<answer>5</answer>`, `{"answer": 5}`."""

import re
from bisect import bisect_left
from collections.abc import Sequence
from itertools import pairwise
from typing import NamedTuple

from quorum.answers.patterns import regex

# JSON with an unescaped "\boxed" or "\fbox" is read with a control character in place of "\b" or "\f".
# Some models forget the backslash.
_OPENING = regex(
    r"(?:(?P<slashes>\\{1,8})(?:boxed|fbox|framebox)(?![A-Za-z])|\x08oxed|\x0cbox|boxed(?=\{))[ \t]{0,8}\n?[ \t]{0,8}"
)
_OPENING_REACH = 16  # characters before "ox", which is much faster to search for
_MACRO = regex(r"\\(?:boxed|fbox|framebox)(?![A-Za-z])")
_BARE = regex(r"(?:\\[A-Za-z]{1,20}|\{[^{}$\n]{0,200}\}|[^\s$\\{}]){1,100}")
_BARE_VALUE = regex(r"[^\\]*\d|\\[A-Za-z]|[A-Za-z]\Z")
_BRACE = regex(r"\\.|[{}]", re.DOTALL)
_SUFFIX = regex(r"\s{0,2}\$?\s{0,2}(?:(?P<base>_\{?\d{1,2}\}?)|(?P<percent>\\?%|percent\b|pct\b))")
_EARLY_END = regex(r"\$|\\\)|\\\]|\n")
_PLACEHOLDER = regex(
    r"(?:[\s.,:;?_~{}$]|\\[.,;:! ]|\\[cl]?dots\b|\\q?quad\b|\\(?:h|v)?phantom\b|…|□|⋯"
    r"|\\text\{|\\(?:text|math)(?:rm|bf|it)\{|\*"
    r"|[<\[]?(?:your |the |insert |final[ _])*(?:answer|result|number)(?: here)?[>\]]?){0,40}",
    re.IGNORECASE,
)
_JOINT = regex(
    r"(?:[\s$~,;&{}]|\\[()\[\],;:! ]|\\\\|\\q?quad\b|\\(?:text|textrm|mathrm|mbox|textbf)\s?\{"
    r"|\b(?:and|or)\b|\bfor\s(?:part\s)?\(?[a-h1-9]\)?|[A-Za-z](?:_\{?\w{1,3}\}?)?\s?="
    r"|[A-Za-z]\([A-Za-z0-9]\)\s?=){0,60}"
)
_NAME = regex(r"(?<![A-Za-z\\])([A-Za-z](?:_\w|_\{\w{1,3}\})?(?:\([A-Za-z0-9]\))?)\s?=\s?[$\s]{0,3}\Z")
_CONNECTIVE = regex(r"[,;&]|\b(?:and|or)\b")
_LONGEST_JOINT = 120
_PART = regex(r"(?:(?<![^\s*])\(|(?<![^\n*])|[Pp]art )([a-h])\)(?=[\s*:])")
_LABEL_REACH = 200  # characters


class Box(NamedTuple):
    """A box, or several boxes that form one answer."""

    start: int
    end: int
    contents: tuple[str, ...]


def find_boxes(text: str) -> list[Box]:
    """Find the boxed answers of a text, in order. Boxes joined by "and", "or" or a comma are returned as one.

    If boxes are nested, the innermost one counts. Empty boxes and placeholders (`\\boxed{}`, `\\boxed{answer}`) repeat
    an instruction and are skipped. So is an unfinished box at the end, because `\\boxed{12` might have become 128. But
    `$\\boxed{12$` counts: the formula was closed, and only the brace was forgotten.
    """
    if "box" not in text and "\x08oxed" not in text:
        return []
    openings = list(_OPENING.finditer(text, max(0, text.find("ox") - _OPENING_REACH)))
    if not openings:
        return []
    closing = _matching_braces(text, {m.end() for m in openings if text.startswith("{", m.end())})
    singles = []
    for number, opening in enumerate(openings):
        following = openings[number + 1].start() if number + 1 < len(openings) else len(text)
        box = _read_box(text, opening, closing, following)
        if box is not None:
            singles.append(box)
    return _join(text, singles)


def _matching_braces(text: str, wanted: set[int]) -> dict[int, int]:
    """The closing position of each wanted opening brace. Escaped braces belong to sets and are ignored."""
    closing: dict[int, int] = {}
    opened: list[int] = []
    for match in _BRACE.finditer(text, min(wanted, default=len(text))):
        if match[0] == "{":
            opened.append(match.start())
        elif match[0] == "}" and opened:
            start = opened.pop()
            if start in wanted:
                closing[start] = match.start()
    return closing


def _read_box(text: str, opening: re.Match[str], closing: dict[int, int], following: int) -> Box | None:
    start = opening.end()
    if not text.startswith("{", start):
        bare = _BARE.match(text, start, following)
        end = bare.end() if bare else start
        content = bare[0].rstrip(".,;:") if bare else ""
        if not _BARE_VALUE.match(content):
            return None  # "write it in \\boxed notation"
    elif start in closing:
        end = closing[start] + 1
        if following < end:
            return None  # contains another box, which is read separately
        content = text[start + 1 : end - 1]
    else:
        stop = _EARLY_END.search(text, start, min(following, start + 400))
        if stop is None or "\\begin" in text[start : stop.start()]:
            return None
        end, content = stop.start(), text[start + 1 : stop.start()]
    if is_placeholder(content):
        return None
    if opening["slashes"] and len(opening["slashes"]) == 2:
        content = content.replace("\\\\", "\\")  # the whole text is escaped twice
    return Box(opening.start(), end, (content + _suffix(text, end),))


def is_placeholder(content: str) -> bool:
    """Whether a box or tag holds nothing but an instruction: `...`, `your answer here`."""
    return _PLACEHOLDER.fullmatch(content) is not None


def is_empty_box(answer: str) -> bool:
    box = _MACRO.search(answer) if "box" in answer else None
    return box is not None and is_placeholder(answer[box.end() :]) and not any(map(str.isdigit, answer))


def _suffix(text: str, end: int) -> str:
    """The base or percent sign right after a box, which belongs to the answer: `\\boxed{101}_2`."""
    suffix = _SUFFIX.match(text, end)
    if suffix is None:
        return ""
    return suffix["base"] or r"\%"


def _join(text: str, boxes: list[Box]) -> list[Box]:
    """Merge neighbors separated only by "and", "or", a comma or the name of the second box, and the parts (a), (b), ...

    `$\\boxed{2}$ and $\\boxed{3}$` is one answer; `$\\boxed{2}$, so $x + 1 = \\boxed{3}$` is two.
    """
    groups: list[list[Box]] = []
    part = None  # the last one of a group that began with part (a)
    for box in boxes:
        floor = groups[-1][-1].end if groups else 0
        label = _label(text, floor, box.start) if len(boxes) > 1 else None
        is_next = part is not None and label == part + 1 and box.start - floor <= _LABEL_REACH
        if is_next or (groups and _is_joint(text[floor : box.start])):
            groups[-1].append(box)
            part = label if is_next else part
        else:
            groups.append([box])
            part = 0 if label == 0 else None
    return [Box(g[0].start, g[-1].end, _contents(text, g)) for g in groups]


def _label(text: str, floor: int, end: int) -> int | None:
    """The number of the last part that begins shortly before a box: 0 for (a)."""
    letters = _PART.findall(text, max(floor, end - _LABEL_REACH), end)
    return ord(letters[-1]) - ord("a") if letters else None


def _contents(text: str, group: list[Box]) -> tuple[str, ...]:
    """The content of each box in a group, with the names if all have one: `x = \\boxed{2}, y = \\boxed{5}`."""
    contents = [box.contents[0].strip() for box in group]
    if len(group) > 1:
        names = [_NAME.search(text[max(0, box.start - 24) : box.start]) for box in group]
        if all(names):
            contents = [f"{name[1]} = {content}" for name, content in zip(names, contents, strict=True) if name]
    return tuple(dict.fromkeys(contents))


def _is_joint(gap: str) -> bool:
    return (
        len(gap) <= _LONGEST_JOINT
        and not re.search(r"\n[ \t]*\n", gap)
        and _CONNECTIVE.search(_MACRO.sub("", gap)) is not None
        and _JOINT.fullmatch(gap) is not None
    )


ANSWER_TAG = regex(
    r"[<\[](?:(?P<slash>/?)(?:final[_ -]?)?ans(?:wer)?|\|(?:begin|(?P<end>end))_of_box\|)[>\]]", re.IGNORECASE
)
_FIELD = regex(  # of a JSON object, with a string, a number or a list of numbers
    r'"(?:final[_ -]?)?answer"\s{0,4}:\s{0,4}'
    r'(?:"(?P<string>(?:[^"\\]|\\.)*+)"|(?P<value>\[[^\[\]"]*+\]|-?\d[\d.e+-]*+))',
    re.IGNORECASE | re.DOTALL,
)
_ACTION = regex(  # at the end of a line: how an agent hands in its answer, or a verdict that is not one of two
    r"(?:(?<!\w)(?:Answer|Finish|final_answer)"
    r"""(?:\[([^\[\]\n]{1,200})\]|\((?:answer=)?(?:"([^"\n]{1,200})"|'([^'\n]{1,200})'|(-?\d[\d.]{0,30}))\))"""
    r"""|(?<!or )(?<!or \W)(?<!/)\[((?i:yes|no))\])(?=[ \t."'*`]{0,8}$)""",
    re.MULTILINE,
)
_ACTION_HINTS = ("nswer(", "nswer[", "Finish", "es]", "o]", "ES]", "NO]")
_ONLY_TOKENS = regex(r"\s*+(?:<[^<>\s]{1,30}>\s*+)*+")
_MENTION = regex(r"\W{0,4}(?:and|to|or|\.\.\.)?\W{0,4}")  # "between <answer> and </answer>"
_UNFINISHED = regex(r"[<\[]answer[>\]](?!\s{0,2}tags?\b)[^\n<]{1,2000}\s{0,8}\Z", re.IGNORECASE)


def find_tags(text: str, boxes: Sequence[Box]) -> list[Box]:
    """Find the contents of `<answer>`, `[ANSWER]` and GLM's `<|begin_of_box|>`, in order, outside of boxes.

    The field `answer` or `final_answer` of a JSON object counts as a tag, because APIs can ask for such objects. So do
    `Finish[5]`, `Answer("C")` and `[Yes]` at the end of a line, but not `Answer[0] = 3` or "[Yes] or [No]". Tags with
    another tag or a box inside, and placeholders (`<answer>...</answer>`), are skipped. A tag that is still open at the
    end of the last line counts, because many samplers stop at `</answer>` and leave it out.
    """
    fields = list(_FIELD.finditer(text)) if 'nswer"' in text else []
    actions = list(_ACTION.finditer(text)) if any(map(text.__contains__, _ACTION_HINTS)) else []
    if not fields and not actions and "<" not in text and "[" not in text:
        return []
    tags = list(ANSWER_TAG.finditer(text))
    found = [Box(field.start(field.lastgroup or 0), field.end(), (_unescaped(field),)) for field in fields]
    found += [Box(action.start(), action.end(), (action[action.lastindex or 0],)) for action in actions]
    found += [
        Box(opening.start(), closing.end(), (text[opening.end() : closing.start()],))
        for opening, closing in pairwise(tags)
        if (closing["slash"] or closing["end"]) and not (opening["slash"] or opening["end"])
    ]
    if tags and (unfinished := _UNFINISHED.match(text, tags[-1].start())):
        found.append(Box(tags[-1].start(), unfinished.end(), (text[tags[-1].end() : unfinished.end()],)))
    starts = [box.start for box in boxes]
    return [
        tag
        for tag in found
        if not (is_placeholder(tag.contents[0]) or _MENTION.fullmatch(tag.contents[0]))
        and ((index := bisect_left(starts, tag.end)) == 0 or boxes[index - 1].end <= tag.start)
    ]


def final_tag(text: str, floor: int) -> int | None:
    """Where the answer tag opens that a text ends with, apart from special tokens; None if it ends otherwise."""
    tags = list(ANSWER_TAG.finditer(text, floor))[-2:]
    is_pair = [tag["slash"] for tag in tags] == ["", "/"]
    return tags[0].start() if is_pair and _ONLY_TOKENS.fullmatch(text, tags[1].end()) else None


def _unescaped(field: re.Match[str]) -> str:
    """The value of a JSON field. Single backslashes stay, because models forget to escape those of LaTeX."""
    return (field["value"] or field["string"] or "").replace("\\\\", "\\").replace('\\"', '"')
