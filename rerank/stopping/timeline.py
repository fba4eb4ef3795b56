"""Replay sampling in slots on saved samples: which of them count, the tokens they take, and the waiting time.

Time is counted in tokens. Every running sample is assumed to get the same speed, however many run, and prompts to take
no time. That fits a server with room to spare.

Shapes: P problems, Q games (a problem with its samples in one order), N samples of a game, S slots, C clusters,
V votes.
"""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from quorum.reranking.grading.grade import GradedProblem
from quorum.reranking.missing_scores import FIRST_WEIGHT
from quorum.reranking.stopping.bets import BoolArray, IntArray
from quorum.reranking.stopping.race import AGREE, MIN_AGREEING, ROUNDING
from quorum.reranking.stopping.replay import random_orders
from quorum.types import FloatArray


@dataclass(frozen=True, slots=True, eq=False)
class Spending:
    """What each game takes; (P, orders) each.

    Attributes:
        started: samples, each of which is a request with a prompt.
        tokens: generated, by cancelled samples too.
        wait: until the answer.
        scored, scored_tokens: the samples with an answer that count, and their tokens.
    """

    started: FloatArray
    tokens: FloatArray
    wait: FloatArray
    scored: FloatArray
    scored_tokens: FloatArray


class Games:
    """The samples of each problem in several random orders.

    Args:
        lengths: for each problem, the tokens of each candidate.
        budget: samples of a game; at most those of any problem.

    Attributes:
        positions_QN: of a game's samples among its problem's candidates.
    """

    def __init__(
        self,
        problems: Sequence[GradedProblem],
        lengths: Sequence[FloatArray],
        *,
        budget: int,
        num_orders: int,
        seed: int,
    ) -> None:
        self.problems, self.budget, self.num_orders = problems, budget, num_orders
        self.positions_QN = np.concatenate([random_orders(p, num_orders, seed)[:, :budget] for p in problems])
        self._lengths_QN = self._ordered(lengths)
        self._labels_QN = self._ordered([np.array([-1 if x is None else x for x in p.labels]) for p in problems])
        clusters = range(int(self._labels_QN.max()) + 1)
        self._is_right_QC = np.array([list(map(p.is_correct, clusters)) for p in problems], bool).repeat(num_orders, 0)
        self._starts: dict[int, FloatArray] = {}

    @property
    def vote_waits(self) -> FloatArray:
        """The mean waiting time for 1 to N samples that run side by side; (N,)."""
        waits_N: FloatArray = np.maximum.accumulate(self._lengths_QN, axis=1).mean(axis=0)
        return waits_N

    def race(
        self,
        lead: float,
        slots: int,
        weights: Sequence[FloatArray] | None = None,
        *,
        min_score: float = 0.0,
        in_batches: bool = False,
        budget: int | None = None,
    ) -> tuple[FloatArray, Spending]:
        """Run a race in each game. Returns the chance that its answer is right, with ties split evenly, and its cost.

        Args:
            weights: for each problem, the weight of each candidate's vote, NaN without a score; None for plain votes.
            min_score: see `Race`.
            in_batches: all running samples end before any of them counts.
            budget: of the race, if it is above a game's. The race is then cut short when the game has no more samples.
        """
        starts_QN = self._batches(slots) if in_batches else self._schedule(slots)
        arrival_QN = (starts_QN + self._lengths_QN).argsort(axis=1, kind="stable")
        weights_QN = np.ones(arrival_QN.shape) if weights is None else self._ordered(weights)
        arriving = np.arange(len(arrival_QN))[:, None], arrival_QN
        labels_QN, weights_QN = self._labels_QN[arriving].astype(np.int64), weights_QN[arriving]
        finished_N = np.arange(1, self.budget + 1)
        is_missing_QN = np.isnan(weights_QN)
        means_QN = _running_means(weights_QN, labels_QN >= 0) if is_missing_QN.any() else weights_QN
        weights_QN = np.where(is_missing_QN, means_QN, weights_QN)
        if lead == AGREE:
            is_over_QN = _votes_of_leader(labels_QN, weights_QN) >= MIN_AGREEING
        else:
            counts_QN = self._voters(min_score)[arriving] if min_score else labels_QN >= 0
            needed_N = lead * (1 - finished_N / (budget or self.budget))
            is_over_QN = _leads(labels_QN, weights_QN, counts_QN, needs_two=min_score > 0) >= needed_N - ROUNDING
        is_over_QN &= finished_N % (slots if in_batches else 1) == 0
        is_over_QN[:, -1] = True
        used_Q1 = is_over_QN.argmax(axis=1, keepdims=True) + 1
        weights_QN = np.where(is_missing_QN, np.take_along_axis(means_QN, used_Q1 - 1, axis=1), weights_QN)
        right_Q = self._chance_right(np.where(finished_N <= used_Q1, labels_QN, -1), weights_QN)
        return right_Q.reshape(-1, self.num_orders), self._spending(arrival_QN.argsort(axis=1) < used_Q1, starts_QN)

    def _voters(self, min_score: float) -> BoolArray:
        """The samples that add to a lead. One that scores too low still votes for the answer; (Q, N)."""
        scores = [np.array([c.score for c in problem.candidates], dtype=float) for problem in self.problems]
        return (self._labels_QN >= 0) & ~(self._ordered(scores) < min_score)

    def _chance_right(self, labels_QN: IntArray, weights_QN: FloatArray) -> FloatArray:
        """The share of right answers among those with the largest total; (Q,)."""
        games_V, labels_V = np.nonzero(labels_QN >= 0)[0], labels_QN[labels_QN >= 0]
        totals_QC = np.full(self._is_right_QC.shape, -1.0)
        totals_QC[games_V, labels_V] = 0.0
        np.add.at(totals_QC, (games_V, labels_V), weights_QN[labels_QN >= 0])
        leads_QC = totals_QC >= totals_QC.max(axis=1, keepdims=True, initial=0.0) - ROUNDING
        return np.asarray((leads_QC & self._is_right_QC).sum(axis=1) / leads_QC.sum(axis=1).clip(min=1))

    def in_order(self, used_Q: IntArray | FloatArray, slots: int) -> Spending:
        """The cost of a rule that counts the first samples of each game, whenever they finish."""
        return self._spending(np.arange(self.budget) < used_Q[:, None], self._schedule(slots))

    def _spending(self, counts_QN: BoolArray, starts_QN: FloatArray) -> Spending:
        lengths_QN = self._lengths_QN
        wait_Q1 = np.where(counts_QN, starts_QN + lengths_QN, 0.0).max(axis=1, keepdims=True)
        is_scored_QN = counts_QN & (self._labels_QN >= 0)
        parts_QN = (
            counts_QN | (starts_QN < wait_Q1),
            (wait_Q1 - starts_QN).clip(0.0, lengths_QN),
            wait_Q1,
            is_scored_QN,
            is_scored_QN * lengths_QN,
        )
        return Spending(*(part.sum(axis=1, dtype=np.float64).reshape(-1, self.num_orders) for part in parts_QN))

    def _schedule(self, slots: int) -> FloatArray:
        """When each sample starts if nothing is cancelled: in the slot that is free first; (Q, N)."""
        if slots not in self._starts:
            games_Q, starts_QN = np.arange(len(self._lengths_QN)), np.zeros(self._lengths_QN.shape)
            free_QS = self._lengths_QN[:, :slots].copy()
            for sample in range(slots, self.budget):
                slot_Q = free_QS.argmin(axis=1)
                starts_QN[:, sample] = free_QS[games_Q, slot_Q]
                free_QS[games_Q, slot_Q] += self._lengths_QN[:, sample]
            self._starts[slots] = starts_QN
        return self._starts[slots]

    def _batches(self, slots: int) -> FloatArray:
        """When each sample starts if it waits for the whole batch before it; (Q, N)."""
        starts_QN = np.zeros(self._lengths_QN.shape)
        for first in range(slots, self.budget, slots):
            starts_QN[:, first:] += self._lengths_QN[:, first - slots : first].max(axis=1, keepdims=True)
        return starts_QN

    def _ordered(self, values: Sequence[FloatArray]) -> FloatArray:
        """A value for each candidate of each problem, as (Q, N)."""
        firsts_Q = np.repeat(np.cumsum([0, *map(len, values[:-1])]), self.num_orders)
        ordered_QN: FloatArray = np.concatenate(values)[firsts_Q[:, None] + self.positions_QN]
        return ordered_QN


