"""Exact expectations over all subsets of the samples of one problem.

Shapes: N samples, C clusters, K numbers of samples, Y quadrature nodes, X coefficients of a polynomial in x, F factors.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import cached_property, lru_cache
from itertools import pairwise
from math import ceil, comb, sqrt

import numpy as np
import numpy.typing as npt

from quorum.errors import InputError
from quorum.reranking.clusters import only_ranked
from quorum.reranking.grading.grade import GradedProblem
from quorum.reranking.strategies import Weight
from quorum.samples.fields.parse import shown
from quorum.types import FloatArray

IntArray = npt.NDArray[np.int64]
BoolArray = npt.NDArray[np.bool_]


@dataclass(frozen=True, eq=False)
class Ballot:
    """The votes and scores on one problem.

    Attributes:
        problem_id: seeds the random subsets of this problem.
        labels: cluster per sample, 0 to C - 1; C for no answer.
        scores: in [0, 1]; NaN for a sample without a score or without an answer.
        sizes: samples per cluster.
        correct: the correct clusters; several if a judge or the grades of a file accept more than one.
        grades: whether each sample is correct, for metrics without a vote; None if its cluster decides.
    """

    problem_id: str
    labels: IntArray
    scores: FloatArray
    sizes: IntArray
    correct: tuple[int, ...]
    grades: BoolArray | None = None
    is_softmax: bool = False  # see `Cluster.scores`
    _units: dict[Weight, IntArray] = field(default_factory=dict, repr=False)

    @property
    def num_samples(self) -> int:
        return len(self.labels)

    @property
    def num_clusters(self) -> int:
        return len(self.sizes)

    @cached_property
    def is_correct(self) -> BoolArray:
        return np.isin(self.labels, self.correct)

    @cached_property
    def is_scored(self) -> BoolArray:
        return ~np.isnan(self.scores)

    @cached_property
    def lacks_scores(self) -> bool:
        """Whether some samples with an answer have a score, and others have none."""
        return bool(0 < self.is_scored.sum() < self.sizes.sum())

    @cached_property
    def is_right(self) -> BoolArray:
        """Whether each sample is correct, for metrics without a vote; (N,)."""
        return self.is_correct if self.grades is None else self.grades

    @cached_property
    def num_correct(self) -> int:
        return int(self.is_right.sum())

    @cached_property
    def num_scored_correct(self) -> int:
        return int((self.is_correct & self.is_scored).sum())

    @cached_property
    def ranks(self) -> IntArray:
        """1 for the lowest score, equal for equal scores; 0 without a score; (N,)."""
        ranks_N = np.unique(self.scores, return_inverse=True)[1].astype(np.int64) + 1
        return np.where(self.is_scored, ranks_N, 0)

    def weights(self, weight: Weight) -> FloatArray:
        """The weighted scores; 0 without a score; (N,)."""
        return np.array([0.0 if np.isnan(score) else weight(score) for score in self.scores.tolist()])

    def units(self, weight: Weight) -> IntArray:
        """The weighted scores as integers, whose sums are exact in any order; 0 without a score; (N,)."""
        if weight not in self._units:
            self._units[weight] = np.rint(self.weights(weight) * units_per_score(self.num_samples)).astype(np.int64)
        return self._units[weight]


def units_per_score(num_samples: int) -> int:
    """The integer that represents a weight of 1: nine decimals, or fewer if a ranking key would exceed 63 bits."""
    decimals = 9
    while (num_samples + 1) ** 3 * (10**decimals + 1) >= 2**62:
        decimals -= 1
    return int(10**decimals)


def build_ballots(problems: Sequence[GradedProblem]) -> list[Ballot]:
    """Convert problems to arrays.

    Raises:
        InputError: no problems, a problem without samples or without an expected answer, or a score outside [0, 1].
    """
    if not problems:
        raise InputError("there are no problems to estimate accuracy on")
    return [_build_ballot(problem) for problem in problems]


def _build_ballot(problem: GradedProblem) -> Ballot:
    name = problem.problem.id
    if not problem.candidates:
        raise InputError(f"problem {shown(name)} has no samples. Leave it out.")
    if not problem.is_graded:
        question = f" Its question: {shown(problem.problem.text)}" if problem.problem.text else ""
        raise InputError(f"problem {shown(name)} has no expected answer. Add one, or leave the problem out.{question}")
    numbers = {label: i for i, label in enumerate(sorted({x for x in problem.labels if x is not None}))}
    labels_N = np.array([len(numbers) if x is None else numbers[x] for x in problem.labels])
    scores_N = np.array([np.nan if c.score is None else c.score for c in problem.candidates])
    if ((scores_N < 0) | (scores_N > 1)).any():
        raise InputError(f"problem {shown(name)} has a score outside [0, 1]. Scores must be probabilities.")
    scores_N[labels_N == len(numbers)] = np.nan
    if is_softmax := only_ranked(problem.clusters):
        shares = {c.sample: s for each in problem.clusters for c, s in zip(each.scored, each.scores, strict=True)}
        scores_N = np.array([shares.get(c.sample, np.nan) for c in problem.candidates])
    return Ballot(
        problem_id=name,
        labels=labels_N,
        scores=scores_N,
        sizes=np.bincount(labels_N, minlength=len(numbers) + 1)[: len(numbers)],
        correct=tuple(number for label, number in numbers.items() if problem.is_correct(label)),
        grades=np.array(problem.is_right, dtype=np.bool_),
        is_softmax=is_softmax,
    )


# C(1024, 512) is 4e306, so up to here every count of subsets, and every sum below, fits in float64.
MAX_EXACT_SAMPLES = 1024


def maj1_curve(cluster_sizes: Sequence[int], correct: int | None, *, num_unextracted: int = 0) -> FloatArray:
    """Probability that the majority of k samples is right, over all subsets, for k = 1 to N; (N,), read-only.

    Ties are split evenly: with two clusters of two votes each, the value is 0.5. A subset without any answer
    counts as wrong.

    Args:
        cluster_sizes: candidates per cluster, >= 0.
        correct: index of the correct cluster; None if no cluster is.
        num_unextracted: samples without an answer, which take places in the subset but never vote.

    Raises:
        InputError: an argument out of range, or more than MAX_EXACT_SAMPLES samples.
    """
    sizes = [int(size) for size in cluster_sizes]
    if min([num_unextracted, *sizes]) < 0:
        raise InputError(f"cluster sizes must be at least 0; got {sizes}, and {num_unextracted} without an answer")
    if correct is not None and not 0 <= correct < len(sizes):
        raise InputError(f"`correct` must be None or one of {len(sizes)} clusters; got {correct}")
    num_samples = sum(sizes) + num_unextracted
    if num_samples > MAX_EXACT_SAMPLES:
        raise InputError(
            f"the exact formula for maj1 is limited to {MAX_EXACT_SAMPLES} samples; got {num_samples}. Use "
            "quorum.reranking.estimators.estimates.estimate, which draws subsets."
        )
    size = 0 if correct is None else sizes.pop(correct)
    return _maj1_curve(size, tuple(sorted(s for s in sizes if s)), num_samples)


def rr_all_curve(scores: Sequence[float | None], correct: Sequence[bool], ks: Sequence[int]) -> FloatArray:
    """Probability that the best-scored of k samples is right, over all subsets, for several k; (K,).

    The winner comes from a group of tied scores if the subset has one of the group and none above it. By symmetry,
    each member of the group is then equally likely.

    Args:
        scores: in [0, 1]; None for a candidate without an answer, which takes a place in the subset but cannot win.
        correct: for each candidate.

    Raises:
        InputError: different lengths, or a score that is NaN or outside [0, 1].
    """
    if len(scores) != len(correct):
        raise InputError(f"`correct` must have one value per score ({len(scores)}); got {len(correct)}")
    ranked = [(score, right) for score, right in zip(scores, correct, strict=True) if score is not None]
    if not all(0.0 <= score <= 1.0 for score, _ in ranked):  # NaN fails this check too
        wrong = next(score for score, _ in ranked if not 0.0 <= score <= 1.0)
        raise InputError(f"scores must be in [0, 1] or None; got {wrong}")
    values, group_of, sizes = np.unique([-score for score, _ in ranked], return_inverse=True, return_counts=True)
    if not len(values):
        return np.zeros(len(ks))
    share_correct = np.bincount(group_of, weights=[right for _, right in ranked]) / sizes
    none_of_best_KN = _prob_none_of_best(len(scores), len(ranked), ks)
    edges = np.concatenate([[0], np.cumsum(sizes)])
    best_in_group = none_of_best_KN[:, edges[:-1]] - none_of_best_KN[:, edges[1:]]
    wins: FloatArray = best_in_group @ share_correct
    wins[wins > 1 - 1e-13] = 1.0  # certain, except for rounding errors
    return wins


def _prob_none_of_best(num_samples: int, num_ranked: int, ks: Sequence[int]) -> FloatArray:
    """Probability that a subset of k has none of the a best candidates, for a = 0 to num_ranked; (K, a)."""
    a = np.arange(num_ranked)
    left_out = (num_samples - np.asarray(ks)[:, None] - a).clip(0) / (num_samples - a)
    return np.concatenate([np.ones((len(ks), 1)), np.cumprod(left_out, axis=1)], axis=1)


@lru_cache(maxsize=8192)
def _maj1_curve(size: int, rivals: tuple[int, ...], num_samples: int) -> FloatArray:
    """The curve for a correct cluster of `size` and rivals by ascending size.

    P(k) C(N, k) = sum over the votes t of the correct cluster of C(size, t) times the coefficient of
    x^(k-t) in the product over rivals of sum_{v<t} C(s, v) x^v + y C(s, t) x^t, with y^j for j tied rivals
    replaced by 1 / (j + 1), its integral over y from 0 to 1. For rivals smaller than t, the
    sum is complete. Together with the samples without an answer, they form one binomial, which is the same for all t
    between two rivals' sizes.
    """
    wins_X = np.zeros(num_samples + 1)
    edges = sorted({0, size, *(s for s in rivals if s < size)})
    for below, upto in pairwise(edges):
        larger = tuple(s for s in rivals if s > below)
        num_free = num_samples - size - sum(larger)
        won_X = _won_against(larger, size, range(below + 1, upto + 1))
        won_X = np.convolve(won_X, _binomials(num_free))[: num_samples + 1]
        wins_X[: len(won_X)] += won_X
    curve: FloatArray = wins_X[1:] / _binomials(num_samples)[1:]
    curve[curve > 1 - 1e-13] = 1.0  # certain, except for rounding errors
    curve.flags.writeable = False
    return curve


def _won_against(rivals: tuple[int, ...], size: int, votes: range) -> FloatArray:
    """Sum over the votes t of C(size, t) x^t times the ways for no rival to get more; (X,)."""
    won_X = np.zeros(votes[-1] * (len(rivals) + 1) + 1)
    for t in votes:
        ways_X = _binomials(size)[t] * _ways_not_above(rivals, t)
        won_X[t : t + len(ways_X)] += ways_X
    return won_X


def _ways_not_above(rivals: tuple[int, ...], t: int) -> FloatArray:
    """Product over the rivals, each with at most t votes, with ties integrated out; (X,)."""
    if len(rivals) == 0:
        return np.ones(1)
    if len(rivals) == 1:
        ways_X = _binomials(rivals[0])[: t + 1].copy()
        ways_X[t] /= 2
        return ways_X
    nodes_Y, weights_Y = _quadrature(len(rivals))
    factors_FYX = np.stack([_binomials(s)[: t + 1] for s in rivals])[:, None, :].repeat(len(nodes_Y), axis=1)
    factors_FYX[:, :, t] *= nodes_Y
    while len(factors_FYX) > 2:
        if len(factors_FYX) % 2:
            factors_FYX = np.concatenate([factors_FYX, np.zeros_like(factors_FYX[:1])])
            factors_FYX[-1, :, 0] = 1.0
        factors_FYX = _multiply(factors_FYX[0::2], factors_FYX[1::2])
    return _multiply_and_sum(factors_FYX[0] * weights_Y[:, None], factors_FYX[1])[: t * len(rivals) + 1]


def _multiply(a_FYX: FloatArray, b_FYX: FloatArray) -> FloatArray:
    """Products of polynomials: rows of a times Toeplitz matrices of b."""
    num_factors, num_nodes, length = b_FYX.shape
    padded = np.zeros((num_factors, num_nodes, 3 * length - 2))
    padded[:, :, length - 1 : 2 * length - 1] = b_FYX
    factor, node, step = padded.strides
    # Row i of a Toeplitz matrix is b shifted right by i places: a window into the padding that starts i earlier.
    toeplitz = np.lib.stride_tricks.as_strided(
        padded[:, :, length - 1 :],
        shape=(num_factors, num_nodes, length, 2 * length - 1),
        strides=(factor, node, -step, step),
        writeable=False,
    )
    product: FloatArray = (a_FYX[:, :, None, :] @ toeplitz)[:, :, 0]
    return product


def _multiply_and_sum(a_YX: FloatArray, b_YX: FloatArray) -> FloatArray:
    """Sum of the products over the nodes: one matrix product, then the sums of its anti-diagonals."""
    length = a_YX.shape[1]
    padded = np.zeros((length, 2 * length))
    padded[:, :length] = a_YX.T @ b_YX
    # Reading rows of length 2L as rows of length 2L - 1 shifts each row one place further to the right.
    skewed = padded.ravel()[: length * (2 * length - 1)].reshape(length, 2 * length - 1)
    total: FloatArray = skewed.sum(axis=0)
    return total


@lru_cache(maxsize=MAX_EXACT_SAMPLES + 1)
def _binomials(size: int) -> FloatArray:
    """C(size, i) for i = 0 to size."""
    row = np.array([float(comb(size, i)) for i in range(size + 1)])
    row.flags.writeable = False
    return row


@lru_cache(maxsize=MAX_EXACT_SAMPLES)
def _quadrature(degree: int) -> tuple[FloatArray, FloatArray]:
    """Gauss-Legendre nodes and weights on [0, 1] that integrate y^j for all j up to `degree`.

    Exact with degree // 2 + 1 nodes. For a monomial, 3 sqrt(degree) nodes keep the error below 1e-14, and no term is
    negative, so nothing cancels.
    """
    nodes, weights = np.polynomial.legendre.leggauss(min(degree // 2 + 1, ceil(3 * sqrt(degree))))
    return (nodes + 1) / 2, weights / 2
