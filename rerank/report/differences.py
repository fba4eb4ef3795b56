"""Measure several runs on the problems that they share, and test their differences."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import combinations

import numpy as np

from quorum.answers.policy import Policy
from quorum.errors import InputError
from quorum.reranking.display.names import CROSS_VALIDATED, RERANKER, MetricName, listed, title
from quorum.reranking.display.numbers import p_value, points
from quorum.reranking.estimators.intervals import AdjustedComparison, agreeing_intervals, compare_all
from quorum.reranking.report.joining import joined
from quorum.reranking.report.runs import MetricKey, MetricValues, Run
from quorum.reranking.strategies import BEST_OF_N, STRATEGIES, VOTE, WEIGHTED_VOTE
from quorum.types import FloatArray

MAIN_METRICS = ("pass", "mean", VOTE, BEST_OF_N, WEIGHTED_VOTE, RERANKER)  # as many as fit the page of a paper
VERDICTS = {"better": "better", "worse": "worse", "tied": "not significantly different"}
NO_RERANKER = (
    "strategy reranker needs samples that a reranker scored (`quorum score --evaluator reranker.json`), and all of "
    f"them. To measure a new reranker on these samples, use {CROSS_VALIDATED}."
)

Values = dict[MetricKey, MetricValues]


@dataclass(frozen=True, slots=True)
class MetricDifference:
    """One metric of both runs, as fractions.

    Attributes:
        difference, low, high: a minus b, with its 95% interval. The interval contains 0 unless the verdict is better or
            worse.
        a_estimator, b_estimator: how each value was computed; None if unknown.
        a_standard_error, b_standard_error: from drawing subsets; None if unknown.
        verdict: "better", "worse" or "tied", for a.
    """

    name: str
    n: int
    k: int | None
    a_value: float
    b_value: float
    a_estimator: str | None
    b_estimator: str | None
    a_standard_error: float | None
    b_standard_error: float | None
    difference: float
    low: float
    high: float
    p_value: float
    p_adjusted: float
    verdict: str
    test: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Measured:
    """Runs with the same ids, and their values on the problems `ids` with `n` samples.

    Attributes:
        values: of each run.
        keys: the metrics to compare, which all runs have.
        strategies: the names of those metrics, if the user chose them.
        warnings: about the comparison.
        reranker_note: why the learned reranker is left out, or compared on some of the problems only.
    """

    runs: Sequence[Run]
    ids: Sequence[str]
    n: int
    values: Sequence[Values]
    keys: Sequence[MetricKey]
    strategies: Sequence[str] | None
    ks: Sequence[int]
    top_ns: Sequence[int]
    seed: int
    warnings: tuple[str, ...]
    reranker_note: str | None


def measure(
    runs: Sequence[Run],
    *,
    n: int | None,
    ks: Sequence[int],
    top_ns: Sequence[int],
    strategies: Sequence[str] | None,
    intersection: bool,
    policy: Policy,
    seed: int,
) -> Measured:
    """Measure all runs at the same number of samples.

    Args:
        n: samples per problem; None for the largest number that all runs have.
        strategies: names of the metrics to compare. By default all that two runs have, or the MAIN_METRICS of more.
        intersection, policy: see `joined`.

    Raises:
        InputError: the runs have different problems, were graded with different options, or have no metric or
            number of samples in common.
    """
    runs, ids = joined(runs, intersection=intersection, policy=policy)
    for a, b in combinations(runs, 2):
        _check_same_settings(a, b)
    size = _common_size(runs, ids, n)
    values = [run.values(ids, size, ks=ks, top_ns=top_ns, seed=seed) for run in runs]
    warnings = _without_greedy(values)
    wanted = strategies or (MAIN_METRICS if len(runs) > 2 else None)
    are_reranked = all((RERANKER, size, None) in own for own in values)
    reranker_note = None
    if CROSS_VALIDATED in (wanted or ()) or (wanted is None and not are_reranked):
        rerankers, reranker_note = _rerankers(runs, ids, size, metrics=values, seed=seed)
        for own, reranker in zip(values, rerankers, strict=False):
            own[CROSS_VALIDATED, size, None] = reranker
        if strategies is not None and not rerankers:
            raise InputError(str(reranker_note))
    if RERANKER in (strategies or ()) and not are_reranked:
        raise InputError(NO_RERANKER)
    keys = [key for key in values[0] if all(key in own for own in values) and (wanted is None or key[0] in wanted)]
    if not keys:
        _check_scores(strategies or (), runs, values)
        found = ", ".join(f"{run.name} has {_names(own)}" for run, own in zip(runs, values, strict=True))
        raise InputError(
            f"no metric in common: {found}. A report only has the values of --k and --top-n that it was made with."
        )
    return Measured(
        runs=runs,
        ids=ids,
        n=size,
        values=values,
        keys=keys,
        strategies=strategies,
        ks=ks,
        top_ns=top_ns,
        seed=seed,
        warnings=warnings,
        reranker_note=reranker_note,
    )


def differences(measured: Measured) -> tuple[list[tuple[MetricDifference, ...]], int]:
    """The differences of each pair of runs, in the order of `combinations`, and the number of different tests."""
    pairs = list(combinations(range(len(measured.runs)), 2))
    shown = listed([MetricName(*key) for key in measured.keys], measured.strategies)
    # Metrics that the tables leave out come last, so that the others are not corrected for them.
    tests = [(a, b, key) for key in sorted(measured.keys, key=lambda key: key not in shown) for a, b in pairs]
    sides = [(measured.values[a][key], measured.values[b][key]) for a, b, key in tests]
    arrays = [(a.values, b.values) for a, b in sides]
    compared = compare_all(arrays, num_main=len(shown) * len(pairs), seed=measured.seed)
    bounds = _bounds([a_P - b_P for a_P, b_P in arrays], compared, seed=measured.seed)
    found = {
        test: _difference(test[2], a, b, result, ends)
        for test, (a, b), result, ends in zip(tests, sides, compared, bounds, strict=True)
    }
    return [tuple(found[a, b, key] for key in measured.keys) for a, b in pairs], compared[0].num_comparisons


def difference_cells(metric: MetricDifference, *, heading: str) -> dict[str, str]:
    """The columns of a table for a difference, its interval and its p-value."""
    return {
        heading: points(metric.difference),
        "95% CI": f"{points(metric.low)} to {points(metric.high)}",
        "p": p_value(metric.p_adjusted).removeprefix("p ").removeprefix("= "),
    }


def _difference(
    key: MetricKey, a: MetricValues, b: MetricValues, compared: AdjustedComparison, ends: tuple[float, float]
) -> MetricDifference:
    return MetricDifference(
        *key,
        a_value=float(a.values.mean()),
        b_value=float(b.values.mean()),
        a_estimator=a.estimator,
        b_estimator=b.estimator,
        a_standard_error=a.standard_error,
        b_standard_error=b.standard_error,
        difference=compared.difference,
        low=ends[0],
        high=ends[1],
        p_value=compared.p_value,
        p_adjusted=compared.p_adjusted,
        verdict=compared.verdict,
        test=compared.test,
    )


def _bounds(
    differences: Sequence[FloatArray], compared: Sequence[AdjustedComparison], *, seed: int
) -> list[tuple[float, float]]:
    """The interval of each difference. Those over the same problems are computed together."""
    bounds: dict[int, tuple[float, float]] = {}
    for size in set(map(len, differences)):
        places = [i for i, differences_P in enumerate(differences) if len(differences_P) == size]
        differences_PC = np.stack([differences[i] for i in places], axis=1)
        bounds |= zip(places, agreeing_intervals(differences_PC, [compared[i] for i in places], seed=seed), strict=True)
    return [bounds[i] for i in range(len(differences))]


def _rerankers(
    runs: Sequence[Run], ids: Sequence[str], n: int, *, metrics: Sequence[Values], seed: int
) -> tuple[list[MetricValues], str | None]:
    """A reranker for each run on the problems that all measure, or none; and what to say about that.

    These problems may be easier than the others. So each run's values are shifted by as much as the vote in its
    `metrics` is more accurate on all problems, as in a report.
    """
    rerankers = list[MetricValues]()
    for run in runs:
        values = run.reranker(ids, n, seed=seed)
        if isinstance(values, str):
            return [], values
        rerankers.append(values)
    is_measured_P = ~np.isnan([reranker.values for reranker in rerankers]).any(axis=0)
    if is_measured_P.all():
        return rerankers, None
    if not is_measured_P.any():
        return [], "The learned reranker is left out: the runs measured it on different problems."
    estimates = []
    for reranker, others in zip(rerankers, metrics, strict=True):
        values_P, vote_P = reranker.values[is_measured_P], others[VOTE, n, None].values
        accuracy = np.clip(vote_P.mean() + values_P.mean() - vote_P[is_measured_P].mean(), 0.0, 1.0)
        offset = float(accuracy - values_P.mean())
        estimates.append(MetricValues(values_P + offset, reranker.estimator, offset=offset))
    note = (
        f"To save time, the learned reranker is compared on {is_measured_P.sum():,} of the problems, picked at random. "
        "Its row is an estimate: the vote on all problems, plus its gain on those."
    )
    return estimates, note


def _check_same_settings(a: Run, b: Run) -> None:
    for name in ("policy", "extraction"):
        first, second = a.settings.get(name), b.settings.get(name)
        if None not in (first, second) and first != second:
            raise InputError(
                f"the runs were graded with a different {name}: {first} in {a.name}, {second} in {b.name}. Run `quorum "
                "report` again for one of them, or pass the options that the report was made with."
            )


def _check_scores(strategies: Sequence[str], runs: Sequence[Run], values: Sequence[Values]) -> None:
    """Raise an InputError if one of these strategies needs scores and a run has none."""
    scored = {name for name, strategy in STRATEGIES.items() if strategy.needs_scores}
    needing = [name for name in strategies if name in scored]
    unscored = [run.name for run, own in zip(runs, values, strict=True) if not any(key[0] in scored for key in own)]
    if needing and unscored:
        raise InputError(
            f"strategy {needing[0]} needs scores, but the samples of {' and '.join(dict.fromkeys(unscored))} have "
            "none. Run `quorum score` first, or compare maj1."
        )


def _without_greedy(values: Sequence[Values]) -> tuple[str, ...]:
    """If only some runs have greedy samples, replace their Pass@1 with the mean, and return a warning."""
    mean, one = ("mean", 1, None), ("pass", 1, None)
    with_greedy = [own for own in values if mean in own]
    if len(with_greedy) in (0, len(values)):
        return ()
    for own in with_greedy:
        own[one] = own.pop(mean)
    which = "one run has" if len(with_greedy) == 1 else f"{len(with_greedy)} runs have"
    return (f"Only {which} a greedy sample for each problem, so Pass@1 is the average over the other samples in all.",)


def _common_size(runs: Sequence[Run], ids: Sequence[str], n: int | None) -> int:
    sizes = [run.sample_sizes(ids) for run in runs]
    common = set.intersection(*sizes)
    if not common or (n is not None and n not in common):
        wanted = (
            "the runs have no number of samples in common" if n is None else f"no values for {n} samples in all runs"
        )
        largest = ", ".join(f"{run.name} has up to {max(own, default=0)}" for run, own in zip(runs, sizes, strict=True))
        raise InputError(
            f"{wanted}: {largest}. Numbers that all have: {', '.join(map(str, sorted(common))) or 'none'}."
        )
    return max(common) if n is None else n


def _names(values: Iterable[MetricKey]) -> str:
    return ", ".join(title(*key) for key in values) or "none"
