"""The tables of `words-sequential-cpu`."""

from collections.abc import Callable, Iterator
from statistics import fmean

from lab.studies.results import is_count
from lab.studies.words.record import SUBSETS, Record, path_of, recorded
from quorum.api.sample_data import grade_samples
from quorum.pipelines.sequential.comparison import BASE, CONTROL, SCORES, accuracies, stage_table
from quorum.pipelines.sequential.recipe import GENERATOR
from quorum.reranking.display.names import stem
from quorum.reranking.display.tables import Table
from quorum.reranking.report.gains import gain
from quorum.reranking.report.scores import score_quality
from quorum.reranking.strategies import DEFAULT_K
from quorum.types import FloatArray

STRATEGIES = ("rr.all", "rr.majk", "w.rr", "w.rr.majk", "maj1.topn")


def stages() -> Iterator[str]:
    """The table that the run ends with."""
    yield from str(stage_table({name: path_of(name) for name in (BASE, GENERATOR, CONTROL, SCORES)})).splitlines()


def baselines() -> Iterator[str]:
    """Whether the base model fails only because of the format, and what a rule gets right."""
    rows = [row for row in recorded(BASE) if row["temperature"] == 0]
    answered = fmean(row.get("predicted_answer") is not None for row in rows)
    yield f"{answered:.0%} of the base model's greedy programs give an answer."
    yield f"The difference of the last two numbers is right on {fmean(row['is_difference'] for row in rows):.1%}."


def subsets() -> Iterator[str]:
    """The gains on parts of the test."""
    rows, table = list(map(recorded, (BASE, GENERATOR, SCORES))), []
    for name, is_chosen in SUBSETS.items():
        base, first, last = (accuracies(list(filter(is_chosen, own))) for own in rows)
        pairs = ((first["greedy"], base["greedy"]), (last["maj1"], last["mean"]), (last["w.rr"], last["maj1"]))
        table.append([name, f"{len(base['greedy']):,}", *(gain(*pair) for pair in pairs)])
    yield from str(Table(["problems", "number", "SSFT", "majority vote", "weighted vote"], table)).splitlines()


def scores() -> Iterator[str]:
    """Each strategy with both evaluators, and with scores that need no training.

    The cross-entropy evaluator scored the problems with right and wrong samples. On the others, no score matters.
    """
    other = {(row["id"], row["sample"]): row["reward_model_score"] for row in recorded("cross_entropy")}
    kinds: dict[str, Callable[[Record], float | None]] = {
        "margin": lambda row: row["reward_model_score"],
        "cross-entropy": lambda row: other.get((row["id"], row["sample"]), 0.5),
        "token probability": lambda row: row.get("mean_token_prob"),
        "whole numbers": _is_count,
        "margin and whole numbers": lambda row: _is_count(row) * row["reward_model_score"],
    }
    rows, columns = recorded(SCORES), []
    for score in kinds.values():
        scored = [row | {"reward_model_score": score(row)} for row in rows]
        found, quality = accuracies(scored), score_quality(grade_samples(scored).graded.problems)
        assert quality is not None
        assert quality.auroc_within is not None
        auroc = "{:.2f} ({:.2f} to {:.2f})".format(quality.auroc_within, *quality.intervals["auroc_within"])
        columns.append([auroc, *(gain(found[name], found["maj1"]) for name in STRATEGIES)])
    names = ["AUROC within problems", *(stem(name, DEFAULT_K) for name in STRATEGIES)]
    yield from str(Table(["", *kinds], list(zip(names, *columns, strict=True)))).splitlines()


def by_whole_numbers(rows: list[Record]) -> FloatArray:
    """For each problem, the accuracy of a vote that rejects negative and fractional answers."""
    return accuracies([row | {"reward_model_score": _is_count(row)} for row in rows])["w.rr"]


def _is_count(row: Record) -> float:
    """1 unless the answer is negative or a fraction, as few right ones are."""
    return 1.0 if is_count(row.get("predicted_answer")) else 0.001


TABLES = (stages, baselines, subsets, scores)
