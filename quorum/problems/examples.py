"""Solved problems to put before each problem in a few-shot prompt."""

from collections.abc import Sequence
from pathlib import Path

from quorum.errors import InputError
from quorum.problems.held_out import HeldOut, check_apart
from quorum.problems.read import read_problems
from quorum.types import Solutions

Examples = tuple[tuple[str, str], ...]
"""(problem, solution) pairs."""

EMBEDDED = Path("embedded")  # the name of four examples that ship with Quorum


def examples_file(path: Path) -> Path:
    """The file of examples; for `embedded`, the one that ships with Quorum, unless there is a file of that name."""
    return Path(__file__).with_name("examples.jsonl") if path == EMBEDDED and not path.exists() else path


def read_examples(
    path: Path | None, *, held_out: Sequence[HeldOut] = (), solutions: Solutions | None = None
) -> Examples:
    """The examples in a file of problems; none without a file.

    Args:
        path: a file, or `embedded`.
        held_out: problems that must not be examples.
        solutions: which solutions to show: `solution` for words, `program` for programs. By default an example's
            `solution`, or its `program` if it has no other.

    Raises:
        InputError: the file cannot be read, an example has no such solution, or it is held out.
    """
    pairs = []
    for row in read_problems([examples_file(path)]) if path is not None else ():
        shown = row.program if solutions == "programs" else row.solution
        if not shown and solutions is None:
            shown = row.program
        if not shown:
            name = "program" if solutions == "programs" else "solution"
            raise InputError(f"{path}: example {row.id!r} has no {name}. Add one, or remove the example.")
        pairs.append((row.problem, shown))
    check_apart(
        [(f"example {number}", problem) for number, (problem, _) in enumerate(pairs, 1)], held_out, name=str(path)
    )
    return tuple(pairs)
