"""Model cards for tests."""

from quorum.evaluator.calibration import ChoiceCalibration, EvaluatorCalibration, ScoreMap, Threshold
from quorum.models.model_folder import ModelCard

IDENTITY = ScoreMap(method="temperature", temperature=1.0)


def calibrated_card(num_samples: int, min_confidence: float | None) -> ModelCard:
    """An evaluator's calibration that changes nothing, for w.rr.majk with k = 8 and a risk of 0.1."""
    threshold = Threshold(risk=0.1, guarantee=0.95, min_confidence=min_confidence)
    choice = ChoiceCalibration(num_samples=num_samples, k=8, confidence=IDENTITY, thresholds=(threshold,))
    found = EvaluatorCalibration(scores=IDENTITY, choices={"w.rr.majk": choice}, num_problems=100)
    return ModelCard(kind="evaluator", calibration=found.model_dump(mode="json"))
