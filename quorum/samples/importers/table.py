"""Plain tables: records of any shape, read by the path of each field. A record may hold one sample or many."""

import math
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import Annotated, Any

from pydantic import BeforeValidator, ConfigDict, model_validator

from quorum.answers import extract_answer
from quorum.answers.extract import joined_reference
from quorum.answers.finding.endings import has_open_brace
from quorum.answers.finding.phrases import value_in_sentence
from quorum.answers.finding.thinking import without_prompt
from quorum.samples.fields.chat import (
    REASONING,
    options_of,
    prompt_length,
    question_text,
    reasoning_text,
    solution_text,
    with_options,
)
from quorum.samples.fields.columns import INDEX, NAMES, REWARDS, are_grades, column_named
from quorum.samples.fields.parse import from_text, shown_keys
from quorum.samples.fields.paths import Sample, Steps, samples_in, scope_of, spelled, value_at
from quorum.samples.formats.sources import SHEETS, kind_of
from quorum.samples.importers.base import (
    Answer,
    Fields,
    Identifier,
    Origin,
    Question,
    Record,
    Rows,
    as_grade,
    as_number,
    number_as_text,
)

ROW_ID = "row_id"  # an `id` that may belong to the row and not to the problem
PER_SAMPLE = ("predicted_answer", "symbolic_correct", "reward_model_score", "num_generated_tokens", "finish_reason")
DATA_SETS = ("dataset", "data_source", "dataset_name", "benchmark", "subset", "task", "task_name")  # whose ids restart
_IMAGES = ("image", "images", "image_path", "image_file", "image_url", "img", "img_path")
CONTEXTS = (*_IMAGES, "table", "passage", "context")
UNNUMBERED = 100_000  # first number of samples that lack one in a table with numbers, as failed requests do
_WORDS = re.compile(r"[A-Za-z]{2,30}(?:[ -][A-Za-z]{2,30})?")
_MARKED = re.compile(r"\s*(?:####|<answer>|(?:the |my |final )*answer\b|A:)", re.IGNORECASE)


def as_text(value: object) -> object:
    """A number or a truth value as text, and NaN as None. A list holds spellings of one answer, or its parts."""
    if isinstance(value, str):
        return value
    if isinstance(value, list) and len(value) == 2 and isinstance(value[0], str) and isinstance(value[1], list | None):
        return value[0]  # a text with its value, as in TheoremQA
    if isinstance(value, list) and value and all(isinstance(part, str | int | float) for part in value):
        parts = [int(part) if isinstance(part, float) and part.is_integer() else part for part in value]
        return joined_reference(parts)
    if isinstance(value, float) and math.isnan(value):
        return None
    return str(value) if isinstance(value, bool) else number_as_text(value)


def _as_reference(value: object) -> object:
    """The text of an expected answer, whose parts may be in a list that Python's `str` saved."""
    return as_text(from_text(value) if isinstance(value, str) and value.startswith("['") else value)


def as_solution(value: object) -> object:
    """The text of a solution, which may be a message or a list of steps. Null, as for a failed request, is empty."""
    if isinstance(value, str):
        return value
    value = solution_text(value)
    if isinstance(value, dict):
        return value
    if isinstance(value, list):
        return "\n".join(str(text) for text in map(solution_text, value) if isinstance(text, str | int | float))
    return as_text(value) or ""


def _without_marker(value: object) -> object:
    """The answer in a text such as `#### 42`, `<answer>42</answer>` or "Tom has 42 pens."."""
    value = as_text(value)
    if isinstance(value, str) and (number := value_in_sentence(value)):
        return number
    return (
        (extract_answer(value, last_number=False) or value)
        if isinstance(value, str) and _MARKED.match(value)
        else value
    )


def _as_verdict(value: object) -> object:
    """A grade, which may be a rule's reward; see `REWARDS`."""
    return REWARDS.get(str(value), as_grade(value))


