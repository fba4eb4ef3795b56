"""Rerankers as metrics of a report: the one that scored the samples, or a new one that is cross-validated on them."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from quorum.errors import InputError
from quorum.reranking.batch.confidences import StoredConfidences
from quorum.reranking.choose import choose_answer
from quorum.reranking.display.names import CROSS_VALIDATED, RERANKER
from quorum.reranking.display.numbers import counted
from quorum.reranking.estimators.estimates import Estimate
from quorum.reranking.graded import graded_set, is_correct
from quorum.reranking.grading.grade import GradedProblem
from quorum.reranking.learned.cross_validation import CrossValidation, cross_validate
from quorum.reranking.options import SelectorOptions
from quorum.reranking.strategies import VOTE

CHANGED = (
    "The reranker that scored these samples is left out, because samples or answers have changed since. Score them "
    "again, and use the default grading options."
)


@dataclass(frozen=True, slots=True)
class MeasuredReranker:
    """What a report knows about rerankers.

    Attributes:
        validation: of a new reranker; None if there is none.
        estimates: its accuracy at each number of samples.
        note: why it is left out, or measured on some of the problems only.
    """

    validation: CrossValidation | None = None
    estimates: tuple[Estimate, ...] = ()
    note: str | None = None


def scoring_reranker(
    problems: Sequence[GradedProblem], confidences: Mapping[str, StoredConfidences], *, is_regraded: bool, seed: int
) -> MeasuredReranker:
    """The accuracy of the reranker that scored the rows, if one did: the choices of `quorum rerank`, ties included.

    Args:
        confidences: by problem id.
        is_regraded: whether other options than those of `quorum score` may have split a cluster. Its parts then tie.
    """
    n = max(len(problem.candidates) for problem in problems)
    if n == 1 or not any(name == RERANKER for stored in confidences.values() for name, *_ in stored.heads):
        return MeasuredReranker()
    outcomes = []
    for problem in problems:
        if not problem.clusters:
            outcomes.append(False)
            continue
        samples, stored = graded_set(problem, seed=seed), confidences.get(problem.problem.id)
        evaluator = (
            None if stored is None or stored.is_stale(samples) else stored.evaluator_for(samples, SelectorOptions())
        )
        if evaluator is None or evaluator.selector.name != RERANKER:
            return MeasuredReranker(note=CHANGED)
        choice = choose_answer(evaluator.selector, samples)
        if is_regraded and choice.is_tied:
            return MeasuredReranker(note=CHANGED)
        outcomes.append(bool(is_correct(problem, choice.winner)))
    return MeasuredReranker(estimates=(Estimate(RERANKER, n, None, np.array(outcomes, dtype=float), "exact", 0.0),))


def measure_reranker(
    problems: Sequence[GradedProblem], estimates: Sequence[Estimate], *, seed: int
) -> MeasuredReranker:
    """Cross-validate a reranker at every number of samples at which the vote is estimated."""
    votes = [e for e in estimates if e.name == VOTE]
    try:
        if max(vote.n for vote in votes) == 1:
            if 2 * sum(len(problem.candidates) > 1 for problem in problems) > len(problems):
                raise InputError("some problems have only one sample. Leave them out with --min-samples 2.")
            raise InputError("with one sample per problem, there is nothing to choose from.")
        validation = cross_validate(problems, sizes=[vote.n for vote in votes], seed=seed)
    except InputError as error:
        return MeasuredReranker(note=f"The learned reranker is left out: {error}")
    measured = {problem.problem.id for problem in validation.problems}
    is_measured_P = np.array([problem.problem.id in measured for problem in problems])
    found = []
    for vote in votes:
        values_P, vote_P = np.full(len(problems), np.nan), vote.values[is_measured_P]
        values_P[is_measured_P] = validation.accuracy(vote.n, vote_P)
        offset = 0.0 if is_measured_P.all() else vote.mean - float(vote_P.mean())
        found.append(
            Estimate(CROSS_VALIDATED, vote.n, None, values_P, "cross-validation", validation.error(vote.n), offset)
        )
    note = (
        f"To save time, the learned reranker is trained and measured on {len(measured):,} of "
        f"{counted(len(problems), 'problem')}, picked at random. `quorum train reranker` uses more."
    )
    return MeasuredReranker(validation, tuple(found), None if is_measured_P.all() else note)
