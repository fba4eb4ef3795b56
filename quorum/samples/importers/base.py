"""The base of every importer: the record model, the helpers that build rows, and the `Importer` entry."""

import hashlib
import re
import unicodedata
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from pathlib import Path
from typing import Annotated, Any

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field

from quorum.answers import Grade, grade
from quorum.answers.extract import reference_answer
from quorum.samples.fields.chat import question_text, reasoning_text, solution_text
from quorum.samples.fields.columns import GRADE_WORDS
from quorum.samples.formats.sources import SHEETS, kind_of
from quorum.samples.rows import ScoreConverter

Fields = dict[str, Any]  # of a canonical row, not validated yet
Rows = Iterator[Fields]
_SPACES = dict.fromkeys(map(ord, "\u00a0\u2007\u2009\u202f"), " ")
Place = tuple[Path, int]  # file and line


class Record(BaseModel):
    """Base of the record models. Types are strict, and unknown fields stay available in `model_extra`."""

    model_config = ConfigDict(extra="allow", strict=True, frozen=True, protected_namespaces=(), defer_build=True)

    def kept(self, *names: str) -> Fields:
        """The unknown fields with these names that are present and not null."""
        extra = self.model_extra or {}
        return {name: extra[name] for name in names if extra.get(name) is not None}


def number_as_text(value: object) -> object:
    """Turn a number into text, `145` for 145.0. Other values stay as they are."""
    if isinstance(value, bool) or not isinstance(value, int | float):
        return value
    return str(int(value)) if isinstance(value, float) and value.is_integer() else str(value)


def _answer_text(value: object) -> object:
    """Turn numbers into text and empty text into None. Other types pass through, and validation rejects them."""
    return (value.strip() or None) if isinstance(value, str) else number_as_text(value)


def _question_text(value: object) -> object:
    """The question in a text or a conversation; empty for null."""
    text = question_text(value)
    return "" if text is None else text


def _plain(text: str) -> str:
    """The text with one form for each accented letter, and no other spaces for the usual one."""
    return text if text.isascii() else unicodedata.normalize("NFC", text.translate(_SPACES))


def _identifier(value: object) -> object:
    text = _answer_text(value)
    return _plain(text) if isinstance(text, str) else text


Question = Annotated[str, BeforeValidator(_question_text)]
Solution = Annotated[str, BeforeValidator(lambda value: solution_text(value) or "")]
Reasoning = Annotated[str | None, BeforeValidator(reasoning_text), Field(validation_alias="completion")]
Answer = Annotated[str | None, BeforeValidator(_answer_text)]
Identifier = Annotated[str | None, BeforeValidator(_identifier)]
Steps = list[float | None]  # one score per step; null where the scorer failed


_GRADES = GRADE_WORDS | {"1.0": True, "0.0": False, "-1": False, "-1.0": False}


def as_grade(value: object) -> object:
    """Turn words such as `passed`, floats and rewards of -1 and 1 into grades. Other values pass through."""
    if isinstance(value, str):
        return _GRADES.get(value.strip().lower(), value)
    return value == 1 if isinstance(value, int | float) and value in (-1, 0, 1) else value


_DECIMAL_COMMA = re.compile(r"(?<!\d)(\d*),(\d+)(?=\s*%?\s*\Z)")
_PERCENT = re.compile(r"\s*(\d+(?:\.\d+)?)\s?%\s*")


def as_number(value: object) -> object:
    """Write a decimal comma, as in CSV files from a European Excel, as a point, and `85%` as 0.85."""
    if not isinstance(value, str):
        return value
    if "," not in value and "%" not in value:
        return value
    text = _DECIMAL_COMMA.sub(r"\1.\2", value)
    return str(float(percent[1]) / 100) if (percent := _PERCENT.fullmatch(text)) else text


Correct = Annotated[bool | int, BeforeValidator(as_grade)]


@dataclass
class Numbering:
    """Counters that create problem ids and sample indexes for tools that write neither.

    Attributes:
        problems: hash of the text -> (last record number, records with this text so far). One file, or one group of
            seed files.
        samples: problem id -> samples so far, over all files.
        ids: hash of the text -> id, over all files, for tables with one sample per row.
        texts: id -> hash of its first text, over all files.
        answers: hash of the text -> its first expected answer, over all files.
        lists: hash of a list of samples -> index of its first sample, over all files.
        line: the last line that named a problem, and the number of its first record.
    """

    problems: dict[str, tuple[int, int]] = field(default_factory=dict)
    samples: dict[str, int] = field(default_factory=dict)
    ids: dict[str, str] = field(default_factory=dict)
    texts: dict[str, int] = field(default_factory=dict)
    answers: dict[str, str] = field(default_factory=dict)
    lists: dict[int, int] = field(default_factory=dict)
    line: tuple[int, int] = (0, 0)