def _count(value: object) -> object:
    """A count without the NaN and -1 that stand for an unknown one."""
    return None if isinstance(value, int | float) and not value >= 0 else value


class TableRecord(Record):
    """A sample with our names for its fields. Types are not strict, since all cells of a CSV file are text."""

    model_config = ConfigDict(strict=False)

    id: Identifier = None
    row_id: Identifier = None
    sample: int | None = None
    problem: Annotated[Question, BeforeValidator(number_as_text)] = ""
    expected_answer: Annotated[Answer, BeforeValidator(_as_reference)] = None
    generation: Annotated[str, BeforeValidator(as_solution)] = ""
    predicted_answer: Annotated[Answer, BeforeValidator(_without_marker)] = None
    symbolic_correct: Annotated[bool | None, BeforeValidator(_as_verdict)] = None
    reward_model_score: Annotated[float | list[float | None] | None, BeforeValidator(as_number)] = None
    num_generated_tokens: Annotated[int | None, BeforeValidator(_count)] = None
    finish_reason: str | None = None
    model: Annotated[str | None, BeforeValidator(as_text)] = None
    seed: int | None = None
    temperature: Annotated[float | None, BeforeValidator(as_number)] = None

    @model_validator(mode="before")
    @classmethod
    def _add_options(cls, fields: Any) -> Any:
        """Let the question list its options."""
        found, question = options_of(fields), fields.get("problem")
        if found is None or not isinstance(question, str):
            return fields
        expected, own = fields.get("expected_answer"), fields.get("predicted_answer")
        if type(expected) is int and type(own) is int:  # both are indices
            fields = {**fields, "predicted_answer": with_options(question, found[0], own).get("expected_answer", own)}
        return {**fields, **with_options(question, found[0], expected)}


