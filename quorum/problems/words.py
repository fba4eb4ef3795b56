"""The set `words`: short word problems that people wrote, with their formulas as programs, for training on a CPU."""

import ast
import re
from collections.abc import Callable, Iterable, Iterator, Sequence

from quorum.errors import unknown
from quorum.problems.held_out import problem_hash
from quorum.problems.programs import Conversion, program_of, template_of
from quorum.problems.sets import ProblemRow

WORDS = "words"
ASDIV_PARTS = {"test": slice(300), "validation": slice(300, 500), "train": slice(500, None)}
MAX_CHARACTERS = 130  # of a question of GSM8K
MAX_OPERATIONS = 3
_UNIT = re.compile(r"\([a-z][a-z /]*\)", re.IGNORECASE)


def words(split: str, load: Callable[[str, str], Sequence[ProblemRow]]) -> list[ProblemRow]:
    """A part of ASDiv's arithmetic problems, with GSM8K's shortest for `train`, and with all of SVAMP for `test`.

    Of ASDiv's problems that differ only in their numbers, one is kept.

    Args:
        load: gives the problems of a public set and its split.

    Raises:
        InputError: there is no such split.
    """
    if split not in ASDIV_PARTS:
        raise unknown("split", split, ASDIV_PARTS)
    asdiv = {problem_hash(template_of(row.problem)): row for row in _solved(load("asdiv", "validation"), _formula)}
    rows = [asdiv[key] for key in sorted(asdiv)][ASDIV_PARTS[split]]
    if split == "train":
        short = (row for row in load("gsm8k", "train") if len(row.problem) <= MAX_CHARACTERS)
        rows += _solved(short, lambda row: row.solution or "")
    if split == "test":
        rows += [
            ProblemRow(id=r.id, problem=r.problem, expected_answer=r.expected_answer) for r in load("svamp", "all")
        ]
    return sorted(rows, key=lambda row: problem_hash(row.problem))


def _formula(row: ProblemRow) -> str:
    """ASDiv's formula without units, in the form of GSM8K's calculations."""
    formula = _UNIT.sub("", str((row.model_extra or {}).get("formula")))
    return "".join(f"<<{calculation}>>" for calculation in formula.split(";"))


def _solved(rows: Iterable[ProblemRow], calculations: Callable[[ProblemRow], str]) -> Iterator[ProblemRow]:
    """The problems that a few operations solve, each with a program as its only solution."""
    for row in rows:
        found = Conversion().program(row, lambda row: program_of(calculations(row)))
        if found and len(lines := _operations(found["program"])) <= MAX_OPERATIONS:
            yield ProblemRow(
                id=row.id, problem=row.problem, expected_answer=row.expected_answer, program="\n".join(lines)
            )


def _operations(program: str) -> list[str]:
    """The program with one operation per line, and numbers in place of their names, to save tokens."""
    values: dict[str, str] = {}
    operations: list[str] = []

    def operand(node: ast.expr) -> str:
        if isinstance(node, ast.UnaryOp):
            return ast.unparse(ast.UnaryOp(node.op, ast.Name(operand(node.operand))))
        if not isinstance(node, ast.BinOp):
            return values[node.id] if isinstance(node, ast.Name) else ast.unparse(node)
        flat = ast.BinOp(ast.Name(operand(node.left)), node.op, ast.Name(operand(node.right)))
        operations.append(ast.unparse(flat).replace(" ", ""))
        return f"t{len(operations) - 1}"

    for name, expression in (line.split("=") for line in program.splitlines()):
        values[name] = operand(ast.parse(expression, mode="eval").body)
    answer = operations.pop() if values["answer"] == f"t{len(operations) - 1}" else values["answer"]
    return [*(f"t{number}={operation}" for number, operation in enumerate(operations)), f"answer={answer}"]
