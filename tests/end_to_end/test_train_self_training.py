"""`quorum train self-training` with a tiny model."""

import json
import signal
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import pytest

from quorum.cli import main
from tests.forks import Kill, quorum
from tests.tiny_models import save_tiny_model

RECIPE = """
method: rest-em
supervised: &training
  model: {architecture: llama, hidden_size: 32, num_layers: 1, num_heads: 2, max_position_embeddings: 128}
  tokenizer: {vocab_size: 480}
  data: [{path: train.jsonl}]
  batch: {tokens: 1024}
  optimizer: {lr: 1.0e-2, warmup_steps: 2}
  run: {max_steps: 24, checkpoint_every: 24}
problems: problems.jsonl
rounds: 2
sampling: {num_samples: 6, temperature: 1.0, max_tokens: 6, problems_per_call: 4}
training:
  batch: {tokens: 1024}
  optimizer: {lr: 1.0e-2, warmup_steps: 2}
  run: {max_steps: 6, checkpoint_every: 2}
validation: {problems: validation.jsonl, num_samples: 2, temperature: 1.0, max_tokens: 6}
test: {problems: test.jsonl, num_samples: 4, temperature: 1.0, max_tokens: 6}
"""
COMMAND = ["train", "self-training", "--config", "recipe.yaml", "-o", "out"]


def write_problems(path: Path, numbers: Iterable[int], *, program: bool = False) -> None:
    """Problems whose answers a model of this size is right about half the time."""
    with path.open("w") as file:
        for number in numbers:
            row = {"id": f"p{number}", "problem": f"Is {number} odd?", "expected_answer": str(number % 2)}
            solution = f"answer={number % 2}" if program else f"#### {number % 2}"
            file.write(json.dumps({**row, "solution": solution}) + "\n")


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "recipe.yaml").write_text(RECIPE)
    for name, numbers in (("train", range(100)), ("problems", range(200, 216)), ("validation", range(100, 108))):
        write_problems(tmp_path / f"{name}.jsonl", numbers)
    write_problems(tmp_path / "test.jsonl", range(300, 312))
    return tmp_path


def results(folder: Path) -> dict[str, bytes]:
    """Every stage's result, and what stands in the run's own folder."""
    out = folder / "out"
    patterns = ("*.md", "*.json", "*.yaml", "stages/*/model/*.safetensors", "stages/*/*.jsonl")
    paths = [path for pattern in patterns for path in out.glob(pattern) if path.name != "metrics.jsonl"]
    return {str(path.relative_to(out)): path.read_bytes() for path in paths}


