"""What a training checks before its first step."""

import shutil
from types import SimpleNamespace

import pytest
import torch

from quorum.config import check_recipe
from quorum.errors import InputError, QuorumError
from quorum.generator.ssft.recipe import SsftRecipe
from quorum.generator.ssft.train import job, train
from quorum.problems.arith import arith_problems
from quorum.runs import gpus
from quorum.training.dry_run import estimate
from tests.tiny_models import save_tiny_model


@pytest.fixture
def make(tmp_path):
    for split in ("train", "validation"):
        rows = arith_problems(split, limit=2)
        (tmp_path / f"{split}.jsonl").write_text("".join(row.to_json() + "\n" for row in rows))
    fields = {
        "model": {"from": str(save_tiny_model(tmp_path / "model", hidden_size=128))},
        "data": [{"path": tmp_path / "train.jsonl"}],
        "validation": {"path": tmp_path / "validation.jsonl", "max_tokens": 2},
    }
    return lambda **run: check_recipe(SsftRecipe, {**fields, "run": run}, "recipe")


def test_a_training_names_its_device_and_the_disk_space_that_it_takes(make, tmp_path, capsys):
    recipe = make(max_steps=2, checkpoint_every=1, precision="fp32")
    train(recipe, tmp_path / "run")
    assert "training on the CPU in fp32 with 1 process; needs " in capsys.readouterr().err
    written = sum(path.stat().st_size for path in (tmp_path / "run").rglob("*.safetensors"))
    assert estimate(job, recipe, num_gpus=1).disk.total == pytest.approx(written, rel=0.02)


def test_a_small_disk_is_refused(make, tmp_path, monkeypatch):
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(total=10**9, free=10**6))
    with pytest.raises(QuorumError, match=r"needs \d+ MiB of disk space, but only 1 MiB are free"):
        train(make(max_steps=2), tmp_path / "run")
    assert not (tmp_path / "run" / "metrics.jsonl").exists()


@pytest.mark.parametrize("late", ["training.session.check_export", "generator.ssft.train.pass_rate"])
def test_what_would_fail_at_the_end_fails_before_the_first_step(late, make, tmp_path, monkeypatch):
    def fail(*_, **__):
        raise QuorumError("broken")

    monkeypatch.setattr(f"quorum.{late}", fail)
    with pytest.raises(QuorumError, match="broken"):
        train(make(max_steps=1000), tmp_path / "run")
    assert not (tmp_path / "run" / "metrics.jsonl").exists()


def test_gpus_that_cuda_cannot_use_are_refused(make, tmp_path, monkeypatch):
    monkeypatch.delenv(gpus.VISIBLE, raising=False)
    monkeypatch.setattr(torch.cuda, "is_available", lambda: False)
    monkeypatch.setattr(torch.cuda, "device_count", lambda: 8)
    with pytest.raises(InputError, match="sees a GPU, but cannot use it"):
        train(make(max_steps=1), tmp_path / "run")
    monkeypatch.setenv(gpus.VISIBLE, "")
    gpus.check_gpus()


def test_asking_for_gpus_needs_a_pytorch_with_cuda(tmp_path, monkeypatch):
    monkeypatch.delenv(gpus.VISIBLE, raising=False)
    monkeypatch.setattr(torch.cuda, "is_available", lambda: False)
    monkeypatch.setattr(torch.cuda, "device_count", lambda: 0)
    monkeypatch.setattr(torch.version, "cuda", None)
    monkeypatch.setattr(gpus, "DRIVER", str(tmp_path))
    gpus.check_gpus()
    with pytest.raises(InputError, match="built without CUDA"), gpus.using_gpus(8):
        pass
