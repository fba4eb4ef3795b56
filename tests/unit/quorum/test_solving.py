"""`quorum.solve` and `quorum.Solver`, with scripted models."""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from dataclasses import FrozenInstanceError

import pytest

import quorum
from quorum.evaluator.generative.methods import comparisons
from quorum.evaluator.generative.reply_evaluator import LabelEvaluator, ReplyEvaluator
from quorum.loading import by_name
from quorum.models.scripted import ScriptedEngine
from quorum.reranking.learned.reranker import Reranker
from tests.scripted_models import believes, says
from tests.stand_in import replace_local, stand_in

QUESTION = "What is 2 + 3?"
GENERATOR = ScriptedEngine(says, name="scripted generator")
EVALUATOR = LabelEvaluator(ScriptedEngine(says, probs=believes, name="scripted evaluator"))


def test_solve() -> None:
    solution = quorum.solve(QUESTION, generator=GENERATOR, evaluator=EVALUATOR, n=16)
    assert (solution.answer, solution.strategy, solution.usage.num_samples) == ("5", "w.rr.majk", 16)
    assert "Answer: 5\n" in str(solution)
    assert quorum.solve(QUESTION, generator=GENERATOR, n=16).answer == "6"


def test_local_is_the_default_and_brings_its_evaluator(monkeypatch: pytest.MonkeyPatch) -> None:
    with stand_in() as url:
        replace_local(url, monkeypatch)
        assert quorum.solve(QUESTION, n=2).models == {"generator": "chatty", "evaluator": "verdicts:chatty"}


def test_threads_and_tasks_share_a_solver() -> None:
    solver = quorum.Solver(GENERATOR, EVALUATOR, n=16)
    with ThreadPoolExecutor(4) as threads:
        assert {solution.answer for solution in threads.map(solver.solve, [QUESTION] * 8)} == {"5"}

    async def solve_all() -> list[str | None]:
        return [solution.answer for solution in await asyncio.gather(*map(solver.solve_async, [QUESTION] * 4))]

    assert asyncio.run(solve_all()) == ["5"] * 4


def test_options_cannot_change_after_the_models_are_loaded() -> None:
    with pytest.raises(FrozenInstanceError):
        quorum.Solver(GENERATOR).n = 8  # type: ignore[misc]


def test_an_evaluator_that_asks_the_generator_shares_its_model(monkeypatch: pytest.MonkeyPatch) -> None:
    """The scripted model only writes solutions, so its replies have no verdict."""
    monkeypatch.setattr(by_name, "load_generator", lambda name, **_: ScriptedEngine(says, name=name))
    monkeypatch.setattr(by_name, "engine_name", lambda name, kind: name)
    monkeypatch.setattr(by_name, "uses_http", lambda name: False)
    solver = quorum.Solver("local", "verdicts:local", n=2, scoring="all")
    solution = solver.solve("Tom has 3 boxes with 12 pens each. How many pens does Tom have?")
    models, _ = solver._loaded
    generator, evaluator = models.generator, models.evaluator
    assert isinstance(evaluator, ReplyEvaluator)
    assert evaluator.sampler is generator
    assert solution.models["evaluator"] == "verdicts:local"
    assert solution.degraded
    assert any("replies of local had no verdict" in note for note in solution.notes)


def test_each_solution_counts_its_own_evaluator_tokens() -> None:
    judge = comparisons(ScriptedEngine(lambda _prompt, _seed: "Verdict: solution 1"))
    solver = quorum.Solver(GENERATOR, judge, n=16)
    first, second = (solver.solve(QUESTION).usage.evaluator_tokens for _ in range(2))
    assert first == second > 0


def test_errors() -> None:
    with pytest.raises(quorum.InputError, match="the question is empty"):
        quorum.solve("  ", generator=GENERATOR)
    with pytest.raises(quorum.InputError, match=r"unknown strategy 'maj'\. Did you mean maj1\?"):
        quorum.solve(QUESTION, generator=GENERATOR, strategy="maj")
    judge = comparisons(GENERATOR)
    with pytest.raises(quorum.InputError, match="--stop needs a score for each solution alone"):
        quorum.Solver(GENERATOR, judge, stop="lossless").solve(QUESTION)
    with pytest.raises(quorum.InputError, match="cannot be combined"):
        quorum.Solver(GENERATOR, EVALUATOR, stop="lossless", max_risk=0.1).solve(QUESTION)


def test_a_reranker_lets_a_hosted_generator_work_on_several_problems(tmp_path) -> None:
    path, url = tmp_path / "reranker.json", "http://127.0.0.1:8100/v1#model"  # never asked
    reranker = Reranker({"share": 1.0})
    reranker.save(path)
    assert [quorum.Solver(url, one).is_hosted for one in (str(path), reranker, "gpt2")] == [
        True,
        True,
        False,
    ]
