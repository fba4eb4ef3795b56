"""Trainings at the sizes that people use, with made-up texts, and the most memory that each may take on one GPU."""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from transformers import AutoConfig

import quorum.evaluator.train
import quorum.generator.ssft.train
from quorum.config import check_recipe
from quorum.evaluator.recipe import EvaluatorRecipe
from quorum.generator.ssft.recipe import SsftRecipe
from quorum.models.loading import load_tokenizer
from quorum.training.models import train_bpe

WORD = " so"
ZERO_3 = {"deepspeed": {"zero_optimization": {"stage": 3}}}
# Qwen2.5: hidden size, feed-forward size, layers, heads, key-value heads, vocabulary, tied embeddings
SHAPES = {
    "0.5B": (896, 4864, 24, 14, 2, 151_936, True),
    "1.5B": (1536, 8960, 28, 12, 2, 151_936, True),
    "7B": (3584, 18_944, 28, 28, 4, 152_064, False),
    "32B": (5120, 27_648, 64, 40, 8, 152_064, False),
}


def write_shape(size: str, folder: Path, **changes: Any) -> Path:
    """A folder with the configuration of Qwen2.5 and a small tokenizer, but no weights: enough for a dry run."""
    names = "hidden_size intermediate_size num_hidden_layers num_attention_heads num_key_value_heads vocab_size"
    fields = dict(zip([*names.split(), "tie_word_embeddings"], SHAPES[size], strict=True))
    AutoConfig.for_model("qwen2", **{"max_position_embeddings": 32_768, **fields, **changes}).save_pretrained(folder)
    train_bpe([WORD * 10] * 100, 400).save_pretrained(folder)
    return folder


@dataclass(frozen=True)
class SizedJob:
    """A training with default settings, except for those that it names.

    Attributes:
        num_tokens: of the longest solution. The others have down to half as many.
        loss: of an evaluator, which gets 64 solutions per problem; None for a generator.
    """

    title: str
    size: str
    num_gpus: int
    limit_gib: float
    num_tokens: int
    settings: Mapping[str, Any] = field(default_factory=dict)
    loss: Mapping[str, Any] | None = None

    @property
    def trainer(self) -> Any:
        return quorum.generator.ssft.train if self.loss is None else quorum.evaluator.train

    def recipe(self, model: str, folder: Path) -> SsftRecipe | EvaluatorRecipe:
        """Write the data into a folder, and return the recipe of two steps."""
        path = folder / "samples.jsonl"
        per_word = len(load_tokenizer(model)(WORD * 100, add_special_tokens=False)["input_ids"]) / 100
        num_samples = 64 if self.loss else max(2, 16_384 * self.num_gpus // self.num_tokens // 2)
        rows = [
            {
                "id": str(problem),
                "sample": sample,
                "problem": f"What is {problem} + 1?",
                "generation": f"{sample}{WORD * int(self.num_tokens * (1 - sample / num_samples / 2) / per_word)}",
                "symbolic_correct": sample % 2 == 0,
            }
            for problem in range(2 if self.loss else 4)
            for sample in range(num_samples)
        ]
        path.write_text("".join(json.dumps(row) + "\n" for row in rows))
        fields = {"model": {"from": model}, **self.settings, "run": {"max_steps": 2, **self.settings.get("run", {})}}
        if self.loss is None:
            return check_recipe(SsftRecipe, {**fields, "data": [{"path": path}]}, self.title)
        return check_recipe(EvaluatorRecipe, {**fields, "data": {"paths": [path]}, "loss": self.loss}, self.title)


LORA: dict[str, Any] = {"lora": {}}
ALL_LOSSES = {"margin": 1, "cross_entropy": 1, "listwise": 1, "sequence_contrastive": 1, "mle": 1, "mle_on": "samples"}
JOBS = (
    SizedJob("0.5B generator, the first example", "0.5B", 1, 14, 250),
    SizedJob("7B generator, LoRA, 2k tokens", "7B", 1, 20, 2020, LORA),
    SizedJob("7B evaluator, LoRA, 2k tokens", "7B", 1, 20, 2000, LORA, {"cross_entropy": 1}),
    SizedJob("7B evaluator, 64 x 1k tokens, ZeRO-3", "7B", 8, 40, 1333, {"run": ZERO_3}, ALL_LOSSES),
    SizedJob("7B generator, 32k tokens, ZeRO-3", "7B", 8, 60, 32_700, {"run": ZERO_3, "batch": {"tokens": 262_144}}),
    SizedJob("32B generator, LoRA, 2k tokens, ZeRO-3", "32B", 8, 40, 2020, {**LORA, "run": ZERO_3}),
)
