"""The engine behind its records: it writes each sample and gives each verdict once."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from lab.studies.served.records import Records, key_of, problem_of
from quorum.evaluator.local import OPENVINO_WEIGHTS, LocalEvaluator
from quorum.loading.generation import generation
from quorum.loading.local import LOCAL
from quorum.models.base_sampler import BaseSampler
from quorum.models.openvino_engine import OpenVinoEngine
from quorum.models.options import GeneratorOptions
from quorum.models.protocols import Completion, ReplyScore, Request, SamplingParams
from quorum.models.slots import Slots

DATA = Path(__file__).with_name("data")


class RecordedVerdicts:
    """A `ReplyScorer` that asks the engine only about texts whose verdict is not recorded."""

    name = LOCAL

    def __init__(self, path: Path) -> None:
        self._records = Records(path)

    def reply_logprobs(self, message: str, replies: Sequence[str], labels: Sequence[str]) -> list[ReplyScore]:
        logits = [self._logit(message, reply, labels) for reply in replies]
        return [(None if logit is None else (logit, 0.0), 0) for logit in logits]

    def _logit(self, message: str, reply: str, labels: Sequence[str]) -> float | None:
        key = key_of(message, reply)
        if key not in self._records:
            ((logprobs, _),) = OpenVinoEngine().reply_logprobs(message, [reply], labels)
            self._records.add(key, logit=None if logprobs is None else round(logprobs[0] - logprobs[1], 4))
        logit: float | None = self._records[key]["logit"]
        return logit


class RecordedSamples(BaseSampler):
    """A generator that asks the engine only for samples that are not recorded. They have the settings of `local`.

    They arrive as if all had started at once: the shortest first.

    Args:
        verdicts: gets each new sample at once, while it is in the cache.
    """

    name = LOCAL
    has_slots = True

    def __init__(self, path: Path, verdicts: RecordedVerdicts) -> None:
        self._records, self._evaluator = Records(path), LocalEvaluator(verdicts)

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        for number, request in enumerate(requests):
            keys = {seed: key_of(request.prompt, seed) for seed in request.seeds}
            if missing := tuple(seed for seed in request.seeds if keys[seed] not in self._records):
                self._record(replace(request, seeds=missing, samples=(), slots=None))
            yield from self._arriving(number, request)

    def has(self, request: Request) -> bool:
        return all(key_of(request.prompt, seed) in self._records for seed in request.seeds)

    def _arriving(self, number: int, request: Request) -> Iterator[Completion]:
        """A cancelled sample has as many tokens as the one that ended the race."""
        records = [self._records[key_of(request.prompt, seed)] for seed in request.seeds]
        slots, num_steps = request.slots or Slots(len(records)), 0
        assert slots.size >= len(records), "only a race that starts all samples at once can be replayed"
        slots.start(len(records))
        for sample, one in sorted(enumerate(records), key=lambda pair: pair[1]["num_tokens"]):
            if slots.is_cancelled:
                yield Completion(number, sample, "", num_steps, 0, "cancelled")
            else:
                num_steps = one["num_tokens"]
                yield Completion(number, sample, one["text"], num_steps, 0, one["finish_reason"])

    def _record(self, request: Request) -> None:
        params = replace(generation(LOCAL, GeneratorOptions()).params, num_alternatives=0)
        for one in OpenVinoEngine().sample([request], params):
            if one.error:
                raise RuntimeError(one.error)
            self._evaluator.score(problem_of(request), [one.text])
            key = key_of(request.prompt, request.seeds[one.sample])
            self._records.add(key, text=one.text, num_tokens=one.num_tokens, finish_reason=one.finish_reason)


def recorded_models(folder: Path = DATA) -> tuple[RecordedSamples, LocalEvaluator]:
    verdicts = RecordedVerdicts(folder / "verdicts.jsonl")
    evaluator = LocalEvaluator(verdicts, OPENVINO_WEIGHTS, rereads_corrections=True)
    return RecordedSamples(folder / "samples.jsonl", verdicts), evaluator
