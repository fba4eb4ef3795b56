"""The work of a round's stages."""

import itertools
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from quorum.config import check_recipe
from quorum.generator.batch import SamplingPlan
from quorum.models.prompts import SolutionPrompt
from quorum.pipelines.model_stages import sample_problems
from quorum.pipelines.sections import VllmOptions
from quorum.pipelines.self_training.recipe import (
    BackTranslationSection,
    Grading,
    KeepSection,
    MajoritySection,
    RoundSamplesSection,
    TrialsSection,
)
from quorum.pipelines.self_training.selection import (
    by_problem,
    hinted_problems,
    kept_rows,
    new_problems,
    problems_of_round,
    solutions_to_translate,
    unfinished_problems,
    verified,
    voted,
    weighted,
)
from quorum.pipelines.stages import Settings
from quorum.problems import HeldOut, ProblemRow, read_examples, read_problems
from quorum.programs import execute_many
from quorum.programs.testing import SampledProgram, answer_for, grade_programs
from quorum.samples import Row, read_rows, write_rows
from quorum.samples.write import atomic_file, write_lines
from quorum.seeds import sample_seed

SAMPLES, GRADED, KEPT, WEIGHTED = "samples.jsonl", "graded.jsonl", "kept.jsonl", "weighted.jsonl"
WRITTEN = "problems.jsonl"
HINT_WAVE, WRITTEN_WAVE, QUESTION_WAVE = -1, -2, -3


def draw(settings: Settings, folder: Path, *, vllm: VllmOptions = None) -> None:
    """Sample a round's problems; in later waves only unfinished ones, and with a hint only unsolved ones."""
    sampling = check_recipe(RoundSamplesSection, settings["sampling"], folder.name)
    problems = problems_of_round(_problems(settings), settings["round"], settings["problems_per_round"])
    rows = by_problem(_rows(settings.get("rows")))
    if settings.get("hint") is not None:
        problems = hinted_problems(problems, rows, settings["hint"])
    elif settings["wave"] > 0:
        trials = check_recipe(TrialsSection, settings["trials"], folder.name)
        problems = unfinished_problems(problems, rows, trials, num_samples=sampling.num_samples)
    if not problems:
        write_rows([], folder / SAMPLES)
        return
    examples = read_examples(Path(settings["examples"]), solutions=sampling.solutions) if "examples" in settings else ()
    plan = SamplingPlan(
        num_samples=settings["num_samples"],
        params=sampling.params,
        seed=wave_seed(sampling.seed, round_number=settings["round"], wave=settings["wave"]),
        prompt=SolutionPrompt(examples=examples),
        keep_fields=(),
        problems_per_call=sampling.problems_per_call,
    )
    sample_problems(settings["model"], problems, folder / SAMPLES, plan, options=sampling, vllm=vllm)


def write_problems(settings: Settings, folder: Path, *, vllm: VllmOptions = None) -> None:
    """Write new problems by back-translation."""
    section = check_recipe(BackTranslationSection, settings["back_translation"], folder.name)
    seed = wave_seed(settings["seed"], round_number=settings["round"], wave=QUESTION_WAVE)
    solutions = solutions_to_translate(by_problem(_rows(settings["rows"])), section, seed=seed)
    if solutions:
        plan = SamplingPlan(
            num_samples=1,
            params=section.params,
            seed=seed,
            keep_fields=(),
            problems_per_call=settings["problems_per_call"],
        )
        sample_problems(section.writer, solutions, folder / SAMPLES, plan, unit="questions", vllm=vllm)
    known = [HeldOut.read(Path(path)) for path in settings["known"]]
    problems = new_problems(_rows(str(folder / SAMPLES)) if solutions else [], known)
    with atomic_file(folder / WRITTEN) as file:
        write_lines((problem.to_json() for problem in problems), file)


def grade_samples(settings: Settings, folder: Path) -> None:
    """Grade samples and append them to those of earlier waves."""
    problems = {problem.id: problem for problem in _problems(settings)}
    rows = by_problem(_rows(settings.get("rows")))
    for row in graded_rows(_rows(settings["samples"]), settings["grading"], problems):
        moved = row.model_copy(update={"sample": row.sample + settings["first_sample"]})
        rows.setdefault(row.id, []).append(moved)
    if "majority" in settings:
        section = check_recipe(MajoritySection, settings["majority"], folder.name)
        rows = {name: voted(samples, section) for name, samples in rows.items()}
    write_rows(itertools.chain.from_iterable(rows.values()), folder / GRADED)


def select(settings: Settings, folder: Path) -> None:
    """Select the samples to learn from."""
    rows = by_problem(_rows(settings["rows"]))
    if "written" in settings:
        section = check_recipe(BackTranslationSection, settings["back_translation"], folder.name)
        rows |= verified(by_problem(_rows(settings["written"])), section)
    kept = kept_rows(
        rows,
        by_problem(_rows(settings.get("hinted"))),
        check_recipe(KeepSection, settings["keep"], folder.name),
        round_number=settings["round"],
        trials=None if settings["trials"] is None else check_recipe(TrialsSection, settings["trials"], folder.name),
        num_samples=settings["num_samples"],
    )
    write_rows(kept, folder / KEPT)


def weigh(settings: Settings, folder: Path) -> None:
    """Repeat the kept rows according to their weights. The result may contain a key several times."""
    keep = check_recipe(KeepSection, settings["keep"], folder.name)
    rows = weighted(_rows(settings["kept"]), keep, round_number=settings["round"])
    with atomic_file(folder / WEIGHTED) as file:
        write_lines((row.to_json() for row in rows), file)


def graded_rows(rows: Sequence[Row], grading: Grading, problems: Mapping[str, ProblemRow]) -> list[Row]:
    """Add answers and grades to samples.

    The answer of a program is its result, and that of tested code its behavior; see `grade_programs`.

    Args:
        rows: samples; texts are graded already and returned unchanged.
        problems: by id; needed for tests.

    Raises:
        InputError: a problem has no unit tests, or bubblewrap is missing.
    """
    if grading == "text":
        return list(rows)
    if grading == "tests":
        return grade_programs([SampledProgram(row, problems[row.id]) for row in rows])
    graded = []
    for row, execution in zip(rows, execute_many([row.generation for row in rows]), strict=True):
        expected = row.expected_answer
        answer = execution.answer_text if expected is None else answer_for(execution, expected)
        is_correct = None if expected is None else answer == expected
        graded.append(_with_grade(row, predicted_answer=answer, symbolic_correct=is_correct))
    return graded


def wave_seed(run_seed: int, *, round_number: int, wave: int) -> int:
    """The seed of one wave of one round."""
    return sample_seed(run_seed, f"round {round_number}", wave)


def _with_grade(row: Row, **fields: Any) -> Row:
    return Row.model_validate({**row.model_dump(exclude_unset=True), **fields, "language": "arithmetic"})


def _problems(settings: Settings) -> list[ProblemRow]:
    path = Path(settings["problems"])
    return list(read_problems([path])) if path.stat().st_size else []  # back-translation may find no new problem


def _rows(path: str | None) -> list[Row]:
    """The rows of a file; none if there is no file or it is empty."""
    if path is None or not Path(path).stat().st_size:
        return []
    return list(read_rows([Path(path)]))
