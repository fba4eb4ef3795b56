"""Whether each strategy chooses the correct cluster, in many subsets of samples at once.

The rules are those of `strategies.py`, but use the position in the drawn order instead of the sample index. Clusters
are ranked by an integer key that no two clusters of a subset share.

Shapes: R subsets, S samples in each, C clusters (of the subset with most), M measures, K values of a parameter.
"""

from collections.abc import Sequence
from functools import cached_property
from typing import NamedTuple

import numpy as np
import numpy.typing as npt

from quorum.reranking.clusters import SUM_DECIMALS, TINY
from quorum.reranking.estimators.exact import Ballot, BoolArray, IntArray, units_per_score
from quorum.reranking.strategies import STRATEGIES, VOTE, Strategy, Weight, plain_score
from quorum.types import FloatArray

ABSENT = -1  # below every key


class Measure(NamedTuple):
    """A strategy, "pass" or "majk", with its K or TopN; None where it has neither."""

    name: str
    k: int | None


class Subsets:
    """Subsets of the samples of several problems.

    Args:
        ballots: the problems.
        draws: for each problem, the samples of its subsets in their drawn order; (subsets, S).
    """

    def __init__(self, ballots: Sequence[Ballot], draws: Sequence[IntArray]) -> None:
        starts = np.cumsum([0, *(ballot.num_samples for ballot in ballots)])
        self._ballots = ballots
        self.has_softmax = any(ballot.is_softmax for ballot in ballots)
        self.lacks_scores = any(ballot.lacks_scores for ballot in ballots)
        self._samples_RS = np.concatenate([draw + start for draw, start in zip(draws, starts, strict=False)])
        self.num_drawn = self._samples_RS.shape[1]
        none = max(ballot.num_clusters for ballot in ballots)
        labels_RS = self._drawn([np.where(b.labels == b.num_clusters, none, b.labels) for b in ballots])
        if none > self.num_drawn:  # few of many clusters fit into a small subset, so number those that it has
            labels_RS, none = _renumbered(labels_RS, none)
        self.labels, self.num_clusters = labels_RS, none  # the cluster of each sample, (R, S); C for no answer

    def __len__(self) -> int:
        return len(self._samples_RS)

    @cached_property
    def is_correct(self) -> BoolArray:
        """Whether each cluster is correct; False for one that the subset does not have; (R, C)."""
        is_correct_RC = np.zeros((len(self), self.num_clusters + 1), dtype=np.bool_)
        is_correct_RS = self._drawn([ballot.is_correct for ballot in self._ballots])
        np.put_along_axis(is_correct_RC, self.labels, is_correct_RS, axis=1)
        return is_correct_RC[:, :-1]

    @cached_property
    def ranks(self) -> IntArray:
        """See `Ballot.ranks`; (R, S)."""
        return self._drawn([ballot.ranks for ballot in self._ballots])

    @cached_property
    def preferences(self) -> IntArray:
        """Samples by score, then position; ABSENT without a score; (R, S)."""
        return np.where(self.ranks > 0, self.ranks * self.num_drawn + self.places, ABSENT)

    @property
    def places(self) -> IntArray:
        """The position in the drawn order; greater is earlier; (S,)."""
        return np.arange(self.num_drawn)[::-1]

    def units(self, weight: Weight) -> IntArray:
        """See `Ballot.units`; (R, S)."""
        return self._drawn([ballot.units(weight) for ballot in self._ballots])

    def weights(self, weight: Weight) -> FloatArray:
        return self._drawn([ballot.weights(weight) for ballot in self._ballots])

    @cached_property
    def scores(self) -> FloatArray:
        """See `Ballot.scores`; (R, S)."""
        return self._drawn([ballot.scores for ballot in self._ballots])

    @cached_property
    def is_softmax(self) -> BoolArray:
        """(R, 1)."""
        return self._drawn([np.full(ballot.num_samples, ballot.is_softmax) for ballot in self._ballots])[:, :1]

    def _drawn[Value: np.generic](self, values: Sequence[npt.NDArray[Value]]) -> npt.NDArray[Value]:
        """Look up the drawn samples in an array per problem."""
        drawn: npt.NDArray[Value] = np.concatenate(values)[self._samples_RS]
        return drawn


