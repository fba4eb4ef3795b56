"""Stages that train a generator or an evaluator, draw samples, or score them.

The settings of a stage are those of its recipe. Files in the recipe become inputs, which are identified by content,
not by name.
"""

import contextlib
import importlib
import itertools
import os
import shutil
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from pydantic import BaseModel

from quorum.config import check_recipe, load_recipe, write_recipe
from quorum.evaluator.recipe import EvaluatorRecipe
from quorum.evaluator.scored_files import rows_to_score, score_file
from quorum.generator.batch import SamplingPlan
from quorum.generator.sampling import sample_file
from quorum.generator.self_sampling.recipe import SelfSamplingRecipe
from quorum.generator.ssft.recipe import SsftRecipe
from quorum.loading.by_name import engine_name, load_evaluator, load_generator, model_card, uses_http
from quorum.loading.generation import solution_prompt_of, with_stop
from quorum.loading.workers import WorkerEvaluator, WorkerGenerator, needs_device, preferring_vllm
from quorum.models import SamplingParams
from quorum.models.model_folder import MODEL_FILES, content_digest
from quorum.models.names import members
from quorum.models.options import PromptOptions
from quorum.models.prompts import SolutionPrompt, uses_chat
from quorum.models.vllm_names import VLLM
from quorum.pipelines.sections import SamplesSection, VllmOptions
from quorum.pipelines.stages import INPUT, Settings, Stage, input_settings, stage_settings
from quorum.pipelines.workers import runs_in_place, worker_backend
from quorum.problems import ProblemRow, read_examples, read_problems
from quorum.problems.examples import examples_file
from quorum.problems.templates import PROMPTS
from quorum.runs.batches import here, in_threads
from quorum.runs.gpus import num_processes
from quorum.runs.ranks import is_first, run_on_ranks
from quorum.runs.shards import recorded_settings
from quorum.samples import read_rows
from quorum.samples.by_problem import StoredRows
from quorum.samples.write import atomic_folder
from quorum.terminal import Progress
from quorum.training.settings import MEMORY_SETTINGS

StageRecipe = SsftRecipe | SelfSamplingRecipe | EvaluatorRecipe
# By name, because PyTorch takes seconds to import, and a pipeline first checks its recipe and its data.
TRAINERS = {
    SsftRecipe: "quorum.generator.ssft.train",
    SelfSamplingRecipe: "quorum.generator.self_sampling.train",
    EvaluatorRecipe: "quorum.evaluator.train",
}
Sources = Mapping[str, Path | Stage]
"""Inputs by their place in a recipe, such as `model.from` or `data.0.path`."""
SHORT_TOKENS, SHORT_FACTOR = 64, 8  # short samples get larger batches, to spend less time on stragglers
# Settings of `run` that depend on the device if they are unset, with the values that name a stage's folder then
BY_DEVICE = {"precision": "fp32", "save_precision": "fp32", "gradient_checkpointing": False}


def training_stage(name: str, recipe: StageRecipe, sources: Sources) -> Stage:
    """Train a generator or an evaluator.

    Args:
        recipe: may have anything in the places that `sources` fills.
    """
    settings, inputs = _split_inputs(recipe, sources)
    unset = [name for name in BY_DEVICE if getattr(recipe.run, name) is None]
    settings["run"] |= {name: BY_DEVICE[name] for name in unset}
    return Stage(
        name=name,
        settings=settings,
        inputs=inputs,
        work=partial(_train, type(recipe), unset),
        output="model",
        uses_all_processes=True,
        neutral=MEMORY_SETTINGS,
    )


def _train(kind: type[StageRecipe], unset: Sequence[str], settings: Settings, folder: Path) -> None:
    from quorum.training.run_folder import RunFolder, remove_checkpoints

    recipe = check_recipe(kind, {**settings, "run": {**settings["run"], **dict.fromkeys(unset)}}, folder.name)
    if is_first() and (path := folder / "recipe.yaml").exists():  # the run resumes, perhaps with renamed files
        begun = load_recipe(kind, path).run
        run = recipe.run.model_copy(update={name: getattr(begun, name) for name in unset})
        write_recipe(recipe.model_copy(update={"run": run}), path)
    trainer = importlib.import_module(TRAINERS[kind])
    if runs_in_place() and recipe.run.deepspeed is None:
        trainer.train(recipe, folder)
    else:
        run_on_ranks(partial(trainer.train, recipe, folder), num_ranks=num_processes())
    if is_first():
        remove_checkpoints(RunFolder(folder))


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


