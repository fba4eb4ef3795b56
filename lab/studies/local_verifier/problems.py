"""Problems that SmolLM3 gets wrong often enough: GSM8K with larger numbers, and MATH from level 3.

Training problems come from the training splits, and test problems from the test splits, in a fixed order.
"""

import itertools
import re
from collections.abc import Iterator
from pathlib import Path
from random import Random

from pydantic import BaseModel

from quorum.problems import ProblemRow, read_problems
from quorum.problems.named import with_problem_files
from quorum.programs.execution import execute

NUM_PROBLEMS = 50  # of each set and split
NUM_ATTEMPTS = 300
_NUMBER = re.compile(r"\d+(?:[.,]\d+)*")
_STEP = re.compile(r"<<([^=]*)=([^>]*)>>")
_HAS_FIXED_NUMBERS = re.compile(
    r"%|percent|/|\d[a-z:]|[ap]\.?m\b|\b(?:old|age|week|month|year|hour|minute|dozen|tri|thi?r[edi]|four|five|six|seven"
    r"|eight|nine|ten\b|quarter|square|legs?\b|legging)",
    re.IGNORECASE,
)
_KEPT = {"1", "2"}  # steps also use them for "twice", "half" and "herself"


class _Named(BaseModel):
    problems: Path


def problems(name: str, split: str) -> Iterator[ProblemRow]:
    """Those of `gsm8k` or `math`."""
    rows = shuffled(name, split)
    usable = filter(None, map(with_larger_numbers, rows)) if name == "gsm8k" else filter(_is_hard_text, rows)
    return itertools.islice(usable, NUM_PROBLEMS)


def originals(name: str, split: str) -> list[ProblemRow]:
    """The same problems as they were published."""
    ids = {row.id for row in problems(name, split)}
    return [row for row in shuffled(name, split) if row.id in ids]


def shuffled(name: str, split: str) -> Iterator[ProblemRow]:
    return read_problems([with_problem_files(_Named(problems=Path(f"{name}:{split}[0:]"))).problems])


def _is_hard_text(row: ProblemRow) -> bool:
    return str((row.model_extra or {}).get("level"))[-1] in "345" and "[asy]" not in row.problem


def with_larger_numbers(row: ProblemRow) -> ProblemRow | None:
    """The problem with numbers of two to four digits, in the same order of size, and the answer that its steps give.

    None unless every number in the steps is either one of the question or an earlier result, without ambiguity.
    """
    given = [number for number in _NUMBER.findall(row.problem) if number not in _KEPT]
    steps = _STEP.findall(row.solution or "")
    results = [result for _, result in steps]
    used = {number for expression, _ in steps for number in _NUMBER.findall(expression)} - _KEPT
    is_clear = len({*given, *results}) == len(given) + len(results) and used == {*given, *results[:-1]}
    if not is_clear or results[-1:] != [row.expected_answer] or _HAS_FIXED_NUMBERS.search(row.problem):
        return None
    if len(given) < 2 or not all(map(str.isdecimal, given)) or not any("*" in expression for expression, _ in steps):
        return None
    random = Random(row.problem)
    for _ in range(NUM_ATTEMPTS):
        drawn = sorted(round(10 ** random.uniform(1.5, 4)) for _ in given)
        values = dict(zip(sorted(given, key=int), drawn, strict=True))
        for expression, result in steps:
            value = execute(f"answer = {_replaced(expression, values)}").answer
            if value is None or not 0 < value < 10**10 or value != int(value):
                break
            values[result] = int(value)
        else:
            return ProblemRow(
                id=row.id, problem=_replaced(row.problem, values), expected_answer=str(values[results[-1]])
            )
    return None


def _replaced(text: str, values: dict[str, int]) -> str:
    return _NUMBER.sub(lambda number: str(values.get(number[0], number[0])), text)
