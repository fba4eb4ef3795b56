"""The checks of every stage of a sequence, before the first one starts."""

from collections.abc import Sequence

from quorum.errors import InputError
from quorum.generator.self_sampling.recipe import REFERENCES, SelfSamplingRecipe
from quorum.generator.self_sampling.solution import load_training_problems
from quorum.models.prompts import SolutionPrompt
from quorum.pipelines.checks import check_models, check_problems, check_samples, check_ssft, own_held_out, say_once
from quorum.pipelines.sequential.recipe import SequentialRecipe
from quorum.problems import HeldOut, read_problems
from quorum.samples.formats.sources import data_files
from quorum.training.problem_files import describe_columns, held_out_problems, ids_and_texts


def check_sequence(recipe: SequentialRecipe) -> None:
    """Check the data and then the models of all stages, and say which columns are read.

    Raises:
        InputError: some stage would refuse them.
    """
    held_out = [HeldOut.read(path) for path in recipe.held_out_files]
    generator, evaluator = recipe.generator, recipe.evaluator
    check_ssft("generator", generator, generator.data if recipe.has_ssft else (), held_out)
    if recipe.self_sampling is not None:  # the last training learns what it finds
        _check_self_sampling(recipe.self_sampling, [*held_out, *own_held_out(generator)])
    for name in ("samples", "validation_samples", "test"):
        if (section := getattr(recipe, name)) is not None:
            check_samples(name, section, held_out)
    held_out += own_held_out(evaluator)
    check_problems(recipe.samples.problems, held_out if recipe.has_ssft else [*held_out, *own_held_out(generator)])
    _check_evaluator(recipe, held_out)
    trainings = {"generator": generator, "self_sampling": recipe.self_sampling, "evaluator": evaluator}
    check_models(generator, {name: training for name, training in trainings.items() if training is not None})


def _check_self_sampling(recipe: SelfSamplingRecipe, held_out: Sequence[HeldOut]) -> None:
    held_out = [*held_out, *own_held_out(recipe)]
    if recipe.evaluation is not None:
        problems = held_out_problems(recipe.evaluation.path, limit=recipe.evaluation.limit)
        held_out.append(HeldOut.of("the evaluation", ids_and_texts(problems)))
    say_once(f"self_sampling: {describe_columns(recipe.data.path, 'expected_answer', REFERENCES[recipe.solutions])}")
    load_training_problems(recipe, SolutionPrompt(), held_out=held_out)
    if recipe.buffers is not None:
        data_files([recipe.buffers])


def _check_evaluator(recipe: SequentialRecipe, held_out: Sequence[HeldOut]) -> None:
    evaluator = recipe.evaluator
    compared = {"samples": recipe.samples} if evaluator.loss.compares else {}
    if evaluator.validation is not None and recipe.validation_samples is not None:
        compared["validation_samples"] = recipe.validation_samples
    for name, section in compared.items():
        if section.num_samples < 2:
            raise InputError(f"{name}.num_samples: the evaluator compares the samples of a problem. Set 2 or more.")
    for path in evaluator.warmup.paths if evaluator.warmup else ():
        check_problems(path, held_out)
    for path in evaluator.solution_files:
        if not any(row.solution for row in read_problems([path])):
            raise InputError(f"{path}: no problem has a `solution`, which the evaluator learns from. Add that column.")
    if (references := evaluator.data.references) is None:
        if evaluator.loss.steps:
            raise InputError("evaluator.loss.steps: samples have no step labels. Set evaluator.data.references.")
    elif evaluator.loss.steps or (evaluator.loss.mle and evaluator.loss.mle_on == "references"):
        solved = {row.id for row in read_problems([references]) if row.solution}
        if solved.isdisjoint(row.id for row in read_problems([recipe.samples.problems])):
            raise InputError(f"{references}: no problem of `samples` has a solution here. Match the ids.")
