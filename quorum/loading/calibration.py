"""What is known about an evaluator before its model is loaded: its calibration, and how it can choose."""

from collections.abc import Sequence
from dataclasses import dataclass

from quorum.loading.by_name import is_model, load_evaluator, model_card
from quorum.models import Evaluator
from quorum.models.base_evaluator import BaseEvaluator
from quorum.models.names import COMPARE
from quorum.reranking.strategy_selector import Calibration


def load_calibrations(evaluator: str | Evaluator | None) -> dict[str, Calibration] | None:
    """The calibration of each strategy on the card of a named evaluator; None if it has none."""
    card = model_card(evaluator, "evaluator") if isinstance(evaluator, str) else None
    if card is None or card.calibration is None:
        return None
    from quorum.evaluator.calibration import calibration_of

    stored = calibration_of(card, name=str(evaluator))
    return {
        name: Calibration(
            choice.num_samples,
            choice.k,
            choice.confidence,
            {t.risk: t.min_confidence for t in choice.thresholds},
        )
        for name, choice in (stored.choices if stored else {}).items()
    }


@dataclass(frozen=True)
class _UnloadedEvaluator(BaseEvaluator):
    name: str

    @property
    def scores_alone(self) -> bool:
        return not self.name.startswith(COMPARE)

    def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        raise NotImplementedError


def before_loading(name: str) -> BaseEvaluator:
    """Stands for an evaluator in `make_selector`, so that wrong options are refused before minutes of loading."""
    return _UnloadedEvaluator(name) if is_model(name) else load_evaluator(name)
