"""Exported models of today's architectures compute what was trained, and are loaded again."""

from pathlib import Path
from typing import Any

import pytest
import torch
from transformers import AutoConfig

from quorum.config import check_recipe
from quorum.errors import QuorumError
from quorum.generator.ssft.recipe import SsftRecipe
from quorum.generator.ssft.train import job
from quorum.models.loading import language_model_class
from quorum.training.dry_run import estimate
from quorum.training.models import context_length, load_model
from quorum.training.processes import this_process
from quorum.training.run_folder import RunFolder
from quorum.training.session import export_weights
from quorum.training.steps import TrainingJob
from tests.tiny_models import CONTEXT, save_tiny_model, tiny_model, tiny_tokenizer

IDS = torch.arange(5, 30)[None]
EXPERTS = {
    "qwen3_moe": {"num_experts": 4, "num_experts_per_tok": 2, "moe_intermediate_size": 16},
    "gpt_oss": {"num_local_experts": 4, "num_experts_per_tok": 2, "head_dim": 8},
}
VISION = {"hidden_size": 16, "intermediate_size": 16, "num_hidden_layers": 1, "num_attention_heads": 2}
WRAPPED = {"mistral3": "mistral", "gemma3": "gemma3_text"}


def save_start(architecture: str, folder: Path) -> Path:
    if architecture not in WRAPPED:
        return save_tiny_model(folder, architecture, **EXPERTS.get(architecture, {}))
    text = tiny_model(WRAPPED[architecture], head_dim=8).config.to_dict()
    config = AutoConfig.for_model(architecture, text_config=text, vision_config={**VISION, "head_dim": 8})
    language_model_class(config).from_config(config).save_pretrained(folder)
    tiny_tokenizer().save_pretrained(folder)
    return folder


def recipe_for(architecture: str, folder: Path, *, lora: bool = False, precision: str = "fp32") -> SsftRecipe:
    (folder / "rows.jsonl").write_text('{"problem": "What is 12 + 30?", "solution": "It is 42."}')
    fields = {
        "model": {"from": str(save_start(architecture, folder / "start"))},
        "data": [{"path": folder / "rows.jsonl"}],
        "lora": {"rank": 2} if lora else None,
        "optimizer": {"lr": 0.03},
        "run": {"max_steps": 1, "save_precision": precision},
    }
    return check_recipe(SsftRecipe, fields, "recipe")


def started(architecture: str, folder: Path, **options: Any) -> TrainingJob:
    return job(recipe_for(architecture, folder, **options), RunFolder(folder), this_process())


@pytest.mark.slow
@pytest.mark.parametrize("lora", [False, True])
@pytest.mark.parametrize("architecture", ["gpt_neo", "qwen3_moe", "gemma3", "gpt_oss"])
def test_a_dry_run_takes_the_step(architecture: str, lora: bool, tmp_path: Path) -> None:
    assert estimate(job, recipe_for(architecture, tmp_path, lora=lora), num_gpus=1).memory.activations > 0


def logits(model: Any) -> torch.Tensor:
    with torch.no_grad():
        return model.eval()(input_ids=IDS).logits.float()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("architecture", "lora", "precision"),
    [
        ("llama", False, "bf16"),
        ("qwen2", True, "bf16"),
        ("gpt_neo", True, "fp32"),
        ("qwen3_moe", False, "fp32"),
        ("qwen3_moe", True, "fp32"),
        ("mistral3", True, "fp32"),
        ("gemma3", False, "fp32"),
    ],
)
def test_an_export_gives_the_trained_logits(architecture: str, lora: bool, precision: str, tmp_path: Path) -> None:
    training = started(architecture, tmp_path, lora=lora, precision=precision)
    base = training.session.base
    assert context_length(base) == CONTEXT
    untrained = logits(base)
    for _ in range(2):
        training.take_step(training.steps[0])
    export_weights(training.session, tmp_path / "model")
    read, trained = load_model(str(tmp_path / "model"), dtype=None), logits(base)
    assert read.dtype == {"fp32": torch.float32, "bf16": torch.bfloat16}[precision]
    tolerance = 1e-4 if precision == "fp32" else 0.05
    assert float((trained - untrained).norm() / trained.norm()) > 2 * tolerance
    assert float((logits(read) - trained).norm() / trained.norm()) < tolerance


def test_an_export_that_cannot_be_loaded_is_not_kept(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    session = started("llama", tmp_path).session
    weights = session.engine.weights(torch.float32)
    weights["model.norm.base_layer.weight"] = weights.pop("model.norm.weight")
    monkeypatch.setattr(session.engine, "weights", lambda *_, **__: weights)
    with pytest.raises(QuorumError, match=r"cannot be loaded again.*no weights for model.norm.weight"):
        export_weights(session, tmp_path / "model")
    assert not (tmp_path / "model").exists()
