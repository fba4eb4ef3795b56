"""A missing score says nothing about its sample, so it never counts as a low one.

- It counts as the mean of the scores that take part, which is neutral on every evaluator's scale.
- A mean is never the best score. So where a strategy compares single scores, the majority vote chooses if most samples
  of the most frequent answer have none, or if all others have the same.
"""

import math
from collections.abc import Sequence
from dataclasses import replace

from quorum.reranking.clusters import SUM_DECIMALS, Cluster, is_scored
from quorum.samples.rank_scores import RankScore, log_normalizer, reward_score

FIRST_WEIGHT = 0.5  # of a sample without a score in a stopping rule, before any sample had one


def num_missing(clusters: Sequence[Cluster]) -> int:
    """The number of samples without a score."""
    return sum(len(cluster) - len(cluster.scores) for cluster in clusters)


def with_neutral_scores(clusters: Sequence[Cluster]) -> Sequence[Cluster]:
    """The clusters with their mean score in place of each missing one; unchanged if they have no scores."""
    if not num_missing(clusters):
        return clusters
    known = [c.score for cluster in clusters for c in cluster.scored if c.score is not None]
    if not known:
        return clusters
    neutral = _mean(known)
    return [
        replace(cluster, candidates=tuple(c if is_scored(c) else replace(c, score=neutral) for c in cluster.candidates))
        for cluster in clusters
    ]


def is_majority_unscored(clusters: Sequence[Cluster]) -> bool:
    """Whether most samples of the largest cluster have no score; of each, if several are equally large."""
    largest = max(map(len, clusters), default=0)
    return all(2 * len(cluster.scores) < largest for cluster in clusters if len(cluster) == largest)


def would_all_tie(clusters: Sequence[Cluster]) -> bool:
    """Whether scores are missing and all others are equal, so that their mean would tie with the best."""
    return num_missing(clusters) > 0 and len({score for cluster in clusters for score in cluster.scores}) == 1


def _mean(scores: Sequence[float]) -> float:
    """The mean, which rounding keeps between the extremes. Of scores that only rank, that of their softmax."""
    normalizer = log_normalizer(scores)
    if normalizer is None:
        return min(max(round(math.fsum(scores) / len(scores), SUM_DECIMALS), min(scores)), max(scores))
    ranked = [score for score in scores if isinstance(score, RankScore)]
    logit = normalizer - math.log(len(ranked))
    nearest = min(ranked, key=lambda score: abs(score.logit - logit))
    if math.isclose(nearest.logit, logit, abs_tol=10**-SUM_DECIMALS):
        return nearest
    return reward_score(logit) if nearest.kind == "reward" else RankScore(math.exp(logit), logit, nearest.kind)


class RunningWeights:
    """The weights of votes as they arrive. One without a score has the mean of those before it."""

    def __init__(self) -> None:
        self._sum, self._count = 0.0, 0

    def add(self, weight: float) -> float:
        """The weight that counts; NaN stands for a missing one."""
        if math.isnan(weight):
            return self._sum / self._count if self._count else FIRST_WEIGHT
        self._sum, self._count = self._sum + weight, self._count + 1
        return weight
