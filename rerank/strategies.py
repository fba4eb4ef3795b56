"""The strategies: how an answer is chosen among the samples of a problem, grouped by equivalent answer.

Each strategy is one entry in `STRATEGIES`. Estimators, stopping rules, report titles and colours, the options of the
command line and the HTTP API all follow from it. To add your own, call `register`:

    register(
        Strategy(
            name="w.square",
            title="W.Square",
            description="largest sum of squared scores",
            colour="#882255",
            rank_by="sum",
            weight=lambda score: score**2,
        )
    )

Ties, which the papers leave open: clusters of equal sum are ordered by size, and clusters of equal size by summed score
if the strategy uses scores. After that, the cluster or candidate whose sample comes first in an `Order` wins. Callers
pass a random order, keyed by seed and question (`selector.tie_order`), because the first samples of a file are
often better or worse than the others. Sums are compared to nine decimals, so that 0.1 + 0.2 ties with 0.3.
"""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any, Literal, get_args

from quorum.errors import InputError, unknown
from quorum.types import Candidate


@dataclass(frozen=True)
class Cluster:
    """Candidates of one problem with equivalent answers.

    Attributes:
        candidates: at least one, sorted by sample index.
        confidence: a selector's confidence in the answer; None before it has ranked them.
    """

    candidates: tuple[Candidate, ...]
    confidence: float | None = field(default=None, compare=False)

    def __len__(self) -> int:
        return len(self.candidates)

    @property
    def answer(self) -> str | None:
        """The answer as written by the lowest sample."""
        return self.candidates[0].answer

    @property
    def first_sample(self) -> int:
        return self.candidates[0].sample

    @cached_property
    def scored(self) -> tuple[Candidate, ...]:
        """The candidates with a score, sorted by sample index."""
        return tuple(candidate for candidate in self.candidates if is_scored(candidate))

    @cached_property
    def scores(self) -> tuple[float, ...]:
        """The scores, sorted by sample index; candidates without a score are left out."""
        return tuple(c.score for c in self.candidates if c.score is not None and not math.isnan(c.score))

    @cached_property
    def score_sum(self) -> float:
        return math.fsum(self.scores)

    @property
    def score_max(self) -> float | None:
        return max(self.scores, default=None)

    def as_dict(self) -> dict[str, Any]:
        """The cluster as JSON values; the sum and the maximum are null if it has no scores."""
        score_sum = self.score_sum if self.scores else None
        fields = {"answer": self.answer, "count": len(self), "score_sum": score_sum, "score_max": self.score_max}
        return fields if self.confidence is None else {**fields, "confidence": self.confidence}

    @property
    def best(self) -> Candidate:
        """The best-scored candidate. Ties, and clusters without scores: the lowest sample."""
        return max(self.candidates, key=lambda c: -1.0 if c.score is None or math.isnan(c.score) else c.score)


@dataclass(frozen=True, slots=True)
class Selection:
    """The candidate that a strategy chose, and its cluster.

    Attributes:
        is_tied: whether another cluster ranked equally, so that a random order of the samples decided.
    """

    candidate: Candidate
    cluster: Cluster
    is_tied: bool = False


def is_scored(candidate: Candidate) -> bool:
    """Whether a candidate has a score. NaN counts as missing."""
    return candidate.score is not None and not math.isnan(candidate.score)


def build_clusters(candidates: Sequence[Candidate], labels: Sequence[int | None]) -> list[Cluster]:
    """Group the candidates of one problem by their cluster numbers.

    Args:
        candidates: of one problem, in any order, with different sample indices.
        labels: a cluster number per candidate; None for a candidate without an answer, which joins no cluster.

    Returns:
        The clusters, sorted by their lowest sample. The labels of a `GradedProblem` have the same order.

    Raises:
        InputError: different lengths, or a score outside [0, 1]. NaN counts as a missing score.
    """
    if len(candidates) != len(labels):
        raise InputError(f"there must be one cluster number per candidate ({len(candidates)}); got {len(labels)}")
    groups: dict[int, list[Candidate]] = {}
    for candidate, label in sorted(zip(candidates, labels, strict=True), key=lambda pair: pair[0].sample):
        if label is not None:
            score = candidate.score
            if score is not None and not math.isnan(score) and not 0.0 <= score <= 1.0:
                raise InputError(f"scores must be in [0, 1]; sample {candidate.sample} has {score}")
            groups.setdefault(label, []).append(candidate)
    return [Cluster(tuple(group)) for group in groups.values()]


Weight = Callable[[float], float]
Order = Callable[[int], int]  # maps a sample's index to its place; the first place wins a tie
RankBy = Literal["size", "sum", "max"]
Among = Literal["all", "largest", "best", "first"]

