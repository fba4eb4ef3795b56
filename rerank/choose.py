"""Choose an answer among the samples of a problem, compute its confidence, and decide whether to give it."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

from quorum.errors import InputError
from quorum.models.base_evaluator import BaseEvaluator
from quorum.reranking.candidates import CandidateSet
from quorum.reranking.clusters import SUM_DECIMALS, Cluster, is_scored, largest_clusters
from quorum.reranking.options import SelectorOptions, make_selector
from quorum.reranking.recalculation import correction_note
from quorum.reranking.rereading import unread_note, with_estimates
from quorum.reranking.scoring import CachedScorer
from quorum.reranking.scoring_rules import ALL, PartialScores
from quorum.reranking.selector import ConfidenceKind, Ranking, Selector
from quorum.reranking.strategies import STRATEGIES, VOTE
from quorum.reranking.strategy_selector import StrategySelector
from quorum.types import Candidate

RECALCULATED = "The confidence is not calibrated, because samples were recalculated."
SCORED_ALL = "The scoring rule saved no calls, because in a softmax any solution can outweigh all others."
LATER_ROUND = "The confidence is not calibrated, because the samples of a later round are not independent."


@dataclass(frozen=True, slots=True)
class Choice:
    """The chosen answer, or the reason why there is none.

    Attributes:
        strategy: the requested strategy, or the majority vote if there are no scores.
        winner: the solution that ranks first, also if it is withheld. None if no candidate has an answer, or for
            `first` if the first sample has none.
        clusters: largest first.
        confidence, confidence_kind: see `quorum.SolvedProblem`.
        reason: why the answer is not given; None if it is.
        fell_back: whether the majority vote chose because there were no scores.
        parameter, description: of the selector that chose.
        candidates: by sample index, with their scores.
        new_scores: by sample index, those that were computed while choosing.
        risk: the smallest `max_risk` at which the answer is given; None if the confidence is not calibrated.
        is_tied, caveat, explanation: see `Ranking`.
        fallback: with `needs_reply`, the candidate to show although there is no winner.
        asked: what a scoring rule other than `all` asked for.
        failure: a sentence on scores that are missing, if any are.
    """

    strategy: str
    winner: Candidate | None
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
    is_tied: bool = False
    fallback: Candidate | None = None
    asked: PartialScores | None = None
    failure: str | None = None

    @property
    def given(self) -> Candidate | None:
        """The winner, unless it is withheld."""
        return None if self.reason else self.winner

    @property
    def notes(self) -> tuple[str, ...]:
        """Sentences to show with the answer."""
        corrected = correction_note(self.candidates, self.given)
        return tuple(note for note in (self.failure, corrected, self.explanation, self.caveat) if note)


def choose_answer(
    selector: Selector,
    samples: CandidateSet,
    *,
    scorer: CachedScorer | None = None,
    max_risk: float | None = None,
    caveat: str | None = None,
    needs_reply: bool = False,
    needs_solution: bool = False,
) -> Choice:
    """Choose among the candidates of one problem.

    Falls back to the majority vote if the selector needs scores and none of the candidates it considers has one.

    Args:
        selector: from `make_selector`.
        samples: at least one. Those without an answer lower the confidence and are never chosen.
        scorer: scores the candidates that the selector asks for; None if they come with their scores.
        max_risk: withhold the answer unless its calibrated risk is at most this.
        caveat: why the selector's calibration does not hold for the file of this problem.
        needs_reply: without a winner, name a `fallback`: the best-scored whole text. With `max_risk` there is none.
        needs_solution: if no sample has an answer, that text wins, without a confidence. For methods with rounds.
    """
    samples, scores, ranking, asked = _scored_and_ranked(selector, samples, scorer)
    fell_back = not ranking.answers and selector.needs.scores and bool(samples.clusters)
    if fell_back:
        selector = StrategySelector(STRATEGIES[VOTE])
        ranking = selector.rank(samples)
    caveat = RECALCULATED if any(candidate.corrections for candidate in samples.candidates) else caveat
    caveat = LATER_ROUND if samples.candidates[0].round else caveat
    if caveat is not None and ranking.confidence_kind == "calibrated":
        ranking = replace(ranking, confidence_kind="uncalibrated", caveat=caveat)
    if ranking.scores is not None:
        scores = {c.sample: score for c, score in zip(samples.candidates, ranking.scores, strict=True)}
        samples = samples.with_scores(scores)
    fallback = None
    if (needs_reply or needs_solution) and not ranking.answers and max_risk is None:
        replies = _possible_replies(samples)
        if scorer is not None and len(replies) > 1:
            scores = {**scores, **scorer.score(replies)}
            samples = samples.with_scores(scores)
        fallback = max(_possible_replies(samples), key=lambda c: c.score or 0.0)
    confidences = {answer.label: answer.confidence for answer in ranking.answers}
    clusters = [replace(cluster, confidence=confidences.get(label)) for label, cluster in enumerate(samples.clusters)]
    risk = _risk(ranking)
    choice = Choice(
        strategy=selector.name,
        winner=_winner(ranking, clusters),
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
        is_tied=ranking.is_tied,
        fallback=fallback,
        asked=asked,
        failure=None if scorer is None else _failure(scorer, fell_back=fell_back),
    )
    if needs_solution and not clusters and fallback and fallback.generation.strip() and not fallback.is_cut_off:
        which = "one of the solutions, unchecked" if fallback.score is None else "the best-scored solution"
        return replace(choice, winner=fallback, reason=None, explanation=f"There is no final answer. This is {which}.")
    return choice


def _failure(scorer: CachedScorer, *, fell_back: bool) -> str | None:
    if scorer.error is not None or fell_back:
        why = scorer.error or "it could not score any solution."
        return f"The evaluator returned no scores, so the majority vote chose the answer: {why}"
    return "The evaluator failed on some solutions, so their scores are missing." if scorer.num_failed else None


def _scored_and_ranked(
    selector: Selector, samples: CandidateSet, scorer: CachedScorer | None
) -> tuple[CandidateSet, dict[int, float | None], Ranking, PartialScores | None]:
    """The candidates with their scores, the new scores, the ranking, and what a scoring rule asked for."""
    scorer = scorer or CachedScorer(None, samples.problem)
    if isinstance(selector, StrategySelector) and _may_skip_corrected(selector, samples, scorer):
        return _ranked_by_deciding_scores(selector, samples, scorer)
    if not (isinstance(selector, StrategySelector) and selector.scores_last and selector.needs.scores):
        scores = scorer.score_for(selector, samples)
        samples = samples.with_scores(scores)
        return samples, scores, selector.rank(samples), None
    if len(samples.clusters) > 1 and scorer.only_ranks(samples):
        samples, scores, ranking, _ = _scored_and_ranked(replace(selector, scoring=ALL), samples, scorer)
        return samples, scores, replace(ranking, caveat=SCORED_ALL), None
    asked = scorer.score_by_rule(selector.scoring, selector.strategy, samples, k=selector.k)
    samples = samples.with_scores({c.sample: asked.scores.get(c.sample) for c in samples.candidates})
    if scorer.error is not None or (asked.num_calls and not any(map(is_scored, samples.candidates))):
        samples = samples.with_scores(dict.fromkeys(asked.scores))
        return samples, {}, selector.rank(samples), asked  # ranks nothing, instead of ranking by the prior
    return samples, dict(asked.scores), selector.rank_estimated(samples, asked), asked


def _may_skip_corrected(selector: StrategySelector, samples: CandidateSet, scorer: CachedScorer) -> bool:
    if selector.scores_last or not scorer.skips_corrected(selector.strategy):
        return False
    all_take_part = selector.strategy.among == "all" or len(samples.clusters) <= selector.k
    return all_take_part and any(candidate.corrections for candidate in samples.candidates)


def _ranked_by_deciding_scores(
    selector: StrategySelector, samples: CandidateSet, scorer: CachedScorer
) -> tuple[CandidateSet, dict[int, float | None], Ranking, None]:
    groups = [cluster.candidates for cluster in samples.clusters]
    scores = scorer.score_deciding(groups)
    if scorer.error is not None:
        return samples, {}, selector.rank(samples), None
    samples = samples.with_scores(scores)
    asked = with_estimates(groups, scores)
    ranking = selector.rank_estimated(samples, asked)
    return samples, scores, replace(ranking, explanation=unread_note(asked)), None


def choose_given(samples: CandidateSet, options: SelectorOptions, evaluator: BaseEvaluator | None) -> Choice:
    """Choose among the solutions that a caller brings: with an evaluator, or else by the scores that they have.

    Raises:
        InputError: see `make_selector`; or a reranker cannot read these solutions.
    """
    selector = make_selector(
        options if evaluator is not None else replace(options, calibrations=None),
        evaluator,
        has_scores=any(map(is_scored, samples.candidates)),
        num_samples=len(samples.candidates),
        models={candidate.model for candidate in samples.candidates if candidate.model is not None},
    )
    if (selector.needs.texts or (selector.needs.scores and evaluator is not None)) and not samples.problem:
        raise InputError("the evaluator compares the solutions with the question. Pass it as `problem`.")
    scorer = CachedScorer(evaluator, samples.problem)
    choice = choose_answer(selector, samples, scorer=scorer, max_risk=options.max_risk)
    if isinstance(scorer.error, InputError) and not (evaluator is not None and evaluator.runs_model):
        raise scorer.error
    return choice


def _possible_replies(samples: CandidateSet) -> Sequence[Candidate]:
    """The whole texts, or else those that were cut off. If some have an answer, only `first` passed them over."""
    texts = [] if samples.clusters else [c for c in samples.candidates if c.generation.strip()]
    whole = [c for c in texts if not c.is_cut_off]  # a literal one among them is broken, or has lost its vote
    return [c for c in whole if not c.is_literal] or whole or texts or samples.candidates[:1]


def chosen_solution(selector: Selector, samples: CandidateSet) -> Candidate | None:
    """Only the winner of `choose_answer`, which is faster, for candidates that come with their scores."""
    return _winner(selector.rank(samples), samples.clusters) or choose_answer(selector, samples).winner


def _winner(ranking: Ranking, clusters: Sequence[Cluster]) -> Candidate | None:
    if not ranking.answers:
        return None
    cluster = clusters[ranking.answers[0].label]
    return next((c for c in cluster.representatives if c.sample == ranking.sample), None) or cluster.best


def _risk(ranking: Ranking) -> float | None:
    if not ranking.answers or ranking.confidence_kind != "calibrated" or not ranking.knows_risk:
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
