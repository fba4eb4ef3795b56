"""Parts of a report beside the accuracies: warnings, difficulty, the models that wrote the samples, and confidence."""

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

import numpy as np

from quorum.metrics import BoolArray, ScoreQuality, auroc_of, quality_of
from quorum.reranking.choice import select_cluster
from quorum.reranking.estimators.estimates import estimate
from quorum.reranking.grading import Graded, GradedProblem, has_scores
from quorum.reranking.naming import counted
from quorum.reranking.strategies import STRATEGIES, Selection, Strategy, is_scored
from quorum.types import FloatArray


def caveats(graded: Graded, n: int) -> list[str]:
    """The warnings that apply, a sentence or two each.

    Args:
        n: the largest number of samples that every problem has.
    """
    problems, warnings = graded.problems, []
    num_mixed = sum(len({c.model for c in p.candidates if c.model is not None}) > 1 for p in problems)
    if num_mixed:
        warnings.append(
            f"The samples come from several models, in {num_mixed:,} of {counted(len(problems), 'problem')}. Accuracy "
            "with n samples therefore means n samples picked at random from these models, not n samples of one model."
        )
    if graded.num_unlabelled:
        warnings.append(
            f"Left out {counted(graded.num_unlabelled, 'problem')} with neither an expected answer nor a "
            "`symbolic_correct` (--skip-unlabelled)."
        )
    counts = [len(p.candidates) for p in problems]
    if min(counts) < max(counts):
        warnings.append(
            f"Problems have {min(counts)} to {max(counts)} samples. Accuracies use up to {n}, the number that every "
            f"problem has.{_remedy(counts)} Difficulty, confidence, score quality and the answers selected for each "
            "problem are based on all samples."
        )
    if graded.num_disagreements:
        warnings.append(
            f"{graded.num_disagreements:,} of {graded.num_claims:,} grades in the files differ from Quorum's. This "
            "report uses Quorum's."
        )
    if graded.num_nan_scores and not any(is_scored(c) for p in problems for c in p.candidates):
        warnings.append(
            f"All {graded.num_nan_scores:,} scores are NaN, so reranking is not measured. Whatever computed them "
            "failed."
        )
    if graded.has_scores and graded.num_missing_scores:
        warnings.append(
            f"{counted(graded.num_missing_scores, 'sample')} without a score ({graded.num_nan_scores:,} NaN). They "
            "take part in majority votes but are never ranked by score."
        )
    return [*warnings, *_greedy_warnings(graded), *_given_grades(graded), *_judged(graded, n)]


def _remedy(counts: Sequence[int]) -> str:
    """The minimum number of samples with which a report uses most samples, if that leaves out any problem."""

    def num_used(minimum: int) -> int:
        return minimum * sum(count >= minimum for count in counts)

    best = max(sorted(set(counts), reverse=True), key=num_used)
    num_excluded = sum(count < best for count in counts)
    if not num_excluded:
        return ""
    return f" Use `quorum report --min-samples {best}` to leave out {counted(num_excluded, 'problem')} with fewer."


def _greedy_warnings(graded: Graded) -> list[str]:
    if any(is_correct is not None for is_correct in graded.greedy):
        return [
            "Each problem has a greedy sample (temperature 0), which does not vote. Pass@1 is the accuracy of the "
            "greedy samples, Mean@1 the average accuracy of the others."
        ]
    if graded.num_greedy_kept:
        return [
            f"Only {graded.num_greedy_kept:,} of {counted(len(graded.problems), 'problem')} have a greedy sample "
            "(temperature 0), so greedy samples vote like the others, and Pass@1 is the average over all samples."
        ]
    return []


def _given_grades(graded: Graded) -> list[str]:
    """How problems without an expected answer were graded, if there are any."""
    found = [problem.given_grades for problem in graded.problems if problem.given_grades is not None]
    if not found:
        return []
    text = (
        f"No expected answer for {len(found):,} of {counted(len(graded.problems), 'problem')}. These are graded by the "
        "`symbolic_correct` of their rows."
    )
    if num_mixed := sum(given.num_mixed for given in found):
        text += f" In {counted(num_mixed, 'cluster')} with contradictory grades, the majority of the grades decides."
    if num_ungraded := sum(given.num_ungraded for given in found):
        text += f" Counted as wrong: {counted(num_ungraded, 'cluster')} without a grade."
    return [text]


