"""The endpoint of a plan asks the model server exactly as `quorum sample` did."""

import json
from pathlib import Path

import httpx2 as httpx
import pytest
import yaml

from quorum.cli import main
from quorum.models.options import GeneratorOptions
from tests.chat_server import ChatServer, serving
from tests.processes import HANGS_S

QUESTIONS = [f"What is {number} plus 0?" for number in range(4)]
DELIVERY = {"stream", "stream_options", "logprobs", "top_logprobs"}
OPTIONS = [
    *("--max-tokens", "100000", "--temperature", "0.9", "--top-p", "0.8", "--top-k", "0", "--min-p", "0.05"),
    *("--presence-penalty", "1.5", "--system", "Be brief.", "--prompt", "Solve: {problem}", "--seed", "7"),
    *("--extra-body", '{"repetition_penalty": 1.1}'),
]


def planned(model, *options):
    problems = ({"id": text, "problem": text, "expected_answer": "4"} for text in QUESTIONS)  # the id decides the seeds
    Path("problems.jsonl").write_text("\n".join(map(json.dumps, problems)))
    assert main(["sample", "problems.jsonl", "--generator", model.url, "--n", "4", "-o", "s.jsonl", *options]) == 0
    assert main(["plan", "s.jsonl", "-o", "plan", "--n", "4", "--stop", "--no-reranker", "--workers", "1"]) == 0
    return yaml.safe_load(Path("plan/serve.yaml").read_text())


def taken(model):
    """The requests for the first question, by seed, without the fields that leave the text as it is."""
    bodies = [body for body in model.asked if QUESTIONS[0] in body["messages"][-1]["content"]]
    model.asked.clear()
    return {body["seed"]: {name: body[name] for name in body.keys() - DELIVERY} for body in bodies}


@pytest.mark.parametrize(
    ("reasoning", "options", "limit"),
    [(None, [], 2048), ("Let me see.", [], None), ("Let me see.", OPTIONS, 100_000)],
    ids=["defaults", "a reasoning model", "every option"],
)
def test_requests_are_equal_field_by_field(tmp_path, monkeypatch, reasoning, options, limit):
    monkeypatch.chdir(tmp_path)
    with ChatServer(lambda body: {"content": "\\boxed{4}", "reasoning_content": reasoning}).running() as model:
        settings = planned(model, *options)
        sampled = taken(model)
        assert [body.get("max_tokens") for body in sampled.values()] == [limit] * 4
        assert list(settings["sampling"]) == list(GeneratorOptions.model_fields)

        assert main(["solve", QUESTIONS[0], "--config", "plan/serve.yaml"]) == 0
        assert taken(model) == sampled
        messages = [{"role": "user", "content": QUESTIONS[0]}]
        with serving("--config", "plan/serve.yaml", "--set", "cache_entries=0") as url:
            for path, body in {
                "solve": {"question": QUESTIONS[0]},
                "chat/completions": {"model": "quorum", "messages": messages, "temperature": 0},  # for the fixed seed
            }.items():
                httpx.post(f"{url}/v1/{path}", json=body, timeout=HANGS_S).raise_for_status()
                assert taken(model) == sampled
            httpx.post(f"{url}/v1/solve", json={"question": QUESTIONS[0], "n": 3}, timeout=HANGS_S)
            assert [body.get("max_tokens") for body in taken(model).values()] == [limit] * 3


def test_a_plan_says_what_the_server_cannot_do(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    with ChatServer(lambda body: {"content": "\\boxed{4}"}).running() as model:
        planned(model, "--examples", "embedded")
    assert "drawn with --examples" in capsys.readouterr().err
    assert "drawn with --examples" in Path("plan/serve.yaml").read_text()


@pytest.mark.parametrize(
    ("longest", "finish_reason", "limit"), [(100_000, "length", 100_000), (40_000, "stop", 65_536), (9, "stop", 2048)]
)
def test_samples_of_other_tools_keep_their_length(tmp_path, monkeypatch, longest, finish_reason, limit):
    monkeypatch.chdir(tmp_path)
    row = {"problem": "What?", "expected_answer": "4", "generation": "\\boxed{4}", "num_generated_tokens": 5}
    rows = [{**row, "id": f"p{i // 4}", "sample": i % 4} for i in range(16)]
    rows[0] |= {"num_generated_tokens": longest, "finish_reason": finish_reason}
    Path("s.jsonl").write_text("\n".join(map(json.dumps, rows)))
    assert main(["plan", "s.jsonl", "-o", "plan", "--no-reranker", "--workers", "1"]) == 0
    assert yaml.safe_load(Path("plan/serve.yaml").read_text())["sampling"] == {"max_tokens": limit}
