"""The tutorial prints what it shows, and an evaluator of one's own decides on every route."""

import json
import os
import shlex
import subprocess
import sys
from itertools import cycle
from pathlib import Path
from types import SimpleNamespace

import httpx2 as httpx
import pytest

import quorum
from tests.chat_server import ChatServer, serving, started
from tests.end_to_end.test_examples import ROOT, SERVER, TUTORIAL, blocks, run_program


def test_the_tutorial(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}")
    for block in blocks(TUTORIAL, "bash"):
        run_program(*block)
    serve, curl, shown = (source for _, source, _ in blocks(TUTORIAL, "sh", "jsonc"))
    with serving(*shlex.split(serve)[2:]) as url:
        reply = json.loads(subprocess.check_output(shlex.split(curl.replace(SERVER, url))))
    assert json.loads(shown).items() <= reply.items(), reply


def test_an_own_evaluator_overrules_the_vote_on_every_route(monkeypatch):
    monkeypatch.setenv("QUORUM_SERVE_PORT", "0")
    monkeypatch.setenv("QUORUM_SERVE_HISTORY__ENABLED", "false")
    question, texts = "How many buses are needed?", [r"\boxed{3.5}", r"\boxed{3.5}", r"\boxed{4}"]
    replies = cycle(texts)
    requests = {
        "/solve": {"question": question, "n": 3},
        "/v1/rerank": {"question": question, "candidates": [{"text": text} for text in texts]},
        "/v1/chat/completions": {"model": "quorum", "messages": [{"role": "user", "content": question}], "n": 3},
    }
    with (
        ChatServer(lambda body: {"content": next(replies) if question in str(body) else "5"}).running() as model,
        started(sys.executable, str(ROOT / "examples" / "own_evaluator.py"), model.url) as url,
    ):
        for route, body in requests.items():
            reply = httpx.post(url + route, json=body, timeout=None).raise_for_status().json()
            assert reply.get("quorum", reply)["answer"] == "4", route


def test_serving_refuses_what_cannot_work():
    class Inner:
        name, num_tokens, score = "inner", 0, print

    for arguments, message in (
        ({"evaluator": Inner}, "an instance"),
        ({"evaluator": Inner()}, "top level of a file"),
        ({"prot": 0}, "prot"),
        ({"host": "0.0.0.0"}, "no API keys"),
    ):
        with pytest.raises(quorum.InputError, match=message):
            quorum.serve(**arguments)


def test_a_script_that_serves_without_a_guard_ends_with_the_fix(tmp_path):
    (script := tmp_path / "unguarded.py").write_text("import quorum; quorum.serve(port=0, history={'enabled': False})")
    done = subprocess.run([sys.executable, script], capture_output=True, text=True)
    assert done.returncode == 1
    assert "call `quorum.serve` under" in done.stderr


@pytest.mark.parametrize("scores", [[], [0.1], [0.1, 0.2, 0.9]])
def test_an_own_evaluator_must_score_each_solution(scores):
    evaluator = SimpleNamespace(name="mine", num_tokens=0, score=lambda *_: scores)
    result = quorum.rerank(["#### 4", "#### 3", "#### 3"], problem="How many?", evaluator=evaluator)
    assert (result.answer, result.degraded) == ("3", True)
    assert f"one score for each solution, but gave {len(scores)} for 2" in result.notes[0]
