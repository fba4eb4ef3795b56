"""Writing trained weights as a Hugging Face model folder. All of it happens on the CPU."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import torch
from torch import Tensor
from torch.nn import functional
from transformers import PreTrainedModel, PreTrainedTokenizerBase

from quorum.errors import InputError, QuorumError
from quorum.models.loading import load_tokenizer
from quorum.terminal import say
from quorum.training.models import add_adapters, base_model, load_model
from quorum.training.settings import TrainingRecipe

PROBE, PROBE_TOKENS = "Problem: Ann has 3 pens and buys 4 more. How many pens does she have now?", 16
TOLERANCE, ROUNDED_TOLERANCE = 0.01, 0.15  # of the mean log-probability


def save_model(
    model: PreTrainedModel,
    weights: dict[str, Tensor],
    tokenizer: PreTrainedTokenizerBase,
    folder: Path,
    *,
    dtype: torch.dtype,
) -> None:
    """Write the model's configuration, the given weights, which have the type `dtype`, and the tokenizer."""
    model.save_pretrained(folder, state_dict=weights)
    config: Any = model.config
    for part in (config, *(getattr(config, name, None) for name in config.sub_configs)):
        if part is not None:
            part.dtype = dtype  # save_pretrained wrote the dtype of the weights in training
    config.save_pretrained(folder)
    tokenizer.save_pretrained(folder)
    _add_end_token(folder, tokenizer.eos_token_id)
    _add_version_4_names(folder)


def _add_end_token(folder: Path, token: int | None) -> None:
    """Training ends each text with the tokenizer's end token, which the base model's settings may not list."""
    if token is not None:
        with _edited(folder / "generation_config.json") as settings:
            known = settings.get("eos_token_id")
            known = [known] if isinstance(known, int) else known or []
            if token not in known:
                settings["eos_token_id"] = [token, *known]


def _add_version_4_names(folder: Path) -> None:
    """Without these, transformers 4 cannot load the tokenizer, and silently takes its default for `rope_theta`."""
    with _edited(folder / "config.json") as config:
        for part in filter(None, (config, config.get("text_config"))):
            part.update(_version_4_rope(part))
    with _edited(folder / "tokenizer_config.json") as config:
        if config.get("tokenizer_class") == "TokenizersBackend":
            config["tokenizer_class"] = "PreTrainedTokenizerFast"
        if isinstance(config.get("extra_special_tokens"), list):
            config["additional_special_tokens"] = config.pop("extra_special_tokens")


def _version_4_rope(config: dict[str, Any]) -> dict[str, Any]:
    rope, names = config.get("rope_parameters") or {}, {}
    if local := rope.get("sliding_attention"):  # Gemma 3 has settings for each kind of layer
        names["rope_local_base_freq"] = local.get("rope_theta")
    rope = dict(rope.get("full_attention") or rope)
    is_neox = config.get("model_type") == "gpt_neox"
    for name, in_neox in (("rope_theta", "rotary_emb_base"), ("partial_rotary_factor", "rotary_pct")):
        if name in rope:
            names[in_neox if is_neox else name] = rope.pop(name)
    return names if rope.get("rope_type", "default") == "default" else {**names, "rope_scaling": rope}


@contextmanager
def _edited(path: Path) -> Iterator[dict[str, Any]]:
    settings = json.loads(path.read_bytes()) if path.exists() else {}
    yield settings
    path.write_text(json.dumps(settings, indent=2, sort_keys=True) + "\n", encoding="utf-8")


def save_merged(
    recipe: TrainingRecipe,
    adapters: dict[str, Tensor],
    tokenizer: PreTrainedTokenizerBase,
    folder: Path,
    *,
    dtype: torch.dtype,
) -> None:
    """Write the model that a recipe starts from, with trained adapters merged into it.

    PEFT merges in place, so it gets a new copy of the model: the one in training may be sharded, or train on.
    """
    assert recipe.lora is not None
    section = recipe.model.model_copy(update={"attention": None})
    adapted: Any = add_adapters(
        base_model(section, tokenizer, seed=recipe.seed, dtype=dtype), recipe.lora, seed=recipe.seed
    )
    with torch.no_grad():
        for name, weight in adapters.items():
            adapted.get_parameter(name).copy_(weight)
    merged = adapted.merge_and_unload(safe_merge=True)
    save_model(merged, merged.state_dict(), tokenizer, folder, dtype=dtype)


@torch.no_grad()
def probe_logprobs(model: Any, tokenizer: PreTrainedTokenizerBase) -> Tensor:
    """The log-probability of each token of a fixed text but the first."""
    tokens_T = torch.tensor(tokenizer(PROBE)["input_ids"][:PROBE_TOKENS], device=model.device)
    logits_TV = model(input_ids=tokens_T[None], use_cache=False).logits[0].float()
    return -functional.cross_entropy(logits_TV[:-1], tokens_T[1:], reduction="none").cpu()


def check_export(folder: Path, trained: Tensor | None, *, is_rounded: bool) -> None:
    """Load a model that was just written, so that no run counts as finished with one that nobody can use.

    Args:
        trained: `probe_logprobs` of the model in training.
        is_rounded: whether either model computes in bf16.

    Raises:
        QuorumError: it cannot be loaded, lacks weights, or predicts something else than the model in training.
    """
    try:
        model, tokenizer = load_model(str(folder), dtype=None), load_tokenizer(str(folder))
    except InputError as error:
        raise QuorumError(
            f"the trained model cannot be loaded again, so it was not kept: {error} The checkpoints are intact."
        ) from error
    if trained is None:
        return
    try:
        saved = probe_logprobs(model, tokenizer)
    except (RuntimeError, ValueError) as error:  # some architectures have kernels that only run on a GPU
        say(f"warning: the saved model does not run on the CPU, so it was not compared with the trained one: {error}")
        return
    limit = (ROUNDED_TOLERANCE if is_rounded else TOLERANCE) * max(1.0, -float(trained.mean()))
    if saved.shape != trained.shape or float((saved - trained).abs().mean()) > limit:
        raise QuorumError(
            "the saved model gives different predictions from the trained one, so it was not kept. The checkpoints are "
            "intact. Please report this with your recipe."
        )
