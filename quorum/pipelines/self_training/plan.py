"""The stages of each round: sample, grade, select and train, and the samples that measure the result."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from quorum.generator.ssft.rows import trained_prompt
from quorum.models.model_folder import read_card
from quorum.pipelines.model_stages import (
    base_prompt,
    model_input,
    samples_stage,
    scores_stage,
    training_stage,
    with_prompt_text,
)
from quorum.pipelines.sections import SamplesSection
from quorum.pipelines.self_training import work
from quorum.pipelines.self_training.recipe import SelfTrainingRecipe
from quorum.pipelines.self_training.selection import num_waves
from quorum.pipelines.stages import INPUT, Stage, input_settings, json_settings, stages_for
from quorum.problems.examples import examples_file
from quorum.training.settings import ModelSection

Model = Stage | str  # a name if no stage produces the model
MEASURED = ("validation", "test", "seen")  # sections of the recipe that are sampled after every round


@dataclass(frozen=True, kw_only=True)
class Round:
    """A round of self-training.

    Attributes:
        number: from 1; round 0 is the base model.
        model: the model that the round produces.
        samples: all samples, graded, and scored if an evaluator gives the rewards.
        hinted: graded samples of unsolved problems with hints.
        written: graded samples of problems from back-translation.
        kept: the samples that the model learned from.
        evaluated: graded samples of the model, by section of the recipe.
        stages: the stages that this round adds, in order.
    """

    number: int
    model: Model
    samples: Stage | None = None
    hinted: Stage | None = None
    written: Stage | None = None
    kept: Stage | None = None
    evaluated: Mapping[str, Stage]
    stages: Sequence[Stage]


def base_round(recipe: SelfTrainingRecipe) -> Round:
    """Round 0: the base model, trained if the recipe says so, and samples of it."""
    model = recipe.model if recipe.supervised is None else training_stage("base", recipe.supervised, {})
    assert model is not None
    evaluated = _evaluated(recipe, 0, model)
    return Round(number=0, model=model, evaluated=evaluated, stages=_stages(model, evaluated, []))


def next_round(recipe: SelfTrainingRecipe, rounds: Sequence[Round]) -> Round:
    """The round after the given ones."""
    number, last = len(rounds), rounds[-1]
    samples, hinted, written = last.samples, last.hinted, last.written
    if (number - 1) % recipe.sample_every == 0:
        sampler = recipe.teacher or last.model
        samples = _samples(recipe, number, sampler)
        if recipe.hint is not None:
            name = f"round-{number}-hinted"
            hinted = _draw(recipe, name, sampler, number=number, wave=work.HINT_WAVE, rows=samples, hint=recipe.hint)
        if recipe.back_translation is not None:
            written = _written(recipe, number, sampler, samples)
    assert samples is not None
    kept = _kept(recipe, number, samples, hinted, written)
    model = _trained(recipe, number, rounds[0].model if recipe.start == "base" else last.model, kept)
    evaluated = _evaluated(recipe, number, model)
    return Round(
        number=number,
        model=model,
        samples=samples,
        hinted=hinted,
        written=written,
        kept=kept,
        evaluated=evaluated,
        stages=_stages(model, evaluated, rounds),
    )


def transfer_stage(recipe: SelfTrainingRecipe, each: Round) -> Stage:
    """Graded samples of a round's model on another family of problems."""
    assert recipe.transfer is not None
    return _evaluation(recipe, f"transfer-{each.number}", recipe.transfer, each.model)


def learned_prompt(recipe: SelfTrainingRecipe) -> str:
    """The prompt for the training of a round: the one that the base model's samples are drawn with."""
    if recipe.training.prompt is not None:
        return recipe.training.prompt
    if recipe.supervised is not None:
        return trained_prompt(recipe.supervised)
    assert recipe.model is not None
    prompt = base_prompt(recipe.model, recipe.sampling)
    if recipe.grading == "tests":
        prompt = prompt.for_code()
    return prompt.chat if recipe.training.chat else prompt.text


