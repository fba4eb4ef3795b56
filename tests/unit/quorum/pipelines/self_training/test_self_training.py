"""Self-training: the stages of each method, early stopping, and the analysis."""

from pathlib import Path
from typing import Any

import numpy as np
import pytest

from quorum.config import check_recipe, load_recipe, resolved, write_recipe
from quorum.errors import InputError
from quorum.models.model_folder import ModelCard, write_card
from quorum.pipelines.self_training.analysis import (
    MeasuredSamples,
    best_round,
    best_trained_round,
    changes,
    changes_by_difficulty,
    correct_shares,
    gap,
    mean_tokens,
    should_stop,
)
from quorum.pipelines.self_training.plan import Round, base_round, next_round
from quorum.pipelines.self_training.recipe import (
    METHODS,
    SelfTrainingRecipe,
)
from quorum.pipelines.self_training.train import train, with_chat
from quorum.pipelines.stages import Stage
from quorum.problems.templates import PROMPTS
from quorum.reranking.grading.grade import grade_rows
from quorum.samples import Row
from tests.tiny_models import save_tiny_model

FIELDS: dict[str, Any] = {
    "model": "org/base",
    "problems": "problems.jsonl",
    "training": {"run": {"max_steps": 3}},
    "test": {"problems": "test.jsonl"},
}


def recipe(**fields: Any) -> SelfTrainingRecipe:
    return check_recipe(SelfTrainingRecipe, {**FIELDS, **fields}, "recipe.yaml")


def planned(of: SelfTrainingRecipe) -> list[Round]:
    rounds = [base_round(of)]
    while len(rounds) <= of.rounds:
        rounds.append(next_round(of, rounds))
    return rounds


def names(each: Round) -> list[str]:
    return [stage.name for stage in each.stages]


def start_of(each: Round) -> object:
    """What the round's training starts from: a stage's name, or a model's."""
    assert isinstance(each.model, Stage)
    source = each.model.inputs.get("model.from")
    return source.name if isinstance(source, Stage) else each.model.settings["model"]["from"]


@pytest.mark.parametrize("method", METHODS)
def test_every_method_can_be_planned(method: str, tmp_path: Path) -> None:
    fields = {"teacher": "org/teacher"} if method == "distillation" else {}
    of = recipe(method=method, **fields)
    rounds = planned(of)
    assert len({name for each in rounds for name in names(each)}) == sum(len(each.stages) for each in rounds)
    last = rounds[-1]
    assert start_of(last) == ("org/base" if of.start == "base" or of.rounds == 1 else f"round-{of.rounds - 1}-model")
    write_recipe(of, tmp_path / "written.yaml")
    assert load_recipe(SelfTrainingRecipe, tmp_path / "written.yaml") == of


def test_rest_em_samples_from_the_last_round_and_trains_the_base_model() -> None:
    _, first, second, _ = planned(recipe(method="rest-em"))
    assert names(second) == ["round-2-samples", "round-2-kept", "round-2-model", "test-2"]
    assert second.stages[0].inputs["model"] is first.model
    assert start_of(second) == "org/base"
    assert second.stages[0].settings["sampling"]["top_k"] == 40


def test_rest_samples_once_for_several_rounds() -> None:
    rounds = planned(recipe(method="rest"))
    assert [names(each)[0] for each in rounds[1:]] == ["round-1-samples", "round-2-kept", "round-3-kept"]
    assert rounds[3].samples is rounds[1].samples
    assert [start_of(each) for each in rounds[1:]] == ["org/base", "round-1-model", "round-2-model"]


def test_rounds_without_new_samples_reuse_hinted_ones() -> None:
    fields = {"start": "previous", "sample_every": 2, "problems_per_round": 5, "hint": "{problem} {answer}"}
    rounds = planned(recipe(rounds=3, **fields))
    drawn = [[stage for stage in each.stages if stage.output == "samples.jsonl"] for each in rounds[1:]]
    assert [[stage.name for stage in stages[:-1]] for stages in drawn] == [
        ["round-1-samples", "round-1-hinted"],
        [],
        ["round-3-samples", "round-3-hinted"],
    ]
    assert rounds[2].hinted is rounds[1].hinted
    assert drawn[2][0].settings["round"] == 2  # the second five problems


