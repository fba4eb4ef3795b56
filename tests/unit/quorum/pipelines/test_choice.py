"""A sequence goes on from the better of SSFT and self-sampling."""

import json
from pathlib import Path

import pytest

from quorum.config import load_recipe
from quorum.pipelines.sequential.choice import choice_reason, choice_stage, choosing_samples
from quorum.pipelines.sequential.comparison import stage_table
from quorum.pipelines.sequential.plan import sequential_stages
from quorum.pipelines.sequential.recipe import SequentialRecipe

RECIPE = Path(__file__).parents[4] / "recipes" / "words-full-cpu.yaml"


def samples(path: Path, num_correct: int) -> str:
    """A drawn and a greedy sample of ten problems."""
    rows = (
        {"id": f"p{i}", "sample": sample, "problem": f"Problem {i}?", "expected_answer": "1"}
        | {"generation": f"#### {int(i < num_correct)}", "temperature": temperature}
        for i in range(10)
        for sample, temperature in enumerate((0.6, 0.0))
    )
    path.write_text("".join(json.dumps(row) + "\n" for row in rows))
    return str(path)


@pytest.mark.parametrize(
    ("num_correct", "chosen", "reason"),
    [
        ((6, 4), "generator", "from SSFT. Accuracy on validation problems: SSFT 60.0%, self-sampling 40.0%."),
        ((4, 6), "self-sampling", "from self-sampling. Accuracy on validation problems: SSFT 40.0%, self"),
        ((5, 5), "self-sampling", "from self-sampling."),
        ((), "generator", "no validation problems"),
    ],
)
def test_the_better_model_goes_on(num_correct: tuple[int, ...], chosen: str, reason: str, tmp_path: Path) -> None:
    settings = {}
    for number, name in enumerate(("generator", "self-sampling")):
        (tmp_path / name).mkdir()
        (tmp_path / name / "config.json").write_text(name)
        settings[name] = str(tmp_path / name)
        if num_correct:
            settings[f"{name}-samples"] = samples(tmp_path / f"{name}.jsonl", num_correct[number])
    first, *_ = sequential_stages(load_recipe(SequentialRecipe, RECIPE))
    choice_stage(None, generator=first, self_sampled=first).work(settings, tmp_path)
    assert (tmp_path / "model" / "config.json").read_text() == chosen
    assert reason in choice_reason(tmp_path / "model")


def test_every_later_stage_starts_from_the_choice() -> None:
    stages = {stage.name: stage for stage in sequential_stages(load_recipe(SequentialRecipe, RECIPE))}
    starts = [stages[name].inputs["model.from"] for name in ("evaluator", "control")]
    starts += [stages[name].inputs["model"] for name in ("samples", "validation-samples")]
    assert all(start is stages["choice"] for start in starts)
    assert stages["found"].inputs["model"] is stages["test-self-sampling"].inputs["model"] is stages["self-sampling"]


@pytest.mark.parametrize(
    ("changes", "problems"),
    [
        (["generator.validation.path=a.jsonl", "self_sampling.evaluation.path=b.jsonl"], "a.jsonl"),
        (["generator.validation=null", "self_sampling.evaluation.path=b.jsonl"], "b.jsonl"),
        (["generator.validation=null"], "words:validation"),
        (["generator.validation=null", "validation_samples=null", "evaluator.validation=null"], None),
    ],
)
def test_only_validation_problems_choose(changes: list[str], problems: str | None) -> None:
    section = choosing_samples(load_recipe(SequentialRecipe, RECIPE, changes))
    assert (section and str(section.problems)) == problems


def test_the_control_is_compared_with_the_model_that_it_starts_from(tmp_path: Path) -> None:
    files = {name: samples(tmp_path / f"{name}.jsonl", 5) for name in ("generator", "self-sampling", "control")}
    for skips, start in ((True, "SSFT"), (False, "self-sampling")):
        assert f"{start}, greedy" in str(stage_table(files, skips_self_sampling=skips)).splitlines()[-1]
