"""Stages that the first release made are found again, although recipes have more settings."""

from typing import Any

import pytest
from pydantic import Field

from quorum.config import Section, check_recipe
from quorum.pipelines.model_stages import samples_stage
from quorum.pipelines.sections import SamplesSection
from quorum.pipelines.self_training.plan import base_round, next_round
from quorum.pipelines.self_training.recipe import SelfTrainingRecipe
from quorum.pipelines.sequential.plan import sequential_stages
from quorum.pipelines.sequential.recipe import SequentialRecipe
from quorum.pipelines.stages import ALWAYS_HASHED, Stage, stage_hash, stage_settings

RUN = {"max_steps": 5}
SAMPLES = {"problems": "problems.jsonl"}
SSFT: dict[str, Any] = {
    "model": {"architecture": "llama"},
    "tokenizer": {"vocab_size": 480},
    "data": [{"path": "train.jsonl"}],
    "validation": {"path": "validation.jsonl"},
    "run": RUN,
    "lora": {},
}
SEQUENTIAL = {
    "generator": SSFT,
    "samples": SAMPLES,
    "validation_samples": SAMPLES,
    "evaluator": {"data": {}, "loss": {"margin": 1.0}, "validation": {}, "run": RUN},
    "test": SAMPLES,
}
SELF_TRAINING = {
    "supervised": SSFT,
    "problems": "problems.jsonl",
    "training": {"prompt": "solution", "run": RUN},
    "test": SAMPLES,
    "trials": {},
    "back_translation": {"writer": "writer"},
    "hint": "{problem} {answer}",
    "keep": {"weight_temperature": 1.0},
}
# The folders of commit a973758 for these recipes
RELEASED_HASHES = """
generator 813684ed0e17
samples 60e497dbb4e0
validation-samples 5aa5fbe26ecd
evaluator 5aebae783c51
sequence 68104a58a484
test-sequence dc735284a6dd
control e0959053a327
base 6397bb46b767
test-0 1f785b16c114
round-1-samples 3c7751fd7a85
round-1-samples-1 548f1dc1b063
round-1-samples-1-graded 40199fc9641a
round-1-hinted 3733e8fb7678
round-1-questions 5a15aea44c98
round-1-written 8a75476b07f8
round-1-kept 0ad17e087a84
round-1-weighted d79d8e20a9fd
round-1-model aa197452f5c8
"""


def stages() -> list[Stage]:
    training = check_recipe(SelfTrainingRecipe, SELF_TRAINING, "recipe")
    first = base_round(training)
    sequence = sequential_stages(check_recipe(SequentialRecipe, SEQUENTIAL, "recipe"))
    return [*sequence, *first.stages, *next_round(training, [first]).stages]


def test_released_stages_keep_their_folders() -> None:
    names = {stage.name: stage_hash(stage, {name: name for name in stage.inputs}) for stage in stages()}
    expected = dict(line.split() for line in RELEASED_HASHES.split("\n") if line)
    assert {name: names[name] for name in expected} == expected


def test_a_later_setting_counts_only_if_it_is_used(monkeypatch: pytest.MonkeyPatch) -> None:
    class Part(Section):
        size: int = 3

    class Whole(Section):
        old: int = Field(default=1, alias="from")
        later: str = "usual"
        parts: tuple[Part, ...] = (Part(),)

    monkeypatch.setitem(ALWAYS_HASHED, "Whole", "old parts")
    assert stage_settings(Whole()) == {"from": 1, "parts": ({},)}
    assert stage_settings(Whole(later="other", parts=(Part(size=4),))) == {
        "from": 1,
        "later": "other",
        "parts": ({"size": 4},),
    }


def test_a_stage_changes_with_each_of_its_settings() -> None:
    section = check_recipe(SamplesSection, SAMPLES, "samples")
    hashes = {
        stage_hash(samples_stage("samples", section.model_copy(update=change), "model"), {})
        for change in ({}, {"solutions": "programs"}, {"temperature": 0.9}, {"seed": 1})
    }
    assert len(hashes) == 4
