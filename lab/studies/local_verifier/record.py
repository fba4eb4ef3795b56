"""Record the local model's verdict on four solutions to each problem of a set. The run resumes.

    python -m lab.studies.local_verifier.record gsm8k-train

For `gsm8k` and `math`, the model writes the solutions. Those of ChatGPT and Gemini stay in their public files, and
`public_problems.json` names the problems.
"""

import argparse
import json
from collections import defaultdict
from collections.abc import Iterator
from itertools import islice
from pathlib import Path
from random import Random
from typing import Any

from lab.studies.local_verifier.problems import problems
from lab.studies.public_data import data_file
from lab.studies.public_data.verified import VERDICTS_FILE
from quorum.evaluator.local import verdict_logit
from quorum.loading.generation import generation
from quorum.loading.local import LOCAL
from quorum.models.llama_engine import LlamaEngine
from quorum.models.options import GeneratorOptions
from quorum.reranking.grading.grade import grade_rows
from quorum.samples import Row, read_rows
from quorum.seeds import sample_seed

NUM_SAMPLES = 4
DATA = Path(__file__).with_name("data")
PUBLIC = {"chatgpt": "samples/gsm8k_chatgpt_k13.jsonl.gz", "gemini": VERDICTS_FILE}
SETS = ("gsm8k-train", "math-train", "chatgpt-train", "gsm8k-test", "math-test", "chatgpt-test", "gemini-test")
Record = dict[str, Any]  # one problem, with its `samples`


def recorded_rows(name: str) -> list[Row]:
    """The samples so far, each with its `logit`. That is None where no score can change the grade of a test problem."""
    records = _records(name)
    is_public = bool(records) and name.partition("-")[0] in PUBLIC
    texts = (
        {
            row.key: row.model_dump(include={"problem", "expected_answer", "generation"})
            for rows in _public(name)
            for row in rows
        }
        if is_public
        else {}
    )
    return [
        Row(**texts.get((record["id"], sample["sample"]), {}), **{**record, "samples": None, **sample})
        for record in records
        for sample in record["samples"]
    ]


def _records(name: str) -> list[Record]:
    path = DATA / f"{name}.jsonl"
    return [json.loads(line) for line in path.read_bytes().splitlines()] if path.exists() else []


def _public(name: str) -> list[list[Row]]:
    by_id = defaultdict(list)
    for row in read_rows([data_file(PUBLIC[name.partition("-")[0]])]):
        by_id[row.id].append(row)
    ids = json.loads((DATA / "public_problems.json").read_bytes())[name]
    return [Random(one).sample(by_id[one], NUM_SAMPLES) for one in ids]


def _verdict(engine: LlamaEngine, problem: str, solution: str) -> dict[str, Any]:
    logit, num_read = verdict_logit(engine, problem, solution)
    return {"logit": logit and round(logit, 4), "num_verdict_tokens": num_read}


def _read(engine: LlamaEngine, name: str, start: int) -> Iterator[Record]:
    for rows in _public(name)[start:]:
        is_needed = name.endswith("train") or len(set(grade_rows(rows, workers=1).problems[0].is_right)) == 2
        verdicts = [_verdict(engine, row.problem, row.generation) if is_needed else {"logit": None} for row in rows]
        yield {
            "id": rows[0].id,
            "samples": [{"sample": row.sample, **v} for row, v in zip(rows, verdicts, strict=True)],
        }


def _written(engine: LlamaEngine, name: str, start: int) -> Iterator[Record]:
    asked, engine.keeps_cache = generation(LOCAL, GeneratorOptions()), True
    for row in islice(problems(*name.split("-")), start, None):
        request = asked.prompt.request(row.problem, [sample_seed(0, row.id, i) for i in range(NUM_SAMPLES)])
        samples = [
            {
                "sample": completion.sample,
                "generation": completion.text,
                "finish_reason": completion.finish_reason,
                "num_generated_tokens": completion.num_tokens,
                **_verdict(engine, row.problem, completion.text),
            }
            for completion in engine.sample([request], asked.params)
        ]
        yield {"id": row.id, "problem": row.problem, "expected_answer": row.expected_answer, "samples": samples}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("sets", nargs="+", choices=SETS, help="several take turns")
    names, engine = parser.parse_args().sets, LlamaEngine()
    runs = {
        name: (_read if name.partition("-")[0] in PUBLIC else _written)(engine, name, len(_records(name)))
        for name in names
    }
    while runs:
        for name in list(runs):
            if (record := next(runs[name], None)) is None:
                del runs[name]
                continue
            with (DATA / f"{name}.jsonl").open("a", encoding="utf-8") as file:
                file.write(json.dumps(record) + "\n")


if __name__ == "__main__":
    main()
