"""Rules that end the sampling of a problem early, for one problem as its samples arrive and for many at once.

`lossless`, `anytime:DELTA` and `budget:DELTA` come with a guarantee. `beta:C`, `share:C` and `fixed:N` are rules of
other tools, for comparison.

Shapes: Q games (a problem with its samples in one order), N samples, C clusters. Clusters are numbered from 1 as they
appear. Column 0 collects samples without an answer, and the last column stands for a cluster that is still to come.
"""

import contextlib
from collections.abc import Sequence
from copy import deepcopy
from dataclasses import dataclass
from math import ceil, inf
from operator import neg
from typing import Literal

import numpy as np
import numpy.typing as npt

from quorum.answers import cluster
from quorum.errors import InputError, unknown
from quorum.reranking.stopping.bets import Bets, IntArray, ModeBets
from quorum.reranking.stopping.lossless import Tally, is_decided
from quorum.reranking.stopping.race import DEFAULT_LEAD, DEFAULT_SLOTS, Race
from quorum.reranking.strategies import (
    DEFAULT_K,
    DEFAULT_TOP_N,
    STRATEGIES,
    SUM_DECIMALS,
    VOTE,
    Order,
    by_index,
    find_strategy,
)
from quorum.types import FloatArray

Reason = Literal["decided", "settled", "budget"]

EXAMPLES = {
    "lossless": "lossless",
    "anytime": "anytime:0.05",
    "budget": "budget:0.05",
    "race": "race",
    "beta": "beta:0.95",
    "share": "share:0.75",
    "fixed": "fixed:8",
}
GUARANTEED = ("lossless", "anytime", "budget")
LIVE_RULES = (*GUARANTEED, "race")  # those that the solver takes
MAX_SLOTS = 1024
MIN_FOR_SHARE = 4  # one sample always agrees with itself
MAX_ROUNDS = 16


@dataclass(frozen=True, slots=True)
class StopRule:
    """When to stop sampling a problem.

    Attributes:
        name: "lossless": the remaining samples cannot change the answer. "anytime": the leading answer is the
            generator's most likely one, wrong with probability `parameter` at most. "budget": the leading answer would
            also lead after all samples, wrong with probability `parameter` at most. "beta": AdaptiveConsistency's
            comparison of the leader with the runner-up. "share": the leader has this share of at least four samples.
            "fixed": after this number of samples. "race": one answer leads by this number of votes; see `Race`.
        parameter: see `name`; None for lossless.
        slots: samples that run at a time in a race; None for other rules.
    """

    name: str
    parameter: float | None = None
    slots: int | None = None

    def __str__(self) -> str:
        return ":".join([self.name, *(f"{number:g}" for number in (self.parameter, self.slots) if number is not None)])

    @property
    def is_race(self) -> bool:
        """Whether samples count in the order in which they finish, and not in their own."""
        return self.name == "race"

    @property
    def is_guaranteed(self) -> bool:
        return self.name in GUARANTEED

    @property
    def needs_vote(self) -> bool:
        """Whether the rule follows the cluster with most votes or the largest sum; see `settling_strategies`."""
        return self.has_bets or self.is_race

    @property
    def has_bets(self) -> bool:
        return self.name in ("anytime", "budget")


def parse_rule(text: str, *, among: Sequence[str] = tuple(EXAMPLES)) -> StopRule:
    """Parse `lossless`, `anytime:0.05`, `budget:0.05`, `race`, `race:3:8`, `beta:0.95`, `share:0.75` or `fixed:8`.

    Raises:
        InputError: an unknown name, or a parameter that is missing or out of range.
    """
    name, _, number = text.partition(":")
    if name not in among:
        raise unknown("stopping rule", text, [EXAMPLES[rule] for rule in among])
    if name == "lossless":
        if number:
            raise InputError(f"the stopping rule lossless takes no number; got {text!r}")
        return StopRule(name)
    if name == "race":
        return _parse_race(text)
    try:
        parameter = float(number)
    except ValueError:
        parameter = float("nan")
    is_in_range = parameter >= 1 and parameter.is_integer() if name == "fixed" else 0 < parameter < 1
    if not is_in_range:
        needed = "a whole number of at least 1" if name == "fixed" else "a number between 0 and 1"
        raise InputError(f"the stopping rule {name} needs {needed}, as in {EXAMPLES[name]}; got {text!r}")
    return StopRule(name, parameter)


