"""`--evaluator local`: a chat model's verdict on a solution, combined with exact arithmetic."""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple, Self

from quorum.answers.extract import without_thinking
from quorum.arithmetic.claims import false_calculations
from quorum.evaluator.verdict import score_of
from quorum.models.prompts import LABELS
from quorum.models.protocols import ReplyScorer
from quorum.problems.templates import PLACEHOLDER, PROMPTS
from quorum.samples.fields.chat import bare_solution

VERDICT = "\n\nThe above candidate solution is"


class Weights(NamedTuple):
    """A logistic regression of correctness on the verdict's log-odds, and on whether a calculation is false."""

    bias: float
    verdict: float
    false_calculation: float

    def score(self, logit: float, has_false_calculation: bool) -> float:
        return score_of(self.bias + self.verdict * logit + self.false_calculation * has_false_calculation, 0.0)


RAW = Weights(0.0, 1.0, 0.0)
# `python -m lab.studies.local_verifier` fits the weights and compares thresholds, on training problems.
DEFAULT_WEIGHTS = Weights(-1.85, 0.61, -3.83)
MIN_SCORE = 0.3


@dataclass
class LocalEvaluator:
    """Scores solutions without their reasoning, one after another."""

    engine: ReplyScorer
    weights: Weights = DEFAULT_WEIGHTS
    num_tokens: int = field(default=0, init=False)
    min_score = MIN_SCORE

    @property
    def name(self) -> str:
        return self.engine.name

    def for_request(self, sampler: object = None) -> Self:
        return replace(self)

    def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        scores = {text: self._score(problem, without_thinking(text)) for text in dict.fromkeys(solutions)}
        return [scores[text] for text in solutions]

    def _score(self, problem: str, solution: str) -> float | None:
        logit, num_tokens = verdict_logit(self.engine, problem, solution)
        self.num_tokens += num_tokens
        return None if logit is None else self.weights.score(logit, bool(false_calculations(solution)))


def verdict_logit(engine: ReplyScorer, problem: str, solution: str) -> tuple[float | None, int]:
    """The log-odds of "correct", and the tokens that it took. None if the solution is too long.

    The model reads the solution as its own reply to the default prompt, so a sample that it has just written is still
    in its cache.

    Source: arXiv:2310.10047, Eq. 7.
    """
    message = PROMPTS["boxed"].replace(PLACEHOLDER, as_text(problem))
    logprobs, num_tokens = engine.reply_logprobs(message, as_text(bare_solution(solution).lstrip()) + VERDICT, LABELS)
    return None if logprobs is None else logprobs[0] - logprobs[1], num_tokens


def as_text(text: str) -> str:
    """Break up tokens that would end the turn. `quoted` also changes `a<b`, which would then miss the cache."""
    return text.replace("<|", "< |")
