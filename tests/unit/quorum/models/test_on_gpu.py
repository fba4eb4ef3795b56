"""What the manual says about sampling and scoring on a GPU, checked on a real one: `pytest -m gpu`."""

from dataclasses import replace

import pytest
import torch
from transformers import AutoConfig, AutoModelForSequenceClassification

from quorum.evaluator.reward_models.pytorch import RewardModel
from quorum.models.loading import LoadedModel, load_model
from quorum.models.transformers_engine import TransformersEngine
from tests.tiny_models import save_tiny_model, tiny_tokenizer
from tests.unit.quorum.models.test_transformers_engine import PARAMS, REQUESTS, by_key
from tests.unit.quorum.test_inference_memory import GIB, QWEN_7B

pytestmark = [
    pytest.mark.slow,
    pytest.mark.gpu,
    pytest.mark.skipif(not torch.cuda.is_available(), reason="needs a GPU"),
]


def test_a_gpu_draws_the_samples_of_a_cpu(tmp_path):
    folder, params = str(save_tiny_model(tmp_path)), replace(PARAMS, top_p=0.9, presence_penalty=0.5)
    assert load_model(folder).model.dtype == torch.bfloat16
    on_cpu, on_gpu = (
        by_key(TransformersEngine(load_model(folder, device=device, dtype="fp32")).sample(REQUESTS, params))
        for device in ("cpu", "cuda")
    )
    assert sum(on_cpu[key] == on_gpu[key] for key in on_cpu) >= len(on_cpu) - 1  # rounding may change a token


def test_a_7b_reward_model_fits_into_20_gib():
    config = AutoConfig.for_model("qwen2", num_labels=1, pad_token_id=0, use_cache=False, **QWEN_7B)
    torch.cuda.reset_peak_memory_stats()
    with torch.device("cuda"):
        model = AutoModelForSequenceClassification.from_config(config, dtype=torch.bfloat16).eval()
    evaluator = RewardModel(LoadedModel(model, tiny_tokenizer(chat=True), None, "7B", model.device))
    assert None not in evaluator.score("What is 1 + 1?", [" 1" * 32_000, *(" 1" * (2000 - n) for n in range(8))])
    assert torch.cuda.max_memory_allocated() <= 20 * GIB
