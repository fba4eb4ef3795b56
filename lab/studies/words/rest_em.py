"""The tables of `words-rest-em-cpu`."""

from collections.abc import Iterator
from dataclasses import asdict
from statistics import fmean

from lab.studies.words.record import SUBSETS, path_of, recorded
from quorum.pipelines.self_training.analysis import changes, measure
from quorum.pipelines.self_training.markdown import by_round
from quorum.pipelines.sequential.comparison import accuracies
from quorum.reranking.display.tables import Table
from quorum.reranking.report.gains import gain

ROUNDS = ("round_0", "round_1", "round_2")
CHOSEN = 2  # by the run, on validation problems


def rounds() -> Iterator[str]:
    """The table that the run ends with."""
    measured = [measure(path_of(name), seed=0) for name in ROUNDS]
    analysis = {
        "rounds": [{"test": list(map(asdict, each.metrics()))} for each in measured],
        "test": list(map(asdict, changes(measured[0], measured[CHOSEN]))),
        "compared_round": CHOSEN,
    }
    yield from by_round(analysis).splitlines()


def answered() -> Iterator[str]:
    """Whether more samples are correct only because more have the right format."""
    for name in ROUNDS:
        rows = [row for row in recorded(name) if row["temperature"] > 0]
        grades = [row["symbolic_correct"] for row in rows if row.get("predicted_answer") is not None]
        yield f"{name}: {len(grades) / len(rows):.1%} of samples give an answer, {fmean(grades):.1%} of these right."


def subsets() -> Iterator[str]:
    """The gains on parts of the test."""
    rows, table = [recorded(ROUNDS[number]) for number in (0, CHOSEN)], []
    for name, is_chosen in SUBSETS.items():
        before, after = (accuracies(list(filter(is_chosen, own))) for own in rows)
        table.append([name, *(gain(after[metric], before[metric]) for metric in ("mean", "greedy"))])
    yield from str(Table(["problems", "one sample", "greedy"], table)).splitlines()


TABLES = (rounds, answered, subsets)
