"""Solutions that are programs: recognize them, run them for their answer, and show the value of each step.

A solution in words has its answer in the text. The answer of a program is the value of its variable `answer` at the
end; a program that fails has none.
"""

import ast
import re
from typing import TYPE_CHECKING

from quorum.answers import Reading, extract_answer, read_sample
from quorum.answers.policy import Policy
from quorum.programs.execution import execute, number_text, trace
from quorum.programs.machine import Stopped
from quorum.programs.source import is_blank, parse, split
from quorum.types import Solutions

if TYPE_CHECKING:  # pydantic is slow to import, and the rewards need no rows
    from quorum.samples.rows import Row

LANGUAGE = "arithmetic"  # the `language` of rows with programs
MAX_REMARK = 300  # characters of words around a program

_BLOCK = re.compile(r"^[ \t]*```[ \t]*(?:python|py)?[ \t]*\n(.*?)(?:^[ \t]*```|\Z)", re.DOTALL | re.MULTILINE)
_START = re.compile(  # after comments
    r"\s*(?:#[^\n]*\n\s*)*(?:```|import math\b|def |[A-Za-z_]\w*(?: ?, ?[A-Za-z_]\w*)* ?= ?[^=\s])"
)
_ANSWER = re.compile(r"^answer ?=(?!=)", re.MULTILINE)
_ANS = re.compile(r"^ans ?=(?!=)", re.MULTILINE)
_FUNCTION = re.compile(r"^def (\w+)\(\)[^:\n]{0,20}:", re.MULTILINE)
_DOCSTRING = re.compile(r'(?<=:\n)[ \t]+"""[^"]*(?:"(?!"")[^"]*)*"""[ \t]*\n')
_COMMENT = re.compile(r"""(?:^|(?<=[ \t]))#[^\n]*""", re.MULTILINE)
_PRINT = re.compile(  # print(x), print("In total", x), print(f"In total {x:.2f} dollars")
    r"""^print\((?:f["'].*\{(?P<inside>[^{}:]+)[^{}]*\}[^{}\n]*["']|(?:"[^"\n]*",|'[^'\n]*',)?[ \t]*(?P<value>.+))\)"""
    r"[ \t]*(?:#.*)?$",
    re.MULTILINE,
)


def read_answer(
    text: str,
    solutions: Solutions | None = None,
    *,
    problem: str | None = None,
    expected: str | None = None,
    last_number: bool = True,
) -> str | None:
    """The answer of a solution: what its program returns, or what its words say.

    Args:
        text: the solution.
        solutions: what its author writes; None recognizes programs by their text.
        problem, last_number: for words; see `extract_answer`.
        expected: a program's answer gets this text if both are the same number; see `answer_for`. Words are read
            without it, so that it cannot change a vote.
    """
    return read_solution(text, solutions, problem=problem, expected=expected, last_number=last_number).answer


def read_solution(
    text: str,
    solutions: Solutions | None = None,
    *,
    problem: str | None = None,
    expected: str | None = None,
    finish_reason: str | None = None,
    reasoning: str | None = None,
    last_number: bool = True,
    policy: Policy = Policy(),
    as_written: bool = False,
) -> Reading:
    """Like `read_answer`, with what is known about how the sample ended; see `quorum.answers.read_sample`."""
    if solutions == "words" or (solutions is None and not is_program(text)):
        return read_sample(
            text,
            problem=problem,
            finish_reason=finish_reason,
            reasoning=reasoning,
            last_number=last_number,
            policy=policy,
            as_written=as_written,
        )
    execution = execute(program_in(text))
    if expected is None:
        return Reading(execution.answer_text, is_cut_off=finish_reason == "length")
    from quorum.programs.testing import answer_for  # slow to import

    return Reading(answer_for(execution, expected), is_cut_off=finish_reason == "length")


def is_program(text: str) -> bool:
    """Whether a text without words is a program that computes something, even if it fails or was cut off.

    `x = 2` and `y = 3` alone are the answer to a question. With `answer = x * y` or `z = x * y` they are a program.
    """
    if _START.match(text) is None and text.find("```py", 0, MAX_REMARK) < 0:
        return False
    if "```output" in text:  # it has run already, and its output is not an answer
        return False
    if (words := _BLOCK.sub("", text).strip()) != text.strip() and not _is_remark(words):
        return False
    steps = [step for step in split(program_in(text)) if not is_blank(step)]
    parsed = [nodes for step in steps if (nodes := _parsed(step)) is not None]
    if len(parsed) <= len(steps) // 2:
        return False
    return _ANSWER.search(text) is not None or _uses_variable(parsed) or _FUNCTION.search(text) is not None


