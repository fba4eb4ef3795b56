"""Record samples of `local` on some sets, each with the shipped verifier's verdict. The run resumes.

    python -m lab.studies.recalculation.record everyday gsm8k-larger

A verdict would have to wait for all running samples. So a second server gives it, from a copy of the sample's cache.
"""

import argparse
import json
import threading
from collections.abc import Iterator
from dataclasses import replace
from multiprocessing.pool import ThreadPool
from pathlib import Path
from typing import Any

from lab.studies.local_verifier.record import Verdict
from lab.studies.recalculation.problems import DEVELOPMENT, SETS, problems
from quorum.answers.extract import without_thinking
from quorum.evaluator.local import verdict_logits
from quorum.evaluator.shown_work import without_remarks
from quorum.loading.generation import generation
from quorum.loading.local import LOCAL
from quorum.models.llama_cpp.cache_size import NUM_SLOTS
from quorum.models.llama_cpp.client import LlamaClient
from quorum.models.llama_cpp.server import LlamaServer
from quorum.models.llama_engine import CONTEXTS, prepare
from quorum.models.local.model_file import ADAPTER
from quorum.models.openai_engine import OpenAIEngine
from quorum.models.options import GeneratorOptions
from quorum.models.remote.event_loop import run
from quorum.problems import ProblemRow
from quorum.samples import Row, read_rows
from quorum.seeds import sample_seed

DATA = Path(__file__).with_name("data")
NUM_SAMPLES = 4


def recorded(name: str) -> list[Row]:
    path = DATA / f"{name}.jsonl"
    return sorted(read_rows([path]), key=lambda row: row.key) if path.exists() else []


def append(name: str, row: ProblemRow, sample: dict[str, Any]) -> None:
    with (DATA / f"{name}.jsonl").open("a", encoding="utf-8") as file:
        file.write(json.dumps(row.model_dump(include={"id", "problem", "expected_answer"}) | sample) + "\n")


class _Recorder:
    def __init__(self) -> None:
        self._writer = LlamaServer(prepare(), context=CONTEXTS[0])
        self._reader = LlamaServer(prepare(), context=CONTEXTS[-1], adapters=[ADAPTER])
        self._writer.start()
        self._reader.start()
        self._engine = OpenAIEngine(self._writer.url, api_key=self._writer.api_key, chat=True, concurrency=NUM_SLOTS)
        self._writing, self._reading = LlamaClient(self._writer), LlamaClient(self._reader, adapter=0)
        self._asked, self._lock = generation(LOCAL, GeneratorOptions()), threading.Lock()

    def record(self, name: str, row: ProblemRow, number: int, slot: int) -> None:
        request = self._asked.prompt.request(row.problem, [sample_seed(0, row.id, number)])
        (completion,) = self._engine.sample([request], replace(self._asked.params, extra_body={"id_slot": slot}))
        assert completion.error is None, completion.error
        with self._lock:
            run(self._writing.save(slot, "cache"))
            (self._writer.folder / "cache").replace(self._reader.folder / "cache")
            run(self._reading.restore(0, "cache"))
            text = without_remarks(without_thinking(completion.text), row.problem)
            ((logit, num_read),) = verdict_logits(Verdict("shipped", self._reading), row.problem, [text])
            sample = {"sample": number, "generation": completion.text, "finish_reason": completion.finish_reason}
            counts = {"num_generated_tokens": completion.num_tokens, "num_verdict_tokens": num_read}
            append(name, row, sample | counts | {"logit": logit and round(logit, 4)})


def _missing(name: str) -> Iterator[tuple[str, ProblemRow, list[int]]]:
    done = {row.key for row in recorded(name)}
    for row in problems(name):
        yield name, row, [n for n in range(2 if name == DEVELOPMENT else NUM_SAMPLES) if (row.id, n) not in done]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("sets", nargs="+", choices=SETS)
    tasks, recorder = iter([task for name in parser.parse_args().sets for task in _missing(name)]), _Recorder()

    def fill(slot: int) -> None:
        for name, row, numbers in tasks:  # the samples of a problem follow each other, so its prompt is read once
            for number in numbers:
                recorder.record(name, row, number, slot)

    with ThreadPool(NUM_SLOTS) as pool:
        pool.map(fill, range(NUM_SLOTS))


if __name__ == "__main__":
    main()
