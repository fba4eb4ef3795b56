"""Every file in recipes/ is one that its trainer reads."""

import importlib
import re
from pathlib import Path

import pytest

from quorum.commands.train import TRAINERS
from quorum.config import load_recipe
from quorum.errors import InputError
from quorum.pipelines.self_training.recipe import SelfTrainingRecipe

ROOT = Path(__file__).parents[2]
RECIPES = sorted((ROOT / "recipes").glob("*.yaml"))


@pytest.mark.parametrize("path", RECIPES, ids=lambda path: path.name)
def test_a_trainer_reads_it(path: Path) -> None:
    refusals = []
    for module, name, _ in TRAINERS.values():
        try:
            load_recipe(getattr(importlib.import_module(f"{module}.recipe"), name), path)
        except InputError as error:
            refusals.append(str(error))
    assert len(refusals) == len(TRAINERS) - 1, "\n".join(refusals)


def test_the_comparisons_of_the_paper_are_changes_to_a_recipe() -> None:
    recipe = ROOT / "recipes" / "self-training.yaml"
    lines = re.findall(r"^# .*  (--set .*)$", recipe.read_text(), re.MULTILINE)
    assert len(lines) == 5
    for line in lines:
        changes = [word for word in line.split() if word != "--set"]
        assert load_recipe(SelfTrainingRecipe, recipe, changes).rounds <= 3
