"""A run of self-training: rounds until the last one or until validation stops improving, then the analysis."""

import json
from pathlib import Path

from quorum.errors import InputError
from quorum.generator.ssft.rows import check_source
from quorum.loading.by_name import model_card
from quorum.models.loading import load_tokenizer
from quorum.models.model_folder import ModelCard
from quorum.models.options import PromptOptions
from quorum.models.prompts import uses_chat
from quorum.pipelines.model_stages import place_model
from quorum.pipelines.self_training.analysis import (
    analyse,
    best_round,
    best_trained_round,
    should_stop,
    validation_accuracy,
)
from quorum.pipelines.self_training.markdown import by_round, conclusion, to_markdown
from quorum.pipelines.self_training.plan import base_round, next_round, transfer_stage
from quorum.pipelines.self_training.recipe import SelfTrainingRecipe
from quorum.pipelines.stages import Stage, run_stages, stages_for, start_pipeline
from quorum.problems import HeldOut, check_apart, read_examples, read_problems
from quorum.problems.named import with_problem_files
from quorum.runs.ranks import is_first
from quorum.samples.write import atomic_file, remove_folder
from quorum.terminal import say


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
    card = None if recipe.model is None else model_card(recipe.model, "generator")
    _check_prompt(recipe, card)
    recipe = with_chat(recipe, card)
    held_out = [HeldOut.read(path) for path in recipe.held_out_files]
    problems = ((row.id, row.problem) for row in read_problems([recipe.problems]))
    check_apart(problems, held_out, name=str(recipe.problems))
    supervised = () if recipe.supervised is None else recipe.supervised.data
    for source in (*supervised, *recipe.training.data[1:]):  # the first one is the round's own samples
        check_source(source, held_out)
    for path in {recipe.sampling.examples, recipe.training.examples}:
        read_examples(path, held_out=held_out)
    if recipe.supervised is not None:
        read_examples(recipe.supervised.examples, held_out=held_out)
    stages = start_pipeline(recipe, folder)

    rounds = [base_round(recipe)]
    done = run_stages(rounds[0].stages, stages, say=say, overwrite=overwrite)
    accuracies = [validation_accuracy(rounds[0], done, seed=recipe.seed)]
    while len(rounds) <= recipe.rounds and not should_stop(accuracies, recipe.patience):
        rounds.append(next_round(recipe, rounds))
        if is_first():
            say(f"round {len(rounds) - 1} of {recipe.rounds}")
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


def with_chat(recipe: SelfTrainingRecipe, card: ModelCard | None) -> SelfTrainingRecipe:
    """Train with a chat template if the base model uses one, unless the recipe says otherwise."""
    if "chat" in recipe.training.model_fields_set:
        return recipe
    if recipe.supervised is not None:
        chat = recipe.supervised.chat
    elif recipe.sampling.chat is not None:
        chat = recipe.sampling.chat
    else:
        assert recipe.model is not None
        chat = uses_chat(load_tokenizer(recipe.model), card)
    return recipe.model_copy(update={"training": recipe.training.model_copy(update={"chat": chat})})