def _stages(model: Model, evaluated: Mapping[str, Stage], rounds: Sequence[Round]) -> list[Stage]:
    known = {stage.name for each in rounds for stage in each.stages}
    targets = [model] if isinstance(model, Stage) else []
    return stages_for([*targets, *evaluated.values()], known=known)


def _samples(recipe: SelfTrainingRecipe, number: int, sampler: Model) -> Stage:
    """Samples in one or several waves, with scores if an evaluator gives the rewards."""
    samples = _draw(recipe, f"round-{number}-samples", sampler, number=number, wave=0)
    for wave in range(1, num_waves(recipe.trials, recipe.sampling.num_samples)):
        samples = _draw(recipe, f"round-{number}-samples-{wave}", sampler, number=number, wave=wave, rows=samples)
    if recipe.keep.evaluator is not None:
        card = read_card(recipe.keep.evaluator)
        calibration = None if card is None else card.calibration
        return scores_stage(f"round-{number}-scores", samples, recipe.keep.evaluator, calibration=calibration)
    return samples


def _written(recipe: SelfTrainingRecipe, number: int, sampler: Model, samples: Stage) -> Stage:
    """New problems by back-translation, and samples of them."""
    section = recipe.back_translation
    assert section is not None
    writer, inputs = model_input(section.writer)
    inputs |= {"rows": samples, "problems": recipe.problems}
    inputs |= {f"apart-{i}": path for i, path in enumerate(recipe.held_out_files)}
    settings = {
        "back_translation": json_settings(section, exclude={"num_samples", "agreement"}) | {"writer": writer},
        "seed": recipe.sampling.seed,
        "round": number,
        "problems_per_call": recipe.sampling.problems_per_call,
        "rows": f"{INPUT}rows",
        "known": [f"{INPUT}{name}" for name in inputs if name == "problems" or name.startswith("apart-")],
    }
    problems = Stage(
        name=f"round-{number}-questions",
        settings=settings,
        inputs=inputs,
        work=partial(work.write_problems, vllm=recipe.sampling.vllm),
        output=work.WRITTEN,
    )
    return _draw(recipe, f"round-{number}-written", sampler, number=number, wave=work.WRITTEN_WAVE, problems=problems)


def _draw(
    recipe: SelfTrainingRecipe,
    name: str,
    sampler: Model,
    *,
    number: int,
    wave: int,
    problems: Stage | None = None,
    rows: Stage | None = None,
    hint: str | None = None,
) -> Stage:
    """Draw and grade samples.

    Args:
        wave: 0, 1, ... for the samples of the training problems, which are returned together with earlier waves.
        problems: new problems, instead of the training problems.
        rows: earlier samples, which decide what is sampled.
        hint: sample only unsolved problems, with their answers.
    """
    num_samples, first_sample = recipe.sampling.num_samples, max(0, wave) * recipe.sampling.num_samples
    if problems is not None:
        assert recipe.back_translation is not None
        num_samples = recipe.back_translation.num_samples
    elif recipe.trials is not None and wave >= 0:
        num_samples = min(num_samples, recipe.trials.most_samples - first_sample)
    model, inputs = model_input(sampler)
    inputs["problems"] = problems or recipe.problems
    settings: dict[str, Any] = {
        "sampling": json_settings(with_prompt_text(recipe.sampling), exclude={"examples", "vllm"}),
        "num_samples": num_samples,
        "round": (number - 1) // recipe.sample_every + 1,  # counts only rounds that draw samples
        "wave": wave,
        "problems_per_round": None if problems else recipe.problems_per_round,
        "model": model,
        "problems": f"{INPUT}problems",
    }
    if rows is not None:
        inputs["rows"] = rows
        settings |= {"rows": f"{INPUT}rows", "hint": hint, "trials": _dump(recipe.trials)}
    is_untrained = recipe.teacher is not None or (number == 1 and recipe.supervised is None)
    if recipe.sampling.examples is not None and is_untrained:
        inputs["examples"] = examples_file(recipe.sampling.examples)
        settings["examples"] = f"{INPUT}examples"
    draw = partial(work.draw, vllm=recipe.sampling.vllm)
    drawn = Stage(name=name, settings=settings, inputs=inputs, work=draw, output=work.SAMPLES)
    earlier = rows if wave > 0 else None
    return _graded(recipe, drawn, problems or recipe.problems, earlier=earlier, first_sample=first_sample)


