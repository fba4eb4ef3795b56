"""Record one sample of `local` with `--run-code` for each problem of some sets. The run resumes.

python -m lab.studies.recalculation.with_python everyday math
"""

import argparse
import math
import time
from multiprocessing.pool import ThreadPool

import quorum
from lab.studies.local_verifier.problems import problems as recorded_problems
from lab.studies.recalculation.problems import MATH, TEST_SETS, problems
from lab.studies.recalculation.record import append, recorded
from quorum.loading.local import LOCAL
from quorum.problems import ProblemRow

NUM_AT_ONCE = 4  # more are slower on a CPU once samples grow long


def file_name(name: str) -> str:
    return f"{name}-python"


def _missing(name: str) -> list[tuple[str, ProblemRow]]:
    done = {row.id for row in recorded(file_name(name))}
    rows = recorded_problems(MATH, "test") if name == MATH else problems(name)
    return [(name, row) for row in rows if row.id not in done]


def _record(name: str, row: ProblemRow, result: quorum.SolvedProblem) -> None:
    (sample,) = result.candidates
    fields = {"sample": 0, "generation": sample.generation, "num_generated_tokens": sample.num_tokens}
    append(file_name(name), row, fields | {"finish_reason": "length" if sample.is_cut_off else "stop"})


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("sets", nargs="+", choices=TEST_SETS)
    parser.add_argument("--minutes", type=float, default=math.inf, help="start no new samples after this time")
    args = parser.parse_args()
    deadline = time.monotonic() + 60 * args.minutes
    tasks = [task for name in args.sets for task in _missing(name)]
    solver = quorum.Solver(LOCAL, "none", n=1, run_code=True, recalculate=False)

    def sampled(task: tuple[str, ProblemRow]) -> tuple[str, ProblemRow, quorum.SolvedProblem | None]:
        name, row = task
        return name, row, solver.solve(row.problem) if time.monotonic() < deadline else None

    with ThreadPool(NUM_AT_ONCE) as pool:
        for name, row, result in pool.imap_unordered(sampled, tasks):
            if result is not None:
                _record(name, row, result)


if __name__ == "__main__":
    main()
