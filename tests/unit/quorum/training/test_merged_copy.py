"""A merged copy predicts what the model in training does, and leaves it as it was."""

import pytest
import torch
from peft import LoraConfig, inject_adapter_in_model
from transformers import AutoModelForCausalLM, GPT2Config, Qwen2Config

from quorum.models.loading import CAN_PACK
from quorum.training.merged_copy import merged_copy

pytestmark = pytest.mark.skipif(not CAN_PACK, reason="PyTorch cannot pack weights here")

SIZES = {"vocab_size": 50, "hidden_size": 32, "num_hidden_layers": 1, "num_attention_heads": 2}
QWEN = Qwen2Config(intermediate_size=48, num_key_value_heads=2, **SIZES)


@pytest.mark.parametrize(
    ("config", "lora"),
    [
        (QWEN, None),
        (QWEN, {"target_modules": "all-linear"}),
        (GPT2Config(**SIZES), {"target_modules": "all-linear", "fan_in_fan_out": True}),
    ],
)
@torch.no_grad()
def test_follows_the_weights(config, lora):
    torch.manual_seed(0)
    model, ids = AutoModelForCausalLM.from_config(config), torch.arange(10)[None]
    if lora:
        inject_adapter_in_model(LoraConfig(r=4, lora_alpha=8, **lora), model)
    model.eval()
    for _ in range(2):
        for weight in model.parameters():
            weight.normal_(std=0.2)
        before = model(ids).logits
        with merged_copy(model):
            torch.testing.assert_close(model(ids).logits, before)
        assert torch.equal(model(ids).logits, before)
