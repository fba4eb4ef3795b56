"""Stages that train a generator or an evaluator, draw samples, or score them.

The settings of a stage are those of its recipe. Files in the recipe become inputs, which are identified by content,
not by name.
"""

import contextlib
import itertools
import os
import shutil
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, TypeVar

from pydantic import BaseModel, Field, NonNegativeInt, PositiveFloat, PositiveInt

import quorum.evaluator.train
import quorum.generator.ssft.train
from quorum.config import check_recipe, write_recipe
from quorum.errors import InputError
from quorum.evaluator.recipe import EvaluatorRecipe
from quorum.evaluator.scored_files import rows_to_score, score_file
from quorum.generator.sample_batch import SamplingPlan
from quorum.generator.sampling import sample_file
from quorum.generator.ssft.recipe import SsftRecipe
from quorum.loading.generation import solution_prompt_of, with_stop
from quorum.loading.models import load_evaluator, load_generator, model_card
from quorum.models import SamplingParams
from quorum.models.model_folder import MODEL_FILES, content_digest
from quorum.models.options import PromptOptions
from quorum.models.prompts import SolutionPrompt
from quorum.pipelines.stages import INPUT, Settings, Stage, input_settings, stage_settings
from quorum.problems import ProblemRow, read_examples, read_problems
from quorum.problems.examples import examples_file
from quorum.problems.templates import PROMPTS
from quorum.samples import read_rows
from quorum.samples.by_problem import StoredRows
from quorum.samples.write import atomic_folder
from quorum.terminal import Progress
from quorum.training.processes import this_process

OptionsT = TypeVar("OptionsT", bound=PromptOptions)
Sources = Mapping[str, Path | Stage]
"""Inputs by their place in a recipe, such as `model.from` or `data.0.path`."""


class SamplesSection(PromptOptions):
    """Samples of a generator."""

    problems: Path = Field(description="file of problems with expected answers")
    limit: PositiveInt | None = Field(default=None, description="maximum number of problems")
    num_samples: PositiveInt = Field(default=64, description="samples per problem, not counting a greedy one")
    temperature: PositiveFloat = Field(default=0.6, description="sampling temperature")
    top_p: float = Field(default=0.95, gt=0.0, le=1.0, description="nucleus sampling: probability mass to keep")
    top_k: NonNegativeInt = Field(default=0, description="number of most likely tokens to keep; 0 keeps all")
    max_tokens: PositiveInt = Field(default=512, description="maximum length of a sample")
    seed: NonNegativeInt = Field(default=0, description="seed of the samples")
    examples: Path | None = Field(
        default=None, description="solved problems to put before each problem; trained models remember their own"
    )


def training_stage(name: str, recipe: SsftRecipe | EvaluatorRecipe, sources: Sources) -> Stage:
    """Train a generator or an evaluator.

    Args:
        recipe: may have anything in the places that `sources` fills.
    """
    settings, inputs = _split_inputs(recipe, sources)

    def work(settings: Settings, folder: Path) -> None:
        checked = check_recipe(type(recipe), settings, folder.name)
        if (
            this_process().is_first and (folder / "recipe.yaml").exists()
        ):  # the run resumes, perhaps with files that have new names
            write_recipe(checked, folder / "recipe.yaml")
        if isinstance(checked, SsftRecipe):
            quorum.generator.ssft.train.train(checked, folder)
        else:
            quorum.evaluator.train.train(checked, folder)

    return Stage(name=name, settings=settings, inputs=inputs, work=work, output="model", uses_all_processes=True)


def check_processes(recipes: Mapping[str, SsftRecipe | EvaluatorRecipe | None]) -> None:
    """Check before a long run that each training in it can use all processes.

    Args:
        recipes: by their place in the pipeline's recipe.

    Raises:
        InputError: there are several processes, but no DeepSpeed configuration for one of the trainings.
    """
    missing = [name for name, recipe in recipes.items() if recipe is not None and recipe.run.deepspeed is None]
    if missing and (number := this_process().num_ranks) > 1:
        options = " ".join(f"--set {name}.run.deepspeed.zero_optimization.stage=2" for name in missing)
        raise InputError(f"training with {number} processes needs a DeepSpeed configuration. Add {options}")


def place_model(model: Path, folder: Path) -> None:
    """Copy a stage's model to a folder for users. The weights are hard links, which take no space.

    A folder that has this model already stays as it is, and keeps a calibration of the evaluator, for example.
    """
    digests = [content_digest(each, patterns=MODEL_FILES) for each in (model, folder) if each.is_dir()]
    if len(digests) == 2 and digests[0] == digests[1]:
        return
    with atomic_folder(folder) as part:
        shutil.copytree(model, part, copy_function=_copy_or_link, dirs_exist_ok=True)


def _copy_or_link(source: str, target: str) -> None:
    if source.endswith(".safetensors"):
        with contextlib.suppress(OSError):  # some file systems have no links
            os.link(source, target)
            return
    shutil.copyfile(source, target)