def _parse_race(text: str) -> StopRule:
    _, *numbers = text.split(":")
    with contextlib.suppress(ValueError):
        lead = float(numbers[0]) if numbers else DEFAULT_LEAD
        slots = int(numbers[1]) if len(numbers) > 1 else DEFAULT_SLOTS
        if len(numbers) <= 2 and 0 < lead < inf and 1 <= slots <= MAX_SLOTS:
            return StopRule("race", lead, slots)
    raise InputError(
        f"a race takes the lead that ends it, above 0, and 1 to {MAX_SLOTS:,} samples at a time; got {text!r}. Write "
        f"race, race:{DEFAULT_LEAD:g} or race:{DEFAULT_LEAD:g}:{DEFAULT_SLOTS}."
    )


def settling_strategies() -> list[str]:
    """The strategies that `anytime`, `budget` and `race` work with: all samples vote, with equal or unequal weights."""
    return [name for name, strategy in STRATEGIES.items() if strategy.among == "all" and strategy.rank_by != "max"]


def check_rule(rule: StopRule, strategy: str) -> None:
    """Raise an InputError if a rule's guarantee does not hold for a strategy."""
    find_strategy(strategy)
    if rule.needs_vote and strategy not in settling_strategies():
        raise InputError(
            f"the stopping rule {rule} does not work with strategy {strategy}. Use it with "
            f"{' or '.join(settling_strategies())}, or use lossless."
        )