def _judged(graded: Graded, n: int) -> list[str]:
    """How many grades come from a judge, and the accuracy without them."""
    if graded.judged is None:
        return []
    judged, num_samples = graded.judged, sum(len(problem.candidates) for problem in graded.problems)
    text = (
        f"The judge {judged.judge} graded {judged.num_samples:,} of {counted(num_samples, 'sample')}, whose answers "
        f"Quorum cannot compare with the expected one, and accepted {judged.num_accepted:,}."
    )
    if judged.num_accepted:
        strict = [replace(problem, also_correct=frozenset()) for problem in graded.problems]
        found = {(e.name, e.n): e.mean for e in estimate(strict, sample_sizes=sorted({1, n}), ks=(1,), top_ns=(1,))}
        text += (
            f" Without its verdicts, a single sample is right on {found['pass', 1]:.1%} of problems, and the majority "
            f"vote over {n} on {found['maj1', n]:.1%}."
        )
    if judged.num_unclear:
        text += f" Its reply on {counted(judged.num_unclear, 'answer')} was neither yes nor no; these count as wrong."
    return [text]


# Name -> lowest share of correct samples. A share on an edge belongs to the easier bucket.
BUCKETS = {"easy": 0.75, "medium": 0.5, "hard": 0.25, "very hard": 0.0}


@dataclass(frozen=True, slots=True)
class DifficultyBucket:
    """Problems of similar difficulty.

    Attributes:
        name: a key of BUCKETS.
        low, high: shares of correct samples; `high` is excluded, except 1.0.
        accuracy: metric title -> mean over the problems; empty without problems.
    """

    name: str
    low: float
    high: float
    num_problems: int
    accuracy: dict[str, float]


def correct_share(problem: GradedProblem) -> float:
    """The share of correct samples. A sample without an answer is not correct."""
    return sum(problem.is_right) / len(problem.labels)


def bucket_of(share: float) -> str:
    """The name of the bucket for a share of correct samples.

    Source: the difficulty levels of the ReST-EM analysis (75-100, 50-75, 25-50, below 25 percent).
    """
    return next(name for name, low in BUCKETS.items() if share >= low)


def difficulty(problems: Sequence[GradedProblem], values: dict[str, Sequence[float]]) -> tuple[DifficultyBucket, ...]:
    """Accuracy by difficulty.

    Args:
        values: metric title -> one value per problem.
    """
    names = [bucket_of(correct_share(p)) for p in problems]
    highs = [1.0, *list(BUCKETS.values())[:-1]]
    buckets = []
    for (name, low), high in zip(BUCKETS.items(), highs, strict=True):
        inside = [i for i, found in enumerate(names) if found == name]
        accuracy = {
            title: sum(float(of_metric[i]) for i in inside) / len(inside)
            for title, of_metric in values.items()
            if inside
        }
        buckets.append(DifficultyBucket(name, low, high, len(inside), accuracy))
    return tuple(buckets)


def rescue_ratio(problem: GradedProblem) -> float | None:
    """Size of the correct cluster relative to the largest one, where the vote is wrong but some sample is correct.

    Returns:
        A number in (0, 1], or None if the vote is right or no sample is. 1 is a tie, which counts as a wrong vote.

    Source: figure 4 (right), arXiv:2310.10047.
    """
    sizes = Counter(label for label in problem.labels if label is not None)
    correct = max((size for label, size in sizes.items() if problem.is_correct(label)), default=0)
    if not correct:
        return None
    largest = max((size for label, size in sizes.items() if not problem.is_correct(label)), default=0)
    return None if correct > largest else correct / largest


MOST_MODELS = 50


@dataclass(frozen=True, slots=True)
class ModelAccuracy:
    """The share of a model's samples that are correct."""

    model: str
    num_samples: int
    accuracy: float


def model_accuracies(problems: Sequence[GradedProblem]) -> tuple[ModelAccuracy, ...]:
    """The models by accuracy, the best first.

    Empty if no problem has samples of two models, or if there are more names than a report can list.
    """
    names = [{c.model for c in p.candidates if c.model is not None} for p in problems]
    if max(map(len, names)) < 2 or len(set().union(*names)) > MOST_MODELS:
        return ()
    num_samples, num_correct = Counter[str](), Counter[str]()
    for problem in problems:
        for candidate, is_right in zip(problem.candidates, problem.is_right, strict=True):
            if candidate.model is not None:
                num_samples[candidate.model] += 1
                num_correct[candidate.model] += is_right
    found = [ModelAccuracy(model, number, num_correct[model] / number) for model, number in num_samples.items()]
    return tuple(sorted(found, key=lambda m: (-m.accuracy, m.model)))


def auroc_of_models(problems: Sequence[GradedProblem], models: Sequence[ModelAccuracy]) -> float | None:
    """The AUROC within problems of a score that only knows which model wrote a sample.

    An evaluator that does not exceed it has learned to recognize a model, not a correct solution. None if there are not
    several models, or no problem has both correct and incorrect samples.
    """
    score_of = {m.model: m.accuracy for m in models}
    found = []
    for problem in problems if models else ():
        kept = [i for i, candidate in enumerate(problem.candidates) if candidate.model is not None]
        scores = np.array([score_of[str(problem.candidates[i].model)] for i in kept])
        correct = np.array([problem.is_right[i] for i in kept])
        if len(kept) and (auroc := auroc_of(scores, correct)) is not None:
            found.append(auroc)
    return float(np.mean(found)) if found else None


