"""The vote over several models, beside as many samples of the best one."""

import random

import pytest

from quorum.reranking.grading.grade import Graded, grade_rows
from quorum.reranking.report.findings import findings
from quorum.reranking.report.joint_vote import JointVote, joint_vote
from quorum.reranking.report.models import model_accuracies
from quorum.samples.rows import Row
from tests.unit.rerank.report.test_report import report_on


def graded(shares: dict[str, float], *, num_samples: int, num_problems: int = 60, same_error: bool = False) -> Graded:
    """Samples of models that are right on these shares of their samples. `1` is right."""
    draw = random.Random(0)
    rows = []
    for number in range(num_problems):
        samples = [model for model in shares for _ in range(num_samples)]
        for sample, model in enumerate(samples):
            wrong = "2" if same_error else f"{2 + draw.randrange(1000)}"
            answer = "1" if draw.random() < shares[model] else wrong
            rows.append(
                Row(id=f"p{number}", sample=sample, problem=f"{number}?", expected_answer="1", predicted_answer=answer,
                    generation="text", model=model)
            )  # fmt: skip
    return grade_rows(rows, workers=1)


def joint(found: Graded) -> JointVote | None:
    return joint_vote(found.problems, model_accuracies(found.problems))


@pytest.mark.slow
def test_the_best_model_alone_beats_a_mixture_with_bad_ones() -> None:
    found = graded({"good": 0.8, "bad": 0.1, "worse": 0.1}, num_samples=5, same_error=True)
    compared = joint(found)
    assert compared is not None
    assert (compared.best, compared.n, compared.num_problems, compared.verdict) == ("good", 5, 60, "worse")
    assert compared.joint_accuracy < compared.weighted_accuracy < compared.best_accuracy
    assert compared.difference == pytest.approx(compared.joint_accuracy - compared.best_accuracy)
    told = " ".join(findings(report_on(found)))
    assert 'samples of "good" alone are the better buy.** With 5 samples per problem, the vote over all models' in told


def test_models_that_fail_on_different_problems_are_worth_more_together() -> None:
    rows = [
        Row(id=f"p{i}", sample=j, problem=f"{i}?", expected_answer="1", generation="text", model="xyz"[j % 3],
            predicted_answer=str(1 if (i + j) % 3 else 100 + j))
        for i in range(60)
        for j in range(12)
    ]  # fmt: skip
    compared = joint(grade_rows(rows, workers=1))
    assert compared is not None
    assert (compared.n, compared.verdict) == (4, "better")
    assert compared.joint_accuracy > 0.9


def test_one_model_or_one_sample_of_each_cannot_be_compared() -> None:
    assert joint(graded({"only": 0.5}, num_samples=4)) is None
    assert joint(graded({"a": 0.5, "b": 0.5}, num_samples=1)) is None
