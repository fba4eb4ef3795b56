"""The error rate among confident answers, measured on held-out problems. It decides what `--max-risk` withholds.

A confidence is an estimate from few problems, and errs most where it is highest. So an answer only counts as safe if
held-out answers of that confidence were seen to be.

Shapes: Q subsets of samples.
"""

from dataclasses import dataclass, field

import numpy as np

from quorum.reranking.learned.subsets import TrainingSubsets
from quorum.types import FloatArray

THRESHOLDS = (0.0, 0.2, 0.4, 0.5, 0.6, 0.7, 0.8, 0.85, 0.9, 0.95, 0.98, 0.99)
MIN_PROBLEMS_FOR_RISK = 200  # to learn from; with 50, up to 21% were wrong at a risk of 10% (docs/results.md)
Z = 1.2816  # of a one-sided 90% bound


@dataclass(frozen=True, slots=True)
class RiskBounds:
    """By number of samples, an upper bound of the error rate among answers above each of THRESHOLDS."""

    by_size: dict[int, tuple[float, ...]] = field(default_factory=dict)

    @classmethod
    def of(cls, subsets: TrainingSubsets, confidence_Q: FloatArray, accuracy_Q: FloatArray) -> "RiskBounds":
        """Measure the bounds. Subsets of one problem are alike, so they count as one observation."""
        by_size = {}
        for n in np.unique(subsets.sizes_Q).tolist():
            is_used_Q = (subsets.sizes_Q == n) & (subsets.num_answers_Q > 0)
            is_power_of_two = n & (n - 1) == 0
            is_common = 2 * len(np.unique(subsets.problem_Q[is_used_Q])) > subsets.problem_Q.max()
            if is_power_of_two or is_common:
                answered = (is_used_Q & (confidence_Q >= threshold) for threshold in THRESHOLDS)
                by_size[n] = tuple(
                    _bound(1 - accuracy_Q[is_answered_Q], len(np.unique(subsets.problem_Q[is_answered_Q])))
                    for is_answered_Q in answered
                )
        return cls(by_size)

    def risk(self, confidence: float, num_samples: int) -> float:
        """The smallest accepted error rate at which an answer is given: at least 1 minus its confidence."""
        below = max((n for n in self.by_size if n <= num_samples), default=None)
        above = min((n for n in self.by_size if n >= num_samples), default=None)
        bounds = (
            min(bound for threshold, bound in zip(THRESHOLDS, self.by_size[n], strict=True) if threshold <= confidence)
            for n in (below, above)
            if n is not None
        )
        return max([1 - confidence, *bounds])


def _bound(errors_Q: FloatArray, num_problems: int) -> float:
    """Wilson's upper bound."""
    if not num_problems:
        return 1.0
    rate, prior = float(errors_Q.mean()), Z**2 / num_problems
    spread: float = (prior * max(rate * (1 - rate), 0) + prior**2 / 4) ** 0.5
    return round((rate + prior / 2 + spread) / (1 + prior), 4)
