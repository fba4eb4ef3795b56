"""From recorded logits to scores, their weights, and how well they rank."""

import sys
from collections.abc import Callable, Sequence
from itertools import product

import numpy as np
from numpy.typing import NDArray
from scipy.optimize import brentq
from scipy.special import expit, logit
from sklearn.linear_model import LogisticRegression

from lab.studies.local_verifier.record import right_and_wrong
from quorum.answers.policy import Policy
from quorum.arithmetic.claims import false_calculations
from quorum.evaluator.local import Weights
from quorum.reranking.graded import recalculated_problem
from quorum.reranking.grading.grade import GradedProblem, grade_rows
from quorum.samples import Row
from quorum.types import Candidate


def logit_of(row: Row) -> float:
    return row.number("logit") or 0.0


def scored(rows: Sequence[Row], weights: Weights) -> Sequence[GradedProblem]:
    def with_score(row: Row) -> Row:
        is_false = bool(false_calculations(row.generation, row.problem))
        score = weights.score(logit_of(row), is_false)
        return row.model_copy(update={"reward_model_score": score, "false_calculation": float(is_false)})

    return grade_rows(map(with_score, rows), workers=1).problems


def voters(problems: Sequence[GradedProblem]) -> list[tuple[Candidate, bool]]:
    """The samples with an answer, and whether it is right."""
    return [(c, right) for p in problems for c, right in zip(p.candidates, p.is_right, strict=True) if c.answer]


def fit(problems: Sequence[GradedProblem]) -> Weights:
    """A logistic regression on the samples that vote."""
    graded = voters(problems)
    features = [[c.columns["logit"], c.columns["false_calculation"]] for c, _ in graded]
    model = LogisticRegression().fit(features, [right for _, right in graded])
    return Weights(*(round(float(weight), 2) for weight in (*model.intercept_, *model.coef_[0])))


def fit_correction_odds(rows: Sequence[Row], weights: Weights) -> float:
    """The factor on their odds with which recalculated samples score, on average, as often as they are right."""
    problems = grade_rows(rows, workers=1, page_bytes=sys.maxsize).problems
    changed = [pair for pair in voters([recalculated_problem(p, Policy()) for p in problems]) if pair[0].corrections]
    logits = logit([weights.score(c.columns["logit"], True) for c, _ in changed])
    share = np.mean([right for _, right in changed])
    return float(np.exp(brentq(lambda shift: expit(logits + shift).mean() - share, -20, 20)))


def auroc(rows: Sequence[Row], key: Callable[[Row], float]) -> NDArray[np.float64]:
    """The AUROC within each problem that has right and wrong solutions."""
    signs = [np.mean([np.sign(key(a) - key(b)) for a, b in product(*both)]) for both in right_and_wrong(rows)]
    return (np.array(signs, dtype=np.float64) + 1) / 2
