"""Choose an answer for each problem in some rows of samples, as a line of JSON."""

import json
import sys
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, fields, replace
from typing import Any

from quorum.answers.policy import Policy
from quorum.errors import EvaluatorFailed, InputError
from quorum.models.base_evaluator import BaseEvaluator
from quorum.programs.solutions import with_values
from quorum.reranking.batch.confidences import STALE, StoredConfidences, file_caveat, track_confidences
from quorum.reranking.batch.paid_calls import PaidCalls
from quorum.reranking.candidates import without_guesses
from quorum.reranking.choose import Choice, choose_answer
from quorum.reranking.clusters import check_score_kinds
from quorum.reranking.display.names import chosen_by
from quorum.reranking.graded import cluster_fields, graded_set, recalculated_problem, winner_fields
from quorum.reranking.grading.grade import Graded, GradedProblem, grade_rows
from quorum.reranking.learned.reranker import Reranker
from quorum.reranking.learned.risk import MIN_PROBLEMS_FOR_RISK
from quorum.reranking.options import SelectorOptions, make_selector
from quorum.reranking.recalculation import correction_fields
from quorum.reranking.scoring import CachedScorer
from quorum.reranking.scoring_rules import ALL
from quorum.reranking.strategies import RERANKER
from quorum.reranking.strategy_selector import SOFTMAX
from quorum.samples import ReadCounts
from quorum.samples.rows import Row


@dataclass(frozen=True, kw_only=True)
class RerankOptions(SelectorOptions):
    """How answers are extracted, compared and chosen; see also `SelectorOptions`.

    Attributes:
        seed: breaks ties, together with the question.
        policy, last_number, re_extract: see `grade_rows`.
        recalculate: see `recalculated`.
        reranker: chooses instead of the scores in the rows.
        evaluator: any other evaluator that does so.
        uses_confidences: whether the confidences that `quorum score` put into the rows count. They do not if the
            scores were replaced.
        caveat: see `file_caveat`; set by `validate_options`.
    """

    seed: int = 0
    policy: Policy = Policy()
    last_number: bool = True
    re_extract: bool = False
    reranker: Reranker | None = None
    uses_confidences: bool = True
    caveat: str | None = None
    evaluator: BaseEvaluator | None = None
    recalculate: bool = False

    @property
    def scorer(self) -> BaseEvaluator | None:
        """What replaces the scores in the rows."""
        return self.reranker or self.evaluator


@dataclass(frozen=True, slots=True)
class RerankSummary:
    """Facts about the rows that were reranked.

    Attributes:
        counts: rows read and skipped.
        num_problems: number of problems.
        num_greedy: problems with one greedy sample among several. Greedy samples vote unless every problem has one.
        has_scores: whether a sample with an answer has a score.
        num_nan: scores that are not a number.
        num_tied: problems in which a random order decided between answers that ranked equally.
        num_abstained: problems without an answer to choose.
        num_graded: problems with an expected answer.
        num_correct: those of them whose chosen answer is correct.
        num_chosen: chosen answers by what chose them; see `chosen_by`.
        num_withheld: answers that were not given because of their risk.
        num_calibrated: answers with a known risk, given or not.
        caveats: problems by the reason why their confidence is not calibrated.
        num_calls, num_saved: calls of the evaluator that a scoring rule made, and those that `all` would have added.
        num_scored, num_unscored: problems that the evaluator gave a score for, and those that it failed on.
        failure: what went wrong with the first of those.
        num_recalculated: samples that voted with a corrected answer.
        num_softmax: problems whose scores only rank, and were weighed by their softmax.
    """

    counts: ReadCounts = field(default_factory=ReadCounts)
    num_problems: int = 0
    num_greedy: int = 0
    has_scores: bool = False
    num_nan: int = 0
    num_tied: int = 0
    num_abstained: int = 0
    num_graded: int = 0
    num_correct: int = 0
    num_chosen: Mapping[str, int] = field(default_factory=dict)
    num_withheld: int = 0
    num_calibrated: int = 0
    caveats: Mapping[str, int] = field(default_factory=dict)
    num_calls: int = 0
    num_saved: int = 0
    num_scored: int = 0
    num_unscored: int = 0
    failure: str = ""
    num_recalculated: int = 0
    num_softmax: int = 0


def total(summaries: Sequence[RerankSummary], counts: ReadCounts) -> RerankSummary:
    """The summary of all parts together."""
    sums: dict[str, Any] = {"counts": counts, "has_scores": any(summary.has_scores for summary in summaries)}
    sums["failure"] = next((summary.failure for summary in summaries if summary.failure), "")
    for name in (item.name for item in fields(RerankSummary) if item.name not in sums):
        values = [getattr(summary, name) for summary in summaries]
        sums[name] = dict(sum(map(Counter, values), Counter())) if name in ("num_chosen", "caveats") else sum(values)
    return RerankSummary(**sums)