def test_resumes_after_two_kills_with_the_same_results(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    third_batch_of_first_round = Kill(8 * 2 + 12 * 5 + 2 * 24 + 5, ["quorum.terminal:Progress.add"])
    assert quorum(*COMMAND, kill=third_batch_of_first_round).returncode == -signal.SIGKILL
    training_of_second_round = Kill(6 + 5, ["quorum.generator.ssft.train:_take_step"])
    done = quorum(*COMMAND, kill=training_of_second_round)
    assert done.returncode == -signal.SIGKILL
    assert "[1/5] round-1-samples: running, resuming" in done.stderr
    assert main(COMMAND) == 0
    captured = capsys.readouterr()
    assert "round 2 of 2\n[1/5] round-2-samples: reused" in captured.err
    assert "[3/5] round-2-model: running, resuming" in captured.err
    assert "resuming after step 4 of 6" in captured.err
    after_kills = results(folder)

    (folder / "out").rename(folder / "killed")
    assert main(COMMAND) == 0
    assert capsys.readouterr().out == captured.out
    assert results(folder) == after_kills
    assert len(after_kills) == 3 + 3 + 6 + 4  # what is in the folder, models, samples to evaluate, samples and kept
    analysis = json.loads(after_kills["analysis.json"])
    greedy = [next(m["value"] for m in each["test"] if m["estimator"] == "greedy") for each in analysis["rounds"]]
    (line,) = (line for line in captured.err.splitlines() if "Pass@1, greedy" in line)
    assert [float(cell) / 100 for cell in line.split("|")[2:5]] == pytest.approx(greedy, abs=1e-3)
    check(folder, analysis, capsys)


def check(folder: Path, analysis: dict[str, object], capsys: pytest.CaptureFixture[str]) -> None:
    rounds = analysis["rounds"]
    assert isinstance(rounds, list)
    assert [each["round"] for each in rounds] == [0, 1, 2]
    for each in rounds[1:]:
        assert each["samples"]["rows"] == 96
        assert each["kept"]["rows"] == each["kept"]["correct"] <= each["samples"]["correct"]
        assert each["kept"]["problems"] == each["samples"]["solved"]
        samples = folder / "out" / each["files"]["samples"]
        assert main(["report", str(samples), "-o", "report"]) == 0  # every round's data are sample rows
    assert json.loads((folder / "report" / "report.json").read_bytes())["num_problems"] == 16


EVERYTHING = """
start: previous
sample_every: 1
problems_per_round: 10
trials: {by: uniform, num_correct: 3, most_samples: 6}
hint: "{problem} (It is {answer}.)"
grading: program
keep: {per_problem: 4, thresholds: [0.0], weight_temperature: 0.5, distinct: text}
seen: {problems: problems.jsonl, limit: 8, num_samples: 2, temperature: 1.0, max_tokens: 8}
transfer: {problems: other.jsonl, num_samples: 2, temperature: 1.0, max_tokens: 8}
"""


def test_all_settings_together_on_programs(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    for name, numbers in (("train", range(100)), ("problems", range(200, 216)), ("other", range(1300, 1306))):
        write_problems(folder / f"{name}.jsonl", numbers, program=True)
    recipe = RECIPE.replace("method: rest-em", "").replace("num_samples: 6", "num_samples: 2")
    (folder / "recipe.yaml").write_text(recipe.replace("max_tokens: 6", "max_tokens: 8") + EVERYTHING)
    assert main([*COMMAND, "--set", "rounds=1", "--set", "validation=null"]) == 0
    analysis = json.loads((folder / "out" / "analysis.json").read_bytes())
    first = analysis["rounds"][1]
    assert first["samples"]["problems"] == 10
    assert 20 <= first["samples"]["rows"] <= 60
    assert analysis["chosen_round"] == 1
    assert analysis["transfer"][0]["name"] == "mean"
    assert first["gap"]["low"] <= first["gap"]["value"] <= first["gap"]["high"]
    assert 0 < first["test_tokens"] <= 8
    rows = read(folder / "out" / first["files"]["samples"])
    assert all(row["language"] == "arithmetic" for row in rows)
    right = [row for row in rows if row["generation"] == f"answer={row['expected_answer']}"]
    assert right
    assert all(row["symbolic_correct"] and row["predicted_answer"] == row["expected_answer"] for row in right)
    kept = read(folder / "out" / first["files"]["kept"])
    assert {row["problem"][-5:] for row in kept} == {" odd?"}  # also of what was written with a hint
    (weighted,) = folder.glob("out/stages/round-1-weighted-*/weighted.jsonl")
    assert abs(len(read(weighted)) - len(kept)) <= 1
    assert "## Another family of problems" in (folder / "out" / "analysis.md").read_text()


def test_few_shot_prompts_stay_the_same_in_every_round(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """Also for the base model, which has no card that could remember them."""
    save_tiny_model(folder / "start")
    example = {"id": "e", "problem": "Is 7 odd?", "expected_answer": "1", "solution": "#### 1"}
    (folder / "examples.jsonl").write_text(json.dumps(example))
    changes = ["supervised=null", "model=start", "sampling.examples=examples.jsonl", "keep.thresholds=[0.0]"]
    changes += ["validation=null", "rounds=2"]
    assert main([*COMMAND, *(part for change in changes for part in ("--set", change))]) == 0
    samples = [*folder.glob("out/stages/round-*-samples-*/samples.jsonl"), *folder.glob("out/stages/test-*/*.jsonl")]
    assert len(samples) == 5
    assert len({row["prompt"] for path in samples for row in read(path)}) == 1


WRITER = """
model: {architecture: llama, hidden_size: 48, num_layers: 1, num_heads: 2, max_position_embeddings: 128}
tokenizer: {vocab_size: 480}
data: [{path: train.jsonl, fields: {problem: solution, solution: problem}}]
batch: {tokens: 1024}
optimizer: {lr: 1.0e-2, warmup_steps: 2}
run: {max_steps: 60, checkpoint_every: 60}
"""


def test_back_translation_writes_and_verifies_new_problems(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    for name, numbers in (("train", range(100)), ("problems", range(200, 216))):
        write_problems(folder / f"{name}.jsonl", numbers, program=True)
    (folder / "writer.yaml").write_text(WRITER)
    assert main(["train", "ssft", "--config", "writer.yaml", "-o", "writer"]) == 0
    more = """
grading: program
back_translation: {writer: writer/model, per_problem: 2, num_samples: 4, max_tokens: 24, agreement: 0.5}
"""
    (folder / "recipe.yaml").write_text(RECIPE.replace("max_tokens: 6", "max_tokens: 8") + more)
    changes = ["validation=null", "rounds=1", "supervised.run.max_steps=80"]
    assert main([*COMMAND, *(part for change in changes for part in ("--set", change))]) == 0
    first = json.loads((folder / "out" / "analysis.json").read_bytes())["rounds"][1]
    (path,) = folder.glob("out/stages/round-1-questions-*/problems.jsonl")
    problems = {row["id"]: row for row in read(path)}
    assert 0 < len(problems) == first["written"]["problems"]
    known = {row["problem"] for name in ("problems", "test") for row in read(folder / f"{name}.jsonl")}
    assert not known & {row["problem"] for row in problems.values()}
    kept = [row for row in read(folder / "out" / first["files"]["kept"]) if row["id"] in problems]
    assert kept
    for row in kept:
        assert row["symbolic_correct"]
        assert row["problem"] == problems[row["id"]]["problem"]
        assert row["expected_answer"] == problems[row["id"]]["expected_answer"]


def read(path: Path) -> list[dict[str, Any]]:
    return [json.loads(line) for line in path.read_text().splitlines()]


@pytest.mark.parametrize(
    ("overrides", "message"),
    [
        (["test.problems=problems.jsonl"], "problems.jsonl contains 16 problems of problems.jsonl"),
        (["training.data=[{path: test.jsonl}]"], "test.jsonl contains 12 problems of test.jsonl"),
        (["supervised.data.0.path=test.jsonl"], "test.jsonl contains 12 problems of test.jsonl"),
        (["problems=nowhere.jsonl"], "nowhere.jsonl"),
        (["grading=tests", "keep.per_problem=x"], "keep.per_problem"),
        (["round=3"], "unknown setting 'round'. Did you mean rounds?"),
    ],
)
def test_refuses_invalid_recipes_and_data(
    overrides: list[str], message: str, folder: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main([*COMMAND, *(part for override in overrides for part in ("--set", override))]) == 2
    assert message in capsys.readouterr().err
    assert not (folder / "out" / "stages").exists()


def test_fails_if_no_sample_is_correct(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    write_problems(folder / "problems.jsonl", [200])
    text = (folder / "problems.jsonl").read_text().replace('"expected_answer": "0"', '"expected_answer": "no number"')
    (folder / "problems.jsonl").write_text(text)
    assert main([*COMMAND, "--set", "validation=null", "--set", "supervised.run.max_steps=2"]) == 1
    assert "round 1: none of 6 samples has a reward of at least 1" in capsys.readouterr().err


def test_learns_from_problems_without_answers_by_majority_vote(folder: Path) -> None:
    problems = [{"id": row["id"], "problem": row["problem"]} for row in read(folder / "problems.jsonl")]
    (folder / "problems.jsonl").write_text("".join(json.dumps(problem) + "\n" for problem in problems))
    changes = ["majority.agreement=0.3", "validation=null", "rounds=1"]
    assert main([*COMMAND, *(part for change in changes for part in ("--set", change))]) == 0
    first = json.loads((folder / "out" / "analysis.json").read_bytes())["rounds"][1]
    kept = read(folder / "out" / first["files"]["kept"])
    learned = {row["id"]: row["predicted_answer"] for row in kept}
    assert learned
    for row in read(folder / "out" / first["files"]["samples"]):
        assert row["symbolic_correct"] == (row["id"] in learned and row["predicted_answer"] == learned[row["id"]])
