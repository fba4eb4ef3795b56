"""A strategy that a user registers works everywhere by its name."""

import json
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path

import httpx2 as httpx
import pytest

from quorum.cli import main
from quorum.errors import InputError
from quorum.models import SamplingParams
from quorum.models.scripted import ScriptedEngine
from quorum.reranking.stopping import parse_rule
from quorum.reranking.strategies import STRATEGIES, Strategy, register
from quorum.solving.solver import ProblemSolver, ProblemSolverConfig
from quorum.types import Problem
from tests.own_strategies import SQUARE, registered
from tests.processes import HANGS_S
from tests.scripted_server import ScriptedServer, scripted_server

pytestmark = pytest.mark.slow

# Answer and score: the summed score says 2, the squared scores say 1.
SAMPLES = [("2", 0.5), ("2", 0.5), ("1", 0.9), ("3", 0.1)]


@pytest.fixture(autouse=True)
def own_strategies() -> Iterator[None]:
    with registered():
        yield


@pytest.fixture
def rows(tmp_path: Path) -> Path:
    path = tmp_path / "rows.jsonl"
    fields = [
        {"id": str(i), "sample": j, "expected_answer": "1", "predicted_answer": answer, "reward_model_score": score}
        for i in range(6)
        for j, (answer, score) in enumerate(SAMPLES)
    ]
    path.write_text("".join(json.dumps(row) + "\n" for row in fields))
    return path


def test_rerank_chooses_by_it(rows: Path, capsys: pytest.CaptureFixture[str]) -> None:
    for name, answer in (("w.rr", "2"), ("w.square", "1")):
        assert main(["rerank", str(rows), "--strategy", name]) == 0
        assert {json.loads(line)["answer"] for line in capsys.readouterr().out.splitlines()} == {answer}


def test_the_report_has_its_accuracy_colour_and_stopping_rules(rows: Path, tmp_path: Path) -> None:
    folder = tmp_path / "report"
    assert main(["report", str(rows), "-o", str(folder), "--stopping"]) == 0
    report = json.loads((folder / "report.json").read_text())
    (metric,) = [metric for metric in report["metrics"] if metric["name"] == "w.square"]
    assert (metric["n"], metric["value"], metric["estimator"]) == (4, 1.0, "exact")
    assert "w.square" in report["risk_coverage"]
    assert {rule["rule"] for rule in report["stopping"]["rules"] if rule["strategy"] == "w.square"} >= {"lossless"}
    assert "W.Square@4" in (folder / "report.md").read_text()
    assert "#882255" in (folder / "report.html").read_text()


@pytest.mark.parametrize("stop", [None, "lossless", "anytime:0.05", "budget:0.05"])
def test_solve_chooses_by_it(stop: str | None) -> None:
    class Evaluator:
        name, num_tokens = "scripted evaluator", 0

        def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
            return [0.9 if solution.endswith("1") else 0.5 for solution in solutions]

    engine = ScriptedEngine(lambda prompt, seed: f"#### {1 if seed % 3 == 0 else 2}", name="scripted generator")
    rule = None if stop is None else parse_rule(stop)
    options = ProblemSolverConfig(
        num_samples=24, params=SamplingParams(temperature=1.0), strategy="w.square", stop=rule
    )
    solution = ProblemSolver(engine, Evaluator(), options=options).solve(Problem("p", "What is 1 + 0?"))
    assert solution.strategy == "w.square"
    assert solution.answer is not None


def test_registering_again_replaces_the_strategy() -> None:
    """As when a notebook cell runs twice: each run makes a new lambda."""
    again = replace(SQUARE, weight=lambda score: score**2)
    register(again)
    assert STRATEGIES["w.square"] is again


def test_invalid_strategies_are_refused() -> None:
    fields = {"title": "", "description": "", "colour": "", "rank_by": "sum"}
    with pytest.raises(InputError, match=r"strategy 'w\.rr' is built in"):
        register(Strategy(name="w.rr", **fields))  # type: ignore[arg-type]
    with pytest.raises(InputError, match=r"unknown rank_by 'total'\. Available: size, sum, max"):
        register(replace(SQUARE, rank_by="total"))  # type: ignore[arg-type]
    with pytest.raises(InputError, match=r"must map scores to \[0, 1\]; 0\.25 became -0\.75"):
        register(Strategy(name="odd", weight=lambda score: score - 1 if score else 0.0, **fields))  # type: ignore[arg-type]


@pytest.fixture(scope="module")
def own_server() -> Iterator[ScriptedServer]:
    with scripted_server(module="tests.own_strategies", default_n=6) as running:
        yield running


def test_the_server_solves_and_reranks_by_it(own_server: ScriptedServer) -> None:
    with httpx.Client(base_url=own_server.url, timeout=HANGS_S) as client:
        solved = client.post("/solve", json={"question": "What is 2 + 3?", "strategy": "w.square"}).json()
        assert (solved["answer"], solved["strategy"]) == ("5", "w.square")
        candidates = [{"answer": answer, "score": score} for answer, score in SAMPLES]
        for name, answer in (("w.rr", "2"), ("w.square", "1")):
            found = client.post("/v1/rerank", json={"candidates": candidates, "strategy": name}).json()
            assert (found["answer"], found["strategy"]) == (answer, name)


def test_openapi_and_the_page_list_it(own_server: ScriptedServer) -> None:
    with httpx.Client(base_url=own_server.url, timeout=HANGS_S) as client:
        schemas = client.get("/openapi.json").json()["components"]["schemas"]
        for model in ("SolveRequest", "RerankRequest", "ChatRequest"):
            assert "w.square" in schemas[model]["properties"]["strategy"]["anyOf"][0]["enum"]
        assert '<option value="w.square">' in client.get("/").text
