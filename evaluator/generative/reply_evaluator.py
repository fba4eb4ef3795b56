"""Scoring solutions with any engine: from its written replies, or from the log-probabilities of labels.

`methods.py` says what to ask, and how the verdicts become scores.
"""

import math
import re
import threading
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from quorum.evaluator.verdict import score_of
from quorum.models.base_evaluator import BaseEvaluator
from quorum.models.base_sampler import BaseSampler
from quorum.models.names import ASKING
from quorum.models.prompts import DEFAULT_VERDICT, LABELS, VerdictPrompt
from quorum.models.protocols import (
    Completion,
    Evaluator,
    LabelScorer,
    Request,
    SamplingParams,
)
from quorum.models.remote.errors import TOO_LONG
from quorum.models.speed import keeps_waiting
from quorum.samples.fields.chat import bare_solution

# Greedy reasoning models repeat themselves without end. Five alternatives hold both verdicts, unless one is certain.
PARAMS = SamplingParams(temperature=0.6, top_p=0.95, num_alternatives=5)

# The colon tells a verdict from a sentence about one. The lengths are limited because replies may be hostile.
_VERDICT = re.compile(
    r"\bverdict\W{0,9}:\W{0,20}(?:(?:boxed|text\w*)\{)*"
    r"(?:(?:the )?(?:solution|answer|claim)\W{1,9}(?:is\W{1,9})?)?(\w+)(?=(.{0,200}))",
    re.IGNORECASE,
)
_DENIAL = re.compile(r"\b(?:but|so|however|therefore|thus|yet)\b.*\b(?:incorrect|wrong|not correct)\b", re.IGNORECASE)
_VERDICT_REACH = 600  # characters at the end of a reply

Verdicts = Sequence[float | None]
"""The probability of the positive verdict in each reply: 1 or 0 if only the word is known, None without a verdict."""


@dataclass(frozen=True)
class Questions:
    """What to ask about the solutions to a problem.

    Attributes:
        requests: may be empty.
        scores: turns the verdicts, in the order of the requests, into a score for each solution.
    """

    requests: Sequence[Request]
    scores: Callable[[Sequence[Verdicts]], list[float | None]]


def request_failed(completion: Completion) -> bool:
    """Whether a reply is missing for another reason than the length of its prompt, so that it may arrive next time."""
    return completion.finish_reason == "error" and not TOO_LONG.search(completion.error or "")


@dataclass
class ReplyEvaluator(BaseEvaluator):
    """An evaluator that asks a language model for verdicts in writing.

    Attributes:
        sampler: the language model.
        method: one of ASKING.
        ask: what to ask about some solutions to a problem.
        words: the possible verdicts, and what they mean.
        num_tokens: tokens read and written so far. All replies to a request share its prompt.
        num_replies, num_unclear: replies so far, and those without a verdict.
    """

    sampler: BaseSampler
    method: str
    ask: Callable[[str, Sequence[str]], Questions]
    words: Mapping[str, bool]
    num_tokens: int = field(default=0, init=False)
    num_replies: int = field(default=0, init=False)
    num_unclear: int = field(default=0, init=False)
    _error: str | None = field(default=None, init=False)
    _lock: threading.Lock = field(default_factory=threading.Lock, init=False, repr=False)

    def __reduce__(self) -> tuple[type, tuple[object, ...]]:
        """A worker process gets it without the counts and their lock."""
        return type(self), (self.sampler, self.method, self.ask, self.words)

    @property
    def name(self) -> str:
        return f"{self.method}{self.sampler.name}"

    @property
    def note(self) -> str | None:
        """How many replies had no verdict; None if all had one."""
        if not self.num_unclear:
            return None
        error = f" The first error: {self._error}" if self._error else ""
        return f"{self.num_unclear:,} of {self.num_replies:,} replies of {self.sampler.name} had no verdict.{error}"

    @property
    def asked_sampler(self) -> BaseSampler:
        return self.sampler

    @property
    def is_slow(self) -> bool:
        return keeps_waiting(self.sampler)

    @property
    def torch_model(self) -> Any | None:
        return self.sampler.torch_model

    def for_request(self, sampler: BaseSampler | None = None) -> "ReplyEvaluator":
        """A copy whose counts start at 0."""
        return replace(self, sampler=sampler or self.sampler)

    def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        """The score of each solution; None if no reply has a verdict on it, and NaN if requests failed."""
        ((_, scores),) = self.score_problems([(problem, solutions)])
        return scores

    def score_problems(self, problems: Sequence[tuple[str, Sequence[str]]]) -> Iterator[tuple[int, list[float | None]]]:
        """Score the solutions to several problems with one call of the model, which keeps a server busy.

        Yields (index of the problem, scores) as soon as all replies about it have arrived.
        """
        bare = [(problem, list(map(bare_solution, solutions))) for problem, solutions in problems]
        return self._answered([self.ask(problem, solutions) for problem, solutions in bare])

    def _answered(self, asked: Sequence[Questions]) -> Iterator[tuple[int, list[float | None]]]:
        places = [(number, place) for number, questions in enumerate(asked) for place in range(len(questions.requests))]
        requests = [asked[number].requests[place] for number, place in places]
        verdicts: list[list[list[float | None]]] = [
            [[None] * len(request.seeds) for request in questions.requests] for questions in asked
        ]
        num_missing = [sum(map(len, found)) for found in verdicts]
        failed = [False] * len(asked)

        def scores(number: int) -> list[float | None]:
            return [math.nan if s is None and failed[number] else s for s in asked[number].scores(verdicts[number])]

        yield from ((number, scores(number)) for number, missing in enumerate(num_missing) if not missing)
        for completion in self.sampler.sample(requests, PARAMS) if requests else ():
            number, place = places[completion.request]
            verdicts[number][place][completion.sample] = self._read(completion)
            failed[number] |= request_failed(completion)
            num_missing[number] -= 1
            if not num_missing[number]:
                yield number, scores(number)

    def _read(self, completion: Completion) -> float | None:
        found = verdict_prob(completion, self.words) if completion.finish_reason == "stop" else None
        self._count(completion, is_clear=found is not None)
        return found

    def _count(self, completion: Completion, *, is_clear: bool) -> None:
        with self._lock:
            self.num_tokens += completion.num_tokens + (completion.num_prompt_tokens if completion.sample == 0 else 0)
            self.num_replies += 1
            self.num_unclear += not is_clear
            self._error = self._error or completion.error


