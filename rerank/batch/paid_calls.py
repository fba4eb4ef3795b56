"""Keep each call of an evaluator as it returns, so that an interrupted run pays only for those under way again."""

import contextlib
import json
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from quorum.errors import QuorumError
from quorum.models import Completion, Request, SamplingParams
from quorum.models.base_evaluator import BaseEvaluator
from quorum.models.base_sampler import BaseSampler, SamplerWrapper
from quorum.models.evaluator_calls import score_solutions
from quorum.models.evaluator_wrapper import EvaluatorWrapper
from quorum.models.score_checks import has_failed
from quorum.runs.resuming import json_hash
from quorum.samples.rank_scores import RankScore, stored_score

_REPLY_FIELDS = ("text", "num_tokens", "num_prompt_tokens", "finish_reason", "last_tokens")


class PaidCalls:
    """The results of calls by what was asked, in a file of JSON Lines."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._results: dict[str, Any] = {}
        self._of_problem: list[str] = []
        for line in path.read_bytes().splitlines() if path.exists() else ():
            with contextlib.suppress(ValueError):  # it was cut off
                self._results |= json.loads(line)

    def get(self, *asked: object) -> Any:
        self._of_problem.append(key := json_hash(asked))
        return self._results.get(key)

    def add(self, result: object, *asked: object) -> None:
        self._write({json_hash(asked): result})

    def forget_problem(self) -> None:
        """Let the next run repeat the calls since `keeping`."""
        self._write(dict.fromkeys(self._of_problem))

    def _write(self, results: dict[str, Any]) -> None:
        """The line break comes first, so that a line that was cut off does not spoil the next one."""
        try:
            with self._path.open("a", encoding="utf-8") as file:
                file.write("\n" + json.dumps(results))
        except OSError as error:  # it would pass for a failure of the evaluator
            raise QuorumError(f"{self._path}: {error.strerror}. Fix that, and run the same command again.") from error

    def keeping(self, evaluator: BaseEvaluator) -> BaseEvaluator:
        """The evaluator for one problem. A judge's replies are kept one by one, and another model's scores."""
        self._of_problem = []
        evaluator = evaluator.for_request()
        if evaluator.asked_sampler is not None:
            return evaluator.for_request(_KeptReplies(evaluator.asked_sampler, self))
        return _KeptScores(evaluator, self)


@dataclass(frozen=True)
class _KeptReplies(SamplerWrapper):
    inner: BaseSampler
    calls: PaidCalls

    has_slots = draws_in_tasks = batches_greedy = False  # only `sample` keeps replies

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        missing: dict[int, list[int]] = {}
        for number, request in enumerate(requests):
            for sample, seed in enumerate(request.seeds):
                if (kept := self.calls.get(request.prompt, seed)) is None:
                    missing.setdefault(number, []).append(sample)
                else:
                    yield Completion(number, sample, **kept)
        places = list(missing.items())
        asked = [replace(requests[n], seeds=tuple(requests[n].seeds[i] for i in samples)) for n, samples in places]
        for reply in self.inner.sample(asked, params) if asked else ():
            request, (number, samples) = asked[reply.request], places[reply.request]
            if reply.finish_reason != "error":
                self.calls.add(
                    {name: getattr(reply, name) for name in _REPLY_FIELDS}, request.prompt, request.seeds[reply.sample]
                )
            yield replace(reply, request=number, sample=samples[reply.sample])


class _KeptScores(EvaluatorWrapper):
    inner: BaseEvaluator

    def __init__(self, evaluator: BaseEvaluator, calls: PaidCalls) -> None:
        self.inner, self._calls = evaluator, calls

    @property
    def name(self) -> str:
        return self.inner.name

    @property
    def num_tokens(self) -> int:
        return self.inner.num_tokens

    def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        kept = self._calls.get(problem, solutions)
        scores = None if kept is None else [stored_score(*one) if isinstance(one, list) else one for one in kept]
        if scores is None or any(map(has_failed, scores)):
            scores = score_solutions(self.inner, problem, solutions)
            self._calls.add([[s, s.logit] if isinstance(s, RankScore) else s for s in scores], problem, solutions)
        return scores
