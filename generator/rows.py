"""The row of a sample: its text, its answer and grade, and the fields of its problem."""

from collections.abc import Mapping
from typing import Any

from quorum.answers import is_correct
from quorum.answers.policy import Policy
from quorum.models import Completion
from quorum.problems import ProblemRow
from quorum.programs.solutions import LANGUAGE, is_program, read_solution
from quorum.samples import Row
from quorum.types import Solutions

CODE_FIELDS = ("tests", "entry_point", "starter")  # large, and `quorum grade --tests` reads them from the problems
OPTIONAL_FIELDS = ("reasoning", "num_reasoning_tokens", "mean_token_prob", "tail_token_prob", "error")


def sample_row(
    problem: ProblemRow,
    completion: Completion,
    solutions: Solutions | None,
    *,
    sample: int,
    fields: Mapping[str, Any],
    policy: Policy,
) -> Row:
    row = {
        "id": problem.id,
        "sample": sample,
        "problem": problem.problem,
        "expected_answer": problem.expected_answer,
        "generation": completion.text,
        "num_generated_tokens": completion.num_tokens,
        "finish_reason": completion.finish_reason,
        **fields,
        **_answer(problem, completion, solutions, policy),
        **{name: value for name in OPTIONAL_FIELDS if (value := getattr(completion, name)) is not None},
        **({"turns": list(completion.turns)} if completion.turns else {}),
    }
    return Row.model_validate(row)


def _answer(problem: ProblemRow, completion: Completion, solutions: Solutions | None, policy: Policy) -> dict[str, Any]:
    """The answer and its grade, and the language of a program. Code with unit tests only runs on request."""
    if problem.tests:
        return {"language": "python"}
    expected, ended = problem.expected_answer, completion.finish_reason
    answer = read_solution(
        completion.text,
        solutions,
        problem=problem.problem,
        expected=expected,
        finish_reason=ended,
        reasoning=completion.reasoning,
        as_written=True,
    ).answer
    correct = (
        None if expected is None else is_correct(answer, problem=problem.problem, expected=expected, policy=policy)
    )
    runs = solutions == "programs" or (solutions is None and is_program(completion.text))
    language = {"language": LANGUAGE} if runs and completion.finish_reason != "error" else {}
    return {"predicted_answer": answer, "symbolic_correct": correct, **language}


def kept_fields(problem: ProblemRow, keep_fields: tuple[str, ...] | None) -> dict[str, Any]:
    """The fields to copy from a problem row, except those with another meaning in a sample row."""
    return {
        name: value
        for name, value in problem.model_dump(exclude_unset=True).items()
        if name not in (*Row.model_fields, *CODE_FIELDS) and (keep_fields is None or name in keep_fields)
    }
