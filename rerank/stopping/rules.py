"""Rules that end the sampling of a problem early. Each is one class, listed in `RULES`.

`lossless`, `anytime:DELTA` and `budget:DELTA` come with a guarantee, and `race` has none. `beta:C`, `share:C` and
`fixed:N` are rules of other tools, for comparison. `start` applies a rule to samples as they arrive, and `replay.py`
to recorded ones.

Shapes: Q sample orders (a problem with its samples in one order), C clusters.
"""

import contextlib
from collections.abc import Sequence
from dataclasses import astuple, dataclass
from math import inf, nan
from operator import neg
from typing import Any, ClassVar, Self

import numpy as np

from quorum.answers import cluster
from quorum.errors import InputError, unknown
from quorum.reranking.stopping.bets import Bets, BoolArray, IntArray
from quorum.reranking.stopping.monitor import Criterion, RaceMonitor, Reason, StoppingMonitor
from quorum.reranking.stopping.race import AGREE, DEFAULT_LEAD, DEFAULT_SLOTS, MIN_AGREEING, AgreementRace, Race
from quorum.reranking.strategies import STRATEGIES, VOTE, find_strategy
from quorum.types import FloatArray

MAX_SLOTS = 1024
MIN_FOR_SHARE = 4  # one sample always agrees with itself


@dataclass(frozen=True)
class StopRule:
    """When to stop sampling a problem.

    Attributes:
        example: how users write the rule.
        is_guaranteed: it also stops when the remaining samples cannot change the answer.
        is_exact: the answer is always that of all samples.
        needs_vote: it follows the cluster with most votes or the largest sum; see `settling_strategies`.
        counts_in_order: samples count in their own order, unless later ones decide the answer without the missing ones.
    """

    example: ClassVar[str]
    is_guaranteed: ClassVar[bool] = False
    is_exact: ClassVar[bool] = False
    needs_vote: ClassVar[bool] = False
    counts_in_order: ClassVar[bool] = True

    @classmethod
    def name(cls) -> str:
        return cls.example.partition(":")[0]

    def __str__(self) -> str:
        return ":".join([self.name(), *(f"{number:g}" for number in astuple(self))])

    @classmethod
    def parse(cls, text: str) -> Self:
        if not 0 < (number := _number(text)) < 1:
            raise cls._needs("a number between 0 and 1", text)
        return cls(*[number])

    @classmethod
    def _needs(cls, what: str, text: str) -> InputError:
        return InputError(f"the stopping rule {cls.name()} needs {what}, as in {cls.example}; got {text!r}")

    def check(self, strategy: str) -> None:
        """Raise an InputError if the rule cannot follow a strategy."""
        if find_strategy(strategy).name not in settling_strategies() and self.needs_vote:
            raise InputError(
                f"the stopping rule {self} does not work with strategy {strategy}. Use it with "
                f"{' or '.join(settling_strategies())}, or use lossless."
            )

    def criterion(self, *, budget: int, num_orders: int, num_clusters: int) -> Criterion:
        """What tells when the rule is met, for several sample orders at once."""
        return _VoteCounts(self, np.zeros((num_orders, num_clusters + 2)))

    def is_met(self, first_Q: FloatArray, second_Q: FloatArray, num_samples: int) -> BoolArray:
        """For rules that only need the votes of the two largest clusters."""
        return np.zeros(len(first_Q), dtype=np.bool_)

    def start(self, *, strategy: str, budget: int, min_score: float = 0.0, **options: Any) -> StoppingMonitor:
        """Apply the rule to the samples of one problem; see `StoppingMonitor`, `check` and `Race`."""
        self.check(strategy)
        criterion = self.criterion(budget=budget, num_orders=1, num_clusters=budget)
        options = {"ends_when_decided": self.is_guaranteed, **options}
        return StoppingMonitor(criterion, strategy=strategy, budget=budget, **options)

    def num_slots(self, *, strategy: str, budget: int, scored: bool) -> int:
        """How many samples run at a time. The rules of other tools draw one after the other."""
        return self.start(strategy=strategy, budget=budget, scored=scored).num_slots if self.is_guaranteed else 1

    @property
    def claim(self) -> str:
        """What holds once the rule is met."""
        return f"the rule {self} was met, which guarantees nothing"

    def note(self, reason: Reason | None, num_samples: int, budget: int) -> tuple[str, ...]:
        """A sentence for users about why sampling stopped early; empty if it did not."""
        claim = self.claim if reason == "settled" else "the remaining samples could not change the answer"
        return () if reason in (None, "budget") else (f"Stopped after {num_samples} of {budget} samples: {claim}.",)


