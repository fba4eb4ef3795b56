"""Which columns of a record hold the problem and the solution to learn. Their names are those of `quorum data`."""

import itertools
import re
from collections import defaultdict
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from quorum.errors import RowError
from quorum.problems.sets import SOLUTIONS, problem_columns
from quorum.samples.fields.columns import NAMES, column_named
from quorum.samples.fields.parse import shown_keys

ROWS_TO_RECOGNIZE = 20  # of a file, to find out what kind of solutions it has
REPLIES = ("response", "generation", "output", "completion")  # of MetaMath, sample rows, Alpaca and TRL
MIN_LETTERS = 15  # of a solution in words; "12 square meters" has fewer
_COMMAND = re.compile(r"\\[a-zA-Z]+")
_WORK = re.compile(r"\n|####|\d ?[-+*/\u00d7\u00f7] ?\(?\d[^=]*=")  # several lines, GSM8K's marker, or a calculation


def is_worked(text: str) -> bool:
    """Whether a text is more than a final answer such as `27`, `x = 5` or `\\frac{1}{2}`."""
    num_letters = sum(map(str.isalpha, _COMMAND.sub("", text)))
    return num_letters >= MIN_LETTERS or _WORK.search(text.strip()) is not None


def worked_columns(records: Iterable[Mapping[str, Any]]) -> set[str]:
    """The columns in which at least half of the first texts are more than a final answer."""
    verdicts = defaultdict[str, list[bool]](list)
    for record in itertools.islice(records, ROWS_TO_RECOGNIZE):
        for column, value in record.items():
            if isinstance(value, str) and value:
                verdicts[column].append(is_worked(value))
    return {column for column, each in verdicts.items() if 2 * sum(each) >= len(each)}


def solution_columns(record: Mapping[str, Any], worked: set[str], path: Path, line: int) -> tuple[str, str]:
    """The columns of the problem and of its solution.

    Worked solutions come before bare answers. The column of the expected answer counts only if it has worked
    solutions, as in GSM8K.

    Args:
        worked: from `worked_columns`.

    Raises:
        RowError: the record has no problem, or no solution.
    """
    found = problem_columns(record)
    problem = found.get("problem") or column_named(NAMES["problem"], record)
    if problem == "input":  # Alpaca's, which continues the instruction
        problem = column_named(["instruction"], record) or problem
    named = [column_named([name], record) for name in ("solution", *REPLIES, *SOLUTIONS)]
    answer, program = found.get("expected_answer"), found.get("program")
    choices = [*(column for column in (*named, answer) if column in worked), *named, program]
    solution = next((column for column in choices if column is not None), None)
    if problem is not None and solution is not None:
        return problem, solution
    if problem is not None and answer is not None:
        raise RowError(
            path,
            line,
            f"`{answer}` has final answers, but no column has worked solutions. Add a column `solution`, or learn "
            "from the model's own solutions: `quorum train self-training`, or `sequential` without `generator.data`. "
            f"To learn bare answers, set the source's `fields: {{problem: {problem}, solution: {answer}}}`.",
        )
    raise RowError(
        path,
        line,
        f"unknown training format: the row has {shown_keys(record) or 'no fields'}. Name its problem and solution in "
        "the source's `fields`, or use one of these: problem and solution; prompt and completion; messages.",
    )