def samples_stage(
    name: str, section: SamplesSection, model: Stage | Path | str, sources: Sources, *, greedy: bool = False
) -> Stage:
    """Draw and grade samples of a generator.

    Args:
        model: a stage, a folder, or any name that `load_generator` accepts.
        greedy: also draw a greedy sample of each problem, for Pass@1.
    """
    settings, inputs = _split_inputs(with_prompt_text(section), sources)
    place, more = model_input(model)
    settings |= {"greedy": greedy, "model": place}
    return Stage(name=name, settings=settings, inputs={**inputs, **more}, work=_draw_samples, output="samples.jsonl")


def with_prompt_text(options: OptionsT) -> OptionsT:
    """The options with the text of a prompt file in place of its name, so that stages notice when it changes."""
    if options.prompt is None or options.prompt in PROMPTS:
        return options
    return options.model_copy(update={"prompt": SolutionPrompt.from_name(options.prompt).text})


def model_input(model: Stage | Path | str) -> tuple[str, dict[str, Path | Stage]]:
    """A model as a setting, and as the input `model` unless it is only a name."""
    if isinstance(model, str) and not Path(model).exists():
        return model, {}
    return f"{INPUT}model", {"model": Path(model) if isinstance(model, str) else model}


def scores_stage(
    name: str, samples: Stage, model: Stage | Path, *, calibration: Mapping[str, Any] | None = None
) -> Stage:
    """Add an evaluator's scores to samples.

    Args:
        calibration: the one in the evaluator's card, to use it; None keeps raw scores.
    """
    inputs = {"samples": samples, "model": model}
    settings = {**input_settings(inputs), **({} if calibration is None else {"calibration": calibration})}
    return Stage(name=name, settings=settings, inputs=inputs, work=_score_samples, output="scores.jsonl")


def sample_problems(
    model: str,
    problems: Sequence[ProblemRow],
    output: Path,
    plan: SamplingPlan,
    *,
    options: PromptOptions | None = None,
    unit: str = "samples",
) -> None:
    """Sample every problem into a file, with a progress bar. Interrupted runs resume.

    Args:
        model: any name that `load_generator` accepts.
        options: the prompt for models that Quorum has not trained; others remember theirs.
        unit: what the progress bar counts.
    """
    card = model_card(model, "generator")
    if options is None or card is not None:
        options = PromptOptions()
    prompt = solution_prompt_of(card, options)
    prompt = prompt.with_examples(plan.prompt.examples)
    params = with_stop(plan.params, model, prompt, options) if card is None else plan.params
    plan = replace(plan, prompt=prompt, params=params)
    with Progress(len(problems) * plan.rows_per_problem, unit, doing="sampling") as progress:
        sample_file(
            load_generator(model, chat=options.chat),
            problems,
            output,
            plan=plan,
            on_resume=progress.resume,
            on_completion=lambda completion: progress.add(1, tokens=completion.num_tokens),
        )


def _draw_samples(settings: Settings, folder: Path) -> None:
    fields = {name: value for name, value in settings.items() if name in SamplesSection.model_fields}
    section = check_recipe(SamplesSection, fields, folder.name)
    problems = list(itertools.islice(read_problems([section.problems]), section.limit))
    plan = SamplingPlan(
        num_samples=section.num_samples,
        params=SamplingParams(section.temperature, section.top_p, section.top_k, section.max_tokens),
        seed=section.seed,
        prompt=SolutionPrompt(examples=read_examples(section.examples, solutions=section.solutions)),
        greedy=settings["greedy"],
        keep_fields=(),
    )
    sample_problems(settings["model"], problems, folder / "samples.jsonl", plan, options=section)


def _score_samples(settings: Settings, folder: Path) -> None:
    output = folder / "scores.jsonl"
    found = rows_to_score(read_rows([Path(settings["samples"])]), output=output)
    with StoredRows(found, output=output) as rows, Progress(len(rows), "rows", doing="scoring") as progress:
        score_file(
            load_evaluator(settings["model"], calibrated="calibration" in settings),
            rows,
            output,
            settings={},
            on_resume=progress.resume,
            on_rows=progress.add,
        )


def _split_inputs(recipe: BaseModel, sources: Sources) -> tuple[Settings, dict[str, Path | Stage]]:
    """The recipe's settings, with its files and the given sources as inputs in their places."""
    inputs: dict[str, Path | Stage] = {}

    def walk(value: Any, place: str) -> Any:
        if isinstance(value, dict):
            return {key: walk(part, f"{place}.{key}".lstrip(".")) for key, part in value.items()}
        if isinstance(value, list | tuple):
            return [walk(part, f"{place}.{i}") for i, part in enumerate(value)]
        if place in sources:
            inputs[place] = sources[place]
        elif isinstance(value, Path):
            inputs[place] = examples_file(value)
        elif place.endswith(".from") and isinstance(value, str) and Path(value).exists():
            inputs[place] = Path(value)
        else:
            return value
        return f"{INPUT}{place}"

    settings = walk(stage_settings(recipe), "")
    unused = sources.keys() - inputs.keys()
    assert not unused, f"no such places in the recipe: {unused}"
    return settings, inputs
