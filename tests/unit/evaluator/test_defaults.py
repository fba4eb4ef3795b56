"""`quorum train evaluator FILE --model MODEL` chooses its own settings."""

from pathlib import Path

import pytest

from lab.benchmarks.training_jobs import write_shape
from quorum.config import write_recipe
from quorum.errors import InputError
from quorum.evaluator.defaults import default_recipe
from quorum.evaluator.training.added_layers import add_layers
from quorum.models.model_folder import ModelCard
from tests.tiny_models import save_tiny_model, tiny_model

FILES = [Path("samples.jsonl")]


@pytest.fixture(scope="module")
def model(tmp_path_factory):
    """Qwen2.5-1.5B, without weights."""
    return str(write_shape("1.5B", tmp_path_factory.mktemp("model")))


@pytest.mark.parametrize(
    ("gpu_gib", "num_gpus", "overrides", "has_adapters"),
    [
        (80, 1, [], False),
        (24, 1, [], True),
        (24, 4, [], False),
        (24, 1, ["lora=null"], False),
        (80, 1, ["lora={}"], True),
    ],
)
def test_a_pretrained_model_trains_as_in_the_paper(model, gpu_gib, num_gpus, overrides, has_adapters):
    recipe = default_recipe(FILES, model, overrides, gpu_gib=gpu_gib, num_gpus=num_gpus)
    assert (recipe.added_layers, recipe.warmup, recipe.optimizer.algorithm) == (0, None, "adamw")
    assert (recipe.lora is not None, recipe.optimizer.lr) == (has_adapters, 1e-4 if has_adapters else 1e-5)


def test_added_layers_come_with_their_settings(model, tmp_path):
    card = ModelCard(kind="generator", recipe={"model": {"architecture": "llama"}})
    from_scratch = str(save_tiny_model(tmp_path, card=card))
    for recipe in (default_recipe(FILES, model, ["added_layers=2"]), default_recipe(FILES, from_scratch)):
        assert (recipe.added_layers, recipe.warmup.epochs, recipe.optimizer.algorithm) == (2, 4, "muon")
    assert default_recipe(FILES, from_scratch, ["added_layers=0"]).optimizer.algorithm == "adamw"


def test_a_run_keeps_the_settings_that_it_began_with(model, tmp_path):
    begun = default_recipe(FILES, model, ["added_layers=2"])
    write_recipe(begun, tmp_path / "recipe.yaml")
    assert default_recipe(FILES, model, folder=tmp_path).added_layers == 0
    (tmp_path / "checkpoints").mkdir()
    assert default_recipe(FILES, model, folder=tmp_path) == begun


@pytest.mark.parametrize("architecture", ["phi", "olmo", "lfm2", "mistral", "gemma3_text", "phi3"])
def test_added_layers_refuse_what_they_cannot_initialize(architecture):
    with pytest.raises(InputError, match=f"{architecture} models are not supported"):
        add_layers(tiny_model(architecture), 2, labels=(5, 6), seed=0)


def test_a_run_that_began_without_the_initialization_resumes():
    model = tiny_model("mistral")
    add_layers(model, 2, labels=(5, 6), seed=0, resumes=True)
    assert len(model.base_model.layers) == 4
