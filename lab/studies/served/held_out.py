"""Replay `make serve` on the test sets, through the solver itself."""

from collections.abc import Iterator
from pathlib import Path

from lab.studies.served.comparison import Comparison, Outcome, answering_time, as_written, line
from lab.studies.served.record import NUM_SAMPLES, SETS, problems, recorded_models, served
from lab.studies.served.records import DATA, Record, RecordedSamples
from quorum.loading.generation import generation
from quorum.loading.local import LOCAL
from quorum.models.options import GeneratorOptions
from quorum.problems import ProblemRow
from quorum.reranking.display.tables import Table
from quorum.seeds import sample_seed
from quorum.solving.defaults import SLOW_RACE


def is_recorded(folder: Path) -> bool:
    """Tables wait for all questions, so that nobody tunes on a part of them."""
    generator, _ = recorded_models(folder)
    return all(samples_as_typed(row, generator) for name in SETS for row in problems(name))


def samples_as_typed(row: ProblemRow, generator: RecordedSamples) -> list[Record]:
    """The recorded samples of a question, without rewriting its numbers."""
    seeds = [sample_seed(0, row.id, number) for number in range(NUM_SAMPLES)]
    return generator.recorded(generation(LOCAL, GeneratorOptions()).prompt.request(row.problem, seeds))


def comparisons(name: str, folder: Path) -> Iterator[Comparison]:
    generator, evaluator = recorded_models(folder)
    for row in problems(name):
        solved = served(row, generator=generator, evaluator=evaluator, stop=SLOW_RACE)
        scored = [candidate for candidate in solved.candidates if candidate.score is not None]
        current = Outcome(solved.answer, answering_time(solved.candidates, scored), solved.candidates)
        plain = as_written(row, samples_as_typed(row, generator))
        yield Comparison(row, plain, current)


def table(folder: Path = DATA) -> Table | None:
    if not is_recorded(folder):
        return None
    return Table.of(line(title, list(comparisons(name, folder))) for name, title in SETS.items())
