"""Scoring rules through Python, the commands and the routes, with calls counted at the model server."""

import json
import subprocess
import sys
import urllib.error
import urllib.request
from itertools import count

import pytest
import yaml

import quorum
from quorum.cli import main
from quorum.models.names import NUM_VERDICTS
from quorum.models.scripted import ScriptedEngine
from quorum.reranking.planning.serve_config import Source, serve_yaml
from tests.chat_server import MODEL, ChatServer, serving
from tests.processes import wait_until

QUESTION = "What is 2 + 3?"
ANSWERS = [6, 6, 6, 5, 5, 7, 6, 5]  # the vote is wrong
TEXTS = [f"Way {'abcdefgh'[number]} gives $\\boxed{{{answer}}}$." for number, answer in enumerate(ANSWERS)]
NUM_ALL = len(TEXTS) * NUM_VERDICTS


def judge(body):
    is_right = "boxed{5}" in body["messages"][-1]["content"]
    return {"content": f"Verdict: {'correct' if is_right else 'incorrect'}"}


@pytest.fixture
def verifier():
    with ChatServer(judge).running() as server:
        yield server


def name(server):
    return f"verdicts:{server.url}#{MODEL}"


def num_calls(server):
    return sum(body.get("n", 1) for body in server.asked if "Verdict" in body["messages"][-1]["content"])


def writing(texts):
    numbers = count()
    return ScriptedEngine(lambda prompt, seed: texts[next(numbers) % len(texts)])


def solved(server, texts=TEXTS, **options):
    return quorum.Solver(writing(texts), name(server), n=len(texts), **options).solve(QUESTION)


@pytest.fixture
def samples(tmp_path):
    rows = [
        {"id": f"p{p}", "sample": i, "problem": f"{QUESTION} ({p})", "expected_answer": "5", "generation": text}
        for p in range(12)
        for i, text in enumerate(TEXTS)
    ]
    (tmp_path / "samples.jsonl").write_text("".join(json.dumps(row) + "\n" for row in rows))
    return tmp_path / "samples.jsonl"


def read(path):
    return [json.loads(line) for line in path.read_text().splitlines()]


@pytest.mark.parametrize("scoring", [None, "exact", "lazy"])
def test_a_rule_finds_the_answer_with_fewer_calls(verifier, scoring):
    result = solved(verifier, scoring=scoring)
    assert result.answer == "5"
    assert 0 < result.usage.evaluator_calls == num_calls(verifier) < NUM_ALL
    assert any(f"{num_calls(verifier)} of {NUM_ALL} calls" in note for note in result.notes)


def test_all_makes_every_call(verifier):
    assert solved(verifier, scoring="all").usage.evaluator_calls == num_calls(verifier) == NUM_ALL


def test_equal_texts_are_checked_once(verifier):
    solved(verifier, [TEXTS[0], TEXTS[3]] * 4, scoring="lazy")
    assert num_calls(verifier) <= 2 * NUM_VERDICTS


@pytest.mark.parametrize("stop", [None, "race"])
def test_samples_that_agree_cost_no_call_and_have_no_score(verifier, stop):
    result = solved(verifier, [TEXTS[3], TEXTS[4]] * 8, stop=stop)
    assert (result.answer, num_calls(verifier), result.confidence_kind) == ("5", 0, "vote share")
    assert {candidate.score for candidate in result.candidates} == {None}


@pytest.mark.parametrize(
    ("options", "why"), [({"strategy": "rr.all"}, "depends on single ones"), ({"max_risk": 0.1}, "max-risk")]
)
def test_a_rule_that_cannot_work_is_refused(options, why):
    with pytest.raises(quorum.InputError, match=why):
        quorum.rerank(TEXTS, [0.5] * len(TEXTS), scoring="lazy", **options)


