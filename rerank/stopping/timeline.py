"""Replay sampling in slots on saved samples: which of them count, the tokens they take, and the waiting time.

Time is counted in tokens. Every running sample is assumed to get the same speed, however many run, and prompts to take
no time. That fits a server with room to spare.

Shapes: P problems, Q games (a problem with its samples in one order), N samples of a game, S slots.
"""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from quorum.reranking.grading.grade import GradedProblem
from quorum.reranking.stopping.bets import BoolArray, IntArray
from quorum.reranking.stopping.race import ROUNDING, Race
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
            weights: for each problem, the weight of each candidate's vote; None for plain votes.
            min_score: see `Race`.
            in_batches: all running samples end before any of them counts.
            budget: of the race, if it is above a game's. The race is then cut short when the game has no more samples.
        """
        starts_QN = self._batches(slots) if in_batches else self._schedule(slots)
        arrival_QN = (starts_QN + self._lengths_QN).argsort(axis=1, kind="stable")
        weights_QN = np.ones(arrival_QN.shape) if weights is None else self._ordered(weights)
        arriving = (np.take_along_axis(x, arrival_QN, axis=1) for x in (self._labels_QN, weights_QN, self.positions_QN))
        right, used = [], []
        for game, columns in enumerate(zip(*arriving, strict=True)):
            problem = self.problems[game // self.num_orders]
            race, totals = Race(lead, budget=budget or self.budget, min_score=min_score), dict[int, float]()
            for label, weight, position in zip(*(column.tolist() for column in columns), strict=True):
                race.add(None if label < 0 else label, weight, problem.candidates[position].score)
                if label >= 0:  # a sample that has failed still votes for the answer
                    totals[label] = totals.get(label, 0.0) + weight
                if race.reason is not None and not (in_batches and race.num_finished % slots):
                    break
            used.append(race.num_finished)
            right.append(_chance_right(totals, problem))
        counts_QN = arrival_QN.argsort(axis=1) < np.array(used)[:, None]
        return np.array(right).reshape(-1, self.num_orders), self._spending(counts_QN, starts_QN)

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


def _chance_right(totals: dict[int, float], problem: GradedProblem) -> float:
    most = max(totals.values(), default=0.0)
    leaders = [label for label, total in totals.items() if total >= most - ROUNDING]
    return sum(map(problem.is_correct, leaders)) / len(leaders) if leaders else 0.0
