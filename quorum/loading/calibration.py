"""How far the answers that are chosen with an evaluator can be trusted, according to its card."""

from typing import TYPE_CHECKING

from quorum.errors import InputError
from quorum.loading.models import is_reranker, model_card
from quorum.reranking import strategy_selector
from quorum.reranking.choice import Calibration
from quorum.reranking.strategies import STRATEGIES

if TYPE_CHECKING:
    from quorum.evaluator.calibration import ChoiceCalibration


def load_calibrations(evaluator: object) -> dict[str, strategy_selector.Calibration] | None:
    """The calibration of each strategy on the card of a named evaluator; None if it has none."""
    card = model_card(evaluator, "evaluator") if isinstance(evaluator, str) else None
    if card is None or card.calibration is None:
        return None
    from quorum.evaluator.calibration import calibration_of

    found = calibration_of(card, name=str(evaluator))
    return {
        name: strategy_selector.Calibration(
            choice.num_samples, choice.k, choice.confidence, {t.risk: t.min_confidence for t in choice.thresholds}
        )
        for name, choice in (found.choices if found else {}).items()
    }


def load_calibration(
    evaluator: str | None, *, strategy: str, num_samples: int, k: int, top_n: int, max_risk: float | None
) -> Calibration:
    """The calibration in the evaluator's card for answers that are chosen with these options.

    Args:
        evaluator: a name for `quorum.loading.models`.
        strategy, num_samples, k, top_n: how answers are chosen.
        max_risk: the accepted share of wrong answers.

    Raises:
        InputError: there is a `max_risk`, but no calibration for it.
    """
    if is_reranker(evaluator):  # its scores are the confidences
        return Calibration(min_confidence=None if max_risk is None else 1 - max_risk)
    card = None if evaluator is None else model_card(evaluator, "evaluator")
    if card is None or card.calibration is None:
        if max_risk is not None:
            raise InputError("--max-risk needs a calibrated evaluator. Run `quorum calibrate` on yours.")
        return Calibration()
    from quorum.evaluator.calibration import calibration_of

    found = calibration_of(card, name=str(evaluator))
    choice = found.choices.get(strategy) if found else None
    number = STRATEGIES[strategy].parameter_value(k=k, top_n=top_n)
    if choice is None or (choice.num_samples, choice.k) != (num_samples, number):
        note = f"the evaluator is not calibrated for {_options(strategy, num_samples, number)}"
        note += "" if choice is None else f", but for {_options(strategy, choice.num_samples, choice.k)}"
        if max_risk is not None:
            raise InputError(f"--max-risk: {note}. Use those options, or run `quorum calibrate`.")
        return Calibration(note=f"{note[0].upper()}{note[1:]}.")
    return Calibration(choice.confidence, None if max_risk is None else _min_confidence(choice, max_risk))


def _options(strategy: str, num_samples: int, number: int | None) -> str:
    option = "" if number is None else f" --{'top-n' if STRATEGIES[strategy].parameter == 'n' else 'k'} {number}"
    return f"--strategy {strategy} --n {num_samples}{option}"


def _min_confidence(choice: "ChoiceCalibration", max_risk: float) -> float:
    """The threshold for the largest calibrated risk up to `max_risk` that has a threshold."""
    thresholds = sorted((t for t in choice.thresholds if t.risk <= max_risk), key=lambda t: t.risk)
    if not thresholds:
        risks = ", ".join(f"{threshold.risk:g}" for threshold in choice.thresholds) or "none"
        raise InputError(
            f"--max-risk {max_risk:g} is below every risk that the evaluator was calibrated for ({risks}). Run "
            f"`quorum calibrate --risk {max_risk:g}`."
        )
    kept = [threshold.min_confidence for threshold in thresholds if threshold.min_confidence is not None]
    if not kept:
        raise InputError(
            f"calibration found no confidence that keeps --max-risk {max_risk:g}. Accept a larger risk, or calibrate "
            "on more problems."
        )
    return kept[-1]
