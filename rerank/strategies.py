"""The strategies: how an answer is chosen among the samples of a problem, grouped by equivalent answer.

The six of arXiv:2310.10047, for solutions X with scores S(X), in clusters G of equivalent answers:

    rr.all     Eq. 14   best-of-N: argmax over X of S(X)
    rr.majk    Eq. 15   the same among the K largest clusters
    w.rr       Eq. 16   weighted vote: argmax over G of the sum of S(X) in G
    w.rr.majk  Eq. 17   the same among the K largest clusters
    maj1       Eq. 18   majority vote (self-consistency): argmax over G of its size
    maj1.topn  Eq. 19   the same among the N best-scored solutions

Where scores only rank, as raw rewards do, S is their softmax within the problem (`Cluster.scores`). For
samples without a score, see `missing_scores.py`.

Each is one entry in `STRATEGIES`, which `choose` applies. Estimators, stopping rules, report titles and colours, the
options of the command line and the HTTP API all follow from that entry. To add your own, call `register`.

Ties, which the paper leaves open: clusters of equal sum are ordered by size, and clusters of equal size by summed score
if the strategy uses scores. After that, the cluster or candidate whose sample comes first in an `Order` wins. Callers
pass a random order, keyed by seed and question (`candidates.tie_order`), because the first samples of a file are
often better or worse than the others. Sums are compared to nine decimals, so that 0.1 + 0.2 ties with 0.3.
"""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Literal, get_args

from quorum.errors import InputError, unknown
from quorum.reranking.clusters import Cluster, Order, build_clusters, by_index, largest_clusters
from quorum.reranking.defaults import DEFAULT_K as DEFAULT_K
from quorum.reranking.defaults import DEFAULT_KS as DEFAULT_KS
from quorum.reranking.defaults import DEFAULT_TOP_N as DEFAULT_TOP_N
from quorum.reranking.defaults import DEFAULT_TOP_NS as DEFAULT_TOP_NS
from quorum.reranking.defaults import PLANNED_KS as PLANNED_KS
from quorum.reranking.missing_scores import is_majority_unscored, num_missing, with_neutral_scores, would_all_tie
from quorum.types import Candidate

Weight = Callable[[float], float]
RankBy = Literal["size", "sum", "max"]
Among = Literal["all", "largest", "best", "first"]

VOTE = "maj1"  # chooses where a strategy lacks scores
WEIGHTED_VOTE = "w.rr"
BEST_OF_N = "rr.all"
DEFAULT_STRATEGY = "w.rr.majk"  # chooses where there are scores, and no strategy is named
ALIASES = {"majority": VOTE, "best-of-n": BEST_OF_N, "weighted": WEIGHTED_VOTE}  # the field's usual names
RERANKER = "reranker"  # a reranker's most probable answer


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
            "max", its best score.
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
    def compares_single_scores(self) -> bool:
        """Whether one high score can outweigh any number of average ones."""
        return self.rank_by == "max" or self.among == "best"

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
        return 0.0 if math.isnan(weight := weigh(self, score)) else weight


def weigh(strategy: Strategy, score: float | None) -> float:
    """What a sample adds to its cluster: 1 where size decides, otherwise its weight, or NaN without a score."""
    if strategy.rank_by == "size":
        return 1.0
    return math.nan if score is None or math.isnan(score) else strategy.weight(score)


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
STRATEGIES = {strategy.name: strategy for strategy in _PAPER}


