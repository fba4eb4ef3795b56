"""Record how this checkout's `make serve` answers the test questions. The run resumes.

    python -m lab.studies.served.record 0.6.0 --stop race:2:2

Versions share their samples and verdicts, so the model only writes and reads what no other version has asked for.
"""

import argparse
from itertools import chain, zip_longest

import quorum
from lab.studies.served.records import DATA, RecordedSamples, RecordedVerdicts, Records
from quorum.evaluator.local import LocalEvaluator
from quorum.problems import ProblemRow, read_problems

SETS = ("everyday", "gsm8k", "math")
NUM_SAMPLES = 8


def problems(name: str) -> list[ProblemRow]:
    return list(read_problems([DATA / f"{name}.jsonl"]))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("version", help="the name of the file of answers")
    parser.add_argument("--stop", required=True, help="that version's race on a CPU")
    args = parser.parse_args()
    generator = RecordedSamples(DATA / "samples.jsonl")
    evaluator = LocalEvaluator(RecordedVerdicts(DATA / "verdicts.jsonl"))
    solver = quorum.Solver(generator, evaluator, n=NUM_SAMPLES, stop=args.stop, recalculate=True)
    answers = Records(DATA / "answers" / f"{args.version}.jsonl")
    in_turns = chain.from_iterable(zip_longest(*map(problems, SETS)))
    for row in filter(None, in_turns):
        if row.id in answers:
            continue
        solved = solver.solve(row.as_problem)
        if solved.degraded:
            raise SystemExit(f"{row.id}: {' '.join(solved.notes)}")
        samples = [{"answer": c.answer, "score": c.score, "num_tokens": c.num_tokens} for c in solved.candidates]
        answers.add(row.id, answer=solved.answer, samples=samples)


if __name__ == "__main__":
    main()
