"""The members of `BaseEvaluator` as functions."""

from quorum.models.base_evaluator import as_evaluator
from quorum.models.evaluator_calls import check_solutions as check_solutions
from quorum.models.evaluator_calls import criticize as criticize
from quorum.models.evaluator_calls import score_solutions as score_solutions
from quorum.models.protocols import Evaluator


def scores_alone(evaluator: Evaluator | None) -> bool:
    return evaluator is None or as_evaluator(evaluator).scores_alone


def only_ranks(evaluator: Evaluator) -> bool:
    return as_evaluator(evaluator).only_ranks


def num_checks(evaluator: Evaluator) -> int:
    return as_evaluator(evaluator).num_checks


def correction_odds(evaluator: object) -> float | None:
    return getattr(evaluator, "correction_odds", None)


def runs_model(evaluator: Evaluator | None) -> bool:
    return evaluator is not None and as_evaluator(evaluator).runs_model
