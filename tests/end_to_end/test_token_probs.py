"""A model server is asked for log-probabilities only where something reads them."""

import json
from pathlib import Path
from urllib.request import Request, urlopen

import pytest

import quorum
from quorum.api.solving import CommandSolver
from quorum.cli import main
from tests.chat_server import serving
from tests.streaming_server import StreamingServer

QUESTION = "What is 2 + 3? answer=5"


@pytest.fixture
def server():
    with StreamingServer().running() as running:
        yield running


def asked(server):
    """Whether the samples of the question came with log-probabilities."""
    return {"logprobs" in body for body in server.bodies if QUESTION in str(body["messages"])}


def test_the_command_does_without(server, capsys):
    assert main(["solve", QUESTION, "--generator", server.url, "--n", "2", "--json"]) == 0
    assert asked(server) == {False}
    assert json.loads(capsys.readouterr().out)["usage"]["reasoning_tokens"] == 10


def test_the_server_does_without(server):
    with serving("--generator", server.url, "--n", "2") as url:
        body, headers = json.dumps({"question": QUESTION}).encode(), {"content-type": "application/json"}
        with urlopen(Request(f"{url}/v1/solve", body, headers)) as reply:
            assert json.load(reply)["answer"] == "5"
    assert asked(server) == {False}


def test_results_in_python_have_them(server):
    assert all(one.token_prob for one in quorum.solve(QUESTION, generator=server.url, n=2).candidates)


def test_rows_have_them(server, tmp_path: Path):
    problems, rows = tmp_path / "problems.jsonl", tmp_path / "rows.jsonl"
    problems.write_text(json.dumps({"id": "a", "problem": QUESTION}) + "\n")
    assert main(["sample", str(problems), "--generator", server.url, "--n", "1", "-o", str(rows)]) == 0
    assert json.loads(rows.read_text())["mean_token_prob"] > 0


def test_an_evaluator_that_reads_candidates_gets_them(server):
    class Certainty:
        name, num_tokens = "certainty", 0

        def score(self, problem, solutions):
            return [None] * len(solutions)

        def score_candidates(self, problem, candidates):
            return [candidate.token_prob for candidate in candidates]

    solution = CommandSolver(server.url, Certainty(), n=2).solve(QUESTION)
    assert [candidate.score for candidate in solution.candidates] == pytest.approx([0.7788] * 2, abs=1e-3)