def select_answers(
    rows: Iterable[Row], options: RerankOptions, *, workers: int | None, paid: PaidCalls | None = None
) -> tuple[RerankSummary, list[str]]:
    """Select an answer for each problem.

    Returns:
        A summary without `counts`, and a line of JSON per problem, in the order of their first rows.
    """
    stored: dict[str, StoredConfidences] = {}
    are_used = options.uses_confidences and options.scorer is None and options.scoring in (None, ALL)
    are_used = are_used and not options.recalculate
    rows = list(track_confidences(rows, stored) if are_used else rows)
    graded = _graded(rows, options, workers)
    if stored and (options.policy, options.last_number, options.re_extract) != (Policy(), True, False):
        _mark_regraded(stored, graded, as_scored=_graded(rows, RerankOptions(), workers))
    all_greedy = any(greedy is not None for greedy in graded.greedy)
    places = {problem_id: place for place, problem_id in enumerate(dict.fromkeys(row.id for row in rows))}
    problems = sorted(graded.problems, key=lambda problem: places[problem.problem.id])
    if options.recalculate:
        problems = [recalculated_problem(problem, options.policy) for problem in problems]
    choices, failures = list[Choice](), list[str]()
    for problem in problems:
        evaluator = options.scorer
        if evaluator is not None:
            evaluator = evaluator.for_request() if paid is None else paid.keeping(evaluator)
        scorer = None if evaluator is None else CachedScorer(evaluator, problem.problem.text)
        choices.append(_choose(problem, stored.get(problem.problem.id), options, scorer))
        if scorer is not None and choices[-1].failure:
            failures.append(str(scorer.error or scorer.note or ""))
            if paid is not None and not (scorer.error or scorer.num_failed):  # no reply had a verdict
                paid.forget_problem()
    selected = [_record(problem, choice, options) for problem, choice in zip(problems, choices, strict=True)]
    given = [choice for choice in choices if choice.reason is None]
    summary = RerankSummary(
        num_problems=len(problems),
        num_greedy=len(problems) if all_greedy else graded.num_greedy_kept,
        has_scores=graded.has_scores,
        num_nan=graded.num_nan_scores,
        num_tied=sum(record["tied"] for record in selected),
        num_abstained=sum(choice.winner is None for choice in choices),
        num_graded=sum(record["correct"] is not None for record in selected),
        num_correct=sum(record["correct"] is True for record in selected),
        num_chosen=dict(Counter(chosen_by(choice.strategy, choice.description) for choice in given)),
        num_withheld=sum(choice.winner is not None for choice in choices) - len(given),
        num_calibrated=sum(choice.risk is not None for choice in choices),
        caveats=dict(Counter(choice.caveat for choice in choices if choice.caveat and choice.winner)),
        num_calls=sum(choice.asked.num_calls for choice in choices if choice.asked),
        num_saved=sum(choice.asked.num_left for choice in choices if choice.asked),
        num_scored=sum(any(score is not None for score in choice.new_scores.values()) for choice in choices),
        num_unscored=len(failures),
        num_recalculated=sum(bool(c.corrections) for choice in choices for c in choice.candidates),
        num_softmax=sum(choice.explanation == SOFTMAX for choice in choices),
        failure=next(iter(failures), ""),
    )
    lines = (json.dumps(record, ensure_ascii=False, allow_nan=False) for record in selected)
    return summary, [line.encode("utf-8", "replace").decode() for line in lines]  # lone surrogates are no UTF-8


def validate_options(options: RerankOptions, first_rows: Iterable[Row]) -> RerankOptions:
    """The options for a file that starts with these rows.

    Raises:
        InputError: they do not work together, or the risk of answers to such problems is unknown.
    """
    asked = options
    if options.scorer is None and options.scoring in (None, ALL):  # the rows may know the risk, and a reranker's choice
        asked = replace(options, max_risk=None, strategy=None if options.strategy == RERANKER else options.strategy)
    caveat = file_caveat(make_selector(asked, options.scorer, has_scores=True), first_rows)
    if caveat is not None and options.max_risk is not None:
        raise InputError(f"--max-risk needs a calibrated confidence. {caveat}")
    return replace(options, caveat=caveat)


