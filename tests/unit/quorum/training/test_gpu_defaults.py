"""Every trainer with the defaults of a GPU, on any processor. `scripts/check-versions torch` also runs these."""

from dataclasses import replace

import pytest
import torch

from quorum.config import check_recipe
from quorum.evaluator import train as evaluator
from quorum.evaluator.recipe import EvaluatorRecipe
from quorum.generator.self_sampling import train as self_sampling
from quorum.generator.self_sampling.recipe import SelfSamplingRecipe
from quorum.generator.ssft import train as ssft
from quorum.generator.ssft.recipe import SsftRecipe
from quorum.training import session
from quorum.training.engine import PlainEngine
from tests.graded_samples import write_samples
from tests.sums import sums, write_problems
from tests.tiny_models import save_tiny_model

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def gpu_defaults(monkeypatch):
    run_settings = session.run_settings

    def on_gpu(run, process):
        return run_settings(run, replace(process, device=torch.device("cuda"), precision="bf16"))

    monkeypatch.setattr(session, "run_settings", on_gpu)


@pytest.fixture
def backward_passes(monkeypatch):
    """For each one, whether it computed activations again, and the trained weights without a gradient."""
    passes, backward = [], PlainEngine.backward

    def watched(engine, loss, *, last):
        calls = []
        layer = [layer for name, layer in engine.model.named_modules() if name.endswith("q_proj")][-1]
        with layer.register_forward_hook(lambda *_: calls.append(1)):
            backward(engine, loss, last=last)
        missed = [name for name, w in engine.model.named_parameters() if w.requires_grad and w.grad is None]
        passes.append((bool(calls), missed))

    monkeypatch.setattr(PlainEngine, "backward", watched)
    return passes


@pytest.fixture
def dtypes():
    """Of what linear layers compute with a gradient."""
    seen = set()

    def note(layer, inputs, output):
        if isinstance(layer, torch.nn.Linear) and output.requires_grad and output.shape[-1:] == (layer.out_features,):
            seen.add(output.dtype)

    with torch.nn.modules.module.register_module_forward_hook(note):
        yield seen


def train_ssft(folder, fields):
    rows = write_problems(folder / "train.jsonl", sums(4))
    data = [{"path": rows, "fields": {"problem": "problem", "solution": "program"}}]
    validation = {"path": write_problems(folder / "test.jsonl", sums(1, seed=1)), "max_tokens": 4}
    ssft.train(check_recipe(SsftRecipe, {**fields, "data": data, "validation": validation}, "recipe"), folder / "run")


def train_self_sampling(folder, fields):
    data = {"path": write_problems(folder / "train.jsonl", sums(4))}
    fields = {**fields, "data": data, "batch": {"problems": 4}, "sampling": {"max_tokens": 4}}
    self_sampling.train(check_recipe(SelfSamplingRecipe, fields, "recipe"), folder / "run")


def train_evaluator(folder, fields):
    data = {"paths": [write_samples(folder / "train.jsonl", 4)]}
    validation = {"paths": [write_samples(folder / "test.jsonl", 4, start=100)]}
    fields = {**fields, "data": data, "validation": validation, "loss": {"margin": 1.0}}
    evaluator.train(check_recipe(EvaluatorRecipe, fields, "recipe"), folder / "run")


CASES = {
    "ssft": (train_ssft, {}),
    "ssft, LoRA": (train_ssft, {"lora": {"rank": 2}}),
    "self-sampling": (train_self_sampling, {}),
    "self-sampling, LoRA": (train_self_sampling, {"lora": {"rank": 2}}),
    "evaluator": (train_evaluator, {}),
    "evaluator, LoRA": (train_evaluator, {"lora": {"rank": 2}}),
    "evaluator, added layers": (train_evaluator, {"added_layers": 1}),
    "evaluator, activated LoRA": (train_evaluator, {"lora": {"rank": 2}, "activated_lora": True}),
}


@pytest.mark.parametrize(("train", "fields"), CASES.values(), ids=CASES)
def test_a_step_in_bf16_with_gradient_checkpointing(train, fields, dtypes, backward_passes, tmp_path):
    model = save_tiny_model(tmp_path / "start", "qwen2", max_position_embeddings=2048)
    train(tmp_path, {"model": {"from": str(model)}, "run": {"max_steps": 1}, **fields})
    assert dtypes == {torch.bfloat16}
    recomputes = "activated_lora" not in fields  # checkpointing would ignore its cached keys and values
    assert backward_passes[0] == (recomputes, [])
