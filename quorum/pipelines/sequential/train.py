"""Training in sequence: the run and its stages."""

import json
import shlex
from collections.abc import Mapping, Sequence
from pathlib import Path

from quorum.generator.ssft.recipe import SsftRecipe
from quorum.generator.ssft.rows import check_source
from quorum.models.model_folder import read_card
from quorum.pipelines.model_stages import place_model, samples_stage, scores_stage, training_stage
from quorum.pipelines.sequential.chain import (
    CALIBRATION,
    TOO_FEW,
    calibration_stage,
    found_source,
    found_stage,
    place_calibration,
    used_problems,
)
from quorum.pipelines.sequential.choice import (
    NO_VALIDATION,
    choice_reason,
    choice_stage,
    choosing_samples,
    finished_without_choice,
)
from quorum.pipelines.sequential.comparison import (
    BASE,
    CHOICE,
    COMPARISON,
    CONTROL,
    SCORES,
    SELF_SAMPLING,
    SEQUENCE,
    compare_samples,
)
from quorum.pipelines.sequential.recipe import GENERATOR, SAMPLES, VALIDATION_SAMPLES, AgainSection, SequentialRecipe
from quorum.pipelines.stages import Stage, StageResult, input_settings, run_stages, stages_for, start_pipeline
from quorum.problems import HeldOut, check_apart, read_examples, read_problems
from quorum.problems.named import with_problem_files
from quorum.runs.ranks import is_first
from quorum.samples.write import atomic_file
from quorum.terminal import say
from quorum.training.settings import ModelSection

EVALUATOR = "evaluator"
PLACED = {SEQUENCE: GENERATOR, EVALUATOR: EVALUATOR}  # stages whose models get a folder in that of the run
TITLES = {SEQUENCE: "sequence", CONTROL: "control", GENERATOR: "first generator"}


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
    held_out = [HeldOut.read(path) for path in recipe.held_out_files]
    for source in recipe.generator.data:
        check_source(source, held_out)
    read_examples(recipe.generator.examples, held_out=held_out)
    read_examples(recipe.test.examples, held_out=held_out, solutions=recipe.test.solutions)
    learned = [recipe.samples.problems, *(recipe.evaluator.warmup.paths if recipe.evaluator.warmup else ())]
    if recipe.self_sampling is not None:
        learned.append(recipe.self_sampling.data.path)
    for path in learned:
        check_apart(((row.id, row.problem) for row in read_problems([path])), held_out, name=str(path))
    used = used_problems(recipe)
    if used is None and recipe.validation_samples is not None and is_first():
        say(TOO_FEW)
    chooses = recipe.self_sampling is not None and (overwrite or not finished_without_choice(recipe, folder))
    if chooses and choosing_samples(recipe) is None and is_first():
        say(NO_VALIDATION)

    def place(stage: str, result: StageResult) -> None:  # at once, so that a failed test loses neither model
        if stage in PLACED:
            place_model(result.output, folder / PLACED[stage])
        elif stage == CALIBRATION:
            place_calibration(result.output, folder / EVALUATOR)
        elif stage == CHOICE:
            say(choice_reason(result.output))

    stages = sequential_stages(recipe, used, chooses=chooses)
    done = run_stages(stages, start_pipeline(recipe, folder), say=say, overwrite=overwrite, on_result=place)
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
    generators = {SEQUENCE: folder / GENERATOR, CONTROL: done[CONTROL].output, GENERATOR: done[GENERATOR].output}
    best, reason = recommend({name: _validation_accuracy(model) for name, model in generators.items()})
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


