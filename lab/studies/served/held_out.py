"""Replay `make serve` on the test sets, through the solver itself. Version 0.6.0 has recorded its own answers."""

from collections.abc import Iterator
from pathlib import Path

from lab.studies.served.comparison import Comparison, Outcome, answering_time, as_written, line, writing_time
from lab.studies.served.record import NUM_SAMPLES, SETS, problems, recorded_models, served
from lab.studies.served.records import DATA, Record, RecordedSamples, Records
from quorum.loading.generation import generation
from quorum.loading.local import LOCAL
from quorum.models.options import GeneratorOptions
from quorum.problems import ProblemRow
from quorum.reranking.display.tables import Table
from quorum.seeds import sample_seed
from quorum.solving.defaults import SLOW_RACE

RELEASED = "0.6.0"


def released_answers(folder: Path) -> Records | None:
    """None until all questions are recorded, so that nobody tunes on a part of them."""
    answers = Records(folder / "answers" / f"{RELEASED}.jsonl")
    return answers if all(row.id in answers for name in SETS for row in problems(name)) else None


def samples_as_typed(row: ProblemRow, generator: RecordedSamples) -> list[Record]:
    """What either version has drawn for a question without rewriting its numbers."""
    seeds = [sample_seed(0, row.id, number) for number in range(NUM_SAMPLES)]
    return generator.recorded(generation(LOCAL, GeneratorOptions()).prompt.request(row.problem, seeds))


def comparisons(name: str, released: Records, folder: Path) -> Iterator[Comparison]:
    generator, evaluator = recorded_models(folder)
    for row in problems(name):
        solved = served(row, generator=generator, evaluator=evaluator, stop=SLOW_RACE)
        scored = [candidate for candidate in solved.candidates if candidate.score is not None]
        current = Outcome(solved.answer, answering_time(solved.candidates, scored), solved.candidates)
        plain = as_written(row, samples_as_typed(row, generator))
        before = Outcome(released[row.id]["answer"], writing_time(released[row.id]["num_tokens"]))
        yield Comparison(row, plain, current, before)


def table(folder: Path = DATA) -> Table | None:
    released = released_answers(folder)
    if released is None:
        return None
    return Table.of(line(title, list(comparisons(name, released, folder))) for name, title in SETS.items())
