"""A run of self-training: rounds until the last one or until validation stops improving, then the analysis."""

import json
from pathlib import Path

from quorum.errors import InputError
from quorum.loading.by_name import model_card
from quorum.models.model_folder import ModelCard
from quorum.models.options import PromptOptions
from quorum.pipelines.checks import check_models, check_problems, check_samples, check_ssft, own_held_out, say_once
from quorum.pipelines.model_stages import base_uses_chat, place_model
from quorum.pipelines.self_training.analysis import (
    analyse,
    best_round,
    best_trained_round,
    should_stop,
    validation_accuracy,
)
from quorum.pipelines.self_training.markdown import by_round, conclusion, to_markdown
from quorum.pipelines.self_training.plan import MEASURED, base_round, next_round, transfer_stage
from quorum.pipelines.self_training.recipe import SelfTrainingRecipe
from quorum.pipelines.stages import Stage, run_stages, stages_for, start_pipeline
from quorum.problems import HeldOut, read_examples
from quorum.problems.named import with_problem_files
from quorum.runs.ranks import is_first
from quorum.samples.write import atomic_file, remove_folder
from quorum.terminal import say
from quorum.training.problem_files import describe_columns, held_out_problems
from quorum.training.settings import ModelSection


def train(recipe: SelfTrainingRecipe, folder: Path, *, overwrite: bool = False) -> Path:
    """Run all stages that are not finished yet.

    Args:
        folder: gets `stages/`, the recipe, `analysis.md`, `analysis.json`, and the resulting model in `model/` if it
            was trained here.
        overwrite: delete all finished stages first.

    Returns:
        The model of the best round on validation, or of the last round without validation. If no round beats the base
        model, this is the base model.

    Raises:
        InputError: the recipe, a file that it names or the folder is invalid.
        QuorumError: no sample is worth learning from, or the disk cannot be written.
    """
    recipe = with_problem_files(recipe)
    check_rounds(recipe)
    recipe = with_chat(recipe)
    stages = start_pipeline(recipe, folder, results=("model", "analysis.md", "analysis.json"))

    rounds = [base_round(recipe)]
    done = run_stages(rounds[0].stages, stages, say=say, overwrite=overwrite)
    accuracies = [validation_accuracy(rounds[0], done, seed=recipe.seed)]
    while len(rounds) <= recipe.rounds and not should_stop(accuracies, recipe.patience):
        rounds.append(next_round(recipe, rounds))
        say_once(f"round {len(rounds) - 1} of {recipe.rounds}")
        done = run_stages(rounds[-1].stages, stages, say=say, before=done)
        accuracies.append(validation_accuracy(rounds[-1], done, seed=recipe.seed))

    chosen, compared = best_round(accuracies), best_trained_round(accuracies)
    model = rounds[chosen].model
    if is_first():
        if isinstance(model, Stage):
            place_model(done[model.name].output, folder / "model")
        elif (folder / "model").exists():  # from a run with other settings
            remove_folder(folder / "model")
    transfer = {}
    if recipe.transfer is not None:
        transfer = {number: transfer_stage(recipe, rounds[number]) for number in (0, compared)}
        done = run_stages(stages_for(transfer.values(), known=done), stages, say=say, before=done)
    if is_first():
        analysis = analyse(recipe, rounds, done, chosen=chosen, compared=compared, transfer=transfer, folder=folder)
        text = json.dumps(analysis, ensure_ascii=False, indent=1, allow_nan=False) + "\n"
        for name, content in (("analysis.md", to_markdown(analysis)), ("analysis.json", text)):
            with atomic_file(folder / name) as file:
                file.write(content.encode())
        say(f"{by_round(analysis)}\n\n{conclusion(analysis)}")
    return done[model.name].output if isinstance(model, Stage) else Path(model)


def check_rounds(recipe: SelfTrainingRecipe) -> None:
    """Check the data and then the models of all stages, and say which columns are read.

    Raises:
        InputError: some stage would refuse them.
    """
    _check_prompt(recipe, None if recipe.model is None else model_card(recipe.model, "generator"))
    held_out, is_text = [HeldOut.read(path) for path in recipe.held_out_files], recipe.grading != "tests"
    if recipe.supervised is not None:
        check_ssft("supervised", recipe.supervised, recipe.supervised.data, held_out)
    say_once(f"problems: {describe_columns(recipe.problems, 'expected_answer')}")
    check_problems(recipe.problems, [*held_out, *own_held_out(recipe.training)])
    if is_text and recipe.majority is None and recipe.keep.evaluator is None:
        held_out_problems(recipe.problems, limit=1)
    read_examples(recipe.sampling.examples, held_out=held_out)
    check_ssft("training", recipe.training, recipe.training.data[1:], held_out)  # the first source is the samples
    for name in (*MEASURED, "transfer"):
        if (section := getattr(recipe, name)) is not None:
            check_samples(name, section, held_out, is_text=is_text)
    if recipe.supervised is not None:
        check_models(recipe.supervised, {"supervised": recipe.supervised, "training": recipe.training})
    else:
        model = ModelSection(from_=recipe.model, attention=recipe.training.model.attention)
        check_models(recipe.training.model_copy(update={"model": model}), {"training": recipe.training})


def _check_prompt(recipe: SelfTrainingRecipe, card: ModelCard | None) -> None:
    """Refuse a prompt for the samples if the base model has its own, which it keeps."""
    if card is None and recipe.supervised is None:
        return
    for name in (*PromptOptions.model_fields, *(["examples"] if recipe.supervised else [])):
        if getattr(recipe.sampling, name) is not None:
            raise InputError(
                f"sampling.{name}: the base model keeps the prompt that it was trained with. Remove this setting, or "
                "set it in `supervised`."
            )


def with_chat(recipe: SelfTrainingRecipe) -> SelfTrainingRecipe:
    """Train with a chat template if the base model uses one, unless the recipe says otherwise."""
    if "chat" in recipe.training.model_fields_set:
        return recipe
    if recipe.supervised is not None:
        chat = recipe.supervised.chat
    else:
        assert recipe.model is not None
        chat = base_uses_chat(recipe.model, recipe.sampling)
    return recipe.model_copy(update={"training": recipe.training.model_copy(update={"chat": chat})})
