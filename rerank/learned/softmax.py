"""Conditional logistic regression: the rows of a group compete in a softmax, and the right ones should win.

All parts of a reranker are such a model. The rows are the answers to a problem, or its solutions.

Shapes: R rows, G groups, F features, P problems.
"""
# ruff: noqa: N802  # properties carry their shapes

from dataclasses import dataclass, replace
from functools import cached_property

import numpy as np

from quorum.metrics import BoolArray
from quorum.reranking.estimators.exact import IntArray
from quorum.types import FloatArray

MAX_STEPS = 50
TOLERANCE = 1e-3  # of the loss, which is summed over problems
MAX_LOGIT = 300.0  # up to which a softmax needs no shift against overflow
MIN_PROB = 1e-12


@dataclass(frozen=True)
class Groups:
    """What there is to learn from.

    Attributes:
        features_RF: the rows of the first group, then those of the second, and so on.
        is_right_R: at least one row of each group is right.
        sizes_G: rows in each group.
        problem_G: the problem that a group comes from.
        importance_G: how much a group counts.
    """

    features_RF: FloatArray
    is_right_R: BoolArray
    sizes_G: IntArray
    problem_G: IntArray
    importance_G: FloatArray

    @cached_property
    def starts_G(self) -> IntArray:
        return self.sizes_G.cumsum() - self.sizes_G

    @cached_property
    def group_R(self) -> IntArray:
        return np.repeat(np.arange(len(self.sizes_G)), self.sizes_G)

    def only(self, is_kept_G: BoolArray) -> "Groups":
        is_kept_R = np.repeat(is_kept_G, self.sizes_G)
        rows = self.features_RF[is_kept_R], self.is_right_R[is_kept_R]
        return Groups(*rows, self.sizes_G[is_kept_G], self.problem_G[is_kept_G], self.importance_G[is_kept_G])

    def informative(self) -> "Groups":
        """The groups with both right and wrong rows. Groups must not be empty."""
        if not len(self.sizes_G):
            return self
        num_right_G = np.add.reduceat(self.is_right_R.astype(int), self.starts_G)
        return self.only((num_right_G > 0) & (num_right_G < self.sizes_G))

    def probs(self, weights_F: FloatArray) -> tuple[FloatArray, FloatArray]:
        """The probability of each row, (R,), and of the right rows of each group, (G,)."""
        logits_R = self.features_RF @ weights_F
        if abs(logits_R).max(initial=0.0) > MAX_LOGIT:
            logits_R -= np.maximum.reduceat(logits_R, self.starts_G)[self.group_R]
        probs_R = np.exp(logits_R)
        probs_R /= np.bincount(self.group_R, probs_R)[self.group_R]
        return probs_R, np.maximum(np.bincount(self.group_R, probs_R * self.is_right_R), MIN_PROB)

    def losses(self, weights_F: FloatArray, num_problems: int) -> FloatArray:
        """The negative log-likelihood of each problem; (P,)."""
        losses_G = -np.log(self.probs(weights_F)[1]) * self.importance_G
        return np.bincount(self.problem_G, weights=losses_G, minlength=num_problems).astype(float)


@dataclass(frozen=True, slots=True)
class Prior:
    """A normal prior: an L2 penalty on the distance from `mean_F`. A feature whose mean is NaN is not used.

    Attributes:
        std_F: the standard deviation of each feature. The penalty applies to the weights of standardized features.
    """

    mean_F: FloatArray
    std_F: FloatArray
    l2: float


