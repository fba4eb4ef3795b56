"""The priors that ship with Quorum: weights learned from public solutions, which make few problems enough.

There is a prior for word problems and one for competition mathematics. Each was learned twice, from either half of the
public problems. A problem belongs to a half by the numbers in its text, so cross-validation can judge every problem
with a prior that has not seen it. `lab.studies.priors` writes `priors.json`.

Shapes: F features.
"""

import json
import zlib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from importlib.resources import files
from typing import Any, Literal

import numpy as np

from quorum.reranking.learned.reading import numbers_in
from quorum.reranking.learned.softmax import Prior
from quorum.reranking.learned.vote_features import VOTES
from quorum.types import FloatArray

Part = Literal["answers", "solutions"]  # of a reranker: what competes in the softmax

WORD_PROBLEMS, MATHEMATICS = "word problems", "mathematics"
VOTES_ONLY, FROM_ZERO = "votes only", "zero"
SAVED_HALF = 0  # of the public problems, whose prior a saved reranker starts from
L2: dict[Part, dict[str, tuple[float, ...]]] = {
    "answers": {FROM_ZERO: (20.0,), WORD_PROBLEMS: (30.0,), MATHEMATICS: (30.0, 200.0)},
    "solutions": {FROM_ZERO: (5.0,), WORD_PROBLEMS: (10.0,), MATHEMATICS: (10.0,)},
}


@dataclass(frozen=True, slots=True)
class Hyperparameters:
    """A prior with its L2 penalty. Cross-validation picks the best.

    Attributes:
        level: how many optional groups of features it uses.
        priors: learned from the first and from the second half of the public problems.
    """

    name: str
    level: int
    priors: tuple[Prior, Prior]


def half_of(problem: str) -> int:
    """0 or 1. Instructions around a problem, other white space or another id do not change it."""
    return zlib.crc32(repr(sorted(numbers_in(problem))).encode()) % 2


def hyperparameters(part: Part, levels: Sequence[Sequence[str]], std_F: FloatArray) -> list[Hyperparameters]:
    """The hyperparameters to try for one part of a reranker.

    Args:
        levels: the features that are always used, then groups that are added if they help.
        std_F: the standard deviation of each feature in the user's samples, for those that no prior knows.
    """
    names, known = [name for level in levels for name in level], shipped()[part]
    level_F = np.repeat(np.arange(len(levels)), [len(level) for level in levels])
    std_F = np.array([known["std"].get(name, std) for name, std in zip(names, std_F, strict=True)])

    def prior(weights: Mapping[str, float], level: int, l2: float) -> Prior:
        """A shipped prior leaves out the features that do not help with its kind of problem."""
        is_used_F = (level_F <= level) & [not weights or name in weights or name not in known["std"] for name in names]
        return Prior(np.where(is_used_F, [weights.get(name, 0.0) for name in names], np.nan), std_F, l2)

    votes = Prior(np.array([1.0 if name in VOTES else np.nan for name in names]), std_F, L2[part][FROM_ZERO][0])
    choices = [Hyperparameters(VOTES_ONLY, 0, (votes, votes))] if part == "answers" else []
    for level in (level for level, group in enumerate(levels) if group):
        for kind, penalties in L2[part].items():
            first, second = known.get(kind, ({}, {}))
            for l2 in penalties:
                priors = prior(first, level, l2), prior(second, level, l2)
                choices.append(Hyperparameters(f"{kind}, L2 {l2:g}", level, priors))
    return choices


@cache
def shipped() -> dict[str, Any]:
    """For each part: `std`, the standard deviation of each feature, and two sets of weights for each prior."""
    priors: dict[str, Any] = json.loads(files("quorum.reranking.learned").joinpath("priors.json").read_text())
    return priors
