"""What a race would save on the samples of a report, in one sentence and one chart.

The race has its default settings, so nothing is picked after looking at the results. `quorum plan` tries others.
"""

from collections.abc import Sequence
from dataclasses import asdict, dataclass, field
from typing import Any

from quorum.charts import Line, line_chart, linear_axis
from quorum.reranking.display.names import colour
from quorum.reranking.display.numbers import percent, points
from quorum.reranking.estimators.estimates import estimate_votes, sample_size_grid
from quorum.reranking.estimators.intervals import compare
from quorum.reranking.grading.grade import GradedProblem
from quorum.reranking.planning.costs import TokenCounts, count_tokens
from quorum.reranking.stopping.race import DEFAULT_LEAD, DEFAULT_SLOTS
from quorum.reranking.stopping.timeline import Games
from quorum.reranking.strategies import VOTE, WEIGHTED_VOTE
from quorum.types import FloatArray

MIN_SAMPLES = 8  # per problem; with fewer, all run at once and a race saves little
MAX_PROBLEMS = 1000
MAX_DRAWS = 100_000  # samples in all games together
MAX_ORDERS = 32
CHART_LEADS = (1.5, 2.0, DEFAULT_LEAD, 4.0, 6.0)
RACE_COLOUR = "#cc79a7"


@dataclass(frozen=True, slots=True)
class RaceSavings:
    """The default race against the majority vote of all samples.

    Attributes:
        n: samples of the vote, and the most that the race draws.
        num_problems: that were replayed.
        tokens, wait: as shares of the vote's. Tokens include a prompt for each sample that starts.
        difference, low, high: accuracy minus that of the vote, with its 95% interval.
        is_estimated: whether tokens are estimated from characters.
    """

    n: int
    num_problems: int
    tokens: float
    wait: float
    difference: float
    low: float
    high: float
    is_estimated: bool


@dataclass(frozen=True, eq=False)
class Savings:
    """The result of `savings`."""

    race: RaceSavings
    _games: Games = field(repr=False)
    _counts: TokenCounts = field(repr=False)
    _weights: Sequence[FloatArray] | None = field(repr=False)
    _seed: int
    _num_all_problems: int

    @property
    def _part(self) -> str:
        """`660 of 1,319 problems`; empty if all were replayed."""
        if self.race.num_problems == self._num_all_problems:
            return ""
        return f"{self.race.num_problems:,} of {self._num_all_problems:,} problems"

    @property
    def sentence(self) -> str:
        race = self.race
        scope = f", replayed on {self._part}" if self._part else ""
        return (
            f"`--stop race` would take {'about ' * race.is_estimated}{100 * race.tokens:.0f}% of the tokens of the "
            f"vote over {race.n} samples and {race.wait:.1f} times its waiting time, and change accuracy by "
            f"{points(race.difference)} points ({points(race.low)} to {points(race.high)}{scope}). `quorum plan` "
            "finds the cheapest way to come close to the vote."
        )

    def as_dict(self) -> dict[str, Any]:
        return asdict(self.race)

    def chart(self) -> str:
        """Accuracy against tokens, for votes of every size and for races with several leads."""
        games, counts = self._games, self._counts
        sizes = [n for n in sample_size_grid(games.problems) if n < games.budget] + [games.budget]
        votes = [
            (n * _per_sample(counts), float(values_P.mean()))
            for n, values_P in zip(sizes, _votes(games.problems, sizes, self._seed), strict=True)
        ]
        lines = [Line("majority vote", votes, colour(VOTE))]
        for label, weights, hue in (
            ("race", None, RACE_COLOUR),
            ("weighted race", self._weights, colour(WEIGHTED_VOTE)),
        ):
            if label == "race" or weights is not None:
                runs = (games.race(lead, DEFAULT_SLOTS, weights) for lead in CHART_LEADS)
                found = [(counts.total(spent.tokens, spent.started), float(right.mean())) for right, spent in runs]
                lines.append(Line(label, sorted(found), hue))
        xs, ys = zip(*(point for line in lines for point in line.points), strict=True)
        alt = (
            f"Accuracy by tokens per problem. The vote over {games.budget} samples reaches {percent(votes[-1][1])}%; "
            f"a race takes {100 * self.race.tokens:.0f}% of its tokens."
        )
        label = "accuracy"
        if self._part:
            label, alt = f"accuracy on {self._part}", f"{alt} Replayed on {self._part}."
        x, y = linear_axis("tokens per problem", [0, *xs]), linear_axis(label, ys, is_percent=True)
        return line_chart(lines, x, y, alt=alt)


def savings(
    problems: Sequence[GradedProblem], *, weights: Sequence[FloatArray] | None = None, seed: int = 0
) -> Savings | None:
    """Replay the default race. None if a problem has fewer than MIN_SAMPLES samples, or their lengths are unknown.

    Args:
        problems: graded. Of more than MAX_PROBLEMS, an evenly spaced part is replayed.
        weights: for each problem, a held-out score of each candidate; adds a line to the chart.
    """
    budget = min(len(problem.candidates) for problem in problems)
    num_all_problems = len(problems)
    step = -(-num_all_problems // MAX_PROBLEMS)
    problems, weights = problems[::step], None if weights is None else weights[::step]
    counts = count_tokens(problems) if budget >= MIN_SAMPLES else None
    if counts is None or counts.lengths is None:
        return None
    num_orders = min(MAX_ORDERS, max(1, MAX_DRAWS // (len(problems) * budget)))
    games = Games(problems, counts.lengths, budget=budget, num_orders=num_orders, seed=seed)
    right_PO, spent = games.race(DEFAULT_LEAD, DEFAULT_SLOTS)
    found = compare(right_PO.mean(axis=1), _votes(problems, [budget], seed)[0], seed=seed)
    race = RaceSavings(
        n=budget,
        num_problems=len(problems),
        tokens=counts.total(spent.tokens, spent.started) / (budget * _per_sample(counts)),
        wait=float(spent.wait.mean() / games.vote_waits[-1]),
        difference=found.difference,
        low=found.low,
        high=found.high,
        is_estimated=counts.is_estimated,
    )
    return Savings(race, games, counts, weights, seed, num_all_problems)


def _per_sample(counts: TokenCounts) -> float:
    assert counts.sample is not None
    return float((counts.sample + counts.problem).mean())


def _votes(problems: Sequence[GradedProblem], sizes: Sequence[int], seed: int) -> list[FloatArray]:
    """The accuracy of the majority vote on each problem, for each number of samples."""
    return [e.values for e in estimate_votes(problems, sizes, seed=seed)]
