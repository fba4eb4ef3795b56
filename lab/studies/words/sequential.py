"""Both losses and simpler scores, on the test samples of `words-sequential-cpu`."""

from collections.abc import Callable, Iterator

from lab.studies.results import is_count
from lab.studies.words.record import Record, recorded
from quorum.api.sample_data import grade_samples
from quorum.pipelines.sequential.comparison import SCORES, accuracies
from quorum.reranking.display.names import stem
from quorum.reranking.display.tables import Table
from quorum.reranking.report.gains import gain
from quorum.reranking.report.scores import score_quality
from quorum.reranking.strategies import DEFAULT_K
from quorum.types import FloatArray

STRATEGIES = ("rr.all", "rr.majk", "w.rr", "w.rr.majk", "maj1.topn")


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


TABLES = (scores,)
