"""The trainings of a pipeline, for a dry run. Samples that a stage would draw are made up, up to their longest."""

import itertools
import json
import math
import random
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import quorum.evaluator.train
import quorum.generator.self_sampling.train
import quorum.generator.ssft.train
from quorum.models.loading import load_tokenizer
from quorum.pipelines.sections import SamplesSection
from quorum.pipelines.self_training.recipe import SelfTrainingRecipe
from quorum.pipelines.self_training.train import check_rounds, with_chat
from quorum.pipelines.sequential.base_model import with_base_prompt
from quorum.pipelines.sequential.chain import used_problems
from quorum.pipelines.sequential.checks import check_sequence
from quorum.pipelines.sequential.recipe import SequentialRecipe
from quorum.problems import ProblemRow, read_problems
from quorum.samples.write import atomic_file, write_lines
from quorum.training.dry_run import MakeJob, TrainingEstimate, changed, estimate
from quorum.training.models import model_source

NUM_STEPS = 4  # that the made-up samples fill
MIN_PROBLEMS = 8
NUM_AGAIN = 2  # trainings of a sequence that repeat the first one: the last generator, and the control
# Assumed for one GPU: 5,000 tokens a second from 1.5B weights. Small models are limited by the time of a step instead.
SAMPLED_WEIGHTS_PER_S, MAX_SAMPLED_TOKENS_PER_S = 7.5e12, 10_000
WORDS = " and so on"


@dataclass(frozen=True)
class Training:
    """One training of a pipeline.

    Attributes:
        section: its place in the recipe.
        note: what its figures assume.
    """

    section: str
    make_job: MakeJob
    estimate: TrainingEstimate
    note: str = ""


def trainings(recipe: SequentialRecipe | SelfTrainingRecipe, folder: Path, *, num_gpus: int) -> Iterator[Training]:
    """Check a pipeline's problems and count its trainings. Those that repeat another one are left out.

    Args:
        folder: for made-up files, which must stay as long as the trainings are used.

    Raises:
        InputError: the real run would refuse the recipe, its data or its model.
    """
    is_sequential = isinstance(recipe, SequentialRecipe)
    if isinstance(recipe, SequentialRecipe):
        check_sequence(recipe)
        recipe = with_base_prompt(recipe)
    else:
        check_rounds(recipe)
    path = recipe.samples.problems if isinstance(recipe, SequentialRecipe) else recipe.problems
    problems = list(read_problems([path]))
    first = recipe.generator if isinstance(recipe, SequentialRecipe) else recipe.supervised
    model, samples = str(folder / "model"), folder / "samples.jsonl"
    if isinstance(recipe, SequentialRecipe) and not recipe.has_ssft:
        model = model_source(recipe.generator.model.from_ or "")
        data = (changed(recipe.generator.data[0], {"path": folder / "correct.jsonl"}),)
        last = changed(recipe.generator, {"model.from_": model, "data": data, "run.max_steps": recipe.again.max_steps})
        made_up = MadeUp(problems[: recipe.samples.limit], recipe.samples.num_samples, recipe.samples.max_tokens)
        yield made_up.training("generator", quorum.generator.ssft.train.job, last, data[0].path, num_gpus)
    elif first is not None:
        checked = changed(first, {"disjoint_from": (*first.disjoint_from, *recipe.held_out_files)})
        needs = estimate(quorum.generator.ssft.train.job, checked, num_gpus=num_gpus)
        yield Training("generator" if is_sequential else "supervised", quorum.generator.ssft.train.job, needs)
        needs.session.base.config.save_pretrained(model)
        needs.session.tokenizer.save_pretrained(model)
    if isinstance(recipe, SequentialRecipe):
        if recipe.self_sampling is not None:
            job, section = quorum.generator.self_sampling.train.job, recipe.self_sampling
            section = changed(section, {"model.from_": model, "disjoint_from": recipe.held_out_files})
            yield Training("self_sampling", job, estimate(job, section, num_gpus=num_gpus))
        evaluator = changed(recipe.evaluator, {"model.from_": model, "data.paths": (samples,), "validation": None})
        made_up = MadeUp(problems[: recipe.samples.limit], recipe.samples.num_samples, recipe.samples.max_tokens)
        yield made_up.training("evaluator", quorum.evaluator.train.job, evaluator, samples, num_gpus)
        return
    model = model if recipe.model is None else model_source(recipe.model)
    training = with_chat(changed(recipe, {"model": model})).training
    sources = (changed(training.data[0], {"path": samples}), *training.data[1:])
    num_kept = min(recipe.keep.per_problem or recipe.sampling.num_samples, recipe.sampling.num_samples)
    made_up = MadeUp(problems[: recipe.problems_per_round], num_kept, recipe.sampling.max_tokens)
    training = changed(training, {"model.from_": model, "data": sources})
    yield made_up.training("training", quorum.generator.ssft.train.job, training, samples, num_gpus)


