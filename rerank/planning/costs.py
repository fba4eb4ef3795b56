"""The cost of sampling and scoring.

Shapes: P problems.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from math import inf

import numpy as np

from quorum.errors import InputError
from quorum.reranking.grading.grade import GradedProblem
from quorum.reranking.stopping.replay import random_orders
from quorum.types import FloatArray

CHARACTERS_PER_TOKEN = 4.0  # of English text and digits; used if the rows have no token counts


@dataclass(frozen=True, slots=True)
class Rates:
    """Prices per million tokens, in any currency, and speeds in tokens per second.

    Attributes:
        price: of generated tokens.
        prompt_price: of the problem, paid for every sample that starts.
        evaluator_price: of the tokens that the evaluator reads.
        speed: generated tokens per second, over all parallel requests.
        evaluator_speed: tokens per second that the evaluator reads.
        free_scores: whether samples come with their scores, so that no evaluator has to read them.

    If any price is given, the others default to 0.

    Raises:
        InputError: a negative price, a speed of 0 or less, only prices of 0, or `evaluator_speed` without `speed`.
    """

    price: float | None = None
    prompt_price: float | None = None
    evaluator_price: float | None = None
    speed: float | None = None
    evaluator_speed: float | None = None
    free_scores: bool = False

    def __post_init__(self) -> None:
        for price in self._prices:
            if not 0 <= price < inf:
                raise InputError(f"prices must be finite and at least 0; got {price:g}.")
        for speed in (self.speed, self.evaluator_speed):
            if speed is not None and not 0 < speed < inf:
                raise InputError(f"speeds must be finite and above 0; got {speed:g}.")
        if self._prices and not any(self._prices):
            raise InputError("all prices are 0. Give one above 0, or none to compare plans by tokens.")
        if self.evaluator_speed is not None and self.speed is None:
            raise InputError("`evaluator_speed` needs the speed of the generator too. Add --speed.")

    @property
    def _prices(self) -> list[float]:
        given = (self.price, self.prompt_price, self.evaluator_price)
        return [price for price in given if price is not None]

    def cost(self, *, prompt: float, generated: float, scored: float) -> float | None:
        """The cost of one problem; None without any price."""
        if not self._prices:
            return None
        prices = (self.price or 0.0, self.prompt_price or 0.0, self.evaluator_price or 0.0)
        return sum(price * tokens for price, tokens in zip(prices, (generated, prompt, scored), strict=True)) / 1e6

    def seconds(self, *, generated: float, scored: float) -> float | None:
        """The time for one problem; None without `speed`."""
        if self.speed is None:
            return None
        return generated / self.speed + (scored / self.evaluator_speed if self.evaluator_speed else 0.0)


@dataclass(frozen=True, eq=False)
class TokenCounts:
    """The tokens of problems and samples.

    Attributes:
        problem: (P,) tokens of the problem's text, estimated from its characters.
        lengths: for each problem, the tokens of each candidate; None if no sample has a count or a text.
        is_estimated: whether the tokens of some samples are estimated too.
    """

    problem: FloatArray
    lengths: list[FloatArray] | None
    is_estimated: bool

    @cached_property
    def sample(self) -> FloatArray | None:
        """(P,) the mean over each problem's samples."""
        return None if self.lengths is None else np.array([own.mean() for own in self.lengths])

    def total(self, generated_PO: FloatArray, started_PO: FloatArray) -> float:
        """The mean tokens of several runs of each problem, with a prompt for every sample that starts."""
        return float((generated_PO + started_PO * self.problem[:, None]).mean())


def count_tokens(problems: Sequence[GradedProblem]) -> TokenCounts:
    """Count the tokens of problems and samples. A sample of unknown length gets the mean of the others."""
    problem_P = np.array([len(p.problem.text) / CHARACTERS_PER_TOKEN for p in problems])
    lengths = [np.array([c.num_tokens or 0 for c in p.candidates], dtype=np.float64) for p in problems]
    is_estimated = any(c.num_tokens is None for p in problems for c in p.candidates)
    for problem, own in zip(problems, lengths, strict=True) if is_estimated else ():
        num_chars = problem.num_chars or [len(c.reasoning) + len(c.generation) for c in problem.candidates]
        own += (own == 0) * np.array(num_chars) / CHARACTERS_PER_TOKEN
    known = np.concatenate([own[own > 0] for own in lengths])
    if not len(known):
        return TokenCounts(problem_P, None, is_estimated)
    for own in lengths:
        own[own <= 0] = own[own > 0].mean() if (own > 0).any() else known.mean()
    return TokenCounts(problem_P, lengths, is_estimated)


def samples_to_score(
    problems: Sequence[GradedProblem], sizes: Sequence[int], ks: Sequence[int], *, num_orders: int, seed: int
) -> dict[int | None, FloatArray]:
    """How many of n samples the evaluator has to score, for each K; None stands for strategies that use every answer.

    Returns:
        (num_sizes, P) each, averaged over random orders. Clusters that tie with the K-th largest are scored too.
    """
    found = {k: np.zeros((len(sizes), len(problems))) for k in (None, *ks)}
    for p, problem in enumerate(problems):
        clusters = sorted(set(problem.labels) - {None}, key=str)
        joins_NC = np.array([[label == cluster for cluster in clusters] for label in problem.labels], dtype=np.int64)
        for order in random_orders(problem, num_orders, seed) if clusters else ():
            counts_SC = np.sort(joins_NC[order].cumsum(axis=0)[np.asarray(sizes) - 1], axis=1)
            for k, found_SP in found.items():
                smallest_S1 = counts_SC[:, -min(k or len(clusters), len(clusters)), None]
                found_SP[:, p] += (counts_SC * (counts_SC >= smallest_S1)).sum(axis=1) / num_orders
    return found