def samples_stage(name: str, section: SamplesSection, model: Stage | Path | str, *, greedy: bool = False) -> Stage:
    """Draw and grade samples of a generator.

    Args:
        model: a stage, a folder, or any name that `load_generator` accepts.
        greedy: also draw a greedy sample of each problem, for Pass@1.
    """
    settings, inputs = _split_inputs(with_prompt_text(section), {})
    place, more = model_input(model)
    settings |= {"greedy": greedy, "model": place}
    work = partial(_draw_samples, vllm=settings.pop("vllm", None))  # the engine does not count as a change
    return Stage(name=name, settings=settings, inputs={**inputs, **more}, work=work, output="samples.jsonl")


def with_prompt_text[OptionsT: PromptOptions](options: OptionsT) -> OptionsT:
    """The options with the text of a prompt file in place of its name, so that stages notice when it changes."""
    if options.prompt is None or options.prompt in PROMPTS:
        return options
    return options.model_copy(update={"prompt": SolutionPrompt.from_name(options.prompt).text})


def base_prompt(model: str, options: PromptOptions) -> SolutionPrompt:
    """The prompt that a model's samples are drawn with: its own if Quorum trained it, else that of the options."""
    card = model_card(model, "generator")
    return solution_prompt_of(card, options if card is None else PromptOptions())


def base_uses_chat(model: str, options: PromptOptions) -> bool:
    """Whether a model's samples are drawn with its chat template."""
    from quorum.models.loading import load_tokenizer

    card = model_card(model, "generator")
    if card is None and options.chat is not None:
        return options.chat
    return uses_chat(load_tokenizer(model), card)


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
    vllm: VllmOptions = None,
) -> None:
    """Sample every problem into a file, with a progress bar. Interrupted runs resume.

    Args:
        model: any name that `load_generator` accepts.
        options: the prompt for models that Quorum has not trained; others remember theirs.
        unit: what the progress bar counts.
        vllm: see `preferring_vllm`.
    """
    card = model_card(model, "generator")
    if options is None or card is not None:
        options = PromptOptions()
    prompt = solution_prompt_of(card, options)
    prompt = prompt.with_examples(plan.prompt.examples)
    plan = replace(plan, prompt=prompt, params=with_stop(plan.params, model, prompt, options))
    if plan.problems_per_call is None and 0 < (plan.params.max_tokens or 0) <= SHORT_TOKENS:
        as_begun = recorded_settings(output).get("problems_per_call")
        plan = replace(plan, problems_per_call=as_begun or SHORT_FACTOR * plan.problems_per_batch)
    in_vllm = preferring_vllm(model, vllm) if _is_plain_model(model) else None
    progress = Progress(len(problems) * plan.rows_per_problem, unit, doing="sampling")
    with worker_backend(in_vllm or model) as backend, progress:
        sample = partial(sample_file, problems=problems, output=output, plan=plan, on_resume=progress.resume)
        if backend is None:
            sample(
                load_generator(model, chat=options.chat),
                backend=in_threads if uses_http(model) else here,
                on_completion=lambda completion: progress.add(1, tokens=completion.num_tokens),
            )
        else:
            sample(
                WorkerGenerator(engine_name(model, "generator"), model, None, None, options.chat, in_vllm),
                backend=backend,
                on_batch=lambda rows: progress.add(len(rows), tokens=sum(r.num_generated_tokens or 0 for r in rows)),
            )


def _is_plain_model(model: str) -> bool:
    """Whether a name is a model folder or a model on the hub, without a choice of engine."""
    return needs_device(model) and not model.startswith(VLLM) and len(members(model)) == 1


def _draw_samples(settings: Settings, folder: Path, *, vllm: VllmOptions) -> None:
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
    sample_problems(settings["model"], problems, folder / "samples.jsonl", plan, options=section, vllm=vllm)


def _score_samples(settings: Settings, folder: Path) -> None:
    model, calibrated, output = settings["model"], "calibration" in settings, folder / "scores.jsonl"
    card = model_card(model, "evaluator")
    gives_verdicts = card is not None and card.score is None and card.label_audit is not None
    in_vllm = preferring_vllm(model, None) if gives_verdicts else None
    unscored = rows_to_score(read_rows([Path(settings["samples"])]), output=output)
    with (
        StoredRows(unscored, output=output) as rows,
        worker_backend(in_vllm or model) as backend,
        Progress(len(rows), "rows", doing="scoring") as progress,
    ):
        score = partial(score_file, rows=rows, output=output, settings={}, on_resume=progress.resume)
        if backend is None:
            score(load_evaluator(model, calibrated=calibrated), on_rows=progress.add)
        else:
            evaluator = WorkerEvaluator(engine_name(model, "evaluator"), model, None, None, calibrated, in_vllm)
            score(evaluator, backend=backend, on_batch=lambda scored: progress.add(len(scored)))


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