VOTE = "maj1"  # chooses where a strategy lacks scores
WEIGHTED_VOTE = "w.rr"
BEST_OF_N = "rr.all"
DEFAULT_STRATEGY = "w.rr.majk"  # chooses where there are scores, and no strategy is named
ALIASES = {"majority": VOTE, "best-of-n": BEST_OF_N, "weighted": WEIGHTED_VOTE}  # the field's usual names
SUM_DECIMALS = 9
DEFAULT_K = 8  # of one strategy
DEFAULT_TOP_N = 8
DEFAULT_KS = (DEFAULT_K,)  # of a report, where each more is one more test
DEFAULT_TOP_NS = (DEFAULT_TOP_N,)
PLANNED_KS = (3, 5, 8)  # that a plan considers


def by_index(sample: int) -> int:
    """The `Order` of the indices themselves, for samples whose indices are random already."""
    return sample


def plain_score(score: float) -> float:
    """The default weight: the score itself."""
    return score


@dataclass(frozen=True, slots=True)
class Strategy:
    """A way to choose an answer: rank the clusters, take the first, and show its best-scored solution.

    Attributes:
        name: what users type, for example "w.rr.majk".
        title: the name in tables and figures; `{k}` stands for the parameter.
        description: a few words that complete "chosen by ..."; may contain `{k}`.
        colour: of the line in figures, for example "#0072b2"; "currentColor" is the colour of the text.
        rank_by: what a cluster is ranked by: "size", its number of samples; "sum", the sum of its weighted scores;
            "max", its best score. Samples without a score count only for "size".
        among: which samples take part: "all"; those in the k "largest" clusters; the n "best"-scored ones; or only the
            "first".
        weight: for "sum", converts a score to its weight. Maps [0, 1] to [0, 1]; stopping rules rely on that range.
    """

    name: str
    title: str
    description: str
    colour: str
    rank_by: RankBy
    among: Among = "all"
    weight: Weight = plain_score

    @property
    def needs_scores(self) -> bool:
        """Whether it selects nothing when no candidate with an answer has a score."""
        return self.rank_by != "size" or self.among == "best"

    @property
    def parameter(self) -> Literal["k", "n"] | None:
        """ "k", the number of largest clusters; "n", the number of best-scored samples; None without a parameter."""
        if self.among == "largest":
            return "k"
        return "n" if self.among == "best" else None

    def parameter_value(self, *, k: int, top_n: int) -> int | None:
        """The value of the option that this strategy uses; None if it uses neither."""
        return {"k": k, "n": top_n, None: None}[self.parameter]

    def vote(self, score: float | None) -> float:
        """What a sample adds to its cluster: 1 where size decides, otherwise its weight, or 0 without a score."""
        if self.rank_by == "size":
            return 1.0
        return 0.0 if score is None or math.isnan(score) else self.weight(score)


_PAPER = (
    Strategy("first", "First", "the first sample", "#7f7f7f", rank_by="size", among="first"),
    Strategy("maj1", "Maj1", "majority vote", "currentColor", rank_by="size"),
    Strategy("rr.all", "RR.All", "best score of all", "#d55e00", rank_by="max"),
    Strategy(
        "rr.majk", "RR.Maj{k}", "best score in the {k} largest clusters", "#e69f00", rank_by="max", among="largest"
    ),
    Strategy("w.rr", "W.RR", "largest summed score", "#0072b2", rank_by="sum"),
    Strategy(
        "w.rr.majk",
        "W.RR.Maj{k}",
        "largest summed score of the {k} largest clusters",
        "#56b4e9",
        rank_by="sum",
        among="largest",
    ),
    Strategy(
        "maj1.topn", "Maj1.Top{k}", "majority vote of the {k} best scores", "#009e73", rank_by="size", among="best"
    ),
)
STRATEGIES = {strategy.name: strategy for strategy in _PAPER}  # Eqs. 14 to 19 of arXiv:2310.10047, and the baseline


def register(strategy: Strategy) -> None:
    """Make a strategy available everywhere by its name. Registering a name again replaces the earlier strategy.

    Worker processes import the main script again. Call this at the top level of the script, outside of
    `if __name__ == "__main__"`, so that they know the strategy too.

    Raises:
        InputError: a built-in strategy has this name, or `rank_by`, `among` or a weight is invalid.
    """
    if strategy.name in (*ALIASES, *(built_in.name for built_in in _PAPER)):
        raise InputError(f"strategy {strategy.name!r} is built in. Choose another name.")
    for option, value, available in (
        ("rank_by", strategy.rank_by, get_args(RankBy)),
        ("among", strategy.among, get_args(Among)),
    ):
        if value not in available:
            raise unknown(option, value, available)
    for score in (0.0, 0.25, 0.5, 0.75, 1.0):
        if not 0 <= strategy.weight(score) <= 1:
            raise InputError(
                f"the weight of strategy {strategy.name!r} must map scores to [0, 1]; {score} became "
                f"{strategy.weight(score)}. Scale or clip it."
            )
    STRATEGIES[strategy.name] = strategy


