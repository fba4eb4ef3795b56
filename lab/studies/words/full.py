r"""The tables of `words-full-cpu`. Record each of `TESTED` like this, here for seed 0:

python -m lab.studies.words.record full_0_scores runs/words/stages/test-scores-*/scores.jsonl

Seed 0 is the recipe, except for its use of validation problems (see README.md). Seed 1 adds one to each seed; in Bash:

quorum train sequential --config words-full-cpu -o runs/words-1 --set=again.seed=2 \
  --set={generator,self_sampling,samples,validation_samples,evaluator,test}.seed=1
"""

from collections.abc import Iterator
from statistics import fmean

from lab.studies.words.record import SUBSETS, path_of, recorded
from lab.studies.words.sequential import by_whole_numbers
from quorum.pipelines.sequential.comparison import BASE, CONTROL, SCORES, SELF_SAMPLING, accuracies, stage_table
from quorum.pipelines.sequential.recipe import GENERATOR
from quorum.reranking.display.numbers import percent
from quorum.reranking.display.tables import Table
from quorum.reranking.report.gains import gain

SEEDS = (0, 1)
TESTED = (GENERATOR, SELF_SAMPLING, CONTROL, SCORES)


def _records(seed: int) -> dict[str, str]:
    """The name of each stage's record. The base model's greedy answers depend on no seed."""
    return {BASE: BASE} | {stage: f"full_{seed}_{stage.replace('-', '_')}" for stage in TESTED}


def stages() -> Iterator[str]:
    """The tables that the runs end with, side by side. Each gain is over the row above."""
    rows: dict[str, list[str]] = {}
    head = ["stage"]
    for seed in SEEDS:
        head += [f"seed {seed}, %", "gain"]
        files = {stage: path_of(name) for stage, name in _records(seed).items()}
        for stage, correct, gained, _ in stage_table(files).rows:
            rows.setdefault(stage, [stage]).extend([correct, gained])
    yield from str(Table(head, list(rows.values()))).splitlines()


def baselines() -> Iterator[str]:
    """Whether the base model fails only because of the format, and what a rule gets right."""
    rows = [row for row in recorded(BASE) if row["temperature"] == 0]
    answered = fmean(row.get("predicted_answer") is not None for row in rows)
    yield f"{answered:.0%} of the base model's greedy programs give an answer."
    yield f"The difference of the last two numbers is right on {fmean(row['is_difference'] for row in rows):.1%}."


def served() -> Iterator[str]:
    """What SSFT gains, and the weighted vote beside simpler methods, on the test and on parts of it."""
    table = []
    for seed in SEEDS:
        rows = [recorded(_records(seed)[stage]) for stage in (BASE, GENERATOR, SCORES)]
        for name, is_chosen in {"all": None, **SUBSETS}.items():
            parts = [list(filter(is_chosen, own)) for own in rows]
            base, first, last = map(accuracies, parts)
            by_rule = by_whole_numbers(parts[-1])
            table.append(
                {
                    "seed": str(seed),
                    "problems": f"{name} ({len(by_rule):,})",
                    "SSFT": gain(first["greedy"], base["greedy"]),
                    "weighted vote": percent(float(last["w.rr"].mean())),
                    "over the vote": gain(last["w.rr"], last["maj1"]),
                    "over whole numbers": gain(last["w.rr"], by_rule),
                    "whole numbers over the vote": gain(by_rule, last["maj1"]),
                }
            )
    yield from str(Table.of(table)).splitlines()


TABLES = (stages, baselines, served)
