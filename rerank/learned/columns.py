"""Features from the other fields of a row: scores, the number of tokens, and which model wrote the solution.

A *column* is a number per sample, NaN where it is missing. A feature pools it over the solutions with the same answer.
"""

import math
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Literal

from quorum.errors import InputError
from quorum.samples.fields.parse import shown, shown_keys
from quorum.samples.rank_scores import logit, raw_reward
from quorum.types import Candidate

MODEL = "model:"  # followed by a model's name
MAX_MODELS = 30
MAX_LOGIT = 7.0  # of a probability; 0 and 1 would be infinite

Pooling = Literal["mean", "max", "sum"]


@dataclass(frozen=True, slots=True)
class ColumnFeature:
    """A column, pooled over the solutions with one answer.

    Attributes:
        source: what the rows need to have, in words.
        pooling: the mean or the maximum, less the mean of all solutions; or the sum, divided by their number.
        high, low: see `Feature`.
    """

    name: str
    meaning: str
    source: str
    value: Callable[[Candidate], float | None]
    pooling: Pooling = "mean"
    high: str | None = None
    low: str | None = None

    def values(self, candidates: Sequence[Candidate]) -> list[float]:
        found = map(self.value, candidates)
        return [value if value is not None and math.isfinite(value) else math.nan for value in found]


def _clipped_logit(prob: float | None) -> float | None:
    if prob is None or math.isnan(prob):
        return None
    return min(max(logit(float(prob)), -MAX_LOGIT), MAX_LOGIT)  # `float` drops a raw reward behind the score


def _reward(candidate: Candidate) -> float | None:
    reward = raw_reward(candidate.score)
    return _clipped_logit(candidate.score) if reward is None else reward


# The features of a score: pooling, whether it takes the logit, and meaning. `score:NAME` reads the field NAME instead
# of the evaluator's score. Rewards are scores that are not probabilities.
_OF_SCORES: dict[str, tuple[Pooling, bool, str]] = {
    "score": ("mean", False, "the mean of {}"),
    "best_score": ("max", False, "the best of {}"),
    "summed_score": ("sum", False, "the sum of {}, divided by the number of all solutions"),
    "summed_logit": ("sum", True, "the sum of the logits of {}, divided by the number of all solutions"),
}
_OF_REWARDS = ("score", "best_score", "summed_score")
_OF_RAW_REWARDS = {  # instead of those of the score, which is near 1 for every large reward
    "reward": ColumnFeature("reward", "the mean raw reward", "scores", _reward, low="[has|have] lower rewards"),
    "best_reward": ColumnFeature(
        "best_reward", "the best raw reward", "scores", _reward, "max", low="[has|have] lower rewards"
    ),
}
_OTHERS = {
    feature.name: feature
    for feature in (
        ColumnFeature(
            "tokens",
            "the logarithm of the number of generated tokens plus one",
            "token counts",
            lambda c: None if c.num_tokens is None else math.log1p(c.num_tokens),
            high="[is|are] longer",
            low="[is|are] shorter",
        ),
        ColumnFeature(
            "token_prob",
            "the generator's mean probability of its own tokens",
            "token probabilities",
            lambda c: c.token_prob,
            low="[was|were] written with less certainty",
        ),
        ColumnFeature(
            "tail_prob",
            "the same for the last part of the solution",
            "token probabilities",
            lambda c: c.tail_prob,
            low="[ends|end] with less certainty",
        ),
    )
}


def column_feature(name: str) -> ColumnFeature | None:
    """The feature of this name; None if it is not that of a column."""
    kind, _, field = name.partition(":")
    if name.startswith(MODEL):
        meaning, weaker = f"the share of the solutions written by {field}", "[comes|come] from a weaker model"
        return ColumnFeature(
            name, meaning, "models' names", lambda c: None if c.model is None else c.model == field, high=weaker
        )
    if kind not in _OF_SCORES:
        return _OTHERS.get(name) or _OF_RAW_REWARDS.get(name)
    pooling, takes_logit, meaning = _OF_SCORES[kind]

    def value(candidate: Candidate) -> float | None:
        score = candidate.columns.get(field) if field else candidate.score
        return _clipped_logit(score) if takes_logit else score

    scores = f"scores in {shown(field)}" if field else "scores"
    lower = f"[has|have] lower {scores}"
    return ColumnFeature(name, meaning.format(f"the solutions' {scores}"), scores, value, pooling, low=lower)


def score_features(candidates: Sequence[Candidate], fields: Sequence[str]) -> list[str]:
    """The names of the features of named score columns.

    Raises:
        InputError: fewer than half of the samples have a number in one of the fields.
    """
    names = []
    for field in dict.fromkeys(fields):
        values = [c.columns[field] for c in candidates if math.isfinite(c.columns.get(field, math.nan))]
        if len(values) < len(candidates) / 2:
            others = shown_keys(sorted({name for candidate in candidates for name in candidate.columns}))
            raise InputError(
                f"only {len(values):,} of {len(candidates):,} samples have a number in {shown(field)}. "
                + (f"Fields with numbers: {others}. " if others else "")
                + "`reward_model_score` is read without being named."
            )
        are_probs = min(values) >= 0 and max(values) <= 1
        names += [f"{kind}:{field}" for kind in (_OF_SCORES if are_probs else _OF_REWARDS)]
    return names


def standard_features(candidates: Sequence[Candidate]) -> list[str]:
    """The names of the features of Quorum's own fields that at least half of the samples have."""
    are_rewards = sum(raw_reward(c.score) is not None for c in candidates) >= len(candidates) / 2
    features = filter(None, map(column_feature, (*(_OF_RAW_REWARDS if are_rewards else _OF_SCORES), *_OTHERS)))
    return [f.name for f in features if sum(f.value(c) is not None for c in candidates) >= len(candidates) / 2]


def model_features(candidates: Sequence[Candidate]) -> list[str]:
    """The names of the features that tell models apart; empty unless there are several."""
    models = Counter(candidate.model for candidate in candidates if candidate.model is not None)
    are_known = 1 < len(models) <= MAX_MODELS and models.total() >= len(candidates) / 2
    return [MODEL + name for name in sorted(models)] if are_known else []
