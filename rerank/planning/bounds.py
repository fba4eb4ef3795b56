"""Lower bounds for the accuracy of many plans at once.

A plan is chosen after looking at all of them, so a bound computed for that plan alone would be too high.

Shapes: P problems, M plans, D draws.
"""

from statistics import NormalDist

import numpy as np
import numpy.typing as npt

from quorum.reranking.estimators.intervals import exact_lower
from quorum.types import FloatArray

BoolArray = npt.NDArray[np.bool_]

MIN_FAILURES = 10.0  # with fewer, the standard error is often far too small
MIN_CARRIERS = 5.0  # problems that must contribute to the standard error
NUM_DRAWS = 20_000


def simultaneous_lower(
    values_PM: FloatArray, errors_M: FloatArray, *, confidence: float, seed: int, num_draws: int = NUM_DRAWS
) -> FloatArray:
    """Lower bounds for the means of all columns, which all hold at once with the given confidence; (M,).

    All columns get a bound at the same level, see `common_reach`. Columns whose values are 0 or 1, or whose standard
    error cannot be trusted, get the exact bound of Clopper and Pearson; the others the mean minus a number of standard
    errors. For values between 0 and 1 the exact bound is conservative, since they vary less than zeros and ones.

    Args:
        values_PM: in [0, 1].
        errors_M: standard errors of the means.
    """
    reach = common_reach(values_PM, confidence=confidence, seed=seed, num_draws=num_draws)
    is_binary_M = ((values_PM == 0) | (values_PM == 1)).all(axis=0)
    exact_M = exact_lower(values_PM.sum(axis=0), len(values_PM), alpha=NormalDist().cdf(-reach))
    normal_M = values_PM.mean(axis=0) - _skewed_reach(values_PM, reach) * errors_M
    lower_M: FloatArray = np.where(is_binary_M | ~_has_spread(values_PM), exact_M, normal_M)
    return lower_M.clip(0.0, 1.0)


def common_reach(values_PM: FloatArray, *, confidence: float, seed: int, num_draws: int = NUM_DRAWS) -> float:
    """The number of standard errors between each mean and its bound.

    This is a quantile of the largest of M normal errors that are correlated like the columns, so plans that differ on
    few problems cost little. Columns without variance count as independent. The result lies between the value for a
    single plan and that of Bonferroni's inequality, which holds for any correlation.

    Source: maximum of a Gaussian approximation, Chernozhukov, Chetverikov and Kato 2013 (arXiv:1212.6906).
    """
    normal, num_plans = NormalDist(), values_PM.shape[1]
    # The symmetric root does not depend on which eigenvectors the library returns
    eigenvalues_M, vectors_MM = np.linalg.eigh(_correlations(values_PM))
    root_MM = (vectors_MM * np.sqrt(eigenvalues_M.clip(min=0.0))) @ vectors_MM.T
    errors_DM = np.random.default_rng(seed).standard_normal((num_draws, num_plans)) @ root_MM
    largest = float(np.quantile(errors_DM.max(axis=1), confidence))
    return min(max(largest, normal.inv_cdf(confidence)), normal.inv_cdf(1 - (1 - confidence) / num_plans))


def _correlations(values_PM: FloatArray) -> FloatArray:
    centred_PM = values_PM - values_PM.mean(axis=0)
    lengths_M = np.linalg.norm(centred_PM, axis=0)
    unit_PM = np.divide(centred_PM, lengths_M, out=np.zeros_like(centred_PM), where=_varies(values_PM))
    correlations_MM: FloatArray = unit_PM.T @ unit_PM
    np.fill_diagonal(correlations_MM, 1.0)
    return correlations_MM


def _has_spread(values_PM: FloatArray) -> BoolArray:
    """Whether the standard error of a column can be trusted; (M,).

    It needs ten failures, no more skewness than ten failures cause, and five problems that contribute to the variance.
    Ten failures among P successes have a skewness of sqrt(P / 10). If five problems are far from the mean and all
    others are at it, the kurtosis is P / 5.
    """
    centred_PM = values_PM - values_PM.mean(axis=0)
    fourth_M, squares_M = (centred_PM**4).sum(axis=0), (centred_PM**2).sum(axis=0)
    enough_M = (1 - values_PM).sum(axis=0) >= MIN_FAILURES
    rests_M = squares_M**2 >= MIN_CARRIERS * fourth_M
    has_spread_M: BoolArray = (
        _varies(values_PM) & enough_M & rests_M & (MIN_FAILURES * _root_skewness(values_PM) ** 2 <= 1)
    )
    return has_spread_M


def _skewed_reach(values_PM: FloatArray, reach: float) -> FloatArray:
    """Add standard errors where failures are rare, because high means then have small standard errors; (M,).

    Columns where successes are rare would need fewer; they keep `reach`.

    Source: first term of the Cornish-Fisher expansion of the studentized mean, Johnson 1978.
    """
    reach_M: FloatArray = reach + (-_root_skewness(values_PM)).clip(min=0.0) * (2 * reach**2 + 1) / 6
    return reach_M


def _root_skewness(values_PM: FloatArray) -> FloatArray:
    """The skewness divided by sqrt(P): -1 / sqrt(number of failures) if failures are rare; (M,)."""
    centred_PM = values_PM - values_PM.mean(axis=0)
    lengths_M = np.linalg.norm(centred_PM, axis=0)
    skewness_M: FloatArray = np.divide(
        (centred_PM**3).sum(axis=0), lengths_M**3, out=np.zeros_like(lengths_M), where=_varies(values_PM)
    )
    return skewness_M


def _varies(values_PM: FloatArray) -> BoolArray:
    """Whether a column varies by more than rounding errors; (M,)."""
    varies_M: BoolArray = np.ptp(values_PM, axis=0) > 1e-9
    return varies_M
