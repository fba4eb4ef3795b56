"""The recipe of `quorum train evaluator FILE --model MODEL`, which has no recipe file."""

import os
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import torch
import yaml  # type: ignore[import-untyped]  # ships no types

from quorum.config import load_recipe
from quorum.evaluator.recipe import EvaluatorRecipe
from quorum.models.loading import load_tokenizer
from quorum.models.model_folder import read_card
from quorum.models.pytorch.token_trees import num_parameters
from quorum.training.disk import GIB
from quorum.training.fake_engine import meta_model
from quorum.training.models import model_source
from quorum.training.run_folder import RunFolder

COMMON = {
    "loss": {"cross_entropy": 1.0},
    "validation": {"every": None},  # choosing among checkpoints would make the held-out gain look larger
    "batch": {"tokens": 2048},
    "length": {"skip_too_long": True},
}
# arXiv:2310.10047, sections 3.2 and 4.3. The paper names no learning rate; this is the usual one for fine-tuning.
PAPER = {
    **COMMON,
    "optimizer": {"lr": 1e-5, "schedule": "linear", "warmup_steps": 20},
    "run": {"epochs": 1, "checkpoint_every": 100},
}
ADAPTERS = {**PAPER, "lora": {}, "optimizer.lr": 1e-4}
# Chosen on models of 3 million parameters, which learn little from the verdict alone
ADDED_LAYERS = {
    **COMMON,
    "added_layers": 2,
    "warmup": {"epochs": 4, "lr": 0.004},
    "optimizer": {"algorithm": "muon", "lr": 0.001, "schedule": "linear", "warmup_steps": 20, "weight_decay": 0.02},
    "run": {"epochs": 2, "checkpoint_every": 100},
}
STATE_SHARE = 0.7  # of the memory, for weights, gradients and optimizer; activations need the rest


def default_recipe(
    files: Sequence[Path],
    model: str,
    overrides: Sequence[str] = (),
    *,
    folder: Path | None = None,
    num_gpus: int = 1,
    gpu_gib: float | None = None,
) -> EvaluatorRecipe:
    """The paper's training, with LoRA if all weights do not fit.

    Added layers and the warm-up are used if an override asks for either, or if Quorum trained the model from scratch.

    Args:
        folder: of a run to resume, which keeps the settings that it began with.
        gpu_gib: memory of one GPU; that of this machine if None.

    Raises:
        InputError: an override or the model is invalid.
    """

    def recipe_with(defaults: Mapping[str, Any], path: Path | None = None) -> EvaluatorRecipe:
        fields = {**defaults, "model.from": model, "data.paths": list(map(str, files))}
        own = [f"{name}={yaml.safe_dump(value)}" for name, value in fields.items()]
        return load_recipe(EvaluatorRecipe, path, [*own, *overrides])

    run = None if folder is None else RunFolder(folder)
    if run is not None and run.recipe.exists() and (run.checkpoints.exists() or run.model.exists()):
        return recipe_with({}, run.recipe)
    plain = recipe_with(PAPER)
    if plain.lora is not None:
        return recipe_with(ADAPTERS)
    wants_layers = plain.added_layers or plain.warmup is not None or _is_from_scratch(model)
    if wants_layers and (layered := recipe_with(ADDED_LAYERS)).added_layers:
        return layered
    if _all_weights_fit(plain, num_gpus=num_gpus, gpu_gib=gpu_gib):
        return plain
    adapted = recipe_with(ADAPTERS)
    return plain if adapted.lora is None else adapted  # an override may remove the adapters


def _is_from_scratch(model: str) -> bool:
    """Whether Quorum trained the model from new weights, in the architecture that added layers were made for."""
    card = read_card(Path(model_source(model)))
    return card is not None and (card.recipe or {}).get("model", {}).get("architecture") == "llama"


def _all_weights_fit(recipe: EvaluatorRecipe, *, num_gpus: int, gpu_gib: float | None) -> bool:
    """A weight takes 16 bytes with its gradient and AdamW's moments. Several GPUs share 12 of them."""
    tokenizer = load_tokenizer(model_source(recipe.model.from_ or ""))
    num_weights = num_parameters(meta_model(recipe.model, tokenizer, dtype=torch.float32))
    if gpu_gib is not None:
        memory = gpu_gib * GIB
    elif torch.cuda.is_available():
        memory = torch.cuda.get_device_properties(0).total_memory
    else:
        memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / num_gpus
    return num_weights * (4 + 12 / num_gpus) <= STATE_SHARE * memory