def test_examples_are_only_for_untrained_models() -> None:
    of = recipe(rounds=2, sampling={"examples": "examples.jsonl"})
    assert ["examples" in each.stages[0].inputs for each in planned(of)[1:]] == [True, False]
    with_teacher = recipe(rounds=2, teacher="org/teacher", sampling={"examples": "examples.jsonl"})
    assert ["examples" in each.stages[0].inputs for each in planned(with_teacher)[1:]] == [True, True]


def test_few_shot_prompts_are_the_same_in_samples_training_and_evaluation() -> None:
    base, first, _ = planned(recipe(rounds=2, sampling={"examples": "examples.jsonl"}))
    assert isinstance(first.model, Stage)
    assert first.model.inputs["examples"] == Path("examples.jsonl")
    assert base.evaluated["test"].inputs["examples"] == Path("examples.jsonl")
    assert "examples" not in first.evaluated["test"].inputs  # the trained model remembers them
    (_, without) = planned(
        recipe(
            rounds=1,
            sampling={"examples": "examples.jsonl"},
            training={"run": {"max_steps": 1}, "examples": None},
        )
    )
    assert isinstance(without.model, Stage)
    assert "examples" not in without.model.inputs


@pytest.mark.parametrize(
    ("fields", "prompt"),
    [
        ({}, "solution"),
        ({"training": {"chat": True}}, "boxed"),
        ({"training": {"chat": True}, "grading": "tests"}, "code"),
        ({"sampling": {"prompt": "problem"}}, "problem"),
        ({"training": {"prompt": "problem"}}, "problem"),
    ],
)
def test_models_learn_the_prompt_that_their_samples_are_drawn_with(fields: dict[str, Any], prompt: str) -> None:
    training = {**fields.pop("training", {}), "run": {"max_steps": 1}}
    (_, first) = planned(recipe(rounds=1, training=training, **fields))
    assert isinstance(first.model, Stage)
    assert first.model.settings["prompt"] in {prompt, PROMPTS[prompt]}


def test_a_model_that_was_trained_here_keeps_its_prompt(tmp_path: Path) -> None:
    save_tiny_model(tmp_path, card=ModelCard(kind="generator", prompt=PROMPTS["solution"]))
    (_, first) = planned(recipe(rounds=1, model=str(tmp_path), training={"chat": True, "run": {"max_steps": 1}}))
    assert isinstance(first.model, Stage)
    assert first.model.settings["prompt"] in {"solution", PROMPTS["solution"]}


def test_the_base_model_is_measured_with_the_prompt_of_its_samples() -> None:
    asked = {"prompt": "problem", "system": "Be brief.", "chat": False}
    base, first = planned(recipe(rounds=1, sampling=asked, test={"problems": "test.jsonl", "system": "Be kind."}))
    settings = [each.evaluated["test"].settings for each in (base, first)]
    assert [{name: each[name] for name in asked} for each in settings] == [
        {**asked, "system": "Be kind."},
        {"prompt": None, "system": "Be kind.", "chat": None},  # the trained model remembers its prompt
    ]


def test_a_chat_model_keeps_its_template(tmp_path: Path) -> None:
    model = str(save_tiny_model(tmp_path / "model", chat=True))
    of = recipe(model=model, sampling={"prompt": "problem"})
    assert with_chat(of).training.chat
    assert not with_chat(recipe(model=model, sampling={"chat": False})).training.chat
    assert not with_chat(recipe(model=model, training={"run": {"max_steps": 1}, "chat": False})).training.chat


def test_refuses_a_prompt_that_the_base_model_would_ignore(tmp_path: Path) -> None:
    save_tiny_model(tmp_path, card=ModelCard(kind="generator"))
    with pytest.raises(InputError, match=r"sampling\.system: the base model keeps the prompt"):
        train(recipe(model=str(tmp_path), sampling={"system": "Be brief."}), tmp_path / "run")


def test_rewards_are_calibrated_if_the_evaluator_is(tmp_path: Path) -> None:
    keep = {"evaluator": str(tmp_path), "thresholds": [0.5]}
    write_card(ModelCard(kind="evaluator"), tmp_path)
    (_, first) = planned(recipe(rounds=1, keep=keep))
    assert first.samples is not None
    assert "calibration" not in first.samples.settings
    write_card(ModelCard(kind="evaluator", calibration={"scores": {}}), tmp_path)
    (_, first) = planned(recipe(rounds=1, keep=keep))
    assert first.samples is not None
    assert first.samples.settings["calibration"] == {"scores": {}}


