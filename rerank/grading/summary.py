"""What was read from the files and what was used: the first lines of every report, comparison and plan."""

import shlex
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Literal

from quorum.reranking.display.markup import code
from quorum.reranking.display.numbers import counted
from quorum.reranking.grading.grade import Graded, GradedProblem
from quorum.reranking.grading.score_columns import SCORE_NAME, ScoreColumns, advice_on_score
from quorum.samples.detection.evidence import MIN_AGREEMENT, MIN_KAPPA, differ
from quorum.samples.detection.plain_tables import CONFIRMED, DISAGREEMENT
from quorum.samples.rows import ReadCounts, ReadOptions, Row
from quorum.samples.steps import POOLING

MAX_ENDINGS = 5_000  # rows from which the examples are chosen
ENDING, MAX_ANSWER = 70, 30  # characters
MIN_RARER_GRADE = 3  # samples; with fewer, grades agree by luck
MAX_UNREAD = 8  # columns that are listed
MIN_ACCURACY = 0.02  # below it, the file may have been misread
MIN_LIKE_GRADES = 0.9  # another tool's grader disagrees with ours now and then
ROLES = {
    "generation": "solutions",
    "predicted_answer": "answers",
    "expected_answer": "references",
    "symbolic_correct": "grades",
    "reward_model_score": "scores",
    "problem": "problems",
    "id": "ids",
}
_SOLVING, _GRADING = {"generation", "predicted_answer"}, {"expected_answer", "symbolic_correct"}

Status = Literal["known", "confirmed", "guessed"]


@dataclass(frozen=True, slots=True)
class GradedExample:
    """One sample: the end of its solution, the answer found in it, and its grade."""

    id: str
    ending: str
    answer: str | None
    expected_answer: str | None
    is_correct: bool

    def __str__(self) -> str:
        answer = "no answer" if self.answer is None else f"answer {code(self.answer, MAX_ANSWER)}"
        expected = self.expected_answer
        reference = "the file's own grade" if expected is None else f"reference {code(expected, MAX_ANSWER)}"
        parts = [code(self.ending)] * bool(self.ending) + [answer, reference]
        return f"Graded {'right' if self.is_correct else 'wrong'}: {', '.join(parts)}."


@dataclass(frozen=True, slots=True)
class InputSummary:
    """How some files were read; `reading` in the JSON of a result.

    Attributes:
        status: "known" for a tool's format, Quorum's own names and columns that the user named; "confirmed" if the
            file's own grades agree with Quorum's, and no other column disagrees; otherwise "guessed".
        tools: the importers of the files that are not plain tables.
        columns: field -> column, of the first plain table. `num_layouts` tells if others differ.
        unread_columns: its other columns, or else the first row's other fields with numbers. Rewards that repeat the
            grades are left out, since reranking by them would cheat.
        num_grades, num_equal_grades: samples that the file grades, and those that Quorum grades alike.
        num_records, num_samples: in the files. A record is a line or row, and may hold several samples.
        records_left_out, samples_left_out: reason -> number.
        num_cut_files: files whose end could not be read.
        examples: for a guess, or if hardly any sample is right: one that is graded right, and one graded wrong.
        doubts: the warnings that concern the reading. The page shows them next to the main numbers.
        arguments: the flags with which another command reads the files in the same way.
        score_arguments: the further flags that rank by a column which was not read as scores; empty without one.
    """

    status: Status
    tools: tuple[str, ...]
    columns: dict[str, str]
    unread_columns: tuple[str, ...]
    num_layouts: int
    num_grades: int
    num_equal_grades: int
    num_records: int
    num_samples: int
    records_left_out: dict[str, int]
    samples_left_out: dict[str, int]
    num_cut_files: int
    examples: tuple[GradedExample, ...]
    doubts: tuple[str, ...] = ()
    arguments: tuple[str, ...] = ()
    score_arguments: tuple[str, ...] = ()

    def without(self, num_samples: int, reason: str) -> "InputSummary":
        """The summary after more samples were left out."""
        return replace(self, samples_left_out=_nonzero({**self.samples_left_out, reason: num_samples}))

    def lines(self) -> list[str]:
        """Two sentences, and up to three more for a guess."""
        return [self._source(), self._usage(), *map(str, self.examples), *self._options()]

    def side_lines(self, side: str) -> list[str]:
        """The same in up to three lines, for one side of a comparison."""
        first = " ".join([self._source(), self._usage(), *self._options()])
        return [f"{side}: {line}" for line in (first, *map(str, self.examples))]

    def _source(self) -> str:
        parts = ["Quorum's own rows" if tool == "canonical" else f"the output of {tool}" for tool in self.tools]
        parts += [f"{ROLES[field]} from {code(name)}" for field, name in self.columns.items()]
        text = f"Read {', '.join(parts)}"
        if self.num_layouts > 1:
            text += f", and {counted(self.num_layouts - 1, 'more layout')} in other files"
        grades = f"the file's own grades agree on {self.num_equal_grades:,} of {counted(self.num_grades, 'sample')}"
        if self.status == "known" and any(f"{field}={name}" in self.arguments for field, name in self.columns.items()):
            return f"{text} (named with --field{f'; {grades}' * bool(self.num_grades)})."
        if self.status == "known":
            return f"{text} (known {'columns' if self.columns else 'format'})."
        if self.status == "confirmed":
            return f"{text} (confirmed: {grades})."
        return f"{text} (**guessed**{f'; {grades}' * bool(self.num_grades)})."

    def _usage(self) -> str:
        records = _part(self.num_records - sum(self.records_left_out.values()), self.num_records, "record")
        samples = _part(self.num_samples - sum(self.samples_left_out.values()), self.num_samples, "sample")
        reasons = [f"{counted(number, 'record')} {reason}" for reason, number in self.records_left_out.items()]
        reasons += [f"{counted(number, 'sample')} {reason}" for reason, number in self.samples_left_out.items()]
        reasons += [f"the unreadable end of {counted(self.num_cut_files, 'file')}"] * bool(self.num_cut_files)
        used = records if self.num_samples == self.num_records and not reasons else f"{samples} in {records}"
        return f"Used {used}." + f" **Left out**: {', '.join(reasons)}." * bool(reasons)

    def _options(self) -> list[str]:
        unread = [*map(code, self.unread_columns[:MAX_UNREAD]), *["…"] * (len(self.unread_columns) > MAX_UNREAD)]
        others = [f"Other columns: {', '.join(unread)}."] if unread else []
        if self.status != "guessed":
            return others if self.status == "confirmed" else []
        pinned = [f"{field}={name}" for field, name in self.columns.items() if field in _SOLVING | _GRADING]
        options = " ".join(f"--field {shlex.quote(pin)}" for pin in pinned)
        return [" ".join([f"To pin or change this: {code(options, 1_000)}.", *others])]


