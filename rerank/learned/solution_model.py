"""The part of a reranker that scores one solution, alone.

Its weights put as much of a problem's weighted vote on the right answer as they can. Shapes: S samples.
"""

from dataclasses import dataclass

import numpy as np

from quorum.reranking.learned.samples import NONE, Samples
from quorum.types import FloatArray

MAX_LOGIT = 30.0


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
        """P(correct); 0 without an answer; (S,)."""
        scores_S: FloatArray = sigmoid(self.slope * self.logits(samples) + self.intercept) * (samples.label_S != NONE)
        return scores_S


def sigmoid(logits_S: FloatArray) -> FloatArray:
    probs_S: FloatArray = 1 / (1 + np.exp(-logits_S.clip(-MAX_LOGIT, MAX_LOGIT)))
    return probs_S