RiskCurve = tuple[tuple[float, float], ...]


def score_quality(problems: Sequence[GradedProblem], *, seed: int = 0) -> ScoreQuality | None:
    """Ranking and calibration of the scores; None if no sample has a score.

    A sample without an answer counts as incorrect. A sample without a score is left out.

    Args:
        seed: of the resampled problems behind the intervals.
    """
    return quality_of([scored_candidates(problem) for problem in problems], seed=seed)


def scored_candidates(problem: GradedProblem) -> tuple[FloatArray, BoolArray]:
    """The scores of the candidates that have one, and whether each candidate is correct."""
    pairs = [
        (candidate.score, is_right)
        for candidate, is_right in zip(problem.candidates, problem.is_right, strict=True)
        if is_scored(candidate)
    ]
    scores = np.array([score for score, _ in pairs], dtype=np.float64)
    return scores, np.array([correct for _, correct in pairs], dtype=np.bool_)


def pooled_candidates(problems: Sequence[GradedProblem]) -> tuple[FloatArray, BoolArray]:
    """`scored_candidates` of all problems, concatenated."""
    pairs = [scored_candidates(problem) for problem in problems]
    scores = np.concatenate([np.empty(0), *(scores for scores, _ in pairs)])
    return scores, np.concatenate([np.empty(0, dtype=np.bool_), *(correct for _, correct in pairs)])


def rescored(problem: GradedProblem, to_probability: Callable[[float], float]) -> GradedProblem:
    """The problem with its raw scores converted to probabilities."""
    return replace(
        problem,
        candidates=tuple(
            replace(candidate, score=None if candidate.score is None else to_probability(candidate.score))
            for candidate in problem.candidates
        ),
    )


def risk_curves(problems: Sequence[GradedProblem], *, seed: int = 0) -> dict[str, RiskCurve]:
    """`risk_coverage` of each strategy that considers all samples.

    The confidence is the best score for rr.all, and otherwise the share that the chosen cluster has of all samples or
    of all summed scores. A problem in which nothing can be selected has confidence 0 and counts as wrong.
    """
    are_scored = has_scores(problems)
    curves = {}
    for name, strategy in STRATEGIES.items():
        if strategy.among == "all" and (are_scored or not strategy.needs_scores):
            confidences, errors = [], []
            for problem in problems:
                selection = select_cluster(problem, name, seed=seed)
                confidences.append(_confidence(strategy, selection, problem))
                errors.append(float(not _is_right(problem, selection)))
            curves[name] = risk_coverage(confidences, errors)
    return curves


def risk_coverage(confidences: Sequence[float], errors: Sequence[float]) -> RiskCurve:
    """The error rate among answered problems if only the most confident answers are given.

    Args:
        confidences: one per problem.
        errors: 1.0 for wrong and 0.0 for right, one per problem.

    Returns:
        (coverage, risk) for each distinct confidence, with coverage rising to 1. Problems of equal confidence are
        answered together, because nothing ranks them.
    """
    order = np.argsort(-np.asarray(confidences, dtype=np.float64), kind="stable")
    sorted_confidences = np.asarray(confidences, dtype=np.float64)[order]
    total_errors = np.cumsum(np.asarray(errors, dtype=np.float64)[order])
    is_last_of_tie = np.append(sorted_confidences[1:] != sorted_confidences[:-1], True)
    ends = np.flatnonzero(is_last_of_tie)
    coverage = (ends + 1) / len(order)
    return tuple(zip(coverage.tolist(), (total_errors[ends] / (ends + 1)).tolist(), strict=True))


def _confidence(strategy: Strategy, selection: Selection | None, problem: GradedProblem) -> float:
    if selection is None:
        return 0.0
    if strategy.rank_by == "max":
        return selection.candidate.score or 0.0
    if strategy.rank_by == "size":  # samples without an answer count: one answer in 64 samples is not a sure vote
        return len(selection.cluster) / len(problem.candidates)
    sums = {id(cluster): sum(map(strategy.weight, cluster.scores)) for cluster in problem.clusters}
    total = sum(sums.values())
    return round(sums[id(selection.cluster)] / total, 9) if total else 0.0


def _is_right(problem: GradedProblem, selection: Selection | None) -> bool:
    if selection is None:
        return False
    return problem.is_correct(problem.label_of[selection.candidate.sample])
