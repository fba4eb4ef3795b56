"""95% confidence intervals of means over problems, and paired comparisons on the same problems.

Problems are the unit of resampling. So an interval says what to expect on other problems of the same kind, sampled and
scored in the same way.

Shapes: P problems, C columns (metrics) or comparisons, B resamples or random flips, D problems that differ.
"""

from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass
from functools import lru_cache
from typing import Literal

import numpy as np
import numpy.typing as npt

from quorum.errors import InputError
from quorum.metrics import ROUNDING as ROUNDING
from quorum.metrics import TAIL as TAIL
from quorum.metrics import wilson_interval as wilson_interval
from quorum.types import FloatArray

NUM_RESAMPLES = 2000
MIN_SUCCESSES = 5.0  # and failures: the usual condition for trusting the spread of a sample
BATCH_CELLS = 4_000_000  # resamples x problems in memory at once


@dataclass(frozen=True, slots=True)
class ConfidenceInterval:
    """The 95% confidence interval of a mean over problems."""

    low: float
    high: float
    method: Literal["wilson", "bootstrap"]


def interval(values: npt.ArrayLike, *, seed: int = 0) -> ConfidenceInterval:
    """The interval of the mean of one value per problem, (num_problems,); see `intervals`."""
    return intervals(np.asarray(values).ravel(), seed=seed)[0]


def intervals(values: npt.ArrayLike, *, seed: int = 0) -> list[ConfidenceInterval]:
    """The interval of the mean of each column.

    Uses Wilson's interval if every value is 0 or 1, and otherwise a bootstrap over problems. The bootstrap fails if all
    values are equal, or if they add up to fewer than five successes or failures, so these get Wilson's interval too.
    There it is conservative: values between 0 and 1 vary less than zeros and ones with the same mean.

    Args:
        values: (num_problems, num_columns) or (num_problems,), in [0, 1].

    Raises:
        InputError: no problems, or a value outside [0, 1] or NaN.
    """
    given_PC = columns(values)
    values_PC = given_PC.clip(0.0, 1.0)
    if (abs(values_PC - given_PC) > ROUNDING).any():
        raise InputError("values must be between 0 and 1, one per problem")
    lows_C, highs_C = bootstrap_interval(values_PC, seed=seed)
    return [
        ConfidenceInterval(float(low), float(high), "bootstrap")
        if _can_bootstrap(values_P)
        else ConfidenceInterval(*wilson_interval(float(values_P.sum()), len(values_P)), "wilson")
        for values_P, low, high in zip(values_PC.T, lows_C, highs_C, strict=True)
    ]


def bootstrap_interval(values: npt.ArrayLike, *, seed: int = 0) -> tuple[FloatArray, FloatArray]:
    """Percentile interval of the mean over resampled problems. All columns see the same resamples.

    Args:
        values: (num_problems,) or (num_problems, num_columns), of any range.

    Returns:
        Low and high: () or (num_columns,).

    Source: Efron 1979; the percentile method.
    """
    values_PC = columns(values)
    low_C, high_C = np.quantile(_resampled_means(values_PC, seed), [TAIL, 1 - TAIL], axis=0)
    # Rounding in the sums must not push a bound outside the range of the values.
    lowest_C, highest_C = values_PC.min(axis=0), values_PC.max(axis=0)
    low_C, high_C = low_C.clip(lowest_C, highest_C), high_C.clip(lowest_C, highest_C)
    return (low_C[0], high_C[0]) if np.ndim(values) == 1 else (low_C, high_C)


def exact_lower(totals_C: FloatArray, num_problems: int, *, alpha: float) -> FloatArray:
    """Lower bounds of proportions with confidence 1 - alpha; (C,).

    Args:
        totals_C: successes, 0 to num_problems; fractions if the outcomes are probabilities.

    Source: Clopper and Pearson 1934.
    """
    from scipy.special import betaincinv

    totals_C = totals_C.clip(0.0, num_problems)
    lower_C: FloatArray = np.zeros_like(totals_C)
    some_C = totals_C > 0
    lower_C[some_C] = betaincinv(totals_C[some_C], num_problems - totals_C[some_C] + 1, alpha)
    return lower_C


def columns(values: npt.ArrayLike) -> FloatArray:
    """Check values per problem, and return them as a table: (P,) or (P, C) to (P, C)."""
    array = np.asarray(values, dtype=np.float64)
    if array.ndim not in (1, 2) or len(array) == 0:
        raise InputError(f"a mean over problems needs one value per problem; got an array of shape {array.shape}")
    if np.isnan(array).any():
        raise InputError("a mean over problems needs a number for each; got NaN")
    return array[:, None] if array.ndim == 1 else array