class Regression:
    """Fits the weights on any part of the problems. A fit starts from the last one, which makes cross-validation cheap.

    The fits converge, so their results do not depend on where they start.
    """

    def __init__(self, groups: Groups, prior: Prior) -> None:
        self._is_used_F = ~np.isnan(prior.mean_F)
        self._std_F, self._l2 = prior.std_F[self._is_used_F], prior.l2
        self._groups = replace(
            groups, features_RF=np.asfortranarray(groups.features_RF[:, self._is_used_F] / self._std_F)
        )
        self._mean_F = self._weights_F = prior.mean_F[self._is_used_F] * self._std_F
        self._inverse_FF: FloatArray | None = None
        self._last: tuple[bytes, FloatArray, FloatArray] | None = None

    def fit(self, is_used_P: BoolArray | None = None) -> FloatArray:
        """The most probable weights, given some problems or all; 0 for unused features."""
        groups = self._groups
        if len(groups.sizes_G):
            self._minimize(groups.importance_G * (1 if is_used_P is None else is_used_P[groups.problem_G]))
        weights_F = np.zeros(len(self._is_used_F))
        weights_F[self._is_used_F] = self._weights_F / self._std_F
        return weights_F

    def _minimize(self, importance_G: FloatArray) -> None:
        """Newton's method, with a Hessian that is only computed again when progress is slow.

        SciPy's optimizers take longer to import than all fits of a report take to run.
        """
        loss, gradient_F = self._objective(self._weights_F, importance_G)
        last_decrement = np.inf
        for _ in range(MAX_STEPS):
            if self._inverse_FF is None or gradient_F @ self._inverse_FF @ gradient_F > last_decrement / 4:
                self._inverse_FF = self._inverse_hessian(importance_G)
            step_F = self._inverse_FF @ gradient_F
            if (last_decrement := float(gradient_F @ step_F)) < TOLERANCE:
                return
            for length in 0.5 ** np.arange(20):
                new_loss, new_gradient_F = self._objective(self._weights_F - length * step_F, importance_G)
                if new_loss < loss:
                    break
            self._weights_F, loss, gradient_F = self._weights_F - length * step_F, new_loss, new_gradient_F

    def _probs(self, weights_F: FloatArray) -> tuple[FloatArray, FloatArray]:
        """The Hessian and the next fit start from the weights that were tried last."""
        if self._last is None or self._last[0] != weights_F.tobytes():
            self._last = weights_F.tobytes(), *self._groups.probs(weights_F)
        return self._last[1:]

    def _objective(self, weights_F: FloatArray, importance_G: FloatArray) -> tuple[float, FloatArray]:
        groups, distance_F = self._groups, weights_F - self._mean_F
        probs_R, right_G = self._probs(weights_F)
        errors_R = probs_R * (1 - groups.is_right_R / right_G[groups.group_R])
        gradient_F = (errors_R * importance_G[groups.group_R]) @ groups.features_RF + self._l2 * distance_F
        return float(self._l2 * distance_F @ distance_F / 2 - importance_G @ np.log(right_G)), gradient_F

    def _inverse_hessian(self, importance_G: FloatArray) -> FloatArray:
        """With several right rows in a group the loss is not convex, so the curvature is kept at least the prior's."""
        groups = self._groups
        probs_R, right_G = self._probs(self._weights_F)
        hessian_FF = self._covariance(probs_R, importance_G)
        if groups.is_right_R.sum() == len(right_G):
            return np.asarray(np.linalg.inv(hessian_FF + self._l2 * np.eye(len(hessian_FF))))
        hessian_FF -= self._covariance(probs_R * groups.is_right_R / right_G[groups.group_R], importance_G)
        values_F, vectors_FF = np.linalg.eigh(hessian_FF)
        inverse_FF: FloatArray = vectors_FF / (values_F.clip(min=0) + self._l2) @ vectors_FF.T
        return inverse_FF

    def _covariance(self, probs_R: FloatArray, importance_G: FloatArray) -> FloatArray:
        """The covariance of the features within groups, summed over them."""
        groups = self._groups
        weighted_RF = groups.features_RF * probs_R[:, None]
        means_GF = np.add.reduceat(weighted_RF, groups.starts_G)
        weighted_RF *= importance_G[groups.group_R][:, None]
        covariance_FF: FloatArray = weighted_RF.T @ groups.features_RF - means_GF.T * importance_G @ means_GF
        return covariance_FF