@pytest.mark.parametrize("rule", ["exact", "lazy"])
def test_a_replay_of_the_stored_verdicts_makes_the_same_calls_as_a_live_run(verifier, samples, tmp_path, rule, capsys):
    live, scored, replayed = (tmp_path / f"{file}.jsonl" for file in ("live", "scored", "replayed"))
    assert main(["rerank", str(samples), "--evaluator", name(verifier), "--scoring", rule, "-o", str(live)]) == 0
    said = f"took {num_calls(verifier):,} of {12 * NUM_ALL:,} calls"
    assert said in capsys.readouterr().err
    assert main(["score", str(samples), "--evaluator", name(verifier), "-o", str(scored)]) == 0
    assert read(scored)[3]["verdicts"] == [1.0] * NUM_VERDICTS
    assert main(["rerank", str(scored), "--scoring", rule, "-o", str(replayed)]) == 0
    assert said in capsys.readouterr().err
    assert read(live) == read(replayed)
    assert {row["answer"] for row in read(live)} == {"5"}


def test_report_and_plan_show_what_the_rules_save(verifier, samples, tmp_path, capsys):
    scored = tmp_path / "scored.jsonl"
    assert main(["score", str(samples), "--evaluator", name(verifier), "-o", str(scored)]) == 0
    assert main(["report", str(scored), "-o", str(tmp_path / "report")]) == 0
    assert f"takes {NUM_ALL:.1f} calls of the evaluator per problem" in capsys.readouterr().out
    every, exact, lazy = json.loads((tmp_path / "report" / "report.json").read_text())["scoring"]
    assert every["accuracy"] == exact["accuracy"] == 1.0
    assert lazy["calls"] < exact["calls"] < every["calls"]
    assert "W.RR lazy" in (tmp_path / "report" / "report.html").read_text()
    assert main(["plan", str(scored), "--target", "0.7", "--n", "8", "-o", str(tmp_path / "plan")]) == 0
    plans = {plan["name"]: plan for plan in json.loads((tmp_path / "plan" / "plan.json").read_text())["plans"]}
    assert plans["W.RR@8 lazy"]["samples_scored"] < plans["W.RR@8"]["samples_scored"] == NUM_ALL


def test_a_plan_names_its_rule_to_the_server(verifier, samples, tmp_path):
    scored = tmp_path / "scored.jsonl"
    assert main(["score", str(samples), "--evaluator", name(verifier), "-o", str(scored)]) == 0
    plans = {plan.name: plan for plan in quorum.plan(scored).plans}
    for plan, rule in {"W.RR@8 lazy": "lazy", "W.RR@8 lossless": "all", "Maj1@8": None}.items():
        assert yaml.safe_load(serve_yaml(plans[plan], Source())).get("default_scoring") == rule


def post(url, body):
    request = urllib.request.Request(url, json.dumps(body).encode(), {"Content-Type": "application/json"})
    try:
        with urllib.request.urlopen(request) as response:
            return json.load(response)
    except urllib.error.HTTPError as error:
        with error:
            return {"status": error.code, "text": error.read().decode()}


def test_the_routes_follow_the_rule_of_a_request(verifier):
    numbers = count()
    with (
        ChatServer(lambda body: {"content": TEXTS[next(numbers) % len(TEXTS)]}).running() as writer,
        serving("--generator", f"{writer.url}#{MODEL}", "--evaluator", name(verifier), "--scoring", "lazy") as url,
    ):
        url = url.removesuffix("/v1")
        calls = []
        for scoring in ({}, {"scoring": "exact"}, {"scoring": "all"}):
            verifier.asked.clear()
            result = post(f"{url}/v1/solve", {"problem": QUESTION, "n": 8, **scoring})
            assert (result["answer"], result["usage"]["evaluator_calls"]) == ("5", num_calls(verifier))
            calls.append(num_calls(verifier))
        assert calls[0] < calls[1] < calls[2] == NUM_ALL
        verifier.asked.clear()
        candidates = [{"text": text} for text in TEXTS]
        assert post(f"{url}/v1/rerank", {"problem": QUESTION, "candidates": candidates})["answer"] == "5"
        assert 0 < num_calls(verifier) < NUM_ALL / 2
        refused = post(f"{url}/v1/solve", {"problem": QUESTION, "strategy": "rr.all", "scoring": "lazy"})
        assert refused["status"] in (400, 422)
        assert "exact" in refused["text"]


