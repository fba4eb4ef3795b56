"""Reward models of a few thousand random weights, each kind in the form in which it is published."""

import json
from pathlib import Path
from typing import Any

import torch
from safetensors.torch import load_file, save_file
from transformers import (
    AutoConfig,
    AutoModelForSequenceClassification,
    AutoModelForTokenClassification,
    PreTrainedTokenizerFast,
)

from quorum.evaluator.probe.train import train_probe
from quorum.evaluator.reward_models.scale import STEP_MARKER
from quorum.evaluator.reward_models.step_tags import BAD, GOOD, Format, tagged
from quorum.evaluator.training.graded_samples import CandidateGroup, GradedCandidate
from quorum.models.loading import load_model
from tests.tiny_models import save_tiny_model, tiny_tokenizer

KINDS = ("one label", "two labels", "token labels", "marked steps", "step tags", "rewards of tokens", "value head")


def save_tiny_reward(folder: Path, kind: str, *, seed: int = 0, chat: bool = True, **config: Any) -> Path:
    """Write a reward model's folder. `config` changes its configuration."""
    save_tiny_model(folder, "qwen2", chat=chat, seed=seed, **config)
    tokenizer = tiny_tokenizer(chat=chat)
    if kind in ("one label", "two labels", "token labels"):
        factory: Any = AutoModelForTokenClassification if kind == "token labels" else AutoModelForSequenceClassification
        shape = AutoConfig.from_pretrained(folder)
        shape.num_labels = 1 if kind == "one label" else 2
        torch.manual_seed(seed)
        factory.from_config(shape).save_pretrained(folder)
    elif kind == "step tags":
        write_verdicts(folder, tokenizer, tagged)
    elif kind == "value head":
        weights = load_file(folder / "model.safetensors")
        torch.manual_seed(seed)
        head = torch.nn.Linear(weights["model.embed_tokens.weight"].shape[1], 1).state_dict(prefix="v_head.summary.")
        save_file(weights | head, folder / "model.safetensors", metadata={"format": "pt"})
        _change_config(folder, architectures=["Qwen2ForPrmModel"])
    else:
        is_process = kind == "marked steps"
        tokenizer.add_special_tokens({"additional_special_tokens": [STEP_MARKER]})
        tokenizer.save_pretrained(folder)
        _add_head(folder, num_labels=2 if is_process else 1, num_tokens=len(tokenizer), seed=seed)
        architecture = "Qwen2ForProcessRewardModel" if is_process else "Qwen2ForRewardModel"
        _change_config(folder, architectures=[architecture], vocab_size=len(tokenizer))
    return folder


def save_tiny_probe(folder: Path, **config: Any) -> Path:
    """Train a probe of a tiny model on a few sums, and return its folder."""
    model = save_tiny_model(folder / "model", **config)
    groups = [
        CandidateGroup(str(i), f"{i} + 1?", (GradedCandidate(f"{i + 1}", True), GradedCandidate(f"{i}", False)))
        for i in range(30)
    ]
    train_probe(groups, str(model), folder / "probe", device="cpu")
    return folder / "probe"


def _change_config(folder: Path, **fields: Any) -> None:
    path = folder / "config.json"
    path.write_text(json.dumps({**json.loads(path.read_text()), **fields}))


def _add_head(folder: Path, *, num_labels: int, num_tokens: int, seed: int) -> None:
    """Replace the output layer with the head of Qwen's reward models, and make room for new tokens."""
    path = folder / "model.safetensors"
    weights = {name: tensor for name, tensor in load_file(path).items() if not name.startswith("lm_head")}
    embedding = weights["model.embed_tokens.weight"]
    random = torch.Generator().manual_seed(seed)
    width = embedding.shape[1]
    new = torch.randn(num_tokens - len(embedding), width, generator=random)
    weights["model.embed_tokens.weight"] = torch.cat([embedding, new])
    for layer, outputs in (("0", width), ("2", num_labels)):
        weights[f"score.{layer}.weight"] = torch.randn(outputs, width, generator=random)
        weights[f"score.{layer}.bias"] = torch.randn(outputs, generator=random)
    save_file(weights, path, metadata={"format": "pt"})


def write_verdicts(folder: Path, tokenizer: PreTrainedTokenizerFast, make: Format) -> None:
    """Change the output layer so that the model writes one of the verdicts after a step."""
    model = load_model(str(folder), device="cpu", dtype="fp32").model
    found = make(tokenizer, "What is 1 + 1?", ["1 + 1 = 2"], "\n")
    with torch.no_grad():
        hidden_TE = model.base_model(input_ids=torch.tensor([found.tokens])).last_hidden_state[0]
        direction_E = hidden_TE[found.places[0]] / hidden_TE[found.places[0]].norm()
        output: torch.nn.Linear = model.get_output_embeddings()
        for text in (GOOD, BAD):
            output.weight[tokenizer(text, add_special_tokens=False)["input_ids"][-1]] += 10 * direction_E
    model.save_pretrained(folder)
