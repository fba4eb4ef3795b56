"""The part of a reranker that scores one solution, alone.

Its weights put as much of a problem's weighted vote on the right answer as they can. Shapes: S samples.
"""

from dataclasses import dataclass

import numpy as np

from quorum.reranking.learned.samples import NONE, Samples
from quorum.samples.rank_scores import sigmoid
from quorum.types import FloatArray


@dataclass(frozen=True, slots=True)
class SolutionModel:
    """A linear model of a solution's features.

    Attributes:
        weights: of each feature.
        means: of each feature in the samples that it learned from. A missing value counts as this mean.
        slope, intercept: turn its logit into that of P(correct).
    """

    weights: dict[str, float]
    means: dict[str, float]
    slope: float
    intercept: float

    def logits(self, samples: Samples) -> FloatArray:
        """0 for an average solution; (S,)."""
        logits_S = np.zeros(len(samples.candidates))
        for name, weight in self.weights.items():
            values_S = samples.column(name) - self.means[name]
            logits_S += weight * np.where(np.isnan(values_S), 0.0, values_S)
        return logits_S

    def scores(self, samples: Samples) -> FloatArray:
        return solution_probs(self.slope * self.logits(samples) + self.intercept, samples)


def solution_probs(logits_S: FloatArray, samples: Samples) -> FloatArray:
    """P(correct) from calibrated logits; 0 without an answer; (S,)."""
    return np.where(samples.label_S == NONE, 0.0, [sigmoid(logit) for logit in logits_S.tolist()])
