"""Record 16 samples for each test question, with verdicts on them as written and as recalculated. The run resumes.

python -m lab.studies.batched.record
"""

from functools import partial
from itertools import chain, zip_longest
from multiprocessing.pool import ThreadPool
from pathlib import Path
from typing import Any

import quorum
from lab.studies.batched.records import DATA, RecordedSamples, recorded_models
from lab.studies.served.record import SETS, problems
from quorum.arithmetic.notation import in_model_notation
from quorum.errors import QuorumError
from quorum.evaluator.local import LocalEvaluator
from quorum.loading.generation import generation
from quorum.loading.local import LOCAL
from quorum.models.options import GeneratorOptions
from quorum.problems import ProblemRow
from quorum.seeds import sample_seed
from quorum.solving.result import SolvedProblem

NUM_SAMPLES = 16
QUESTIONS_AT_A_TIME = 2  # the next one fills the batch beside the stragglers
Models = tuple[RecordedSamples, LocalEvaluator]


def solved(row: ProblemRow, *, models: Models, **options: Any) -> SolvedProblem:
    found = quorum.Solver(*models, **options).solve(row.as_problem)
    if found.degraded:
        raise QuorumError(f"{row.id}: {' '.join(found.notes)}")
    return found


def all_scored(row: ProblemRow, *, models: Models, recalculate: bool = True) -> SolvedProblem:
    """With a score for every sample that has an answer."""
    options = {"n": NUM_SAMPLES, "stop": "none", "strategy": "rr.all", "scoring": "all"}
    return solved(row, models=models, recalculate=recalculate, **options)


def questions() -> list[ProblemRow]:
    """The sets take turns."""
    return [row for row in chain.from_iterable(zip_longest(*map(problems, SETS))) if row is not None]


def is_recorded(row: ProblemRow, generator: RecordedSamples) -> bool:
    seeds = [sample_seed(0, row.id, number) for number in range(NUM_SAMPLES)]
    return generator.has(generation(LOCAL, GeneratorOptions()).prompt.request(in_model_notation(row.problem), seeds))


def record(folder: Path = DATA) -> None:
    rows = questions()
    with ThreadPool(QUESTIONS_AT_A_TIME) as pool:
        for number, _ in enumerate(pool.imap(partial(all_scored, models=recorded_models(folder)), rows), start=1):
            print(f"{number} of {len(rows)} questions", flush=True)


if __name__ == "__main__":
    record()
