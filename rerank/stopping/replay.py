"""Replay stopping rules on saved samples: the samples they would have drawn, and the accuracy it costs.

The samples of a problem are replayed in random orders, because their order in a file is often not random.

Shapes: P problems, O orders.
"""

import hashlib
import itertools
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cache, cached_property, partial
from typing import NamedTuple

import numpy as np
import numpy.typing as npt

from quorum.errors import InputError
from quorum.reranking.clusters import build_clusters, is_scored, only_ranked
from quorum.reranking.estimators.intervals import ConfidenceInterval, compare, exact_lower, interval
from quorum.reranking.grading.grade import GradedProblem, has_scores
from quorum.reranking.missing_scores import with_neutral_scores
from quorum.reranking.scoring_rules import EXACT, replay_rule
from quorum.reranking.stopping.monitor import Reason
from quorum.reranking.stopping.rules import Lossless, StopRule, parse_rule, settling_strategies
from quorum.reranking.stopping.vectorized import Stop, first_stops
from quorum.reranking.strategies import DEFAULT_K, DEFAULT_TOP_N, STRATEGIES, VOTE, find_strategy, select, weigh
from quorum.types import Candidate, FloatArray

DEFAULT_ORDERS = 4
CHUNK_SAMPLES = 65_536  # to follow at once


@dataclass(frozen=True, slots=True, eq=False)
class Replay:
    """One rule on every problem, in several orders.

    Attributes:
        rule: the stopping rule.
        strategy: the strategy that selects.
        budget: maximum number of samples per problem.
        used: samples drawn; (P, O) like all arrays.
        answered: samples drawn that have an answer.
        same: 1 if the answer is that of the full budget, otherwise 0.
        outvoted: 1 if another answer has a larger total in the full budget. This leaves out answers that differ only
            because of a tie.
        correct: 1 if the answer is correct.
        full_correct: 1 if the answer of the full budget is correct.
        reasons: how often each reason ended the sampling.
    """

    rule: StopRule
    strategy: str
    budget: int
    used: FloatArray
    answered: FloatArray
    same: FloatArray
    outvoted: FloatArray
    correct: FloatArray
    full_correct: FloatArray
    reasons: dict[Reason, int]


class _Outcome(NamedTuple):
    """The array fields of a `Replay` for one problem in one order."""

    used: int
    answered: int
    same: bool
    outvoted: bool
    correct: bool
    full_correct: bool


