"""Reduce the graded samples of a step to a few numbers per problem and sample.

Shapes: P problems, M measures, S samples.
"""

import math
from dataclasses import dataclass
from statistics import fmean

import numpy as np

from quorum.metrics import BoolArray
from quorum.reranking.estimators.estimates import estimate, with_greedy
from quorum.reranking.estimators.exact import IntArray
from quorum.reranking.grading.grade import Graded, GradedProblem
from quorum.reranking.grading.run_rows import POSITION, REWARD
from quorum.reranking.strategies import VOTE
from quorum.samples.importers.base import text_id
from quorum.types import FloatArray

MEASURES = ("pass_at_1", "maj1", "pass_at_n", "reward", "num_tokens", "num_chars", "unanswered")


@dataclass(frozen=True, slots=True)
class StepOutcomes:
    """One step. NaN stands for a missing reward or length.

    Attributes:
        n: the number of samples that every problem has.
        problems: names that are the same at every step, although ids may start again.
        values_PM: in the order of `MEASURES`.
        is_checked_S: whether a reference decided the grade, and not the reward itself.
        position_S: see `RunRows.row_at`.
        answers: of each sample, with its reference.
    """

    step: float
    n: int
    problems: list[str]
    values_PM: FloatArray
    num_flat_groups: int
    reward_S: FloatArray
    is_right_S: BoolArray
    is_checked_S: BoolArray
    position_S: IntArray
    answers: list[tuple[str | None, str | None]]


def step_outcomes(step: float, graded: Graded, *, seed: int) -> StepOutcomes:
    problems = graded.problems
    n = min(len(problem.candidates) for problem in problems)
    estimates = estimate(problems, sample_sizes=sorted({1, n}), ks=(), top_ns=(), seed=seed)
    values = {(e.name, e.n): e.values for e in with_greedy(estimates, graded.greedy)}
    samples = [(c, p.problem.expected_answer) for p in problems for c in p.candidates]
    return StepOutcomes(
        step=step,
        n=n,
        problems=[text_id(f"{p.problem.text or p.problem.id}\n{p.problem.expected_answer}") for p in problems],
        values_PM=np.column_stack([values["pass", 1], values[VOTE, n], values["pass", n], list(map(_means, problems))]),
        num_flat_groups=sum(len(rewards) > 1 and len(set(rewards)) == 1 for rewards in map(_rewards, problems)),
        reward_S=np.array([c.columns.get(REWARD, math.nan) for c, _ in samples]),
        is_right_S=np.array([is_right for problem in problems for is_right in problem.is_right]),
        is_checked_S=np.array([expected is not None for _, expected in samples]),
        position_S=np.array([c.columns[POSITION] for c, _ in samples], dtype=np.int64),
        answers=[(c.answer, expected) for c, expected in samples],
    )


def _rewards(problem: GradedProblem) -> list[float]:
    return [c.columns[REWARD] for c in problem.candidates if REWARD in c.columns]


def _means(problem: GradedProblem) -> list[float]:
    tokens = [c.num_tokens for c in problem.candidates if c.num_tokens is not None]
    unanswered = [label is None for label in problem.labels]
    return [fmean(values or [math.nan]) for values in (_rewards(problem), tokens, problem.num_chars, unanswered)]
