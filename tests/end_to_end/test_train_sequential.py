"""`quorum train sequential` with a tiny model."""

import contextlib
import fcntl
import json
import re
import signal
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import pytest
import yaml

from quorum.cli import main
from quorum.training.preflight import MIN_STEPS
from tests.forks import ROOT, Kill, quorum

RECIPE = """
generator:
  model: {architecture: llama, hidden_size: 32, num_layers: 1, num_heads: 2, max_position_embeddings: 128}
  tokenizer: {vocab_size: 480}
  data: [{path: train.jsonl}]
  validation: {path: validation.jsonl, limit: 4, every: 24, max_tokens: 4}
  batch: {tokens: 1024}
  optimizer: {lr: 1.0e-2, warmup_steps: 2}
  run: {max_steps: 24, checkpoint_every: 8}
samples: {problems: other.jsonl, num_samples: 6, temperature: 1.0, max_tokens: 6}
evaluator:
  data: {pairs: 4}
  loss: {cross_entropy: 1.0}
  batch: {tokens: 1024}
  optimizer: {lr: 3.0e-3, warmup_steps: 1}
  run: {max_steps: 3, checkpoint_every: 2}
again: {max_steps: 4, optimizer: {lr: 1.0e-3, warmup_steps: 1}, validate_every: 4}
test: {problems: test.jsonl, num_samples: 6, temperature: 1.0, max_tokens: 6}
"""
COMMAND = ["train", "sequential", "--config", "recipe.yaml", "-o", "out"]
DEEPSPEED = [f"{name}.run.deepspeed.zero_optimization.stage=2" for name in ("generator", "evaluator")]
WITH_DEEPSPEED = [part for setting in DEEPSPEED for part in ("--set", setting)]


def write_problems(path: Path, numbers: Iterable[int]) -> None:
    """Problems whose answers a model of this size is right about half the time."""
    with path.open("w") as file:
        for number in numbers:
            row = {"id": f"p{number}", "problem": f"Is {number} odd?", "expected_answer": str(number % 2)}
            file.write(json.dumps({**row, "solution": f"#### {number % 2}"}) + "\n")


def write_recipe(folder: Path) -> None:
    """The recipe and its data."""
    (folder / "recipe.yaml").write_text(RECIPE)
    for name, numbers in (("train", range(100)), ("validation", range(100, 104)), ("other", range(200, 216))):
        write_problems(folder / f"{name}.jsonl", numbers)
    write_problems(folder / "test.jsonl", range(300, 310))


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    write_recipe(tmp_path)
    return tmp_path


def results(folder: Path) -> dict[str, bytes]:
    """Every stage's result, and what stands in the run's own folder."""
    out = folder / "out"
    patterns = ("*.md", "*.json", "*.yaml", "*or/*.safetensors", "stages/*/model/*.safetensors", "stages/*/*.jsonl")
    paths = [path for pattern in patterns for path in out.glob(pattern) if path.name != "metrics.jsonl"]
    return {str(path.relative_to(out)): path.read_bytes() for path in paths}


