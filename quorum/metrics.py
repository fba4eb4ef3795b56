"""Metrics of samples and of scores: pass@k, ranking (AUROC) and calibration (Brier score, ECE).

Shapes: P problems, M scored samples over all problems, G distinct scores, B resamples.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from math import comb
from statistics import NormalDist

import numpy as np
from numpy.typing import NDArray

from quorum.errors import InputError
from quorum.types import FloatArray

TAIL = (1 - 0.95) / 2  # probability on each side of an interval
ROUNDING = 1e-12  # two ways to compute the same value differ by less


def pass_at_k(num_samples: int, num_correct: int, k: int) -> float:
    """Probability that at least one of k samples, drawn without replacement, is correct.

    This is 1 - C(num_samples - num_correct, k) / C(num_samples, k), computed exactly and rounded once.

    Args:
        num_samples: number of samples of the problem, at least 1.
        num_correct: number of correct samples, 0 to num_samples.
        k: number of samples to draw, 1 to num_samples.

    Raises:
        InputError: a count is out of range.

    Source: Chen et al. 2021, arXiv:2107.03374, Eq. 1.
    """
    if k < 1:
        raise InputError(f"`k` must be at least 1; got {k}.")
    if k > num_samples:
        raise InputError(f"`k` must be at most the number of samples ({num_samples}); got {k}.")
    if not 0 <= num_correct <= num_samples:
        raise InputError(
            f"`num_correct` must be between 0 and the number of samples ({num_samples}); got {num_correct}."
        )
    total = comb(num_samples, k)
    return (total - comb(num_samples - num_correct, k)) / total


def wilson_interval(num_correct: float, num_total: int) -> tuple[float, float]:
    """Score interval of a proportion. Its width is positive even at 0 of n and n of n.

    Args:
        num_correct: 0 to num_total; a fraction if the outcomes are probabilities.

    Source: Wilson 1927.
    """
    if num_total < 1 or not -ROUNDING <= num_correct / num_total <= 1 + ROUNDING:
        raise InputError(f"`num_correct` must be between 0 and `num_total`; got {num_correct} of {num_total}")
    num_correct = min(max(num_correct, 0.0), num_total)
    z = NormalDist().inv_cdf(1 - TAIL)
    share = num_correct / num_total
    centre = share + z**2 / (2 * num_total)
    reach = z * (share * (1 - share) / num_total + z**2 / (4 * num_total**2)) ** 0.5
    scale = 1 + z**2 / num_total
    # At the ends, the bounds are exactly 0 and 1, despite rounding errors.
    low = 0.0 if num_correct == 0 else max(0.0, (centre - reach) / scale)
    high = 1.0 if num_correct == num_total else min(1.0, (centre + reach) / scale)
    return low, high


BoolArray = NDArray[np.bool_]
ProblemScores = Sequence[tuple[FloatArray, BoolArray]]  # per problem: scores, and whether each sample is correct

NUM_BINS = 10  # equal-width bins of the reliability diagram and the ECE
NUM_RESAMPLES = 1000
MIN_RESAMPLED = 5  # problems
BATCH_CELLS = 500_000  # resamples x samples in memory at once


@dataclass(frozen=True, slots=True)
class Bin:
    """Samples with a score in [low, high); the last bin includes 1.0."""

    low: float
    high: float
    count: int
    mean_score: float
    share_correct: float


@dataclass(frozen=True, slots=True)
class ScoreQuality:
    """How well scores rank and how well they are calibrated.

    Attributes:
        num_scored: number of samples with a score.
        share_correct: the share of them that is correct.
        auroc: probability that a correct sample scores higher than an incorrect one, over all pairs of samples. None if
            all samples are correct, or all incorrect.
        auroc_within: the same for two samples of one problem, averaged over problems that have both kinds; None if
            there is no such problem. An evaluator that only knows which problems are hard has a high `auroc` but a low
            `auroc_within`, and it cannot rerank.
        num_within: number of problems behind `auroc_within`.
        brier: mean squared difference between score and correctness, in [0, 1]; 0 is perfect.
        ece: expected calibration error over `num_bins` bins of equal width, in [0, 1]; 0 is perfect.
        num_bins: number of bins.
        intervals: 95% intervals of "auroc", "auroc_within" and "brier", from resampled problems. The ECE has none,
            because resampling adds noise to every bin and so raises the ECE of all resamples.
        bins: the reliability diagram, without empty bins.
        roc: points (false positive rate, true positive rate) from (0, 0) to (1, 1); empty if `auroc` is None.
    """

    num_scored: int
    share_correct: float
    auroc: float | None
    auroc_within: float | None
    num_within: int
    brier: float
    ece: float
    num_bins: int
    intervals: dict[str, tuple[float, float]]
    bins: tuple[Bin, ...]
    roc: tuple[tuple[float, float], ...]


def quality_of(per_problem: ProblemScores, *, seed: int = 0) -> ScoreQuality | None:
    """Measure scores against correctness; None if there are no scores.

    Args:
        per_problem: the scores of each problem's samples, and whether each sample is correct.
        seed: seeds the resampling behind the intervals.
    """
    scores_M = np.concatenate([np.empty(0), *(scores for scores, _ in per_problem)])
    correct_M = np.concatenate([np.empty(0, dtype=np.bool_), *(correct for _, correct in per_problem)])
    if not len(scores_M):
        return None
    within = [auc for scores, correct in per_problem if (auc := auroc_of(scores, correct)) is not None]
    bins = _bins(scores_M, correct_M)
    return ScoreQuality(
        num_scored=len(scores_M),
        share_correct=float(correct_M.mean()),
        auroc=auroc_of(scores_M, correct_M),
        auroc_within=float(np.mean(within)) if within else None,
        num_within=len(within),
        brier=float(np.mean((scores_M - correct_M) ** 2)),
        ece=sum(b.count * abs(b.mean_score - b.share_correct) for b in bins) / len(scores_M),
        num_bins=NUM_BINS,
        intervals=quality_intervals(per_problem, seed=seed),
        bins=bins,
        roc=_roc(scores_M, correct_M),
    )


def auroc_of(scores: FloatArray, correct: BoolArray) -> float | None:
    """Probability that a correct sample scores higher than an incorrect one; ties count half. None without both kinds.

    Computed from ranks (Mann-Whitney U), so memory is linear in the number of samples.
    """
    num_right = int(correct.sum())
    num_wrong = len(correct) - num_right
    if not num_right or not num_wrong:
        return None
    _, groups, sizes = np.unique(scores, return_inverse=True, return_counts=True)
    ranks = (np.cumsum(sizes) - (sizes - 1) / 2)[groups]
    return float((ranks[correct].sum() - num_right * (num_right + 1) / 2) / (num_right * num_wrong))


def quality_intervals(per_problem: ProblemScores, *, seed: int) -> dict[str, tuple[float, float]]:
    """95% percentile intervals of "auroc", "auroc_within" and "brier", over resampled problems.

    Whole problems are resampled, because samples of one problem are correlated: resampling single samples would make
    the intervals too narrow. Resamples in which a measure is undefined are ignored; measures that are never defined are
    missing. Resampling understates the spread of very few problems, or of equal ones, so those get Wilson's interval.
    """
    num_problems = len(per_problem)
    within_P = np.array([np.nan if (a := auroc_of(*scored)) is None else a for scored in per_problem])
    errors_P = np.array([((scores - correct) ** 2).sum() for scores, correct in per_problem])
    counts_P = np.array([len(scores) for scores, _ in per_problem], dtype=np.float64)
    is_mixed_P = ~np.isnan(within_P)
    drawn: dict[str, list[FloatArray]] = {"auroc": [], "auroc_within": [], "brier": []}
    samples = _Sorted(per_problem)
    stream = np.random.default_rng(seed)
    step = max(1, BATCH_CELLS // max(num_problems, len(samples.problems)))
    for start in range(0, NUM_RESAMPLES, step):
        rows = min(step, NUM_RESAMPLES - start)
        cells = stream.integers(num_problems, size=(rows, num_problems)) + np.arange(rows)[:, None] * num_problems
        times_BP = np.bincount(cells.ravel(), minlength=rows * num_problems).reshape(rows, num_problems)
        drawn["auroc"].append(samples.aurocs(times_BP))
        drawn["auroc_within"].append(_ratio(times_BP @ np.nan_to_num(within_P), times_BP @ is_mixed_P))
        drawn["brier"].append(_ratio(times_BP @ errors_P, times_BP @ counts_P))
    intervals = {}
    for name, parts in drawn.items():
        values_B = np.concatenate(parts)
        values_B = values_B[~np.isnan(values_B)]
        if len(values_B):
            low, high = np.quantile(values_B, [TAIL, 1 - TAIL])
            number = int(np.count_nonzero(is_mixed_P if name == "auroc_within" else counts_P))
            if number < MIN_RESAMPLED or high - low < ROUNDING:
                low, high = wilson_interval(number * float(values_B.mean()), number)
            intervals[name] = (float(low), float(high))
    return intervals


class _Sorted:
    """All samples, sorted by score once for all resamples."""

    def __init__(self, per_problem: ProblemScores) -> None:
        scores_M = np.concatenate([scores for scores, _ in per_problem])
        order = np.argsort(scores_M, kind="stable")
        self.problems = np.repeat(np.arange(len(per_problem)), [len(s) for s, _ in per_problem])[order]
        self._is_right_M = np.concatenate([correct for _, correct in per_problem])[order]
        self._starts_G = np.flatnonzero(np.diff(scores_M[order], prepend=-1.0))

    def aurocs(self, times_BP: NDArray[np.int64]) -> FloatArray:
        """AUROC of each resample, given how often it contains each problem. NaN without both kinds of samples."""
        if not len(self.problems):
            return np.full(len(times_BP), np.nan)
        times_BM = times_BP[:, self.problems]
        right_BG = np.add.reduceat(times_BM * self._is_right_M, self._starts_G, axis=1)
        wrong_BG = np.add.reduceat(times_BM * ~self._is_right_M, self._starts_G, axis=1)
        below_BG = np.cumsum(wrong_BG, axis=1) - wrong_BG / 2
        wins_B = (right_BG * below_BG).sum(axis=1)
        return _ratio(wins_B, right_BG.sum(axis=1) * wrong_BG.sum(axis=1))


def _ratio(above_B: FloatArray, below_B: NDArray[np.generic]) -> FloatArray:
    counts_B = np.asarray(below_B, dtype=np.float64)
    ratio_B: FloatArray = np.divide(above_B, counts_B, out=np.full(len(counts_B), np.nan), where=counts_B > 0)
    return ratio_B


def thinned(points: Sequence[tuple[float, float]], *, num_points: int) -> tuple[tuple[float, float], ...]:
    """Reduce a curve to at most `num_points` points for drawing. Keeps the first and the last."""
    keep = np.unique(np.linspace(0, len(points) - 1, num_points).round().astype(int))
    return tuple(points[i] for i in keep)


def _roc(scores_M: FloatArray, correct_M: BoolArray) -> tuple[tuple[float, float], ...]:
    if correct_M.all() or not correct_M.any():
        return ()
    order = np.argsort(-scores_M)
    is_last_of_tie = np.append(np.diff(scores_M[order]) != 0, True)
    num_right_G = np.concatenate([[0], np.cumsum(correct_M[order])[is_last_of_tie]])
    num_wrong_G = np.concatenate([[0], np.cumsum(~correct_M[order])[is_last_of_tie]])
    points = zip((num_wrong_G / num_wrong_G[-1]).tolist(), (num_right_G / num_right_G[-1]).tolist(), strict=True)
    return thinned(list(points), num_points=400)


def _bins(scores_M: FloatArray, correct_M: BoolArray) -> tuple[Bin, ...]:
    index_M = np.minimum((scores_M * NUM_BINS).astype(int), NUM_BINS - 1)
    bins = []
    for i in range(NUM_BINS):
        chosen = index_M == i
        if chosen.any():
            bins.append(
                Bin(
                    low=i / NUM_BINS,
                    high=(i + 1) / NUM_BINS,
                    count=int(chosen.sum()),
                    mean_score=float(scores_M[chosen].mean()),
                    share_correct=float(correct_M[chosen].mean()),
                )
            )
    return tuple(bins)
