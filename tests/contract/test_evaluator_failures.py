"""Each way in which an evaluator fails, through Python, every command that scores, and every route."""

import json
import re
from concurrent.futures import ThreadPoolExecutor
from itertools import cycle

import httpx2 as httpx
import pytest
import torch

import quorum
from quorum.cli import main
from quorum.models.base_evaluator import as_evaluator
from quorum.models.evaluator_calls import score_solutions
from quorum.models.names import NUM_VERDICTS
from quorum.runs.resuming import locked
from tests.chat_server import ChatServer
from tests.failing_evaluator import FAILING, WORKING, Moody
from tests.processes import wait_until
from tests.scripted_server import scripted_server

TEXTS = [r"\boxed{6}", r"So \boxed{6}", r"\boxed{5}"]  # the vote chooses 6, and the scores 5
KINDS = [*WORKING, *FAILING]
COMMANDS = ["score", "rerank", "solve"]
CHOOSING = {
    "/solve": lambda q: {"question": q},
    "/v1/rerank": lambda q: {"question": q, "candidates": [{"text": text} for text in TEXTS]},
    "/v1/chat/completions": lambda q: {"model": "quorum", "messages": [{"role": "user", "content": q}]},
    "/v1/responses": lambda q: {"model": "quorum", "input": q},
}
SCORING = {
    "/v1/score": lambda q: {"question": q, "solutions": TEXTS},
    "/v1/rerank": lambda q: {"query": q, "texts": TEXTS},
    "/get_reward": lambda q: {"query": [f"{q} {TEXTS[2]}"], "prompts": [q]},
    "/verify": lambda q: {"question": q, "answer": TEXTS[2]},
}


@pytest.fixture(scope="module")
def model():
    texts = {}

    def reply(body):
        return {"content": next(texts.setdefault(str(body["messages"]), cycle(TEXTS)))}

    with ChatServer(reply).running() as server:
        yield server


def serving(model, **settings):
    return scripted_server(module="tests.failing_evaluator", generator=model.url, default_n=3, **settings)


@pytest.fixture(scope="module")
def served(model):
    with serving(model) as server, httpx.Client(base_url=server.url, timeout=300) as server.client:
        yield server


def check_choice(kind, answer, degraded, notes):
    has_note = any("majority vote chose" in note for note in notes)
    assert (answer, degraded, has_note) == (("5", False, False) if kind in WORKING else ("6", True, True))


def check_response(kind, response):
    assert response.status_code == 200, response.text
    result = response.json().get("quorum") or response.json()
    check_choice(kind, result["answer"], result["degraded"], result["notes"])


@pytest.mark.parametrize("kind", KINDS)
def test_python(kind, model):
    for result in (
        quorum.rerank(TEXTS, problem=f"2 + 3? {kind}", evaluator=Moody()),
        quorum.solve(f"2 + 3? {kind}", generator=model.url, evaluator=Moody(), n=3),
    ):
        check_choice(kind, result.answer, result.degraded, result.notes)


@pytest.mark.parametrize("shaped", [torch.clone, list, torch.squeeze, lambda scores: scores[:, None].bfloat16()])
def test_tensors_are_scores(shaped, monkeypatch):
    monkeypatch.setitem(WORKING, "torch", lambda scores: shaped(torch.tensor(scores, requires_grad=True)))
    assert json.dumps(score_solutions(Moody(), "torch", ["5"])) == "[0.875]"


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("route", CHOOSING)
def test_routes_that_choose(kind, route, served):
    check_response(kind, served.client.post(route, json=CHOOSING[route](f"2 + 3? {kind}")))


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("route", SCORING)
def test_routes_that_only_score(kind, route, served):
    response = served.client.post(route, json=SCORING[route](f"2 + 3? {kind}"))
    status, text = (200, "0.875") if kind in WORKING else (503, "The evaluator failed")
    assert (response.status_code, text in response.text) == (status, True)


def test_only_the_log_names_the_users_file_and_line(served):
    assert ".py" not in served.client.post("/solve", json={"question": "2 + 3? raises"}).text
    wait_until(lambda: any("JSONDecodeError" in line for line in served.log))
    assert re.search(r"failing_evaluator\.py:\d+: moody raised JSONDecodeError", str(served.entries()))


@pytest.mark.slow
def test_a_hang_costs_only_its_own_scores(model):
    with (
        serving(model, timeout_s=6) as server,
        httpx.Client(base_url=server.url, timeout=300) as client,
        ThreadPoolExecutor(8) as threads,
    ):
        routes = enumerate([*CHOOSING.items(), *SCORING.items()])
        asked = [threads.submit(client.post, route, json=body(f"2 + {i}? hangs")) for i, (route, body) in routes]
        for response in asked[: len(CHOOSING)]:
            check_response("hangs", response.result())
        assert {response.result().status_code for response in asked[len(CHOOSING) :]} == {504}
        check_response("list", client.post("/solve", json={"question": "2 + 3? list", "timeout_s": 200}))