def _graded(
    recipe: SelfTrainingRecipe,
    samples: Stage,
    problems: Path | Stage,
    *,
    earlier: Stage | None = None,
    first_sample: int = 0,
) -> Stage:
    """The samples graded, together with earlier waves. Texts are already graded when they are sampled."""
    if recipe.grading == "text" and earlier is None and recipe.majority is None:
        return samples
    inputs = {"samples": samples, "problems": problems, **({} if earlier is None else {"rows": earlier})}
    return Stage(
        name=f"{samples.name}-graded",
        settings={
            **input_settings(inputs),
            "grading": recipe.grading,
            "first_sample": first_sample,
            **({} if recipe.majority is None else {"majority": json_settings(recipe.majority)}),
        },
        inputs=inputs,
        work=work.grade_samples,
        output=work.GRADED,
    )


def _kept(
    recipe: SelfTrainingRecipe, number: int, samples: Stage, hinted: Stage | None, written: Stage | None
) -> Stage:
    sources = {"rows": samples, "hinted": hinted, "written": written}
    inputs = {name: stage for name, stage in sources.items() if stage is not None}
    settings = {
        **input_settings(inputs),
        "back_translation": _dump(recipe.back_translation),
        "keep": _dump(recipe.keep),
        "round": number,
        "trials": _dump(recipe.trials),
        "num_samples": recipe.sampling.num_samples,
    }
    return Stage(name=f"round-{number}-kept", settings=settings, inputs=inputs, work=work.select, output=work.KEPT)


def _trained(recipe: SelfTrainingRecipe, number: int, start: Model, kept: Stage) -> Stage:
    """The round's model, trained on the kept samples."""
    data = kept
    if recipe.keep.weight_temperature is not None:
        data = Stage(
            name=f"round-{number}-weighted",
            settings={"kept": f"{INPUT}kept", "keep": _dump(recipe.keep), "round": number},
            inputs={"kept": kept},
            work=work.weigh,
            output=work.WEIGHTED,
        )
    training = recipe.training.model_copy(update={"prompt": learned_prompt(recipe)})
    sources: dict[str, Path | Stage] = {"data.0.path": data}
    if isinstance(start, Stage):
        sources["model.from"] = start
    else:
        section = training.model.model_dump(by_alias=True) | {"from": start}
        training = training.model_copy(update={"model": ModelSection.model_validate(section)})
    return training_stage(f"round-{number}-model", training, sources)


def _evaluated(recipe: SelfTrainingRecipe, number: int, model: Model) -> dict[str, Stage]:
    sections = {name: getattr(recipe, name) for name in MEASURED}
    return {
        name: _evaluation(recipe, f"{name}-{number}", section, model)
        for name, section in sections.items()
        if section is not None
    }


def _evaluation(recipe: SelfTrainingRecipe, name: str, section: SamplesSection, model: Model) -> Stage:
    if isinstance(model, str):  # is not trained, so it needs the prompt of the samples
        section = section.prompted_like(recipe.sampling, examples=recipe.sampling.examples)
    drawn = samples_stage(name, section, model, greedy=not name.startswith(("validation", "seen")))
    return _graded(recipe, drawn, section.problems)


def _dump(section: Any) -> Any:
    return None if section is None else json_settings(section)
