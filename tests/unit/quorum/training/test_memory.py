"""Trainings of real size fit into their limits by count, and the count agrees with real tensors."""

import json
import os
import shlex
from functools import partial
from pathlib import Path
from typing import Any

import pytest
import torch

from lab.benchmarks.bench_training import own_step, peak_bytes
from lab.benchmarks.training_jobs import JOBS, SizedJob, write_shape
from quorum.cli import main
from quorum.config import check_recipe
from quorum.generator.ssft.recipe import SsftRecipe
from quorum.generator.ssft.train import job
from quorum.runs.ranks import run_on_ranks
from quorum.training.disk import GIB
from quorum.training.dry_run import estimate
from tests.gpu_peak import train_and_measure
from tests.tiny_models import save_tiny_model

pytestmark = pytest.mark.slow

each_job = pytest.mark.parametrize("sized", JOBS, ids=lambda sized: sized.title)


@each_job
def test_a_job_of_real_size_fits(sized: SizedJob, tmp_path: Path) -> None:
    recipe = sized.recipe(str(write_shape(sized.size, tmp_path / "model")), tmp_path)
    found = estimate(sized.trainer.job, recipe, num_gpus=sized.num_gpus)
    assert 2 * found.session.num_parameters / sized.num_gpus < found.memory.total <= sized.limit_gib * GIB
    assert found.num_busy == sized.num_gpus
    assert found.real_share >= 0.9


@pytest.mark.gpu
@each_job
def test_a_gpu_needs_what_was_counted(sized: SizedJob, tmp_path: Path) -> None:
    """Downloads Qwen2.5, trains it for two steps and exports it."""
    cards = [torch.cuda.get_device_properties(i).total_memory for i in range(torch.cuda.device_count())]
    if sum(size >= sized.limit_gib * GIB for size in cards) < sized.num_gpus:
        pytest.skip(f"needs {sized.num_gpus} x {sized.limit_gib} GiB on GPUs")
    recipe = sized.recipe(f"Qwen/Qwen2.5-{sized.size}", tmp_path)
    counted = estimate(sized.trainer.job, recipe, num_gpus=sized.num_gpus).memory.total
    work = partial(train_and_measure, sized.trainer.train, recipe, tmp_path / "run")
    measured = run_on_ranks(work, num_ranks=sized.num_gpus)
    print(f"{sized.title}: measured {measured / GIB:.1f} GiB, counted {counted / GIB:.1f} GiB")
    assert measured <= sized.limit_gib * GIB
    assert measured == pytest.approx(counted, rel=0.25)


def write_rows(folder: Path, *, num_rows: int, length: int) -> Path:
    (folder / "rows.jsonl").write_text(f"{json.dumps({'prompt': '1', 'completion': '2' * length})}\n" * num_rows)
    return folder / "rows.jsonl"


@pytest.mark.parametrize(
    ("checkpointing", "more"),
    [(True, {}), (False, {"batch": {"micro_tokens": 300}}), (True, {"lora": {}})],
    ids=["one pass", "several passes", "adapters"],
)
def test_the_count_agrees_with_real_tensors(checkpointing: bool, more: dict[str, Any], tmp_path: Path) -> None:
    model = save_tiny_model(tmp_path / "model", hidden_size=128, intermediate_size=384, vocab_size=2000)
    fields = {
        "model": {"from": str(model)},
        "data": [{"path": write_rows(tmp_path, num_rows=4, length=120)}],
        "run": {"max_steps": 1, "precision": "fp32", "gradient_checkpointing": checkpointing},
    }
    recipe = check_recipe(SsftRecipe, fields | more, "recipe")
    of_other_tests = peak_bytes(lambda: None)
    real = peak_bytes(own_step(recipe, tmp_path)) - of_other_tests
    assert estimate(job, recipe, num_gpus=1).memory.total == pytest.approx(real, rel=0.1)


def test_a_dry_run_names_settings_that_fit(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    recipe = {
        "model": {"from": str(write_shape("7B", tmp_path / "model", num_hidden_layers=2))},
        "data": [{"path": str(write_rows(tmp_path, num_rows=4, length=4000))}],
        "run": {"epochs": 2, "precision": "fp32"},
    }
    (tmp_path / "recipe.yaml").write_text(json.dumps(recipe))
    before = sorted(os.listdir(tmp_path))
    command = ["train", "ssft", "--config", str(tmp_path / "recipe.yaml"), "--dry-run", "--gpus", "8"]
    assert main([*command, "--gpu-memory", "16", "-o", str(tmp_path / "run")]) == 1
    output = capsys.readouterr().out
    assert "steps           2\n  GPUs with work  4.0 of 8. Make the steps larger" in output
    assert "without sampling and validation, if a GPU sustains 80 TFLOPS" in output
    assert "It does not fit into 16 GB" in output
    advice = shlex.split(output.splitlines()[-1].partition("with: ")[2])
    assert advice[:2] == ["--set", "run.precision=bf16"]
    assert main([*command, "--gpu-memory", "16", *advice]) == 0
    assert "It fits into 16 GB" in capsys.readouterr().out
    assert sorted(os.listdir(tmp_path)) == before


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["--config", "arith-ssft"], "the run needs a folder"),
        (["--config", "arith-ssft", "-o", "run", "--gpu-memory", "80"], "only works with --dry-run"),
        (["--config", "arith-sft", "--dry-run"], "Did you mean arith-ssft?"),
        (["--config", "recipes/own-solutions.yaml", "--dry-run", "--set", "model.from=./none"], "none: no such folder"),
    ],
)
def test_refuses_wrong_usage(
    arguments: list[str], message: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture
) -> None:
    monkeypatch.chdir(tmp_path)
    assert main(["train", "ssft", *arguments]) == 2
    assert message in capsys.readouterr().err
