"""PRM800K: step-by-step solutions to MATH problems, for fine-tuning.

GPT-4 wrote the solutions, and people rated every step. In arXiv:2310.10047 (table 2), generators trained on the correct
ones, together with MATH's own solutions, were the best.

Source: arXiv:2305.20050, https://github.com/openai/prm800k.
"""

from collections.abc import Iterable, Iterator

from pydantic import BaseModel

from quorum.answers.extract import solves
from quorum.problems.held_out import problem_hash
from quorum.problems.sets import ProblemFields, ProblemRecord, ProblemRow, ProblemSet


class _Question(BaseModel):
    problem: str
    ground_truth_answer: str | None = None


class _Text(BaseModel):
    text: str


class _Step(BaseModel):
    """The suggested texts of a step, and the index of the one that was used; None if a person wrote the step."""

    completions: list[_Text] | None = None
    human_completion: _Text | str | None = None
    chosen_completion: int | None = None

    @property
    def text(self) -> str | None:
        if self.chosen_completion is not None:
            return (self.completions or [])[self.chosen_completion].text
        return self.human_completion.text if isinstance(self.human_completion, _Text) else self.human_completion


class _Label(BaseModel):
    steps: list[_Step]
    finish_reason: str | None = None


def correct_solutions(rows: Iterable[ProblemRow]) -> Iterator[ProblemRow]:
    """The first correct solution of each problem, as in the paper. Other rows are left out.

    Args:
        rows: rows of PRM800K.
    """
    seen: set[str] = set()
    for row in rows:
        key = problem_hash(row.problem)
        if key in seen or row.solution is None or row.expected_answer is None:
            continue
        if solves(row.solution, problem=row.problem, expected=row.expected_answer):
            seen.add(key)
            yield row


def _fields(record: ProblemRecord) -> ProblemFields:
    """The question, and the rated solution if it reached the answer."""
    if not record.keys() >= {"question", "label"}:
        raise ValueError(f"PRM800K needs `question` and `label`; got only {', '.join(record) or 'no fields'}")
    question, label = _Question.model_validate(record["question"]), _Label.model_validate(record["label"])
    steps = [step.text for step in label.steps]
    is_complete = label.finish_reason == "solution" and all(steps)
    return {
        "problem": question.problem,
        "expected_answer": question.ground_truth_answer,
        "solution": "\n".join(step for step in steps if step) if is_complete else None,
    }


PRM800K = ProblemSet(
    "prm800k",
    matches=lambda record: record.keys() >= {"question", "label"},
    fields=_fields,
)
