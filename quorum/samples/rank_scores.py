"""Scores that only rank the solutions of one problem: a reward model's raw rewards, and products over steps.

Rewards have no fixed zero, so their sigmoids can all be near 1, and products can all be near 0. Strategies therefore
use a softmax within each problem, which no constant changes.
"""

import math
from collections.abc import Iterable, Sequence
from typing import Any, Literal, Self, cast

SCORE, LOGIT, KIND = "reward_model_score", "reward_model_logit", "score_kind"  # fields of a row
MIN_LOGIT, MAX_LOGIT = -700.0, 14.0  # beyond these, a sigmoid is within 1e-6 of 0 or 1
MAX_REWARD = 1e30  # stands for an infinite one
SMALLEST, LARGEST = math.ulp(0.0), math.nextafter(1.0, 0.0)  # scores with a finite logit
ROUNDING = 2e-6  # by which a score in a file may differ from what its logit gives

Kind = Literal["reward", "product"]


class RankScore(float):
    """A score in [0, 1] that is no probability. It is a float, so it passes wherever scores do.

    Attributes:
        logit: what the softmax takes: the raw reward, or the logarithm of the product.
    """

    __slots__ = ("kind", "logit")
    logit: float
    kind: Kind

    def __new__(cls, score: float, logit: float | None = None, kind: Kind = "reward") -> Self:
        if logit is None:  # `statistics.mean` converts its result to the type of the data
            return cast(Self, float(score))
        self = super().__new__(cls, score)
        self.logit, self.kind = logit, kind
        return self

    def __reduce__(self) -> tuple[Any, ...]:
        return RankScore, (float(self), self.logit, self.kind)


def sigmoid(logit: float) -> float:
    """1 / (1 + exp(-logit)), without overflow."""
    if logit >= 0:
        return 1.0 / (1.0 + math.exp(-logit))
    odds = math.exp(logit)
    return odds / (1.0 + odds)


def logit(score: float) -> float:
    """log(score / (1 - score)), limited to finite values; or the raw reward behind the score."""
    if (reward := raw_reward(score)) is not None:
        return reward
    score = min(max(score, SMALLEST), LARGEST)
    return math.log(score) - math.log1p(-score)


def strict_sigmoid(logit: float) -> float:
    """The sigmoid within 1e-6, but with tails that keep their order. The true one is exactly 1.0 from 37 on."""
    inner = min(max(logit, MIN_LOGIT), MAX_LOGIT)
    return sigmoid(inner + math.copysign(math.log1p(abs(logit - inner)), logit))


def reward_score(reward: float) -> float:
    """The score of a raw reward. NaN stays NaN."""
    finite = float(min(max(reward, -MAX_REWARD), MAX_REWARD))  # an integer may be too large for a float
    return finite if math.isnan(finite) else RankScore(strict_sigmoid(finite), finite, "reward")


def product_score(steps: Sequence[float]) -> float:
    """The product of the probabilities of steps."""
    logit = math.fsum(math.log(step) if step else MIN_LOGIT for step in steps)
    return RankScore(math.prod(steps), logit, "product")


def raw_reward(score: float | None) -> float | None:
    """The reward behind a score; None for any other kind of score."""
    return score.logit if isinstance(score, RankScore) and score.kind == "reward" else None


def score_fields(score: float | None) -> dict[str, Any]:
    """A score as the fields of a row."""
    if isinstance(score, RankScore):
        return {SCORE: float(score), LOGIT: score.logit, KIND: score.kind}
    return {SCORE: score}


def with_score_fields(fields: dict[str, Any]) -> dict[str, Any]:
    """The fields of a row, with all that belong to its score."""
    return fields | score_fields(score) if isinstance(score := fields.get(SCORE), RankScore) else fields


def logit_field(score: float | None) -> dict[str, float]:
    """The field that a response adds to a score which only ranks; none for another score."""
    return {LOGIT: score.logit} if isinstance(score, RankScore) else {}


def logit_in(cell: object) -> float | None:
    """The raw reward in a cell, which is text in CSV; None if there is none. An infinite one becomes MAX_REWARD."""
    if isinstance(cell, bool) or not isinstance(cell, int | float | str):
        return None
    try:
        number = float(cell) if isinstance(cell, str) else cell
    except ValueError:
        return None
    return raw_reward(reward_score(number))


def stored_score(score: float | None, logit: float | None) -> float | None:
    """The reverse of `score_fields`. The logit does not count if the score has been replaced since."""
    if score is None or logit is None:
        return score
    fitting: dict[Kind, float] = {"reward": strict_sigmoid(logit)}
    if logit <= 0:
        fitting["product"] = math.exp(logit)
    kind = min(fitting, key=lambda kind: abs(fitting[kind] - score))
    return RankScore(score, logit, kind) if abs(fitting[kind] - score) <= ROUNDING else score


def log_normalizer(scores: Iterable[float | None]) -> float | None:
    """The log-sum-exp of the logits of a problem's scores; None unless all that it has only rank."""
    logits = []
    for score in scores:
        if isinstance(score, RankScore):
            logits.append(score.logit)
        elif score is not None and not math.isnan(score):
            return None
    best = max(logits, default=None)
    return None if best is None else best + math.log(math.fsum(math.exp(logit - best) for logit in logits))