class Endings:
    """Keeps the ends of the first solutions while rows are read, and what their other numbers may be."""

    def __init__(self) -> None:
        self.by_key: dict[tuple[str, int], str] = {}
        self.numeric_fields: list[str] = []
        self.scores = ScoreColumns()

    def watch(self, rows: Iterable[Row]) -> Iterator[Row]:
        for row in rows:
            if not self.by_key:
                extra = row.model_extra or {}
                self.numeric_fields = [name for name, value in extra.items() if type(value) in (int, float, list)]
            if len(self.by_key) < MAX_ENDINGS:
                self.by_key[row.key] = row.generation[-10 * ENDING :]
            self.scores.add(row)
            yield row


def ending_of(solution: str) -> str:
    """The end of a solution, on one short line."""
    text = " ".join(solution[-10 * ENDING :].split())
    return text if len(text) <= ENDING else "…" + text[1 - ENDING :]


def summarise_input(
    graded: Graded,
    counts: ReadCounts,
    options: ReadOptions,
    endings: Endings,
    *,
    num_earlier: int = 0,
    arguments: tuple[str, ...] = (),
) -> InputSummary:
    """Account for every record and sample that was read. `num_earlier` rows belong to earlier training steps."""
    layouts = [{field: names[field] for field in ROLES if field in names} for names in counts.layouts]
    guesses = [columns for columns in layouts if not _is_known(columns, options.fields or {})]
    shown = next(iter(guesses or layouts), {})
    is_confirmed = _is_confirmed(graded) and not any(note.startswith(DISAGREEMENT) for note in counts.notes)
    status: Status = "known" if not guesses else "confirmed" if is_confirmed else "guessed"
    scores = (flags for name, flags in endings.scores.options().items() if not repeats_grades(graded.problems, name))
    records = {"in a wrong format": counts.num_refused_records, "without a sample": counts.num_empty_records}
    samples = {
        "given twice": counts.num_duplicates,
        "in conflict with others": counts.num_record_rows - counts.num_rows - counts.num_duplicates,
        "left empty at the end": counts.num_unfinished,
        "beyond --limit": counts.num_rows - counts.num_unfinished - num_earlier - graded.num_rows,
        "without a reference or grade": graded.num_rows - graded.num_samples,
    }
    return InputSummary(
        status=status,
        tools=tuple(dict.fromkeys(name for name in counts.importers.values() if name not in ("table", "lists"))),
        columns=shown,
        unread_columns=tuple(
            name
            for name in counts.unread_columns or endings.numeric_fields
            if not (SCORE_NAME.search(name) and repeats_grades(graded.problems, name))
        ),
        num_layouts=len(layouts),
        num_grades=graded.num_claims,
        num_equal_grades=graded.num_claims - graded.num_disagreements,
        num_records=counts.num_records,
        num_samples=counts.num_record_rows,
        records_left_out=_nonzero(records),
        samples_left_out=_nonzero(samples),
        num_cut_files=len(counts.cut_files),
        examples=_examples(graded, endings) if status == "guessed" or _is_hardly_right(graded) else (),
        doubts=tuple(note for note in counts.notes if not note.endswith((CONFIRMED, POOLING))),
        arguments=arguments,
        score_arguments=() if graded.has_scores else next(scores, ()),
    )


