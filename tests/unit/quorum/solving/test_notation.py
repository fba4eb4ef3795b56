"""Models get the numbers of a question in their own notation."""

import pytest

from quorum.models import SamplingParams
from quorum.models.scripted import ScriptedEngine
from quorum.server.worker.conversations import with_chat
from quorum.solving.solver import ProblemSolver, ProblemSolverConfig
from quorum.types import Problem

QUESTION = "Cobro 1.436,50 € al mes. Calculate 2 * 1.436,50 €."


class Reader:
    name, num_tokens = "reader", 0

    def __init__(self):
        self.texts = []

    def write(self, prompt, seed):
        self.texts.append(prompt)
        return "\\boxed{2873}"

    def score(self, problem, solutions):
        self.texts.append(problem)
        return [0.5] * len(solutions)


def solved(question, *, is_chat=False):
    reader = Reader()
    engine, options = (
        ScriptedEngine(reader.write),
        ProblemSolverConfig(num_samples=1, params=SamplingParams()),
    )
    if is_chat:
        options = with_chat(
            options, {"options": {}, "earlier": [], "is_direct": False}, question=question, generator=engine
        )
    return ProblemSolver(engine, reader, options=options).solve(Problem("p", question)), reader.texts


@pytest.mark.parametrize("how", [{}, {"is_chat": True}])
def test_all_models_read_the_rewritten_question_and_the_result_says_so(how):
    solution, texts = solved(QUESTION, **how)
    assert len(texts) == 2
    assert all("1436.50" in text and "1.436,50" not in text for text in texts)
    assert any("1436.50" in note for note in solution.notes)


def test_a_chat_that_is_no_math_question_stays_as_it_is():
    solution, texts = solved("Translate: cobro 1.436,50 €", is_chat=True)
    assert all("1.436,50" in text for text in texts)
    assert not any("1436.50" in note for note in solution.notes)
