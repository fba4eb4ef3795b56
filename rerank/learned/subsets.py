"""Many subsets of samples at once, each grouped by answer. A problem with all its samples is one subset.

Shapes: S samples, Q subsets, D draws, A answers, E entries of the draws' lists; `__init__.py` explains them.

If the samples 0, 1 and 2 answer 7, 9 and 7, then the subsets {0, 1, 2} and {1, 2} are:

    sizes_Q    [3, 2]
    sample_D   [0, 1, 2, 1, 2]
    subset_D   [0, 0, 0, 1, 1]
    subset_A   [0, 0, 1, 1]      the answers 7 and 9 of each subset
    votes_A    [2, 1, 1, 1]
    sample_A   [0, 1, 2, 1]
"""
# ruff: noqa: N802  # properties carry their shapes

from functools import cached_property

import numpy as np

from quorum.reranking.estimators.exact import IntArray
from quorum.reranking.learned.samples import NONE, IdLists, Samples
from quorum.types import FloatArray


class TrainingSubsets:
    """Subsets of the samples of some problems. Nothing that is computed for one depends on samples outside it.

    Answers are sorted by subset, and then by the number of their cluster.

    Args:
        sample_D: the samples of the first subset, then those of the second, and so on.
        sizes_Q: the number of samples in each subset; at least 1.

    Attributes:
        subset_D, subset_A: the subset of each draw, and of each answer.
        problem_Q: the problem of each subset.
        first_draw_A, sample_A: the first draw with each answer, and its sample.
        votes_A: the number of draws with each answer.
        subset_size_A: the number of draws in each answer's subset.
        num_answers_Q: the number of distinct answers in each subset.
    """

    def __init__(self, samples: Samples, sample_D: IntArray, sizes_Q: IntArray) -> None:
        self.samples, self.sample_D, self.sizes_Q = samples, sample_D, sizes_Q
        self.subset_D = np.repeat(np.arange(len(sizes_Q)), sizes_Q)
        self.problem_Q = samples.problem_S[sample_D[sizes_Q.cumsum() - sizes_Q]]
        label_D = samples.label_S[sample_D]
        self._voters = np.flatnonzero(label_D != NONE)
        keys = pair_keys(self.subset_D[self._voters], label_D[self._voters])
        _, first_voter_A, self._answer_of_voter = np.unique(keys, return_index=True, return_inverse=True)
        self.first_draw_A = self._voters[first_voter_A]
        self.subset_A = self.subset_D[self.first_draw_A]
        self.sample_A = sample_D[self.first_draw_A]
        self.votes_A = np.bincount(self._answer_of_voter, minlength=len(first_voter_A)).astype(float)
        self.subset_size_A = sizes_Q[self.subset_A]
        self.num_answers_Q = np.bincount(self.subset_A, minlength=len(sizes_Q))

    @classmethod
    def whole(cls, samples: Samples) -> "TrainingSubsets":
        """Each problem with all its samples."""
        return cls(samples, np.arange(len(samples.label_S)), samples.sizes_P)

    @cached_property
    def group_D(self) -> IntArray:
        """The answer of each draw. A draw without one is a group of its own, numbered after the answers."""
        group_D = np.arange(len(self.sample_D)) + len(self.votes_A)
        group_D[self._voters] = self._answer_of_voter
        return group_D

    def answer_sum(self, values_D: FloatArray) -> FloatArray:
        """The sum over the draws of each answer; (A,)."""
        return _sums(self._answer_of_voter, values_D[self._voters], len(self.votes_A))

    def answer_max(self, values_D: FloatArray) -> FloatArray:
        max_A = np.full(len(self.votes_A), -np.inf)
        np.maximum.at(max_A, self._answer_of_voter, values_D[self._voters])
        return max_A

    def subset_mean(self, values_D: FloatArray) -> FloatArray:
        """The mean over the draws of each subset, with and without an answer; (Q,)."""
        return _sums(self.subset_D, values_D, len(self.sizes_Q)) / self.sizes_Q

    def subset_sum(self, values_A: FloatArray) -> FloatArray:
        """The sum over the answers of each subset; (Q,)."""
        return _sums(self.subset_A, values_A, len(self.sizes_Q))

    def subset_max(self, values_A: FloatArray) -> FloatArray:
        """The maximum over the answers of each subset, or 0 without an answer; (Q,)."""
        max_Q = np.where(self.num_answers_Q > 0, -np.inf, 0.0)
        np.maximum.at(max_Q, self.subset_A, values_A)
        return max_Q

    def centered_mean(self, values_D: FloatArray) -> FloatArray:
        """The mean over the draws of each answer, less that of its subset. So it is 0 where all solutions are alike."""
        return np.asarray(self.answer_sum(values_D) / self.votes_A - self.subset_mean(values_D)[self.subset_A])

    def entries(self, lists: IdLists) -> tuple[IntArray, IntArray]:
        """The draw and the id of each entry in the lists of the drawn samples; (E,) each."""
        sizes_D = lists.sizes_S[self.sample_D]
        draw_E = np.repeat(np.arange(len(sizes_D)), sizes_D)
        offsets_D = lists.starts_S[self.sample_D] - (sizes_D.cumsum() - sizes_D)
        return draw_E, lists.ids_E[np.arange(len(draw_E)) + offsets_D[draw_E]]

    def draw_sum(self, draw_E: IntArray, values_E: FloatArray) -> FloatArray:
        """The sum over the entries of each draw; (D,)."""
        return _sums(draw_E, values_E, len(self.sample_D))


def pair_keys(groups: IntArray, ids: IntArray) -> IntArray:
    """One integer for each pair."""
    return (groups << 32) + ids + 1


def count_pairs(pairs: tuple[IntArray, IntArray], *, among: tuple[IntArray, IntArray]) -> FloatArray:
    """How often each (group, id) occurs among other pairs; 0 for the id NONE."""
    known, wanted = np.sort(pair_keys(*among)), pair_keys(*pairs)
    counts = known.searchsorted(wanted, side="right") - known.searchsorted(wanted, side="left")
    return np.where(pairs[1] == NONE, 0.0, counts)


def _sums(groups: IntArray, values: FloatArray, num_groups: int) -> FloatArray:
    return np.bincount(groups, weights=values, minlength=num_groups).astype(float, copy=False)
