"""Scoring rules: what to ask the evaluator next, or nothing. Live runs and replays share them.

- `all` scores every solution that the strategy may choose from.
- `exact` stops when no further score can change the answer.
- `lazy` stops when the leading answer is clearly ahead, so it may choose another answer than `all`.

A *call* is one check of one distinct solution. Most evaluators make one check. `verdicts:` makes several, and the score
is their mean. Within a cluster, every solution gets its first check before any gets a second.
"""

import math
from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass
from typing import Literal, Protocol

from quorum.errors import InputError
from quorum.reranking.clusters import Cluster
from quorum.reranking.strategies import Strategy, eligible, plain_score
from quorum.types import Candidate

Call = tuple[Candidate, int]  # a solution, and the number of a check
Ask = Callable[[Sequence[Call]], Sequence[float | None]]  # makes calls at once; None where one fails
MIN_BATCH = 3  # calls in a round
MIN_LEAD = 1.8  # standard deviations, at which `lazy` stops; chosen on one set of MATH, see docs/results.md
MAX_LAZY_ROUNDS = 32  # its rounds are larger if all calls would take more of them
TIE = 1e-8  # sums closer than this may be equal when they are rounded


class ClusterChecks:
    """The checks of one cluster's solutions so far, and what they say about its scores.

    Args:
        key: equal for solutions that get the same score, which are then checked only once.
    """

    def __init__(self, cluster: Cluster, num_checks: int, key: Callable[[Candidate], Hashable]) -> None:
        same: dict[Hashable, list[Candidate]] = {}
        for candidate in cluster.candidates:
            same.setdefault(key(candidate), []).append(candidate)
        self.solutions = sorted(same.values(), key=len, reverse=True)
        self.results: list[list[float | None]] = [[] for _ in self.solutions]
        self.num_votes, self._num_checks = len(cluster), num_checks
        self.num_left = num_checks * len(self.solutions)
        self.num_made = self._num_clear = 0
        self._sum = 0.0
        self.mean = 0.5  # the expected result of the next call, from a uniform prior
        self.call_weight = self.num_votes / self.num_left  # how much of the summed score one call stands for
        self._totals: dict[tuple[str, float], float] = {}  # until the next result

    def next_calls(self, count: int) -> list[Call]:
        """Solutions start with different checks, in case that some checks are stricter than others."""
        calls = []
        for number in range(self.num_made, self.num_made + min(count, self.num_left)):
            turn, solution = divmod(number, len(self.solutions))
            candidate = self.solutions[solution][0]
            calls.append((candidate, (candidate.sample + turn) % self._num_checks))
        return calls

    def add(self, result: float | None) -> None:
        """Add the result of the next call."""
        result = None if result is None or math.isnan(result) else result
        self.results[self.num_made % len(self.solutions)].append(result)
        self.num_made, self.num_left = self.num_made + 1, self.num_left - 1
        self._num_clear, self._sum = self._num_clear + (result is not None), self._sum + (result or 0.0)
        self.mean = (self._sum + 1) / (self._num_clear + 2)
        self._totals.clear()

    def scores(self, missing: float | None) -> list[float | None]:
        """The score of each solution if all its missing checks gave this result, or failed."""
        if self._num_checks == 1:
            return [results[0] if results else missing for results in self.results]
        scores: list[float | None] = []
        for results in self.results:
            clear = [result for result in results if result is not None]
            clear += [] if missing is None else [missing] * (self._num_checks - len(results))
            scores.append(math.fsum(clear) / len(clear) if clear else None)
        return scores

    def total(self, strategy: Strategy, missing: float) -> float:
        """What the strategy ranks the cluster by, with this in place of what is unknown; 0 and 1 give its bounds."""
        if (key := (strategy.name, missing)) not in self._totals:
            self._totals[key] = self._total(strategy, missing)
        return self._totals[key]

    def _total(self, strategy: Strategy, missing: float) -> float:
        scores = self.scores(missing)
        if strategy.rank_by == "sum" and strategy.weight is not plain_score:  # which may fall where the score rises
            is_open = (len(results) < self._num_checks for results in self.results)
            scores = [
                None if s is None or still else strategy.weight(s) for s, still in zip(scores, is_open, strict=True)
            ]
        values = [missing if score is None else score for score in scores]
        if strategy.rank_by == "max":
            return max(values)
        if len(values) == self.num_votes:
            return sum(values)
        return sum(len(same) * value for same, value in zip(self.solutions, values, strict=True))

    @property
    def has_failed(self) -> bool:
        """Whether any check so far gave no result."""
        return self._num_clear < self.num_made

    def variance(self, num_more: int = 0) -> float:
        """Of the summed score, also after more calls. The missing results are beta-binomial at worst."""
        if self.num_left <= num_more:
            return 0.0
        left, seen = self.num_left - num_more, self._num_clear + num_more + 2
        return self.call_weight**2 * left * self.mean * (1 - self.mean) * (seen + left) / (seen + 1)