@dataclass(frozen=True)
class Lossless(StopRule):
    """Stops when the remaining samples cannot change the answer; see `lossless.py`."""

    example, is_guaranteed, is_exact = "lossless", True, True

    @classmethod
    def parse(cls, text: str) -> Self:
        if text.partition(":")[2]:
            raise InputError(f"the stopping rule lossless takes no number; got {text!r}")
        return cls()


@dataclass(frozen=True)
class Anytime(StopRule):
    """Stops when the leading answer is the generator's most likely one, wrong with probability `delta` at most."""

    delta: float
    example, is_guaranteed, needs_vote = "anytime:0.05", True, True

    def criterion(self, *, budget: int, num_orders: int, num_clusters: int) -> Criterion:
        return Bets(self.delta, horizon=None, num_orders=num_orders, num_clusters=num_clusters)

    @property
    def claim(self) -> str:
        return f"this is the generator's most likely answer, with an error probability of {self.delta:g} at most"


@dataclass(frozen=True)
class Budget(StopRule):
    """Stops when the leading answer would also lead after all samples, wrong with probability `delta` at most."""

    delta: float
    example, is_guaranteed, needs_vote = "budget:0.05", True, True

    def criterion(self, *, budget: int, num_orders: int, num_clusters: int) -> Criterion:
        return Bets(self.delta, horizon=budget, num_orders=num_orders, num_clusters=num_clusters)

    @property
    def claim(self) -> str:
        return f"this answer would also lead after all samples, with an error probability of {self.delta:g} at most"


@dataclass(frozen=True)
class RaceRule(StopRule):
    """Runs `slots` samples at a time, and stops when one answer leads by `lead` votes; see `race.py`.

    With the lead `AGREE`, it stops when the best answer has `votes`.
    """

    lead: float = DEFAULT_LEAD
    slots: int = DEFAULT_SLOTS
    votes: int = MIN_AGREEING
    example, needs_vote, counts_in_order = "race", True, False

    def __str__(self) -> str:
        if self.lead != AGREE:
            return f"race:{self.lead:g}:{self.slots}"
        return f"race:agree:{self.slots}" if self.votes == MIN_AGREEING else f"race:agree:{self.slots}:{self.votes}"

    @classmethod
    def parse(cls, text: str) -> Self:
        _, *parts = text.split(":")
        with contextlib.suppress(ValueError):
            slots = int(parts[1]) if len(parts) > 1 else DEFAULT_SLOTS
            votes = int(parts[2]) if len(parts) > 2 else MIN_AGREEING
            if parts[:1] == ["agree"] and len(parts) <= 3 and 1 <= slots <= MAX_SLOTS and votes >= MIN_AGREEING:
                return cls(AGREE, slots, votes)
            lead = float(parts[0]) if parts else DEFAULT_LEAD
            if len(parts) <= 2 and 1 <= slots <= MAX_SLOTS and 0 < lead < inf:
                return cls(lead, slots)
        raise InputError(
            f"a race takes the lead that ends it, above 0, and 1 to {MAX_SLOTS:,} samples at a time; got {text!r}. "
            f"Write race, race:{DEFAULT_LEAD:g} or race:{DEFAULT_LEAD:g}:{DEFAULT_SLOTS}, or race:agree:8:3 to draw "
            "eight at a time until the best answer has three votes."
        )

    def start(self, *, strategy: str, budget: int, min_score: float = 0.0, **options: Any) -> StoppingMonitor:
        self.check(strategy)
        race = Race(self.lead, budget=budget, min_score=min_score)
        if self.lead == AGREE:
            race = AgreementRace(budget=budget, num_votes=self.votes)
        return RaceMonitor(race, self.slots, strategy=strategy, budget=budget)

    @property
    def claim(self) -> str:
        reached = "one answer reached the lead that ends the race"
        if self.lead == AGREE:
            reached = "the best answer had two votes" if self.votes == MIN_AGREEING else "enough samples agreed"
        return f"{reached}. A race has no guarantee, and favours short solutions"