@dataclass(slots=True)
class Origin:
    """The context of a record that an importer needs to build rows.

    Attributes:
        path, line: place of the record; lines count from 1.
        number: index of the record in its file, from 0. The same problem has the same number in all seed files.
        scores: converts the tool's scores to P(correct).
        num_failed: rollouts of the record that the importer left out, because the model never finished them.
    """

    path: Path
    line: int
    number: int
    scores: ScoreConverter
    numbering: Numbering
    num_failed: int = 0

    def problem_id(self, given: str | None, text: str) -> str:
        """The tool's own id if there is one; otherwise the first 12 hex digits of the text's SHA-256.

        A second record with the same text in the same file is a different problem, and its id ends in `-2`. A record
        with neither id nor text is named after its file and line, and its place if the line has several.
        """
        if given is not None:
            return self.own_id(given, text)
        if not text:
            if self.numbering.line[0] != self.line:
                self.numbering.line = (self.line, self.number)
            place = self.number - self.numbering.line[1]
            return f"{self.path.name}-{self.line}" + f".{place}" * (place > 0)
        name = text_id(text)
        last, count = self.numbering.problems.get(name, (-1, 0))
        if last != self.number:
            count += 1
            self.numbering.problems[name] = (self.number, count)
        return name if count == 1 else f"{name}-{count}"

    def own_id(self, given: str, text: str) -> str:
        """The tool's id. Where ids start again, as for each data set in a file, the hash of the text is added."""
        text = text.strip()
        is_first = not text or self.numbering.texts.setdefault(given, hash(text)) == hash(text)
        return given if is_first else f"{given}-{text_id(text)}"

    def shared_id(self, row_id: str | None, text: str, expected: str | None) -> str:
        """The id for all rows with the same text: the `row_id` of the first one, or else a hash of the text.

        The same text with another expected answer is another problem, as with "Find x in the figure".
        """
        if text:
            name = text_id(text)
            first = expected and self.numbering.answers.setdefault(name, expected)
            if (
                first
                and first != expected
                and grade(candidate=reference_answer(expected), expected=reference_answer(first) or first)
                is not Grade.EQUAL
            ):
                name = text_id(f"{text}\n{expected}")
            if name not in self.numbering.ids:
                self.numbering.ids[name] = name if row_id is None else self.own_id(row_id, text)
            return self.numbering.ids[name]
        if row_id is None:
            fix = ". If its cell is merged with others, fill in each row" if kind_of(self.path) in SHEETS else ""
            raise ValueError(f"the row has neither a problem nor an id{fix}")
        return row_id

    def next_sample(self, problem_id: str) -> int:
        """The next free sample index of a problem, counted over all files."""
        sample = self.numbering.samples.get(problem_id, 0)
        self.numbering.samples[problem_id] = sample + 1
        return sample

    def first_sample(self, problem_id: str, num_samples: int, content: int) -> int:
        """The index of the first sample of a list. A copy of an earlier list gets its indices, and is dropped later."""
        key = hash((problem_id, content))
        if key not in self.numbering.lists:
            self.numbering.lists[key] = self.next_sample(problem_id)
            self.numbering.samples[problem_id] += num_samples - 1
        return self.numbering.lists[key]


@lru_cache(maxsize=16)  # each sample of a problem has the same text
def text_id(text: str) -> str:
    """An id derived from the problem text, the same on every machine."""
    return hashlib.sha256(_plain(text.strip()).encode()).hexdigest()[:12]


@dataclass(frozen=True)
class Importer[RecordT: Record]:
    """One tool's format.

    Attributes:
        name: the value for `--from`.
        record: the pydantic model of a record.
        matches: whether an object looks like one of this tool's records. Checks little more than the keys.
        rows: converts a record to canonical rows. Raises ValueError for a bad record.
        files: the names of the tool's files, if its records look like a plain table.
    """

    name: str
    record: type[RecordT]
    matches: Callable[[Mapping[str, Any]], bool]
    rows: Callable[[RecordT, Origin], Rows]
    files: re.Pattern[str] = re.compile(r".*")

    def convert(self, record: Mapping[str, Any], origin: Origin) -> Rows:
        """Validate a record and convert it to rows. Raises ValueError, which includes pydantic's ValidationError."""
        yield from self.rows(self.record.model_validate(record), origin)


def present(**values: object) -> Fields:
    """The fields whose value is not None."""
    return {name: value for name, value in values.items() if value is not None}


def item(values: list[Any] | None, index: int, num_samples: int) -> Any:
    """The value for one sample; None if the tool wrote no such list, or an empty one.

    Raises:
        ValueError: the list does not have one value per sample.
    """
    if not values:
        return None
    if len(values) != num_samples:
        raise ValueError(f"a list has {len(values)} values for {num_samples} samples; it needs one value per sample")
    return values[index]
