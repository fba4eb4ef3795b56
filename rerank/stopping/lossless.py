"""Whether the selected answer is decided, whatever the samples that remain will say.

The unknowns are bounded. A sample whose score is pending adds a weight between 0 and 1; a sample that is not drawn yet
can join any cluster, found a new one or have no answer. So every cluster has a lowest key, which it has already, and
a highest key, which it would have if all remaining samples joined it and all unknown scores were 1. Keys are ordered as
`strategies.py` orders clusters, ties included. If the leader's lowest key is above the highest key of every rival, it
is selected in every outcome. For maj1 without scores the converse holds too, so the rule stops as early as possible.

Strategies that look at the K largest clusters need two more checks. The leader must stay among them: K clusters must
not be able to pass it in size with the samples that remain. And only rivals that can become one of them count.

For strategies that look at the n best-scored samples, let e unknown scores end up among the n best. They replace the e
worst of these. The leader is safe if, for each possible e, its total over the other n - e is above that of every rival
plus e.

Only the answer is decided, not which of its solutions is shown: one with a better score might still come.
"""

import math
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field, replace

from quorum.reranking.clusters import SUM_DECIMALS, Order, by_index
from quorum.reranking.strategies import Strategy, Weight, plain_score, weigh

Key = tuple[float, float, float]


@dataclass(slots=True)
class Standing:
    """One cluster so far.

    Attributes:
        first: the first place of its samples in the order that breaks ties.
        votes: number of samples in it.
        scored: (score, place) of the samples with a score.
        pending: the samples whose score is missing or not known yet, by index, each with its place.
        coming: the first place of the samples that may still join it.
    """

    first: float
    votes: int = 0
    scored: list[tuple[float, int]] = field(default_factory=list)
    pending: dict[int, int] = field(default_factory=dict)
    coming: float = math.inf

    def key(self, strategy: Strategy, *, more: int = 0, num_ones: int = 0) -> Key | None:
        """The key that the strategy ranks the cluster by.

        Args:
            strategy: the one that selects.
            more: samples that join the cluster.
            num_ones: unknown scores that turn out to be 1; the others add nothing.

        Returns:
            The key, or None if the strategy ranks by scores and there are none.
        """
        if not strategy.needs_scores:
            return self.votes + more, 0, -min(self.first, self.coming)
        if strategy.rank_by == "size":
            return self.size_key(more=more, num_ones=num_ones)
        if not self.scored and not num_ones:
            return None
        if strategy.rank_by == "sum":
            return self._total(strategy.weight, num_ones), self.votes + more, -min(self.first, self.coming)
        keys: list[Key] = [(score, 0, -place) for score, place in self.scored]
        if num_ones:
            keys.append((1.0, 0, -min(*self.pending.values(), self.coming, math.inf)))
        return max(keys)

    def size_key(self, *, more: int = 0, num_ones: int = 0) -> Key:
        """The key that decides which clusters are the largest."""
        return self.votes + more, self._total(plain_score, num_ones), -min(self.first, self.coming)

    def _total(self, weight: Weight, num_ones: int) -> float:
        # fsum rounds the exact sum once, so no weights in [0, 1] can add up to more than this bound.
        return round(math.fsum([*(weight(score) for score, _ in self.scored), num_ones]), SUM_DECIMALS)


class Tally:
    """The samples of one problem as they arrive.

    Args:
        scored: whether an evaluator may score them.
        order: breaks ties.

    Attributes:
        missing: samples below `next_sample` that are still to come.
    """

    def __init__(self, *, scored: bool, order: Order = by_index) -> None:
        self.scored = scored
        self._order = order
        self.standings: dict[int, Standing] = {}
        self.num_samples = 0
        self.next_sample = 0
        self.missing: list[int] = []
        self.num_unscored = 0

    def add(self, sample: int, label: int | None, score: float | None, *, pending: bool = False) -> None:
        """Count a sample.

        Args:
            sample: its index, above those counted before.
            label: its cluster; None for no answer.
            score: in [0, 1]; None for a missing score.
            pending: whether the score is still to come.
        """
        self.num_samples += 1
        self.next_sample = sample + 1
        if label is None:
            return
        place = self._order(sample)
        standing = self.standings.setdefault(label, Standing(place))
        standing.first = min(standing.first, place)
        standing.votes += 1
        standing.pending[sample] = place
        if not pending:
            self.set_score(label, sample, score)

    def set_score(self, label: int, sample: int, score: float | None) -> None:
        """Set a pending score; None if the evaluator could not give one."""
        standing = self.standings[label]
        if score is not None and not math.isnan(score):
            standing.scored.append((score, standing.pending.pop(sample)))
        elif self.scored:
            self.num_unscored += 1  # it stays unknown, since it counts as the mean of all scores
        else:
            del standing.pending[sample]

    @property
    def num_pending(self) -> int:
        """Number of samples whose score is still to come."""
        return sum(len(standing.pending) for standing in self.standings.values()) - self.num_unscored

    def leader(self, strategy: Strategy, *, among: list[int] | None = None) -> int | None:
        """The cluster that ranks first by the samples and scores so far; None if there is none."""
        labels = self.standings if among is None else among
        keys = {label: key for label in labels if (key := self.standings[label].key(strategy)) is not None}
        return max(keys, key=lambda label: keys[label], default=None)

    def largest(self) -> list[int]:
        """The clusters, largest first."""
        return sorted(self.standings, key=lambda label: self.standings[label].size_key(), reverse=True)

    def rivals(self, label: int, remaining: int) -> Iterator[Standing]:
        """The other clusters and, if samples remain, a new cluster that may still appear."""
        later = range(self.next_sample, self.next_sample + remaining - len(self.missing))
        coming = min(map(self._order, [*self.missing, *later]), default=math.inf)
        yield from (replace(standing, coming=coming) for other, standing in self.standings.items() if other != label)
        if remaining:
            yield Standing(coming, coming=coming)

    def num_unknown(self, standing: Standing, more: int) -> int:
        """The number of unknown scores in a cluster if `more` samples joined it."""
        return len(standing.pending) + (more if self.scored else 0)


