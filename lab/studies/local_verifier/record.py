"""Draw the local model's samples, and record its verdict on each. The run resumes.

python -m lab.studies.local_verifier.record train
python -m lab.studies.local_verifier.record test
"""

import argparse
import json
from collections.abc import Iterator
from itertools import islice
from pathlib import Path
from typing import Any

from lab.studies.local_verifier.problems import problems
from quorum.evaluator.local import verdict_logit
from quorum.loading.generation import generation
from quorum.loading.local import LOCAL
from quorum.models.llama_engine import LlamaEngine
from quorum.models.options import GeneratorOptions
from quorum.problems import ProblemRow
from quorum.seeds import sample_seed

NUM_PROBLEMS, NUM_SAMPLES = 100, 4
DATA = Path(__file__).parents[1] / "data"


def recorded(split: str) -> list[dict[str, Any]]:
    """One record for each finished problem, with its `samples`."""
    path = _path(split)
    return [json.loads(line) for line in path.read_bytes().splitlines()] if path.exists() else []


def _path(split: str) -> Path:
    return DATA / f"local_{split}.jsonl"


def _samples(engine: LlamaEngine, row: ProblemRow) -> Iterator[dict[str, Any]]:
    asked = generation(LOCAL, GeneratorOptions())
    request = asked.prompt.request(row.problem, [sample_seed(0, row.id, i) for i in range(NUM_SAMPLES)])
    for completion in engine.sample([request], asked.params):
        logit, num_read = verdict_logit(engine, row.problem, completion.text)
        yield {
            "sample": completion.sample,
            "generation": completion.text,
            "finish_reason": completion.finish_reason,
            "num_generated_tokens": completion.num_tokens,
            "logit": logit and round(logit, 4),
            "num_verdict_tokens": num_read,
        }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("split", choices=("train", "test"))
    split, engine = parser.parse_args().split, LlamaEngine()
    engine.keeps_cache = True
    for row in islice(problems(split), len(recorded(split)), NUM_PROBLEMS):
        samples = sorted(_samples(engine, row), key=lambda sample: sample["sample"])
        record = {"id": row.id, "problem": row.problem, "expected_answer": row.expected_answer, "samples": samples}
        with _path(split).open("a") as file:
            file.write(json.dumps(record) + "\n")


if __name__ == "__main__":
    main()
