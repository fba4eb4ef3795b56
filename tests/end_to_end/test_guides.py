"""The two guides run as they are written. Tiny models have the names of theirs, and a script is behind the URL."""

import json
import re
import shlex
import shutil
from pathlib import Path
from typing import Any

import pytest

from quorum.cli import main
from quorum.models.model_folder import read_card
from tests.chat_server import ChatServer
from tests.end_to_end.test_examples import blocks
from tests.end_to_end.test_train_sequential import write_problems
from tests.tiny_models import save_tiny_model

SSFT = """
model: {from: new}
data: [{path: solved.jsonl}]
chat: true
prompt: boxed
batch: {tokens: 1024}
optimizer: {lr: 1.0e-2, warmup_steps: 2}
run: {max_steps: 100}
"""


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))


def run_commands(page: str, *, without: str, url: str = "") -> None:
    lines = "".join(source for _, source, _ in blocks(page, "sh")).replace("\\\n", "").splitlines()
    for line in lines:
        if not line.startswith(without):
            assert main(shlex.split(re.sub(r"http://\S+", url, line))[1:]) == 0, line


def sometimes_right(body: dict[str, Any]) -> dict[str, Any]:
    asked = re.search(r"Is (\d+) odd", str(body["messages"]))
    number = int(asked[1]) if asked else 0  # a first request only tries the server
    is_wrong = body.get("seed", 1) % 3 == 0
    return {"content": f"The remainder is \\boxed{{{(number + is_wrong) % 2}}}"}


def test_the_papers_table() -> None:
    save_tiny_model(Path("Qwen/Qwen2.5-1.5B"))
    write_problems(Path("train.jsonl"), range(20))
    write_problems(Path("test.jsonl"), range(100, 104))
    with ChatServer(sometimes_right).running() as server:
        run_commands("docs/paper-table.md", without="quorum data", url=server.url)
    loss = read_card(Path("evaluator/model")).recipe["loss"]
    assert (loss["margin"], loss["cross_entropy"]) == (1.0, 0.0)
    table = Path("report/table.tex").read_text()
    assert all(name in table for name in ("Pass@1", "Maj1@64", "RR.All@64", "W.RR@64")), table
    assert all(Path("report", name).exists() for name in ("accuracy.svg", "curves.csv", "report.html"))


def test_training_on_a_csv(capsys: pytest.CaptureFixture[str]) -> None:
    save_tiny_model(Path("new"), chat=True, max_position_embeddings=1024, initializer_range=0.02)
    write_problems(Path("solved.jsonl"), range(600, 700))
    Path("ssft.yaml").write_text(SSFT)
    assert main(["train", "ssft", "--config", "ssft.yaml", "-o", "ssft"]) == 0
    shutil.copytree("ssft/model", "Qwen/Qwen2.5-0.5B-Instruct", ignore=shutil.ignore_patterns("quorum.json"))
    header = blocks("docs/own-csv.md", "csv")[0][1].splitlines()[0]
    rows = (f"Is {number} odd?,#### {number % 2},{number % 2}" for number in range(100, 540))
    Path("problems.csv").write_text("\n".join([header, *rows]))
    Path("recipe.yaml").write_text(blocks("docs/own-csv.md", "yaml")[0][1])
    run_commands("docs/own-csv.md", without="quorum serve")
    said = capsys.readouterr().err
    assert "learning the solutions in `solution` of the problems in `question`" in said
    assert "quorum serve --generator run/generator --evaluator run/evaluator" in said
    assert read_card(Path("run/generator")).chat
    for run, first in (("run", "base model"), ("run-ssft", "SSFT")):
        assert f"{first}, greedy" in json.loads(Path(run, "comparison.json").read_text())["summary"]
