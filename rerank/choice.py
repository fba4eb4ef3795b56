"""Choose an answer among the samples of a problem, compute its confidence, and decide whether to give it."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any

from quorum.reranking.scoring import ScoredOnce
from quorum.reranking.selector import CandidateSet, Ranking, Selector
from quorum.reranking.selector import ConfidenceKind as ConfidenceKind
from quorum.reranking.selectors import SelectorOptions
from quorum.reranking.strategies import (
    DEFAULT_K,
    DEFAULT_TOP_N,
    STRATEGIES,
    SUM_DECIMALS,
    VOTE,
    Cluster,
    Order,
    Selection,
    build_clusters,
    choose,
    find_strategy,
    largest_clusters,
)
from quorum.reranking.strategy_selector import StrategySelector, share
from quorum.seeds import random_order
from quorum.types import Candidate

if TYPE_CHECKING:
    from quorum.reranking.grading import GradedProblem


@dataclass(frozen=True, kw_only=True)
class ChoiceOptions(SelectorOptions):
    """How to choose.

    Attributes:
        strategy: a key of STRATEGIES; None for the majority vote.
        k, top_n: see `quorum.reranking.strategies.select`.
        calibrate: maps the share of the chosen cluster (see `share`) to the probability that it is correct; fitted on
            validation problems with the same options. None if there is no calibration.
        min_confidence: give no answer below this calibrated confidence; None always answers.
        scores_answers: whether a score is the probability of the candidate's answer, and so the confidence.
    """

    calibrate: Callable[[float], float] | None = None
    min_confidence: float | None = None
    scores_answers: bool = False


@dataclass(frozen=True, slots=True)
class Calibration:
    """How reliable answers are if they are chosen with certain options.

    Attributes:
        confidence: maps the share of the chosen cluster to the probability that it is correct; None if unknown.
        min_confidence: give no answer below this confidence; None if no maximum risk was requested.
        note: why the confidence is unknown although the evaluator is calibrated.
    """

    confidence: Callable[[float], float] | None = None
    min_confidence: float | None = None
    note: str | None = None


@dataclass(frozen=True, slots=True)
class Choice:
    """The chosen answer, or the reason why there is none.

    Attributes:
        strategy: the requested strategy, or the majority vote if there are no scores.
        selection: None if no candidate has an answer, or for `first` if the first sample has none.
        clusters: largest first.
        confidence, confidence_kind: see `quorum.reranking.solution.Solution`.
        reason: why the answer is not given; None if it is.
        fell_back: whether the majority vote chose because there were no scores.
        parameter, description: of the selector that chose.
        candidates: by sample index, with their scores.
        new_scores: by sample index, those that were computed while choosing.
        risk: the smallest `max_risk` at which the answer is given; None if the confidence is not calibrated.
        caveat, explanation: see `Ranking`.
    """

    strategy: str
    selection: Selection | None
    clusters: tuple[Cluster, ...]
    confidence: float | None
    confidence_kind: ConfidenceKind
    reason: str | None
    fell_back: bool
    parameter: int | None = None
    description: str = ""
    candidates: tuple[Candidate, ...] = ()
    new_scores: Mapping[int, float | None] = field(default_factory=dict)
    risk: float | None = None
    caveat: str | None = None
    explanation: str | None = None

    @property
    def notes(self) -> tuple[str, ...]:
        """Sentences to show with the answer."""
        return tuple(note for note in (self.explanation, self.caveat) if note)


def choose_answer(
    selector: Selector, samples: CandidateSet, *, scorer: ScoredOnce | None = None, max_risk: float | None = None
) -> Choice:
    """Choose among the candidates of one problem.

    Falls back to the majority vote if the selector needs scores and none of the candidates it considers has one.

    Args:
        selector: from `make_selector`.
        samples: at least one. Those without an answer lower the confidence and are never chosen.
        scorer: scores the candidates that the selector asks for; None if they come with their scores.
        max_risk: withhold the answer unless its calibrated risk is at most this.
    """
    scores = {} if scorer is None else scorer.score_for(selector, samples)
    samples = samples.with_scores(scores)
    ranking = selector.rank(samples)
    fell_back = not ranking.answers and selector.needs.scores and bool(samples.clusters)
    if fell_back:
        selector = StrategySelector(STRATEGIES[VOTE])
        ranking = selector.rank(samples)
    if ranking.scores is not None:
        scores = {c.sample: score for c, score in zip(samples.candidates, ranking.scores, strict=True)}
        samples = samples.with_scores(scores)
    confidences = {answer.label: answer.confidence for answer in ranking.answers}
    clusters = [replace(cluster, confidence=confidences.get(label)) for label, cluster in enumerate(samples.clusters)]
    risk = _risk(ranking)
    return Choice(
        strategy=selector.name,
        selection=_selection(ranking, clusters),
        clusters=tuple(largest_clusters(clusters, order=samples.order)),
        confidence=ranking.answers[0].confidence if ranking.answers else None,
        confidence_kind=ranking.confidence_kind,
        reason=_why_withheld(ranking, risk, max_risk, has_answers=bool(clusters), fell_back=fell_back),
        fell_back=fell_back,
        parameter=selector.parameter,
        description=selector.description,
        candidates=samples.candidates,
        new_scores=scores,
        risk=risk,
        caveat=ranking.caveat,
        explanation=ranking.explanation,
    )


def _selection(ranking: Ranking, clusters: Sequence[Cluster]) -> Selection | None:
    if not ranking.answers:
        return None
    cluster = clusters[ranking.answers[0].label]
    shown = next((c for c in cluster.candidates if c.sample == ranking.sample), None)
    return Selection(shown or cluster.best, cluster, ranking.is_tied)


def _risk(ranking: Ranking) -> float | None:
    if not ranking.answers or ranking.confidence_kind != "calibrated":
        return None
    return round(1 - ranking.answers[0].confidence, SUM_DECIMALS) if ranking.risk is None else ranking.risk


def _why_withheld(
    ranking: Ranking, risk: float | None, max_risk: float | None, *, has_answers: bool, fell_back: bool
) -> str | None:
    if not ranking.answers:
        return "the first sample has no answer" if has_answers else "no sample has an answer"
    if max_risk is None or (risk is not None and risk <= max_risk):
        return None
    if risk is None:
        why = "the evaluator returned no scores" if fell_back else "the confidence is not calibrated for these samples"
        return f"{why}, so the risk is unknown"
    return f"the confidence {ranking.answers[0].confidence:.3f} is too low for the accepted risk of {max_risk:g}"


def make_choice(
    candidates: Sequence[Candidate], labels: Sequence[int | None], options: ChoiceOptions, *, order: Order
) -> Choice:
    """Choose among the candidates of one problem.

    Falls back to the majority vote if the strategy needs scores and none of the candidates it considers has one.

    Args:
        candidates: at least one, in any order. Those without an answer lower the confidence and are never chosen.
        labels: a cluster number per candidate; None for no answer.
        options: how to choose.
        order: breaks ties.
    """
    clusters = build_clusters(candidates, labels)
    strategy, first_sample = options.strategy or VOTE, min(candidate.sample for candidate in candidates)
    by_scores = find_strategy(strategy).needs_scores
    selection = choose(strategy, clusters, first_sample=first_sample, order=order, k=options.k, top_n=options.top_n)
    fell_back = selection is None and by_scores and bool(clusters)
    if fell_back:
        strategy, by_scores = VOTE, False
        selection = choose(VOTE, clusters, first_sample=first_sample, order=order)
    kind: ConfidenceKind = "score share" if by_scores else "vote share"
    confidence = None if selection is None else share(selection.cluster, len(candidates), by_scores=by_scores)
    if options.calibrate is not None and not fell_back:
        kind = "calibrated"
        confidence = None if confidence is None else options.calibrate(confidence)
    if options.scores_answers and selection is not None and selection.candidate.score is not None:
        kind, confidence = "calibrated", selection.candidate.score
    return Choice(
        strategy=strategy,
        selection=selection,
        clusters=tuple(largest_clusters(clusters, order=order)),
        confidence=confidence,
        confidence_kind=kind,
        reason=_reason(confidence, kind, has_answers=bool(clusters), min_confidence=options.min_confidence),
        fell_back=fell_back,
    )


def order_without_id(candidates: Sequence[Candidate]) -> Order:
    """A random order for samples of a problem that has no id, keyed by their answers."""
    return random_order(0, repr([candidate.answer for candidate in candidates]))


def _reason(
    confidence: float | None, kind: ConfidenceKind, *, has_answers: bool, min_confidence: float | None
) -> str | None:
    if confidence is None:
        return "the first sample has no answer" if has_answers else "no sample has an answer"
    if min_confidence is None:
        return None
    if kind != "calibrated":
        return "the evaluator returned no scores, so the risk is unknown"
    if confidence < min_confidence:
        return f"the confidence {confidence:.3f} is below {min_confidence:.3f}, the minimum for the accepted risk"
    return None


def strategy_names(problems: "Sequence[GradedProblem]") -> list[str]:
    """The strategies that can be used: without any score, only those that need none."""
    are_scored = any(problem.has_scores for problem in problems)
    return [name for name, strategy in STRATEGIES.items() if are_scored or not strategy.needs_scores]


def select_all(
    problem: "GradedProblem", *, names: Sequence[str], k: int, top_n: int, seed: int
) -> dict[str, Selection | None]:
    """The selection of each strategy from all samples of a problem."""
    return {name: select_cluster(problem, name, k=k, top_n=top_n, seed=seed) for name in names}


def select_cluster(
    problem: "GradedProblem",
    strategy: str,
    *,
    k: int = DEFAULT_K,
    top_n: int = DEFAULT_TOP_N,
    seed: int,
) -> Selection | None:
    """The selection of one strategy from all samples of a problem, with ties broken by its id and the seed."""
    first_sample, order = problem.candidates[0].sample, random_order(seed, problem.problem.id)
    return choose(strategy, problem.clusters, first_sample=first_sample, order=order, k=k, top_n=top_n)


def is_correct(problem: "GradedProblem", cluster: Cluster) -> bool | None:
    """Whether a cluster has the correct answer; None if the problem has no expected answer."""
    if not problem.is_graded:
        return None
    return problem.is_correct(problem.label_of[cluster.first_sample])


def cluster_fields(problem: "GradedProblem", cluster: Cluster) -> dict[str, Any]:
    """A cluster as JSON: answer, count, score_sum, score_max, correct."""
    return {**cluster.as_dict(), "correct": is_correct(problem, cluster)}


def selection_fields(problem: "GradedProblem", selection: Selection | None) -> dict[str, Any]:
    """A selection as JSON: answer, sample, score, correct. All are null if nothing could be selected."""
    if selection is None:
        unselected = False if problem.is_graded else None
        return {"answer": None, "sample": None, "score": None, "correct": unselected}
    return {
        "answer": selection.candidate.answer,
        "sample": selection.candidate.sample,
        "score": selection.candidate.score,
        "correct": is_correct(problem, selection.cluster),
    }
