"""A reward model of 7B parameters stays within 20 GiB on a GPU. Its weights are fake tensors, which are only counted.

`pytest -s` prints the figures.
"""

import json

import pytest
import torch
from transformers import AutoConfig, AutoModelForSequenceClassification

from quorum.cli import main
from quorum.evaluator.reward_models import pytorch as reward_models
from quorum.loading.by_name import load_evaluator, scoring_precision
from quorum.loading.serving import NamedModels
from quorum.models import loading
from quorum.runs.shards import ShardedFile
from quorum.training.fake_engine import FakeEngine
from quorum.training.fake_tensors import FakeTensor, TensorCounter
from tests.stand_in import stand_in
from tests.tiny_models import tiny_tokenizer

pytestmark = pytest.mark.slow

GIB = 2**30
QWEN_7B = {
    "hidden_size": 3584,
    "intermediate_size": 18944,
    "num_hidden_layers": 28,
    "num_attention_heads": 28,
    "num_key_value_heads": 4,
    "vocab_size": 152064,
    "max_position_embeddings": 32768,
}


@pytest.fixture
def reward_model(tmp_path, monkeypatch):
    """The folder of a model that is stored in fp32, on a machine that claims to have a GPU."""
    fields = {"architectures": ["Qwen2ForSequenceClassification"], "num_labels": 1, "pad_token_id": 0, **QWEN_7B}
    AutoConfig.for_model("qwen2", dtype="float32", **fields).save_pretrained(tmp_path / "model")
    tiny_tokenizer(chat=True).save_pretrained(tmp_path / "model")
    (tmp_path / "model" / "model.safetensors").touch()
    monkeypatch.setattr(torch.cuda, "is_available", lambda: True)
    monkeypatch.setattr(loading, "_device", lambda name: torch.device("cpu"))
    monkeypatch.setattr(loading, "available_bytes", lambda: 24 * GIB)
    monkeypatch.setattr(loading, "CAN_PACK", False)
    monkeypatch.setattr("transformers.masking_utils.is_tracing", lambda *_: False)  # else fake tensors get a dense mask
    return str(tmp_path / "model")


@pytest.fixture
def weights(monkeypatch):
    """The tensors of all models that are loaded."""
    loaded = []

    def read_weights(factory, name, *, dtype):
        with torch.device("meta"):
            model = AutoModelForSequenceClassification.from_config(AutoConfig.from_pretrained(name), dtype=dtype)
        FakeEngine(model, None, num_ranks=1)
        model.to = lambda device: model
        model.score.float = lambda: model.score.register_forward_pre_hook(to_weights) and model.score
        model.register_forward_hook(with_values)
        loaded.extend(model.parameters())
        return model

    def to_weights(layer, inputs):
        layer.forward = lambda hidden: hidden @ layer.weight.float().T

    def with_values(model, inputs, output):
        assert isinstance(output.logits, FakeTensor)
        output.logits = torch.zeros(output.logits.shape)

    monkeypatch.setattr(loading, "read_weights", read_weights)
    return loaded


def gib(tensors):
    return sum(tensor.nbytes for tensor in tensors) / GIB


def test_scoring_the_longest_solution_and_a_full_batch(reward_model, weights, monkeypatch):
    monkeypatch.setattr(reward_models, "TOKENS_PER_BATCH_CPU", reward_models.TOKENS_PER_BATCH_GPU)
    scores = reward_models.RewardModel._scores.__wrapped__  # our fake tensors do not work in inference mode
    monkeypatch.setattr(reward_models.RewardModel, "_scores", torch.no_grad()(scores))
    evaluator = load_evaluator(reward_model)
    for solutions in ([" 1" * 32_000], [" 1" * (2000 - number) for number in range(8)]):
        with TensorCounter(ignored=weights) as counter:
            assert None not in evaluator.score("What is 1 + 1?", solutions)
        print(f"{len(solutions)} solutions: {gib(weights):.1f} GiB of weights, {counter.peak / GIB:.1f} GiB more")
        assert 13 < gib(weights) + counter.peak / GIB <= 20


@pytest.mark.parametrize("route", ["score", "score --precision bf16", "solve", "serve"])
def test_each_route_loads_one_copy_in_bf16(route, reward_model, weights, tmp_path, monkeypatch):
    monkeypatch.setattr(reward_models.RewardModel, "_scores", lambda _, rows: [0.5] * len(rows))
    samples = tmp_path / "samples.jsonl"
    samples.write_text(json.dumps({"id": "a", "sample": 0, "problem": "1 + 1?", "generation": "2"}) + "\n")
    if route == "serve":
        with stand_in() as url:
            NamedModels(url, reward_model)()
    elif route == "solve":
        with stand_in() as url:
            assert main(["solve", "What is 1 + 1?", "--generator", url, "--n", "2", "--evaluator", reward_model]) == 0
    else:
        assert main([*route.split(), str(samples), "--evaluator", reward_model, "-o", f"{samples}.jsonl"]) == 0
    assert 13 < gib(weights) < 14


def test_a_file_that_was_begun_in_fp32_is_finished_in_fp32(reward_model, tmp_path):
    output = tmp_path / "scored.jsonl"
    assert scoring_precision(reward_model, None, device=None, output=output) == "bf16"
    with ShardedFile(output, {"precision": "fp32"}):
        assert scoring_precision(reward_model, None, device=None, output=output) == "fp32"