def repeats_grades(problems: Sequence[GradedProblem], column: str | None = None) -> bool:
    """Whether the scores, or the numbers in a column, are 1 for nearly all right samples and 0 or -1 for the others."""
    pairs = [
        (value, is_right)
        for problem in problems
        for c, is_right in zip(problem.candidates, problem.is_right, strict=True)
        if (value := c.score if column is None else c.columns.get(column)) is not None
    ]
    num_equal = sum((value == 1) == is_right for value, is_right in pairs)
    return all(value in (-1, 0, 1) for value, _ in pairs) and num_equal > MIN_LIKE_GRADES * len(pairs)


def score_advice(summary: InputSummary) -> str | None:
    """Suggest `--score` for a column of numbers that is named like a score."""
    if not summary.score_arguments:
        return None
    return advice_on_score(summary.score_arguments)


def own_grade_notes(graded: Graded) -> list[str]:
    """A note with both accuracies, if the grades in the files give another one than Quorum's."""
    theirs, ours, total = graded.num_accepted_claims, graded.num_right_claims, graded.num_claims
    if not differ(theirs, ours, total):
        return []
    return [
        f"{DISAGREEMENT} The grades in the files call {theirs / total:.1%} of {counted(total, 'sample')} correct, "
        f"and Quorum {ours / total:.1%}."
    ]


def _is_hardly_right(graded: Graded) -> bool:
    return sum(sum(problem.is_right) for problem in graded.problems) < MIN_ACCURACY * graded.num_samples


def _is_known(columns: Mapping[str, str], given: Mapping[str, str]) -> bool:
    """Whether the user or Quorum's own names tell both what is graded and what it is graded by."""
    certain = {field for field, name in columns.items() if name == field or field in given}
    by = "expected_answer" if "expected_answer" in columns else "symbolic_correct"
    return by in certain and ("predicted_answer" if "predicted_answer" in columns else "generation") in certain


def _is_confirmed(graded: Graded) -> bool:
    """Whether the file grades most samples, and agrees with Quorum far more often than chance would."""
    grades = [is_right for problem in graded.problems for is_right in problem.is_right]
    if 2 * graded.num_claims < len(grades) or min(grades.count(True), grades.count(False)) < MIN_RARER_GRADE:
        return False
    if differ(graded.num_accepted_claims, graded.num_right_claims, graded.num_claims):
        return False
    accuracy, disagreement = sum(grades) / len(grades), graded.num_disagreements / graded.num_claims
    kappa = 1 - disagreement / (2 * accuracy * (1 - accuracy))
    return 1 - disagreement >= MIN_AGREEMENT and kappa >= MIN_KAPPA


def _examples(graded: Graded, endings: Endings) -> tuple[GradedExample, ...]:
    """The first right and the first wrong sample. The wrong one has an answer if most wrong ones do."""
    examples = [
        GradedExample(p.problem.id, ending_of(ending), c.answer, p.problem.expected_answer, is_right)
        for p in graded.problems
        for c, is_right in zip(p.candidates, p.is_right, strict=True)
        if (ending := endings.by_key.get((p.problem.id, c.sample))) is not None
    ]
    right, wrong = ([each for each in examples if each.is_correct == grade] for grade in (True, False))
    answered, unanswered = ([each for each in wrong if (each.answer is None) == lacks] for lacks in (False, True))
    return (*right[:1], *max(answered, unanswered, key=len)[:1])


def _part(number: int, total: int, noun: str) -> str:
    return f"{number:,} of {counted(total, noun)}" if number < total else "all " * (total > 1) + counted(total, noun)


def _nonzero(numbers: Mapping[str, int]) -> dict[str, int]:
    return {reason: number for reason, number in numbers.items() if number}