def test_a_prompt_file_counts_by_its_content(tmp_path: Path) -> None:
    (tmp_path / "prompt.txt").write_text("Q: {problem}\n")
    asked = {"prompt": str(tmp_path / "prompt.txt")}
    base, first = planned(recipe(rounds=1, sampling=asked, test={"problems": "test.jsonl", **asked}))
    assert first.stages[0].settings["sampling"]["prompt"] == "Q: {problem}"
    assert base.evaluated["test"].settings["prompt"] == "Q: {problem}"


def test_a_teacher_draws_every_sample() -> None:
    (_, first) = planned(recipe(method="distillation", teacher="org/teacher"))
    assert first.stages[0].settings["model"] == "org/teacher"
    assert start_of(first) == "org/base"


def test_trials_are_drawn_in_waves() -> None:
    trials = {"num_correct": 2, "most_samples": 10}
    (_, first) = planned(recipe(rounds=1, trials=trials, sampling={"num_samples": 4}))
    assert names(first)[:5] == [
        "round-1-samples",
        "round-1-samples-1",
        "round-1-samples-1-graded",
        "round-1-samples-2",
        "round-1-samples-2-graded",
    ]
    assert [stage.settings["num_samples"] for stage in first.stages if stage.output == "samples.jsonl"][:3] == [4, 4, 2]
    assert first.samples is first.stages[4]


def test_sampled_programs_are_always_graded() -> None:
    base, first = planned(recipe(rounds=1, grading="program", hint="{problem} {answer}"))
    assert names(base) == ["test-0", "test-0-graded"]
    assert names(first)[:5] == [
        "round-1-samples",
        "round-1-samples-graded",
        "round-1-hinted",
        "round-1-hinted-graded",
        "round-1-kept",
    ]


def test_new_problems_exclude_held_out_ones() -> None:
    fields = {"back_translation": {"writer": "org/writer"}, "grading": "program", "problems_per_round": 5}
    _, first, second = planned(recipe(rounds=2, **fields))
    assert names(second)[:6] == [
        "round-2-samples",
        "round-2-samples-graded",
        "round-2-questions",
        "round-2-written",
        "round-2-written-graded",
        "round-2-kept",
    ]
    questions, written = second.stages[2], second.stages[3]
    assert questions.settings["known"] == ["input:problems", "input:apart-0"]
    assert questions.inputs["apart-0"] == Path("test.jsonl")
    assert written.inputs["problems"] is questions
    assert written.inputs["model"] is first.model
    assert written.settings["problems_per_round"] is None
    assert second.kept is not None
    assert second.kept.inputs["written"] is second.stages[4]


def test_settings_in_the_recipe_take_precedence_over_the_method() -> None:
    of = recipe(method="star", rounds=7, keep={"distinct": "text"})
    assert (of.rounds, of.keep.distinct, of.keep.per_problem, of.sampling.temperature) == (7, "text", 1, 0.0)


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"method": "rest-me"}, "`method` must be 'rest-em'"),
        ({"model": None}, "set exactly one of `model` and `supervised`"),
        ({"method": "distillation"}, "needs a `teacher`"),
        ({"patience": 1}, "`patience` needs `validation`"),
        (
            {"back_translation": {"writer": "org/writer"}, "keep": {"evaluator": "folder", "thresholds": [0.5]}},
            "`back_translation` does not work with",
        ),
        ({"hint": "{problem}"}, "`hint` must contain {problem} and {answer}"),
        ({"sampling": {"temperature": 0.0}}, "set `num_samples: 1`"),
        ({"training": {"model": {"from": "x"}, "run": {"max_steps": 1}}}, "training: remove `model.from`"),
        ({"keep": {"threshold": [1]}}, "Did you mean thresholds?"),
        (
            {"grading": "program", "training": {"run": {"max_steps": 1}, "validation": {"path": "x"}}},
            "remove `validation` from the training",
        ),
    ],
)
def test_refuses_invalid_recipes(fields: dict[str, Any], message: str) -> None:
    with pytest.raises(InputError) as caught:
        recipe(**fields)
    assert message in str(caught.value)