def _can_bootstrap(values_P: FloatArray) -> bool:
    is_binary = bool(np.isin(values_P, (0.0, 1.0)).all())
    few = min(values_P.sum(), (1 - values_P).sum()) < MIN_SUCCESSES
    return not (is_binary or few or values_P.min() == values_P.max())


def _resampled_means(values_PC: FloatArray, seed: int) -> FloatArray:
    """The mean of each resample; (B, C)."""
    num_problems = len(values_PC)
    fits = NUM_RESAMPLES * num_problems <= BATCH_CELLS
    resamples = _kept_resamples(num_problems, seed) if fits else _resamples(num_problems, seed)
    return np.concatenate([times_BP @ values_PC for times_BP in resamples]) / num_problems


@lru_cache(maxsize=1)
def _kept_resamples(num_problems: int, seed: int) -> tuple[FloatArray, ...]:
    """All intervals of a report use the same resamples."""
    return tuple(_resamples(num_problems, seed))


def _resamples(num_problems: int, seed: int) -> Iterator[FloatArray]:
    """How often each resample contains each problem; (B, P), in batches."""
    stream = np.random.default_rng(seed)
    step = max(1, BATCH_CELLS // num_problems)
    for start in range(0, NUM_RESAMPLES, step):
        rows = min(step, NUM_RESAMPLES - start)
        drawn_BP = stream.integers(num_problems, size=(rows, num_problems))
        cells_BP = drawn_BP + np.arange(rows)[:, None] * num_problems
        times = np.bincount(cells_BP.ravel(), minlength=rows * num_problems)
        yield times.reshape(rows, num_problems).astype(np.float64)


Test = Literal["mcnemar-exact", "sign-flip-exact", "sign-flip-monte-carlo", "permutation"]
Verdict = Literal["better", "worse", "tied"]

ALPHA = 0.05
MAX_EXACT_DIFFERENCES = 15  # 2^15 ways to flip the signs
NUM_FLIPS = 9_999


@dataclass(frozen=True, slots=True)
class Comparison:
    """Two strategies or runs, usually on the same problems.

    Attributes:
        difference: mean(a) - mean(b).
        low, high: its 95% confidence interval.
        p_value: two-sided, for the hypothesis that there is no difference.
        test: how the p-value was computed.
    """

    difference: float
    low: float
    high: float
    p_value: float
    test: Test


@dataclass(frozen=True, slots=True)
class AdjustedComparison(Comparison):
    """One of several comparisons.

    Attributes:
        p_adjusted: the p-value corrected for the number of comparisons; see `compare_all`.
        num_comparisons: the number of comparisons that it is corrected for.
        verdict: how a compares with b; "tied" unless the difference is significant.
    """

    p_adjusted: float
    num_comparisons: int
    verdict: Verdict


def compare(a_values: npt.ArrayLike, b_values: npt.ArrayLike, *, seed: int = 0) -> Comparison:
    """Compare a with b, problem by problem.

    Uses McNemar's exact test if all values are 0 or 1. Otherwise it uses the paired permutation test, which flips the
    signs of the differences: in every way for up to fifteen differences, otherwise in 9,999 random ways plus the
    observed one.

    The interval comes from a paired bootstrap. If all differences are equal, a bootstrap interval would have
    no width, so Wilson's interval for the share of problems that differ is used instead.

    Args:
        a_values, b_values: (num_problems,), the same problems in the same order.

    Raises:
        InputError: different numbers of problems, no problems, or NaN.
    """
    a_P, b_P = (np.asarray(values, dtype=np.float64) for values in (a_values, b_values))
    if a_P.shape != b_P.shape or a_P.ndim != 1:
        raise InputError(
            f"a paired comparison needs the same problems on both sides; got shapes {a_P.shape} and {b_P.shape}"
        )
    differences_P = columns(a_P - b_P)[:, 0]
    differences_P[abs(differences_P) < ROUNDING] = 0.0
    is_binary = bool(np.isin(a_P, (0.0, 1.0)).all() and np.isin(b_P, (0.0, 1.0)).all())
    p_value, test = _mcnemar(differences_P) if is_binary else _sign_flip(differences_P, seed)
    return Comparison(float(differences_P.mean()), *_difference_interval(differences_P, seed), p_value, test)


def compare_unpaired(a_P: FloatArray, b_P: FloatArray, *, seed: int = 0) -> Comparison:
    """Compare the means of two different sets of problems, by a permutation test and a bootstrap of each set."""
    difference, pooled_P = float(a_P.mean() - b_P.mean()), np.concatenate([a_P, b_P])
    differences_B = _resampled_means(columns(a_P), seed) - _resampled_means(columns(b_P), seed + 1)
    low, high = np.quantile(differences_B, [TAIL, 1 - TAIL]).tolist()
    if high - low < ROUNDING or min(len(a_P), len(b_P)) < 2 * MIN_SUCCESSES:  # too little spread to resample
        unseen, largest = wilson_interval(0, min(len(a_P), len(b_P)))[1], max(1.0, float(np.ptp(pooled_P)))
        low, high = low - unseen * (largest + low), high + unseen * (largest - high)
    stream, centered_P = np.random.default_rng(seed), pooled_P - pooled_P.mean()
    seen = abs(centered_P[: len(a_P)].sum()) - ROUNDING * len(pooled_P)
    num_as_large = sum(bool(abs(stream.permutation(centered_P)[: len(a_P)].sum()) >= seen) for _ in range(NUM_FLIPS))
    return Comparison(difference, low, high, (num_as_large + 1) / (NUM_FLIPS + 1), "permutation")


def compare_all(
    pairs: Sequence[tuple[FloatArray, FloatArray]], *, num_main: int | None = None, seed: int = 0
) -> list[AdjustedComparison]:
    """Compare the two sides of each pair, and correct for the number of different pairs.

    Args:
        pairs: (a, b) with one value per problem. Equal pairs are one comparison: with few samples, several strategies
            choose the same answers.
        num_main: the first pairs, whose p-values are corrected for each other only, so that it does not matter how many
            others follow. None for all.
    """
    keys = [(np.round(a_P, 12).tobytes(), np.round(b_P, 12).tobytes()) for a_P, b_P in pairs]
    found = {key: compare(*pair, seed=seed) for key, pair in dict(zip(keys, pairs, strict=True)).items()}
    adjusted: dict[tuple[bytes, bytes], tuple[float, int]] = {}
    for family in (list(dict.fromkeys(keys[:num_main])), list(found)):
        for key, p in zip(family, holm([found[key].p_value for key in family]), strict=True):
            adjusted.setdefault(key, (p, len(family)))
    return [
        AdjustedComparison(
            **asdict(found[key]),
            p_adjusted=adjusted[key][0],
            num_comparisons=adjusted[key][1],
            verdict=verdict(found[key], adjusted[key][0]),
        )
        for key in keys
    ]


def holm(p_values: Sequence[float]) -> list[float]:
    """Adjust p-values for the number of comparisons, so that the chance of any false finding stays below alpha.

    Returns:
        In the given order, each at least the original and at most 1.

    Source: Holm 1979.
    """
    adjusted = [0.0] * len(p_values)
    largest = 0.0
    for rank, i in enumerate(sorted(range(len(p_values)), key=lambda i: p_values[i])):
        largest = max(largest, min(1.0, (len(p_values) - rank) * p_values[i]))
        adjusted[i] = largest
    return adjusted


def verdict(comparison: Comparison, p_adjusted: float) -> Verdict:
    """How a compares with b: "tied" unless the difference is significant."""
    if p_adjusted >= ALPHA or comparison.difference == 0:
        return "tied"
    return "better" if comparison.difference > 0 else "worse"


def _mcnemar(differences_P: FloatArray) -> tuple[float, Test]:
    """Two-sided exact test: of the problems that only one side solves, does each side solve half?"""
    num_a, num_b = int((differences_P > 0).sum()), int((differences_P < 0).sum())
    num_ways = num_as_uneven = 1  # C(a + b, 0); integers are exact, and faster than importing SciPy
    for i in range(min(num_a, num_b)):
        num_ways = num_ways * (num_a + num_b - i) // (i + 1)
        num_as_uneven += num_ways
    return min(1.0, 2 * num_as_uneven / 2 ** (num_a + num_b)), "mcnemar-exact"


def _sign_flip(differences_P: FloatArray, seed: int) -> tuple[float, Test]:
    differs_D = differences_P[differences_P != 0]
    seen = abs(float(differs_D.sum())) - ROUNDING * len(differs_D)
    if len(differs_D) <= MAX_EXACT_DIFFERENCES:
        flips = (np.arange(2 ** len(differs_D))[:, None] >> np.arange(len(differs_D))) & 1
        return float((abs((1 - 2 * flips) @ differs_D) >= seen).mean()), "sign-flip-exact"
    stream = np.random.default_rng(seed)
    step = max(1, BATCH_CELLS // len(differs_D))
    num_as_large = 0
    for start in range(0, NUM_FLIPS, step):
        flips = stream.integers(2, size=(min(step, NUM_FLIPS - start), len(differs_D)), dtype=np.int8)
        flipped = flips.astype(np.float64) @ differs_D
        num_as_large += int((abs(differs_D.sum() - 2 * flipped) >= seen).sum())
    return (num_as_large + 1) / (NUM_FLIPS + 1), "sign-flip-monte-carlo"


def _difference_interval(differences_P: FloatArray, seed: int) -> tuple[float, float]:
    if differences_P.min() < differences_P.max():
        low, high = bootstrap_interval(differences_P, seed=seed)
        return float(low), float(high)
    num_problems, size = len(differences_P), abs(float(differences_P[0]))
    near, far = (max(1.0, size) * end for end in wilson_interval(min(1.0, size) * num_problems, num_problems))
    if size == 0:
        return -far, far
    return (near, far) if differences_P[0] > 0 else (-far, -near)


_STEPS = 30  # halvings of the range that holds a bound


def agreeing_intervals(
    differences_PC: FloatArray, compared: list[AdjustedComparison], *, seed: int = 0
) -> list[tuple[float, float]]:
    """The differences that the paired permutation test would not reject, with its correction for several comparisons.

    So an interval contains 0 exactly if the difference is not significant. With very few problems the test rejects
    nothing, and the interval is -1 to 1.

    Args:
        differences_PC: a minus b, in [-1, 1].
        compared: the result of the test of each column.

    Source: inverting a test, Lehmann and Romano, Testing Statistical Hypotheses, section 3.5.
    """
    num_problems = len(differences_PC)
    signed_BC, signs_B = _flipped(differences_PC, seed)
    found = []
    for column, test in enumerate(compared):
        level = _level(test)
        total = float(differences_PC[:, column].sum())
        signed_B = signed_BC[:, column]

        def is_rejected(
            value: float, total: float = total, signed_B: FloatArray = signed_B, level: float = level
        ) -> bool:
            seen = abs(total - value * num_problems) - ROUNDING * num_problems
            num_as_large = int((abs(signed_B - value * signs_B) >= seen).sum())
            return (num_as_large + 1) / (NUM_FLIPS + 1) < level

        bounds = list[float]()
        for end in (-1.0, 1.0):
            kept, rejected = test.difference, end
            if not is_rejected(end):
                kept = end
            else:
                for _ in range(_STEPS):
                    middle = (kept + rejected) / 2
                    kept, rejected = (kept, middle) if is_rejected(middle) else (middle, rejected)
            bounds.append(kept)
        found.append(_agreeing(bounds[0], bounds[1], test))
    return found


def _level(test: AdjustedComparison) -> float:
    """The level at which this p-value counts as significant, after Holm's correction."""
    smallest = ALPHA / test.num_comparisons
    return smallest if test.p_adjusted in (0.0, 1.0) else max(smallest, ALPHA * test.p_value / test.p_adjusted)


def _flipped(differences_PC: FloatArray, seed: int) -> tuple[FloatArray, FloatArray]:
    """The sum of the differences under random signs, (B, C), and the sum of the signs, (B,)."""
    stream = np.random.default_rng(seed)
    step = max(1, BATCH_CELLS // len(differences_PC))
    sums, signs = [], []
    for start in range(0, NUM_FLIPS, step):
        shape = min(step, NUM_FLIPS - start), len(differences_PC)
        signs_BP = 1.0 - 2.0 * stream.integers(2, size=shape, dtype=np.int8)
        sums.append(signs_BP @ differences_PC)
        signs.append(signs_BP.sum(axis=1))
    return np.concatenate(sums), np.concatenate(signs)


def _agreeing(low: float, high: float, test: AdjustedComparison) -> tuple[float, float]:
    """The interval, corrected for the random error of the flips: the p-value may be exact."""
    if test.verdict == "tied":
        return min(low, 0.0), max(high, 0.0)
    tiny = abs(test.difference) / 1000
    return (max(low, tiny), high) if test.verdict == "better" else (low, min(high, -tiny))
