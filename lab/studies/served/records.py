"""The local model behind its records: it writes each sample and gives each verdict once."""

import hashlib
import json
import threading
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np

from lab.studies.public_data.repositories import cache_folder
from lab.studies.served import model
from quorum.evaluator.local import LocalEvaluator
from quorum.loading.local import LOCAL
from quorum.models.protocols import Completion, ReplyScore, Request, SamplingParams
from quorum.problems.templates import PLACEHOLDER, PROMPTS

DATA = Path(__file__).with_name("data")
Record = dict[str, Any]


def key_of(*parts: object) -> str:
    return hashlib.sha256("\0".join(map(str, parts)).encode()).hexdigest()[:16]


def problem_of(request: Request) -> str:
    """The question as the model got it."""
    before, after = PROMPTS["boxed"].split(PLACEHOLDER)
    ((_, message),) = request.messages
    return message.removeprefix(before).removesuffix(after)


class Records(dict[str, Record]):
    """The records of a file by their keys. A line that an interrupted run left unfinished is dropped."""

    def __init__(self, path: Path) -> None:
        self._path, self._lock = path, threading.Lock()
        content = path.read_bytes() if path.exists() else b""
        self._size = content.rfind(b"\n") + 1
        super().__init__((record["key"], record) for record in map(json.loads, content[: self._size].splitlines()))

    def add(self, key: str, **fields: Any) -> None:
        self._path.parent.mkdir(exist_ok=True)
        with self._lock, self._path.open("ab") as file:
            self[key] = {"key": key, **fields}
            file.truncate(self._size)
            self._size += file.write(json.dumps(self[key], ensure_ascii=False).encode() + b"\n")


def values_file(key: str) -> Path:
    """Where a verdict's `values` are cached. They are too large for the repository."""
    return cache_folder().with_name("values") / f"{key}.npy"


class RecordedVerdicts:
    """A `ReplyScorer` that asks the shipped verifier only about texts whose verdict is not recorded."""

    name = LOCAL

    def __init__(self, path: Path) -> None:
        self._records = Records(path)

    def reply_logprobs(self, message: str, replies: Sequence[str], labels: Sequence[str]) -> list[ReplyScore]:
        logits = [self.record(message, reply, labels)["logit"] for reply in replies]
        return [(None if logit is None else (logit, 0.0), 0) for logit in logits]

    def record(self, message: str, reply: str, labels: Sequence[str]) -> Record:
        """The `logit` of the shipped verifier and the `untrained` one. Both are None if the reply is too long."""
        key = key_of(message, reply)
        if key in self._records:
            return self._records[key]
        verdict = model.verdict(message, reply, labels)
        if verdict is None:
            self._records.add(key, logit=None, untrained=None)
        else:
            values_file(key).parent.mkdir(parents=True, exist_ok=True)
            np.save(values_file(key), verdict.values)
            self._records.add(key, logit=round(verdict.logit, 4), untrained=round(verdict.untrained, 4))
        return self._records[key]


class RecordedSamples:
    """A generator that asks the local model only for samples that are not recorded. They have its own settings.

    Args:
        verdicts: gets each new sample at once, because reading it later would take half as long as writing it.
    """

    name = LOCAL

    def __init__(self, path: Path, verdicts: RecordedVerdicts) -> None:
        self._records, self._evaluator = Records(path), LocalEvaluator(verdicts)

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        for number, request in enumerate(requests):
            keys = {seed: key_of(request.prompt, seed) for seed in request.seeds}
            missing = tuple(seed for seed in request.seeds if keys[seed] not in self._records)
            if missing:
                self._record(replace(request, seeds=missing, samples=()))
            for sample, seed in enumerate(request.seeds):
                one = self._records[keys[seed]]
                yield Completion(number, sample, one["text"], one["num_tokens"], 0, one["finish_reason"])

    def recorded(self, request: Request) -> list[Record]:
        """Those samples of a request that are recorded."""
        keys = [key_of(request.prompt, seed) for seed in request.seeds]
        return [self._records[key] for key in keys if key in self._records]

    def _record(self, request: Request) -> None:
        for one in model.write(request):
            key = key_of(request.prompt, request.seeds[one.sample])
            self._records.add(key, text=one.text, num_tokens=one.num_tokens, finish_reason=one.finish_reason)
            self._evaluator.score(problem_of(request), [one.text])