def test_additional_data_is_mixed_in() -> None:
    training = {"run": {"max_steps": 1}, "data": [{"path": "references.jsonl", "weight": 0.5}]}
    of = recipe(training=training)
    assert [str(source.path) for source in of.training.data] == ["kept", "references.jsonl"]
    (_, first) = planned(recipe(rounds=1, training=training))
    assert isinstance(first.model, Stage)
    assert first.model.inputs["data.1.path"] == Path("references.jsonl")
    assert resolved(of)["training"]["model"]["from"] == "start"


@pytest.mark.parametrize(
    ("accuracies", "best", "over"),
    [
        ([0.5], 0, False),
        ([0.5, 0.4], 0, True),
        ([0.5, 0.6, 0.6], 1, True),
        ([0.5, 0.6, 0.7], 2, False),
        ([None] * 3, 2, False),
    ],
)
def test_stops_when_validation_does_not_improve(accuracies: list[float | None], best: int, over: bool) -> None:
    assert best_round(accuracies) == best
    assert should_stop(accuracies, 1) is over
    assert not should_stop(accuracies, None)


def test_the_base_model_is_never_compared_with_itself() -> None:
    assert best_trained_round([0.9, 0.2, 0.4, 0.4]) == 2
    assert best_trained_round([0.2, 0.9]) == best_round([0.2, 0.9]) == 1
    assert best_trained_round([None] * 3) == 2


def samples(correct: list[list[int]]) -> MeasuredSamples:
    """Samples of problems, each right or wrong."""
    rows = [
        Row(id=f"p{i}", sample=j, problem=f"{i}?", expected_answer="1", predicted_answer=str(value), generation="x")
        for i, of_problem in enumerate(correct)
        for j, value in enumerate(of_problem)
    ]
    return MeasuredSamples(grade_rows(rows, workers=1), 0)


def test_changes_are_paired() -> None:
    before, after = samples([[1, 0, 0, 0], [0, 0, 0, 0]] * 10), samples([[1, 1, 0, 0], [0, 0, 1, 0]] * 10)
    found = {(change.name, change.n): change for change in changes(before, after)}
    assert set(found) == {("mean", 1), ("pass", 2), ("pass", 4), ("maj1", 4)}
    mean = found["mean", 1]
    assert (mean.before, mean.after, mean.verdict) == (0.125, 0.375, "better")
    assert mean.low <= mean.difference <= mean.high
    assert found["pass", 4].after == 1.0
    assert found["pass", 2].before == pytest.approx(0.25)


def test_difficulty_and_accuracy_use_different_samples() -> None:
    """With a model that does not change, lucky and unlucky problems must not seem to gain or lose."""
    rng = np.random.default_rng(3)
    before, after = (samples(rng.integers(0, 2, size=(400, 4)).tolist()) for _ in range(2))
    found = changes_by_difficulty(before, after)
    assert [bucket.bucket for bucket in found] == ["easy", "medium", "hard", "very hard"]
    assert sum(bucket.num_problems for bucket in found) == 400
    for bucket in found:
        assert bucket.change is None or (bucket.change.verdict == "tied" and abs(bucket.change.difference) < 0.1)


def test_the_mean_length_needs_the_length_of_every_sample() -> None:
    rows = [Row(id="p", sample=i, problem="?", expected_answer="1", generation="x") for i in range(2)]
    for lengths, expected in (((2, 5), 3.5), ((2, None), None)):
        known = [row.model_copy(update={"num_generated_tokens": n}) for row, n in zip(rows, lengths, strict=True)]
        assert mean_tokens(MeasuredSamples(grade_rows(known, workers=1), 0)) == expected


def test_the_gap_has_an_interval() -> None:
    seen, test = samples([[1, 1, 1, 0]] * 30), samples([[1, 0, 0, 0], [0, 0, 1, 1]] * 15)
    found = gap(seen, test)
    assert found.value == pytest.approx(0.375)
    assert found.low < 0.375 < found.high
    assert correct_shares(test.graded.problems).tolist() == [0.25, 0.5] * 15
