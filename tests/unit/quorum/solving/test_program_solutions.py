"""Solving, sampling, grading and learning from solutions that are programs."""

import json
from pathlib import Path
from typing import Any

import pytest

import quorum
from quorum.evaluator.training.graded_samples import read_groups
from quorum.generator.batch import SamplingPlan, sample_rows
from quorum.models import SamplingParams
from quorum.models.prompts import DEFAULT_PROMPT
from quorum.models.scripted import ScriptedEngine
from quorum.problems import ProblemRow
from quorum.reranking.batch.files import RerankOptions, select_answers
from quorum.reranking.grading.grade import grade_rows
from quorum.reranking.grading.verdicts import graded_rows
from quorum.samples import Row
from quorum.solving.solver import ProblemSolver, ProblemSolverConfig
from quorum.types import Problem, Solutions

ONE, OTHER, FAILS = "n0=30\nt1=n0+3\nanswer=t1", "a=11\nanswer=a*3", "n0=30\nt1=n0/0\nanswer=t1"
PARAMS = SamplingParams(temperature=0.8)


def engine(*texts: str) -> ScriptedEngine:
    return ScriptedEngine(lambda prompt, seed: texts[seed % len(texts)])


@pytest.mark.parametrize("solutions", [None, "programs"])
def test_programs_vote_with_what_they_return(solutions: Solutions | None) -> None:
    """Without `solutions`, they are recognized, for example those of a model on a server."""
    prompt = DEFAULT_PROMPT if solutions is None else DEFAULT_PROMPT.for_programs()
    options = ProblemSolverConfig(num_samples=12, params=PARAMS, prompt=prompt)
    solved = ProblemSolver(engine(ONE, OTHER, FAILS, ONE), options=options).solve(Problem("p", "How many?"))
    assert solved.answer == "33"
    assert [cluster.answer for cluster in solved.clusters] == ["33"]
    assert solved.solution in ("n0=30\nt1=n0+3  # 33\nanswer=t1  # 33", "a=11\nanswer=a*3  # 33")
    failed = [candidate.answer for candidate in solved.candidates if candidate.generation == FAILS]
    assert set(failed) <= {None}


def test_sampled_programs_are_run_and_say_so() -> None:
    problem = ProblemRow(id="p", problem="How many?", expected_answer="33", language="en")
    rows = sample_rows(engine(ONE, FAILS), [problem], SamplingPlan(num_samples=12, params=PARAMS))
    found = {(row.generation, row.predicted_answer, row.symbolic_correct) for row in rows}
    assert found == {(ONE, "33", True), (FAILS, None, False)}
    assert {(row.model_extra or {})["language"] for row in rows} == {"arithmetic"}


def old_row(sample: int, text: str, **fields: Any) -> Row:
    """As `quorum sample` wrote it before it ran programs: the answer is what stands last in the text."""
    answer = text.rpartition("=")[2]
    known = {"expected_answer": "33", "predicted_answer": answer, "symbolic_correct": False, **fields}
    return Row(id="p", sample=sample, problem="How many?", generation=text, **known)


OLD = [old_row(0, ONE), old_row(1, OTHER), old_row(2, FAILS), old_row(3, "answer=4")]


def test_old_samples_are_run_when_they_are_graded() -> None:
    (problem,) = grade_rows(OLD, workers=1).problems
    assert [candidate.answer for candidate in problem.candidates] == ["33", "33", None, "4"]
    assert problem.correct == 0
    graded = list(graded_rows(OLD, workers=1))
    assert [row.symbolic_correct for row in graded] == [True, True, False, False]
    assert {(row.model_extra or {})["language"] for row in graded} == {"arithmetic"}


def test_reranking_shows_the_value_of_each_step() -> None:
    _, lines = select_answers(OLD, RerankOptions(), workers=1)
    chosen = json.loads(lines[0])
    assert (chosen["answer"], chosen["correct"]) == ("33", True)
    assert chosen["solution"] == "n0=30\nt1=n0+3  # 33\nanswer=t1  # 33"


def test_an_evaluator_learns_from_old_samples(tmp_path: Path) -> None:
    path = tmp_path / "samples.jsonl"
    path.write_text("".join(row.to_json() + "\n" for row in OLD))
    (group,) = read_groups([path])
    assert [candidate.is_correct for candidate in group.candidates] == [True, True, False, False]


def test_the_python_api_runs_programs() -> None:
    assert quorum.rerank([ONE, OTHER, FAILS]).votes == {"33": 2}
    assert quorum.extract(ONE) == "33"
    assert quorum.grade(ONE, expected="33")
    assert not quorum.grade(ONE, expected="t1")