@pytest.mark.parametrize("scoring", ["all", "exact", "lazy"])
@pytest.mark.parametrize("reply", [{"content": "Looks plausible."}, {"status": 400, "content": "no"}])
def test_a_judge_without_verdicts_is_a_failure(verifier, samples, capsys, scoring, reply):
    verifier.reply = lambda body: reply
    assert main(["rerank", str(samples), "--limit", "2", "--evaluator", name(verifier), "--scoring", scoring]) == 1
    printed = capsys.readouterr()
    assert "no scores for 2 problems" in printed.err
    assert json.loads(printed.out.splitlines()[0])["confidence_kind"] == "vote share"
    result = solved(verifier, scoring=scoring)
    assert (result.answer, result.strategy, result.degraded) == ("6", "maj1", True)


@pytest.mark.parametrize("workers", [[], ["--workers", "1"]])
def test_rerank_pays_for_no_verdict_twice(verifier, samples, tmp_path, workers):
    """The judge answers 50 calls, in the middle of a problem, and then nothing."""
    verifier.reply = lambda body: judge(body) if num_calls(verifier) <= 50 else {"hangs": True}
    output = tmp_path / "out.jsonl"
    command = [
        "rerank",
        str(samples),
        "--limit",
        "3",
        "--evaluator",
        name(verifier),
        "--scoring",
        "all",
        "-o",
        str(output),
        *workers,
    ]
    with subprocess.Popen([sys.executable, "-m", "quorum", *command]) as killed:
        wait_until(lambda: sum(path.read_text().count("\n") for path in tmp_path.rglob("*.journal")) == 50)
        killed.kill()
    wait_until(lambda: not verifier.num_hanging)
    with ChatServer(judge).running() as moved:
        command[command.index(name(verifier))] = name(moved)
        for _ in range(2):
            assert main(command) == 0
            assert num_calls(moved) == 3 * NUM_ALL - 50
    assert [row["answer"] for row in read(output)] == ["5"] * 3


def test_a_timeout_names_the_status_of_a_judge(verifier):
    texts = count()
    with (
        ChatServer(lambda body: {"content": TEXTS[next(texts) % 8]}).running() as model,
        serving("--generator", model.url, "--evaluator", name(verifier), "--n", "8") as url,
    ):
        verifier.reply = lambda body: {"status": 429, "content": "slow down"}
        body = json.dumps({"question": QUESTION, "timeout_s": 4}).encode()
        with urllib.request.urlopen(
            urllib.request.Request(f"{url}/solve", body, {"content-type": "application/json"})
        ) as response:
            result = json.load(response)
    assert (result["answer"], result["degraded"]) == ("6", True)
    assert "status 429" in " ".join(result["notes"])


def test_solve_counts_unanswered_problems_and_resumes_at_another_port(tmp_path, capsys):
    problems = tmp_path / "problems.csv"
    problems.write_text("problem,answer\nEasy?,5\nHard?,5\n")
    command = ["solve", "-i", str(problems), "-o", str(tmp_path / "out.jsonl"), "--n", "1", "--max-tokens", "9"]
    fails = ChatServer(lambda body: {"status": 400, "content": "no"} if "Hard" in str(body) else {"content": "5"})
    with fails.running() as first, ChatServer(lambda body: {"content": "No idea at all."}).running() as second:
        assert main([*command, "--generator", first.url]) == 1
        assert main([*command, "--generator", second.url]) == 0
    assert "2 problems, 1 of 2 answers correct" in capsys.readouterr().err
    problems.write_text("problem,answer\n")
    assert main(command) == 2
