"""The tasks for a client's own solutions: score them, or choose among them."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from quorum.errors import EvaluatorFailed, QuorumError, Unavailable
from quorum.models.base_evaluator import BaseEvaluator
from quorum.models.evaluator_calls import score_solutions
from quorum.models.score_checks import LOG, has_failed
from quorum.reranking.candidates import CandidateSet, read_candidates
from quorum.reranking.choose import choose_given
from quorum.reranking.options import SelectorOptions, cannot_score_alone
from quorum.reranking.recalculation import correction_fields
from quorum.samples.rank_scores import LOGIT, RankScore, logit_field
from quorum.server.worker.jobs import Event, JobModels, TaskRefused, finite, refusing
from quorum.solving.options import SolverOptions, selector_options
from quorum.solving.result import cluster_dict


def score(fields: dict[str, Any], models: JobModels) -> Iterator[Event]:
    """Score solutions to several questions, in order. None means that a solution cannot be scored."""
    evaluator = models.evaluator
    if evaluator is None:
        raise TaskRefused("Scoring needs an evaluator, and this server runs without one.")
    if not evaluator.scores_alone and any(len(item["solutions"]) == 1 for item in fields["items"]):
        with refusing():
            raise cannot_score_alone("this request", evaluator)
    scores: list[float | None] = []
    for item in fields["items"]:
        models.job.check()
        scores += _scores(evaluator, item["question"], item["solutions"])
    response = {"scores": scores, "model": evaluator.name, "usage": {"evaluator_tokens": evaluator.num_tokens}}
    if evaluator.only_ranks:
        response[LOGIT] = [score.logit if isinstance(score, RankScore) else None for score in scores]
    yield "done", response


def _scores(evaluator: BaseEvaluator, question: str, solutions: Sequence[str]) -> list[float | None]:
    """A failure must not pass for a solution that is too long, whose reward is 0."""
    try:
        scores = score_solutions(evaluator, question, solutions)
    except EvaluatorFailed, Unavailable:
        raise
    except QuorumError as error:
        LOG.error("%s", error)
        raise EvaluatorFailed("it cannot score at present. The log has the details.") from error
    if any(map(has_failed, scores)):
        LOG.error("%s", evaluator.note or f"{evaluator.name} returned NaN.")
        raise EvaluatorFailed("it gave no number for a solution. The log has the details.")
    return scores


def rerank(fields: dict[str, Any], models: JobModels) -> Iterator[Event]:
    """Choose from the `rows` of a request, with the evaluator if this process has one."""

    def rows(found: Sequence[Mapping[str, Any]]) -> Iterator[Mapping[str, Any]]:
        for row in found:
            models.job.check_wanted()
            yield row

    options = SolverOptions.from_dict(fields)
    with refusing():
        samples = read_candidates(
            fields["question"],
            rows(fields["rows"]),
            policy=options.policy,
            last_number=options.last_number,
            recalculate=bool(options.recalculate),
        )
    yield "done", rerank_response(samples, selector_options(options, models.calibrations), models.evaluator)


def rerank_response(
    samples: CandidateSet, options: SelectorOptions, evaluator: BaseEvaluator | None = None
) -> dict[str, Any]:
    """The response of `/v1/rerank`.

    Raises:
        TaskRefused: the options do not work with these candidates or this evaluator.
    """
    with refusing():
        choice = choose_given(samples, options, evaluator)
    chosen = choice.given
    return {
        "answer": None if chosen is None else chosen.answer,
        "index": None if chosen is None else chosen.sample,
        "confidence": choice.confidence,
        "confidence_kind": choice.confidence_kind,
        "abstained": chosen is None,
        "reason": choice.reason,
        "degraded": choice.failure is not None,
        "notes": list(choice.notes),
        "strategy": choice.strategy,
        "clusters": [cluster_dict(each) for each in choice.clusters],
        "candidates": [
            {"index": c.sample, "answer": c.answer, "score": finite(c.score), **logit_field(c.score)}
            for c in choice.candidates
        ],
        "usage": {"evaluator_tokens": 0 if evaluator is None else evaluator.num_tokens},
        "models": {"evaluator": None if evaluator is None else evaluator.name},
        **({"solution": chosen.generation, **correction_fields(chosen)} if chosen and chosen.corrections else {}),
    }
