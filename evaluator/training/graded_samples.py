"""Reading the graded samples that an evaluator learns from."""

import itertools
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from quorum.answers import is_correct as equals_expected
from quorum.errors import InputError
from quorum.evaluator.training.trl_rows import is_trl_file, trl_rows
from quorum.programs.solutions import read_solution, with_language
from quorum.samples import ReadCounts, Row
from quorum.samples.fields.parse import shown
from quorum.samples.formats.sources import data_files
from quorum.samples.read import distinct_rows, placed_rows
from quorum.samples.rows import DEFAULT_OPTIONS


@dataclass(frozen=True, slots=True)
class GradedCandidate:
    """A distinct solution of a problem.

    Attributes:
        is_correct: whether its final answer is correct.
        count: how often it was sampled.
        steps: for each non-blank line, whether the solution is correct up to that line; None if unknown.
    """

    text: str
    is_correct: bool
    count: int = 1
    steps: tuple[bool, ...] | None = None


@dataclass(frozen=True, slots=True)
class CandidateGroup:
    """A problem with its distinct candidates, in the order of the file, and its reference solution if known."""

    id: str
    problem: str
    candidates: tuple[GradedCandidate, ...]
    reference: str | None = None

    @property
    def is_mixed(self) -> bool:
        """Whether there are both correct and incorrect candidates. Only such problems teach ranking."""
        return len({candidate.is_correct for candidate in self.candidates}) == 2


def read_groups(paths: Sequence[Path]) -> list[CandidateGroup]:
    """Read graded samples and group them by problem.

    Raises:
        InputError: see `read_samples` and `grouped`.
    """
    return grouped(read_samples(paths))


def read_samples(paths: Sequence[Path]) -> Iterator[tuple[Row, Path]]:
    """Read samples of any supported tool, or TRL's data sets with labels.

    Several runs may number their samples alike. Samples that failed (`finish_reason` "error") are left out.

    Yields:
        Each sample with its file.

    Raises:
        InputError: a file cannot be read.
    """
    files = data_files(list(paths))
    labelled = [path for path in files if is_trl_file(path)]
    samples = [path for path in files if path not in labelled]
    options, counts = DEFAULT_OPTIONS, ReadCounts()
    placed = placed_rows(samples, options=options, counts=counts) if samples else ()
    for path, rows in itertools.groupby(placed, key=lambda row: row[1][0]):
        for row in distinct_rows(rows, options=options, counts=counts):
            if row.finish_reason != "error":
                yield with_language(row), path
    for path in labelled:
        for row in trl_rows(path):
            yield row, path


def grouped(samples: Iterable[tuple[Row, Path]]) -> list[CandidateGroup]:
    """Group samples by problem, and merge identical solutions.

    `symbolic_correct` says whether a sample is correct. Without it, the answer is compared with the expected answer.

    Args:
        samples: each with its file.

    Raises:
        InputError: there are no samples, one cannot be graded, or the same solution has two different grades.
    """
    groups: dict[str, tuple[str, dict[str, GradedCandidate]]] = {}
    for row, path in samples:
        problem, known = groups.setdefault(row.id, (row.problem, {}))
        if problem != row.problem:
            raise InputError(f"{path}: two different problems have the id {shown(row.id)}. Give each its own id.")
        candidate = GradedCandidate(row.generation, is_correct(row), steps=_steps(row, path))
        before = known.get(row.generation)
        if before is not None and before.is_correct != candidate.is_correct:
            raise InputError(
                f"{path}: the same solution of {shown(row.id)} is graded both correct and incorrect: "
                f"{shown(row.generation)}. Grade the samples again."
            )
        known[row.generation] = candidate if before is None else replace(before, count=before.count + 1)
    if not groups:
        raise InputError("there are no graded samples. Check the input files.")
    return [CandidateGroup(id_, problem, tuple(known.values())) for id_, (problem, known) in groups.items()]


def is_correct(row: Row) -> bool:
    """Whether a sample is correct: the grade in its row, or else the result of grading its answer.

    Raises:
        InputError: the row has neither a grade nor an expected answer.
    """
    if row.symbolic_correct is not None:
        return row.symbolic_correct
    if row.expected_answer is None:
        raise InputError(
            f"sample {row.sample} of {shown(row.id)} cannot be graded. Add `expected_answer` or `symbolic_correct` to "
            "its row."
        )
    answer = row.predicted_answer
    if not row.is_extracted:
        reasoning = (row.model_extra or {}).get("reasoning")
        answer = read_solution(
            row.generation,
            problem=row.problem,
            expected=row.expected_answer,
            finish_reason=row.finish_reason,
            reasoning=reasoning if isinstance(reasoning, str) else None,
        ).answer
    return equals_expected(answer, problem=row.problem, expected=row.expected_answer)


def _steps(row: Row, path: Path) -> tuple[bool, ...] | None:
    steps = (row.model_extra or {}).get("step_correct")
    if steps is None:
        return None
    num_lines = sum(bool(line.strip()) for line in row.generation.splitlines())
    if not isinstance(steps, list) or not all(isinstance(step, bool) for step in steps) or len(steps) != num_lines:
        raise InputError(
            f"{path}: `step_correct` of sample {row.sample} of {shown(row.id)} must have true or false for each of its "
            f"{num_lines} lines, got {shown(steps)}. Correct the row or remove the field."
        )
    return tuple(steps)
