"""`--evaluator local`: a trained verdict on a solution, combined with exact arithmetic."""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple, Self

from quorum.answers.extract import without_thinking
from quorum.arithmetic.consequences import harmful_calculations
from quorum.evaluator.shown_work import Effort, effort, without_remarks
from quorum.evaluator.verdict import score_of
from quorum.models.base_evaluator import BaseEvaluator
from quorum.models.prompts import LABELS
from quorum.models.protocols import ReplyScorer
from quorum.problems.templates import PLACEHOLDER, PROMPTS
from quorum.samples.fields.chat import bare_solution

VERDICT = "\n\nThe above candidate solution is"


class Weights(NamedTuple):
    """A logistic regression of correctness on the verdict's log-odds, and on whether a false calculation matters."""

    bias: float
    verdict: float
    false_calculation: float

    def score(self, logit: float, has_false_calculation: bool) -> float:
        return score_of(self.bias + self.verdict * logit + self.false_calculation * has_false_calculation, 0.0)


RAW = Weights(0.0, 1.0, 0.0)
# `python -m lab.studies.local_verifier` fits the weights on validation problems.
DEFAULT_WEIGHTS = Weights(6.83, 0.96, -4.68)
OPENVINO_WEIGHTS = Weights(7.47, 1.02, -4.47)  # `python -m lab.studies.batched.weights`
MIN_SCORE = 0.3
# The verifier learned only from worked solutions, and approves a text in which it finds no mistake.
MAX_SCORES: dict[Effort, float] = {"no answer": 0.05, "bare answer": 0.5, "worked": 1.0}


def local_score(problem: str, text: str, logit: float, weights: Weights) -> float:
    """The score of a text that got this verdict. Texts without work keep their order among themselves."""
    score = weights.score(logit, bool(harmful_calculations(text, problem)))
    return score if weights == RAW else score * MAX_SCORES[effort(text, problem)]


@dataclass
class LocalEvaluator(BaseEvaluator):
    """Scores solutions without their reasoning and their remarks, one after another."""

    engine: ReplyScorer
    weights: Weights = DEFAULT_WEIGHTS
    waits_for_samples: bool = False
    rereads_corrections: bool = False
    num_tokens: int = field(default=0, init=False)
    min_score = MIN_SCORE
    is_slow = True

    @property
    def name(self) -> str:
        return self.engine.name

    def for_request(self, sampler: object = None) -> Self:
        return replace(self)

    def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        texts = {solution: without_remarks(without_thinking(solution), problem) for solution in solutions}
        verdicts, scores = verdict_logits(self.engine, problem, list(texts.values())), {}
        for (solution, text), (logit, num_tokens) in zip(texts.items(), verdicts, strict=True):
            self.num_tokens += num_tokens
            scores[solution] = None if logit is None else local_score(problem, text, logit, self.weights)
        return [scores[solution] for solution in solutions]


def verdict_logits(engine: ReplyScorer, problem: str, solutions: Sequence[str]) -> list[tuple[float | None, int]]:
    """For each solution, the log-odds of "correct" and the tokens that it took. None if the solution is too long.

    The model reads the solution as its own reply to the default prompt, so a sample that it has just written is still
    in its cache.

    Source: arXiv:2310.10047, Eq. 7.
    """
    message = verdict_message(problem)
    replies = [verdict_reply(solution) for solution in solutions]
    return [
        (None if logprobs is None else logprobs[0] - logprobs[1], num_tokens)
        for logprobs, num_tokens in engine.reply_logprobs(message, replies, LABELS)
    ]


def verdict_message(problem: str) -> str:
    return PROMPTS["boxed"].replace(PLACEHOLDER, as_text(problem))


def verdict_reply(solution: str) -> str:
    return as_text(bare_solution(solution).lstrip()) + VERDICT


def as_text(text: str) -> str:
    """Break up tokens that would end the turn. `quoted` also changes `a<b`, which would then miss the cache."""
    return text.replace("<|", "< |")