@dataclass(frozen=True)
class Beta(StopRule):
    """Stops when the leader is more likely than the runner-up with this probability; see `beta_confidence`."""

    confidence: float
    example = "beta:0.95"

    def is_met(self, first_Q: FloatArray, second_Q: FloatArray, num_samples: int) -> BoolArray:
        return (first_Q > 0) & (beta_confidence(first_Q, second_Q) >= self.confidence)


@dataclass(frozen=True)
class Share(StopRule):
    """Stops when the leader has this share of at least four samples."""

    share: float
    example = "share:0.75"

    def is_met(self, first_Q: FloatArray, second_Q: FloatArray, num_samples: int) -> BoolArray:
        return (first_Q >= self.share * num_samples) & (num_samples >= MIN_FOR_SHARE)


@dataclass(frozen=True)
class Fixed(StopRule):
    """Stops after this number of samples."""

    num_samples: int
    example = "fixed:8"

    @classmethod
    def parse(cls, text: str) -> Self:
        if not ((number := _number(text)) >= 1 and number.is_integer()):
            raise cls._needs("a whole number of at least 1", text)
        return cls(int(number))

    def is_met(self, first_Q: FloatArray, second_Q: FloatArray, num_samples: int) -> BoolArray:
        return np.full(len(first_Q), num_samples >= self.num_samples)


RULES = {rule.name(): rule for rule in (Lossless, Anytime, Budget, RaceRule, Beta, Share, Fixed)}
GUARANTEED = tuple(name for name, rule in RULES.items() if rule.is_guaranteed)
LIVE_RULES = (*GUARANTEED, RaceRule.name())  # those that the solver takes


def parse_rule(text: str, *, among: Sequence[str] = tuple(RULES)) -> StopRule:
    """Parse a rule, such as `lossless`, `anytime:0.05` or `race:3:8`.

    Raises:
        InputError: an unknown name, or a parameter that is missing or out of range.
    """
    name = text.partition(":")[0]
    if name not in among:
        raise unknown("stopping rule", text, [RULES[rule].example for rule in among])
    return RULES[name].parse(text)


def _number(text: str) -> float:
    try:
        return float(text.partition(":")[2])
    except ValueError:
        return nan


def settling_strategies() -> list[str]:
    """The strategies that `anytime`, `budget` and `race` work with: all samples vote, with equal or unequal weights."""
    return [name for name, strategy in STRATEGIES.items() if strategy.among == "all" and strategy.rank_by != "max"]


@dataclass
class _VoteCounts:
    """The criterion of a rule with `is_met`."""

    rule: StopRule
    sizes_QC: FloatArray
    num_samples: int = 0

    def add(self, row_Q: IntArray, weight_Q: FloatArray) -> None:
        self.sizes_QC[np.arange(len(row_Q)), row_Q] += row_Q > 0
        self.num_samples += 1

    def is_settled(self, row_Q: IntArray) -> BoolArray:
        second_Q, first_Q = np.sort(self.sizes_QC, axis=1)[:, -2:].T
        return self.rule.is_met(first_Q, second_Q, self.num_samples)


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
        monitor = self.rule.start(strategy=VOTE, budget=self.budget, scored=False, order=neg)
        for sample, label in enumerate(cluster(answers)):
            monitor.add(sample, label, None)
        return 0 if monitor.reason is not None else monitor.num_until_stop()

    def __str__(self) -> str:
        return f"{self.rule} for {VOTE}"


def beta_confidence(first: FloatArray, second: FloatArray) -> FloatArray:
    """The probability that the leader is more likely than the runner-up, given their votes and a uniform prior.

    It ignores that the leader was chosen by these votes and that it is checked after every sample, so a confidence of
    0.95 is not a 95% guarantee.

    Source: the Beta criterion of AdaptiveConsistency, arXiv:2305.11860.
    """
    from scipy.special import betainc

    return np.asarray(1.0 - betainc(first + 1, second + 1, 0.5))
