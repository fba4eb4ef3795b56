"""Parse records, and describe what is wrong with them in plain, safe text."""

import contextlib
import itertools
import json
import re
from collections.abc import Collection, Mapping
from functools import lru_cache
from pathlib import Path
from types import MappingProxyType
from typing import Any

from pydantic import ValidationError
from pydantic_core import ErrorDetails, from_json

from quorum.errors import RowError

REMEDY = "Correct the row."
Raw = bytes | dict[str, Any] | RowError  # a record as it stands in a file, parsed, or what is wrong with it
_FORMATS = "Quorum reads JSON Lines, JSON arrays, CSV, TSV, Excel, YAML, Parquet and Arrow"
SAME_NAMES: Mapping[str, str] = MappingProxyType({})
_UTF_16 = (b"\xff\xfe", b"\xfe\xff")
_UNION_MEMBER = re.compile(r"str|int|float|bool|[A-Z]\w*|[a-z-]+\[.*", re.DOTALL)
_MOST_KEYS = 10
_LONGEST = 60  # characters of a value or key in a message
# the first part of pydantic's error types, as in "int_type" and "int_parsing"
_TYPES = {
    "string": "text",
    "int": "a whole number",
    "float": "a number",
    "bool": "true or false",
    "list": "a list",
    "dict": "an object",
    "model": "an object",
}
_TYPE_ERROR = re.compile(r"(\w+?)(?:_attributes)?_(?:type|parsing|from_float)")
_PYTHON_TOKEN = re.compile(
    r"""\s*+('(?:[^'\\]++|\\.)*+'|"(?:[^"\\]++|\\.)*+"|[\[\]{},:]|(?:-?\d[\d.e+-]*+|True|False|None|nan)(?![^\s,:\]}]))""",
    re.DOTALL,
)
_PYTHON_WORDS = {"True": "true", "False": "false", "None": "null", "nan": "NaN"}
_ESCAPE = re.compile(r"\\(x[0-9a-f]{2}|u[0-9a-f]{4}|U[0-9a-f]{8}|.)", re.DOTALL)
_ESCAPED = {"n": "\n", "t": "\t", "r": "\r", "\\": "\\", "'": "'", '"': '"'}


def parse_object(raw: Raw, path: Path, line: int, *, remedy: str = REMEDY) -> dict[str, Any]:
    """Parse a raw record.

    Args:
        remedy: ends the message about a bad record.

    Raises:
        RowError: it is not a JSON object in UTF-8, is cut off, or is nested deeper than about 200 levels.
    """
    if isinstance(raw, RowError):
        raise raw
    if isinstance(raw, dict):
        return raw
    try:
        value = from_json(raw)
    except ValueError as error:
        raise _json_error(raw, path, line, str(error), remedy) from error
    if not isinstance(value, dict):
        raise RowError(path, line, f"a row must be a JSON object; got {shown(value)}. {remedy}")
    return value


@lru_cache(maxsize=16)  # each sample of a record asks for the same cells
def _from_text(text: str) -> Any:
    for convert in (str, _python_as_json):
        with contextlib.suppress(ValueError):
            return from_json(convert(text))
    return text


def from_text(text: str) -> Any:
    """The list or object that was saved as a text, in JSON or by `str` of Python or NumPy; otherwise the text."""
    return _from_text(text) if text[:1] + text[-1:] in ("[]", "{}") else text


def _python_as_json(text: str) -> str:
    """Rewrite the tokens of a Python value as JSON. NumPy writes no commas between the elements of an array."""
    parts, position, ends_value = list[str](), 0, False
    while position < len(text):
        match = _PYTHON_TOKEN.match(text, position)
        if match is None:
            raise ValueError("not a Python value")
        token, position = match[1], match.end()
        if token[0] in "'\"":
            token = json.dumps(_ESCAPE.sub(_unescaped, token[1:-1]))
        if ends_value and token not in ",:]}":
            parts.append(",")
        parts.append(_PYTHON_WORDS.get(token, token))
        ends_value = token not in ",:[{"
    return "".join(parts)


def _unescaped(match: re.Match[str]) -> str:
    code = match[1]
    return chr(int(code[1:], 16)) if len(code) > 1 else _ESCAPED.get(code, match[0])