def total_disk(recipe: SequentialRecipe | SelfTrainingRecipe, estimates: Sequence[TrainingEstimate]) -> int:
    """An upper bound on a pipeline's bytes, without samples. One training runs at a time; the others keep a model."""
    num_trainings = len(estimates) + (NUM_AGAIN if isinstance(recipe, SequentialRecipe) else recipe.rounds - 1)
    disks = [each.disk for each in estimates]
    return max(disk.total for disk in disks) + (num_trainings - 1) * max(disk.model for disk in disks)


def describe_hours(recipe: SequentialRecipe | SelfTrainingRecipe, estimates: Sequence[TrainingEstimate]) -> str:
    """The time of a whole pipeline, with the assumptions behind it."""
    first, last = estimates[0], estimates[-1]
    if isinstance(recipe, SequentialRecipe):
        again_h = NUM_AGAIN * replace(first, num_steps=recipe.again.max_steps).hours
        training_h = sum(each.hours for each in (estimates if recipe.has_ssft else estimates[1:])) + again_h
        max_tokens = _max_tokens(recipe.samples, recipe.validation_samples) + 3 * _max_tokens(recipe.test)
        if (section := recipe.self_sampling) is not None:
            per_step = section.batch.problems * section.sampling.num_samples * section.sampling.max_tokens
            max_tokens += estimates[1].num_steps * per_step
        if (held_out := recipe.validation_samples) is not None and (used := used_problems(recipe)) is not None:
            num_unused = _num_problems(held_out.problems, None) - len(used)
            num_samples = min(num_unused, held_out.limit or num_unused) * recipe.test.num_samples
            max_tokens += num_samples * recipe.test.max_tokens
    else:
        training_h = bool(recipe.supervised) * first.hours + recipe.rounds * last.hours
        num_problems = _num_problems(recipe.problems, recipe.problems_per_round)
        per_round = num_problems * recipe.sampling.num_samples * recipe.sampling.max_tokens
        max_tokens = math.ceil(recipe.rounds / recipe.sample_every) * per_round + 2 * _max_tokens(recipe.transfer)
        max_tokens += (recipe.rounds + 1) * _max_tokens(recipe.validation, recipe.test, recipe.seen)
    tokens_per_s = min(SAMPLED_WEIGHTS_PER_S / first.session.num_parameters, MAX_SAMPLED_TOKENS_PER_S)
    sampling_h = max_tokens / 4 / (tokens_per_s * first.session.process.num_ranks) / 3600
    return (
        f"They take roughly {training_h + sampling_h:,.1f} hours: {training_h:,.1f} to train, and {sampling_h:,.1f} to "
        f"sample, if a sample takes a quarter of max_tokens and a GPU writes {tokens_per_s:,.0f} tokens/s. These "
        "speeds are assumed, not measured."
    )


def _max_tokens(*sections: SamplesSection | None) -> int:
    return sum(_num_problems(one.problems, one.limit) * one.num_samples * one.max_tokens for one in sections if one)


def _num_problems(path: Path, limit: int | None) -> int:
    return sum(1 for _ in itertools.islice(read_problems([path]), limit))


@dataclass(frozen=True)
class MadeUp:
    """Samples with lengths between a quarter of `max_tokens` and all of it, every second one correct."""

    problems: Sequence[ProblemRow]
    num_samples: int
    max_tokens: int

    def training(self, section: str, make_job: MakeJob, recipe: Any, path: Path, num_gpus: int) -> Training:
        """Count a training on the samples of some problems, and scale its steps to all of them."""
        needed = math.ceil(NUM_STEPS * recipe.batch.tokens / (self.num_samples * self.max_tokens))
        problems = self.problems[: max(MIN_PROBLEMS, needed)]
        with atomic_file(path) as file:
            write_lines(self._lines(problems, load_tokenizer(recipe.model.from_)), file)
        needs = estimate(make_job, changed(recipe, {"length.skip_too_long": True}), num_gpus=num_gpus)
        if recipe.run.max_steps is None:
            needs = replace(needs, num_steps=round(needs.num_steps * len(self.problems) / len(problems)))
        note = (
            f"on made-up samples: {self.num_samples:,} for each of {len(self.problems):,} problems, with "
            f"{self.max_tokens // 4:,} to {self.max_tokens:,} tokens"
        )
        return Training(section, make_job, needs, note)

    def _lines(self, problems: Sequence[ProblemRow], tokenizer: Any) -> Iterator[str]:
        per_repeat = len(tokenizer(WORDS * 10, add_special_tokens=False)["input_ids"]) / 10
        lengths = random.Random(0)
        for problem, sample in itertools.product(problems, range(self.num_samples)):
            length = lengths.randint(self.max_tokens // 4, self.max_tokens) if sample else self.max_tokens
            row = {
                "id": problem.id,
                "sample": sample,
                "problem": problem.problem,
                "expected_answer": "0",
                "generation": f"{sample}{WORDS * int(length / per_repeat)}",
                "predicted_answer": str(sample % 2),
                "symbolic_correct": sample % 2 == 0,
            }
            yield json.dumps(row)
