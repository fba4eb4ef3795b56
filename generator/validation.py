"""Measure the accuracy of a generator in training on held-out problems."""

from collections.abc import Sequence

from quorum.generator.batch import SamplingPlan, sample_rows
from quorum.models.model_folder import ModelCard
from quorum.models.transformers_engine import TransformersEngine
from quorum.problems import ProblemRow
from quorum.samples import Row
from quorum.training.merged_copy import merged_if_faster
from quorum.training.session import Session
from quorum.training.validation import live_model


def pass_rate(session: Session, card: ModelCard, problems: Sequence[ProblemRow], plan: SamplingPlan) -> float:
    """Pass@N: the share of problems that at least one of N samples solves. Every process samples some of them."""

    def are_solved(own: Sequence[ProblemRow]) -> list[bool]:
        with live_model(session, card=card) as loaded, merged_if_faster(session):
            rows: list[Row] = sample_rows(TransformersEngine(loaded), own, plan) if own else []
        solved = {row.id for row in rows if row.symbolic_correct}
        return [problem.id in solved for problem in own]

    return float(sum(session.process.map(are_solved, problems)) / len(problems))
