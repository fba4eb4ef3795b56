"""Clients with their own defaults get the accuracy of the offline vote, on recorded samples of a real model."""

import json
import re
import subprocess
import sys
from importlib.util import find_spec
from itertools import cycle
from pathlib import Path
from statistics import fmean

import openai
import pytest
from pydantic import BaseModel

import quorum
from quorum.reranking.grading.grade import grade_rows
from quorum.samples import read_rows
from tests.chat_server import ChatServer, serving
from tests.conditions import data_file

NUM_PROBLEMS = 30


class MathReasoning(BaseModel):
    steps: list[str]
    final_answer: str


@pytest.fixture(scope="module")
def problems():
    """Those whose samples disagree. Ties are left out, so that the vote has one exact accuracy."""
    graded = grade_rows(read_rows([data_file("modern/gsm8ktrain420_llama31_8b_k10.jsonl.gz")]), workers=1)
    plain = (p for p in graded.problems if all((c.answer or "").isdecimal() for c in p.candidates))
    return [p for p in plain if len(p.clusters) > 1 and not p.is_tied][:NUM_PROBLEMS]


@pytest.fixture(scope="module")
def accuracy(problems):
    vote = fmean(p.is_correct(max(p.labels, key=p.labels.count)) for p in problems)
    assert vote > fmean(p.is_right[0] for p in problems) + 0.05
    return vote


@pytest.fixture(scope="module")
def url(problems):
    samples = {p.problem.text.strip(): cycle(p.candidates) for p in problems}

    def reply(body):
        """The model obeys a request for a box, rather than the client's format."""
        asked = body["messages"][-1]["content"]
        if (sample := next((next(own) for text, own in samples.items() if text in asked), None)) is None:
            return {"content": "5"}
        work = re.split(r"(?i)final answer|\\boxed|####", sample.generation)[0][:200]
        if "response_format" in body:
            return {"content": json.dumps({"steps": [work], "final_answer": sample.answer})}
        return {
            "content": f"{work}\n\\boxed{{{sample.answer}}}" if "boxed" in asked else f"{work}\n#### {sample.answer}"
        }

    with ChatServer(reply).running() as model, serving("--generator", model.url, "--n", "10") as address:
        yield f"{address}/v1"


def test_openais_schema_for_math(problems, accuracy, url):
    def is_right(problem):
        messages = [{"role": "user", "content": problem.text}]
        reply = client.chat.completions.parse(model="quorum", messages=messages, response_format=MathReasoning)
        return quorum.grade(reply.choices[0].message.parsed.final_answer, expected=problem.expected_answer)

    with openai.OpenAI(base_url=url, api_key="any") as client:
        assert fmean(is_right(p.problem) for p in problems) == accuracy


@pytest.mark.skipif(find_spec("lm_eval") is None, reason="lm-eval is not installed")
def test_the_stock_task_of_lm_eval(problems, accuracy, url, tmp_path, monkeypatch):
    rows = ({"question": p.problem.text, "answer": f"#### {p.problem.expected_answer}"} for p in problems)
    (tmp_path / "rows.jsonl").write_text("\n".join(map(json.dumps, rows)))
    files = {"test": str(tmp_path / "rows.jsonl"), "train": str(data_file("problems/gsm8k_test.jsonl"))}
    stock = Path(find_spec("lm_eval").origin).parent / "tasks" / "gsm8k" / "gsm8k.yaml"
    task = {"include": str(stock), "task": "own", "dataset_path": "json", "dataset_name": None}
    (tmp_path / "own.yaml").write_text(json.dumps({**task, "dataset_kwargs": {"data_files": files}}))
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    monkeypatch.setenv("HF_DATASETS_CACHE", str(tmp_path / "cache"))
    model = ["--model", "local-chat-completions", "--model_args", f"model=quorum,base_url={url}/chat/completions"]
    options = ["--apply_chat_template", "--tasks", "own.yaml", "--output_path", "out"]
    subprocess.run([sys.executable, "-m", "lm_eval", *model, *options], cwd=tmp_path, check=True)
    (path,) = tmp_path.rglob("results*.json")
    assert json.loads(path.read_text())["results"]["own"]["exact_match,strict-match"] == pytest.approx(accuracy)
