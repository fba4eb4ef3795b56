"""Train the three models, and record how many samples of each test problem are correct. The run resumes.

python -m lab.studies.overfitting.record -o runs/overfitting
"""

import argparse
import json
import re
from collections.abc import Iterable, Iterator
from functools import partial
from itertools import groupby
from pathlib import Path
from typing import NamedTuple

import numpy as np

from quorum.config import load_recipe
from quorum.generator.self_sampling.evaluation import evaluate, evaluate_in_parts
from quorum.generator.self_sampling.recipe import SelfSamplingRecipe
from quorum.generator.self_sampling.train import prepare, train
from quorum.metrics import pass_at_k
from quorum.models.loading import load_model
from quorum.models.model_folder import read_card
from quorum.models.prompts import SolutionPrompt
from quorum.models.transformers_engine import TransformersEngine
from quorum.pipelines.sections import SamplesSection
from quorum.problems import ProblemRow, read_problems
from quorum.problems.named import with_problem_files
from quorum.samples import Row, read_rows, write_rows
from quorum.samples.write import atomic_file, remove_folder, write_lines
from quorum.training.run_folder import RunFolder, open_run
from quorum.training.session import export_weights, load_checkpoint
from quorum.types import FloatArray

RECIPE, DATA = Path(__file__).with_name("recipe.yaml"), Path(__file__).with_name("counts.jsonl")
MLE = "mle"
RUNS = {MLE: "objective=mle", "fully": "partial=false", "partially": "partial=true"}
TEMPERATURES = (1.1, 1.4, 1.7, 2.0, 2.5)  # tried in turn, until Pass@50 falls


class Point(NamedTuple):
    """A checkpoint's samples at one temperature. `correct` has a count for each problem, in the order of their ids."""

    run: str
    step: int
    temperature: float
    num_samples: int
    correct: list[int]

    def pass_at(self, k: int) -> FloatArray:
        return np.array([pass_at_k(self.num_samples, count, k) for count in self.correct])

    @property
    def coverage(self) -> float:
        """Pass@k with all samples."""
        return float(self.pass_at(self.num_samples).mean())


def recorded() -> list[Point]:
    return [Point(**json.loads(line)) for line in DATA.read_bytes().splitlines()]


def points_of(run: str, samples: Path) -> Iterator[Point]:
    """Count the correct samples at each temperature. The file's name gives the step."""
    step = int(re.findall(r"\d+", samples.name)[0])
    rows = sorted(read_rows([samples]), key=lambda row: (_temperature(row), row.id))
    for temperature, own in groupby(rows, key=_temperature):
        grades = [[bool(row.symbolic_correct) for row in group] for _, group in groupby(own, key=lambda row: row.id)]
        yield Point(run, step, temperature, len(grades[0]), list(map(sum, grades)))


def _temperature(row: Row) -> float:
    return float(row.model_dump()["temperature"])


def with_several_steps(recipe: SelfSamplingRecipe, folder: Path) -> SelfSamplingRecipe:
    """Keep only the problems with several operations. SVAMP has no programs, so its equations decide."""
    recipe = with_problem_files(recipe)
    assert recipe.evaluation is not None
    svamp = read_problems([with_problem_files(SamplesSection(problems=Path("svamp:all"))).problems])
    longer = {row.id for row in svamp if len(re.findall(r" [-+*/] ", row.model_dump()["Equation"])) > 1}
    sections = {}
    for name, section in (("data", recipe.data), ("evaluation", recipe.evaluation)):
        rows = (row for row in read_problems([section.path]) if row.id in longer or "\n" in (row.program or ""))
        _write(folder / f"{name}.jsonl", map(ProblemRow.to_json, rows))
        sections[name] = section.model_copy(update={"path": folder / f"{name}.jsonl"})
    return recipe.model_copy(update=sections)


def _last_model(recipe: SelfSamplingRecipe, folder: RunFolder) -> Path:
    """The weights of the last step. The run's own model has those of the best one."""
    path = folder.path / "last"
    if not path.exists():
        with open_run(folder, recipe, overwrite=False) as process:
            session, card = prepare(recipe, folder, process).session, read_card(folder.model)
            assert card is not None
            load_checkpoint(session)
            export_weights(session, path, card=card)
    return path


def _hotter(point: Point, model: Path, recipe: SelfSamplingRecipe, folder: Path) -> Iterator[Point]:
    """The checkpoint of `point` at higher temperatures, up to the first that is worse."""
    assert recipe.evaluation is not None
    problems = list(read_problems([recipe.evaluation.path]))[: recipe.evaluation.limit]
    engine, prompt = TransformersEngine(load_model(str(model))), SolutionPrompt.from_card(read_card(model))
    for temperature in TEMPERATURES:
        path = folder / f"step-{point.step}-at-{temperature}.jsonl.gz"
        if not path.exists():
            section = recipe.evaluation.model_copy(update={"temperature": temperature})
            sample = partial(evaluate, engine, section=section, prompt=prompt, kind=recipe.solutions, name=point.run)
            parts = path.with_suffix(".parts")
            results = evaluate_in_parts(sample, problems, folder=parts)
            write_rows((Row.model_validate_json(line) for *_, lines in results for line in lines), path)
            remove_folder(parts)
        *_, hotter = points_of(point.run, path)
        yield hotter
        if hotter.coverage < point.coverage:
            return
        point = hotter


def measure(run: str, recipe: SelfSamplingRecipe, folder: RunFolder) -> list[Point]:
    """The run's curve, and higher temperatures for its last checkpoint. `mle` also gets them for its best one."""
    train(recipe, folder.path)
    points = [point for path in sorted(folder.evaluations.iterdir()) for point in points_of(run, path)]
    sampled = [point for point in points if point.temperature > 0]
    best, last = max(sampled, key=lambda point: point.coverage), sampled[-1]
    points += _hotter(last, _last_model(recipe, folder), recipe, folder.path)
    if run == MLE and best is not last:
        points += _hotter(best, folder.model, recipe, folder.path)
    return points


def _write(path: Path, lines: Iterable[str]) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    with atomic_file(path) as file:
        write_lines(lines, file)


def record(runs: Iterable[str], folder: Path) -> None:
    """Measure some runs, and replace their recorded points."""
    for run in runs:
        recipe = with_several_steps(load_recipe(SelfSamplingRecipe, RECIPE, [RUNS[run]]), folder)
        points = measure(run, recipe, RunFolder(folder / run))
        others = [point for point in recorded() if point.run != run] if DATA.exists() else []
        _write(DATA, (json.dumps(point._asdict(), separators=(",", ":")) for point in (*others, *points)))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("-o", "--output", type=Path, required=True)
    parser.add_argument("--runs", nargs="+", choices=RUNS, default=list(RUNS))
    args = parser.parse_args()
    record(args.runs, args.output)