def writes_replies(evaluator: Evaluator) -> bool:
    """Whether an evaluator asks a language model for verdicts in writing, here or in a worker process."""
    return evaluator.name.startswith(ASKING)


def last_verdict(reply: str) -> str | None:
    """The word after the last `Verdict:` of a reply, in lower case; None if it has none.

    "correct method, but incorrect" is "incorrect". If more text follows on later lines, only "incorrect" and "refuted"
    count, because any other verdict may be quoted from a solution that praises itself.
    """
    end = reply[-_VERDICT_REACH:]
    *_, found = None, *_VERDICT.finditer(end)
    if found is None:
        return None
    word = found[1].lower()
    if (word == "correct" and _DENIAL.search(found[2])) or f"{word}{found[2]}".lower().startswith("not correct"):
        word = "incorrect"
    goes_on = any(map(str.isalnum, end[found.end() :].partition("\n")[2]))
    return None if goes_on and word not in ("incorrect", "refuted") else word


def verdict_prob(completion: Completion, words: Mapping[str, bool]) -> float | None:
    """The probability of the positive verdict at the place of the written one; None if the reply has no verdict.

    Without log-probabilities, the written word counts as certain.

    Args:
        words: the possible verdicts, and what they mean.
    """
    written = words.get(word := last_verdict(completion.text) or "")
    if written is None:
        return None
    is_last = re.search(rf"\b{word}\W*\Z", completion.text[-40:], re.IGNORECASE)  # else a remark follows
    alternatives = _alternatives_at(words, completion.last_tokens) if is_last else {}
    probs = {True: 0.0, False: 0.0}
    for token, logprob in alternatives.items():
        start = token.strip(" *").lower()
        meanings = {meaning for word, meaning in words.items() if start and word.startswith(start)}
        if len(meanings) == 1:
            probs[meanings.pop()] += math.exp(logprob)
    return probs[True] / total if (total := sum(probs.values())) else float(written)


def _alternatives_at(words: Iterable[str], tokens: Sequence[tuple[str, Mapping[str, float]]]) -> Mapping[str, float]:
    """The alternatives to the token that begins the last of these words; empty if there is none."""
    text = "".join(token for token, _ in tokens).lower()
    place = max((match.start() for word in words for match in re.finditer(rf"\b{word}\b", text)), default=len(text))
    for token, alternatives in tokens:
        place -= len(token)
        if place < 0:
            return alternatives
    return {}


def share(wins: Sequence[float | None]) -> float | None:
    """The mean of those that are not None; None if there are none."""
    known = [win for win in wins if win is not None]
    return sum(known) / len(known) if known else None


Calibrate = Callable[[float], float]
UNTRAINED = "Unless {} was trained to judge solutions, its scores say little. Ask it in writing with verdicts:MODEL."


class LabelEvaluator(BaseEvaluator):
    """An evaluator that sends verdict prompts to an engine.

    Args:
        engine: scores labels.
        prompt: the prompt that the model was trained with.
        calibrate: maps raw scores to probabilities; None keeps raw scores.
        note: what users should know about the scores.
    """

    note: str | None = None

    def __init__(
        self,
        engine: LabelScorer,
        *,
        prompt: VerdictPrompt = DEFAULT_VERDICT,
        calibrate: Calibrate | None = None,
        note: str | None = None,
    ) -> None:
        self.note = note
        self._engine = engine
        self._prompt = prompt
        self._calibrate = calibrate

    @property
    def name(self) -> str:
        return self._engine.name

    @property
    def num_tokens(self) -> int:
        """Engines do not count the tokens of these prompts."""
        return 0

    def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        """P(correct) of each solution; None if the engine cannot process it, NaN if it returns no number.

        Identical solutions are sent once.
        """
        solutions = list(map(bare_solution, solutions))
        distinct = list(dict.fromkeys(solutions))
        logprobs = self._logprobs(problem, distinct)
        raw = {text: None if pair is None else score_of(*pair) for text, pair in zip(distinct, logprobs, strict=True)}
        scores = [raw[text] for text in solutions]
        return scores if self._calibrate is None else [None if s is None else self._calibrate(s) for s in scores]

    def _logprobs(self, problem: str, solutions: Sequence[str]) -> list[tuple[float, ...] | None]:
        return self._engine.label_logprobs([self._prompt.text(problem, text) for text in solutions], LABELS)
