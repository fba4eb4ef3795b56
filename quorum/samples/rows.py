"""The canonical row, one JSON object per sampled solution, and the options and counts of reading rows."""

import math
import re
import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, fields
from typing import Annotated, get_args

from pydantic import AfterValidator, BaseModel, BeforeValidator, ConfigDict, Field, field_validator

from quorum.answers import Reading, read_sample
from quorum.answers.extract import reference_answer
from quorum.errors import InputError
from quorum.samples.rank_scores import LOGIT, SCORE, logit_in, product_score, reward_score, stored_score
from quorum.types import Candidate
from quorum.types import ScoreTransform as ScoreTransform
from quorum.types import StepScore as StepScore

STEP_SCORES: tuple[StepScore, ...] = get_args(StepScore)


@dataclass(frozen=True, kw_only=True)
class ReadOptions:
    """How files of samples become canonical rows.

    Attributes:
        importer: name of the tool's importer; None detects it from the first record of each file.
        step_score: how the scores of a solution's steps are reduced to one. The default, the last step's score, is
            search-and-learn's.
        score_transform: how scores outside [0, 1] become probabilities, applied before steps are reduced. Without one,
            such a score is an error. `minmax` reads the files twice, because it needs the range of all scores first.
        skip_bad_rows: count and skip bad rows instead of stopping at the first.
        score: the field to use as the score, such as `mean_token_prob`; None uses the evaluator's.
        fields: field of a row -> column that holds it. If given, the files are plain tables.
        records: the place of the records in a file that is one JSON object, such as `details.direct`.
        need_answers: stop if a plain table has no column with expected answers or grades.
        skip_unlabelled: whether the caller leaves out problems without them, so that advice need not say so.
    """

    importer: str | None = None
    step_score: StepScore = "last"
    score_transform: ScoreTransform | None = None
    skip_bad_rows: bool = False
    score: str | None = None
    fields: Mapping[str, str] | None = None
    records: str | None = None
    need_answers: bool = False
    skip_unlabelled: bool = False

    @property
    def grades_as_tried(self) -> bool:
        """Whether the rows will be graded by the default rules, which trials of a reading use."""
        return True

    def read_solution(self, row: "Row") -> Reading:
        """What a row's text answers, to try out a reading of a file. Callers that run programs replace this."""
        return read_sample(row.generation, expected=row.expected_answer, finish_reason=row.finish_reason)


DEFAULT_OPTIONS = ReadOptions()


@dataclass
class ReadCounts:
    """Counts of what was read, updated as rows are consumed.

    Attributes:
        num_rows: rows yielded.
        num_bad_rows: records rejected; above 0 only with `skip_bad_rows`.
        num_duplicates: rows dropped because they equal an earlier row with the same key.
        num_nan_scores: rows yielded with a NaN score, which is never ranked.
        num_stopped: rows yielded from problems sampled with a stopping rule.
        num_blank: rows yielded without a solution or an answer.
        first_blank: message about the first blank row, with its place.
        cut_files: a message about each file whose end could not be read; only with `skip_bad_rows`.
        messages: messages about the first bad rows, at most `MAX_MESSAGES`.
        importers: file -> name of its importer, in reading order.
        notes: what users should know about how the files were read.
        num_records: lines or rows of the files. `num_refused_records` of them are bad, and `num_empty_records` hold no
            sample. The others hold `num_record_rows` rows, with duplicates.
        num_unfinished: empty rows at the end that a caller left out.
        layouts: field -> column, for each kind of plain table. `unread_columns` are the other columns of the first.
        has_step_scores: whether a solution's score was made of several.
        why_unmatched: why `--references` left problems without an expected answer, with the remedy.
    """

    num_rows: int = 0
    num_bad_rows: int = 0
    num_duplicates: int = 0
    num_nan_scores: int = 0
    num_stopped: int = 0
    num_blank: int = 0
    first_blank: str = ""
    cut_files: list[str] = field(default_factory=list)
    messages: list[str] = field(default_factory=list)
    importers: dict[str, str] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)
    num_records: int = 0
    num_refused_records: int = 0
    num_empty_records: int = 0
    num_record_rows: int = 0
    num_unfinished: int = 0
    layouts: list[dict[str, str]] = field(default_factory=list)
    unread_columns: list[str] = field(default_factory=list)
    has_step_scores: bool = False
    why_unmatched: str = ""

    MAX_MESSAGES = 5

    def add(self, other: "ReadCounts") -> None:
        """Add the counts of rows that come after these."""
        for name in (f.name for f in fields(self) if f.name.startswith("num_")):
            setattr(self, name, getattr(self, name) + getattr(other, name))
        self.first_blank = self.first_blank or other.first_blank
        self.cut_files = [*self.cut_files, *other.cut_files]
        self.messages = [*self.messages, *other.messages][: self.MAX_MESSAGES]
        self.importers = {**other.importers, **self.importers}
        self.add_notes(other.notes)

    def add_notes(self, notes: Iterable[str]) -> None:
        self.notes = list(dict.fromkeys([*self.notes, *notes]))

    def add_record(self, num_rows: int | None) -> None:
        """Count a record with its rows; None for a bad one."""
        self.num_records += 1
        self.num_refused_records += num_rows is None
        self.num_empty_records += num_rows == 0
        self.num_record_rows += num_rows or 0

    def add_blank_row(self, message: str) -> None:
        self.num_blank += 1
        self.first_blank = self.first_blank or message

    def add_bad_row(self, error: InputError) -> None:
        self.num_bad_rows += 1
        if len(self.messages) < self.MAX_MESSAGES:
            self.messages.append(str(error))


