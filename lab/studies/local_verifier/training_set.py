"""Print the samples for `recipe.yaml`. Needs no model.

    python -m lab.studies.local_verifier.training_set > data/verdict-samples.jsonl

A public problem gives one right and one wrong solution from the same file, so that style tells little about the grade.
"""

import json
from collections.abc import Iterator
from itertools import islice
from random import Random

from lab.studies.local_verifier.problems import originals
from lab.studies.local_verifier.record import public_rows, recorded_rows, right_and_wrong
from lab.studies.public_data import data_file
from quorum.problems.held_out import problem_hash
from quorum.samples import Row, read_rows

NUM_PROBLEMS = {  # GPT-3's solutions are published under the MIT license, and the others under Apache 2.0
    "samples/gsm8k_chatgpt_k13.jsonl.gz": 170,
    "samples/gsm8k_mistral_k13.jsonl.gz": 60,
    "samples/gsm8k_llama_adapters_k8.jsonl.gz": 60,
    "samples/gsm8k_gpt3_k4.jsonl.gz": 80,
    "modern/math100_llama31_8b_k32.jsonl.gz": 30,
}
NUM_OWN_ROWS = 100  # of `gsm8k-train`; its other half validates the adapters


def held_out() -> set[str]:
    """The hashes of the test and validation problems, before any change of their numbers."""
    public = [
        rows[0].problem for name in ("chatgpt-train", "chatgpt-test", "gemini-test") for rows in public_rows(name)
    ]
    own = [row.problem for name in ("gsm8k", "math") for row in originals(name, "test")]
    return set(map(problem_hash, public + own))


def validation_rows() -> list[Row]:
    return recorded_rows("chatgpt-train") + recorded_rows("gsm8k-train")[NUM_OWN_ROWS:]


def training_rows() -> Iterator[Row]:
    for right, wrong in right_and_wrong(recorded_rows("gsm8k-train")[:NUM_OWN_ROWS]):
        yield from (*right, *wrong)
    used, random = held_out(), Random(0)
    for name, number in NUM_PROBLEMS.items():
        rows = [row for row in read_rows([data_file(name)]) if problem_hash(row.problem) not in used]
        for right, wrong in islice(right_and_wrong(rows), number):
            used.add(problem_hash(right[0].problem))
            yield from (random.choice(right), random.choice(wrong))


def main() -> None:
    for row in training_rows():
        fields = row.model_dump(include={"id", "sample", "problem", "expected_answer"})
        print(json.dumps(fields | {"generation": row.generation.lstrip()}))  # as `--evaluator local` reads it


if __name__ == "__main__":
    main()
