"""A feature: a number that a reranker learns a weight for."""

from collections.abc import Callable
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Feature[InputT, ValueT]:
    """One entry of a table of features.

    Files store weights by name. So to change what a feature measures, add a new one and retire the old one.

    Attributes:
        name: in a reranker's file.
        meaning: what it measures, for readers of the file.
        function: computes it.
        high, low: what an explanation says against an answer with a higher, or a lower, value than the chosen answer's;
            None if that would convince nobody. `[is|are]` depends on the number of solutions.
        is_flag: its values are 0 and 1, so explanations count the solutions.
        needs_text: it says nothing about rows without a solution's text.
        is_retired: only stored rerankers use it.
    """

    name: str
    meaning: str
    function: Callable[[InputT], ValueT]
    high: str | None = None
    low: str | None = None
    is_flag: bool = False
    needs_text: bool = True
    is_retired: bool = False
