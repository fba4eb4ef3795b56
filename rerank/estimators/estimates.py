"""The accuracy of every strategy and oracle at every number of samples, per problem and as the numbers of a report.

A value at n samples is the expectation over all subsets of n of the problem's samples, drawn without replacement. It
is exact where there is a formula (`exact.py`), and the mean over random subsets otherwise (`monte_carlo.py`). Every
estimate says which.

Ties are split evenly: between clusters in maj1 and majk, which use no scores here, and between candidates in rr.all.
The other strategies break ties as in `strategies.py`, but by position in the random subset instead of sample
index, so the order of samples in a file does not matter.

Shapes: P problems, M measures, S numbers of samples.
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import asdict, dataclass, replace
from typing import Literal

import numpy as np

from quorum.errors import InputError
from quorum.metrics import pass_at_k
from quorum.reranking.display.names import CROSS_VALIDATED, RERANKER, is_oracle
from quorum.reranking.estimators.exact import (
    MAX_EXACT_SAMPLES,
    Ballot,
    IntArray,
    build_ballots,
    maj1_curve,
    rr_all_curve,
)
from quorum.reranking.estimators.intervals import compare_all, interval, intervals
from quorum.reranking.estimators.monte_carlo import mean_outcomes
from quorum.reranking.estimators.subsets import Measure
from quorum.reranking.grading.grade import GradedProblem, has_scores
from quorum.reranking.selector import SELECTORS
from quorum.reranking.strategies import DEFAULT_KS, DEFAULT_TOP_NS, STRATEGIES, VOTE
from quorum.samples.fields.parse import shown
from quorum.types import FloatArray


@dataclass(frozen=True, slots=True, eq=False)
class Estimate:
    """The accuracy of one strategy or oracle at one number of samples.

    Attributes:
        name: a strategy, "pass", "majk", "mean", "reranker" or "reranker.cv".
        n: samples in a subset; 1 for "first" and "mean".
        k: the parameter: K or TopN; None for a strategy without one.
        values: (num_problems,) probability that the chosen answer is correct; 0 or 1 where n is all samples. NaN
            for a problem that was not measured.
        estimator: "exact" if the value of every problem is exact, otherwise "monte-carlo"; "greedy" for Pass@1 of one
            greedy sample per problem; "cross-validation" for "reranker.cv".
        standard_error: of the mean of `values`, from drawing subsets only; 0.0 if exact.
        offset: if some problems were not measured, how much more accurate the vote is on all than on the others.
    """

    name: str
    n: int
    k: int | None
    values: FloatArray
    estimator: Literal["exact", "monte-carlo", "greedy", "cross-validation"]
    standard_error: float
    offset: float = 0.0

    @property
    def is_partial(self) -> bool:
        """Whether some problems were not measured."""
        return bool(np.isnan(self.values).any())

    @property
    def mean(self) -> float:
        return _fraction(float(np.nanmean(self.values)) + self.offset)


def _fraction(value: float) -> float:
    return min(max(value, 0.0), 1.0)


def estimate(
    problems: Sequence[GradedProblem],
    *,
    sample_sizes: Sequence[int] | None = None,
    ks: Sequence[int] = DEFAULT_KS,
    top_ns: Sequence[int] = DEFAULT_TOP_NS,
    seed: int = 0,
) -> list[Estimate]:
    """Estimate every strategy and oracle at every number of samples.

    Args:
        problems: each with an expected answer and at least one sample.
        sample_sizes: numbers of samples; None for `sample_size_grid(problems)`.
        ks: K of majk, rr.majk and w.rr.majk.
        top_ns: N of maj1.topn.
        seed: for the random subsets. Each problem has its own random stream, so the order of problems does not matter.

    Returns:
        "first" once. Then for each n: pass, maj1 and majk, and if any candidate has a score, the strategies that need
        scores; each for all values of its parameter. In a problem without scores, the majority vote chooses.

    Raises:
        InputError: a number of samples above that of some problem, a parameter below 1, no problems, a problem without
            an expected answer or without samples, or a score outside [0, 1].
    """
    ballots = build_ballots(problems)
    sizes = sample_size_grid(problems) if sample_sizes is None else list(sample_sizes)
    measures = _measures(ks, top_ns, are_scored=has_scores(problems))
    first = np.array([float(ballot.is_right[0]) for ballot in ballots])
    found = _or_vote(_estimates(ballots, sizes, measures, seed=seed), problems, seed=seed)
    return [Estimate("first", 1, None, first, "exact", 0.0), *found]


def estimate_votes(problems: Sequence[GradedProblem], sizes: Sequence[int], *, seed: int = 0) -> list[Estimate]:
    """Only the majority vote at each number of samples; see `estimate`."""
    return _estimates(build_ballots(problems), sizes, [Measure(VOTE, None)], seed=seed)


def estimate_parameters(
    problems: Sequence[GradedProblem],
    *,
    n: int | None = None,
    ks: Sequence[int],
    top_ns: Sequence[int],
    seed: int = 0,
) -> list[Estimate]:
    """Estimate majk and the strategies with a parameter for each K or TopN, at one number of samples.

    Args:
        n: samples in a subset; None for the smallest number of samples of any problem.

    Raises:
        InputError: see `estimate`.

    Source: figures 1 (left) and 3, arXiv:2310.10047.
    """
    ballots = build_ballots(problems)
    size = min(ballot.num_samples for ballot in ballots) if n is None else n
    measures = [m for m in _measures(ks, top_ns, are_scored=has_scores(problems)) if m.k is not None]
    return _or_vote(_estimates(ballots, [size], measures, seed=seed), problems, seed=seed)


def with_greedy(estimates: Sequence[Estimate], greedy: Sequence[bool | None]) -> list[Estimate]:
    """Use greedy samples for Pass@1, and rename the mean over the other samples to "mean".

    Args:
        estimates: from `estimate`.
        greedy: for each problem, whether its greedy sample is correct. If any problem has none, nothing changes, and
            Pass@1 stays the mean over samples.
    """
    if not greedy or any(correct is None for correct in greedy):
        return list(estimates)
    values = np.array([float(bool(correct)) for correct in greedy])
    renamed = [replace(e, name="mean") if (e.name, e.n) == ("pass", 1) else e for e in estimates]
    return [Estimate("pass", 1, None, values, "greedy", 0.0), *renamed]


def sample_size_grid(problems: Sequence[GradedProblem]) -> list[int]:
    """Powers of two below the smallest number of samples of any problem, and that number itself."""
    smallest = min(len(problem.candidates) for problem in problems)
    return [2**i for i in range(smallest.bit_length()) if 2**i < smallest] + [smallest]


def top_k_share(problems: Sequence[GradedProblem], ks: Sequence[int]) -> FloatArray:
    """The share of a problem's samples that are in its K largest clusters; (num_problems, num_ks).

    This is the share that the evaluator has to score for rr.majk and w.rr.majk. Samples without an answer are in no
    cluster.

    Source: figures 1 (right) and 3, arXiv:2310.10047.
    """
    shares = []
    for ballot in build_ballots(problems):
        covered = np.concatenate([[0], np.cumsum(-np.sort(-ballot.sizes))])
        shares.append(covered[np.minimum(ks, ballot.num_clusters)] / ballot.num_samples)
    return np.stack(shares)


def _measures(ks: Sequence[int], top_ns: Sequence[int], *, are_scored: bool) -> list[Measure]:
    values = {"k": ks, "n": top_ns, None: (None,)}
    strategies = [strategy for strategy in STRATEGIES.values() if strategy.among != "first"]
    votes = [Measure(s.name, k) for s in strategies if not s.needs_scores for k in values[s.parameter]]
    scored = [Measure(s.name, k) for s in strategies if s.needs_scores for k in values[s.parameter]]
    return [Measure("pass", None), *votes, *(Measure("majk", k) for k in ks), *(scored if are_scored else ())]


def _or_vote(estimates: list[Estimate], problems: Sequence[GradedProblem], *, seed: int) -> list[Estimate]:
    """Let the majority vote choose in problems that have no scores, as `choose_answer` does."""
    unscored = [i for i, problem in enumerate(problems) if problem.clusters and not problem.has_scores]
    scored = [e for e in estimates if e.name in STRATEGIES and STRATEGIES[e.name].needs_scores]
    if unscored and scored:
        ballots, sizes = build_ballots([problems[i] for i in unscored]), sorted({e.n for e in scored})
        votes = {e.n: e.values for e in _estimates(ballots, sizes, [Measure(VOTE, None)], seed=seed)}
        for found in scored:
            found.values[unscored] = votes[found.n]
    return estimates


def _estimates(
    ballots: Sequence[Ballot], sizes: Sequence[int], measures: Sequence[Measure], *, seed: int
) -> list[Estimate]:
    """Use formulas where they exist, and random subsets otherwise."""
    _check(ballots, sizes, measures)
    estimates = []
    for n, exact_PM in zip(sizes, _exact_values(ballots, sizes, measures), strict=True):
        is_unknown_PM = np.isnan(exact_PM)
        means = mean_outcomes(ballots, n, measures, wanted_PM=is_unknown_PM, seed=seed)
        values_PM = np.where(is_unknown_PM, means.values, exact_PM)
        is_exact_M = (~is_unknown_PM | means.is_exact).all(axis=0)
        errors_M = np.sqrt(means.variances.sum(axis=0)) / len(ballots)
        estimates += [
            Estimate(name, n, k, values_P, "exact" if is_exact else "monte-carlo", float(error))
            for (name, k), values_P, is_exact, error in zip(measures, values_PM.T, is_exact_M, errors_M, strict=True)
        ]
    return estimates


def _check(ballots: Sequence[Ballot], sizes: Sequence[int], measures: Sequence[Measure]) -> None:
    smallest = min(ballots, key=lambda ballot: ballot.num_samples)
    for n in sizes:
        if not 1 <= n <= smallest.num_samples:
            raise InputError(
                f"`n` must be 1 to {smallest.num_samples}, the number of samples of problem "
                f"{shown(smallest.problem_id)}; got {n}. Leave out that n, or the problems with fewer samples."
            )
    for measure in measures:
        if measure.k is not None and measure.k < 1:
            raise InputError(f"the parameter of {measure.name} must be at least 1; got {measure.k}")


def _exact_values(ballots: Sequence[Ballot], sizes: Sequence[int], measures: Sequence[Measure]) -> FloatArray:
    """The expectation over subsets where a formula gives it, NaN elsewhere; (S, P, M)."""
    values_SPM = np.zeros((len(sizes), len(ballots), len(measures)))
    needs_scores = any(name in STRATEGIES and STRATEGIES[name].needs_scores for name, _ in measures)
    for p, ballot in enumerate(ballots):
        if ballot.num_correct:
            curves = _curves(ballot, np.asarray(sizes), needs_scores=needs_scores)
            for m, measure in enumerate(measures):
                values_SPM[:, p, m] = _exact(ballot, measure, np.asarray(sizes), *curves)
    return values_SPM.clip(max=1.0)  # a sum of probabilities can round to just above 1


def _curves(ballot: Ballot, sizes_S: IntArray, *, needs_scores: bool) -> tuple[FloatArray, FloatArray, FloatArray]:
    """The exact values of pass, maj1 and rr.all; (S,) each."""
    num_samples = ballot.num_samples
    passed_S = np.array([pass_at_k(num_samples, ballot.num_correct, n) for n in sizes_S.tolist()])
    vote_S, best_S = np.full(len(sizes_S), np.nan), np.zeros(len(sizes_S))
    if num_samples <= MAX_EXACT_SAMPLES or not ballot.correct:
        vote_S = _vote(ballot)[sizes_S - 1]
    if needs_scores and ballot.num_scored_correct:
        scores = [None if np.isnan(score) else score for score in ballot.scores.tolist()]
        best_S = rr_all_curve(scores, ballot.is_correct.tolist(), sizes_S.tolist())
    return passed_S, np.where(sizes_S == 1, passed_S, vote_S), best_S


def _vote(ballot: Ballot) -> FloatArray:
    """The probability that the majority vote chooses a correct cluster, for each number of samples; (N,)."""
    num_unextracted = ballot.num_samples - int(ballot.sizes.sum())
    first_of_size = {int(ballot.sizes[cluster]): cluster for cluster in ballot.correct}
    total_N = np.zeros(ballot.num_samples)
    for size, num_clusters in Counter(ballot.sizes[list(ballot.correct)].tolist()).items():
        curve_N = maj1_curve(ballot.sizes.tolist(), first_of_size[size], num_unextracted=num_unextracted)
        total_N += num_clusters * curve_N
    return total_N


def _exact(
    ballot: Ballot,
    measure: Measure,
    sizes_S: IntArray,
    passed_S: FloatArray,
    vote_S: FloatArray,
    best_S: FloatArray,
) -> FloatArray:
    takes_all_S = (measure.k or 1) >= np.minimum(sizes_S, ballot.num_clusters)
    if measure.name == "pass":
        return passed_S
    if measure.name == "majk":
        return np.where(takes_all_S, passed_S, vote_S if measure.k == 1 else np.nan)
    strategy = STRATEGIES[measure.name]
    if not strategy.needs_scores:
        return vote_S
    if ballot.lacks_scores and ballot.correct:
        return np.where(sizes_S == 1, vote_S, np.nan)
    if (
        (strategy.rank_by, strategy.among) == ("max", "all")
        or ballot.num_clusters == 1
        or not ballot.num_scored_correct
    ):
        return best_S
    # With one sample, every strategy chooses like rr.all. So does rr.majk if no subset has more than K clusters.
    is_best_S = (sizes_S == 1) | takes_all_S & ((strategy.rank_by, strategy.among) == ("max", "largest"))
    return np.where(is_best_S, best_S, np.nan)


MAX_PARAMETERS = 16  # points of a curve over K or N


@dataclass(frozen=True, slots=True)
class Metric:
    """The accuracy of a strategy or oracle at n samples, with its 95% confidence interval over problems.

    Attributes:
        name, n, k, estimator, standard_error: see `Estimate`.
        value, low, high: fractions.
        interval: how low and high were computed, "wilson" or "bootstrap".
    """

    name: str
    n: int
    k: int | None
    value: float
    low: float
    high: float
    estimator: str
    standard_error: float = 0.0
    interval: str = "bootstrap"


@dataclass(frozen=True, slots=True)
class Curve:
    """A metric against the number of samples, or against K or TopN."""

    name: str
    k: int | None
    points: tuple[Metric, ...]


@dataclass(frozen=True, slots=True)
class PairedComparison:
    """Metric a at n samples minus metric b at b_n samples, on the same problems; see `AdjustedComparison`.

    Strategies without a parameter are corrected for each other only, so their p-values do not depend on the number of K
    and TopN in the report.
    """

    a: str
    b: str
    n: int
    b_n: int
    k: int | None
    difference: float
    low: float
    high: float
    p_value: float
    p_adjusted: float
    num_comparisons: int
    verdict: str
    test: str


def at_largest_n(estimates: Sequence[Estimate], n: int) -> list[Estimate]:
    """The estimates for the main table: one sample (Pass@1, mean, first), then strategies at n, then oracles."""
    last = [e for e in estimates if e.n == n or e.name in ("first", "mean") or (e.name, e.n) == ("pass", 1)]
    return sorted(last, key=lambda e: (is_oracle(e.name, e.n), e.n, e.name == "first"))


def summarise(estimates: Sequence[Estimate], *, seed: int) -> list[Metric]:
    """The mean of each estimate with its interval. All intervals use the same resamples of problems."""
    complete = [e.values for e in estimates if not e.is_partial]
    shared = iter(intervals(np.stack(complete, axis=1), seed=seed) if complete else ())
    metrics = []
    for e in estimates:
        found = interval(e.values[~np.isnan(e.values)], seed=seed) if e.is_partial else next(shared)
        ends = _fraction(found.low + e.offset), _fraction(found.high + e.offset)
        metrics.append(Metric(e.name, e.n, e.k, e.mean, *ends, e.estimator, e.standard_error, found.method))
    return metrics


def curves_over_n(estimates: Sequence[Estimate], *, seed: int) -> list[Curve]:
    """One curve per metric and K, by increasing n. Pass starts at the mean over samples, not at the greedy sample."""
    sampled = [replace(e, name="pass") if e.name == "mean" else e for e in estimates if e.estimator != "greedy"]
    metrics = sorted(summarise(sampled, seed=seed), key=lambda metric: metric.n)
    keys = dict.fromkeys((e.name, e.k) for e in sampled)
    return [Curve(name, k, tuple(m for m in metrics if (m.name, m.k) == (name, k))) for name, k in keys]


def parameter_curves(problems: Sequence[GradedProblem], n: int, *, seed: int) -> tuple[Curve, ...]:
    """MajK and the strategies with a parameter against K or TopN, at n samples."""
    ks = parameter_grid(min(n, max_clusters(problems)))
    found = estimate_parameters(problems, n=n, ks=ks, top_ns=parameter_grid(n), seed=seed)
    metrics = summarise(found, seed=seed)
    names = dict.fromkeys(metric.name for metric in metrics)
    return tuple(Curve(name, None, tuple(m for m in metrics if m.name == name)) for name in names)


def parameter_grid(largest: int) -> list[int]:
    """All numbers from 1 to the largest, or `MAX_PARAMETERS` of them with smaller steps at the start."""
    if largest <= MAX_PARAMETERS:
        return list(range(1, max(1, largest) + 1))
    return sorted({round(value) for value in np.geomspace(1, largest, MAX_PARAMETERS)})


def max_clusters(problems: Sequence[GradedProblem]) -> int:
    """The largest number of clusters of any problem; a larger K changes nothing."""
    return max(len(set(p.labels) - {None}) for p in problems)


def compare_strategies(estimates: Sequence[Estimate], *, seed: int) -> list[PairedComparison]:
    """Compare the majority vote with Pass@1 and with the first sample, and all other ways to choose with the vote."""
    vote, first, one = (next(e for e in estimates if e.name == name) for name in (VOTE, "first", "pass"))
    choosing = (*STRATEGIES, *SELECTORS, RERANKER, CROSS_VALIDATED)
    others = [e for e in estimates if e.name in choosing and e not in (vote, first)]
    others.sort(key=lambda e: e.k is not None)
    pairs = [(vote, one), (vote, first), *((a, vote) for a in others)]
    num_main = sum(a.k is None for a, _ in pairs)
    found = compare_all([measured_in_both(a.values, b.values) for a, b in pairs], num_main=num_main, seed=seed)
    return [
        PairedComparison(a=a.name, b=b.name, n=a.n, b_n=b.n, k=a.k, **asdict(comparison))
        for (a, b), comparison in zip(pairs, found, strict=True)
    ]


def measured_in_both(a_P: FloatArray, b_P: FloatArray) -> tuple[FloatArray, FloatArray]:
    """The values of the problems for which neither is NaN."""
    is_known_P = ~np.isnan(a_P + b_P)
    return a_P[is_known_P], b_P[is_known_P]