def _json_error(raw: bytes, path: Path, line: int, message: str, remedy: str) -> RowError:
    """Explain why bytes are not JSON.

    If the first line does not start like an object, the whole file is probably in another format.

    Args:
        message: the parser's.
    """
    if line == 1 and not raw.lstrip().startswith((b"{", *_UTF_16)):
        found = shown(raw[:_LONGEST].decode(errors="replace").strip())
        fix = "Save the sheet as CSV." if path.suffix in (".xlsx", ".xls", ".ods") else "Convert the file."
        return RowError(path, line, f"the file is not JSON; it starts with {found}. {_FORMATS}. {fix}")
    try:
        raw.decode()
    except UnicodeDecodeError as error:
        place = f"byte 0x{raw[error.start]:02x} at column {error.start + 1}"
        return RowError(path, line, f"{place} is not valid UTF-8. Convert the file, for example with iconv.")
    if raw.lstrip().startswith(b"{'"):
        return RowError(path, line, "the row is a Python dict, not JSON. Write rows with json.dumps, not with str.")
    if "EOF while parsing" in message or message.endswith("line 2 column 0"):  # in a string, which the line break ends
        size = len(raw.rstrip())
        return RowError(path, line, f"the JSON object is cut off after {size} bytes; was its writer killed? {remedy}")
    return RowError(path, line, f"invalid JSON: {message.replace(' at line 1 column', ' at column')}. {remedy}")


def field_error(
    error: ValidationError, path: Path, line: int, *, remedy: str = REMEDY, columns: Mapping[str, str] = SAME_NAMES
) -> RowError:
    """The error for a row with a bad field.

    Args:
        remedy: ends the message, unless there is a better fix.
        columns: field -> its name in the file.
    """
    first = error.errors(include_url=False)[0]
    if first["type"] == "json_invalid":
        raw, message = first["input"], str(first["ctx"]["error"])
        return _json_error(raw if isinstance(raw, bytes) else raw.encode(), path, line, message, remedy)
    value = first["input"]
    if first["type"] == "string_type" and isinstance(value, int | float) and not isinstance(value, bool):
        remedy = f'Write it as "{value}".'
    return RowError(path, line, f"{first_fault(error, columns)}. {remedy}")


def first_fault(error: ValidationError, columns: Mapping[str, str] = SAME_NAMES) -> str:
    """The first problem that pydantic found, as "`score` must be a number; got "high"", without a final period."""
    first = error.errors(include_url=False)[0]
    if first["type"] == "json_invalid":
        return f"invalid JSON: {first['ctx']['error']}"
    field, *inner = first["loc"] or ("",)
    place = _place((columns.get(str(field), field), *inner))
    if first["type"] == "missing":
        found = first["input"]
        keys = shown_keys(found) or "no fields" if isinstance(found, dict) else shown(found)
        return f"`{place}` is missing; got only {keys}"
    return fault_at(place, first)


def fault_at(place: str, error: ErrorDetails) -> str:
    """What pydantic found wrong with one value: "`sample` must be a whole number; got 1.5"."""
    match = _TYPE_ERROR.fullmatch(error["type"])
    if match and match[1] in _TYPES:
        text = f"must be {_TYPES[match[1]]}"
    else:
        text = re.sub(r"^\w+ should ", "must ", error["msg"].removeprefix("Value error, "))
    if place:
        text = f"`{place}`{'' if text.startswith('must ') else ':'} {text}"
    return f"{text}; got {shown(error['input'])}"


def _place(location: tuple[int | str, ...]) -> str:
    """`samples[3].score`, without the parts that pydantic adds to tell the members of a union apart."""
    parts = (part for part in location if isinstance(part, int) or not _UNION_MEMBER.fullmatch(part))
    return "".join(f"[{part}]" if isinstance(part, int) else f".{_plain(part)}" for part in parts).lstrip(".")


def shown(value: object) -> str:
    """A value as JSON, on one line of at most 60 printable characters."""
    try:
        text = json.dumps(value[:60] if isinstance(value, str) else value, ensure_ascii=False, default=str)
    except TypeError, ValueError, RecursionError:
        text = type(value).__name__
    return _plain(text)


def shown_keys(record: Collection[object]) -> str:
    """The first keys of a record: `id, text, ... and 12 more`; empty if there are none."""
    names = [_plain(str(key)) for key in itertools.islice(record, _MOST_KEYS)]
    more = len(record) - len(names)
    return ", ".join(names) + (f", ... and {more:,} more" if more else "")


def _plain(text: str) -> str:
    """Cut a text to 60 characters, and escape characters that could control a terminal or fake a line of output.

    These are control characters, line separators, lone surrogates and marks that change the writing direction.
    """
    text = "".join(c if c.isprintable() else _escape(c) for c in text[:_LONGEST]) + text[_LONGEST:][:1]
    return text if len(text) <= _LONGEST else text[: _LONGEST - 3] + "..."


def _escape(character: str) -> str:
    code = ord(character)
    return f"\\u{code:04x}" if code <= 0xFFFF else f"\\U{code:08x}"