@dataclass(frozen=True)
class TableLayout:
    """Where the records of a plain table have the fields of a row.

    Attributes:
        columns: field -> path. The solutions, or else the predicted answers, decide which samples a record has.
        numbers: name -> path of further numbers about a sample, such as a second score.
        rewards: name -> path of rewards with a number for each token or turn, which are added up.
        has_bare_numbers: whether a solution may be a number, as it always may in a spreadsheet.
        has_bare_answers: whether the solutions are mere answers, so that a word on its own is an answer too.
        has_prompts: whether the solutions begin with their prompts, which are then left out.
        has_repeats: whether rows with the same text are known to be samples of one problem. Another expected answer is
            then a mistake, and otherwise the sign of another problem.
        unread: the names of the other columns, to show to users.
    """

    columns: Mapping[str, Steps]
    numbers: Mapping[str, Steps] = field(default_factory=dict)
    rewards: Mapping[str, Steps] = field(default_factory=dict)
    has_bare_numbers: bool = False
    has_bare_answers: bool = False
    has_prompts: bool = False
    has_repeats: bool = False
    unread: tuple[str, ...] = ()

    @cached_property
    def scope(self) -> Steps:
        return scope_of(self.columns.get("generation") or self.columns["predicted_answer"])

    @property
    def name(self) -> str:
        return "lists" if self.scope else "table"

    @cached_property
    def names(self) -> dict[str, str]:
        """Field -> its path as users write it."""
        return {name: spelled(path) for name, path in self.columns.items()}

    def convert(self, record: Mapping[str, Any], origin: Origin) -> Rows:
        """Yield a row for each sample. Raises ValueError, which includes pydantic's ValidationError.

        Samples with the same id, or else with the same text, belong to one problem. They are numbered in reading order.
        """
        problems: dict[object, list[TableRecord]] = {}
        for sample in samples_in(record, self.scope):
            fields = self._fields(sample)
            if type(fields.get("generation")) is int and not (self.has_bare_numbers or kind_of(origin.path) in SHEETS):
                name = spelled(self.columns["generation"] if isinstance(sample.node, dict) else self.scope)
                raise ValueError(f"`{shown_keys([name])}` must be text; got {fields['generation']}")
            found = TableRecord.model_validate(fields)
            problems.setdefault((found.id, found.row_id, found.problem, found.expected_answer), []).append(found)
        for number, samples in enumerate(problems.values()):
            problem_id = self._problem_id(samples, origin, f"-{number}" if number else "")
            first = None
            if len(samples) > 1:
                facts = (value for value in record.values() if isinstance(value, str | int | float))
                content = (*facts, *((found.generation, found.predicted_answer, found.model) for found in samples))
                first = origin.first_sample(problem_id, len(samples), hash(content))
            for index, found in enumerate(samples):
                own = found.sample if found.sample is not None or first is None else first + index
                if own is None:
                    own = origin.next_sample(problem_id) + UNNUMBERED * ("sample" in self.columns)
                yield _row(found, problem_id, own, origin)

    def convert_sample(self, sample: Sample, origin: Origin) -> Fields:
        """The row of one sample, apart from its problem and the other samples. Raises ValueError like `convert`."""
        return _row(TableRecord.model_validate(self._fields(sample)), "sample", 0, origin)

    def is_foreign(self, record: Mapping[str, Any]) -> bool:
        """Whether a record has neither solutions nor what they are graded by, like a summary of the run."""
        paths = (path for name, path in self.columns.items() if name in (*_OWN[1:], "expected_answer", "problem"))
        return bool(record) and all(isinstance(path[0], str) and path[0] not in record for path in paths)

    def _problem_id(self, samples: list[TableRecord], origin: Origin, suffix: str) -> str:
        first = samples[0]
        if first.id:
            extra = first.model_extra or {}
            return origin.own_id(first.id, first.problem or str(extra.get(column_named(DATA_SETS, extra) or "", "")))
        if not self.columns.keys() & {"id", ROW_ID, "problem"}:
            return origin.problem_id(None, "") + suffix
        if (len(samples) > 1 and (first.row_id or first.problem)) or (first.row_id and _has_context(first)):
            return origin.problem_id(first.row_id, first.problem)
        return origin.shared_id(first.row_id, first.problem, None if self.has_repeats else first.expected_answer)

    def _fields(self, sample: Sample) -> Fields:
        """The values of a sample under our names, and what else its own object holds."""
        own = sample.node.items() if isinstance(sample.node, dict) else ()
        fields = {name: value for name, value in own if name not in self._used and not INDEX.fullmatch(str(name))}
        for name, path in self.numbers.items():
            value, is_own = value_at(sample, path)
            if is_own and value is not None:
                fields[name] = _number(value)
        for name, path in self.rewards.items():
            fields[name] = _total(_number(value_at(sample, path)[0]))
        for name, path in self.columns.items():
            value, is_own = value_at(sample, path)
            if name in PER_SAMPLE and not is_own and value is not None:
                raise ValueError(
                    f"`{shown_keys([spelled(path)])}` has {len(value) if isinstance(value, list) else 1} values for "
                    f"{sample.branches[-1].size} samples; it needs one value per sample"
                )
            if name == "generation" and value is None and isinstance(sample.node, str | int | float):  # among objects
                value = sample.node
            if value is not None or (name in ("generation", "predicted_answer") and self._has(sample, path)):
                fields[name] = value
        has_both = "symbolic_correct" in fields and fields.get("expected_answer") is not None
        if has_both and not are_grades([fields["symbolic_correct"]]):
            del fields["symbolic_correct"]  # such as "[invalid]"; the expected answer decides anyway
        if self.scope and isinstance(sample.node, dict) and _is_textless(fields):
            raise ValueError(f"sample {sample.branches[-1].place} has no text; it has only {shown_keys(sample.node)}")
        if self.has_prompts and isinstance(text := as_solution(fields.get("generation")), str):
            fields["generation"] = text[prompt_length(text, str(question_text(fields.get("problem")) or "")) :]
        elif isinstance(text := fields.get("generation"), str):
            fields["generation"] = text if (reply := without_prompt(text)) is text else reply.lstrip()
        if self.has_bare_answers and _is_answer_in_words(fields):
            fields["predicted_answer"] = fields["generation"]
        if "reasoning" not in fields and (reasoning := self._reasoning(sample, fields)) is not None:
            fields["reasoning"] = reasoning
        if self.scope and (found := options_of(self._around_problem(sample))):
            fields["options"] = found[0]
        return fields

    def _reasoning(self, sample: Sample, fields: Fields) -> str | None:
        """What the model thought, in a column of its own or in the message that holds the solution."""
        text = fields.get(column_named(REASONING, fields) or "")
        if isinstance(text, str):
            return text
        path = self.columns.get("generation", ())
        return reasoning_text(value_at(sample, path[:-1])[0]) if path[-1:] in (("assistant",), ("content",)) else None

    def _around_problem(self, sample: Sample) -> Mapping[str, Any]:
        node = value_at(sample, self.columns.get("problem", ())[:-1])[0]
        return node if isinstance(node, dict) else {}

    def _has(self, sample: Sample, path: Steps) -> bool:
        """Whether a null is written in the record, and not just missing."""
        inside = path[len(self.scope) :] if path[: len(self.scope)] == self.scope else ()
        return not inside or not isinstance(sample.node, dict) or inside[0] in sample.node

    @cached_property
    def _used(self) -> frozenset[object]:
        """The keys of a sample's object that are not kept as they are."""
        size = len(self.scope)
        paths = (path for name, path in self.columns.items() if name != "num_generated_tokens")
        own = (path[size] for path in paths if path[:size] == self.scope and len(path) == size + 1)
        return frozenset((*own, *NAMES, ROW_ID, "seed", "temperature"))


