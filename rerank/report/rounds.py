"""Whether rounds were worth it: the vote of each round beside a plain vote that costs as many tokens."""

import math
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from quorum.reranking.candidates import in_rounds, last_round
from quorum.reranking.display.numbers import interval, p_value, percent, points
from quorum.reranking.display.tables import Table
from quorum.reranking.estimators.estimates import estimate
from quorum.reranking.estimators.intervals import compare_all
from quorum.reranking.grading.grade import GradedProblem
from quorum.reranking.strategies import VOTE
from quorum.types import Candidate, FloatArray

FIRST_ROUND_ONLY = "Only the table of rounds uses the later rounds, because their samples are not independent."


@dataclass(frozen=True, slots=True)
class RoundGain:
    """One later round against independent samples. Tokens are per problem, with prompts and critiques.

    Attributes:
        accuracy, num_tokens: of the majority vote if the run had ended after this round.
        n: independent samples that cost at least as much.
        vote_n, vote_accuracy, vote_tokens: of the plain vote; with fewer than `n` samples if the files have no more.
        difference, low, high, p_value: the round minus the vote, paired by problem; Holm's correction for the rounds.
        verdict: "better", "worse" or "tied"; "unknown" if the round did not lose to a vote that had fewer tokens.
    """

    round: int
    accuracy: float
    num_tokens: float
    n: int
    vote_n: int
    vote_accuracy: float
    vote_tokens: float
    difference: float
    low: float
    high: float
    p_value: float
    verdict: str


def first_round(problem: GradedProblem) -> GradedProblem:
    """The problem with only its independent samples."""
    return problem.with_only([place for place, candidate in enumerate(problem.candidates) if not candidate.round])


def round_gains(problems: Sequence[GradedProblem], *, seed: int = 0) -> tuple[RoundGain, ...]:
    """Compare each later round with the plain vote. Samples from a run without rounds count only for the vote."""
    numbers = sorted({c.round for problem in problems for c in problem.candidates} - {0})
    plain = [first_round(problem) for problem in problems]
    available, per_sample = min(len(p.candidates) for p in plain), float(np.mean([_sample_tokens(p) for p in plain]))
    tokens = [float(np.mean([_tokens_until(problem, number) for problem in problems])) for number in numbers]
    needed = [
        math.ceil(cost / per_sample - 1e-9) if per_sample else available * (r + 2) for r, cost in enumerate(tokens)
    ]
    sizes = [min(n, available) for n in needed]
    found = estimate(plain, sample_sizes=sorted(set(sizes)), ks=(1,), top_ns=(1,), seed=seed)
    votes = {e.n: np.asarray(e.values) for e in found if e.name == VOTE}
    pairs = [(_accuracies(problems, number), votes[size]) for number, size in zip(numbers, sizes, strict=True)]
    return tuple(
        RoundGain(
            round=number,
            accuracy=float(own_P.mean()),
            num_tokens=cost,
            n=n,
            vote_n=size,
            vote_accuracy=float(vote_P.mean()),
            vote_tokens=size * per_sample,
            difference=compared.difference,
            low=compared.low,
            high=compared.high,
            p_value=compared.p_adjusted,
            verdict=compared.verdict if size == n or compared.verdict == "worse" else "unknown",
        )
        for number, cost, n, size, (own_P, vote_P), compared in zip(
            numbers, tokens, needed, sizes, pairs, compare_all(pairs, seed=seed), strict=True
        )
    )


def _until(problem: GradedProblem, number: int) -> list[Candidate]:
    return [candidate for candidate in in_rounds(problem.candidates) if candidate.round <= number]


def _tokens_until(problem: GradedProblem, number: int) -> float:
    """The critiques of a round are paid for by the next one."""
    samples = _until(problem, number)
    critiques = sum(c.columns.get("num_critique_tokens", 0) for c in samples if c.round < number)
    return critiques + sum((c.num_tokens or 0) + c.columns.get("num_prompt_tokens", 0) for c in samples)


def _sample_tokens(problem: GradedProblem) -> float:
    prompts = [c.columns["num_prompt_tokens"] for c in problem.candidates if "num_prompt_tokens" in c.columns]
    return float(np.mean([c.num_tokens or 0 for c in problem.candidates]) + np.mean(prompts or [0]))


def _accuracies(problems: Sequence[GradedProblem], number: int) -> FloatArray:
    """A tie counts as the chance to pick the correct answer."""
    accuracies = []
    for problem in problems:
        labels = (problem.label_of[candidate.sample] for candidate in last_round(_until(problem, number)))
        votes = Counter(label for label in labels if label is not None)
        leaders = [label for label, count in votes.items() if count == max(votes.values())]
        accuracies.append(sum(map(problem.is_correct, leaders)) / max(len(leaders), 1))
    return np.array(accuracies)


def rounds_sentence(gains: Sequence[RoundGain]) -> str:
    """Whether all rounds together were worth their tokens, or how to find out."""
    last = gains[-1]
    if last.verdict == "unknown":
        return (
            f"**There are too few independent samples to judge the rounds.** A vote of equal cost needs {last.n}, "
            f"and there are {last.vote_n}. Draw the others with `quorum sample --n {last.n - last.vote_n} --seed 1`, "
            "without `--method`, and report on both files."
        )
    effect = {"better": "beat", "worse": "lose to", "tied": "make no significant difference to"}[last.verdict]
    return (
        f"**The rounds {effect} a plain vote of {'equal' if last.vote_n == last.n else 'lower'} cost**: "
        f"{percent(last.accuracy)}% against {percent(last.vote_accuracy)}% with {last.vote_n} samples "
        f"({p_value(last.p_value)})."
    )


def rounds_table(gains: Sequence[RoundGain]) -> Table:
    return Table.of(
        {
            "round": str(gain.round),
            "accuracy": f"{percent(gain.accuracy)}%",
            "tokens": f"{gain.num_tokens:,.0f}",
            "plain vote": f"{percent(gain.vote_accuracy)}% with {gain.vote_n} samples",
            "its tokens": f"{gain.vote_tokens:,.0f}" + " (too few)" * (gain.vote_n < gain.n),
            "difference": f"{points(gain.difference)} ({p_value(gain.p_value)})",
            "95% CI": interval(gain.low, gain.high),
        }
        for gain in gains
    )
