"""From recorded logits to scores, their weights, and how well they rank."""

from collections.abc import Callable, Sequence
from itertools import product

import numpy as np
from numpy.typing import NDArray
from sklearn.linear_model import LogisticRegression

from lab.studies.local_verifier.record import right_and_wrong
from quorum.arithmetic.consequences import harmful_calculations
from quorum.evaluator.local import Weights
from quorum.reranking.grading.grade import GradedProblem, grade_rows
from quorum.samples import Row
from quorum.types import Candidate


def logit_of(row: Row) -> float:
    return row.number("logit") or 0.0


def scored(rows: Sequence[Row], weights: Weights) -> Sequence[GradedProblem]:
    def with_score(row: Row) -> Row:
        is_false = bool(harmful_calculations(row.generation, row.problem))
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


def auroc(rows: Sequence[Row], key: Callable[[Row], float]) -> NDArray[np.float64]:
    """The AUROC within each problem that has right and wrong solutions."""
    signs = [np.mean([np.sign(key(a) - key(b)) for a, b in product(*both)]) for both in right_and_wrong(rows)]
    return (np.array(signs, dtype=np.float64) + 1) / 2