def sequential_stages(
    recipe: SequentialRecipe, used: Sequence[int] | None = None, *, chooses: bool = True
) -> list[Stage]:
    """All stages in order. The last one measures what the evaluator adds, and compares the generators.

    Args:
        used: from `used_problems`; None leaves the evaluator uncalibrated.
        chooses: compare self-sampling with SSFT; else go on from self-sampling.
    """
    generator = first = training_stage(GENERATOR, recipe.generator, {})
    last, found = recipe.generator, {}
    if (section := recipe.self_sampling) is not None:
        generator = self_sampled = training_stage(SELF_SAMPLING, section, {"model.from": first})
        if chooses:
            generator = choice_stage(choosing_samples(recipe), generator=first, self_sampled=self_sampled)
        others = [source for source in last.data if source.path != section.data.path or section.data.limit]
        last = last.model_copy(update={"data": (found_source(section.solutions), *others)})
        found = {"data.0.path": found_stage(self_sampled, section.solutions)}
    sources = {"data.paths.0": samples_stage(SAMPLES, recipe.samples, generator)}
    if recipe.evaluator.validation is not None:
        assert recipe.validation_samples is not None
        validation = samples_stage(VALIDATION_SAMPLES, recipe.validation_samples, generator)
        sources["validation.paths.0"] = validation
    evaluator = training_stage(EVALUATOR, recipe.evaluator, {**sources, "model.from": generator})
    models = {
        SEQUENCE: generator_again(SEQUENCE, last, recipe.again, evaluator, found),
        CONTROL: generator_again(CONTROL, last, recipe.again, generator, found),
        GENERATOR: first,
    }
    tests = _test_stages(recipe, models)
    tests[SCORES] = scores_stage(f"test-{SCORES}", tests[SEQUENCE], evaluator)
    test = recipe.test.model_copy(update={"examples": None}) if recipe.test.prompt else recipe.test
    if section is not None:
        greedy = test.model_copy(update={"num_samples": 1})
        tests[SELF_SAMPLING] = samples_stage(f"test-{SELF_SAMPLING}", greedy, self_sampled, greedy=True)
        if chooses:
            tests[CHOICE] = generator
    if used is not None and (held_out := recipe.validation_samples) is not None:
        drawn = test.model_copy(update={"problems": held_out.problems, "limit": held_out.limit})
        calibrated = calibration_stage(drawn, used, generator=models[SEQUENCE], evaluator=evaluator)
        tests[SCORES] = scores_stage(f"test-{SCORES}", tests[SEQUENCE], calibrated, calibration={})
    comparison = Stage(
        name=COMPARISON,
        settings=input_settings(tests),
        inputs=tests,
        work=compare_samples,
        output="comparison.json",
    )
    return stages_for([comparison])


def _test_stages(recipe: SequentialRecipe, models: Mapping[str, Stage]) -> dict[str, Stage]:
    """Test samples of each model. Trained ones know their prompt, so one in the recipe is for the base model."""
    test, base, stages = recipe.test, recipe.generator.model.from_, {}
    if test.prompt is not None and base is not None:
        stages[BASE] = samples_stage(f"test-{BASE}", test.model_copy(update={"num_samples": 1}), base, greedy=True)
        test = test.model_copy(update={"examples": None})
    return {name: samples_stage(f"test-{name}", test, model, greedy=True) for name, model in models.items()} | stages


def generator_again(
    name: str, recipe: SsftRecipe, again: AgainSection, start: Stage, data: Mapping[str, Stage]
) -> Stage:
    """Train a generator for some more steps.

    Args:
        recipe: of the first training.
        again: what differs from it.
        start: the model to start from: the evaluator, or for the control the generator before it.
        data: the stages that write sources of the recipe, by their places.
    """
    validation = recipe.validation and recipe.validation.model_copy(update={"every": again.validate_every})
    further = recipe.model_copy(
        update={
            "seed": again.seed,
            "model": ModelSection(from_=start.name, attention=recipe.model.attention),
            "tokenizer": None,
            "validation": validation,
            "optimizer": again.optimizer,
            "run": recipe.run.model_copy(update={"max_steps": again.max_steps, "epochs": None}),
        }
    )
    return training_stage(name, further, {**data, "model.from": start})