_NO_ANSWER = re.compile(
    r"\W*(?:invalid|failed|error|timeout|null|nan|n/a|(?:no|invalid|missing)[ _]?ans(?:wer)?(?:[ _]found)?|not[ _]found"
    r"|(?:parse|parsing|extraction)[ _](?:error|failed)|unparse?able|(?-i:None))[^\w+-]*",
    re.IGNORECASE,
)


_NUMBERS = re.compile(r"\[\d{1,9}(?:, ?\d{1,9})*\]")
ROUND_NUMBERS = ("round", "num_prompt_tokens", "num_critique_tokens")


def is_no_answer(text: str | None) -> bool:
    """Whether a text is what scripts write where they found no answer, such as `[invalid]`, `N/A` or `None`."""
    return text is not None and len(text) < 30 and _NO_ANSWER.fullmatch(text) is not None


_NO_COLUMNS: Mapping[str, float] = {}  # shared, since a report holds a candidate for every row


class Row(BaseModel):
    """One sampled solution to one problem.

    Reading a line and writing it back gives the same object: absent fields stay absent, and unknown fields are kept. An
    absent `predicted_answer` means "not extracted yet"; null means "no answer found". A null `generation` becomes an
    empty text.
    """

    model_config = ConfigDict(
        extra="allow",
        frozen=True,
        strict=True,
        protected_namespaces=(),
        ser_json_inf_nan="constants",  # writes NaN as NaN; null would mean "not scored"
    )

    id: str = Field(min_length=1)
    sample: int = Field(ge=0)
    problem: str = ""
    expected_answer: Annotated[str | None, AfterValidator(reference_answer)] = None  # may be given as a whole solution
    generation: Annotated[str, BeforeValidator(lambda text: "" if text is None else text)] = ""
    predicted_answer: str | None = None
    symbolic_correct: bool | None = None
    reward_model_score: float | None = None
    num_generated_tokens: int | None = Field(default=None, ge=0)
    finish_reason: str | None = None
    model: str | None = None
    seed: int | None = None
    temperature: float | None = None

    @field_validator("reward_model_score")
    @classmethod
    def _probability(cls, score: float | None) -> float | None:
        """Accept probabilities, and NaN so that a report can count it."""
        if score is not None and not math.isnan(score) and not 0.0 <= score <= 1.0:
            raise ValueError("must be a probability in [0, 1] (for raw rewards, add --score-transform sigmoid)")
        return score

    @property
    def key(self) -> tuple[str, int]:
        return self.id, self.sample

    @property
    def is_extracted(self) -> bool:
        """Whether answer extraction has run, even if it found nothing."""
        return "predicted_answer" in self.model_fields_set

    @property
    def own_answer(self) -> str | None:
        """`predicted_answer`, unless it is a script's mark for no answer. "None" may be the expected answer, though."""
        answer = self.predicted_answer
        is_mark = is_no_answer(answer) and str(answer).casefold() != (self.expected_answer or "").casefold()
        return None if is_mark else answer

    @property
    def has_nan_score(self) -> bool:
        """Whether a scorer ran and failed on this sample."""
        return self.reward_model_score is not None and math.isnan(self.reward_model_score)

    @property
    def is_blank(self) -> bool:
        """Whether the row has no solution, no answer and no grade."""
        return not self.model_fields_set & {"generation", "predicted_answer", "symbolic_correct"}

    @property
    def is_stopped(self) -> bool:
        """Whether the problem was sampled with a stopping rule, as in `quorum sample --stop`."""
        return "stop" in (self.model_extra or {})

    @property
    def parents(self) -> tuple[int, ...]:
        """The samples that this one has read, in a method with rounds. In CSV, the list is text."""
        cell = (self.model_extra or {}).get("parents")
        is_list = bool(cell) and "round" in (self.model_extra or {}) and _NUMBERS.fullmatch(str(cell)) is not None
        return tuple(map(int, re.findall(r"\d+", str(cell)))) if is_list else ()

    def number(self, name: str) -> float | None:
        """The finite number in any field, such as a second score; None if there is none. CSV cells are text."""
        value = vars(self)[name] if name in vars(self) else (self.model_extra or {}).get(name)
        if value is None or isinstance(value, bool) or not isinstance(value, int | float | str):
            return None
        try:
            return float(value) if math.isfinite(float(value)) else None
        except ValueError, OverflowError:
            return None

    def to_json(self) -> str:
        """The row as one line of JSON, without the line break. Contains only the fields that were set."""
        return self.model_dump_json(exclude_unset=True)


