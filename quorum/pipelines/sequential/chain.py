"""The optional stages of a sequence: the solutions that the generator found, and a calibration."""

import json
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from quorum.api.calibration import FEWEST_PROBLEMS, calibrate
from quorum.errors import InputError
from quorum.generator.self_sampling.recipe import REFERENCES, Kind
from quorum.generator.ssft.recipe import SourceSection
from quorum.models.model_folder import read_card, write_card
from quorum.pipelines.model_stages import place_model, samples_stage, scores_stage
from quorum.pipelines.sections import SamplesSection
from quorum.pipelines.self_training.work import KEPT, select
from quorum.pipelines.sequential.recipe import CORRECT, SequentialRecipe
from quorum.pipelines.stages import Settings, Stage, input_settings
from quorum.problems import read_problems
from quorum.problems.held_out import problem_hash
from quorum.reranking.grading.grade import grade_rows
from quorum.samples import read_rows
from quorum.samples.write import atomic_file, write_lines
from quorum.terminal import say

FOUND, CALIBRATION = "found", "calibration"
TOO_FEW = (
    f"The evaluator will not be calibrated: that takes {FEWEST_PROBLEMS} problems of `validation_samples` that choose "
    "no checkpoint. Leave some with `validation_samples.limit` and `generator.validation.limit`, or run `quorum "
    "calibrate` afterwards."
)


def found_stage(self_sampled: Stage, kind: Kind) -> Stage:
    """The fully correct solutions in the buffers: the references, and those that self-sampling found."""
    inputs = {"model": self_sampled}
    settings = {**input_settings(inputs), "field": REFERENCES[kind]}
    return Stage(name=FOUND, settings=settings, inputs=inputs, work=_write_found, output="solutions.jsonl")


def found_source(kind: Kind) -> SourceSection:
    """How SSFT reads the result of `found_stage`."""
    return SourceSection(path=Path(FOUND), fields={"problem": "problem", "solution": REFERENCES[kind]})


def correct_stage(samples: Stage, section: SamplesSection) -> Stage:
    """The distinct correct samples, at most as many of a problem as ReST-EM keeps."""
    settings = {"keep": {"distinct": "text"}, "round": 1, "trials": None, "num_samples": section.num_samples}
    inputs = {"rows": samples}
    return Stage(name=CORRECT, settings=input_settings(inputs) | settings, inputs=inputs, work=select, output=KEPT)


def _write_found(settings: Settings, folder: Path) -> None:
    from quorum.training.run_folder import RunFolder  # imports PyTorch

    buffers = RunFolder(Path(settings["model"]).parent).buffers
    rows = (
        {"id": f"{buffer['task_id']}/{number}", "problem": buffer["metadata"]["text"], settings["field"]: solution}
        for buffer in map(json.loads, buffers.read_bytes().splitlines())
        for number, solution in enumerate(buffer["saved_fcp_programs"])
    )
    with atomic_file(folder / "solutions.jsonl") as file:
        write_lines(map(json.dumps, rows), file)


def used_problems(recipe: SequentialRecipe) -> list[int] | None:
    """The places of the problems of `validation_samples` that choose a checkpoint; None if too few are left."""
    if (own := recipe.validation_samples) is None:
        return None
    sections = (recipe.generator.validation, recipe.self_sampling.evaluation if recipe.self_sampling else None)
    choosing: list[tuple[Path, int | None]] = [(section.path, section.limit) for section in sections if section]
    if recipe.evaluator.validation is not None and recipe.evaluator.validation.every is not None:
        choosing.append((own.problems, own.limit))
    seen = {problem_hash(row.problem) for path, limit in choosing for row in list(read_problems([path]))[:limit]}
    rows = list(read_problems([own.problems]))
    used = [place for place, row in enumerate(rows) if problem_hash(row.problem) in seen]
    return used if min(len(rows) - len(used), own.limit or len(rows)) >= FEWEST_PROBLEMS else None


def calibration_stage(section: SamplesSection, used: Sequence[int], *, generator: Stage, evaluator: Stage) -> Stage:
    """The evaluator with a calibration for these samples of the generator, without the problems at some places."""
    samples = samples_stage(f"{CALIBRATION}-samples", section, generator)
    if used:
        unused = Stage(
            name=f"{CALIBRATION}-problems",
            settings={**input_settings(["problems"]), "used": list(used)},
            inputs={"problems": section.problems},
            work=_write_unused,
            output="problems.jsonl",
        )
        samples = replace(samples, inputs={**samples.inputs, "problems": unused})
    inputs = {"scores": scores_stage(f"{CALIBRATION}-scores", samples, evaluator), "model": evaluator}
    return Stage(name=CALIBRATION, settings=input_settings(inputs), inputs=inputs, work=_calibrate, output="model")


def _write_unused(settings: Settings, folder: Path) -> None:
    rows, used = read_problems([Path(settings["problems"])]), set(settings["used"])
    with atomic_file(folder / "problems.jsonl") as file:
        write_lines((row.to_json() for place, row in enumerate(rows) if place not in used), file)


def _calibrate(settings: Settings, folder: Path) -> None:
    place_model(Path(settings["model"]), folder / "model")
    try:
        calibration = calibrate(grade_rows(read_rows([Path(settings["scores"])]), workers=1).problems)
    except InputError as error:  # the models can still be compared
        say(f"warning: the evaluator is not calibrated: {error}")
        return
    card = read_card(folder / "model")
    assert card is not None
    write_card(card.model_copy(update={"calibration": calibration.model_dump(mode="json")}), folder / "model")


def place_calibration(model: Path, folder: Path) -> None:
    """Copy the card of a calibrated model, unless `quorum calibrate` has calibrated the folder. Only it names files."""
    placed = read_card(folder)
    if placed is not None and (placed.calibration or {}).get("files"):
        say(f"{folder} keeps the calibration from `quorum calibrate`.")
    elif (card := read_card(model)) is not None:
        write_card(card, folder)
