"""What a structured reply concludes, apart from how it explains itself."""

import json
import re
from collections.abc import Iterator
from typing import Any

ANSWER_FIELDS = ("finalanswer", "answer", "finalresult", "result")  # the first that a value has counts
MAX_SHORT = 80  # characters of a text that is a value, not an explanation
_EXPLAINS = re.compile(
    r"reason(?:s|ing\w*)?|explanation|rationale|justification|thoughts?|think(?:ing)?|chainofthought|analysis|plan"
    r"|steps|work(?:ings?)?|scratchpad"
)
_PROSE = re.compile(r"(?![\W\d]*\d\s?\S*\Z).*?[^\W\d_]", re.DOTALL)  # words, unlike "150" and "150 J"
_CODE = re.compile(r"```|^\s*(?:import|def|return|SELECT) |\b(?!sqrt|sin|cos|tan|log)[a-z_]{3,}\(", re.MULTILINE)
_FENCED = re.compile(r"```(?:json)?\s(.*)```", re.DOTALL)
_HEADING = re.compile(r"^\[\[ ## (\w+) ## \]\]", re.MULTILINE)  # of DSPy
_TAG = re.compile(r"\s*<(\w+)>(.*?)</\1>", re.DOTALL)


def parse_json(text: str) -> Any:
    """A JSON value in which 2.0 is 2. Raises ValueError or RecursionError."""
    return json.loads(text, parse_float=_number)


def spelled(value: Any) -> str:
    """One spelling for each value. Raises ValueError for NaN."""
    return json.dumps(value, sort_keys=True, ensure_ascii=False, allow_nan=False)


def fields_in(text: str) -> dict[str, Any]:
    """The fields of a reply that is nothing but a JSON object, DSPy's headings or several tags; else none."""
    text = text.strip()
    if _HEADING.match(text):
        _, *parts = map(str.strip, _HEADING.split(text))
        return {name: value for name, value in zip(parts[::2], parts[1::2], strict=True) if value}
    tags, end = {}, 0
    while tag := _TAG.match(text, end):
        tags[tag[1]], end = tag[2].strip(), tag.end()
    if len(tags) > 1 and end == len(text):
        return tags
    try:
        value = parse_json(fenced[1] if (fenced := _FENCED.fullmatch(text)) else text)
    except ValueError, RecursionError:
        return {}
    return value if isinstance(value, dict) else {}


def answer_field(value: Any) -> tuple[str, Any] | None:
    """The name and the value of the answer in an object, or in its only nested object that has one."""
    if not isinstance(value, dict):
        return None
    names = {_plain(name): name for name in value}
    for name in (names[known] for known in ANSWER_FIELDS if known in names):
        others = [part for other, part in value.items() if other != name and not _explains(other, part)]
        is_status = _plain(name) == "result" and not _has_substance(value[name]) and _has_substance(others)
        if not is_status:  # as in {"result": "ok", "value": 150}
            return answer_field(value[name]) or (name, value[name])
    nested = [field for part in value.values() if (field := answer_field(part))]
    return nested[0] if len(nested) == 1 else None


def without_explanations(value: Any) -> Any:
    """What a value without an answer field votes for. Numbers in an explanation count unless another field has one."""
    if isinstance(value, list):
        return [without_explanations(item) for item in value]
    if not isinstance(value, dict):
        return value
    kept = {name: without_explanations(part) for name, part in value.items() if not _explains(name, part)}
    if not _has_substance(kept):
        kept |= {n: part for n, part in value.items() if _has_substance(part) and not _is_confidence(n)}
    return kept or value


def short_fields(value: Any) -> Any:
    """A value without anything that may explain it. Replies that agree on this are alike, but not equal."""
    if isinstance(value, list):
        return [short_fields(item) for item in value]
    if not isinstance(value, dict):
        return value
    return {name: short_fields(part) for name, part in value.items() if not (_explains(name, part) or _is_long(part))}


def is_code(value: Any) -> bool:
    return isinstance(value, str) and _CODE.search(value) is not None


def _explains(name: str, value: Any) -> bool:
    """A name is not enough: `{"work": 150}` is a result, and `steps` may be a program."""
    if not _EXPLAINS.fullmatch(_plain(name)):
        return _is_confidence(name) and not isinstance(value, list | dict)
    leaves = list(_leaves(value))
    return any(isinstance(leaf, str) and _PROSE.match(leaf[:200]) for leaf in leaves) and not any(map(is_code, leaves))


def _is_confidence(name: str) -> bool:
    return _plain(name) in ("confidence", "confidencescore", "confidencelevel")


def _is_long(value: Any) -> bool:
    return any(isinstance(t, str) and len(t) > MAX_SHORT for t in (value if isinstance(value, list) else [value]))


def _has_substance(value: Any) -> bool:
    """Whether a value has a number or code."""
    return any(is_code(leaf) or any(map(str.isdigit, str(leaf))) for leaf in _leaves(value))


def _leaves(value: Any) -> Iterator[Any]:
    if isinstance(value, list | dict):
        for part in value.values() if isinstance(value, dict) else value:
            yield from _leaves(part)
    else:
        yield value


def _plain(name: str) -> str:
    return re.sub(r"[\W_]", "", name.lower())


def _number(text: str) -> float:
    number = float(text)
    return int(number) if number.is_integer() else number
