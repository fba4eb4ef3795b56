"""From the logits of a problem's answers to the probability that each is right.

The answers compete in a softmax with one more row, "no answer is right". Its features know the number of samples, so
one sample does not count as a unanimous vote. Calibration learns their weights and a temperature from held-out logits.

Shapes: Q subsets, A answers, S samples, F features, R rows of the softmax, N numbers of samples.
"""

from collections.abc import Mapping
from typing import NamedTuple

import numpy as np

from quorum.metrics import BoolArray
from quorum.reranking.learned.feature import Feature
from quorum.reranking.learned.softmax import Groups, Prior, Regression
from quorum.reranking.learned.subsets import TrainingSubsets
from quorum.types import FloatArray

L2 = 2.0
INTERCEPT_STD = 0.05  # leaves the intercept nearly free
MIN_SLOPE = 0.05  # keeps the order of the logits
NUM_STEPS = 6
_BY_SIZE = ("none", "none_few", "none_log_n")


class Evidence(NamedTuple):
    """Subsets with the logit of each answer, and that of each sample alone."""

    subsets: TrainingSubsets
    answer_logits_A: FloatArray
    solution_logits_S: FloatArray


def _solutions(evidence: Evidence) -> FloatArray:
    subsets = evidence.subsets
    total_Q = subsets.subset_sum(subsets.answer_sum(evidence.solution_logits_S[subsets.sample_D]))
    return np.asarray(total_Q / subsets.subset_sum(subsets.votes_A).clip(min=1))


_ENTRIES: tuple[Feature[Evidence, FloatArray], ...] = (
    Feature("none", "no answer is right", lambda evidence: np.ones(len(evidence.subsets.sizes_Q))),
    Feature(
        "none_top_share",
        "no answer is right, times the share of the most frequent answer",
        lambda evidence: evidence.subsets.subset_max(evidence.subsets.votes_A) / evidence.subsets.sizes_Q,
    ),
    Feature(
        "none_answered",
        "no answer is right, times the share of solutions with an answer",
        lambda evidence: evidence.subsets.subset_sum(evidence.subsets.votes_A) / evidence.subsets.sizes_Q,
    ),
    Feature(
        "none_distinct",
        "no answer is right, times the logarithm of the number of distinct answers plus one",
        lambda evidence: np.log1p(evidence.subsets.num_answers_Q),
    ),
    Feature(
        "none_few",
        "no answer is right, divided by the number of solutions",
        lambda evidence: 1 / evidence.subsets.sizes_Q,
    ),
    Feature(
        "none_log_n",
        "no answer is right, times the logarithm of the number of solutions",
        lambda evidence: np.log(evidence.subsets.sizes_Q),
    ),
    Feature(
        "none_best",
        "no answer is right, times the largest logit of an answer",
        lambda evidence: evidence.subsets.subset_max(evidence.answer_logits_A),
    ),
    Feature("none_solutions", "no answer is right, times the mean logit of the single solutions", _solutions),
)
NONE_FEATURES = {feature.name: feature for feature in _ENTRIES}


def answer_probs(evidence: Evidence, weights: Mapping[str, float]) -> FloatArray:
    """The probability that each answer is right; (A,). Those of a subset sum to at most 1."""
    subsets = evidence.subsets
    none_Q = np.zeros(len(subsets.sizes_Q))
    for name, feature in NONE_FEATURES.items():
        if name in weights:
            none_Q += weights[name] * feature.function(evidence)
    max_Q = np.maximum(subsets.subset_max(evidence.answer_logits_A), none_Q)
    odds_A = np.exp(evidence.answer_logits_A - max_Q[subsets.subset_A])
    probs_A: FloatArray = odds_A / (subsets.subset_sum(odds_A) + np.exp(none_Q - max_Q))[subsets.subset_A]
    return probs_A


