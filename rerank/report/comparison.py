"""Compare two runs on the same problems, metric by metric."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any, Literal

import numpy as np

from quorum.answers import cluster
from quorum.answers.policy import Policy
from quorum.errors import InputError
from quorum.reranking.display.markup import Block, to_markdown
from quorum.reranking.display.names import CROSS_VALIDATED, RERANKER, MetricName, listed, title
from quorum.reranking.display.numbers import counted, p_value, percent, points
from quorum.reranking.display.tables import Table
from quorum.reranking.estimators.intervals import AdjustedComparison, agreeing_intervals, compare_all
from quorum.reranking.grading.summary import InputSummary
from quorum.reranking.report.runs import MetricKey, MetricValues, Run
from quorum.reranking.strategies import DEFAULT_K, DEFAULT_TOP_N, STRATEGIES, VOTE
from quorum.samples.fields.parse import shown
from quorum.types import FloatArray

MAX_PRINTED = 10  # problems that only one run solves; the page and the JSON have all
MAX_CELL = 40
SURE = 0.9  # a run solves a problem if it is right on this share of all subsets of n samples
VERDICTS = {"better": "better", "worse": "worse", "tied": "not significantly different"}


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


@dataclass(frozen=True, slots=True)
class Flip:
    """A problem that one run solves and the other does not.

    Attributes:
        solved_by: "a" or "b".
        a_answer, b_answer: what `flip_strategy` selects from all samples; None for no answer.
    """

    id: str
    problem: str
    expected_answer: str | None
    solved_by: Literal["a", "b"]
    a_answer: str | None
    b_answer: str | None


@dataclass(frozen=True, slots=True)
class RunComparison:
    """Two runs, compared on the `num_problems` problems that both have.

    Attributes:
        num_only_a, num_only_b: problems of one run only, which are left out.
        flip_strategy: the strategy that `flips` is about: majority vote, or the first one that was asked for; None if
            only metrics that choose no answer are compared, such as Pass@N.
        flips: the problems that one run solves and the other does not, leaving out ties; see SURE.
        settings: how both runs were graded, and the seed.
        a_files, b_files: path, size and SHA-256, if known.
        a_warnings, b_warnings: about the samples.
        warnings: about the comparison.
        reranker_note: why the learned reranker is left out, or compared on some of the problems only.
        a_reading, b_reading: how the files were read; None for a report that does not say.
    """

    a: str
    b: str
    num_problems: int
    num_only_a: int
    num_only_b: int
    n: int
    metrics: tuple[MetricDifference, ...]
    flip_strategy: str | None
    flips: tuple[Flip, ...]
    settings: dict[str, Any]
    a_files: tuple[dict[str, Any], ...]
    b_files: tuple[dict[str, Any], ...]
    a_warnings: tuple[str, ...]
    b_warnings: tuple[str, ...]
    warnings: tuple[str, ...]
    reranker_note: str | None = None
    a_reading: InputSummary | None = None
    b_reading: InputSummary | None = None


def compare_runs(
    a: Run,
    b: Run,
    *,
    n: int | None = None,
    ks: Sequence[int] = (DEFAULT_K,),
    top_ns: Sequence[int] = (DEFAULT_TOP_N,),
    strategies: Sequence[str] | None = None,
    intersection: bool = False,
    policy: Policy = Policy(),
    seed: int = 0,
) -> RunComparison:
    """Compare every metric that both runs have, at the same number of samples.

    Args:
        n: samples per problem; None for the largest number that both runs have.
        strategies: names of the metrics to compare; None for all.
        intersection: compare on the common problems if the two runs have different ones.
        policy: decides whether two spellings of an expected answer are the same.

    Raises:
        InputError: the runs have different problems, were graded with different options, or have no metric or
            number of samples in common.
    """
    ids = _common_ids(a, b, intersection=intersection)
    _check_same_problems(a, b, ids, policy)
    _check_same_settings(a, b)
    size = _common_size(a, b, ids, n)
    a_values, b_values = (r.values(ids, size, ks=ks, top_ns=top_ns, seed=seed) for r in (a, b))
    warnings = _without_greedy(a_values, b_values)
    reranker_note = None
    are_reranked = (RERANKER, size, None) in a_values.keys() & b_values.keys()
    if CROSS_VALIDATED in (strategies or ()) or (strategies is None and not are_reranked):
        rerankers, reranker_note = _rerankers(a, b, ids, size, metrics=(a_values, b_values), seed=seed)
        for values, reranker in zip((a_values, b_values), rerankers, strict=False):
            values[CROSS_VALIDATED, size, None] = reranker
        if strategies is not None and not rerankers:
            raise InputError(str(reranker_note))
    keys = [key for key in a_values if key in b_values and (strategies is None or key[0] in strategies)]
    if not keys:
        _check_scores(strategies or (), [(a.name, a_values), (b.name, b_values)])
        raise InputError(
            f"no metric in common: {a.name} has {_names(a_values)}, {b.name} has {_names(b_values)}. A report only has "
            "the values of --k and --top-n that it was made with."
        )
    # Metrics that the tables leave out come last, so that the others are not corrected for them.
    named = [MetricName(*key) for key in keys]
    order = sorted(range(len(keys)), key=lambda i: named[i] not in listed(named))
    pairs = [(a_values[keys[i]].values, b_values[keys[i]].values) for i in order]
    compared = compare_all(pairs, num_main=len(listed(named)), seed=seed)
    bounds = _bounds([a_P - b_P for a_P, b_P in pairs], compared, seed=seed)
    results = dict(zip(order, zip(compared, bounds, strict=True), strict=True))
    choosing = [key for key in keys if key[0] in STRATEGIES]  # others, such as Pass@N, choose no answer to show
    flip_key = next((key for key in choosing if key[0] == VOTE), next(iter(choosing), None))
    flips: tuple[Flip, ...] = ()
    if flip_key is not None:
        flips = _flips(a, b, ids, (a_values[flip_key].values, b_values[flip_key].values), flip_key, seed=seed)
    metrics = tuple(
        MetricDifference(
            name=key[0],
            n=key[1],
            k=key[2],
            a_value=float(a_values[key].values.mean()),
            b_value=float(b_values[key].values.mean()),
            a_estimator=a_values[key].estimator,
            b_estimator=b_values[key].estimator,
            a_standard_error=a_values[key].standard_error,
            b_standard_error=b_values[key].standard_error,
            difference=c.difference,
            low=low,
            high=high,
            p_value=c.p_value,
            p_adjusted=c.p_adjusted,
            verdict=c.verdict,
            test=c.test,
        )
        for key, (c, (low, high)) in ((key, results[i]) for i, key in enumerate(keys))
    )
    return RunComparison(
        a=a.name,
        b=b.name,
        num_problems=len(ids),
        num_only_a=len(a.problems) - len(ids),
        num_only_b=len(b.problems) - len(ids),
        n=size,
        metrics=metrics,
        flip_strategy=None if flip_key is None else flip_key[0],
        flips=flips,
        settings={**b.settings, **a.settings, "seed": seed},
        a_files=a.files,
        b_files=b.files,
        a_warnings=a.warnings,
        b_warnings=b.warnings,
        warnings=warnings,
        reranker_note=reranker_note,
        a_reading=a.reading,
        b_reading=b.reading,
    )


def _rerankers(
    a: Run, b: Run, ids: Sequence[str], n: int, *, metrics: Sequence[dict[MetricKey, MetricValues]], seed: int
) -> tuple[list[MetricValues], str | None]:
    """A reranker for each run on the problems that both measure, or none; and what to say about that.

    These problems may be easier than the others. So each run's values are shifted by as much as the vote in its
    `metrics` is more accurate on all problems, as in a report.
    """
    rerankers = list[MetricValues]()
    for run in (a, b):
        values = run.reranker(ids, n, seed=seed)
        if isinstance(values, str):
            return [], values
        rerankers.append(values)
    is_measured_P = ~np.isnan(rerankers[0].values + rerankers[1].values)
    if is_measured_P.all():
        return rerankers, None
    if not is_measured_P.any():
        return [], "The learned reranker is left out: the runs measured it on different problems."
    estimates = []
    for reranker, others in zip(rerankers, metrics, strict=True):
        values_P, vote_P = reranker.values[is_measured_P], others[VOTE, n, None].values
        accuracy = np.clip(vote_P.mean() + values_P.mean() - vote_P[is_measured_P].mean(), 0.0, 1.0)
        estimates.append(MetricValues(values_P + (accuracy - values_P.mean()), reranker.estimator))
    note = (
        f"To save time, the learned reranker is compared on {is_measured_P.sum():,} of the problems, picked at random. "
        "Its row is an estimate: the vote on all problems, plus its gain on those."
    )
    return estimates, note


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


def _flips(
    a: Run, b: Run, ids: Sequence[str], values: tuple[FloatArray, FloatArray], metric: MetricKey, *, seed: int
) -> tuple[Flip, ...]:
    a_values, b_values = values
    is_flip = (np.maximum(a_values, b_values) >= SURE) & (np.minimum(a_values, b_values) <= 1 - SURE)
    places = np.flatnonzero(is_flip).tolist()
    flipped = [ids[i] for i in places]
    strategy, _, k = metric
    answers = zip(*(run.answers(flipped, strategy, k, seed=seed) for run in (a, b)), strict=True)
    return tuple(
        Flip(
            id=ids[i],
            problem=a.problems[ids[i]].text or b.problems[ids[i]].text,
            expected_answer=a.problems[ids[i]].expected_answer,
            solved_by="a" if a_values[i] > b_values[i] else "b",
            a_answer=a_answer,
            b_answer=b_answer,
        )
        for i, (a_answer, b_answer) in zip(places, answers, strict=True)
    )


def metric_table(comparison: RunComparison) -> Table:
    return Table.of(
        {
            "metric": title(m.name, m.n, m.k),
            "A": f"{percent(m.a_value)}%",
            "B": f"{percent(m.b_value)}%",
            "A - B": points(m.difference),
            "95% CI": f"{points(m.low)} to {points(m.high)}",
            "p": p_value(m.p_adjusted).removeprefix("p ").removeprefix("= "),
            "A is": VERDICTS[m.verdict],
        }
        for m in listed(comparison.metrics)
    )


def reading_lines(comparison: RunComparison) -> list[str]:
    sides = (("A", comparison.a_reading), ("B", comparison.b_reading))
    return [line for side, reading in sides if reading for line in reading.side_lines(side)]


def comparison_notes(comparison: RunComparison) -> list[str]:
    warnings = {"": comparison.warnings, " on A": comparison.a_warnings, " on B": comparison.b_warnings}
    return [f"**Note{about}.** {warning}" for about in warnings for warning in warnings[about]]


def comparison_markdown(comparison: RunComparison) -> str:
    return to_markdown(comparison_blocks(comparison))


def comparison_blocks(comparison: RunComparison) -> Iterator[Block]:
    """The result for majority vote in a sentence, all metrics, and the problems that only one run solves."""
    yield reading_lines(comparison)
    yield f"# {conclusion(comparison)}"
    runs = [f"{side}: {name}" for side, name in (("A", comparison.a), ("B", comparison.b)) if name != side]
    left_out = f"Left out: {counted(comparison.num_only_a, 'problem')} only in A, {comparison.num_only_b:,} only in B"
    yield runs + [left_out] * bool(comparison.num_only_a or comparison.num_only_b)
    yield from (f"> {note}" for note in comparison_notes(comparison))
    yield metric_table(comparison)
    yield (
        f"Compared on {counted(comparison.num_problems, 'problem')} with {counted(comparison.n, 'sample')} each. "
        "Differences are in percentage points, paired by problem. Intervals and p come from the same permutation test, "
        f"adjusted for {counted(len(listed(comparison.metrics)), 'metric')} (Holm). {comparison.reranker_note or ''}"
    ).rstrip()
    for side, what in (("a", "that A solves and B does not"), ("b", "that B solves and A does not")):
        if flips := [flip for flip in comparison.flips if flip.solved_by == side]:
            yield f"## {counted(len(flips), 'problem')} {what}" + f", the first {MAX_PRINTED}" * (
                len(flips) > MAX_PRINTED
            )
            rows = ((flip.id, flip.expected_answer, flip.a_answer, flip.b_answer) for flip in flips[:MAX_PRINTED])
            yield Table(["problem", "expected", "A", "B"], [list(map(_cell, row)) for row in rows])


def _cell(text: str | None) -> str:
    """Generated text as one short line."""
    line = "no answer" if text is None else " ".join(text.split())
    return line if len(line) <= MAX_CELL else line[: MAX_CELL - 1] + "…"


def conclusion(comparison: RunComparison) -> str:
    """`Majority vote: A is better than B by 3.2 points (p = 0.004)`."""
    vote = next((m for m in comparison.metrics if m.name == "maj1"), comparison.metrics[0])
    subject = "Majority vote" if vote.name == "maj1" else title(vote.name, vote.n, vote.k)
    if vote.verdict == "tied":
        return f"{subject}: no significant difference between A and B ({p_value(vote.p_adjusted)})"
    return (
        f"{subject}: A is {vote.verdict} than B by {percent(abs(vote.difference))} points ({p_value(vote.p_adjusted)})"
    )


def _check_same_settings(a: Run, b: Run) -> None:
    for name in ("policy", "extraction"):
        first, second = a.settings.get(name), b.settings.get(name)
        if None not in (first, second) and first != second:
            raise InputError(
                f"the runs were graded with a different {name}: {first} in {a.name}, {second} in {b.name}. Run `quorum "
                "report` again for one of them, or pass the options that the report was made with."
            )


def _check_scores(strategies: Sequence[str], runs: Sequence[tuple[str, dict[MetricKey, MetricValues]]]) -> None:
    """Raise an InputError if one of these strategies needs scores and a run has none."""
    scored = {name for name, strategy in STRATEGIES.items() if strategy.needs_scores}
    needing = [name for name in strategies if name in scored]
    unscored = dict.fromkeys(name for name, values in runs if not any(key[0] in scored for key in values))
    if needing and unscored:
        raise InputError(
            f"strategy {needing[0]} needs scores, but the samples of {' and '.join(unscored)} have none. Run "
            "`quorum score` first, or compare maj1."
        )


def _without_greedy(
    a_values: dict[MetricKey, MetricValues], b_values: dict[MetricKey, MetricValues]
) -> tuple[str, ...]:
    """If only one run has greedy samples, replace its Pass@1 with the mean over the others and return a warning."""
    mean, one = ("mean", 1, None), ("pass", 1, None)
    if (mean in a_values) == (mean in b_values):
        return ()
    values = a_values if mean in a_values else b_values
    values[one] = values.pop(mean)
    return (
        "Only one run has a greedy sample for each problem, so Pass@1 is the average over the other samples in both.",
    )


def _common_ids(a: Run, b: Run, *, intersection: bool) -> list[str]:
    ids = [i for i in a.problems if i in b.problems]
    num_only_a, num_only_b = len(a.problems) - len(ids), len(b.problems) - len(ids)
    if not ids:
        raise InputError(
            f"{a.name} and {b.name} have no problem id in common. Compare samples whose rows use the same ids."
        )
    if (num_only_a or num_only_b) and not intersection:
        raise InputError(
            f"the runs have different problems: {len(ids)} in both, {num_only_a} only in {a.name}, {num_only_b} only "
            f"in {b.name}. Use --intersection to compare on the {len(ids)} common ones."
        )
    return ids


def _check_same_problems(a: Run, b: Run, ids: Sequence[str], policy: Policy) -> None:
    for i in ids:
        first, second = a.problems[i], b.problems[i]
        if first.text and second.text and first.text.split() != second.text.split():
            raise InputError(
                f"problem {shown(i)} is {shown(first.text)} in {a.name}, but {shown(second.text)} in {b.name}. Use "
                "different ids for different problems."
            )
        if not _same_answer(first.expected_answer, second.expected_answer, policy):
            raise InputError(
                f"the expected answer of problem {shown(i)} is {shown(first.expected_answer)} in {a.name}, but "
                f"{shown(second.expected_answer)} in {b.name}. Correct one of them."
            )


def _same_answer(first: str | None, second: str | None, policy: Policy) -> bool:
    if first is None or second is None or first == second:
        return first == second
    return cluster([first, second], policy=policy) == [0, 0]


def _common_size(a: Run, b: Run, ids: Sequence[str], n: int | None) -> int:
    of_a, of_b = a.sample_sizes(ids), b.sample_sizes(ids)
    common = of_a & of_b
    if not common or (n is not None and n not in common):
        wanted = (
            "the runs have no number of samples in common" if n is None else f"no values for {n} samples in both runs"
        )
        available = ", ".join(map(str, sorted(common))) or "none"
        raise InputError(
            f"{wanted}: {a.name} has up to {max(of_a, default=0)}, {b.name} up to {max(of_b, default=0)}. "
            f"Numbers that both have: {available}."
        )
    return max(common) if n is None else n


def _names(values: Iterable[MetricKey]) -> str:
    return ", ".join(title(*key) for key in values) or "none"
