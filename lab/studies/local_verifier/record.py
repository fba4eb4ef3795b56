"""Record the local model's untrained verdict on four solutions to each problem of a set. The run resumes.

    python -m lab.studies.local_verifier.record gsm8k-train

For `gsm8k` and `math`, the model writes the solutions. Those of ChatGPT and Gemini stay in their public files, and
`public_problems.json` names the problems.
"""

import argparse
import hashlib
import json
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import islice, product
from multiprocessing.pool import ThreadPool
from pathlib import Path
from random import Random
from typing import Any

from lab.studies.local_verifier.problems import problems
from lab.studies.public_data import data_file
from lab.studies.public_data.verified import VERDICTS_FILE
from quorum.evaluator.local import verdict_logits
from quorum.loading.generation import generation
from quorum.loading.local import LOCAL
from quorum.models.llama_cpp.cache_size import NUM_SLOTS
from quorum.models.llama_cpp.client import LlamaClient
from quorum.models.llama_engine import LlamaEngine, running_server
from quorum.models.options import GeneratorOptions
from quorum.models.protocols import ReplyScore
from quorum.models.remote.event_loop import run
from quorum.problems import ProblemRow
from quorum.reranking.grading.grade import grade_rows
from quorum.samples import Row, read_rows
from quorum.seeds import sample_seed

NUM_SAMPLES = 4
DATA = Path(__file__).with_name("data")
PUBLIC = {"chatgpt": "samples/gsm8k_chatgpt_k13.jsonl.gz", "gemini": VERDICTS_FILE}
SETS = ("gsm8k-train", "chatgpt-train", "gsm8k-test", "math-test", "chatgpt-test", "gemini-test")
Record = dict[str, Any]  # one problem, with its `samples`


@dataclass(frozen=True)
class Verdict:
    """A `ReplyScorer` with any adapter, or none. Scorers on the same server share its cache."""

    name: str
    client: LlamaClient

    def reply_logprobs(self, message: str, replies: Sequence[str], labels: Sequence[str]) -> list[ReplyScore]:
        return run(self.client.reply_logprobs(message, replies, labels))


def recorded_rows(name: str) -> list[Row]:
    """The samples so far, each with its `logit`. That is None where no score can change the grade of a test problem."""
    records = records_of(name)
    is_public = bool(records) and name.partition("-")[0] in PUBLIC
    texts = (
        {
            row.key: row.model_dump(include={"problem", "expected_answer", "generation"})
            for rows in public_rows(name)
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


def recorded_sets() -> dict[str, list[Row]]:
    sets = {name: rows for name in SETS if (rows := recorded_rows(name))}
    return sets | {"own-test": sets["gsm8k-test"] + sets["math-test"]}


def trained_logits(adapter: str) -> dict[str, float | None]:
    """What `adapters.py` has recorded, by `verdict_key`."""
    return {record["key"]: record["logit"] for record in records_of(adapter)}


def trained_rows(rows: Sequence[Row], adapter: str) -> list[Row]:
    """The rows with an adapter's logits; none until it has scored all their deciding solutions."""
    logits = trained_logits(adapter)
    if not set(map(verdict_key, deciding_rows(rows))) <= logits.keys():
        return []
    return [row.model_copy(update={"logit": logits.get(verdict_key(row))}) for row in rows]


def verdict_key(row: Row) -> str:
    """Ids repeat between sets, so the key is a hash of what the model reads."""
    return hashlib.sha256(f"{row.problem}\0{row.generation}".encode()).hexdigest()[:16]


def deciding_rows(rows: Sequence[Row]) -> list[Row]:
    """The solutions whose scores can change whether the chosen answer is right."""
    return [row for right, wrong in right_and_wrong(rows) for row in (*right, *wrong)]


def right_and_wrong(rows: Sequence[Row]) -> Iterator[tuple[list[Row], list[Row]]]:
    """The right and the wrong solutions of each problem that has both. Those without an answer are left out."""
    by_key = {row.key: row for row in rows}
    for problem in grade_rows(rows, workers=1).problems:
        right, wrong = list[Row](), list[Row]()
        for candidate, is_right in zip(problem.candidates, problem.is_right, strict=True):
            if candidate.answer:
                (right if is_right else wrong).append(by_key[problem.problem.id, candidate.sample])
        if right and wrong:
            yield right, wrong


def records_of(name: str) -> list[Record]:
    path = DATA / f"{name}.jsonl"
    return [json.loads(line) for line in path.read_bytes().splitlines()] if path.exists() else []


def append(name: str, record: Record) -> None:
    with (DATA / f"{name}.jsonl").open("a", encoding="utf-8") as file:
        file.write(json.dumps(record) + "\n")


def public_rows(name: str) -> list[list[Row]]:
    by_id = defaultdict(list)
    for row in read_rows([data_file(PUBLIC[name.partition("-")[0]])]):
        by_id[row.id].append(row)
    ids = json.loads((DATA / "public_problems.json").read_bytes())[name]
    return [Random(one).sample(by_id[one], NUM_SAMPLES) for one in ids]


def _verdict(scorer: Verdict, problem: str, solution: str) -> dict[str, Any]:
    ((logit, num_read),) = verdict_logits(scorer, problem, [solution])
    return {"logit": logit and round(logit, 4), "num_verdict_tokens": num_read}


def _read(scorer: Verdict, name: str, start: int) -> Iterator[Record]:
    for rows in public_rows(name)[start:]:
        is_needed = name.endswith("train") or len(set(grade_rows(rows, workers=1).problems[0].is_right)) == 2
        verdicts = [_verdict(scorer, row.problem, row.generation) if is_needed else {"logit": None} for row in rows]
        yield {
            "id": rows[0].id,
            "samples": [{"sample": row.sample, **v} for row, v in zip(rows, verdicts, strict=True)],
        }


def _written(scorer: Verdict, name: str, start: int) -> Iterator[Record]:
    engine = LlamaEngine()
    asked, engine.keeps_cache = generation(LOCAL, GeneratorOptions()), True

    def sample(row: ProblemRow, number: int) -> dict[str, Any]:
        request = asked.prompt.request(row.problem, [sample_seed(0, row.id, number)])
        (completion,) = engine.sample([request], asked.params)
        return {
            "sample": number,
            "generation": completion.text,
            "finish_reason": completion.finish_reason,
            "num_generated_tokens": completion.num_tokens,
            **_verdict(scorer, row.problem, completion.text),
        }

    rows = list(problems(*name.split("-")))[start:]
    with ThreadPool(NUM_SLOTS) as pool:  # a thread for each slot keeps its sample in the cache
        samples = pool.imap(lambda task: sample(*task), product(rows, range(NUM_SAMPLES)))
        for row in rows:
            record = {"id": row.id, "problem": row.problem, "expected_answer": row.expected_answer}
            yield record | {"samples": list(islice(samples, NUM_SAMPLES))}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("sets", nargs="+", choices=SETS)
    names, scorer = parser.parse_args().sets, Verdict("untrained", LlamaClient(running_server()))
    for name in names:
        records = _read if name.partition("-")[0] in PUBLIC else _written
        for record in records(scorer, name, len(records_of(name))):
            append(name, record)


if __name__ == "__main__":
    main()