class Watch:
    """Applies a rule to the samples of one problem as they arrive.

    Args:
        rule: the rule.
        strategy: the strategy that will select, a key of STRATEGIES.
        budget: maximum number of samples.
        scored: whether an evaluator may score samples.
        order: breaks ties.
        k, top_n: see `quorum.reranking.strategies.select`.
        ends_when_decided: for rules with a guarantee, stop also when the remaining samples cannot change the answer.

    Attributes:
        race: the standings, if the rule is a race.

    Raises:
        InputError: the rule does not work with the strategy.
    """

    def __init__(
        self,
        rule: StopRule,
        *,
        strategy: str,
        budget: int,
        scored: bool,
        order: Order = by_index,
        k: int = DEFAULT_K,
        top_n: int = DEFAULT_TOP_N,
        ends_when_decided: bool = True,
    ) -> None:
        check_rule(rule, strategy)
        self._ends_when_decided = ends_when_decided and rule.is_guaranteed
        self.rule, self._strategy, self._budget, self._k, self._top_n = rule, STRATEGIES[strategy], budget, k, top_n
        self._tally = Tally(scored=scored, order=order)
        self._bets: ModeBets | None = None
        if rule.has_bets and rule.parameter is not None:
            self._bets = ModeBets(rule.parameter, horizon=budget if rule.name == "budget" else None)
        self.race = Race(rule.parameter or DEFAULT_LEAD, budget=budget) if rule.is_race else None
        self.scored = scored

    @property
    def num_slots(self) -> int:
        """How many samples to keep running, asked before the first one.

        Those that run when the rule is met are wasted. So a small budget gets only the slots that the rule must fill.
        """
        return self.rule.slots or min(DEFAULT_SLOTS, max(self.num_until_stop(), self._budget // 4))

    def add(self, sample: int, label: int | None, score: float | None, *, pending: bool = False) -> None:
        """Add a sample; see `Tally.add`. A failed sample counts as one without an answer."""
        self._tally.add(sample, label, score, pending=pending)
        if self._bets is not None:
            self._bets.add(label, self._strategy.vote(score) if label is not None else 0.0)
        if self.race is not None:
            self.race.add(label, self._strategy.vote(score))

    @property
    def reason(self) -> Reason | None:
        """Why to stop now; None to continue.

        "decided": the remaining samples cannot change the answer. "settled": the rule is met. "budget": all samples
        are drawn.
        """
        if self.race is not None:
            return self.race.reason
        if self._tally.num_samples >= self._budget:
            return "budget"
        if self._ends_when_decided and self._is_decided():
            return "decided"
        return "settled" if self._is_settled() else None

    def num_until_stop(self) -> int:
        """The number of samples in the next round, for a sampler that cannot cancel.

        This is the smallest number after which the rule could stop, which happens if all agree with the leader and get
        a score of 1. None of them is wasted. It is at least a sixteenth of the budget, to limit the number of rounds.
        A race fills its slots.
        """
        if self.rule.slots is not None:
            return min(self.rule.slots, self._budget - self._tally.num_samples)
        ahead, most = deepcopy(self), self._budget - self._tally.num_samples
        label = self._tally.leader(self._strategy if self._strategy.rank_by == "sum" else STRATEGIES[VOTE])
        for number in range(1, most):
            ahead.add(ahead._tally.next_sample, 0 if label is None else label, 1.0 if self._tally.scored else None)
            if ahead.reason is not None:
                return min(most, max(number, ceil(self._budget / MAX_ROUNDS)))
        return max(most, 1)

    def _is_decided(self) -> bool:
        remaining = self._budget - self._tally.num_samples
        return is_decided(self._tally, self._strategy, remaining=remaining, k=self._k, top_n=self._top_n)

    def _is_settled(self) -> bool:
        rule, num_samples = self.rule, self._tally.num_samples
        if self._bets is not None:
            leader = self._tally.leader(self._strategy)
            return leader is not None and self._bets.is_settled(leader)
        if rule.parameter is None:
            return False
        if rule.name == "fixed":
            return num_samples >= rule.parameter
        votes = sorted((standing.votes for standing in self._tally.standings.values()), reverse=True)
        if not votes:
            return False
        if rule.name == "share":
            return num_samples >= MIN_FOR_SHARE and votes[0] >= rule.parameter * num_samples
        return beta_confidence(votes[0], votes[1] if len(votes) > 1 else 0) >= rule.parameter


@dataclass(frozen=True)
class VoteStop:
    """Tells a sampler how many more samples of a problem the majority vote needs.

    Attributes:
        rule: the stopping rule.
        budget: maximum number of samples.
    """

    rule: StopRule
    budget: int

    def __call__(self, answers: Sequence[str | None]) -> int:
        """The number of further samples to draw, given the answers so far in sample order; 0 to stop."""
        # A tie will be broken at random, by a seed that is not known yet. So assume that a later sample always wins it.
        watch = Watch(self.rule, strategy=VOTE, budget=self.budget, scored=False, order=neg)
        for sample, label in enumerate(cluster(answers)):
            watch.add(sample, label, None)
        return 0 if watch.reason is not None else watch.num_until_stop()

    def __str__(self) -> str:
        return f"{self.rule} for {VOTE}"


def beta_confidence(first: int, second: int) -> float:
    """The probability that the leader is more likely than the runner-up, given their votes and a uniform prior.

    It ignores that the leader was chosen by these votes and that it is checked after every sample, so a confidence of
    0.95 is not a 95% guarantee.

    Source: the Beta criterion of AdaptiveConsistency, arXiv:2305.11860.
    """
    from scipy.special import betainc

    return 1.0 - float(betainc(first + 1, second + 1, 0.5))


def stop_note(rule: StopRule | None, reason: Reason | None, num_samples: int, budget: int) -> tuple[str, ...]:
    """A sentence for users about why sampling stopped early; empty if it did not."""
    if rule is None or reason not in ("decided", "settled"):
        return ()
    claim = "the remaining samples could not change the answer"
    if reason == "settled":
        claim = {
            "anytime": f"this is the generator's most likely answer, with an error probability of {rule.parameter:g} "
            "at most",
            "budget": f"this answer would also lead after all samples, with an error probability of {rule.parameter:g} "
            "at most",
            "race": "one answer led the race by enough. A race has no guarantee, and favours short solutions",
        }.get(rule.name, f"the rule {rule} was met, which guarantees nothing")
    return (f"Stopped after {num_samples} of {budget} samples: {claim}.",)


Stop = tuple[int, Reason]  # the number of samples, and why no more are drawn
BoolArray = npt.NDArray[np.bool_]
NONE = -1.0  # the total of a cluster that cannot lead


def first_stops(
    rules: Sequence[StopRule], clusters_QN: IntArray, votes_QN: FloatArray, can_lead_QN: BoolArray
) -> list[list[Stop]]:
    """The number of samples after which each rule stops each game, and why. Agrees with `Watch`.

    Args:
        rules: for a strategy in `settling_strategies`.
        clusters_QN: the cluster of each sample; 0 for no answer.
        votes_QN: what each sample adds to its cluster, in [0, 1].
        can_lead_QN: whether the strategy may choose a cluster because of this sample; False without a score it needs.
    """
    num_games, budget = clusters_QN.shape
    num_clusters = int(clusters_QN.max(initial=0))
    games_Q = np.arange(num_games)
    sizes_QC = np.zeros((num_games, num_clusters + 2))
    totals_QC, can_lead_QC = np.zeros_like(sizes_QC), np.zeros(sizes_QC.shape, dtype=np.bool_)
    most_Q = np.where(can_lead_QN.any(axis=1), 1.0, 0.0)  # what a sample can still add
    bets = {
        rule: Bets(
            rule.parameter or 1.0,
            horizon=budget if rule.name == "budget" else None,
            num_games=num_games,
            num_clusters=num_clusters,
        )
        for rule in rules
        if rule.has_bets
    }
    decided_Q = np.full(num_games, budget)
    settled_Q = {rule: decided_Q.copy() for rule in rules}
    for number in range(1, budget):
        row_Q, vote_Q = clusters_QN[:, number - 1], votes_QN[:, number - 1]
        sizes_QC[games_Q, row_Q] += row_Q > 0
        totals_QC[games_Q, row_Q] += np.where(row_Q > 0, vote_Q, 0.0)
        can_lead_QC[games_Q, row_Q] |= can_lead_QN[:, number - 1] & (row_Q > 0)
        leader_Q, is_decided_Q = _standings(sizes_QC, totals_QC, can_lead_QC, most_Q, budget - number)
        decided_Q = np.where(is_decided_Q, np.minimum(decided_Q, number), decided_Q)
        for rule in rules:
            if (settled_Q[rule] < budget).all():
                continue
            if rule in bets:
                bets[rule].add(row_Q, vote_Q)
                is_settled_Q = (leader_Q > 0) & bets[rule].is_settled(leader_Q)
            else:
                is_settled_Q = _is_met(rule, sizes_QC, number)
            settled_Q[rule] = np.where(is_settled_Q, np.minimum(settled_Q[rule], number), settled_Q[rule])
    return [
        [
            _stop(int(settled), int(decided) if rule.is_guaranteed else budget, budget)
            for settled, decided in zip(settled_Q[rule], decided_Q, strict=True)
        ]
        for rule in rules
    ]


def _stop(settled: int, decided: int, budget: int) -> Stop:
    if settled <= decided and settled < budget:
        return settled, "settled"
    return decided, "decided" if decided < budget else "budget"


def _standings(
    sizes_QC: FloatArray, totals_QC: FloatArray, can_lead_QC: BoolArray, most_Q: FloatArray, remaining: int
) -> tuple[IntArray, BoolArray]:
    """The leader of each game, 0 for none, and whether no outcome of the remaining samples changes it.

    Clusters are ordered by their totals, then by size, then by appearance, as in `strategies.py`.
    """
    games_Q = np.arange(len(sizes_QC))
    known_QC = np.where(can_lead_QC, totals_QC.round(SUM_DECIMALS), NONE)
    total_Q = known_QC.max(axis=1)
    leader_Q = np.where(known_QC == total_Q[:, None], sizes_QC, NONE).argmax(axis=1)
    leader_Q = np.where(total_Q > NONE, leader_Q, 0)
    size_Q = sizes_QC[games_Q, leader_Q]
    highest_QC = (totals_QC + most_Q[:, None] * remaining).round(SUM_DECIMALS)
    sizes_QC = sizes_QC + remaining
    is_later_QC = np.arange(sizes_QC.shape[1]) > leader_Q[:, None]
    is_below_QC = (highest_QC < total_Q[:, None]) | (
        (highest_QC == total_Q[:, None])
        & ((sizes_QC < size_Q[:, None]) | ((sizes_QC == size_Q[:, None]) & is_later_QC))
    )
    is_below_QC[:, 0] = True
    is_below_QC[games_Q, leader_Q] = True
    return leader_Q, (leader_Q > 0) & is_below_QC.all(axis=1)


def _is_met(rule: StopRule, sizes_QC: FloatArray, number: int) -> BoolArray:
    """Whether a rule without a guarantee is met."""
    if rule.parameter is None:
        return np.zeros(len(sizes_QC), dtype=np.bool_)
    if rule.name == "fixed":
        return np.full(len(sizes_QC), number >= rule.parameter)
    second_Q, first_Q = np.sort(sizes_QC, axis=1)[:, -2:].T
    if rule.name == "share":
        is_met_Q: BoolArray = (first_Q >= rule.parameter * number) & (number >= MIN_FOR_SHARE)
    else:
        shares = [beta_confidence(*votes) for votes in zip(first_Q, second_Q, strict=True)]
        is_met_Q = np.array(shares) >= rule.parameter
    is_met_Q &= first_Q > 0
    return is_met_Q
