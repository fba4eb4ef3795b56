"""Training in sequence: the run, and what it recommends in the end."""

import json
import shlex
from collections.abc import Mapping
from pathlib import Path

from quorum.models.model_folder import read_card
from quorum.pipelines.checks import say_once
from quorum.pipelines.model_stages import place_model
from quorum.pipelines.sequential.base_model import with_base_prompt
from quorum.pipelines.sequential.chain import CALIBRATION, TOO_FEW, place_calibration, used_problems
from quorum.pipelines.sequential.checks import check_sequence
from quorum.pipelines.sequential.choice import (
    NO_VALIDATION,
    choice_reason,
    choosing_samples,
    finished_without_choice,
    validation_accuracy,
)
from quorum.pipelines.sequential.comparison import BASE, CHOICE, COMPARISON, CONTROL, SEQUENCE
from quorum.pipelines.sequential.plan import EVALUATOR, sequential_stages
from quorum.pipelines.sequential.recipe import GENERATOR, SequentialRecipe
from quorum.pipelines.stages import StageResult, run_stages, start_pipeline
from quorum.problems.named import with_problem_files
from quorum.runs.ranks import is_first
from quorum.samples.write import atomic_file
from quorum.terminal import say

PLACED = {SEQUENCE: GENERATOR, EVALUATOR: EVALUATOR}  # stages whose models get a folder in that of the run
TITLES = {SEQUENCE: "sequence", CONTROL: "control", GENERATOR: "first generator", BASE: "base model"}


def train(recipe: SequentialRecipe, folder: Path, *, overwrite: bool = False) -> Path:
    """Run all stages that are not finished yet.

    Args:
        folder: gets the models `generator/` and `evaluator/`, `comparison.md` and `comparison.json`, the recipe, and
            `stages/` with everything in between.
        overwrite: delete all finished stages first.

    Returns:
        The model folder of the last generator in the sequence, `generator/`.

    Raises:
        InputError: the recipe, a file that it names or the folder is invalid.
        QuorumError: the disk cannot be written.
    """
    recipe = with_problem_files(recipe)
    check_sequence(recipe)
    recipe = with_base_prompt(recipe)
    used = used_problems(recipe)
    if used is None and recipe.validation_samples is not None:
        say_once(TOO_FEW)
    chooses = recipe.self_sampling is not None and (overwrite or not finished_without_choice(recipe, folder))
    if chooses and choosing_samples(recipe) is None:
        say_once(NO_VALIDATION)

    def place(stage: str, result: StageResult) -> None:  # at once, so that a failed test loses neither model
        if stage in PLACED:
            place_model(result.output, folder / PLACED[stage])
        elif stage == CALIBRATION:
            place_calibration(result.output, folder / EVALUATOR)
        elif stage == CHOICE:
            say(choice_reason(result.output))

    stages = sequential_stages(recipe, used, chooses=chooses)
    stages_folder = start_pipeline(recipe, folder, results=(*PLACED.values(), "comparison.md", "comparison.json"))
    done = run_stages(stages, stages_folder, say=say, overwrite=overwrite, on_result=place)
    if is_first():
        _finish(recipe, folder, done)
    return folder / GENERATOR


def _finish(recipe: SequentialRecipe, folder: Path, done: Mapping[str, StageResult]) -> None:
    """Copy the comparison to the run's folder, and say which models to use."""
    comparison = done[COMPARISON].output
    for path in (comparison.with_name("comparison.md"), comparison):
        with atomic_file(folder / path.name) as file:
            file.write(path.read_bytes())
    results = json.loads(comparison.read_bytes())
    trained = {name: done[name].output for name in (CONTROL, GENERATOR) if name in done}
    generators = {SEQUENCE: folder / GENERATOR, **trained}
    accuracies = {name: _validation_accuracy(model) for name, model in generators.items()}
    if f"validation-{BASE}" in done:
        generators[BASE] = Path(recipe.generator.model.from_ or "")
        accuracies[BASE] = validation_accuracy(done[f"validation-{BASE}"].output)
    best, reason = recommend(accuracies)
    options = ""
    if CALIBRATION in done and (card := read_card(done[CALIBRATION].output)) and card.calibration:
        if best != SEQUENCE:
            reason += f" First run `quorum calibrate` on samples of {generators[best]}."
        reason += " The evaluator is calibrated for the sequence, sampled as in the test and in the commands below."
        best, test = SEQUENCE, recipe.test
        options = f" --n {test.num_samples} --temperature {test.temperature:g} --top-p {test.top_p:g}"
        options += f" --top-k {test.top_k}" * bool(test.top_k) + f" --max-tokens {test.max_tokens}"
    models = shlex.join(["--generator", str(generators[best]), "--evaluator", str(folder / EVALUATOR)]) + options
    if CHOICE in done:
        reason = f"After self-sampling: {choice_reason(done[CHOICE].output)}\n{reason}"
    summary = results.get("summary", results["reranking"]["conclusion"])  # a stored comparison may have none
    say(f"\n{summary}\n{results['conclusion']}\n{reason}")
    say(f"To solve problems:\n  quorum solve -i {shlex.quote(str(recipe.test.problems))} --limit 5 {models}")
    say(f"To serve the models:\n  quorum serve {models}")


def _validation_accuracy(model: Path) -> float | None:
    card = read_card(model)
    return None if card is None else (card.figures or {}).get("validation_accuracy")


def recommend(accuracies: Mapping[str, float | None]) -> tuple[str, str]:
    """The generator with the best validation accuracy, and a sentence that says so. The sequence wins ties.

    Test problems never choose, or the test results would look better than they are.
    """
    measured = {name: accuracy for name, accuracy in accuracies.items() if accuracy is not None}
    if len(measured) < len(accuracies):
        return SEQUENCE, (
            "The commands below use the sequence, which may not be the best generator. To choose one on held-out "
            "problems, set `generator.validation`."
        )
    best = max(measured, key=lambda name: (measured[name], name == SEQUENCE))
    listed = ", ".join(f"{TITLES[name]} {accuracy:.1%}" for name, accuracy in measured.items())
    instead = "" if best == SEQUENCE else f" instead of the sequence in {GENERATOR}/"
    return best, f"Accuracy on validation problems: {listed}. Use the {TITLES[best]}{instead}."
