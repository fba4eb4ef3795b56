"""Record the samples and verdicts that a race on llama.cpp needs for the test questions. The run resumes.

python -m lab.studies.served.record --stop race:agree:2
"""

import argparse
from functools import partial
from itertools import chain, zip_longest
from multiprocessing.pool import ThreadPool
from pathlib import Path

import quorum
from lab.studies.served.records import DATA, RecordedSamples, RecordedVerdicts
from quorum.errors import QuorumError
from quorum.evaluator.local import LocalEvaluator
from quorum.problems import ProblemRow, read_problems
from quorum.solving.result import SolvedProblem

SETS = {"everyday": "everyday", "gsm8k": "GSM8K", "math": "MATH"}
NUM_SAMPLES = 8
QUESTIONS_AT_A_TIME = 6  # enough to keep the model's slots full


def problems(name: str) -> list[ProblemRow]:
    return list(read_problems([DATA / f"{name}.jsonl"]))


def recorded_models(folder: Path = DATA) -> tuple[RecordedSamples, LocalEvaluator]:
    verdicts = RecordedVerdicts(folder / "verdicts.jsonl")
    return RecordedSamples(folder / "samples.jsonl", verdicts), LocalEvaluator(
        verdicts, waits_for_samples=True, rereads_corrections=True
    )


def served(row: ProblemRow, *, generator: RecordedSamples, evaluator: LocalEvaluator, stop: str) -> SolvedProblem:
    """The answer of `make serve`."""
    solved = quorum.Solver(generator, evaluator, n=NUM_SAMPLES, stop=stop, recalculate=True).solve(row.as_problem)
    if solved.degraded:
        raise QuorumError(f"{row.id}: {' '.join(solved.notes)}")
    return solved


def record(stop: str, folder: Path = DATA) -> None:
    generator, evaluator = recorded_models(folder)
    rows = [row for row in chain.from_iterable(zip_longest(*map(problems, SETS))) if row is not None]
    solve = partial(served, generator=generator, evaluator=evaluator, stop=stop)
    with ThreadPool(QUESTIONS_AT_A_TIME) as pool:
        for number, _ in enumerate(pool.imap(solve, rows), start=1):
            print(f"{number} of {len(rows)} questions", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--stop", required=True, help="the race")
    record(parser.parse_args().stop)


if __name__ == "__main__":
    main()