@pytest.mark.slow
def test_if_its_process_dies_the_samples_still_vote(model, served):
    for route, body in CHOOSING.items():
        response = served.client.post(route, json=body("2 + 3? dies"))
        check_response("dies", response)
        assert route == "/v1/rerank" or "boxed{6}" in response.text
    stream = served.client.post("/solve", json={"question": "3 + 2? dies", "stream": True, "stop": "race"})
    assert json.loads(stream.text.rpartition("data: ")[2])["degraded"]
    assert served.client.post("/v1/score", json=SCORING["/v1/score"]("2 + 3? dies")).status_code == 503
    check_response("list", served.client.post("/solve", json={"question": "4 + 1? list"}))


@pytest.mark.parametrize("labels", [[5], [5.5], [["5", 5]], [{"answer": 5}], [None]])
def test_the_labels_of_openrlhf_may_be_any_json(labels, served):
    response = served.client.post("/get_reward", json={**SCORING["/get_reward"]("2 + 3? list"), "labels": labels})
    assert response.json() == {"rewards": [0.875]}


def command(name, folder, questions, *, model, evaluator):
    rows = [{"id": f"p{i}", "problem": question, "expected_answer": "5"} for i, question in enumerate(questions)]
    if name != "solve":
        rows = [row | {"sample": i, "generation": text} for row in rows for i, text in enumerate(TEXTS)]
    (path := folder / "in.jsonl").write_text("".join(json.dumps(row) + "\n" for row in rows))
    solving = ["--generator", model.url, "--n", "3", "--input"] if name == "solve" else []
    return [name, *solving, str(path), "--evaluator", evaluator, "-o", str(folder / "out.jsonl")]


def is_scored(folder):
    rows = map(json.loads, (folder / "out.jsonl").read_text().splitlines())
    return all(row["answer"] == "5" if "answer" in row else 0 <= row["reward_model_score"] <= 1 for row in rows)


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("name", COMMANDS)
def test_commands(kind, name, model, tmp_path, monkeypatch):
    """Commands take no object, so this one stands behind the name of a server."""
    monkeypatch.setattr("quorum.loading.by_name._served", lambda *_, **__: as_evaluator(Moody()))
    monkeypatch.setattr("quorum.reranking.batch.files.MODEL_BUCKETS", 2)
    arguments = command(name, tmp_path, ["2 + 3? list", f"3 + 2? {kind}"], model=model, evaluator=model.url)
    assert main(arguments) == (kind in FAILING)
    if kind in FAILING:
        monkeypatch.setattr(Moody, "is_healthy", True)
        num_samples = len(model.asked)
        assert main(arguments) == 0
        assert len(model.asked) == num_samples
    assert is_scored(tmp_path)


def verdict(body):
    return {"content": f"Verdict: {'correct' if 'boxed{5}' in str(body['messages']) else 'incorrect'}"}


@pytest.mark.slow
@pytest.mark.parametrize("outage", [{"status": 400, "content": "no"}, {"content": "Under maintenance."}])
@pytest.mark.parametrize("name", COMMANDS)
def test_after_an_outage_of_a_judge_only_the_missing_verdicts_are_paid(outage, name, model, tmp_path):
    with ChatServer(lambda body: outage if "late" in str(body["messages"]) else verdict(body)).running() as judge:
        arguments = command(name, tmp_path, ["2 + 3?", "3 + 2? late"], model=model, evaluator=f"verdicts:{judge.url}")
        arguments += [] if name == "score" else ["--scoring", "all"]
        assert main(arguments) == 1
        assert (tmp_path / "out.jsonl").exists()
        judge.reply, judge.asked = verdict, []
        assert main(arguments) == 0
        assert sum("Verdict" in str(body) for body in judge.asked) == len(TEXTS) * NUM_VERDICTS
    assert is_scored(tmp_path)


@pytest.mark.slow
def test_after_an_outage_the_summary_counts_only_calls_that_were_sent(model, tmp_path, capsys):
    refusal = {"status": 400, "content": "no"}
    with ChatServer(lambda body: refusal if "late" in str(body["messages"]) else verdict(body)).running() as judge:
        arguments = command(
            "rerank", tmp_path, ["2 + 3?", "3 + 2? late"], model=model, evaluator=f"verdicts:{judge.url}"
        )
        assert main([*arguments, "--scoring", "lazy"]) == 1
    num_sent = sum("Verdict" in str(body) for body in judge.asked)
    assert f"took {num_sent} of {2 * len(TEXTS) * NUM_VERDICTS} calls" in capsys.readouterr().err


def test_rerank_without_a_model_respects_the_lock_of_a_run_with_one(model, tmp_path, capsys):
    name, path, _, _, *output = command("rerank", tmp_path, ["2 + 3?"], model=model, evaluator="")
    with locked(tmp_path / "out.jsonl.part"):
        assert main([name, path, *output]) == 2
    assert "another process is writing" in capsys.readouterr().err
