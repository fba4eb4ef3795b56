"""Calibrated scores and confidences, as stored on an evaluator's card, and fitting them to graded samples.

Only the functions that fit import SciPy, because the import is slow.

Shapes: M scored samples, or problems with one selection each; G distinct scores.
"""

import math
from collections.abc import Sequence
from functools import cache
from typing import Any, Literal, Self

import numpy as np
from pydantic import BaseModel, ConfigDict, Field, PositiveFloat, ValidationError, model_validator

from quorum.errors import InputError
from quorum.metrics import BoolArray
from quorum.models.model_folder import ModelCard
from quorum.samples.rank_scores import logit, raw_reward, sigmoid, strict_sigmoid
from quorum.types import FloatArray

Method = Literal["platt", "isotonic"]


class _Part(BaseModel):
    model_config = ConfigDict(extra="forbid", frozen=True, allow_inf_nan=False)


class ScoreMap(_Part):
    """An increasing function from [0, 1] to [0, 1].

    Attributes:
        method: platt keeps the order of scores; isotonic fits any increasing curve and may create ties. Older cards
            have temperature, which is platt without an offset.
        temperature: divides the logit of a score. An isotonic map of raw rewards has one too, and applies it first.
        offset: added to the logit after that.
        scores: the breakpoints of an isotonic map, which is linear between them and constant beyond them.
        probabilities: the values at the breakpoints.
    """

    method: Method | Literal["temperature"]
    temperature: PositiveFloat | None = None
    offset: float = 0.0
    scores: tuple[float, ...] = ()
    probabilities: tuple[float, ...] = ()

    @model_validator(mode="after")
    def _check(self) -> Self:
        if self.temperature is None and self.method != "isotonic":
            raise ValueError(f"the method {self.method} needs a `temperature`")
        if len(self.scores) != len(self.probabilities) or bool(self.scores) != (self.method == "isotonic"):
            raise ValueError("the method isotonic needs `scores` and `probabilities` of equal length")
        return self

    def __call__(self, score: float) -> float:
        """The calibrated probability of a score. NaN stays NaN."""
        if math.isnan(score):
            return score
        if self.temperature is not None:
            squash = sigmoid if raw_reward(score) is None else strict_sigmoid
            score = squash(logit(score) / self.temperature + self.offset)
        return float(np.interp(score, self.scores, self.probabilities)) if self.scores else score


class Threshold(_Part):
    """The minimum confidence at which the error rate stays within an accepted limit.

    Attributes:
        risk: maximum accepted error rate among the answered problems.
        guarantee: probability, over draws of the calibration problems, that the true error rate is at most `risk`.
        min_confidence: give no answer below this confidence. None if no threshold passed the test.
        coverage: share of problems that are answered.
        num_answered: number of calibration problems that are answered.
        num_wrong: number of those with a wrong answer.
        bound: upper confidence bound on the error rate, at most `risk`.
    """

    risk: float = Field(gt=0.0, lt=1.0)
    guarantee: float = Field(gt=0.0, lt=1.0)
    min_confidence: float | None = None
    coverage: float = 0.0
    num_answered: int = 0
    num_wrong: int = 0
    bound: float | None = None


class ChoiceCalibration(_Part):
    """How reliable the selections of one strategy are.

    Attributes:
        num_samples: number of samples per problem that the strategy selected from.
        k: the strategy's K or N, if it has one.
        confidence: maps the selected cluster's share to P(the selection is correct).
        thresholds: one for each accepted risk.
    """

    num_samples: int
    k: int | None = None
    confidence: ScoreMap
    thresholds: tuple[Threshold, ...] = ()


class EvaluatorCalibration(_Part):
    """The calibration on an evaluator's card.

    Attributes:
        scores: maps raw scores to P(correct).
        choices: the calibration of each strategy's selections.
        num_problems: number of problems used, half for fitting and half for checking.
        files: names of the sample files.
        figures: quality of the scores on the half used for checking, before and after calibration.
    """

    scores: ScoreMap
    choices: dict[str, ChoiceCalibration] = Field(default={})
    num_problems: int
    files: tuple[str, ...] = ()
    figures: dict[str, Any] = Field(default={})