class NeutralSubsets(Subsets):
    """The same subsets, with the mean of the scores that take part in place of each missing one.

    Args:
        takes_part_RS: the samples that a strategy may choose from.
    """

    def __init__(self, subsets: Subsets, takes_part_RS: BoolArray) -> None:
        self._ballots, self._samples_RS, self.num_drawn = subsets._ballots, subsets._samples_RS, subsets.num_drawn
        self.labels, self.num_clusters, self.has_softmax = subsets.labels, subsets.num_clusters, subsets.has_softmax
        is_known_RS = takes_part_RS & ~np.isnan(subsets.scores)
        self.has_scores: BoolArray = is_known_RS.any(axis=1)
        self._is_filled_RS = takes_part_RS & ~is_known_RS & self.has_scores[:, None]
        known_RS = np.where(is_known_RS, subsets.scores, 0.0)
        mean_R1 = known_RS.sum(axis=1, keepdims=True) / is_known_RS.sum(axis=1, keepdims=True).clip(min=1)
        mean_R1 = np.where(subsets.is_softmax, mean_R1, mean_R1.round(SUM_DECIMALS))
        lowest_R1 = np.where(is_known_RS, subsets.scores, 1.0).min(axis=1, keepdims=True)
        highest_R1 = known_RS.max(axis=1, keepdims=True)
        self.would_all_tie: BoolArray = (self._is_filled_RS & (lowest_R1 == highest_R1)).any(axis=1)
        self._mean_R1 = mean_R1.clip(lowest_R1, highest_R1)
        self.scores = np.where(self._is_filled_RS, self._mean_R1, subsets.scores)
        ranks_RS = np.unique(self.scores, return_inverse=True)[1].astype(np.int64).reshape(self.scores.shape) + 1
        self.ranks = np.where(np.isnan(self.scores), 0, ranks_RS)

    def units(self, weight: Weight) -> IntArray:
        scale_RS = self._drawn([np.full(b.num_samples, units_per_score(b.num_samples)) for b in self._ballots])
        units_RS: IntArray = np.rint(self.weights(weight) * scale_RS).astype(np.int64)
        return units_RS

    def weights(self, weight: Weight) -> FloatArray:
        neutral_R1 = np.array([[weight(mean)] for mean in self._mean_R1[:, 0].tolist()])
        return np.where(self._is_filled_RS, neutral_R1, super().weights(weight))


def _renumbered(labels_RS: IntArray, none: int) -> tuple[IntArray, int]:
    """Number the clusters of each subset from 0. Return their numbers, and how many the subset with most has.

    Args:
        none: the number that stands for no answer, above all others; the result uses its own.
    """
    order_RS = labels_RS.argsort(axis=1)
    sorted_RS = np.take_along_axis(labels_RS, order_RS, axis=1)
    places_RS = np.zeros_like(labels_RS)
    places_RS[:, 1:] = np.cumsum(sorted_RS[:, 1:] != sorted_RS[:, :-1], axis=1)
    most = max(1, int(np.where(sorted_RS == none, 0, places_RS + 1).max()))
    places_RS[sorted_RS == none] = most
    numbers_RS = np.empty_like(labels_RS)
    np.put_along_axis(numbers_RS, order_RS, places_RS, axis=1)
    return numbers_RS, most


