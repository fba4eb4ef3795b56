"""Try a reading on the first records of a file, so that only advice that works is printed."""

import shlex
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any, Protocol

from quorum.answers import Reading, is_correct
from quorum.errors import IN_MEMORY, RowError
from quorum.samples.detection.inference import MIN_PROBLEMS, spread
from quorum.samples.detection.view import share
from quorum.samples.fields.parse import shown, shown_keys
from quorum.samples.fields.paths import Sample
from quorum.samples.importers.base import Numbering, Origin, Rows
from quorum.samples.importers.table import TableLayout
from quorum.samples.rows import DEFAULT_OPTIONS, ReadOptions, Row, ScoreConverter

Examples = tuple[tuple[str, str, str], ...]

MAX_ROWS = 2_000
MIN_COPIED, MIN_REJECTED = 0.95, 0.25  # shares of the answers
UNSUPPORTED = "nothing in the file confirms this reading"
_RAW_SCORES = ScoreConverter(step_score="last", transform=lambda value: value)


class RecordReader(Protocol):
    """A tool's importer, or the layout of a plain table."""

    @property
    def name(self) -> str: ...

    def convert(self, record: Mapping[str, Any], origin: Origin) -> Rows: ...


class Trial:
    """The rows that a reader makes of some records.

    Attributes:
        scores: of each row, as in the file.
        num_records: records that were tried. `num_bad` of them are refused.
        is_whole: whether all records were tried.
    """

    def __init__(
        self,
        reader: RecordReader,
        records: Sequence[Mapping[str, Any]],
        path: Path = IN_MEMORY,
        *,
        options: ReadOptions = DEFAULT_OPTIONS,
        max_rows: int = MAX_ROWS,
    ) -> None:
        self._options = options
        self.rows, self.scores, self.num_bad = list[Row](), list[float | None](), 0
        self.num_records, self.is_whole = 0, True
        numbering = Numbering()
        for number, record in enumerate(records):
            self.num_records += 1
            try:
                found = list(reader.convert(record, Origin(path, number + 1, number, _RAW_SCORES, numbering)))
                self.rows += [Row.model_validate({**fields, "reward_model_score": None}) for fields in found]
                self.scores += [fields.get("reward_model_score") for fields in found]
            except ValueError:
                self.num_bad += 1
            if len(self.rows) >= max_rows:
                self.is_whole = number + 1 == len(records)
                break

    @property
    def has_solutions(self) -> bool:
        return not all(row.is_blank for row in self.rows)

    @property
    def num_problems(self) -> int:
        return len({row.id for row in self.rows})

    @property
    def num_unlabelled(self) -> int:
        """Problems with neither an expected answer nor a grade."""
        labelled = {row.id for row in self.rows if row.expected_answer is not None or row.symbolic_correct is not None}
        return self.num_problems - len(labelled)

    @property
    def is_consistent(self) -> bool:
        """Whether each problem has one expected answer, and each key one sample."""
        answers: dict[str, str] = {}
        samples: dict[tuple[str, int], Row] = {}
        for row in self.rows:
            first = row.expected_answer and answers.setdefault(row.id, row.expected_answer)
            if (
                first
                and first != row.expected_answer
                and not is_correct(row.expected_answer, problem="", expected=first)
            ):
                return False
            if samples.setdefault(row.key, row) != row:
                return False
        return True

    @cached_property
    def grades(self) -> dict[int, bool]:
        """Whether some rows are correct, by their index: as we grade them, or as the file does if we cannot."""
        return dict(self._graded())

    @cached_property
    def readings(self) -> dict[int, Reading]:
        """What some rows answer, by their index."""
        return {index: reading_of(self.rows[index], self._options) for index in spread(len(self.rows))}

    def _graded(self) -> Iterator[tuple[int, bool]]:
        for index in spread(len(self.rows)):
            row = self.rows[index]
            if row.expected_answer is not None:
                answer = self.readings[index].answer
                yield index, is_correct(answer, problem=row.problem, expected=row.expected_answer)
            elif row.symbolic_correct is not None:
                yield index, row.symbolic_correct

    @property
    def copies_answers(self) -> bool:
        """Whether nearly every answer equals the expected one, although the file's grades reject many of them."""
        rows = ((self.rows[i], is_right) for i, is_right in self.grades.items() if self.readings[i].answer is not None)
        pairs = [(is_right, row.symbolic_correct) for row, is_right in rows if row.expected_answer is not None]
        rejected = share(theirs is False for _, theirs in pairs)
        return share(ours for ours, _ in pairs) >= MIN_COPIED and MIN_REJECTED <= rejected < 1

    @property
    def has_steps(self) -> bool:
        """Whether a problem's last row is mostly correct and its first is not, as with the steps of one solution."""
        ids = [None, *(row.id for row in self.rows), None]
        first = [grade for i, grade in self.grades.items() if ids[i] != ids[i + 1] == ids[i + 2]]
        last = [grade for i, grade in self.grades.items() if ids[i] == ids[i + 1] != ids[i + 2]]
        return min(len(first), len(last)) >= MIN_PROBLEMS and share(first) <= 0.1 and share(last) >= 0.6

    @property
    def raw_score(self) -> float | None:
        """The first score outside [0, 1]."""
        return next((score for score in self.scores if score is not None and (score < 0 or score > 1)), None)

    def advice(
        self,
        options: ReadOptions,
        arguments: Sequence[str] = (),
        examples: Examples = (),
        *,
        is_whole: bool,
        is_supported: bool = True,
    ) -> "Advice":
        """The advice to add some arguments, with all others that these rows need.

        Args:
            is_whole: whether the file has no more records than the trial got.
            is_supported: False if the content does not show that the columns belong together.
        """
        needed = [*arguments]
        needed += ["--score-transform", "sigmoid"] * (options.score_transform is None and self.raw_score is not None)
        needed += ["--skip-bad-rows"] * (self.num_bad > 0 and not options.skip_bad_rows)
        needed += ["--skip-unlabelled"] * (
            options.need_answers and self.num_unlabelled > 0 and not options.skip_unlabelled
        )
        result = f"{_counted(len(self.rows), 'sample')} of {_counted(self.num_problems, 'problem')}"
        has_accuracy = is_supported and any(self.grades.values())  # any two columns give 0%
        if has_accuracy:
            result += f", about {self.accuracy:.0%} correct"
            result += f" in {len(self.grades)} of them" if len(self.grades) < len(self.rows) else ""
        result += "" if is_whole and self.is_whole else ", at the start of the file"
        if self.grades and not has_accuracy:
            result += f"; {UNSUPPORTED}"
        return Advice(tuple(needed), result, examples)

    @property
    def accuracy(self) -> float:
        return share(self.grades.values())

    @property
    def agreements(self) -> list[bool]:
        """Whether the file's grade equals ours, for the rows that have both."""
        pairs = ((self.rows[index], grade) for index, grade in self.grades.items())
        return [
            row.symbolic_correct == ours
            for row, ours in pairs
            if None not in (row.symbolic_correct, row.expected_answer)
        ]


