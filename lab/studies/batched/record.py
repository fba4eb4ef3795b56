"""Record 16 samples for each test question, with verdicts on them as written and as recalculated. The run resumes.

python -m lab.studies.batched.record
"""

from itertools import chain, zip_longest
from multiprocessing.pool import ThreadPool

import quorum
from lab.studies.batched.records import DATA, RecordedSamples, RecordedVerdicts
from lab.studies.served.record import SETS, problems
from quorum.evaluator.local import OPENVINO_WEIGHTS, LocalEvaluator

NUM_SAMPLES = 16
QUESTIONS_AT_A_TIME = 2  # the next one fills the batch beside the stragglers


def main() -> None:
    verdicts = RecordedVerdicts(DATA / "verdicts.jsonl")
    generator, evaluator = RecordedSamples(DATA / "samples.jsonl", verdicts), LocalEvaluator(verdicts, OPENVINO_WEIGHTS)
    solver = quorum.Solver(generator, evaluator, n=NUM_SAMPLES, stop="none", recalculate=True)
    rows = [row for row in chain.from_iterable(zip_longest(*map(problems, SETS))) if row is not None]
    with ThreadPool(QUESTIONS_AT_A_TIME) as pool:
        for number, solved in enumerate(pool.imap(solver.solve, [row.as_problem for row in rows]), start=1):
            if solved.degraded:
                raise SystemExit(" ".join(solved.notes))
            print(f"{number} of {len(rows)} questions", flush=True)


if __name__ == "__main__":
    main()