def calibrate(
    evidence: Evidence, is_right_A: BoolArray, importance_Q: FloatArray, prior: Mapping[str, float]
) -> tuple[float, dict[str, float]]:
    """The factor for the logits of the answers, and the weights of NONE_FEATURES for logits times this factor."""
    subsets = evidence.subsets
    none_QF = np.column_stack([feature.function(evidence) for feature in _ENTRIES])
    answer_rows = np.arange(len(is_right_A)) + subsets.subset_A
    none_rows = subsets.num_answers_Q.cumsum() + np.arange(len(none_QF))
    features_RF = np.zeros((len(answer_rows) + len(none_rows), 1 + len(_ENTRIES)))
    features_RF[answer_rows, 0], features_RF[none_rows, 1:] = evidence.answer_logits_A, none_QF
    is_right_R = np.zeros(len(features_RF), dtype=bool)
    is_right_R[answer_rows], is_right_R[none_rows] = is_right_A, subsets.subset_sum(is_right_A.astype(float)) == 0
    groups = Groups(features_RF, is_right_R, subsets.num_answers_Q + 1, subsets.problem_Q, importance_Q)
    mean_F = np.array([1.0, *(prior.get(name, 0.0) for name in NONE_FEATURES)])
    std_F = np.array([2.0, INTERCEPT_STD, *none_QF[:, 1:].std(axis=0).clip(min=0.2)])
    factor, *weights = Regression(groups.informative(), Prior(mean_F, std_F, L2)).fit().tolist()
    none_weights, factor = dict(zip(NONE_FEATURES, weights, strict=True)), max(factor, MIN_SLOPE)
    return factor, none_weights | {"none_best": none_weights["none_best"] / factor}


def match_accuracy(evidence: Evidence, weights: Mapping[str, float], accuracy_Q: FloatArray) -> dict[str, float]:
    """Shift "no answer is right" until the mean confidence at each number of samples is the held-out accuracy.

    `calibrate` sees the logits of the folds. Those of the final weights differ a little, and this removes the bias.
    """
    subsets, shifted = evidence.subsets, dict(weights)
    size_Q = np.unique(subsets.sizes_Q, return_inverse=True)[1]
    by_size_QF = np.column_stack([NONE_FEATURES[name].function(evidence) for name in _BY_SIZE])
    scale_N = np.bincount(size_Q) ** -0.5
    for _ in range(NUM_STEPS):  # of the Gauss-Newton method, with damping
        probs_A = answer_probs(evidence, shifted)
        best_Q = subsets.subset_max(probs_A)
        slope_Q = best_Q * (1 - subsets.subset_sum(probs_A))
        slopes_FN = np.array([np.bincount(size_Q, slope_Q * x_Q) for x_Q in by_size_QF.T]) * scale_N
        excess_N = np.bincount(size_Q, best_Q - accuracy_Q) * scale_N
        step_F = np.linalg.solve(slopes_FN @ slopes_FN.T + np.eye(len(_BY_SIZE)), slopes_FN @ excess_N)
        for name, step in zip(_BY_SIZE, (step_F / max(1.0, abs(step_F).max())).tolist(), strict=True):
            shifted[name] += step
    return shifted


def platt(logits_S: FloatArray, is_right_S: BoolArray, importance_S: FloatArray) -> tuple[float, float]:
    """Slope and intercept that turn logits into those of P(correct).

    Source: Platt 1999, Probabilistic outputs for support vector machines.
    """
    features_S2F = np.zeros((len(logits_S), 2, 2))
    features_S2F[:, 0, 0], features_S2F[:, 0, 1] = logits_S, 1
    is_right_R, sizes_S = np.column_stack([is_right_S, ~is_right_S]).ravel(), np.full(len(logits_S), 2)
    groups = Groups(features_S2F.reshape(-1, 2), is_right_R, sizes_S, np.zeros_like(sizes_S), importance_S)
    slope, intercept = Regression(groups, Prior(np.array([1.0, 0.0]), np.array([1.0, INTERCEPT_STD]), L2)).fit()
    return max(float(slope), MIN_SLOPE), float(intercept)