def as_candidate(row: Row, answer: str | None, generation: str) -> Candidate:
    """The candidate in a row.

    Args:
        row: a sample.
        answer: its answer.
        generation: its text, or an empty one if the text is not needed.
    """
    extra = row.model_extra or {}
    reasoning, parents = extra.get("reasoning"), row.parents
    columns = {
        name: number
        for name, value in extra.items()
        if name != LOGIT
        and (not isinstance(value, str) or name in ROUND_NUMBERS)
        and (number := row.number(name)) is not None
    }
    return Candidate(
        sample=row.sample,
        answer=answer if answer and answer.strip() else None,  # some tools write "" for no answer
        score=None if row.has_nan_score else _score(row, logit_in(extra.get(LOGIT))),
        generation=generation,
        model=row.model,
        num_tokens=row.num_generated_tokens,
        token_prob=_probability(row.number("mean_token_prob")),
        tail_prob=_probability(row.number("tail_token_prob")),
        is_cut_off=row.finish_reason == "length",
        has_failed=row.finish_reason == "error",
        is_greedy=row.temperature == 0,
        verdicts=_verdicts(extra.get("verdicts"), row.reward_model_score),
        reasoning=reasoning if generation and isinstance(reasoning, str) else "",
        columns=columns or _NO_COLUMNS,
        round=max(int(row.number("round") or 0), 0) if parents else 0,
        parents=parents,
    )


def _score(row: Row, logit: float | None) -> float | None:
    """A raw reward needs no score beside it."""
    if logit is not None and SCORE not in row.model_fields_set:
        return reward_score(logit)
    return stored_score(row.reward_model_score, logit)


def _verdicts(cell: object, score: float | None) -> tuple[float | None, ...]:
    """The single checks, if the score is their mean. It may come from another column or a later evaluator."""
    if not isinstance(cell, list) or not all(v is None or (isinstance(v, int | float) and 0 <= v <= 1) for v in cell):
        return ()
    clear = [verdict for verdict in cell if verdict is not None]
    is_mean = score is not None and abs(sum(clear) / len(clear) - score) < 1e-3 if clear else score is None
    return tuple(None if verdict is None else float(verdict) for verdict in cell) if is_mean else ()


def _probability(value: float | None) -> float | None:
    return value if value is not None and 0 <= value <= 1 else None


Transform = Callable[[float], float]


def reduced(steps: Sequence[float], step_score: StepScore) -> float:
    """One score for a solution from the scores of its steps; NaN if there are none or one is NaN."""
    if not steps or any(map(math.isnan, steps)):
        return math.nan
    if step_score == "last":
        return steps[-1]
    if step_score == "mean":
        return math.fsum(steps) / len(steps)
    return min(steps) if step_score == "min" else product_score(steps)


class ScoreConverter:
    """Converts a tool's score, one number or one number per step, to one score in [0, 1].

    The transform applies to every number before the steps are reduced, so that `prod` multiplies probabilities. NaN, or
    null for a step, means that the scorer failed; the result is then NaN. A solution without steps has no score.
    """

    def __init__(self, *, step_score: StepScore, transform: Transform) -> None:
        self.step_score = step_score
        self._transform = transform
        self.has_seen_steps = False

    def __call__(self, value: float | Sequence[float | None] | None) -> float | None:
        """Raises ValueError for a number outside [0, 1] if there is no transform."""
        if value is None:
            return None
        if isinstance(value, int | float):
            return self._probability(value)
        steps = [self._probability(step) for step in value]
        self.has_seen_steps |= len(steps) > 1
        if not steps:
            return None
        return steps[-1] if self.step_score == "last" else reduced(steps, self.step_score)

    def _probability(self, value: float | None) -> float:
        if value is None or (isinstance(value, float) and math.isnan(value)):  # an integer may be too large for `isnan`
            return math.nan
        return self._transform(value)


class ScoreRange:
    """The range of all scores, for `minmax`. Calling it with a score records the score."""

    def __init__(self) -> None:
        self.low = math.inf
        self.high = -math.inf

    def __call__(self, value: float) -> float:
        if abs(value) > sys.float_info.max:
            raise ValueError(f"--score-transform minmax needs finite scores; got {value}. Use sigmoid")
        self.low = min(self.low, value)
        self.high = max(self.high, value)
        return 0.0

    def scaled(self, value: float) -> float:
        """Map a score linearly so that the lowest becomes 0 and the highest 1."""
        if self.low == self.high:
            raise InputError(
                f"--score-transform minmax needs at least two different scores, but all scores are {self.low}. "
                "Such scores cannot rank anything."
            )
        return (value - self.low) / (self.high - self.low)


OUT_OF_RANGE = "scores must be in [0, 1]; got {}. If they are raw rewards, add --score-transform sigmoid"


def as_probability(value: float) -> float:
    """Return a score that is already a probability."""
    if not 0.0 <= value <= 1.0:
        raise ValueError(OUT_OF_RANGE.format(value))
    return value


TRANSFORMS: dict[ScoreTransform | None, Transform] = {None: as_probability, "sigmoid": reward_score}
