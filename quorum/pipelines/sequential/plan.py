"""The stages of a sequence."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from quorum.generator.ssft.recipe import SsftRecipe
from quorum.pipelines.model_stages import StageRecipe, samples_stage, scores_stage, training_stage
from quorum.pipelines.sections import SamplesSection
from quorum.pipelines.sequential.base_model import prompted
from quorum.pipelines.sequential.chain import calibration_stage, correct_stage, found_source, found_stage
from quorum.pipelines.sequential.choice import choice_stage, choosing_samples, validation_stage
from quorum.pipelines.sequential.comparison import (
    BASE,
    CHOICE,
    COMPARISON,
    CONTROL,
    SCORES,
    SELF_SAMPLING,
    SEQUENCE,
    compare_samples,
)
from quorum.pipelines.sequential.recipe import GENERATOR, SAMPLES, VALIDATION_SAMPLES, AgainSection, SequentialRecipe
from quorum.pipelines.stages import Stage, input_settings, stages_for
from quorum.training.settings import ModelSection

EVALUATOR = "evaluator"


def sequential_stages(
    recipe: SequentialRecipe, used: Sequence[int] | None = None, *, chooses: bool = True
) -> list[Stage]:
    """All stages in order. The last one measures what the evaluator adds, and compares the generators.

    Args:
        used: from `used_problems`; None leaves the evaluator uncalibrated.
        chooses: compare self-sampling with SSFT; else go on from self-sampling.
    """
    start = _after_ssft(recipe, chooses=chooses) if recipe.has_ssft else _from_base_model(recipe)
    sources = {"data.paths.0": start.samples}
    if recipe.evaluator.validation is not None:
        assert recipe.validation_samples is not None
        section = prompted(recipe, recipe.validation_samples)
        sources["validation.paths.0"] = samples_stage(VALIDATION_SAMPLES, section, start.model)
    evaluator = _training_from(start.model, EVALUATOR, recipe.evaluator, sources)
    again = _again(start.training, recipe.again)
    models = {
        SEQUENCE: _training_from(evaluator, SEQUENCE, again, start.data),
        CONTROL: _training_from(start.model, CONTROL, again, start.data),
    }
    test = _trained_test(recipe)
    tests = {name: samples_stage(f"test-{name}", test, model, greedy=True) for name, model in models.items()}
    tests |= start.compared
    tests[SCORES] = scores_stage(f"test-{SCORES}", tests[SEQUENCE], evaluator)
    if used is not None and (held_out := recipe.validation_samples) is not None:
        drawn = test.model_copy(update={"problems": held_out.problems, "limit": held_out.limit})
        calibrated = calibration_stage(drawn, used, generator=models[SEQUENCE], evaluator=evaluator)
        tests[SCORES] = scores_stage(f"test-{SCORES}", tests[SEQUENCE], calibrated, calibration={})
    comparison = Stage(
        name=COMPARISON,
        settings=input_settings(tests),
        inputs=tests,
        work=compare_samples,
        output="comparison.json",
    )
    return stages_for([*start.validated, comparison])


@dataclass(frozen=True)
class Start:
    """The generator that the evaluator and the control start from.

    Attributes:
        model: a stage, or the name of the base model.
        samples: its samples, which the evaluator learns from.
        training: the recipe that the last training follows.
        data: the stages that write sources of that recipe, by their places.
        compared: what the comparison needs of the generators so far.
        validated: samples for validating a generator that no training validates.
    """

    model: Stage | str
    samples: Stage
    training: SsftRecipe
    data: Mapping[str, Stage]
    compared: Mapping[str, Stage]
    validated: Sequence[Stage] = ()


def _after_ssft(recipe: SequentialRecipe, *, chooses: bool) -> Start:
    """SSFT, and self-sampling if the recipe has it. A prompt in `test` is for the base model."""
    training, test, data = recipe.generator, _trained_test(recipe), {}
    model = first = training_stage(GENERATOR, training, {})
    compared = {GENERATOR: samples_stage(f"test-{GENERATOR}", test, first, greedy=True)}
    if recipe.test.prompt is not None and (base := training.model.from_) is not None:
        compared[BASE] = _greedy_test(BASE, recipe.test, base)
    if (section := recipe.self_sampling) is not None:
        model = training_stage(SELF_SAMPLING, section, {"model.from": first})
        others = [source for source in training.data if source.path != section.data.path or section.data.limit]
        training = training.model_copy(update={"data": (found_source(section.solutions), *others)})
        data["data.0.path"] = found_stage(model, section.solutions)
        compared[SELF_SAMPLING] = _greedy_test(SELF_SAMPLING, test, model)
        if chooses:
            model = compared[CHOICE] = choice_stage(choosing_samples(recipe), generator=first, self_sampled=model)
    return Start(model, samples_stage(SAMPLES, recipe.samples, model), training, data, compared)


def _from_base_model(recipe: SequentialRecipe) -> Start:
    """No SSFT: the base model's correct samples take the place of reference solutions."""
    base = recipe.generator.model.from_
    assert base is not None
    samples = samples_stage(SAMPLES, recipe.samples, base)
    data = {"data.0.path": correct_stage(samples, recipe.samples)}
    compared = {BASE: samples_stage(f"test-{BASE}", prompted(recipe, recipe.test), base, greedy=True)}
    validated = []
    if recipe.generator.validation is not None and (section := choosing_samples(recipe)) is not None:
        validated.append(validation_stage(BASE, section, base))
    return Start(base, samples, recipe.generator, data, compared, validated)


def _trained_test(recipe: SequentialRecipe) -> SamplesSection:
    """The test of trained models, which do not see the examples for the base model."""
    is_for_base = recipe.test.prompt is not None or not recipe.has_ssft
    return recipe.test.model_copy(update={"examples": None}) if is_for_base else recipe.test


def _greedy_test(name: str, test: SamplesSection, model: Stage | str) -> Stage:
    return samples_stage(f"test-{name}", test.model_copy(update={"num_samples": 1}), model, greedy=True)


def _again(recipe: SsftRecipe, again: AgainSection) -> SsftRecipe:
    """The recipe of the first training, with what differs in the last one."""
    validation = recipe.validation and recipe.validation.model_copy(update={"every": again.validate_every})
    return recipe.model_copy(
        update={
            "seed": again.seed,
            "tokenizer": None,
            "validation": validation,
            "optimizer": again.optimizer,
            "run": recipe.run.model_copy(update={"max_steps": again.max_steps, "epochs": None}),
        }
    )


def _training_from(model: Stage | str, name: str, recipe: StageRecipe, sources: Mapping[str, Stage]) -> Stage:
    """A training that starts from the result of a stage, or from a model by its name."""
    section = ModelSection(from_=model if isinstance(model, str) else model.name, attention=recipe.model.attention)
    if isinstance(model, Stage):
        sources = {**sources, "model.from": model}
    return training_stage(name, recipe.model_copy(update={"model": section}), sources)
