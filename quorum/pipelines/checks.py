"""Checks before a pipeline's first stage, so that a mistake in a late one does not show after hours.

Only `check_models` imports PyTorch, so a mistake in a file is reported at once.
"""

import contextlib
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

from quorum.errors import InputError
from quorum.evaluator.recipe import EvaluatorRecipe
from quorum.generator.ssft.recipe import SourceSection, SsftRecipe
from quorum.generator.ssft.rows import check_source, describe_source
from quorum.pipelines.model_stages import with_prompt_text
from quorum.pipelines.sections import SamplesSection
from quorum.problems import HeldOut, check_apart, read_examples, read_problems
from quorum.runs.ranks import is_first
from quorum.terminal import say
from quorum.training.deepspeed_config import deepspeed_config
from quorum.training.problem_files import describe_columns, held_out_problems, ids_and_texts
from quorum.training.settings import TrainingRecipe

STAND_IN_VOCABULARY = 2048  # for a tokenizer that is yet to be trained


def say_once(text: str) -> None:
    """Print a message in the first process only."""
    if is_first():
        say(text)


def check_problems(path: Path, held_out: Sequence[HeldOut]) -> None:
    """Raise InputError if a file of problems cannot be read, or contains a held-out problem."""
    check_apart(((row.id, row.problem) for row in read_problems([path])), held_out, name=str(path))


def check_samples(name: str, section: SamplesSection, held_out: Sequence[HeldOut], *, is_text: bool = True) -> None:
    """Check the problems, the prompt and the examples of some samples, and say which columns are read.

    Args:
        held_out: problems that must not be examples.
        is_text: whether the samples are graded by expected answers, not by unit tests.
    """
    say_once(f"{name}: {describe_columns(section.problems, 'expected_answer')}")
    check_problems(section.problems, ())
    if is_text:
        held_out_problems(section.problems, limit=1)
    with_prompt_text(section)
    read_examples(section.examples, held_out=held_out, solutions=section.solutions)


def own_held_out(recipe: TrainingRecipe) -> list[HeldOut]:
    """The problems that a generator is validated on, and those in `disjoint_from`."""
    held_out = list(map(HeldOut.read, recipe.disjoint_from))
    if isinstance(recipe, SsftRecipe) and (section := recipe.validation) is not None:
        problems = held_out_problems(section.path, limit=section.limit)
        held_out.append(HeldOut.of("validation", ids_and_texts(problems)))
    return held_out


def check_ssft(name: str, recipe: SsftRecipe, sources: Sequence[SourceSection], held_out: Sequence[HeldOut]) -> None:
    """Check the examples of a training and those of its sources that exist already, and say which columns are read."""
    held_out = [*held_out, *own_held_out(recipe)]
    for source in sources:
        say_once(f"{name}: {describe_source(source)}")
        check_source(source, held_out)
    read_examples(recipe.examples, held_out=held_out)


def check_models(first: SsftRecipe, trainings: Mapping[str, TrainingRecipe]) -> None:
    """Try the settings of each training on a model without weights.

    Args:
        first: the training whose model and tokenizer the others start from.
        trainings: by their sections in the recipe.

    Raises:
        InputError: the model does not exist, or does not support some setting.
    """
    import torch

    from quorum.evaluator.training.added_layers import add_layers
    from quorum.evaluator.verdict import audit_labels
    from quorum.models.loading import load_tokenizer
    from quorum.training.fake_engine import meta_model
    from quorum.training.models import add_adapters, model_source, train_bpe

    source = first.model.from_ if first.tokenizer is None else first.tokenizer.from_
    tokenizer = train_bpe(["", ""], STAND_IN_VOCABULARY) if source is None else load_tokenizer(model_source(source))
    for name, recipe in trainings.items():
        model = meta_model(first.model, tokenizer, dtype=torch.float32)
        with _in_section(name):
            deepspeed_config(recipe.run, num_ranks=1)
            if isinstance(recipe, EvaluatorRecipe):
                labels = audit_labels(tokenizer).first_tokens
                if recipe.added_layers:
                    add_layers(model, recipe.added_layers, labels=labels, seed=recipe.seed)
            if recipe.lora is not None:
                add_adapters(model, recipe.lora, seed=recipe.seed)


@contextlib.contextmanager
def _in_section(name: str) -> Iterator[None]:
    try:
        yield
    except InputError as error:
        raise InputError(f"{name}: {error}") from error
