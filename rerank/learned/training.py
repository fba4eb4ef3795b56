"""Train a reranker on graded samples: fit the weights, and calibrate them on cross-validated logits.

Shapes: S samples, Q subsets, A answers, F features, K splits into folds; `__init__.py` explains them.
"""

import hashlib
import json
from collections.abc import Sequence

import numpy as np

from quorum.reranking.grading.grade import GradedProblem
from quorum.reranking.learned.confidence import Evidence, answer_probs, calibrate, match_accuracy
from quorum.reranking.learned.cross_validation import CrossValidation, cross_validate, expected_accuracy
from quorum.reranking.learned.dataset import Dataset
from quorum.reranking.learned.priors import VOTES_ONLY, shipped
from quorum.reranking.learned.reranker import Reranker
from quorum.reranking.learned.risk import RiskBounds
from quorum.reranking.learned.scope import Scope
from quorum.reranking.learned.solution_model import SolutionModel
from quorum.types import FloatArray

DIGITS = 6  # significant digits of a weight
MIN_VOTE_WEIGHT = 0.01  # of a reranker that keeps the vote


def train(problems: Sequence[GradedProblem], *, scores: Sequence[str] = ()) -> Reranker:
    """Learn a reranker from graded problems.

    If the votes alone predict the right answers of held-out problems best, the reranker keeps the majority vote.

    Args:
        problems: at least 25 with known answers.
        scores: fields of the rows with further scores.

    Raises:
        InputError: the samples cannot teach anything; the message says why.
    """
    return train_validated(cross_validate(problems, scores=scores))


def train_validated(validation: CrossValidation) -> Reranker:
    """The reranker from all problems of a cross-validation."""
    data = validation.data
    hyperparameters, weights_F = validation.answer_learner.fit()
    if hyperparameters.name == VOTES_ONLY:
        weights_F = np.where(np.isnan(hyperparameters.priors[0].mean_F), 0.0, weights_F.clip(min=MIN_VOTE_WEIGHT))
    factor, none_weights = calibration(validation, shipped()["calibration"])
    logits_A = factor * (data.answers_AF @ weights_F)
    _, solution_weights_F = validation.solution_learner.fit()
    level = float(logits_A.mean()) * (1 - none_weights["none_best"])  # calibration saw centered logits
    final_none_weights = match_accuracy(
        Evidence(data.subsets, logits_A, data.solutions_SF @ solution_weights_F),
        none_weights | {"none": none_weights["none"] + level},
        validation.outcomes[0],
    )
    weights = _named(
        [*data.names, *final_none_weights], np.append(factor * weights_F, list(final_none_weights.values()))
    )
    solution_weights = _named(data.solution_names, solution_weights_F)
    means = {
        name: _rounded(mean)
        for name, mean in zip(data.solution_names, data.means_F, strict=True)
        if name in solution_weights
    }
    scope = Scope.of(data.solutions, weights | solution_weights)
    return Reranker(
        weights=weights,
        gain=validation.gain,
        keeps_vote=hyperparameters.name == VOTES_ONLY,
        learned_from={
            "num_problems": len(data.problems),
            "num_samples": len(data.samples.candidates),
            "models": list(scope.models),
            "prior": hyperparameters.name,
            "sha256": _digest(data),
        },
        solution_model=SolutionModel(solution_weights, means, *map(_rounded, validation.platt_scaling)),
        scope=scope,
        risk_bounds=_risk_bounds(validation, factor, none_weights),
    )


def calibration(validation: CrossValidation, prior: dict[str, float]) -> tuple[float, dict[str, float]]:
    """Calibrate on the held-out logits of subsets of every size; see `calibrate`."""
    data = validation.data
    evidence = Evidence(data.subsets, validation.answer_logits_KA[0], validation.solution_logits_S)
    importance_Q = data.importance_Q * 2 / len(data.sizes)
    return calibrate(evidence, data.is_right_S[data.subsets.sample_A], importance_Q, prior)


def _risk_bounds(validation: CrossValidation, factor: float, none_weights: dict[str, float]) -> RiskBounds:
    subsets = validation.data.subsets
    logits_KA = validation.answer_logits_KA[:1]  # of the first split, which `calibration` has used
    probs_A = answer_probs(Evidence(subsets, factor * logits_KA[0], validation.solution_logits_S), none_weights)
    accuracy_Q = expected_accuracy(subsets, logits_KA, validation.data.is_right_S)
    return RiskBounds.of(subsets, subsets.subset_max(probs_A), accuracy_Q)


def _named(names: Sequence[str], weights_F: FloatArray) -> dict[str, float]:
    """The weights that are not 0, the largest first, as a file has them."""
    pairs = sorted(zip(names, weights_F.tolist(), strict=True), key=lambda pair: -abs(pair[1]))
    return {name: _rounded(weight) for name, weight in pairs if abs(weight) > 1e-12}


def _rounded(number: float) -> float:
    return float(f"{number:.{DIGITS}g}")


def _digest(data: Dataset) -> str:
    """SHA-256 of the solutions as they were read, whatever file they came from."""
    digest = hashlib.sha256()
    for problem, solutions in zip(data.problems, data.solutions, strict=True):
        for candidate, excerpt in zip(solutions.candidates, solutions.excerpts, strict=True):
            digest.update(json.dumps((problem.problem.id, candidate.sample, excerpt.text)).encode())
    return digest.hexdigest()