def calibration_of(card: ModelCard | None, *, name: str) -> EvaluatorCalibration | None:
    """The calibration on an evaluator's card, or None if there is none.

    Raises:
        InputError: the calibration was not written by `quorum calibrate`.
    """
    if card is None or card.calibration is None:
        return None
    try:
        return EvaluatorCalibration.model_validate(card.calibration)
    except ValidationError as error:
        first = error.errors()[0]
        place = ".".join(map(str, ("calibration", *first["loc"])))
        raise InputError(f"{name}: invalid {place}: {first['msg']}. Run `quorum calibrate` again.") from error


SLOPES = (0.02, 50.0)  # of the logit; scores no better than chance would otherwise get a slope of 0 or less
PLATT_SHARE = 0.01
NUM_THRESHOLDS = 20  # thresholds to test, evenly spaced by coverage


def fit(method: Method, scores_M: Sequence[float] | FloatArray, correct_M: BoolArray) -> ScoreMap:
    """Fit a map from scores in [0, 1] to P(correct).

    Raises:
        InputError: there are no samples, or all are correct or all incorrect.
    """
    if not len(scores_M) or correct_M.all() or not correct_M.any():
        raise InputError(
            f"calibration needs correct and incorrect samples, but {int(correct_M.sum())} of {len(correct_M)} are "
            "correct. Use more problems."
        )
    if method == "platt":
        return fit_platt(scores_M, correct_M)
    if raw_reward(scores_M[0]) is None:
        return fit_isotonic(np.array(scores_M), correct_M)
    return _fit_isotonic_to_rewards(scores_M, correct_M)


def _fit_isotonic_to_rewards(scores_M: Sequence[float] | FloatArray, correct_M: BoolArray) -> ScoreMap:
    """An isotonic map after Platt's, with a little of that mixed in. Alone, it would tie all the largest rewards."""
    platt = fit_platt(scores_M, correct_M)
    steps = fit_isotonic(np.array([platt(score) for score in scores_M]), correct_M)
    points = tuple(sorted({0.0, *steps.scores, 1.0}))
    mixed = tuple((1 - PLATT_SHARE) * steps(point) + PLATT_SHARE * point for point in points)
    return platt.model_copy(update={"method": "isotonic", "scores": points, "probabilities": mixed})


def fit_platt(scores_M: Sequence[float] | FloatArray, correct_M: BoolArray) -> ScoreMap:
    """The temperature and offset of the logit with the lowest log loss.

    The offset is needed because some evaluators only learn to compare solutions: after training with the margin loss,
    all scores may be too high or too low. The targets are not exactly 0 and 1, so few samples never give certainty.

    Source: Platt 1999, section 2.
    """
    from scipy.optimize import minimize
    from scipy.special import expit

    logits_M = np.array([logit(score) for score in scores_M])
    center, spread = float(logits_M.mean()), float(logits_M.std()) or 1.0
    centered_M = (logits_M - center) / spread
    num_correct = int(correct_M.sum())
    high, low = (num_correct + 1) / (num_correct + 2), 1 / (len(correct_M) - num_correct + 2)
    target_M = np.where(correct_M, high, low)

    def loss(parameters: FloatArray) -> tuple[float, FloatArray]:
        slope, offset = parameters
        logit_M = slope * centered_M + offset
        error_M = expit(logit_M) - target_M
        value = np.logaddexp(0.0, logit_M) - target_M * logit_M
        return float(value.mean()), np.array([(error_M * centered_M).mean(), error_M.mean()])

    bounds = [(SLOPES[0] * spread, SLOPES[1] * spread), (None, None)]
    start = [spread, center] if raw_reward(scores_M[0]) is None else [1.0, 0.0]  # rewards have any zero and scale
    slope, offset = minimize(loss, np.array(start), jac=True, method="L-BFGS-B", bounds=bounds).x.tolist()
    return ScoreMap(method="platt", temperature=spread / slope, offset=offset - slope * center / spread)