def replay(
    problems: Sequence[GradedProblem],
    rules: Sequence[StopRule],
    *,
    strategy: str = VOTE,
    budget: int | None = None,
    num_orders: int = DEFAULT_ORDERS,
    seed: int = 0,
) -> list[Replay]:
    """Replay each rule on the same orders.

    Args:
        problems: graded.
        rules: the stopping rules.
        strategy: the strategy that selects.
        budget: number of samples per problem; None for the smallest number of any problem.
        num_orders: number of random orders per problem.
        seed: for the orders, which do not depend on the other problems.

    Raises:
        InputError: no problems, a budget above the samples of a problem, or a rule that does not fit the strategy.
    """
    if not problems:
        raise InputError("there are no problems to replay stopping rules on")
    if not all(rule.counts_in_order for rule in rules):
        raise InputError("a race depends on the lengths of the samples. Replay it with `quorum plan`.")
    smallest = min(len(problem.candidates) for problem in problems)
    size = smallest if budget is None else budget
    if not 1 <= size <= smallest:
        raise InputError(f"`budget` must be 1 to {smallest}, the smallest number of samples of a problem; got {size}")
    outcomes = np.empty((len(rules), len(_Outcome._fields), len(problems) * num_orders))
    reasons = [Counter[Reason]() for _ in rules]
    orders = (
        OrderedSamples(problem, order[:size].tolist(), strategy)
        for problem in problems
        for order in random_orders(problem, num_orders, seed)
    )
    number = 0
    while chunk := list(itertools.islice(orders, max(1, CHUNK_SAMPLES // size))):
        for r, stops in enumerate(stops_of(chunk, rules, strategy)):
            for i, (samples, (num_used, reason)) in enumerate(zip(chunk, stops, strict=True)):
                outcomes[r, :, number + i] = samples.outcome(num_used)
                reasons[r][reason] += 1
        number += len(chunk)
    by_problem = outcomes.reshape(len(rules), len(_Outcome._fields), len(problems), num_orders)
    return [
        Replay(
            rule, strategy, size, **dict(zip(_Outcome._fields, by_problem[r], strict=True)), reasons=dict(reasons[r])
        )
        for r, rule in enumerate(rules)
    ]


def stops_of(orders: Sequence["OrderedSamples"], rules: Sequence[StopRule], strategy: str) -> list[list[Stop]]:
    """When each rule stops each order."""
    if strategy not in settling_strategies():
        return [[order.stop(rule) for order in orders] for rule in rules]
    clusters, votes, can_lead = (np.array(values) for values in zip(*(order.votes for order in orders), strict=True))
    stops = first_stops(rules, clusters, np.nan_to_num(votes), can_lead)
    for i in np.flatnonzero((np.isnan(votes) & (clusters > 0)).any(axis=1)):  # only the monitor knows missing scores
        for rule, own in zip(rules, stops, strict=True):
            own[i] = orders[int(i)].stop(rule)
    return stops


class OrderedSamples:
    """Samples of a problem in one order, with their position as sample index."""

    def __init__(self, problem: GradedProblem, order: list[int], strategy: str) -> None:
        self._is_correct, self._strategy = problem.is_correct, strategy
        self._scored = any(map(is_scored, problem.candidates))
        chosen = [problem.candidates[i] for i in order]
        self._candidates = [Candidate(place, given.answer, given.score) for place, given in enumerate(chosen)]
        self._labels = [problem.labels[i] for i in order]
        self._selected = cache(self._select)

    @property
    def votes(self) -> tuple[list[int], list[float], list[bool]]:
        """The arguments of `first_stops`."""
        strategy, numbers = STRATEGIES[self._strategy], dict[int, int]()
        clusters = [0 if own is None else numbers.setdefault(own, len(numbers) + 1) for own in self._labels]
        return (
            clusters,
            [weigh(strategy, candidate.score) for candidate in self._candidates],
            [
                own > 0 and (not strategy.needs_scores or is_scored(candidate))
                for own, candidate in zip(clusters, self._candidates, strict=True)
            ],
        )

    def stop(self, rule: StopRule) -> Stop:
        """The number of samples after which the rule stops, and why."""
        most, reason = self._decided if rule.is_guaranteed else (len(self._labels), "budget")
        return (None if rule.is_exact else self._first_stop(rule, most)) or (most, reason)

    @cached_property
    def _decided(self) -> Stop:
        """When the remaining samples can no longer change the answer. The rules with a guarantee share this."""
        stop = self._first_stop(Lossless(), len(self._labels), ends_when_decided=True)
        return stop or (len(self._labels), "budget")

    def _first_stop(self, rule: StopRule, most: int, *, ends_when_decided: bool = False) -> Stop | None:
        budget = len(self._labels)
        monitor = rule.start(
            strategy=self._strategy, budget=budget, scored=self._scored, ends_when_decided=ends_when_decided
        )
        for candidate, label in zip(self._candidates[:most], self._labels[:most], strict=True):
            monitor.add(candidate.sample, label, candidate.score)
            if (reason := monitor.reason) is not None:
                return candidate.sample + 1, reason
        return None

    def outcome(self, num_used: int) -> _Outcome:
        """The result with only the first samples, compared with that of all samples."""
        label, full = self._selected(num_used), self._selected(len(self._labels))
        return _Outcome(
            used=num_used,
            answered=sum(own is not None for own in self._labels[:num_used]),
            same=label == full,
            outvoted=label != full and self._is_outvoted(label),
            correct=self._is_correct(label),
            full_correct=self._is_correct(full),
        )

    def _select(self, num_samples: int) -> int | None:
        """The cluster that the strategy selects from the first samples."""
        samples = self._candidates[:num_samples], self._labels[:num_samples]
        selection = select(self._strategy, *samples)
        if selection is None and find_strategy(self._strategy).needs_scores:
            selection = select(VOTE, *samples)
        return None if selection is None else self._labels[selection.sample]

    def _is_outvoted(self, label: int | None) -> bool:
        """Whether another cluster has a larger total in the full budget."""
        vote, clusters = partial(weigh, find_strategy(self._strategy)), build_clusters(self._candidates, self._labels)
        totals = {
            self._labels[cluster.first_sample]: sum(vote(candidate.score) for candidate in cluster.candidates)
            for cluster in with_neutral_scores(clusters)
        }
        return bool(totals) and (label is None or max(totals.values()) > totals[label] + 1e-9)


def random_orders(problem: GradedProblem, num_orders: int, seed: int) -> npt.NDArray[np.int64]:
    """Random orders of the problem's samples, which depend on the seed and the problem's id only; (O, N)."""
    digest = hashlib.sha256(f"{seed}\nstopping\n{problem.problem.id}".encode()).digest()
    stream = np.random.default_rng(int.from_bytes(digest[:16], "big"))
    return stream.random((num_orders, len(problem.candidates))).argsort(axis=1)


DELTA = 0.05
GUARANTEED_RULES = ("lossless", "anytime:0.05", "budget:0.05")
COMPARED_RULES = ("beta:0.95", "share:0.75")
# From cautious to eager. The report names the most eager one that is shown to change few answers on average.
EAGER_RULES = tuple(f"budget:{delta}" for delta in (0.05, 0.1, 0.2, 0.3, 0.5, 0.7, 0.9))


@dataclass(frozen=True, slots=True)
class StopSummary:
    """One rule on all problems. Shares are fractions, with 95% intervals over problems.

    Attributes:
        rule: for example "anytime:0.05".
        strategy: the strategy that selects.
        budget: maximum number of samples per problem.
        used: share of the budget that was drawn.
        changed: share of answers that differ from those of the full budget.
        outvoted: share of answers that are not the largest in the full budget. The other changed answers are ties.
        accuracy: accuracy with the rule.
        full_accuracy: accuracy with the full budget.
        difference: accuracy minus full accuracy, paired.
        reasons: how often each reason ended the sampling.
    """

    rule: str
    strategy: str
    budget: int
    used: float
    used_low: float
    used_high: float
    changed: float
    changed_low: float
    changed_high: float
    outvoted: float
    accuracy: float
    full_accuracy: float
    difference: float
    difference_low: float
    difference_high: float
    reasons: dict[str, int]


@dataclass(frozen=True, slots=True)
class ScoringSummary:
    """How many samples the evaluator scores for a strategy, as shares of the samples with an answer.

    Attributes:
        eligible: scoring everything that the strategy may choose from.
        needed: scoring until no other score can change the answer.
    """

    strategy: str
    k: int | None
    eligible: float
    needed: float


@dataclass(frozen=True, slots=True)
class StoppingReport:
    """The replay of a file.

    Attributes:
        num_problems: number of problems.
        num_orders: random orders per problem.
        budget: maximum number of samples per problem.
        rules: by strategy, cautious rules first.
        on_average: for each strategy, the most eager of EAGER_RULES that is shown (with 95% confidence) to change at
            most DELTA of the answers; None if there is none.
        scoring: empty without scores.
    """

    num_problems: int
    num_orders: int
    budget: int
    rules: tuple[StopSummary, ...]
    on_average: dict[str, str | None]
    scoring: tuple[ScoringSummary, ...]


def stopping_report(
    problems: Sequence[GradedProblem],
    *,
    ks: Sequence[int] = (DEFAULT_K,),
    top_ns: Sequence[int] = (DEFAULT_TOP_N,),
    num_orders: int = DEFAULT_ORDERS,
    seed: int = 0,
) -> StoppingReport:
    """Replay the rules with every strategy that they work with.

    Args:
        problems: graded. The budget is the smallest number of samples of a problem.
        ks, top_ns: parameters of the strategies in `scoring`.
        num_orders: random orders per problem.
        seed: for the orders and intervals.
    """
    summaries: list[StopSummary] = []
    on_average: dict[str, str | None] = {}
    are_scored = has_scores(problems)
    has_weights = are_scored and not any(only_ranked(problem.clusters) for problem in problems)
    rules = [parse_rule(text) for text in dict.fromkeys((*GUARANTEED_RULES, *EAGER_RULES, *COMPARED_RULES))]
    for strategy in settling_strategies():
        if has_weights or not STRATEGIES[strategy].needs_scores:
            replays = replay(problems, rules, strategy=strategy, num_orders=num_orders, seed=seed)
            chosen = most_eager([r for r in replays if str(r.rule) in EAGER_RULES])
            on_average[strategy] = None if chosen is None else str(chosen)
            shown = {*GUARANTEED_RULES, *(COMPARED_RULES if strategy == VOTE else ()), str(chosen)}
            summaries += [summarise(r, seed=seed) for r in replays if str(r.rule) in shown]
    return StoppingReport(
        num_problems=len(problems),
        num_orders=num_orders,
        budget=summaries[0].budget,
        rules=tuple(summaries),
        on_average=on_average,
        scoring=scoring_costs(problems, ks=ks, top_ns=top_ns) if are_scored else (),
    )


def summarise(replayed: Replay, *, seed: int = 0) -> StopSummary:
    """The means of a replay with their intervals over problems."""
    used_P = replayed.used.mean(axis=1) / replayed.budget
    changed_P = 1 - replayed.same.mean(axis=1)
    correct_P, full_P = replayed.correct.mean(axis=1), replayed.full_correct.mean(axis=1)
    used, changed = interval(used_P, seed=seed), interval(changed_P, seed=seed)
    compared = compare(correct_P, full_P, seed=seed)
    if replayed.rule.is_exact:  # proven, so there is nothing to estimate
        changed, compared = ConfidenceInterval(0.0, 0.0, "wilson"), replace(compared, low=0.0, high=0.0)
    return StopSummary(
        rule=str(replayed.rule),
        strategy=replayed.strategy,
        budget=replayed.budget,
        used=float(used_P.mean()),
        used_low=used.low,
        used_high=used.high,
        changed=float(changed_P.mean()),
        changed_low=changed.low,
        changed_high=changed.high,
        outvoted=float(replayed.outvoted.mean()),
        accuracy=float(correct_P.mean()),
        full_accuracy=float(full_P.mean()),
        difference=compared.difference,
        difference_low=compared.low,
        difference_high=compared.high,
        reasons={str(reason): count for reason, count in sorted(replayed.reasons.items())},
    )


def most_eager(replays: Sequence[Replay]) -> StopRule | None:
    """The most eager rule that is shown, with 95% confidence, to change at most DELTA of the answers.

    Tests the rules from cautious to eager and stops at the first that fails. So the chance of accepting any rule that
    changes more is at most 5%, without a correction for the number of rules. Only one order of each problem counts:
    problems are independent, orders of one problem are not.

    Args:
        replays: from cautious to eager.

    Source: fixed-sequence testing in Learn then Test, arXiv:2110.01052; the exact bound of Clopper and Pearson 1934.
    """
    chosen = None
    for replayed in replays:
        if changed_bound(replayed.same[:, 0]) > DELTA:
            break
        chosen = replayed.rule
    return chosen


def changed_bound(same_P: FloatArray) -> float:
    """Upper bound of the share of changed answers with 95% confidence; `same_P` is 0 or 1 per problem."""
    return 1 - float(exact_lower(np.array([same_P.sum()]), len(same_P), alpha=0.05)[0])


def scoring_costs(
    problems: Sequence[GradedProblem], *, ks: Sequence[int], top_ns: Sequence[int]
) -> tuple[ScoringSummary, ...]:
    """How much of all samples the evaluator has to score for each strategy."""
    costs, num_all = [], max(1, sum(len(cluster) for problem in problems for cluster in problem.clusters))
    for name, strategy in STRATEGIES.items():
        values = {"k": ks, "n": top_ns, None: (None,)}[strategy.parameter]
        for value in values:
            num_eligible = num_needed = 0.0
            for problem in problems if strategy.needs_scores else ():
                asked = replay_rule(EXACT, strategy, problem.clusters, k=value or 1)
                num_eligible += len(asked.estimates)
                num_needed += len(asked.estimates) * asked.num_calls / max(1, asked.num_calls + asked.num_left)
            costs.append(ScoringSummary(name, value, num_eligible / num_all, num_needed / num_all))
    return tuple(costs)
