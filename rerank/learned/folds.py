"""Repeated cross-validation over problems, in which each fold also picks its hyperparameters without its own problems.

Shapes: P problems, K splits, H hyperparameters, F features, W fitted weights, R rows of a softmax.
"""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from quorum.metrics import BoolArray
from quorum.reranking.estimators.exact import IntArray
from quorum.reranking.learned.priors import SAVED_HALF, Hyperparameters
from quorum.reranking.learned.softmax import Groups, Regression
from quorum.types import FloatArray

NUM_FOLDS = 6
NUM_SPLITS = 5


def split(half_P: IntArray, *, seed: int, num_splits: int = NUM_SPLITS) -> IntArray:
    """The fold of each problem in several random splits; (K, P). No fold has problems of both halves."""
    stream, fold_KP, first = np.random.default_rng(seed), np.zeros((num_splits, len(half_P)), dtype=np.int64), 0
    for half in np.unique(half_P):
        problems = np.flatnonzero(half_P == half)
        num_folds = max(1, round(NUM_FOLDS * len(problems) / len(half_P)))
        for fold_P in fold_KP:
            fold_P[problems] = first + stream.permutation(len(problems)) % num_folds
        first += num_folds
    return fold_KP


@dataclass(frozen=True, slots=True)
class HeldOutWeights:
    """Weights that were learned without the problems that they are for.

    Attributes:
        weights_WF: a row for each fold of each split.
        row_KP: which of them is for a problem in a split.
    """

    weights_WF: FloatArray
    row_KP: IntArray

    def logits(self, features_RF: FloatArray, problem_R: IntArray) -> FloatArray:
        """The logit of each row in each split; (K, R)."""
        return np.take_along_axis(features_RF @ self.weights_WF.T, self.row_KP.T[problem_R], axis=1).T

    def mean(self, problem: int) -> FloatArray:
        """The weights for a problem, averaged over the splits; (F,)."""
        weights_F: FloatArray = self.weights_WF[self.row_KP[:, problem]].mean(axis=0)
        return weights_F


class Learner:
    """Learns one part of a reranker, from all problems or without some.

    Args:
        choices: the hyperparameters to pick from.
        half_P: see `half_of`.
        fold_KP: from `split`. The first split measures the loss of each choice on each problem.
    """

    def __init__(self, groups: Groups, choices: Sequence[Hyperparameters], half_P: IntArray, fold_KP: IntArray) -> None:
        self._groups, self._choices, self._half_P, self._fold_KP = groups, choices, half_P, fold_KP
        self._regressions: dict[tuple[int, int], Regression] = {}
        self._losses_HP = np.zeros((len(choices), len(half_P)))
        for choice in range(len(choices) if len(groups.sizes_G) else 0):
            for fold in np.unique(fold_KP[0]):
                is_held_P = fold_KP[0] == fold
                losses_P = groups.losses(self._fit_without(choice, is_held_P), len(half_P))
                self._losses_HP[choice, is_held_P] = losses_P[is_held_P]
            self._regressions.clear()  # each has its own copy of the features

    def held_out(self, max_level: int | None = None) -> HeldOutWeights:
        """The weights for each problem in each split."""
        weights, row_KP = list[FloatArray](), np.zeros_like(self._fold_KP)
        for fold_P, row_P in zip(self._fold_KP, row_KP, strict=True):
            for fold in np.unique(fold_P):
                is_held_P = fold_P == fold
                row_P[is_held_P] = len(weights)
                weights.append(self._fit_without(self._best(~is_held_P, max_level), is_held_P))
        self._regressions.clear()
        return HeldOutWeights(np.array(weights), row_KP)

    def fit(self) -> tuple[Hyperparameters, FloatArray]:
        """The best hyperparameters, and the weights from all problems."""
        best = self._choices[self._best(np.ones(len(self._half_P), dtype=bool), None)]
        return best, Regression(self._groups, best.priors[SAVED_HALF]).fit()

    def _fit_without(self, choice: int, is_held_P: BoolArray) -> FloatArray:
        key = choice, 1 - int(self._half_P[is_held_P][0])
        if key not in self._regressions:
            self._regressions[key] = Regression(self._groups, self._choices[choice].priors[key[1]])
        return self._regressions[key].fit(~is_held_P)

    def _best(self, is_known_P: BoolArray, max_level: int | None) -> int:
        """The choice with the lowest loss. More features have to lower it by more than its standard error."""
        losses_HP, level_H = self._losses_HP[:, is_known_P], np.array([choice.level for choice in self._choices])
        totals_H = losses_HP.sum(axis=1)
        levels = [level for level in np.unique(level_H) if max_level is None or level <= max_level]
        best, *others = (int(np.where(level_H == level, totals_H, np.inf).argmin()) for level in levels)
        for other in others:
            gain_P = losses_HP[best] - losses_HP[other]
            if gain_P.mean() > gain_P.std() / len(gain_P) ** 0.5:
                best = other
        return best
