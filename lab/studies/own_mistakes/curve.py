"""The learning curve: how well each verifier orders the solutions of held-out questions. It needs no model.

Shapes: Q questions, M solutions of one question, F features.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cache
from itertools import product
from statistics import fmean

import numpy as np
from sklearn.linear_model import LogisticRegression

from lab.studies.own_mistakes.folds import ADAPTERS, PROBES, Point
from lab.studies.own_mistakes.questions import Question, Solution, questions_with, solutions_of
from lab.studies.own_mistakes.read import VERDICTS
from lab.studies.served.records import Record, Records
from quorum.arithmetic.consequences import harmful_calculations
from quorum.evaluator.local import DEFAULT_WEIGHTS, local_score
from quorum.evaluator.shown_work import effort
from quorum.metrics import auroc_of
from quorum.reranking.display.tables import Table
from quorum.reranking.estimators.intervals import bootstrap_interval
from quorum.types import FloatArray

Feature = Callable[[Solution], float]
WEIGHING = Point("weights", 9, 10)


@cache
def _has_false_calculation(solution: Solution) -> float:
    return float(bool(harmful_calculations(solution.text, solution.problem)))


@cache
def _shows_work(solution: Solution) -> float:
    return float(effort(solution.text, solution.problem) == "worked")


def recorded(records: Mapping[str, Record], field: str = "logit") -> Feature:
    return lambda solution: float(records[solution.key][field])


def shipped_score(verdicts: Mapping[str, Record]) -> Feature:
    """The score that `make serve` gives."""
    return lambda one: local_score(one.problem, one.text, verdicts[one.key]["logit"], DEFAULT_WEIGHTS)


def _auroc(question: Question, score: Feature) -> float:
    scores_M = np.array([score(solution) for solution in question.solutions])
    auroc = auroc_of(scores_M, np.array([solution.is_right for solution in question.solutions]))
    assert auroc is not None
    return auroc


def aurocs(mixed: Sequence[Question], score: Feature) -> FloatArray:
    """The AUROC within each question, [Q]."""
    return np.array([_auroc(question, score) for question in mixed])


def _weights(training: Sequence[Question], features_F: Mapping[Solution, FloatArray]) -> FloatArray:
    """A logistic regression on the differences between a right and a wrong solution. All questions count equally."""
    differences, labels, shares = [], [], []
    for question in training:
        pairs = list(product(question.right, question.wrong))
        for right, wrong in pairs:
            difference_F = features_F[right] - features_F[wrong]
            differences += [difference_F, -difference_F]
            labels += [True, False]
            shares += [1 / len(pairs)] * 2
    regression = LogisticRegression(fit_intercept=False, max_iter=1000).fit(differences, labels, sample_weight=shares)
    return np.asarray(regression.coef_[0])


def with_checks(mixed: Sequence[Question], *logits: Feature) -> Feature:
    """Combine logits with the checks of arithmetic and of shown work. The weights are cross-validated."""
    features: list[Feature] = [*logits, _has_false_calculation, _shows_work]
    features_F = {one: np.array([feature(one) for feature in features]) for one in solutions_of(mixed)}
    scores: dict[Solution, float] = {}
    for training, held_out in WEIGHING.splits(mixed):
        weights_F = _weights(training, features_F)
        for solution in solutions_of(held_out):
            scores[solution] = float(features_F[solution] @ weights_F)
    return scores.__getitem__


def _verifiers(mixed: Sequence[Question], verdicts: Records) -> Iterator[tuple[str, str, Feature]]:
    """Each verifier's name, the number of questions that it learned from, and its score."""
    shipped = recorded(verdicts)
    yield "shipped", "", shipped_score(verdicts)
    yield "shipped, reweighted", "", with_checks(mixed, shipped)
    yield "length", "", with_checks(mixed, lambda one: float(np.log(len(one.text))))
    yield "untrained", "0", with_checks(mixed, recorded(verdicts, "untrained"))
    for point in (*ADAPTERS, *PROBES):
        records = Records(point.path)
        if any(solution.key not in records for question in mixed for solution in question.solutions):
            continue
        size = f"{fmean(len(training) for training, _ in point.splits(mixed)):.0f}"
        yield point.method, size, with_checks(mixed, recorded(records))
        yield f"{point.method} and shipped", size, with_checks(mixed, recorded(records), shipped)


def auroc_gain(differences_Q: FloatArray) -> str:
    low, high = bootstrap_interval(differences_Q)
    return f"{differences_Q.mean():+.3f} ({low:+.3f} to {high:+.3f})"


def table() -> Table:
    """A point of a curve appears once it has scored every solution that has a verdict."""
    verdicts = Records(VERDICTS)
    mixed = questions_with(lambda solution: solution.key in verdicts)
    is_short_Q = np.array([question.is_short for question in mixed])
    results = [(name, size, aurocs(mixed, score)) for name, size, score in _verifiers(mixed, verdicts)]
    shipped_Q = results[0][2]
    return Table.of(
        {
            "verifier": name,
            "training questions": size,
            "AUROC": f"{aurocs_Q.mean():.3f}",
            "gain over shipped": "" if aurocs_Q is shipped_Q else auroc_gain(aurocs_Q - shipped_Q),
            "long": f"{aurocs_Q[~is_short_Q].mean():.3f}",
            "short": f"{aurocs_Q[is_short_Q].mean():.3f}",
        }
        for name, size, aurocs_Q in results
    )
