"""The tables of `words-self-sampling-cpu`."""

from collections.abc import Iterator

from lab.studies.words.record import path_of, recorded
from quorum.pipelines.sequential.comparison import accuracies
from quorum.reranking.display.numbers import percent
from quorum.reranking.display.tables import Table
from quorum.reranking.report.gains import gain

RUNS = ("mle", "self_sampling")
METRICS = {"greedy": "Pass@1, greedy", "mean": "Mean@1", "maj1": "Maj1@50", "pass": "Pass@50"}


def objectives() -> Iterator[str]:
    """Self-sampling against the same steps on the references alone."""
    mle, own = (accuracies(path_of(name)) for name in RUNS)
    rows = [
        [title, *(percent(float(run[metric].mean())) for run in (mle, own)), gain(own[metric], mle[metric])]
        for metric, title in METRICS.items()
    ]
    yield from str(Table(["correct, %", "`mle`", "self-sampling", "gain"], rows)).splitlines()


def variety() -> Iterator[str]:
    """The number of different answers, with which Pass@50 rises even if they are guesses."""
    for name in RUNS:
        rows = [row for row in recorded(name) if row["temperature"] > 0]
        answers = {(row["id"], row["predicted_answer"]) for row in rows if row.get("predicted_answer") is not None}
        yield f"{name}: {len(answers) / len({row['id'] for row in rows}):.1f} different answers per problem."


def buffers() -> Iterator[str]:
    """The programs that were found, and how many only give other names to the reference's first results."""
    for kind, is_correct in (("fully", True), ("partially", False)):
        renamed = [row["is_renamed"] for row in recorded("buffers") if row["symbolic_correct"] == is_correct]
        yield f"{len(renamed):,} {kind} correct programs, {sum(renamed):,} of them renamed."


TABLES = (objectives, variety, buffers)