def reading_of(row: Row, options: ReadOptions) -> Reading:
    """What a row answers: what the file says, or else what its text does."""
    return Reading(row.own_answer, is_marked=True) if row.is_extracted else options.read_solution(row)


def row_of(layout: TableLayout, sample: Sample) -> Row | None:
    """One sample of a table as a row without an id and a score of its own; None if it is refused."""
    try:
        fields = layout.convert_sample(sample, Origin(IN_MEMORY, 1, 0, _RAW_SCORES, Numbering()))
        return Row.model_validate({**fields, "reward_model_score": None})
    except ValueError:
        return None


def _counted(number: int, noun: str) -> str:
    return f"{number:,} {noun}{'' if number == 1 else 's'}"


@dataclass(frozen=True, slots=True)
class Advice:
    """Options that were tried on a file, and what they read.

    Attributes:
        arguments: to add to a command line.
        result: the number of problems and samples, and how many are correct if the file supports the reading.
        examples: (field, column, one of its values).
    """

    arguments: tuple[str, ...]
    result: str
    examples: Examples

    @property
    def options(self) -> str:
        return shlex.join(self.arguments)

    def described(self, command: str | None = None) -> str:
        """A few lines that end with the complete command, or else with the options to add."""
        examples = [(field, shown_keys([column]), shown(value)) for field, column, value in self.examples]
        widths = [max((len(example[i]) for example in examples), default=0) for i in (0, 1)]
        lines = [f"{field:{widths[0]}}  {column:{widths[1]}}  {value}" for field, column, value in examples]
        return "\n   ".join([self.result, *lines, f"{command} {self.options}" if command else f"add {self.options}"])


class UnclearFile(RowError):
    """A file that can be read only after the user has chosen a reading.

    Attributes:
        question: what is unclear.
        advice: the readings, the best first.
    """

    def __init__(self, path: Path, question: str, advice: Sequence[Advice]) -> None:
        self.question, self.advice = question, tuple(advice)
        super().__init__(path, 1, self.described())

    def described(self, command: str | None = None) -> str:
        """The question and the readings.

        Args:
            command: the one that the user ran.
        """
        lead = "This reading works; check" if len(self.advice) == 1 else "These readings work; choose one by"
        parts = (f"{number}. {advice.described(command)}" for number, advice in enumerate(self.advice, 1))
        return "\n\n".join([f"{self.question}\n{lead} its examples:", *parts])
