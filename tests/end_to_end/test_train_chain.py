"""The chain of docs/training.md, as written there, with a tiny model: from problems to a served, reranked answer."""

import json
import re
import shlex
import subprocess
from pathlib import Path
from typing import Any

import httpx2 as httpx
import pytest

from quorum.cli import main
from quorum.types import Solutions
from tests.chat_server import serving
from tests.processes import HANGS_S
from tests.sums import sums, write_problems
from tests.tiny_models import save_tiny_model

PAGE = (Path(__file__).parents[2] / "docs" / "training.md").read_text(encoding="utf-8")
COMMANDS = re.findall(r"^## Step by step\n\n```sh\n(.*?)^```", PAGE, re.MULTILINE | re.DOTALL)[0].splitlines()
RECIPES = dict(re.findall(r"^`(\w+\.yaml)`:\n\n```yaml\n(.*?)^```", PAGE, re.MULTILINE | re.DOTALL))
# What suits a tiny model. The page's own changes come later, and win.
TINY = {
    "generator.yaml": "model.from=start batch.tokens=1024 run.max_steps=80 run.precision=fp32 optimizer.lr=0.01 "
    "optimizer.warmup_steps=5 optimizer.schedule=constant optimizer.weight_decay=0.0",
    "evaluator.yaml": "batch.tokens=2048 run.precision=fp32 run.epochs=null run.max_steps=6 optimizer.lr=0.001 "
    "optimizer.warmup_steps=2",
}
SAMPLING = ["--temperature", "1", "--max-tokens", "40"]


@pytest.mark.parametrize("solutions", ["programs", "words"])
def test_from_problems_to_a_served_answer(
    solutions: Solutions, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    save_tiny_model(tmp_path / "start", initializer_range=0.08)
    for name, text in RECIPES.items():
        Path(name).write_text(text)
    done = []
    for line in COMMANDS:
        program, command, *arguments = shlex.split(line, comments=True)
        if program != "quorum":
            subprocess.run(line.replace("400", "2"), shell=True, check=True)  # 20 problems for the generator
        elif command == "data":  # a download
            output = Path(arguments[-1])
            write_problems(output, sums(40 if output.stem == "train" else 4, seed=len(done)))
        elif command == "serve":
            check_served(arguments, rows("test.jsonl")[0]["problem"])
        else:
            run(command, adapted(command, arguments, solutions))
        done.append(command if program == "quorum" else program)
    assert done == "data data head tail train sample train train sample score report rerank serve".split()

    samples = rows("samples.jsonl")
    assert {row.get("language") for row in samples} == {"arithmetic" if solutions == "programs" else None}
    assert {row["symbolic_correct"] for row in samples} == {True, False}
    if solutions == "programs":  # whose answers are never names of variables
        answers = [row["predicted_answer"] for row in samples if row["predicted_answer"] is not None]
        assert all(answer.lstrip("-").replace(".", "", 1).isdigit() for answer in answers)
    assert Path("report/report.html").exists()
    found = {(row["id"], row["predicted_answer"]) for row in rows("scored.jsonl")}
    chosen = [(each["id"], each["answer"]) for each in rows("chosen.jsonl")]
    assert len(chosen) == 4
    assert found >= set(chosen)

    capsys.readouterr()
    models = ["--generator", "again/model", "--evaluator", "evaluator/model"]
    # On some processors, the tiny model writes only broken programs for one problem.
    answered = max(rows("chosen.jsonl"), key=lambda row: row["count"] or 0)["problem"]
    run("solve", [answered, *models, "--n", "6", *SAMPLING, "--json"])
    solved = json.loads(capsys.readouterr().out)
    assert solved["answer"] in {cluster["answer"] for cluster in solved["clusters"]}
    if solutions == "programs":
        assert f"  # {solved['answer']}" in solved["solution"].splitlines()[-1]


def rows(path: str) -> list[dict[str, Any]]:
    return [json.loads(line) for line in Path(path).read_text().splitlines()]


def run(command: str, arguments: list[str]) -> None:
    assert main([command, *arguments]) == 0, (command, arguments)


def adapted(command: str, arguments: list[str], solutions: Solutions) -> list[str]:
    """The arguments for a tiny model, and for the kind of solutions that it learns."""
    if command != "train":
        return [*arguments, *(SAMPLING if command == "sample" else [])]
    config = arguments[arguments.index("--config") + 1]
    changes = TINY[config].split()
    if config == "generator.yaml":
        learned = {"programs": "program", "words": "solution"}[solutions]
        changes.append(f"data.0.fields={{problem: problem, solution: {learned}}}")
    return [arguments[0], *(word for change in changes for word in ("--set", change)), *arguments[1:]]


def check_served(arguments: list[str], question: str) -> None:
    """Start the server, ask it, and stop it."""
    with serving(*arguments) as url:
        asked = {"question": question, "n": 4, "max_tokens": 40, "temperature": 1.0}
        fields = httpx.post(f"{url}/solve", json=asked, timeout=HANGS_S).json()
    assert fields["usage"]["num_samples"] == 4
    assert fields["models"] == {"generator": "again/model", "evaluator": "evaluator/model"}
