"""The calculation behind a stated result. It is the answer if the question asks how to reach that result."""

import re

from quorum.answers.comparing.puzzles import (
    INTEGER,
    asks_for_value,
    calculation_of,
    is_from_question,
    stated_puzzle,
    worked_calculation,
)
from quorum.answers.parsing.names import sides
from quorum.answers.patterns import regex

_REACH = 1_000  # characters before and after the place where an answer is marked
_SIGN = r"(?:[-+*/^!×÷·−()\[\]{} \t]|(?<=[\d) ])[xX](?= ?[\d(])|\\(?:times|cdot|div|[dt]?frac|sqrt|left|right|[,; ]))"
_RUN = regex(rf"(?:\d|=|(?<=\d)\.(?=\d)|{_SIGN})++")
_LAYOUT = regex(r"\\boxed\s?\{(-?\d+)\}|\*\*(?!(?<=[\d)]\*\*)[\d(])|\\[][()]")
_CALCULATES = regex(r"\d\s*+[^\d\s.]")


def with_calculation(answer: str, solution: str, mark: int | None, problem: str) -> str:
    """`7 + 2 * 3 = 13` for the answer 13 to the puzzle `7 ? 2 ? 3 = 13`. Other answers stay as they are.

    Args:
        mark: where the solution marks its answer, if it does.
    """
    if answer not in problem or "=" not in solution or not INTEGER.fullmatch(answer):
        return answer
    puzzle = stated_puzzle(problem)
    may_be_target = puzzle.target == answer if puzzle else not asks_for_value(problem)
    if not may_be_target:
        return answer
    equation = stated_equation(answer, solution, mark)
    if equation is None:
        return answer
    if puzzle:
        return equation
    calculation = worked_calculation(equation)
    return equation if calculation and is_from_question(calculation, problem) else answer


def stated_equation(result: str, solution: str, mark: int | None) -> str | None:
    """The equation with this result that follows the mark, or else the last one before it.

    Of those before it, one with the most numbers counts, since a last step such as `12 * 2 = 24` is only a part.
    """
    if mark is not None and (marked := _equations(result, solution[mark : mark + _REACH])):
        return marked[0]
    end = len(solution) if mark is None else mark + len(result) + len(r"\boxed{}")
    earlier = _equations(result, solution[max(0, end - _REACH) : end])
    return max(reversed(earlier), key=_num_numbers, default=None)


def _equations(result: str, text: str) -> list[str]:
    text = _LAYOUT.sub(lambda found: found[1] or ";", text.replace("= \\boxed", "=\\boxed"))
    runs = (_trimmed(run) for run in _RUN.findall(text) if "=" in run)
    return [run for run in runs if run.rpartition("=")[2].strip() == result and _CALCULATES.search(run.split("=")[0])]


def _trimmed(run: str) -> str:
    """Without what belongs to the text around it: a bullet, the brace of a box, the bracket of a remark."""
    run = re.sub(r"\A[\s=}\])]*(?:[-*] )?", "", run).rstrip(" \t(){}[]!*-")
    while run[:1] in ("{", "(", "[") and sum(map(run.count, "{([")) > sum(map(run.count, "})]")):
        run = run[1:].lstrip()
    return run


def _num_numbers(equation: str) -> int:
    calculation = calculation_of(sides(equation)[0])
    return len(calculation.numbers) if calculation else 0


def miscalculates(result: str, solution: str, expected: str) -> bool:
    """Whether a solution claims the result of an expected equation by a false equation of the same numbers.

    This is all that can be checked without the question.
    """
    reference = worked_calculation(expected) if "=" in expected else None
    equations = _equations(result, solution[-_REACH:]) if reference else []
    own = calculation_of(sides(equations[-1])[0]) if equations else None
    if reference is None or own is None:
        return False
    return sorted(own.numbers) == sorted(reference.numbers) and own.value != reference.value
