"""Comparing generators on validation problems, so that a sequence never goes on from a stage that made it worse."""

import json
from pathlib import Path

from quorum.config import load_recipe, resolved
from quorum.pipelines.model_stages import place_model, samples_stage
from quorum.pipelines.sections import SamplesSection
from quorum.pipelines.sequential.comparison import CHOICE, COMPARISON, SELF_SAMPLING, accuracies, choice_file
from quorum.pipelines.sequential.recipe import GENERATOR, SequentialRecipe
from quorum.pipelines.stages import RECORD, Settings, Stage, input_settings
from quorum.runs.resuming import write_record

NO_VALIDATION = (
    "No validation problems can show whether self-sampling helps, so the sequence goes on from SSFT and only learns "
    "the solutions that self-sampling finds. To compare the two, set `generator.validation`."
)


def choosing_samples(recipe: SequentialRecipe) -> SamplesSection | None:
    """The samples on which generators are compared: as in the first validation that the recipe has."""
    section = recipe.generator.validation
    if section is not None:
        drawn = {"problems": section.path, "num_samples": section.num_samples, "temperature": section.temperature}
        return recipe.samples.model_copy(update={**drawn, "limit": section.limit, "max_tokens": section.max_tokens})
    if recipe.self_sampling is not None and (evaluation := recipe.self_sampling.evaluation) is not None:
        drawn = {"problems": evaluation.path, "limit": evaluation.limit, "max_tokens": evaluation.max_tokens}
        return recipe.samples.model_copy(update={**drawn, "num_samples": 1})
    if recipe.validation_samples is not None:
        return recipe.validation_samples.model_copy(update={"num_samples": 1})
    return None


def validation_stage(name: str, section: SamplesSection, model: Stage | str) -> Stage:
    """The samples for `validation_accuracy`."""
    return samples_stage(f"validation-{name}", section, model, greedy=section.num_samples == 1)


def validation_accuracy(samples: Path) -> float:
    """The greedy Pass@1 if there are greedy samples, else Pass@N."""
    measured = accuracies(samples)
    return float(measured["greedy" if "greedy" in measured else "pass"].mean())


def choice_stage(section: SamplesSection | None, *, generator: Stage, self_sampled: Stage) -> Stage:
    """The better of the two models. Self-sampling wins ties, and loses if there are no validation problems."""
    inputs = {GENERATOR: generator, SELF_SAMPLING: self_sampled}
    if section is not None:
        inputs |= {f"{name}-samples": validation_stage(name, section, model) for name, model in inputs.items()}
    return Stage(name=CHOICE, settings=input_settings(inputs), inputs=inputs, work=_choose, output="model")


def _choose(settings: Settings, folder: Path) -> None:
    chosen, reason = GENERATOR, "Going on from SSFT, since there are no validation problems."
    if f"{GENERATOR}-samples" in settings:
        before, after = (validation_accuracy(Path(settings[f"{name}-samples"])) for name in (GENERATOR, SELF_SAMPLING))
        chosen, title = (SELF_SAMPLING, "self-sampling") if after >= before else (GENERATOR, "SSFT")
        reason = (
            f"Going on from {title}. Accuracy on validation problems: SSFT {before:.1%}, self-sampling {after:.1%}."
        )
    write_record(choice_file(folder / "model"), {"chosen": chosen, "reason": reason})
    place_model(Path(settings[chosen]), folder / "model")


def choice_reason(model: Path) -> str:
    """The sentence that says which model the result of `choice_stage` is, and why."""
    return str(json.loads(choice_file(model).read_bytes())["reason"])


def finished_without_choice(recipe: SequentialRecipe, folder: Path) -> bool:
    """Whether the folder has a finished run of this recipe that has no stage `choice`. Its models are kept."""
    stages = folder / "stages"
    if any(stages.glob(f"{CHOICE}-*")) or not any(stages.glob(f"{COMPARISON}-*/{RECORD}")):
        return False
    return resolved(load_recipe(SequentialRecipe, folder / "recipe.yaml")) == resolved(recipe)