def fit_isotonic(scores_M: FloatArray, correct_M: BoolArray) -> ScoreMap:
    """The increasing curve with the least squared error.

    Source: Zadrozny and Elkan 2002.
    """
    from scipy.optimize import isotonic_regression

    scores_G, group_M, sizes_G = np.unique(scores_M, return_inverse=True, return_counts=True)
    means_G = np.bincount(group_M, weights=correct_M) / sizes_G
    fitted_G = np.clip(isotonic_regression(means_G, weights=sizes_G).x, 0.0, 1.0)
    is_flat = (fitted_G[1:-1] == fitted_G[:-2]) & (fitted_G[1:-1] == fitted_G[2:])
    kept_G = np.concatenate([[True], ~is_flat, [True]])[: len(scores_G)]
    return ScoreMap(method="isotonic", scores=scores_G[kept_G].tolist(), probabilities=fitted_G[kept_G].tolist())


def find_threshold(confidence_M: FloatArray, wrong_M: BoolArray, *, risk: float, guarantee: float = 0.95) -> Threshold:
    """Find the lowest confidence threshold that keeps the error rate within `risk`, with probability `guarantee`.

    Thresholds are tested from the strictest to the most lenient, until one fails. A threshold passes if the upper
    Clopper-Pearson bound on its error rate is at most `risk`. The thresholds and their order depend only on the
    confidences, so the chance that any threshold above the risk passes is at most 1 - guarantee, no matter how many are
    tested (fixed-sequence testing). The strictest threshold answers just enough problems to pass if the error rate is
    half of `risk`; with fewer problems, even a good evaluator would fail.

    Args:
        confidence_M: confidence of the selection for each problem. The problems must not have been used to train or
            calibrate the confidences, and must come from the same distribution as the problems to be answered later.
        wrong_M: whether the selection is wrong.
        risk: maximum accepted error rate among the answered problems, in (0, 1).
        guarantee: in (0, 1).

    Returns:
        A threshold without `min_confidence` if even the strictest one fails.

    Source: Clopper and Pearson 1934; fixed-sequence testing as in Learn then Test, Angelopoulos et al.,
    arXiv:2110.01052.
    """
    if not (0 < risk < 1 and 0 < guarantee < 1):
        raise InputError(f"risk and guarantee must be between 0 and 1, got {risk} and {guarantee}.")
    order = np.argsort(-confidence_M, kind="stable")
    sorted_M, num_wrong_M = confidence_M[order], np.cumsum(wrong_M[order])
    best = Threshold(risk=risk, guarantee=guarantee)
    for num_answered in _counts_to_test(sorted_M, strictest=min_answers(risk, guarantee)):
        num_wrong = int(num_wrong_M[num_answered - 1])
        bound = upper_bound(num_wrong, num_answered, guarantee)
        if bound > risk:
            break
        best = Threshold(
            risk=risk,
            guarantee=guarantee,
            min_confidence=float(sorted_M[num_answered - 1]),
            coverage=num_answered / len(sorted_M),
            num_answered=num_answered,
            num_wrong=num_wrong,
            bound=bound,
        )
    return best


def upper_bound(num_wrong: int, num_total: int, guarantee: float) -> float:
    """Upper Clopper-Pearson bound on an error rate: the true rate is below it with probability `guarantee`."""
    from scipy.stats import beta

    return 1.0 if num_wrong >= num_total else float(beta.ppf(guarantee, num_wrong + 1, num_total - num_wrong))


@cache
def min_answers(risk: float, guarantee: float) -> int:
    """The fewest answers for which the upper bound is at most `risk` when the observed error rate is `risk / 2`."""
    num_total = 1
    while upper_bound(int(num_total * risk / 2), num_total, guarantee) > risk:
        num_total += 1
    return num_total


def _counts_to_test(sorted_M: FloatArray, *, strictest: int) -> list[int]:
    """The number of problems that each threshold answers, fewest first. Ties are never split."""
    if strictest > len(sorted_M):
        return []
    is_last_of_tie = np.append(sorted_M[1:] != sorted_M[:-1], True)
    ends = np.flatnonzero(is_last_of_tie) + 1
    wanted = np.linspace(strictest, len(sorted_M), NUM_THRESHOLDS)
    return sorted({int(ends[np.searchsorted(ends, count)]) for count in np.ceil(wanted)})
