"""What metrics are called in tables, figures and sentences. Each strategy has its name in its entry."""

from collections.abc import Sequence
from typing import NamedTuple, Protocol

from quorum.reranking.selector import SELECTORS
from quorum.reranking.strategies import RERANKER as RERANKER
from quorum.reranking.strategies import STRATEGIES

MOST_PROBABLE = "the reranker's most probable answer"
CROSS_VALIDATED = "reranker.cv"  # new rerankers that a report trains on its own samples
RERANKERS = (RERANKER, CROSS_VALIDATED)
RECALCULATED = "recalculated"
# Metrics that are not strategies: title, description, colour.
BASELINES = {
    "mean": ("Mean", "one sample, on average", "#7f7f7f"),
    "pass": ("Pass", "at least one sample is correct", "#7f7f7f"),
    "majk": ("Maj{k}", "one of the {k} largest clusters is correct", "#cc79a7"),
    RERANKER: ("Reranker", "the reranker that scored these samples", "#882255"),
    CROSS_VALIDATED: ("Reranker.CV", "a new reranker, cross-validated on these samples", "#882255"),
    RECALCULATED: ("Recalculated", "majority vote after correcting slips", "#117733"),
}


def metric_names() -> list[str]:
    """All strategies and baselines."""
    return [*STRATEGIES, *SELECTORS, *BASELINES]


def stem(name: str, k: int | None = None) -> str:
    """`W.RR.Maj8` for ("w.rr.majk", 8); `W.RR.MajK` and `Maj1.TopN` without a number."""
    if name in SELECTORS:
        return name
    if (name, k) == ("majk", 1):
        return "MajK=1"  # `Maj1` is the vote
    return _filled(BASELINES[name][0] if name in BASELINES else STRATEGIES[name].title, name, k)


def title(name: str, n: int, k: int | None = None) -> str:
    """`W.RR.Maj8@64` for ("w.rr.majk", 64, 8)."""
    return f"{stem(name, k)}@{n}"


def is_oracle(name: str, n: int) -> bool:
    """Whether a metric looks at the expected answer: an upper bound for any strategy, not a strategy.

    Pass@1 is not an oracle: with one sample there is nothing to choose.
    """
    return name in ("majk", "pass") and n > 1


class Named(Protocol):
    """A metric at n samples, with the K or TopN of its strategy."""

    @property
    def name(self) -> str: ...

    @property
    def n(self) -> int: ...

    @property
    def k(self) -> int | None: ...


class MetricName(NamedTuple):
    """The simplest `Named`."""

    name: str
    n: int
    k: int | None = None


def listed[NamedT: Named](metrics: Sequence[NamedT], chosen: Sequence[str] | None = None) -> list[NamedT]:
    """The metrics for a table, without those that repeat others; or those with the chosen names, in that order.

    With K at least n, every cluster or sample takes part, as without K. First@1 measures the same as Pass@1, with one
    sample per problem instead of all.
    """
    if chosen is not None:
        return [each for name in chosen for each in listed([metric for metric in metrics if metric.name == name])]
    names = {(metric.name, metric.n) for metric in metrics}
    found = [
        metric
        for metric in metrics
        if (metric.k is None or metric.k < metric.n) and not (metric.name == "first" and ("pass", 1) in names)
    ]
    return found or list(metrics)


def meaning(name: str, n: int, k: int | None = None) -> str:
    """The metric in a few words."""
    if (name, n) == ("pass", 1):
        return "one sample"
    if name in SELECTORS:
        return SELECTORS[name].description
    description = BASELINES[name][1] if name in BASELINES else STRATEGIES[name].description
    return _filled(description, name, k)


def chosen_by(strategy: str, description: str) -> str:
    """Completes "chosen by ..."."""
    return description if strategy == RERANKER else f"{strategy}: {description}"


def colour(name: str) -> str:
    """The colour of a metric in figures; "currentColor" is the colour of the text."""
    if name in SELECTORS:
        return "#332288"
    return BASELINES[name][2] if name in BASELINES else STRATEGIES[name].colour


def _filled(text: str, name: str, k: int | None) -> str:
    letter = "N" if name in STRATEGIES and STRATEGIES[name].parameter == "n" else "K"
    return text.format(k=letter if k is None else k)