def find_strategy(name: str) -> Strategy:
    """The strategy with this name or alias.

    Raises:
        InputError: there is none.
    """
    name = ALIASES.get(name, name)
    if name not in STRATEGIES:
        raise unknown("strategy", name, [*STRATEGIES, *ALIASES])
    return STRATEGIES[name]


def select(
    name: str,
    candidates: Sequence[Candidate],
    labels: Sequence[int | None],
    *,
    order: Order = by_index,
    k: int = DEFAULT_K,
    top_n: int = DEFAULT_TOP_N,
) -> Selection | None:
    """Choose one candidate of a problem.

    Args:
        name: a key of STRATEGIES.
        candidates: of one problem, in any order.
        labels: a cluster number per candidate; None for no answer, which is never selected.
        order: breaks ties.
        k: number of largest clusters that take part in rr.majk and w.rr.majk, >= 1.
        top_n: number of best-scored candidates that vote in maj1.topn, >= 1.

    Returns:
        The selection, or None if no candidate has an answer, if the strategy needs scores and there are none, or if
        the strategy is `first` and the lowest sample has no answer.

    Raises:
        InputError: an unknown strategy, a parameter below 1, or a score outside [0, 1].
    """
    first_sample = min((c.sample for c in candidates), default=None)
    return choose(name, build_clusters(candidates, labels), first_sample=first_sample, order=order, k=k, top_n=top_n)


def choose(
    name: str,
    clusters: Sequence[Cluster],
    *,
    first_sample: int | None,
    order: Order,
    k: int = DEFAULT_K,
    top_n: int = DEFAULT_TOP_N,
) -> Selection | None:
    """Like `select`, for candidates that are already clustered.

    Args:
        clusters: of one problem; may be empty.
        first_sample: the lowest sample of the problem, with or without an answer; None if it has no samples.
        order: breaks ties.
    """
    strategy = find_strategy(name)
    for option, number in (("k", k), ("top_n", top_n)):
        if number < 1:
            raise InputError(f"`{option}` must be at least 1; got {number}")
    if strategy.among == "first":
        found = [Selection(c.candidates[0], c) for c in clusters if c.first_sample == first_sample]
        return found[0] if found else None
    if strategy.among == "best":
        return _choose_among_best(strategy, clusters, order, top_n)
    if strategy.among == "largest" and k < len(clusters):
        clusters = largest_clusters(clusters, k, order)
    return _choose(strategy, clusters, order)


def largest_clusters(clusters: Sequence[Cluster], k: int | None = None, order: Order = by_index) -> list[Cluster]:
    """The k largest clusters, or all of them, largest first. Ties: larger summed score, then `order`."""

    def key(cluster: Cluster) -> tuple[int, float, int]:
        return -len(cluster), -_total(plain_score, cluster), min(order(c.sample) for c in cluster.candidates)

    return sorted(clusters, key=key)[:k]


def _choose(strategy: Strategy, clusters: Sequence[Cluster], order: Order) -> Selection | None:
    """Choose the cluster that ranks first.

    Strategies that rank by score ignore clusters without scores, even if all other scores are 0.
    """
    keys = [_key(strategy, cluster) if strategy.rank_by == "size" or cluster.scores else None for cluster in clusters]
    best = max((key for key in keys if key is not None), default=None)
    if best is None:
        return None
    tied = [cluster for cluster, key in zip(clusters, keys, strict=True) if key == best]
    if len(tied) == 1:
        return Selection(candidate=tied[0].best, cluster=tied[0])
    # With rank_by "max", only the best-scored candidates are tied, and each has the same chance.
    places = [
        (order(candidate.sample), i)
        for i, cluster in enumerate(tied)
        for candidate in cluster.candidates
        if strategy.rank_by != "max" or candidate.score == best[0]
    ]
    winner = tied[min(places)[1]]
    return Selection(candidate=winner.best, cluster=winner, is_tied=True)


def _key(strategy: Strategy, cluster: Cluster) -> tuple[float, float]:
    if strategy.rank_by == "sum":
        return _total(strategy.weight, cluster), len(cluster)
    if strategy.rank_by == "max":
        return max(cluster.scores), 0
    return len(cluster), _total(plain_score, cluster) if strategy.needs_scores else 0


def _choose_among_best(strategy: Strategy, clusters: Sequence[Cluster], order: Order, top_n: int) -> Selection | None:
    """Choose with the votes of the `top_n` best-scored candidates only.

    Size, sum and ties consider only these. The returned cluster has all its candidates, so it may be smaller than one
    that lost.
    """
    scored = [(candidate, i) for i, cluster in enumerate(clusters) for candidate in cluster.scored]
    best = sorted(scored, key=lambda pair: (-(pair[0].score or 0.0), order(pair[0].sample)))[:top_n]
    found = _choose(strategy, build_clusters([c for c, _ in best], [i for _, i in best]), order)
    return None if found is None else replace(found, cluster=clusters[dict(best)[found.candidate]])


def _total(weight: Weight, cluster: Cluster) -> float:
    return round(math.fsum(map(weight, cluster.scores)), SUM_DECIMALS)