Round = Mapping[ClusterChecks, int]  # the number of calls for each cluster


class ScoringRule(Protocol):
    def check(self, strategy: Strategy) -> None:
        """Raise an InputError if the rule cannot follow a strategy."""

    def next_round(self, clusters: Sequence[ClusterChecks], strategy: Strategy, k: int) -> Round:
        """The calls to make at once; none to stop."""


class All:
    def check(self, strategy: Strategy) -> None:
        pass

    def next_round(self, clusters: Sequence[ClusterChecks], strategy: Strategy, k: int) -> Round:
        return {cluster: cluster.num_left for cluster in clusters}


class Exact(All):
    """Checks the cluster that can still get furthest, until the least that it gets is more than any other can."""

    def next_round(self, clusters: Sequence[ClusterChecks], strategy: Strategy, k: int) -> Round:
        if len(clusters) < 2:
            return {}
        is_plain_sum = strategy.rank_by == "sum" and strategy.weight is plain_score
        is_cut_by_scores = strategy.among == "best" or (strategy.among == "largest" and len(clusters) > k)
        if strategy.rank_by == "size" or (is_cut_by_scores and (strategy.among == "best" or not is_plain_sum)):
            return super().next_round(clusters, strategy, k)  # any score can change which samples take part
        highest = {cluster: cluster.total(strategy, 1.0) for cluster in clusters}
        leader, *others = sorted(clusters, key=lambda cluster: -highest[cluster])
        lowest = leader.total(strategy, 0.0)
        threats = [cluster for cluster in others if highest[cluster] > lowest - TIE]
        if not threats:
            return {}
        if any(cluster.has_failed for cluster in clusters) and not any(c.num_left for c in (leader, *threats)):
            return super().next_round(clusters, strategy, k)  # a missing score counts as the mean of all others
        if strategy.rank_by == "max":  # rivals can only be ruled out one by one
            return {cluster: len(cluster.solutions) for cluster in (leader, *threats)}
        if not leader.num_left:
            return dict.fromkeys(threats, MIN_BATCH)
        needed = (highest[threats[0]] - lowest) / leader.call_weight  # if all of them approve
        return {leader: max(MIN_BATCH, math.ceil(needed / 2))}