def test_a_killed_run_resumes_with_the_same_results(
    folder: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    last_step = Kill(3, ["quorum.evaluator.train:_take_step"])
    done = quorum(*COMMAND, kill=last_step)
    assert done.returncode == -signal.SIGKILL, done.stderr
    assert main(COMMAND) == 0
    said = capsys.readouterr()
    assert "[2/10] samples: reused" in said.err
    assert "[3/10] evaluator: running, resuming" in said.err
    assert said.out == "out/generator\n"
    assert "the sequence " in said.err.lower()
    assert "Accuracy on validation problems: sequence " in said.err
    served = re.findall(r"quorum serve --generator (\S+) --evaluator out/evaluator", said.err)[0]
    assert (served == "out/generator") == ("Use the sequence." in said.err)
    assert (folder / served / "model.safetensors").exists()
    assert not [*folder.glob("out/stages/*/checkpoints"), *folder.glob("out/stages/*/exports")]
    killed = results(folder)

    (folder / "out").rename(folder / "killed")
    assert main(COMMAND) == 0
    assert results(folder) == killed
    # six models, two of them linked, four files of samples, one with scores, comparison.md and .json, the recipe
    assert len(killed) == 14
    assert killed["generator/model.safetensors"] != killed["evaluator/model.safetensors"]
    check_comparison(json.loads(killed["comparison.json"]))
    capsys.readouterr()

    assert main([*COMMAND, "--set", "evaluator.run.max_steps=4"]) == 0
    said = capsys.readouterr()
    assert "[3/10] evaluator: running, changed run.max_steps: 3, now 4" in said.err
    assert [line.split()[1] for line in said.err.splitlines() if "reused" in line] == [
        "generator:",
        "samples:",
        "control:",
        "test-control:",
        "test-generator:",
    ]


def test_only_the_base_model_sees_the_examples_of_a_test_with_a_prompt(folder, capsys):
    assert main(COMMAND) == 0
    assert "base model" not in capsys.readouterr().err
    (folder / "out/generator").rename("base")
    (folder / "base/quorum.json").unlink()
    write_problems(folder / "examples.jsonl", [1, 2])
    changes = ["generator.model={from: base}", "generator.tokenizer=null", "generator.run.max_steps=1"]
    changes += ["test.prompt=solution", "test.examples=examples.jsonl"]
    assert main([*COMMAND, "--overwrite", *(f"--set={change}" for change in changes)]) == 0
    assert re.search(r"SSFT, greedy .* to .* base model, greedy", capsys.readouterr().err)
    stages = [json.loads(path.read_bytes()) for path in folder.glob("out/stages/*/stage.json")]
    assert [stage["name"] for stage in stages if "examples" in stage["inputs"]] == ["test-base"]


def test_the_evaluator_can_warm_up_added_layers(folder: Path) -> None:
    assert main([*COMMAND, "--set", "evaluator.added_layers=2", "--set", "evaluator.warmup={limit: 8}"]) == 0
    card = json.loads((folder / "out/evaluator/quorum.json").read_text())
    assert card["figures"]["num_minimal_pairs"] > 0
    assert json.loads((folder / "out/generator/config.json").read_text())["num_hidden_layers"] == 3


def test_a_failed_test_loses_no_model(folder: Path) -> None:
    done = quorum(*COMMAND, kill=Kill(1, ["quorum.pipelines.model_stages:rows_to_score"]))
    assert done.returncode == -signal.SIGKILL, done.stderr
    assert all((folder / "out" / name / "model.safetensors").exists() for name in ("generator", "evaluator"))


@pytest.mark.filterwarnings("ignore")  # of Ray
def test_two_ray_nodes_sample_and_score(folder: Path, monkeypatch: pytest.MonkeyPatch, private_ray: Any) -> None:
    ray = private_ray
    cluster = pytest.importorskip("ray.cluster_utils").Cluster()
    try:
        with contextlib.chdir(ROOT):  # workers start in another folder than the command
            for _ in range(2):
                cluster.add_node(num_cpus=1, object_store_memory=10**8, node_ip_address="127.0.0.1")
        monkeypatch.setenv("RAY_ADDRESS", cluster.address)
        assert main([*COMMAND, "--backend", "ray"]) == 0
        assert len(ray.nodes()) == 2
    finally:
        ray.shutdown()
        cluster.shutdown()
    on_ray = results(folder)
    (folder / "out").rename(folder / "on-ray")
    assert main(COMMAND) == 0
    assert results(folder) == on_ray


def check_comparison(content: dict[str, Any]) -> None:
    assert [(c["a"], c["b"]) for c in content["comparisons"]] == [
        ("sequence", "control"),
        ("sequence", "generator"),
        ("control", "generator"),
    ]
    metrics = content["comparisons"][0]["metrics"]
    assert [(m["name"], m["n"]) for m in metrics] == [("pass", 1), ("mean", 1), ("pass", 6), ("maj1", 6)]
    assert all(m["low"] <= m["difference"] <= m["high"] for m in metrics)
    reranked = {metric["name"] for metric in content["reranking"]["metrics"]}
    assert reranked >= {"maj1", "rr.all", "rr.majk", "w.rr", "w.rr.majk"}


@pytest.mark.parametrize(
    ("override", "message"),
    [
        ("evaluator.model.from=elsewhere", "remove `model`. The evaluator starts from the generator"),
        ("evaluator.data.paths=[mine.jsonl]", "remove `data.paths`. The evaluator learns from `samples`"),
        ("evaluator.validation.every=2", "`evaluator.validation` needs `validation_samples`"),
        ("again.steps=3", "unknown `again` setting 'steps'"),
        ("test.temperature=0", "test.temperature"),
        ("generator.data.0.path=nowhere.jsonl", "nowhere.jsonl: no such file or folder"),
    ],
)
def test_refuses_invalid_recipes(override: str, message: str, folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main([*COMMAND, "--set", override]) == 2
    assert message in capsys.readouterr().err


def test_refuses_the_folder_of_another_run(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (folder / "out").mkdir()
    (folder / "out" / "recipe.yaml").write_text("of another run")
    assert main(COMMAND) == 2
    assert "contains another kind of run" in capsys.readouterr().err
    assert (folder / "out" / "recipe.yaml").read_text() == "of another run"


def test_a_refused_run_keeps_the_recipe_of_the_running_one(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (folder / "out" / "stages").mkdir(parents=True)
    (folder / "out" / "recipe.yaml").write_text("of the running one")
    with (folder / "out" / "stages" / ".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        assert main(COMMAND) == 2
    assert "another run is using this folder" in capsys.readouterr().err
    assert (folder / "out" / "recipe.yaml").read_text() == "of the running one"


def test_the_written_recipe_can_be_read(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    from quorum.config import load_recipe, write_recipe
    from quorum.pipelines.sequential.recipe import SequentialRecipe

    recipe = load_recipe(SequentialRecipe, folder / "recipe.yaml", ["evaluator.disjoint_from=[test.jsonl]"])
    write_recipe(recipe, folder / "written.yaml")
    assert load_recipe(SequentialRecipe, folder / "written.yaml") == recipe


@pytest.mark.parametrize(("first", "trained"), [(210, "other.jsonl"), (90, "train.jsonl")])
def test_refuses_to_train_on_test_problems(
    first: int, trained: str, folder: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """Neither the evaluator nor the generator."""
    write_problems(folder / "test.jsonl", range(first, first + 10))
    assert main(COMMAND) == 2
    assert f"{trained} contains" in capsys.readouterr().err
    assert not (folder / "out" / "stages").exists()


@pytest.mark.parametrize(("stage", "lora"), [(2, None), (3, None), (3, {"rank": 2})])
def test_a_long_run_on_two_ranks_trains_after_its_trial(stage: int, lora: Any, folder: Path) -> None:
    pytest.importorskip("deepspeed")
    generator = yaml.safe_load(RECIPE)["generator"] | {"lora": lora}
    generator["run"] = {"max_steps": MIN_STEPS, "deepspeed": {"zero_optimization": {"stage": stage}}}
    (folder / "generator.yaml").write_text(yaml.safe_dump(generator))
    assert main(["train", "ssft", "--config", "generator.yaml", "--gpus", "2", "-o", "run"]) == 0
    assert (folder / "run" / "model" / "model.safetensors").exists()
    assert not (folder / "run" / "exports" / "step-00000000").exists()
