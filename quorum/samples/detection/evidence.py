"""How well a column fits as the reference of some solutions, and whether that may be luck."""

import math
import re
from collections.abc import Sequence
from dataclasses import dataclass

from quorum.samples.detection.view import Column, share

MAX_CHANCE = 0.01  # that as many answers, or as many grades, agree by luck
MIN_AGREEMENT = 0.85  # with the file's grades; graders differ on a few samples
MIN_KAPPA = 0.6
MIN_DIFFERENCE = 0.03  # between two accuracies, from which both are shown
_CHOICE = re.compile(r"\W*(?:[A-J]|(?i:yes|no|true|false))\W*")


@dataclass(frozen=True, slots=True)
class Fit:
    """What speaks for and against one reference.

    Attributes:
        hits: whether each of some samples equals it.
        gain: the share of hits above chance.
        is_known: names alone would choose it.
        has_name: words in its name, its form or the user say that it comes from the data set.
        is_varied: it has enough different values to tell a copy from a good model.
        is_related: the hits are no luck.
        is_alike: most answers are of its kind, such as numbers or letters.
        is_hint: there are hits, but too few problems to rule out luck.
        is_copy: it nearly always has the most frequent answer of a problem.
        is_fixed: the samples of a problem share its value.
    """

    reference: Column
    hits: tuple[bool, ...]
    gain: float
    is_known: bool
    has_name: bool
    is_varied: bool
    is_related: bool
    is_alike: bool
    is_hint: bool
    is_copy: bool
    is_fixed: bool


def confirmed_share(ours: Sequence[bool], theirs: Sequence[bool]) -> float | None:
    """The share of equal grades, if it is high and no luck."""
    num_equal = sum(a == b for a, b in zip(ours, theirs, strict=True))
    chance = share(ours) * share(theirs) + (1 - share(ours)) * (1 - share(theirs))
    agreement = num_equal / len(ours)
    is_high = agreement >= MIN_AGREEMENT and chance < 1 and (agreement - chance) / (1 - chance) >= MIN_KAPPA
    return agreement if is_high and overlap_by_luck(ours, theirs) < MAX_CHANCE else None


def overlap_by_luck(ours: Sequence[bool], theirs: Sequence[bool]) -> float:
    """The chance that at least as many of their correct samples fall on ours: Fisher's exact test."""
    n, a, b, both = len(ours), sum(ours), sum(theirs), sum(x and y for x, y in zip(ours, theirs, strict=True))
    return sum(math.comb(a, k) * math.comb(n - a, b - k) for k in range(both, min(a, b) + 1)) / math.comb(n, b)


def are_alike(answer: str | None, reference: str | None) -> bool:
    """Whether both are choices, both have digits, or both are something else."""
    return answer is not None and reference is not None and _kind(answer) == _kind(reference)


def _kind(answer: str) -> str:
    if _CHOICE.fullmatch(answer):
        return "choice"
    return "number" if any(map(str.isdigit, answer)) else "other"


def differ(num_correct: int, num_others: int, num_samples: int) -> bool:
    """Whether two counts of correct samples are so far apart that users should see both."""
    return num_correct != num_others and abs(num_correct - num_others) >= MIN_DIFFERENCE * num_samples


def luck(num_hits: int, num_tries: int, prob: float) -> float:
    """The probability of at least so many hits."""
    return sum(
        math.comb(num_tries, k) * prob**k * (1 - prob) ** (num_tries - k) for k in range(num_hits, num_tries + 1)
    )
