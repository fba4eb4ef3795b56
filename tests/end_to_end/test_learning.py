"""SSFT and both evaluator losses learn, with the settings of `words-sequential-cpu` on its shortest problems."""

from pathlib import Path

import pytest

from quorum.config import load_recipe
from quorum.models.model_folder import read_card
from quorum.pipelines.sequential.plan import sequential_stages
from quorum.pipelines.sequential.recipe import SequentialRecipe
from quorum.pipelines.stages import run_stages, stages_for
from quorum.problems import read_problems
from quorum.problems.named import with_problem_files
from tests.end_to_end.test_paper_recipes import BASE, pytestmark  # noqa: F401
from tests.forks import ROOT
from tests.public_sets import public_sets  # noqa: F401

RECIPE = ROOT / "recipes" / "words-sequential-cpu.yaml"
SMALLER = [
    f"generator.model.from={BASE}",
    "generator.data.0.path=train.jsonl",
    "generator.validation={path: validation.jsonl, max_tokens: 16}",
    "samples={problems: train.jsonl, num_samples: 6, temperature: 1.0, max_tokens: 12}",
    "validation_samples={problems: validation.jsonl, num_samples: 8, temperature: 1.0, max_tokens: 12}",
    "evaluator.data.max_candidates=3",
    *(
        f"{name}.{setting}"
        for name in ("generator", "evaluator")
        for setting in ("batch.tokens=256", "run={epochs: 1}")
    ),
]


def figures(name, *settings):
    stages = sequential_stages(load_recipe(SequentialRecipe, RECIPE, [*SMALLER, *settings]))
    done = run_stages(stages_for(stage for stage in stages if stage.name == name), Path("stages"), say=print)
    return read_card(done[name].output).figures


@pytest.fixture(scope="module", autouse=True)
def shortest_problems(public_sets):  # noqa: F811
    whole = with_problem_files(load_recipe(SequentialRecipe, RECIPE))
    for name, section, number in (("train", whole.samples, 200), ("validation", whole.validation_samples, 80)):
        rows = (
            row for row in read_problems([section.problems]) if row.id.startswith("asdiv") and "\n" not in row.program
        )
        shortest = sorted(rows, key=lambda row: len(row.problem))[:number]
        Path(f"{name}.jsonl").write_text("".join(row.to_json() + "\n" for row in shortest))


def test_ssft_learns():
    assert figures("generator")["validation_accuracy"] > 0.4  # the right numbers with a random operation give 0.25


@pytest.mark.parametrize("loss", ["margin", "cross_entropy"])
def test_the_evaluator_learns(loss):
    assert figures("evaluator", f"evaluator.loss={{{loss}: 1.0}}")["validation_auroc_within"] > 0.62  # untrained: 0.57
