"""Record what `local` writes for some sets, at 4 bits. The run resumes.

    python -m lab.studies.cascade.record prompt everyday-validation

`prompt` records all four programs of each question, so that any gate can be replayed. `words` records the answer of
`--method independent`.
"""

import argparse
import json
from collections.abc import Callable
from typing import Any

import quorum
from lab.studies.cascade.problems import DATA, TEST_SETS, VALIDATION_SETS, problems
from quorum.generator.methods import cascade
from quorum.loading.generation import generation
from quorum.loading.local import LOCAL
from quorum.models.options import GeneratorOptions
from quorum.models.speed import SLOW_N
from quorum.seeds import sample_seed
from quorum.types import Problem

Record = dict[str, Any]
KEPT = ("text", "finish_reason", "num_tokens", "mean_token_prob")


def recorded(way: str, name: str) -> dict[str, Record]:
    path = DATA / way / f"{name}.jsonl"
    return {one["id"]: one for one in map(json.loads, path.read_bytes().splitlines())} if path.exists() else {}


def _programs() -> Callable[[Problem], Record]:
    from quorum.models.llama_engine import LlamaEngine

    engine, asked = LlamaEngine(), generation(LOCAL, GeneratorOptions())
    engine.keep_caches()
    prompt = cascade.program_prompt(asked.prompt)
    params = cascade.program_params(asked.params, reasons=False)

    def record(problem: Problem) -> Record:
        seeds = [sample_seed(0, problem.id, SLOW_N + number) for number in range(cascade.MAX_PROGRAMS)]
        drawn = sorted(engine.sample([prompt.request(problem.text, seeds)], params), key=lambda one: one.sample)
        assert not any(one.error for one in drawn), drawn
        return {"programs": [{name: getattr(one, name) for name in KEPT} for one in drawn]}

    return record


def _in_words() -> Callable[[Problem], Record]:
    solver = quorum.Solver(LOCAL, method="independent")

    def record(problem: Problem) -> Record:
        solved = solver.solve(problem)
        assert not solved.degraded, solved.notes
        samples = [{"text": c.original, "score": c.score, "num_tokens": c.num_tokens} for c in solved.candidates]
        return {"answer": solved.answer, "num_tokens": solved.usage.completion_tokens, "samples": samples}

    return record


def main() -> None:
    ways = {"prompt": _programs, "words": _in_words}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("way", choices=ways)
    parser.add_argument("sets", nargs="+", choices=(*VALIDATION_SETS, *TEST_SETS))
    args = parser.parse_args()
    record = ways[args.way]()
    (DATA / args.way).mkdir(exist_ok=True)
    for name in args.sets:
        done = recorded(args.way, name)
        for row in problems(name):
            if row.id not in done:
                line = json.dumps({"id": row.id, **record(row.as_problem)})
                with (DATA / args.way / f"{name}.jsonl").open("a", encoding="utf-8") as file:
                    file.write(line + "\n")


if __name__ == "__main__":
    main()
