"""Every command of the README runs, in order, in a clone of the last commit.

| command | what differs |
| --- | --- |
| `pip install` | it installs only Quorum, into a folder |
| `make` | `make demo` uses this test's installation; `make test`, which CI has run before, is only planned |
| the model `local` | `make serve` gets a sample's recorded steps; elsewhere a scripted model answers |
| `train` | it takes a few steps on a few problems; `test_learning.py` checks that they learn |
"""

import contextlib
import json
import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

import httpx2 as httpx
import pytest

from tests.chat_server import ChatServer, serving
from tests.conditions import needs_bubblewrap
from tests.end_to_end.test_examples import ROOT, SERVER, blocks, run_program, run_python
from tests.end_to_end.test_paper_recipes import BASE
from tests.end_to_end.test_paper_recipes import pytestmark as needs_models
from tests.public_sets import write_public_sets
from tests.stand_in import stand_in, without_local

pytestmark = [needs_models, needs_bubblewrap, pytest.mark.skipif(not (ROOT / ".git").exists(), reason="needs git")]
SLIP = (
    "\\[ (1.042)^6 \\approx 1.2717 \\]\n\\[ A = 2500 \\times 1.2717 \\]\n\\[ A \\approx 3184.25 \\]\n\\boxed{3184.25}"
)
SHORT = [
    f"generator.model.from={BASE}",
    "generator.run={max_steps: 12}",
    "generator.batch.tokens=256",
    "generator.optimizer.warmup_steps=0",
    "generator.validation=null",
    "self_sampling.data.limit=4",
    "self_sampling.run={max_steps: 1}",
    "samples.limit=24",
    "samples.num_samples=8",
    "validation_samples.limit=20",
    "evaluator.run={max_steps: 1}",
    "evaluator.validation=null",
    "again.max_steps=1",
    "test.limit=2",
    "test.temperature=0.8",
]


def run(*words):
    done = subprocess.run(words, capture_output=True, text=True)
    assert done.returncode == 0, f"{shlex.join(words)}\n{done.stderr}"
    return done.stdout


class Reader:
    """Types the commands that need a model, a server or an installation."""

    def __init__(self, servers):
        self.servers, self.url, self.reply = servers, None, None

    def type(self, command):
        if command.startswith("quorum "):
            command = without_local(command, self.servers.enter_context(stand_in()))
        match shlex.split(command.replace(SERVER, str(self.url)), comments=True):
            case ["make", "demo"]:
                run("make", "demo", "VENV=../venv", "--old-file=../venv/.extra-serve")
                assert Path("demo-report/report.html").is_file()
            case ["make", "serve"]:
                model = self.servers.enter_context(ChatServer(lambda _: {"content": SLIP}).running())
                serve = run("make", "-sn", "serve").splitlines()[-1].removeprefix(".venv/bin/")
                self.type(serve.replace("--generator local", f"--generator {model.url} --recalculate"))
            case ["make", target]:
                assert run("make", "-n", target)
            case ["pip", *arguments]:
                run(sys.executable, "-m", "pip", *arguments, "--no-deps", "--no-build-isolation", "--target", "../pip")
                assert Path("../pip/quorum/reranking/strategies.py").is_file()
            case ["quorum", "serve", *arguments]:
                self.url = self.servers.enter_context(serving(*arguments, "--port", "0", "--n", "8"))
            case ["quorum", "train", "sequential", *arguments]:
                run("quorum", "train", "sequential", *arguments, *(f"--set={setting}" for setting in SHORT))
            case words:
                self.reply = run(*words)


def check_response(shown, reader):
    """`/solve` has the answer and the fields that are shown, and the votes lead to the other values."""
    solved, (cluster,) = json.loads(reader.reply), shown.pop("clusters")
    assert solved["answer"] == shown["answer"]
    assert shown.keys() <= solved.keys()
    assert cluster.keys() <= solved["clusters"][0].keys()
    body = {"candidates": [{"answer": cluster["answer"]}] * cluster["count"]}
    replayed = httpx.post(f"{reader.url}/v1/rerank", json=body, timeout=None).json()
    assert {name: replayed[name] for name in shown} == pytest.approx(shown, abs=0.005)


def test_the_readme_runs_from_top_to_bottom(tmp_path, tmp_path_factory, monkeypatch):
    hub = tmp_path_factory.mktemp("hub")
    write_public_sets(hub)
    monkeypatch.setenv("XDG_CACHE_HOME", str(hub / "cache"))
    monkeypatch.setenv("PATH", f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}")
    monkeypatch.setenv("HF_DATASETS_CACHE", str(hub / "datasets"))
    with contextlib.chdir(hub):  # fills the cache from the sets in this folder
        run("quorum", "train", "sequential", "--config=words-full-cpu", f"--set={SHORT[0]}", "--dry-run")
    (tmp_path / "venv").symlink_to(sys.prefix)
    run("git", "clone", ROOT.as_uri(), str(tmp_path / "quorum"))
    monkeypatch.chdir(tmp_path / "quorum")
    with contextlib.ExitStack() as servers:
        reader = Reader(servers)
        for language, source, output in blocks("README.md", "sh", "bash", "python", "jsonc"):
            if language == "jsonc":
                check_response(json.loads(source), reader)
            elif language == "python":
                run_python(source, {})
            elif language == "bash":
                run_program(language, source, output)
            else:
                for command in re.split(r"\n| && ", source.strip().replace("\\\n", "")):
                    reader.type(command)
    comparison = Path("runs/words/comparison.md").read_text()
    assert "base model, greedy" in comparison
    assert "self-sampling, greedy" in comparison
