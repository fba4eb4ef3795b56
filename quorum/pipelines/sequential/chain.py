"""The stages that a sequence with self-sampling adds: the solutions that were found, and a calibration."""

import json
from pathlib import Path

from quorum.api.calibration import calibrate
from quorum.generator.self_sampling.recipe import Kind
from quorum.generator.ssft.recipe import SourceSection
from quorum.models.model_folder import read_card, write_card
from quorum.pipelines.model_stages import SamplesSection, place_model, samples_stage, scores_stage
from quorum.pipelines.stages import Settings, Stage, input_settings
from quorum.reranking.grading.grade import grade_rows
from quorum.samples import read_rows
from quorum.samples.write import atomic_file, write_lines
from quorum.training.run_folder import RunFolder

FOUND, CALIBRATION = "found", "calibration"
_FIELDS: dict[Kind, str] = {"programs": "program", "words": "solution"}


def found_stage(self_sampled: Stage, kind: Kind) -> Stage:
    """The fully correct solutions in the buffers: the references, and those that self-sampling found."""
    inputs = {"model": self_sampled}
    settings = {**input_settings(inputs), "field": _FIELDS[kind]}
    return Stage(name=FOUND, settings=settings, inputs=inputs, work=_write_found, output="solutions.jsonl")


def found_source(kind: Kind) -> SourceSection:
    """How SSFT reads the result of `found_stage`."""
    return SourceSection(path=Path(FOUND), fields={"problem": "problem", "solution": _FIELDS[kind]})


def _write_found(settings: Settings, folder: Path) -> None:
    buffers = RunFolder(Path(settings["model"]).parent).buffers
    rows = (
        {"id": f"{buffer['task_id']}/{number}", "problem": buffer["metadata"]["text"], settings["field"]: solution}
        for buffer in map(json.loads, buffers.read_bytes().splitlines())
        for number, solution in enumerate(buffer["saved_fcp_programs"])
    )
    with atomic_file(folder / "solutions.jsonl") as file:
        write_lines(map(json.dumps, rows), file)


def calibration_stage(section: SamplesSection, *, generator: Stage, evaluator: Stage) -> Stage:
    """The evaluator with a calibration for these samples of the generator."""
    samples = samples_stage(f"{CALIBRATION}-samples", section, generator)
    inputs = {"scores": scores_stage(f"{CALIBRATION}-scores", samples, evaluator), "model": evaluator}
    return Stage(name=CALIBRATION, settings=input_settings(inputs), inputs=inputs, work=_calibrate, output="model")


def _calibrate(settings: Settings, folder: Path) -> None:
    calibration = calibrate(grade_rows(read_rows([Path(settings["scores"])]), workers=1).problems)
    place_model(Path(settings["model"]), folder / "model")
    card = read_card(folder / "model")
    assert card is not None
    write_card(card.model_copy(update={"calibration": calibration.model_dump(mode="json")}), folder / "model")
