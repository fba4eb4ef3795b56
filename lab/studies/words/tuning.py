"""Try settings of `words-full-cpu` on its validation problems, and record the result. No test problem is sampled.

    python -m lab.studies.words.tuning -o runs/words --set test.temperature=1.2

Trials in one folder share the stages that they have in common, and so does `quorum train sequential`.
"""

import argparse
import json
from collections.abc import Iterator
from operator import attrgetter
from pathlib import Path
from statistics import fmean
from typing import NamedTuple

import numpy as np

from lab.studies.words.sequential import by_whole_numbers
from quorum.config import load_recipe
from quorum.evaluator.calibration import calibration_of
from quorum.models.model_folder import read_card
from quorum.pipelines.sequential.chain import CALIBRATION
from quorum.pipelines.sequential.comparison import accuracies
from quorum.pipelines.sequential.plan import sequential_stages
from quorum.pipelines.sequential.recipe import SequentialRecipe
from quorum.pipelines.stages import run_stages, stages_for, start_pipeline
from quorum.problems.named import with_problem_files
from quorum.reranking.display.numbers import percent
from quorum.reranking.display.tables import Table
from quorum.reranking.report.gains import gain
from quorum.samples import read_rows
from quorum.samples.write import atomic_file, write_lines
from quorum.terminal import say

RECIPE = Path(__file__).parents[3] / "recipes" / "words-full-cpu.yaml"
DATA = Path(__file__).with_name("data") / "tuning.jsonl"
TUNED = (
    "generator.run.epochs",
    "samples.num_samples",
    "samples.temperature",
    "evaluator.data.max_candidates",
    "evaluator.loss.listwise",
    "evaluator.run.epochs",
    "test.temperature",
)
SERVED = "weighted vote"


class Trial(NamedTuple):
    """The values of `TUNED`, and for each way to choose an answer, its accuracy on each problem."""

    settings: dict[str, float | None]
    correct: dict[str, list[float]]


def recorded() -> list[Trial]:
    return [Trial(**json.loads(line)) for line in DATA.read_bytes().splitlines()] if DATA.exists() else []


def measure(recipe: SequentialRecipe, folder: Path) -> Trial:
    """Run the chain up to its calibration, whose two parameters are fitted on half of the measured problems."""
    recipe = with_problem_files(recipe)
    stages = stages_for(stage for stage in sequential_stages(recipe, used=()) if stage.name == CALIBRATION)
    done = run_stages(stages, start_pipeline(recipe, folder), say=say)
    calibration = calibration_of(read_card(done[CALIBRATION].output), name=CALIBRATION)
    assert calibration is not None
    rows = [row.model_dump(exclude_unset=True) for row in read_rows([done[f"{CALIBRATION}-scores"].output])]
    served = accuracies([row | {"reward_model_score": calibration.scores(row["reward_model_score"])} for row in rows])
    by_rule = by_whole_numbers(rows)
    correct = {"any": served["pass"], "vote": served["maj1"], "whole numbers": by_rule, SERVED: served["w.rr"]}
    settings = {name: attrgetter(name)(recipe) for name in TUNED}
    return Trial(settings, {name: values.round(4).tolist() for name, values in correct.items()})


def record(trial: Trial) -> None:
    """Add a trial, or replace the one with the same settings."""
    by_settings = {tuple(each.settings.values()): each for each in (*recorded(), trial)}
    with atomic_file(DATA) as file:
        write_lines((json.dumps(each._asdict(), separators=(",", ":")) for each in by_settings.values()), file)


def trials() -> Iterator[str]:
    """Each trial's accuracies, and what its weighted vote gains over that of the first."""
    tried = recorded()
    first, *others = (np.array(trial.correct[SERVED]) for trial in tried)
    gains = ["", *(gain(other, first) for other in others)]
    rows = [
        {name: str(value) for name, value in trial.settings.items()}
        | {name: percent(fmean(values)) for name, values in trial.correct.items()}
        | {"over the first": gained}
        for trial, gained in zip(tried, gains, strict=True)
    ]
    yield from str(Table.of(rows)).splitlines()


TABLES = (trials,)

if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("-o", "--output", type=Path, required=True)
    parser.add_argument("--set", action="append", default=[], metavar="NAME=VALUE", help=", ".join(TUNED))
    args = parser.parse_args()
    if others := [change for change in args.set if change.partition("=")[0] not in TUNED]:
        parser.error(f"{others[0]} would not be recorded. Set one of {', '.join(TUNED)}.")
    record(measure(load_recipe(SequentialRecipe, RECIPE, args.set), args.output))
    print("\n".join(trials()))
