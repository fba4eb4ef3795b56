"""Real samples of the demo as a generator, which stands in wherever a generator is loaded by name."""

import gzip
import json
import zlib
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cache
from typing import Any

from quorum.demo import DEMO_SAMPLES
from quorum.loading import by_name
from quorum.loading.serving import NamedModels
from quorum.models import Completion, Request, SamplingParams
from quorum.models.base_sampler import BaseSampler
from quorum.reranking.candidates import CandidateSet
from quorum.reranking.selector import Needs, Ranking, Selector, rank_by_confidence, register_selector
from quorum.server.worker import Models

RECORDED = "http://127.0.0.1:9#recorded"  # never asked


@cache
def demo_problems() -> dict[str, list[dict[str, Any]]]:
    """The rows by question, as if the generator below had written them."""
    found: dict[str, list[dict[str, Any]]] = {}
    for row in map(json.loads, gzip.decompress(DEMO_SAMPLES.read_bytes()).splitlines()):
        kept = {name: row[name] for name in ("id", "sample", "problem", "expected_answer", "generation")}
        num_tokens = len(row["generation"].split())
        facts = {
            "model": Recorded.name,
            "num_generated_tokens": num_tokens,
            "finish_reason": "stop",
        }
        found.setdefault(row["problem"].strip(), []).append({**kept, **facts})
    return found


def rows_of(question: str, n: int) -> list[dict[str, Any]]:
    """The first n samples. Six are distinct, which is quick to score; then some repeat more often than others."""
    rows = demo_problems()[question][:6]
    return [{**rows[i if i < len(rows) else i * i // 7 % len(rows)], "sample": i} for i in range(n)]


class Recorded(BaseSampler):
    """Solves the demo's problems with their recorded samples, and answers any other prompt like a fickle judge."""

    name = "recorded"

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        for number, request in enumerate(requests):
            question = None if "<problem>" in request.prompt or "Python code" in request.prompt else _asked(request)
            for i, seed in enumerate(request.seeds):
                sample = request.samples[i] if request.samples else i
                text = rows_of(question, sample + 1)[-1]["generation"] if question else _reply(request.prompt, seed)
                yield Completion(number, i, text, len(text.split()), 10, "stop")


def _asked(request: Request) -> str | None:
    return next((question for question in demo_problems() if question in request.prompt), None)


def _reply(prompt: str, seed: int) -> str:
    coin = zlib.crc32(f"{prompt}{seed}".encode())
    if "Python code" in prompt:
        return f"answer = {prompt.split()[-1] if coin % 2 and prompt.split()[-1].isdigit() else -1}"
    words = ("solution 1", "solution 2") if "<solution 2>" in prompt else ("correct", "incorrect")
    return f"Verdict: {words[coin % 2]}"


def load_recorded(name: str, **options: object) -> Recorded:
    """Replaces `load_generator`."""
    return Recorded()


class Shortest(Selector):
    """A user's own selector."""

    name = "shortest"
    description = "the shortest solution"
    needs = Needs(texts=True)

    def rank(self, samples: CandidateSet) -> Ranking:
        lengths = [min(len(c.generation) for c in cluster.candidates) for cluster in samples.clusters]
        return rank_by_confidence(samples, [1 / (2 + length) for length in lengths], "uncalibrated")


@dataclass(frozen=True)
class RecordedModels:
    """What `quorum serve` loads, in its worker process."""

    evaluator: str | None

    def __call__(self) -> Models:
        register_selector(Shortest())
        by_name.load_generator = load_recorded
        return NamedModels(RECORDED, self.evaluator or "none")()
