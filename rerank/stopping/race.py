"""The race: count votes as samples finish, and cancel the rest once one answer leads by enough.

A few samples run at a time, and a finished one is replaced at once. The lead is the total of the first answer minus
that of the second, in votes of average weight. The lead that ends the race falls to 0 as the samples are used up, so a
problem on which the model never agrees ends early too.

Where samples are slow, a race needs no lead: it ends as soon as the best answer has a few votes (`AgreementRace`).

There is no guarantee. Short solutions finish first, so they count for more than in a full vote.

The solver uses `Race`. The replay in `timeline.py` computes the same leads for many races at once.
"""

from collections import Counter
from typing import Literal

DEFAULT_LEAD = 3.0
DEFAULT_SLOTS = 8
AGREE = 0.0  # the lead of an `AgreementRace`, which users write as `race:agree`
MIN_AGREEING = 2
ROUNDING = 1e-9


class Race:
    """The standings of one problem's answers.

    Args:
        lead: that ends the race at its start, in votes.
        budget: maximum number of samples.
        min_score: of an evaluator whose scores are probabilities. A sample below it adds nothing to the lead. Among
            several samples, a lead then takes two that agree, however low the others score.

    Attributes:
        num_finished: samples counted so far.
        totals: the summed weight of each cluster.
        leader: the cluster with the largest total; None before any vote.
    """

    def __init__(self, lead: float, *, budget: int, min_score: float = 0.0) -> None:
        self._lead, self._budget, self._min_score = lead, budget, min_score
        self._sizes = Counter[int | None]()  # counted only with a `min_score`
        self.num_finished = self._num_votes = 0
        self._first = self._second = self._sum = 0.0
        self.totals: dict[int, float] = {}
        self.leader: int | None = None

    def add(self, label: int | None, weight: float = 1.0, score: float | None = None) -> None:
        """Count a finished sample, which votes for a cluster with a weight of at least 0, or has no answer."""
        self.num_finished += 1
        if label is None or (score is not None and score < self._min_score):
            return
        if self._min_score:
            self._sizes[label] += 1
        self._num_votes += 1
        self._sum += weight
        total = self.totals[label] = self.totals.get(label, 0.0) + weight
        if label == self.leader:
            self._first = total
        elif total > self._first:
            self.leader, self._first, self._second = label, total, self._first
        elif total > self._second:
            self._second = total

    @property
    def lead(self) -> float:
        """How far the first answer is ahead of the second, in votes of average weight."""
        if self.num_finished > 1 and self._sizes.get(self.leader) == 1:
            return 0.0
        return (self._first - self._second) * self._num_votes / self._sum if self._sum else 0.0

    @property
    def needed(self) -> float:
        """The lead that ends the race now."""
        return self._lead * (1 - self.num_finished / self._budget)

    @property
    def reason(self) -> Literal["settled", "budget"] | None:
        """Why the race is over; None if it is not."""
        if self.num_finished >= self._budget:
            return "budget"
        return "settled" if self.lead >= self.needed - ROUNDING else None


class AgreementRace(Race):
    """A race that ends once the answer with the largest total has `num_votes`, however low they score.

    Only the order of the answers counts, so a weight may come later than its sample, or never.
    """

    def __init__(self, *, budget: int, num_votes: int = MIN_AGREEING) -> None:
        super().__init__(AGREE, budget=budget)
        self._num_needed = num_votes

    def add(self, label: int | None, weight: float = 1.0, score: float | None = None) -> None:
        self.num_finished += 1
        if label is not None:
            self._sizes[label] += 1
            self.add_weight(label, weight)

    def add_weight(self, label: int, weight: float) -> None:
        """Add the weight of a sample that was counted without it."""
        self.totals[label] = self.totals.get(label, 0.0) + weight
        self.leader = max(self.totals, key=self._standing)

    def _standing(self, label: int) -> tuple[int, int]:
        """As in the strategies, the number of votes breaks a tie."""
        return round(self.totals[label] / ROUNDING), self._sizes[label]

    @property
    def lead(self) -> float:
        """The votes of the first answer; 0 while another one is level with it."""
        standings = sorted(map(self._standing, self.totals), reverse=True)
        if not standings or standings[0] in standings[1:]:
            return 0.0
        return float(self._sizes[self.leader])

    @property
    def needed(self) -> float:
        return float(self.fewest_votes)

    @property
    def fewest_votes(self) -> int:
        """The votes that end the race now: fewer once the remaining samples cannot give the second answer more."""
        _, second, *_ = [*sorted(self._sizes.values(), reverse=True), 0, 0]
        within_reach = second + self._budget - self.num_finished
        return min(self._num_needed, max(within_reach, MIN_AGREEING))
