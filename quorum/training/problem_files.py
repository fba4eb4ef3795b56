"""The files of problems that trainers read: which columns they take, and what they need."""

import itertools
from collections.abc import Sequence
from pathlib import Path

from quorum.errors import InputError
from quorum.problems import ProblemRow, read_problems
from quorum.problems.named import cache_folder
from quorum.problems.sets import problem_columns
from quorum.samples.fields.parse import parse_object
from quorum.samples.formats.sources import raw_records

_TITLES = {"problem": "problems", "expected_answer": "answers", "solution": "solutions", "program": "programs"}


def shown_path(path: Path) -> str:
    """A file's path, or for a slice in the cache, the name of its source."""
    return path.name.rpartition("-")[0] if path.parent == cache_folder() / "slices" else str(path)


def describe_columns(path: Path, *fields: str) -> str:
    """One line that says which columns of a file's first row hold its problems and these other fields."""
    first = next(read_problems([path]), None)
    columns = {}
    if first is not None and path.is_file():
        line, raw = next(raw_records(path))
        columns = problem_columns(parse_object(raw, path, line))
    whole = columns.get("solution") or columns.get("expected_answer")  # GSM8K and MATH have both in one column
    columns = {"solution": whole or "", "expected_answer": whole or "", **columns}
    taken = [field for field in ("problem", *fields) if columns.get(field) and getattr(first, field) is not None]
    listed = ", ".join(f"{_TITLES[field]} from `{columns[field]}`" for field in taken)
    return f"{shown_path(path)}: {listed or 'problems as `quorum data` reads them'}"


def held_out_problems(path: Path, *, limit: int | None) -> tuple[ProblemRow, ...]:
    """The first problems of a file that have an expected answer.

    Raises:
        InputError: the file cannot be read, or no problem in it has an expected answer.
    """
    rows = (row for row in read_problems([path]) if row.expected_answer is not None)
    problems = tuple(itertools.islice(rows, limit))
    if not problems:
        raise InputError(f"{path}: no problem has an `expected_answer`. Add a column `answer`.")
    return problems


def ids_and_texts(problems: Sequence[ProblemRow]) -> list[tuple[str, str]]:
    return [(problem.id, problem.problem) for problem in problems]