class Lazy:
    """Estimates each summed score, and checks the leader and its closest rival until the lead is clear."""

    def check(self, strategy: Strategy) -> None:
        if strategy.rank_by != "sum" or strategy.among == "best" or strategy.weight is not plain_score:
            raise InputError(
                f"--scoring lazy estimates summed scores, and strategy {strategy.name} depends on single ones. Use "
                "--scoring exact, or the strategy w.rr."
            )

    def next_round(self, clusters: Sequence[ClusterChecks], strategy: Strategy, k: int) -> Round:
        sums = {cluster: cluster.total(strategy, cluster.mean) for cluster in clusters}
        leader, *others = sorted(clusters, key=lambda cluster: (-sums[cluster], -cluster.num_votes))
        own_variance = leader.variance()
        variances = {cluster: own_variance + cluster.variance() for cluster in others}
        leads = {c: (sums[leader] - sums[c]) / math.sqrt(variance) for c, variance in variances.items() if variance}
        rival = min(leads, key=leads.__getitem__, default=None)
        if rival is None or leads[rival] >= MIN_LEAD:
            return {}
        calls, num_all = {leader: 0, rival: 0}, sum(cluster.num_made + cluster.num_left for cluster in clusters)
        gains = {cluster: cluster.variance() - cluster.variance(1) for cluster in calls}
        for _ in range(max(MIN_BATCH, num_all // MAX_LAZY_ROUNDS)):
            best = max(gains, key=gains.__getitem__)
            calls[best] += 1
            gains[best] = best.variance(calls[best]) - best.variance(calls[best] + 1)
        return calls


ScoringName = Literal["all", "exact", "lazy"]
ALL, EXACT, LAZY = "all", "exact", "lazy"
SCORING_RULES: dict[str, ScoringRule] = {ALL: All(), EXACT: Exact(), LAZY: Lazy()}


@dataclass(frozen=True)
class PartialScores:
    """What a scoring rule has asked for.

    Attributes:
        scores: by sample index, the mean of its checks so far; None if they all failed. Unchecked samples are missing.
        estimates: the same with missing checks at their expected result. The strategy chooses with these.
        num_calls, num_left: calls that were made, and those that `all` would have added.
    """

    scores: dict[int, float | None]
    estimates: dict[int, float | None]
    num_calls: int
    num_left: int
    num_rounds: int

    def note(self, rule: str) -> str | None:
        """What was scored, as a sentence; None if that is everything."""
        if not self.num_left:
            return None
        return (
            f"The scoring rule {rule} made {self.num_calls} of {self.num_calls + self.num_left} calls of the "
            f"evaluator, for {len(self.scores)} of {len(self.estimates)} samples."
        )


def score_by_rule(
    rule: str,
    strategy: Strategy,
    clusters: Sequence[Cluster],
    ask: Ask,
    *,
    k: int,
    num_checks: int,
    key: Callable[[Candidate], Hashable] = lambda candidate: candidate.sample,
) -> PartialScores:
    """Make the calls that a rule asks for, a round at a time; see `ClusterChecks` for `key`."""
    checked = [ClusterChecks(cluster, num_checks, key) for cluster in eligible(strategy, clusters, k)]
    num_calls = num_rounds = 0
    while checked:
        counts = SCORING_RULES[rule].next_round(checked, strategy, k)
        calls = [(cluster, call) for cluster, count in counts.items() for call in cluster.next_calls(count)]
        if not calls:
            break
        for (cluster, _), result in zip(calls, ask([call for _, call in calls]), strict=True):
            cluster.add(result)
        num_calls, num_rounds = num_calls + len(calls), num_rounds + 1
    scores, estimates = dict[int, float | None](), dict[int, float | None]()
    for cluster in checked:
        columns = cluster.solutions, cluster.results, cluster.scores(None), cluster.scores(cluster.mean)
        for same, results, score, estimate in zip(*columns, strict=True):
            for candidate in same:
                estimates[candidate.sample] = estimate
                if results:
                    scores[candidate.sample] = score
    return PartialScores(scores, estimates, num_calls, sum(cluster.num_left for cluster in checked), num_rounds)


def replay_rule(
    rule: str, strategy: Strategy, clusters: Sequence[Cluster], *, k: int, has_texts: bool = False
) -> PartialScores:
    """Apply a rule to the scores and verdicts that the candidates have.

    Args:
        has_texts: whether their texts are whole. Equal ones with equal results then count once, as in a live run.
    """
    num_checks = recorded_checks([candidate for cluster in clusters for candidate in cluster.candidates])

    def ask(calls: Sequence[Call]) -> list[float | None]:
        return [c.verdicts[check] if num_checks > 1 and c.verdicts else c.score for c, check in calls]

    def key(c: Candidate) -> Hashable:
        return (c.generation, c.score, c.verdicts) if has_texts and c.generation else c.sample

    return score_by_rule(rule, strategy, clusters, ask, k=k, num_checks=num_checks, key=key)


def recorded_checks(candidates: Sequence[Candidate]) -> int:
    """The number of checks behind each score; 1 unless all scored candidates have equally many verdicts."""
    counts = {len(candidate.verdicts) for candidate in candidates if candidate.verdicts or candidate.score is not None}
    return max(1, counts.pop()) if len(counts) == 1 else 1
