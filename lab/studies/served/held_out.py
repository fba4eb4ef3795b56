"""Replay `make serve` on the test sets, through the solver itself. Version 0.6.0 has recorded its own answers."""

from collections.abc import Iterator
from pathlib import Path

from lab.studies.served.comparison import Comparison, Outcome, answering_time, as_written, line, writing_time
from lab.studies.served.record import NUM_SAMPLES, SETS, problems, recorded_models, served
from lab.studies.served.records import DATA, Records
from quorum.loading.generation import generation
from quorum.loading.local import LOCAL
from quorum.models.options import GeneratorOptions
from quorum.reranking.display.tables import Table
from quorum.seeds import sample_seed
from quorum.solving.defaults import SLOW_RACE

RELEASED = "0.6.0"


def comparisons(name: str, released: Records, folder: Path) -> Iterator[Comparison]:
    generator, evaluator = recorded_models(folder)
    prompt = generation(LOCAL, GeneratorOptions()).prompt
    for row in problems(name):
        solved = served(row, generator=generator, evaluator=evaluator, stop=SLOW_RACE)
        scored = [candidate for candidate in solved.candidates if candidate.score is not None]
        current = Outcome(solved.answer, answering_time(solved.candidates, scored))

        as_typed = prompt.request(row.problem, [sample_seed(0, row.id, number) for number in range(NUM_SAMPLES)])
        plain = as_written(row, generator.recorded(as_typed))
        before = Outcome(released[row.id]["answer"], writing_time(released[row.id]["num_tokens"]))
        yield Comparison(row, plain, current, before)


def table(folder: Path = DATA) -> Table | None:
    """None until all questions are recorded, so that nobody tunes on a part of them."""
    released = Records(folder / "answers" / f"{RELEASED}.jsonl")
    if any(row.id not in released for name in SETS for row in problems(name)):
        return None
    return Table.of(line(title, list(comparisons(name, released, folder))) for name, title in SETS.items())
