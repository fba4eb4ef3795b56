"""What a structured reply concludes, apart from how it explains itself."""

import json
import re
from typing import Any

ANSWER_FIELDS = ("finalanswer", "answer", "finalresult", "result")  # the first that a value has counts
MAX_SHORT = 80  # characters of a text that is a value, not an explanation
_EXPLAINS = re.compile(
    r"reason(?:s|ing\w*)?|explanation|rationale|justification|thoughts?|think(?:ing)?|chainofthought|analysis|plan"
    r"|steps|work(?:ings?)?|scratchpad|confidence\w*"
)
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
    except (ValueError, RecursionError):
        return {}
    return value if isinstance(value, dict) else {}


def answer_field(value: Any) -> tuple[str, Any] | None:
    """The name and the value of the answer in an object, or in its only nested object that has one."""
    if not isinstance(value, dict):
        return None
    names = {_plain(name): name for name in value}
    for name in (names[known] for known in ANSWER_FIELDS if known in names):
        return answer_field(value[name]) or (name, value[name])
    nested = [field for part in value.values() if (field := answer_field(part))]
    return nested[0] if len(nested) == 1 else None


def short_fields(value: Any) -> Any:
    """A value without its explanations, unless nothing else would be left."""
    if isinstance(value, list):
        return [short_fields(item) for item in value]
    if not isinstance(value, dict):
        return value
    return {name: short_fields(part) for name, part in value.items() if not _explains(name, part)} or value


def _explains(name: str, value: Any) -> bool:
    texts = value if isinstance(value, list) else [value]
    return bool(_EXPLAINS.fullmatch(_plain(name))) or any(isinstance(t, str) and len(t) > MAX_SHORT for t in texts)


def _plain(name: str) -> str:
    return re.sub(r"[\W_]", "", name.lower())


def _number(text: str) -> float:
    number = float(text)
    return int(number) if number.is_integer() else number
