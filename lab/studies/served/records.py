"""The local model behind its records: it writes each sample and gives each verdict once, whichever version asks."""

import hashlib
import json
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Any

from quorum.errors import QuorumError
from quorum.loading.generation import generation
from quorum.models.options import GeneratorOptions
from quorum.models.protocols import Completion, ReplyScore, Request, SamplingParams

if TYPE_CHECKING:
    from quorum.models.llama_engine import LlamaEngine

DATA = Path(__file__).with_name("data")
LOCAL = "local"
Record = dict[str, Any]


def key_of(*parts: object) -> str:
    return hashlib.sha256("\0".join(map(str, parts)).encode()).hexdigest()[:16]


class Records(dict[str, Record]):
    """The records of a file by their keys. A line that an interrupted run left unfinished is dropped."""

    def __init__(self, path: Path) -> None:
        self._path = path
        content = path.read_bytes() if path.exists() else b""
        self._size = content.rfind(b"\n") + 1
        super().__init__((record["key"], record) for record in map(json.loads, content[: self._size].splitlines()))

    def add(self, key: str, **fields: Any) -> None:
        self[key] = {"key": key, **fields}
        self._path.parent.mkdir(exist_ok=True)
        with self._path.open("ab") as file:
            file.truncate(self._size)
            self._size += file.write(json.dumps(self[key], ensure_ascii=False).encode() + b"\n")


@cache
def local_engine() -> "LlamaEngine":
    from quorum.loading.by_name import load_evaluator, load_generator
    from quorum.models.llama_engine import LlamaEngine

    engine = load_generator(LOCAL)
    load_evaluator(LOCAL, generator=engine)  # so that the engine keeps each sample's cache for its verdict
    assert isinstance(engine, LlamaEngine)
    return engine


class RecordedSamples:
    """A generator that asks the local model only for samples that are not recorded. They have its own settings."""

    name = LOCAL

    def __init__(self, path: Path) -> None:
        self._records = Records(path)

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        for number, request in enumerate(requests):
            keys = {seed: key_of(request.prompt, seed) for seed in request.seeds}
            missing = tuple(seed for seed in request.seeds if keys[seed] not in self._records)
            if missing:
                self._record(replace(request, seeds=missing, samples=()))
            for sample, seed in enumerate(request.seeds):
                one = self._records[keys[seed]]
                yield Completion(number, sample, one["text"], one["num_tokens"], 0, one["finish_reason"])

    def _record(self, request: Request) -> None:
        for one in local_engine().sample([request], generation(LOCAL, GeneratorOptions()).params):
            if one.error:
                raise QuorumError(one.error)
            key = key_of(request.prompt, request.seeds[one.sample])
            self._records.add(key, text=one.text, num_tokens=one.num_tokens, finish_reason=one.finish_reason)


class RecordedVerdicts:
    """A `ReplyScorer` that asks the shipped verifier only about texts whose verdict is not recorded."""

    name = LOCAL

    def __init__(self, path: Path) -> None:
        self._records = Records(path)

    def reply_logprobs(self, message: str, replies: Sequence[str], labels: Sequence[str]) -> list[ReplyScore]:
        logits = [self._logit(message, reply, labels) for reply in replies]
        return [(None if logit is None else (logit, 0.0), 0) for logit in logits]

    def _logit(self, message: str, reply: str, labels: Sequence[str]) -> float | None:
        key = key_of(message, reply)
        if key not in self._records:
            ((logprobs, _),) = local_engine().reply_logprobs(message, [reply], labels)
            self._records.add(key, logit=None if logprobs is None else round(logprobs[0] - logprobs[1], 4))
        logit: float | None = self._records[key]["logit"]
        return logit
