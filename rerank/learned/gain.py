"""What a reranker adds to the majority vote."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Gain:
    """The cross-validated accuracy of a reranker against the majority vote, in fractions.

    Attributes:
        points, low, high: the difference in accuracy, with its 95% interval over problems.
        vote, reranker: the accuracies.
        num_problems: problems measured.
        p_value: of the paired comparison.
        without_models: the difference without knowing which model wrote a solution; None if one wrote all.
    """

    points: float
    low: float
    high: float
    vote: float
    reranker: float
    num_problems: int
    p_value: float
    without_models: float | None = None

    def __str__(self) -> str:
        found = (
            f"{self.points * 100:+.1f} points (95% interval {self.low * 100:+.1f} to {self.high * 100:+.1f}) over the "
            f"majority vote: {self.reranker:.1%} instead of {self.vote:.1%}, cross-validated on "
            f"{self.num_problems:,} problems"
        )
        if self.without_models is not None:
            found += f". Without knowing which model wrote each solution: {self.without_models * 100:+.1f}"
        return found
