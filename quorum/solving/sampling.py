"""Draw the samples of one problem: all at once, or until a stopping rule is met."""

from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from concurrent.futures import CancelledError
from dataclasses import replace
from functools import partial
from typing import Any

from quorum.errors import InputError, QuorumError
from quorum.models import Completion, Request, SamplingParams
from quorum.models.base_sampler import BaseSampler
from quorum.models.caller import cancelled
from quorum.models.slots import Slots
from quorum.reranking.scoring import CachedScorer
from quorum.reranking.stopping.monitor import Reason, StoppingMonitor
from quorum.solving.conversation import NUM_FIRST_REPLIES, ChatVote
from quorum.solving.events import (
    Event,
    RoundStarted,
    SampleCancelled,
    SampleDrawn,
    SamplesStarted,
)
from quorum.solving.online_vote import OnlineVote
from quorum.solving.result import Usage
from quorum.types import Candidate


class Sampling:
    """The samples of one problem while they are drawn.

    Args:
        request: with a seed for every sample that may be drawn.
        read: finds the answer of a completion.
        drawn_before: by sample index, the completions of an earlier attempt. They are not drawn again.

    Attributes:
        completions: those that count, failed ones included, by sample index.
        candidates: the same with their answers.
        cancelled: samples that were started and do not count, finished or not.
        error: why the engine failed.
        stopped: why the stopping rule ended the sampling.
    """

    def __init__(
        self,
        sampler: BaseSampler,
        request: Request,
        params: SamplingParams,
        read: Callable[[Completion], Candidate],
        drawn_before: Mapping[int, Completion],
    ) -> None:
        self._drawn_before = drawn_before
        self._sampler, self._request, self._params, self._read = sampler, request, params, read
        self.completions: dict[int, Completion] = {}
        self.candidates: dict[int, Candidate] = {}
        self.cancelled: list[Completion] = []
        self.error: QuorumError | None = None
        self.stopped: Reason | None = None

    def all_at_once(self, samples: range) -> Iterator[Event]:
        for completion in self._draw(samples):
            yield self._keep(completion)

    def first_replies(self, chat: ChatVote) -> Iterator[Event]:
        """Draw the replies that decide whether a chat has a vote."""
        for completion in self._draw(range(NUM_FIRST_REPLIES)):
            yield self._keep(completion)
            chat.hear(completion)

    def later_round(
        self, number: int, requests: Sequence[Request], parents: Sequence[tuple[int, ...]]
    ) -> Iterator[Event]:
        """Draw one sample for each request, which names its number."""
        yield RoundStarted(number, tuple(request.samples[0] for request in requests))
        for completion in self._arriving(requests):
            yield self._keep(completion, round=number, parents=parents[completion.request])

    def in_batches(self, vote: OnlineVote) -> Iterator[Event]:
        """Ask for a few samples at a time, and wait for all of them. For an engine that cannot cancel."""
        samples = range(0)
        while self.stopped is None:
            samples = range(samples.stop, samples.stop + vote.monitor.num_until_stop())
            for completion in self._draw(samples):
                yield self._keep(completion)
            if self.error is not None:
                return
            yield from vote.add([self.candidates.get(i) or Candidate(i, None) for i in samples])
            self.stopped = self._reason(vote.monitor)

    def in_slots(self, vote: OnlineVote, slots: Slots, chat: ChatVote | None = None) -> Iterator[Event]:
        """Replace each finished sample at once, and cancel the running ones when the rule is met.

        Args:
            chat: one whose first replies decide whether there is a vote. Until then, no others start.
        """
        num_samples, num_arrived, num_slots = len(self._request.seeds), 0, slots.size
        if chat is not None:
            slots.size = min(num_slots, NUM_FIRST_REPLIES)
        arriving = self._draw(range(num_samples), slots)
        try:
            num_started = min(slots.size, num_samples)
            yield SamplesStarted(tuple(range(num_started)))
            for completion in arriving:
                num_arrived += 1
                if not slots.is_cancelled:
                    yield self._keep(completion)
                    yield from self._count(completion.sample, vote)
                    if chat is not None:
                        chat.hear(completion)
                        if chat.has_vote is False:
                            return
                        slots.size = num_slots if chat.has_vote else 1
                else:
                    self.cancelled.append(completion)
                if self.stopped is not None or slots.is_cancelled:
                    slots.cancel()
                    if num_arrived >= slots.num_started:  # a shared engine goes on with other requests
                        break
                elif starting := tuple(range(num_started, min(num_arrived + slots.size, num_samples))):
                    yield SamplesStarted(starting)
                    num_started += len(starting)
            if slots.is_cancelled and self.stopped is None:
                self.error = cancelled("they")
        finally:
            slots.cancel()
            arriving.close()
        for sample in sorted(self.completions.keys() - vote.samples) if self.stopped else ():
            self.cancelled.append(self.completions.pop(sample))
            del self.candidates[sample]
        self.cancelled.sort(key=lambda completion: completion.sample)
        for completion in self.cancelled:
            yield SampleCancelled(completion.sample, completion.num_tokens, completion.is_estimated)

    def usage(self, scorer: CachedScorer) -> Usage:
        drawn = [
            completion for _, completion in sorted(self.completions.items()) if completion.finish_reason != "error"
        ]
        paid, prompt_tokens = drawn + self.cancelled, drawn[0].num_prompt_tokens
        return Usage(
            num_samples=len(drawn),
            prompt_tokens=prompt_tokens,
            completion_tokens=sum(completion.num_tokens for completion in paid),
            evaluator_tokens=scorer.num_tokens,
            evaluator_calls=scorer.num_calls,
            reasoning_tokens=sum(completion.num_reasoning_tokens or 0 for completion in paid),
            num_cancelled=len(self.cancelled),
            cancelled_tokens=sum(completion.num_tokens for completion in self.cancelled),
            is_estimated=any(completion.is_estimated for completion in paid),
            sent_prompt_tokens=sum(c.num_prompt_tokens or prompt_tokens for c in paid if not c.is_prompt_shared)
            + sum(c.num_reread_tokens for c in paid),
            num_cut_off=sum(completion.finish_reason == "length" for completion in drawn),
        )

    def _count(self, sample: int, vote: OnlineVote) -> Iterator[Event]:
        """Count a sample that has arrived. A statistical guarantee holds only if samples count in their own order."""
        if not vote.in_order:
            yield from vote.add([self.candidates[sample]])
            self.stopped = self._reason(vote.monitor)
            return
        while self.stopped is None and len(vote.samples) in self.candidates:
            yield from vote.add([self.candidates[len(vote.samples)]])
            self.stopped = self._reason(vote.monitor, among=vote.samples)
        ahead = [self.candidates[i] for i in sorted(self.candidates.keys() - vote.samples)]
        if self.stopped is None and vote.is_decided_with(ahead):
            yield from vote.add(ahead)
            self.stopped = "decided"

    def _reason(self, monitor: StoppingMonitor, *, among: set[int] | None = None) -> Reason | None:
        """Why to stop. Failed samples alone decide nothing."""
        counted = (c for sample, c in self.completions.items() if among is None or sample in among)
        reason = monitor.reason
        return reason if reason == "budget" or any(c.finish_reason != "error" for c in counted) else None

    def _draw(self, samples: range, slots: Slots | None = None) -> Generator[Completion]:
        wanted = [i for i in samples if i not in self.completions]
        yield from (self._drawn_before[i] for i in wanted if i in self._drawn_before)
        missing = tuple(i for i in wanted if i not in self._drawn_before)
        if missing and self.error is None:
            seeds = tuple(self._request.seeds[i] for i in missing)
            yield from self._arriving([replace(self._request, seeds=seeds, samples=missing, slots=slots)])

    def _arriving(self, requests: Sequence[Request]) -> Generator[Completion]:
        """Completions and pieces of text have the numbers of their samples."""
        if (on_text := self._request.on_text) is not None:
            requests = [replace(one, on_text=partial(_numbered, on_text, one.samples)) for one in requests]
        try:
            for completion in self._sampler.sample(requests, self._params):
                yield replace(completion, sample=requests[completion.request].samples[completion.sample])
        except InputError:
            raise
        except QuorumError as error:
            self.error = error
        except CancelledError:
            self.error = cancelled("they")

    def _keep(self, completion: Completion, **origin: Any) -> SampleDrawn:
        self.completions[completion.sample] = completion
        candidate = self.candidates[completion.sample] = replace(self._read(completion), **origin)
        return SampleDrawn(candidate, completion.finish_reason, completion.error, completion)


def as_candidate(completion: Completion, answer: str | None, *, model: str) -> Candidate:
    return Candidate(
        sample=completion.sample,
        answer=answer,
        generation=completion.text,
        model=completion.provenance.get("model", model),
        num_tokens=completion.num_tokens,
        token_prob=completion.mean_token_prob,
        tail_prob=completion.tail_token_prob,
        reasoning=completion.reasoning or "",
        is_cut_off=completion.finish_reason == "length",
        has_failed=completion.finish_reason == "error",
    )


def _numbered(on_text: Callable[[int, str], None], samples: Sequence[int], index: int, text: str) -> None:
    on_text(samples[index], text)