def is_decided(tally: Tally, strategy: Strategy, *, remaining: int, k: int, top_n: int) -> bool:
    """Whether the strategy selects the same cluster in every outcome.

    Args:
        tally: the samples so far.
        strategy: the one that selects.
        remaining: number of samples that may still be drawn.
        k, top_n: see `quorum.reranking.strategies.select`.

    Returns:
        True only if it is certain. For maj1 without scores, False means that some outcome changes the answer.
    """
    if not remaining and not tally.num_pending:
        return True
    if strategy.among == "first":
        return tally.num_samples > 0 and not tally.missing
    if strategy.among == "best" and strategy.rank_by != "max":  # the best score of all is among the n best
        return _is_decided_among_best(tally, strategy, remaining, top_n)
    leader = tally.leader(strategy, among=tally.largest()[:k] if strategy.among == "largest" else None)
    if leader is None:
        return False
    if strategy.compares_single_scores and _may_lose_vote(tally, leader, remaining):
        return False
    rivals = list(tally.rivals(leader, remaining))
    if strategy.among == "largest":
        if not _stays_among_largest(tally, leader, remaining, k):
            return False
        rivals = _possibly_among_largest(tally, rivals, remaining, k)
    lowest = tally.standings[leader].key(strategy)
    highest = [r.key(strategy, more=remaining, num_ones=tally.num_unknown(r, remaining)) for r in rivals]
    return lowest is not None and all(key is None or key < lowest for key in highest)


def _may_lose_vote(tally: Tally, leader: int, remaining: int) -> bool:
    """Whether missing scores may leave the choice to a vote that a rival wins; see `missing_scores.py`."""
    votes = tally.standings[leader].votes
    may_all_tie = len({score for standing in tally.standings.values() for score, _ in standing.scored}) == 1
    return any(
        rival.votes + remaining >= (votes if may_all_tie else max(votes, 2 * len(rival.scored) + 1))
        for rival in tally.rivals(leader, remaining)
    )


def _stays_among_largest(tally: Tally, leader: int, remaining: int, k: int) -> bool:
    """Whether no outcome puts k clusters above the leader in size."""
    own = tally.standings[leader].size_key()
    costs = [_cost_of_passing(tally, rival, own) for rival in tally.rivals(leader, remaining)]
    if remaining:
        costs += costs[-1:] * (k - 1)  # the last is a new cluster, and up to k of them can appear
    cheapest = sorted(costs)[:k]
    return len(cheapest) < k or sum(cheapest) > remaining


def _cost_of_passing(tally: Tally, rival: Standing, own: Key) -> int:
    """The number of samples that a rival needs to rank above a key by size."""
    to_tie = max(0, int(own[0]) - rival.votes)
    highest = rival.size_key(more=to_tie, num_ones=tally.num_unknown(rival, to_tie))
    return to_tie if highest > own else to_tie + 1


def _possibly_among_largest(tally: Tally, rivals: list[Standing], remaining: int, k: int) -> list[Standing]:
    """The rivals that are not certain to stay below k other clusters in size."""
    largest = tally.largest()
    if len(largest) < k:
        return rivals
    # A rival that cannot reach the k-th largest key is not one of the k largest, so all k of them stay above it.
    held = tally.standings[largest[k - 1]].size_key()
    return [r for r in rivals if r.size_key(more=remaining, num_ones=tally.num_unknown(r, remaining)) >= held]


def _is_decided_among_best(tally: Tally, strategy: Strategy, remaining: int, top_n: int) -> bool:
    known = sorted((-score, place, label) for label, s in tally.standings.items() for score, place in s.scored)
    best = Tally(scored=True)
    for minus_score, place, label in known[:top_n]:
        best.add(place, label, -minus_score)
    leader = best.leader(strategy)
    if leader is None or _may_lose_vote(tally, leader, remaining):
        return False
    for num_new in range(1, min(remaining + tally.num_pending + tally.num_unscored, top_n) + 1):
        totals: dict[int, float] = defaultdict(float)
        for minus_score, _, label in known[: top_n - num_new]:
            totals[label] += weigh(strategy, -minus_score)
        lead = totals.pop(leader, 0.0) - max(totals.values(), default=0.0)
        if lead <= num_new + 10**-SUM_DECIMALS:  # sums that are equal when rounded tie
            return False
    return True