def _is_textless(fields: Fields) -> bool:
    return isinstance(solution_text(fields.get("generation")), dict) or not fields.keys() & _OWN[1:]


def _is_answer_in_words(fields: Fields) -> bool:
    """Whether a finished solution is only a word or two, such as `east`. Numbers and formulas are extracted."""
    text = fields.get("generation")
    is_finished = fields.get("finish_reason") not in ("length", "error")
    return is_finished and isinstance(text, str) and _WORDS.fullmatch(text.strip()) is not None


def _has_context(record: TableRecord) -> bool:
    """Whether a problem has a picture, a table or a passage, so that another one may have the same text."""
    extra = record.model_extra or {}
    return "<image" in record.problem or bool(extra.get(column_named(CONTEXTS, extra) or ""))


def _number(value: Any) -> Any:
    """The number in a cell of a CSV file. Other values stay the same."""
    value = from_text(value) if isinstance(value, str) else value
    if isinstance(value, list):
        return tuple(value)  # of steps, and kept, unlike other lists
    try:
        return (int(value) if value.isdecimal() else float(str(as_number(value)))) if isinstance(value, str) else value
    except ValueError:
        return value


def _total(value: Any) -> Any:
    return math.fsum(part for part in value if isinstance(part, int | float)) if isinstance(value, tuple) else value


def _row(record: TableRecord, problem_id: str, sample: int, origin: Origin) -> Fields:
    """Other columns are kept if they hold a text, a number or the scores of steps."""
    fields = {name: value for name, value in (record.model_extra or {}).items() if isinstance(value, _KEPT)}
    values, given = vars(record), record.model_fields_set
    for name in given.intersection(values):
        if values[name] is not None or name in _OWN[1:]:
            fields[name] = values[name]
    fields.pop(ROW_ID, None)
    fields.pop("reward_model_score", None)
    if record.generation and record.predicted_answer and has_open_brace(record.predicted_answer):
        del fields["predicted_answer"]  # the text has the whole answer
    if (score := origin.scores(record.reward_model_score)) is not None:
        fields["reward_model_score"] = score
    fields.update(id=problem_id, sample=sample, problem=record.problem)
    return fields


_OWN = (ROW_ID, "generation", "predicted_answer")  # for the last two, null differs from absent
_KEPT = (str, int, float, tuple)