def _running_means(weights_QN: FloatArray, has_answer_QN: BoolArray) -> FloatArray:
    """What `RunningWeights` gives a missing score after each sample; (Q, N)."""
    is_known_QN = has_answer_QN & ~np.isnan(weights_QN)
    counts_QN, sums_QN = is_known_QN.cumsum(axis=1), np.where(is_known_QN, weights_QN, 0.0).cumsum(axis=1)
    return np.where(counts_QN > 0, sums_QN / counts_QN.clip(min=1), FIRST_WEIGHT)


def _leads(labels_QN: IntArray, weights_QN: FloatArray, counts_QN: BoolArray, *, needs_two: bool) -> FloatArray:
    """`Race.lead` after each sample, in all games at once; (Q, N)."""
    games_Q = np.arange(len(labels_QN))
    weights_QN = weights_QN * counts_QN
    margins_QN = np.zeros(labels_QN.shape)
    totals_QC, sizes_QC = np.zeros((2, len(games_Q), labels_QN.max() + 2))  # the last column is for no answer
    first_Q, second_Q = np.zeros((2, len(games_Q)))
    leader_Q = np.full(len(games_Q), -1)
    for sample, label_Q in enumerate(labels_QN.T):
        totals_QC[games_Q, label_Q] += weights_QN[:, sample]
        total_Q = totals_QC[games_Q, label_Q]
        second_Q = np.where(label_Q == leader_Q, second_Q, np.maximum(second_Q, np.minimum(first_Q, total_Q)))
        leader_Q = np.where(total_Q > first_Q, label_Q, leader_Q)
        first_Q = np.maximum(first_Q, total_Q)
        margins_QN[:, sample] = first_Q - second_Q
        if needs_two:
            sizes_QC[games_Q, label_Q] += counts_QN[:, sample]
            if sample > 0:
                margins_QN[sizes_QC[games_Q, leader_Q] == 1, sample] = 0.0
    sums_QN = weights_QN.cumsum(axis=1)
    return np.asarray(margins_QN * counts_QN.cumsum(axis=1) / np.where(sums_QN > 0, sums_QN, 1.0))


def _votes_of_leader(labels_QN: IntArray, weights_QN: FloatArray) -> FloatArray:
    """`AgreementRace.lead` after each sample, in all games at once; (Q, N)."""
    games_Q = np.arange(len(labels_QN))
    votes_QN = np.zeros(labels_QN.shape)
    totals_QC, sizes_QC = np.zeros((2, len(games_Q), labels_QN.max() + 2))  # the last column stays empty
    for sample, label_Q in enumerate(labels_QN.T):
        has_answer_Q = label_Q >= 0
        totals_QC[games_Q, label_Q] += weights_QN[:, sample] * has_answer_Q
        sizes_QC[games_Q, label_Q] += has_answer_Q
        best_sizes_QC = sizes_QC * (totals_QC >= totals_QC.max(axis=1, keepdims=True) - ROUNDING)
        votes_Q = best_sizes_QC.max(axis=1)
        is_alone_Q = (best_sizes_QC == votes_Q[:, None]).sum(axis=1) == 1
        votes_QN[:, sample] = votes_Q * is_alone_Q
    return votes_QN