def choose(
    name: str,
    clusters: Sequence[Cluster],
    *,
    first_sample: int | None,
    order: Order,
    k: int = DEFAULT_K,
    top_n: int = DEFAULT_TOP_N,
) -> list[Candidate]:
    """The solution that a strategy chooses, followed by one for each other answer that ranks equally.

    Args:
        name: a key of STRATEGIES.
        clusters: of one problem.
        first_sample: the lowest sample of the problem, with or without an answer; None if it has no samples.
        order: breaks ties.
        k: number of largest clusters that take part in rr.majk and w.rr.majk, >= 1.
        top_n: number of best-scored candidates that vote in maj1.topn, >= 1.

    Returns:
        Nothing if there is no cluster, if the strategy needs scores and there are none, or if the strategy is `first`
        and the lowest sample has no answer.

    Raises:
        InputError: an unknown strategy, or a parameter below 1.
    """
    strategy = find_strategy(name)
    check_parameters(k=k, top_n=top_n)
    if strategy.among == "first":
        return [cluster.candidates[0] for cluster in clusters if cluster.first_sample == first_sample]
    given = clusters = eligible(strategy, clusters, k)
    if strategy.needs_scores:
        if not any(cluster.scores for cluster in clusters):
            return []
        if leaves_to_vote(strategy, clusters):
            strategy = STRATEGIES[VOTE]
        else:
            clusters = with_neutral_scores(clusters)
    if strategy.among == "best":
        clusters = _best_scored(clusters, top_n, order)
    elif strategy.among == "largest" and k < len(clusters):
        clusters = largest_clusters(clusters, k, order)
    keyed = [(_key(strategy, cluster), cluster) for cluster in clusters]
    best = max((key for key, _ in keyed), default=None)
    tied = [cluster for key, cluster in keyed if key == best]
    if len(tied) > 1:
        tied.sort(key=lambda cluster: _place(strategy, cluster, order))
    if not num_missing(given):
        return [cluster.best for cluster in tied]
    return [cluster.best for winner in tied for cluster in given if winner.first_sample in cluster]


def eligible(strategy: Strategy, clusters: Sequence[Cluster], k: int) -> Sequence[Cluster]:
    """The clusters that a strategy may choose from. Scores decide among those that are as large as the k-th largest."""
    if strategy.among != "largest" or len(clusters) <= k:
        return clusters
    smallest = sorted(map(len, clusters))[-k]
    return [cluster for cluster in clusters if len(cluster) >= smallest]


def leaves_to_vote(strategy: Strategy, clusters: Sequence[Cluster]) -> bool:
    """Whether too many scores are missing for a strategy, so that the majority vote chooses."""
    return strategy.compares_single_scores and (is_majority_unscored(clusters) or would_all_tie(clusters))


def _key(strategy: Strategy, cluster: Cluster) -> tuple[float, float]:
    if strategy.rank_by == "sum":
        return _total(strategy.weight, cluster), len(cluster)
    if strategy.rank_by == "max":
        return max(cluster.scores), 0
    return len(cluster), _total(plain_score, cluster) if strategy.needs_scores else 0


def _total(weight: Weight, cluster: Cluster) -> float:
    return cluster.rounded(math.fsum(map(weight, cluster.scores)))


def _place(strategy: Strategy, cluster: Cluster, order: Order) -> int:
    """A cluster's place in a tie. In best-of-N only the best-scored candidates tie, and each has the same chance."""
    best = max((c.score or 0.0 for c in cluster.scored), default=None)
    return min(order(c.sample) for c in cluster.candidates if strategy.rank_by != "max" or c.score == best)


def _best_scored(clusters: Sequence[Cluster], top_n: int, order: Order) -> list[Cluster]:
    """The clusters, with only the `top_n` best-scored candidates of them all."""
    scored = [(candidate, label) for label, cluster in enumerate(clusters) for candidate in cluster.scored]
    best = sorted(scored, key=lambda pair: (-(pair[0].score or 0.0), order(pair[0].sample)))[:top_n]
    return build_clusters([candidate for candidate, _ in best], [label for _, label in best])


def select(
    name: str,
    candidates: Sequence[Candidate],
    labels: Sequence[int | None],
    *,
    order: Order = by_index,
    k: int = DEFAULT_K,
    top_n: int = DEFAULT_TOP_N,
) -> Candidate | None:
    """The solution that `choose` picks from candidates with a cluster number each; see `build_clusters`."""
    first_sample = min((c.sample for c in candidates), default=None)
    winners = choose(name, build_clusters(candidates, labels), first_sample=first_sample, order=order, k=k, top_n=top_n)
    return winners[0] if winners else None


def check_parameters(*, k: int, top_n: int) -> None:
    """Raise an InputError if K or TopN is below 1."""
    for option, number in (("k", k), ("top_n", top_n)):
        if number < 1:
            raise InputError(f"`{option}` must be at least 1; got {number}")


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
