"""Calibrating an evaluator: turning scores into probabilities, and finding thresholds for accepted risks.

The problems are split into two halves by a hash of their ids. Everything is fitted on one half. The other half measures
quality and sets the thresholds, whose guarantee requires problems that were not used for fitting.
"""

import hashlib
from collections import Counter
from collections.abc import Sequence
from dataclasses import asdict
from typing import Any

import numpy as np

from quorum.errors import InputError
from quorum.evaluator.calibration import (
    ChoiceCalibration,
    EvaluatorCalibration,
    Method,
    ScoreMap,
    find_threshold,
    fit,
    fit_isotonic,
)
from quorum.metrics import BoolArray, ProblemScores, quality_of
from quorum.reranking.choose import choose_answer
from quorum.reranking.clusters import is_scored
from quorum.reranking.graded import graded_set
from quorum.reranking.grading.grade import GradedProblem
from quorum.reranking.options import SelectorOptions, make_selector
from quorum.reranking.report.scores import pooled_candidates, rescored, scored_candidates
from quorum.reranking.selector import Selector
from quorum.reranking.strategies import DEFAULT_K, DEFAULT_TOP_N, STRATEGIES
from quorum.types import FloatArray

RISKS = (0.05, 0.1, 0.2)
FEWEST_PROBLEMS = 20
_NOT_ON_CARD = ("roc", "num_bins", "num_scored")


def calibrate(
    problems: Sequence[GradedProblem],
    *,
    method: Method = "platt",
    risks: Sequence[float] = RISKS,
    guarantee: float = 0.95,
    k: int = DEFAULT_K,
    top_n: int = DEFAULT_TOP_N,
    files: Sequence[str] = (),
) -> EvaluatorCalibration:
    """Fit a calibration and measure its quality.

    Args:
        problems: graded problems with raw scores, not used for anything else before.
        method: how scores are mapped to probabilities.
        risks: accepted error rates to find thresholds for.
        guarantee: probability that a threshold does not exceed its risk.
        k, top_n: parameters of the strategies.
        files: names of the sample files, to store with the calibration.

    Raises:
        InputError: there are too few problems, or all samples are correct or all incorrect.
    """
    check_size(len(problems))
    for_fit = [problem for problem in problems if _is_for_fit(problem)]
    for_check = [problem for problem in problems if not _is_for_fit(problem)]
    given = [c.score for problem in for_fit for c in problem.candidates if c.score is not None and is_scored(c)]
    scores = fit(method, given, pooled_candidates(for_fit)[1])  # an array of the scores would lose their raw rewards
    choices = {}
    for name, strategy in STRATEGIES.items():
        selector = make_selector(SelectorOptions(strategy=name, k=k, top_n=top_n), has_scores=True)
        shares, correct = _selections(for_fit, scores, selector)
        if not len(shares):  # the strategy selects nothing
            continue
        confidence = fit_isotonic(shares, correct)
        shares, correct = _selections(for_check, scores, selector)
        confidences = _mapped(confidence, shares)
        choices[name] = ChoiceCalibration(
            num_samples=Counter(len(problem.candidates) for problem in for_check).most_common(1)[0][0],
            k=strategy.parameter_value(k=k, top_n=top_n),
            confidence=confidence,
            thresholds=tuple(find_threshold(confidences, ~correct, risk=risk, guarantee=guarantee) for risk in risks),
        )
    raw = [scored_candidates(problem) for problem in for_check]
    calibrated = [scored_candidates(rescored(problem, scores)) for problem in for_check]
    return EvaluatorCalibration(
        scores=scores,
        choices=choices,
        num_problems=len(problems),
        files=tuple(files),
        figures={"raw": _figures(raw), "calibrated": _figures(calibrated)},
    )


def check_size(num_problems: int) -> None:
    """Raise InputError if there are too few problems."""
    if num_problems < FEWEST_PROBLEMS:
        raise InputError(f"calibration needs at least {FEWEST_PROBLEMS} problems, got {num_problems}.")


def _selections(
    problems: Sequence[GradedProblem], scores: ScoreMap, selector: Selector
) -> tuple[FloatArray, BoolArray]:
    """The share of each problem's selected cluster, and whether it is correct. Skips problems without a selection."""
    shares, correct = [], []
    for problem in problems:
        choice = choose_answer(selector, graded_set(rescored(problem, scores), seed=0))
        if choice.winner is not None and not choice.fell_back:
            shares.append(choice.confidence)
            correct.append(problem.is_correct(problem.label_of[choice.winner.sample]))
    return np.array(shares, dtype=np.float64), np.array(correct, dtype=np.bool_)


def _mapped(score_map: ScoreMap, scores: FloatArray) -> FloatArray:
    return np.array([score_map(score) for score in scores.tolist()], dtype=np.float64)


def _is_for_fit(problem: GradedProblem) -> bool:
    return hashlib.blake2b(problem.problem.id.encode("utf-8", "surrogatepass"), digest_size=1).digest()[0] % 2 == 0


def _figures(per_problem: ProblemScores) -> dict[str, Any]:
    quality = quality_of(per_problem)
    if quality is None:
        raise InputError("no scored samples are left to check the calibration. Use more problems.")
    return {name: value for name, value in asdict(quality).items() if name not in _NOT_ON_CARD}
