"""Follow the samples of one problem as they arrive, and say when a stopping rule is met."""

from collections.abc import Mapping
from copy import deepcopy
from math import ceil
from typing import Literal, Protocol

import numpy as np

from quorum.reranking.clusters import Order, by_index
from quorum.reranking.missing_scores import RunningWeights
from quorum.reranking.stopping.bets import BoolArray, IntArray
from quorum.reranking.stopping.lossless import Tally, is_decided
from quorum.reranking.stopping.race import DEFAULT_SLOTS, Race
from quorum.reranking.strategies import DEFAULT_K, DEFAULT_TOP_N, STRATEGIES, VOTE, weigh
from quorum.types import FloatArray

Reason = Literal["decided", "settled", "budget"]
"""The remaining samples cannot change the answer; the rule is met; all samples are drawn."""
MAX_ROUNDS = 16


class Criterion(Protocol):
    """Tells for Q sample orders at once whether a rule is met. Clusters are numbered from 1 as they appear."""

    def add(self, row_Q: IntArray, weight_Q: FloatArray) -> None:
        """Add a sample to each order, which votes for a cluster with a weight in [0, 1], or for none (0)."""

    def is_settled(self, row_Q: IntArray) -> BoolArray:
        """Whether sampling may end with these leading clusters; 0 where none leads."""


class StoppingMonitor:
    """Applies a rule to the samples of one problem. `StopRule.start` makes one.

    Args:
        strategy: the strategy that will select, a key of STRATEGIES.
        budget: maximum number of samples.
        scored: whether an evaluator may score samples.
        ends_when_decided: stop also when the remaining samples cannot change the answer.
        order, k, top_n: see `quorum.reranking.strategies.choose`.

    Attributes:
        strategy: that the rule follows.
        race: the standings to show, if the rule has any.
    """

    race: Race | None = None

    def __init__(
        self,
        criterion: Criterion,
        *,
        strategy: str,
        budget: int,
        scored: bool,
        ends_when_decided: bool,
        order: Order = by_index,
        k: int = DEFAULT_K,
        top_n: int = DEFAULT_TOP_N,
    ) -> None:
        self._criterion, self._ends_when_decided = criterion, ends_when_decided
        self.strategy, self._budget, self._k, self._top_n = STRATEGIES[strategy], budget, k, top_n
        self._tally = Tally(scored=scored, order=order)
        self._rows: dict[int | None, int] = {None: 0}
        self._weights = RunningWeights()

    @property
    def num_slots(self) -> int:
        """How many samples to keep running, asked before the first one.

        Those that run when the rule is met are wasted. So a small budget gets only the slots that the rule must fill.
        """
        return min(DEFAULT_SLOTS, max(self.num_until_stop(), self._budget // 4))

    def add(self, sample: int, label: int | None, score: float | None, *, pending: bool = False) -> None:
        """Add a sample; see `Tally.add`. A failed sample counts as one without an answer."""
        self._tally.add(sample, label, score, pending=pending and self._tally.scored)
        row = self._rows.setdefault(label, len(self._rows))
        self._criterion.add(np.array([row]), np.array([self.weight(label, score, pending=pending)]))

    def weight(self, label: int | None, score: float | None, *, pending: bool = False) -> float:
        """What a sample adds to its cluster now; nothing while its score is still to come."""
        if label is None or (pending and score is None and self.strategy.rank_by != "size"):
            return 0.0
        return self._weights.add(weigh(self.strategy, score))

    @property
    def reason(self) -> Reason | None:
        """Why to stop now; None to continue."""
        tally, remaining = self._tally, self._budget - self._tally.num_samples
        if remaining <= 0:
            return "budget"
        if self._ends_when_decided and is_decided(
            tally, self.strategy, remaining=remaining, k=self._k, top_n=self._top_n
        ):
            return "decided"
        leader = self._rows[tally.leader(self.strategy)]
        return "settled" if self._criterion.is_settled(np.array([leader]))[0] else None

    def may_be_decided_with(self, num_ahead: int) -> bool:
        """Whether `is_decided_with` is worth the scores of that many samples: a vote needs half of the budget."""
        return self._ends_when_decided and 2 * (self._tally.num_samples + num_ahead) >= self._budget

    def is_decided_with(self, labels: Mapping[int, int | None], scores: Mapping[int, float | None]) -> bool:
        """Whether samples that have overtaken an earlier one decide the answer, whatever the missing ones will say.

        Unlike the statistical rules, this holds in any order. The samples are not added.

        Args:
            labels, scores: of those samples, by their index. A score that is not there is still to come.
        """
        tally = deepcopy(self._tally)
        tally.missing = [sample for sample in range(tally.next_sample, max(labels)) if sample not in labels]
        for sample, label in sorted(labels.items()):
            tally.add(sample, label, scores.get(sample), pending=tally.scored and sample not in scores)
        remaining = self._budget - tally.num_samples
        return is_decided(tally, self.strategy, remaining=remaining, k=self._k, top_n=self._top_n)

    def num_until_stop(self) -> int:
        """The number of samples in the next round, for a sampler that cannot cancel.

        This is the smallest number after which the rule could stop, which happens if all agree with the leader and get
        a score of 1. None of them is wasted. It is at least a sixteenth of the budget, to limit the number of rounds.
        """
        ahead, most = deepcopy(self), self._budget - self._tally.num_samples
        label = self._tally.leader(self.strategy if self.strategy.rank_by == "sum" else STRATEGIES[VOTE])
        for number in range(1, most):
            ahead.add(ahead._tally.next_sample, 0 if label is None else label, 1.0 if self._tally.scored else None)
            if ahead.reason is not None:
                return min(most, max(number, ceil(self._budget / MAX_ROUNDS)))
        return max(most, 1)


class RaceMonitor(StoppingMonitor):
    """A race needs only its standings, and always fills its slots."""

    race: Race

    def __init__(self, race: Race, slots: int, *, strategy: str, budget: int) -> None:
        self.race, self._slots, self.strategy, self._budget = race, slots, STRATEGIES[strategy], budget
        self._weights = RunningWeights()

    @property
    def num_slots(self) -> int:
        return self._slots

    def add(self, sample: int, label: int | None, score: float | None, *, pending: bool = False) -> None:
        self.race.add(label, self.weight(label, score, pending=pending), None if pending else score)

    @property
    def reason(self) -> Reason | None:
        return self.race.reason

    def num_until_stop(self) -> int:
        return min(self._slots, self._budget - self.race.num_finished)