def _is_remark(words: str) -> bool:
    """Whether the words around a program say nothing about the answer, such as "Here is a program for it:"."""
    return len(words) <= MAX_REMARK and not re.search(r"\d", words) and not extract_answer(words, last_number=False)


def program_in(text: str) -> str:
    """The program in a text: its last Markdown block that sets `answer`, or its last one, or all of it.

    If it does not set `answer`, the answer is what it prints last, or else `ans`, as in Program of Thoughts, or what
    its last function without parameters returns, as in PAL.
    """
    program = _written(text)
    if not program.isascii():
        program = _COMMENT.sub("", program)
    if functions := _FUNCTION.findall(program):
        program = _DOCSTRING.sub("", program)  # it repeats the question, with characters that programs may not have
    printed = [found["inside"] or found["value"] for found in _PRINT.finditer(program)]
    if not printed:
        result = "ans" if _ANS.search(program) else f"{functions[-1]}()" if functions else None
        return program if result is None or _ANSWER.search(program) else f"{program.rstrip()}\nanswer = {result}"
    program = _PRINT.sub("", program).rstrip()
    return program if _ANSWER.search(program) else f"{program}\nanswer = {printed[-1]}"


def _written(text: str) -> str:
    blocks: list[str] = _BLOCK.findall(text)
    return next((block for block in reversed(blocks) if _ANSWER.search(block)), blocks[-1] if blocks else text)


def with_values(text: str) -> str:
    """A solution as people read it: behind each calculation of a program stands its value. Words stay as they are.

    >>> print(with_values("n0=48\\nt0=n0/2\\nanswer=n0+t0"))
    n0=48
    t0=n0/2  # 24
    answer=n0+t0  # 72
    """
    if not is_program(text):
        return text
    program = _written(text)
    steps, states = split(program), trace(program)
    lines = []
    for number, step in enumerate(steps):
        nodes = _parsed(step) or []
        name = nodes[0].targets[0] if len(nodes) == 1 and isinstance(nodes[0], ast.Assign) else None
        is_given = name is not None and isinstance(nodes[0].value, ast.Constant)  # type: ignore[attr-defined]
        value = states[number].get(name.id) if isinstance(name, ast.Name) and number < len(states) else None
        shown = isinstance(value, int | float) and not is_given and "\n" not in step and "#" not in step
        lines.append(f"{step}  # {number_text(value)}" if shown else step)  # type: ignore[arg-type]
    return "\n".join(lines)


def with_language(row: "Row") -> "Row":
    """A row that says `language` if it is a program. Files from before rows said so have programs without it.

    If the row's answer was read from the program's text, such as `t1`, the answer and its grade are left out, so that
    the program runs again.
    """
    if (row.model_extra or {}).get("language") in (LANGUAGE, "python") or not is_program(row.generation):
        return row
    fields = row.model_dump(exclude_unset=True) | {"language": LANGUAGE}
    if row.is_extracted and row.predicted_answer in (None, extract_answer(row.generation)):
        del fields["predicted_answer"]
        if row.expected_answer is not None:
            fields.pop("symbolic_correct", None)
    return row.model_validate(fields)


def _parsed(step: str) -> list[ast.stmt] | None:
    """The statements of a step; None if it is not Python."""
    try:
        return parse(step)
    except Stopped, SyntaxError, ValueError, MemoryError, RecursionError:
        return None


def _uses_variable(steps: list[list[ast.stmt]]) -> bool:
    """Whether a step reads a variable that an earlier one has set."""
    known: set[str] = set()
    for nodes in steps:
        names = [node for statement in nodes for node in ast.walk(statement) if isinstance(node, ast.Name)]
        if any(isinstance(name.ctx, ast.Load) and name.id in known for name in names):
            return True
        known |= {name.id for name in names if isinstance(name.ctx, ast.Store)}
    return False