class ClusterKeys:
    """The keys that rank the clusters of each subset; ABSENT for a cluster that is not ranked.

    Args:
        subsets: the drawn samples.
        top_n: count only the best-scored samples of each subset; None counts all.
    """

    def __init__(self, subsets: Subsets, *, top_n: int | None = None) -> None:
        self._subsets = subsets
        labels_RS = subsets.labels
        if top_n is not None:
            preferences_RS, dropped = subsets.preferences, max(subsets.num_drawn - top_n, 0)
            last_R1 = np.partition(preferences_RS, dropped, axis=1)[:, dropped, None]
            is_counted_RS = (preferences_RS >= last_R1) & (preferences_RS >= 0)
            labels_RS = np.where(is_counted_RS, labels_RS, subsets.num_clusters)
        self._shape = (len(subsets), subsets.num_clusters + 1)  # the last column is for no answer
        self._cells = (np.arange(len(subsets))[:, None] * self._shape[1] + labels_RS).ravel()

    def of(self, strategy: Strategy) -> IntArray:
        """The keys that the strategy ranks clusters by; (R, C)."""
        if strategy.rank_by == "sum":
            return self._by_sum(strategy.weight)
        return self.by_size if strategy.rank_by == "size" else self._by_max

    @cached_property
    def sizes(self) -> IntArray:
        return self._total(None)

    @cached_property
    def is_majority_unscored(self) -> BoolArray:
        """See `missing_scores.is_majority_unscored`; (R,)."""
        is_scored_RC = 2 * self._total((self._subsets.ranks > 0).astype(np.int64)) >= self.sizes
        is_largest_RC = self.sizes == self.sizes.max(axis=1, keepdims=True)
        is_unscored_R: BoolArray = ~(is_largest_RC & is_scored_RC).any(axis=1)
        return is_unscored_R

    def takes_part(self, k: int | None) -> BoolArray:
        """The samples with an answer; with a k, those of clusters as large as the k-th largest; (R, S)."""
        is_eligible_RC = self.sizes > 0
        if k is not None and k < self.sizes.shape[1]:
            is_eligible_RC &= self.sizes >= np.sort(self.sizes, axis=1)[:, -k, None]
        return np.take_along_axis(np.pad(is_eligible_RC, ((0, 0), (0, 1))), self._subsets.labels, axis=1)

    @cached_property
    def by_size(self) -> IntArray:
        """By votes, summed score, first position."""
        size = self._subsets.num_drawn
        sums_RC = self._sums(plain_score)
        key_RC = (self.sizes * (size * units_per_score(size) + 1) + sums_RC) * size + self._earliest
        return np.where(self.sizes > 0, key_RC, ABSENT)

    def _by_sum(self, weight: Weight) -> IntArray:
        """By summed weight, votes, first position."""
        size = self._subsets.num_drawn
        key_RC = (self._sums(weight) * (size + 1) + self.sizes) * size + self._earliest
        return np.where(self._by_max >= 0, key_RC, ABSENT)

    @cached_property
    def _by_max(self) -> IntArray:
        """By the best score and its position."""
        return self._largest(self._subsets.preferences)

    @cached_property
    def _earliest(self) -> IntArray:
        return self._largest(np.tile(self._subsets.places, (self._shape[0], 1)))

    def _sums(self, weight: Weight) -> IntArray:
        """Integers in the order of the summed weights. Those of a softmax can be tiny, so they are ranked."""
        if not self._subsets.has_softmax:
            return self._total(self._subsets.units(weight))
        sums = np.bincount(self._cells, self._subsets.weights(weight).ravel(), self._shape[0] * self._shape[1])
        ranks = np.unique(np.log(np.maximum(sums, TINY)).round(SUM_DECIMALS), return_inverse=True)[1]
        return ranks.astype(np.int64).reshape(self._shape)[:, :-1]

    def _total(self, values_RS: IntArray | None) -> IntArray:
        """The sum over each cluster, exact since it stays below 2^53; None counts samples."""
        weights = None if values_RS is None else values_RS.ravel()
        totals = np.bincount(self._cells, weights=weights, minlength=self._shape[0] * self._shape[1])
        return totals.astype(np.int64).reshape(self._shape)[:, :-1]

    def _largest(self, values_RS: IntArray) -> IntArray:
        """The maximum over each cluster; ABSENT for an empty one."""
        largest = np.full(self._shape[0] * self._shape[1], ABSENT)
        np.maximum.at(largest, self._cells, values_RS.ravel())
        return largest.reshape(self._shape)[:, :-1]

    def ties(self, key_RC: IntArray) -> BoolArray:
        """Whether only the position decides between each cluster of the ranking and the next one; (R, C - 1)."""
        ordered_RC = -np.sort(-(key_RC // self._subsets.num_drawn), axis=1)  # ABSENT // S is ABSENT
        tied: BoolArray = (ordered_RC[:, 1:] == ordered_RC[:, :-1]) & (ordered_RC[:, 1:] >= 0)
        return tied


def outcomes(subsets: Subsets, measures: Sequence[Measure]) -> FloatArray:
    """The probability that the answer chosen from each subset is correct; (R, M).

    0 or 1, except for maj1 and majk, which split ties between equally large clusters.
    """
    keys = ClusterKeys(subsets)
    outcomes_RM = np.empty((len(subsets), len(measures)))
    for name in {measure.name for measure in measures}:
        columns = [m for m, measure in enumerate(measures) if measure.name == name]
        ks = np.array([measures[m].k or 1 for m in columns])
        if not (subsets.lacks_scores and _needs_scores(name)):
            outcomes_RM[:, columns] = _outcomes(name, ks, keys, subsets)
            continue
        vote_R1 = _outcomes(VOTE, ks[:1], keys, subsets)
        for m, k in zip(columns, ks, strict=True):
            neutral, votes_R = _without_gaps(measures[m], keys, subsets)
            scored_R1 = _outcomes(name, np.array([k]), ClusterKeys(neutral), neutral)
            outcomes_RM[:, m] = np.where(votes_R, vote_R1[:, 0], scored_R1[:, 0])
    return outcomes_RM


def depends_on_order(subsets: Subsets, measures: Sequence[Measure]) -> BoolArray:
    """Whether another order of the same samples may change the outcome; (R, M), True where in doubt."""
    keys = ClusterKeys(subsets)
    columns = []
    for measure in measures:
        if subsets.lacks_scores and _needs_scores(measure.name):
            neutral, votes_R = _without_gaps(measure, keys, subsets)
            columns.append(~votes_R & _depends_on_order(measure, ClusterKeys(neutral), neutral))
        else:
            columns.append(_depends_on_order(measure, keys, subsets))
    return np.stack(columns, axis=1)


def _needs_scores(name: str) -> bool:
    return name in STRATEGIES and STRATEGIES[name].needs_scores


def _without_gaps(measure: Measure, keys: ClusterKeys, subsets: Subsets) -> tuple[Subsets, BoolArray]:
    """The subsets as `missing_scores.py` completes them for a strategy, and those in which the vote chooses; (R,)."""
    strategy = STRATEGIES[measure.name]
    neutral = NeutralSubsets(subsets, keys.takes_part(measure.k if strategy.among == "largest" else None))
    cannot_decide_R = (keys.is_majority_unscored | neutral.would_all_tie) & strategy.compares_single_scores
    return neutral, ~neutral.has_scores | cannot_decide_R


def _outcomes(name: str, ks: IntArray, keys: ClusterKeys, subsets: Subsets) -> npt.NDArray[np.generic]:
    """One measure at several K or TopN; (R, K)."""
    strategy = STRATEGIES.get(name)
    if strategy is None or not strategy.needs_scores:
        return _share_in_largest(keys.sizes, subsets.is_correct, ks if strategy is None else np.ones_like(ks))
    if strategy.among == "best":
        best = [ClusterKeys(subsets, top_n=k).of(strategy) for k in ks.tolist()]
        return np.stack([_is_first(key_RC, subsets.is_correct) for key_RC in best], axis=1)
    key_RC = keys.of(strategy)
    if strategy.among == "largest":
        return _is_first_of_largest(key_RC, keys.by_size, subsets.is_correct, ks)
    return _is_first(key_RC, subsets.is_correct)[:, None]


def _depends_on_order(measure: Measure, keys: ClusterKeys, subsets: Subsets) -> BoolArray:
    strategy, k = STRATEGIES.get(measure.name), measure.k or 1
    if strategy is None or not strategy.needs_scores:
        return np.zeros(len(subsets), dtype=bool)
    if strategy.among == "best":
        best = ClusterKeys(subsets, top_n=k)
        return _at(best.ties(best.of(strategy)), 0) | _cuts_through_a_tie(subsets.ranks, k)
    tied_RC = keys.ties(keys.of(strategy))
    if strategy.among == "largest":
        return _at(keys.ties(keys.by_size), k - 1) | tied_RC.any(axis=1)
    return _at(tied_RC, 0)


def _at(tied_RC: BoolArray, place: int) -> BoolArray:
    """One column; False if there are fewer clusters."""
    return tied_RC[:, place] if place < tied_RC.shape[1] else np.zeros(len(tied_RC), dtype=bool)


def _cuts_through_a_tie(ranks_RS: IntArray, top_n: int) -> BoolArray:
    """Whether the last of the `top_n` best-scored samples ties with the next one; (R,)."""
    ordered_RS = -np.sort(-ranks_RS, axis=1)
    if top_n >= ordered_RS.shape[1]:
        return np.zeros(len(ordered_RS), dtype=bool)
    cut: BoolArray = (ordered_RS[:, top_n - 1] == ordered_RS[:, top_n]) & (ordered_RS[:, top_n] > 0)
    return cut


def _is_first(key_RC: IntArray, is_correct_RC: BoolArray) -> BoolArray:
    """Whether the cluster with the greatest key is correct; (R,)."""
    winner_R1 = key_RC.argmax(axis=1)[:, None]
    is_ranked_R1 = np.take_along_axis(key_RC, winner_R1, axis=1) >= 0
    is_first: BoolArray = (np.take_along_axis(is_correct_RC, winner_R1, axis=1) & is_ranked_R1)[:, 0]
    return is_first


def _is_first_of_largest(key_RC: IntArray, size_RC: IntArray, is_correct_RC: BoolArray, ks: IntArray) -> BoolArray:
    """Whether the cluster with the greatest key among the k largest is correct; (R, K)."""
    if ks.min() >= key_RC.shape[1]:
        return np.repeat(_is_first(key_RC, is_correct_RC)[:, None], len(ks), axis=1)
    order_RC = np.argsort(-size_RC, axis=1)
    # The last bit says whether the cluster is correct. Keys differ by more, so it does not change their order.
    marked_RC = np.where(key_RC >= 0, 2 * key_RC + is_correct_RC, 2 * ABSENT)
    best_RC = np.maximum.accumulate(np.take_along_axis(marked_RC, order_RC, axis=1), axis=1)
    wins: BoolArray = best_RC[:, np.minimum(ks, key_RC.shape[1]) - 1] % 2 == 1
    return wins


def _share_in_largest(sizes_RC: IntArray, is_correct_RC: BoolArray, ks: IntArray) -> FloatArray:
    """Probability that a correct cluster is one of the k largest, ties split evenly; (R, K)."""
    share_RK = np.empty((len(sizes_RC), len(ks)))
    ordered_RC = -np.sort(-sizes_RC, axis=1)
    for i, k in enumerate(np.minimum(ks, sizes_RC.shape[1]).tolist()):
        smallest_R1 = ordered_RC[:, k - 1, None]
        is_tied_RC = sizes_RC == smallest_R1
        num_places_R = k - (sizes_RC > smallest_R1).sum(axis=1)
        share_R = _chance_of_any(is_tied_RC.sum(axis=1), (is_tied_RC & is_correct_RC).sum(axis=1), num_places_R)
        is_above_R = ((sizes_RC > smallest_R1) & is_correct_RC).any(axis=1)
        share_RK[:, i] = np.where(is_above_R, 1.0, share_R)
    return share_RK


def _chance_of_any(num_tied_R: IntArray, num_correct_R: IntArray, num_places_R: IntArray) -> FloatArray:
    """Probability that a random choice among tied clusters contains a correct one; (R,)."""
    none_R = np.ones(len(num_tied_R))
    for taken in range(int(num_correct_R.max(initial=0))):  # each correct one misses the places in turn
        left_R = (num_tied_R - num_places_R - taken).clip(min=0) / (num_tied_R - taken).clip(min=1)
        none_R *= np.where(taken < num_correct_R, left_R, 1.0)
    chance_R: FloatArray = 1 - none_R
    return chance_R