def check_outcome(options: RerankOptions, summary: RerankSummary) -> None:
    """Refuse a strategy that needs scores if no sample has one, and a risk that is unknown for most answers."""
    if options.scorer is None and not summary.has_scores:
        selector = make_selector(replace(options, max_risk=None), has_scores=options.strategy is not None)
        if selector.needs.scores:
            lack = "all scores are NaN" if summary.num_nan else "no sample with an answer has one"
            raise InputError(
                f"strategy {selector.name} needs scores (`reward_model_score`), but {lack}. Run `quorum score` first, "
                "name their column with --score, or use --strategy maj1."
            )
    if options.max_risk is not None and 2 * summary.num_calibrated < summary.num_problems - summary.num_abstained:
        unknown = (
            f"These samples have none that bounds the risk. Use a reranker that learned from {MIN_PROBLEMS_FOR_RISK} "
            "problems or more (`quorum train reranker`), or score them with an evaluator from `quorum calibrate`."
        )
        why = max(summary.caveats, key=summary.caveats.__getitem__, default=unknown)
        raise InputError(f"--max-risk needs a calibrated confidence. {why}")


def _graded(rows: Iterable[Row], options: RerankOptions, workers: int | None) -> Graded:
    return grade_rows(
        rows,
        policy=options.policy,
        workers=workers,
        last_number=options.last_number,
        re_extract=options.re_extract,
        need_expected=False,
        page_bytes=sys.maxsize,  # the selected solutions are written, too
        join_copies=False,  # they may be in different buckets
    )


def _mark_regraded(stored: Mapping[str, StoredConfidences], graded: Graded, *, as_scored: Graded) -> None:
    """`quorum score` grades with the default options. Its confidences do not hold where others change the clusters."""
    for problem, before in zip(graded.problems, as_scored.problems, strict=True):
        if (confidences := stored.get(problem.problem.id)) is not None:
            confidences.is_regraded = problem.label_of != before.label_of


def _choose(
    problem: GradedProblem, stored: StoredConfidences | None, options: RerankOptions, scorer: CachedScorer | None
) -> Choice:
    """A problem that lacks scores or a calibration does not stop the others; `check_outcome` judges all together."""
    samples = graded_set(problem, seed=options.seed)
    has_rounds = any(candidate.round for candidate in problem.candidates)
    samples = without_guesses(samples) if has_rounds else samples
    if options.evaluator is not None:
        samples = samples.with_scores(dict.fromkeys(candidate.sample for candidate in samples.candidates))
    check_score_kinds(samples.candidates, problem_id=problem.problem.id)
    evaluator = options.scorer if stored is None else stored.evaluator_for(samples, options)
    has_scores = problem.has_scores or options.strategy is not None
    scoring = options.scoring if options.max_risk is None else ALL
    selector = make_selector(replace(options, max_risk=None, scoring=scoring), evaluator, has_scores=has_scores)
    choice = choose_answer(
        selector, samples, scorer=scorer, max_risk=options.max_risk, caveat=options.caveat, needs_solution=has_rounds
    )
    if scorer is not None and scorer.error is not None and not isinstance(scorer.error, EvaluatorFailed):
        raise scorer.error  # a wrong key or a server that is down would fail on every other problem too
    is_stale = stored is not None and options.strategy is None and stored.is_stale(samples)
    return replace(choice, caveat=STALE) if is_stale else choice


def _record(problem: GradedProblem, choice: Choice, options: RerankOptions) -> dict[str, Any]:
    """The selection, its cluster's votes and scores, and all clusters.

    Without an answer, `abstained` is true and the fields of the selection are null. `correct` is null if the correct
    answer is not known, or if the answer was withheld.
    """
    given = choice.given
    chosen = next((cluster.as_dict() for cluster in choice.clusters if given and given.sample in cluster), {})
    clusters = sorted(choice.clusters, key=lambda cluster: cluster.first_sample)
    return {
        "id": problem.problem.id,
        "problem": problem.problem.text,
        **winner_fields(problem, given),
        **({"correct": None} if given is not choice.winner else {}),
        "solution": None if given is None else with_values(given.generation),
        **{name: chosen.get(name) for name in ("count", "score_sum", "score_max")},
        "abstained": given is None,
        "tied": given is not None and choice.is_tied,
        "num_samples": len(problem.candidates),
        "clusters": [cluster_fields(problem, cluster) for cluster in clusters],
        "strategy": choice.strategy,
        "parameter": choice.parameter,
        "policy": options.policy.as_dict(),
        "confidence": choice.confidence,
        "confidence_kind": choice.confidence_kind,
        "reason": choice.reason,
        "explanation": choice.explanation,
        **correction_fields(given),
    }
