"""Reduce the graded samples of a step to a few numbers per problem and sample.

Shapes: P problems, M measures, S samples, G groups (a problem at a step).
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise
from statistics import fmean

import numpy as np

from quorum.answers.finding.endings import has_open_brace
from quorum.metrics import BoolArray
from quorum.reranking.estimators.estimates import estimate, with_greedy
from quorum.reranking.estimators.exact import IntArray
from quorum.reranking.grading.grade import Graded, GradedProblem
from quorum.reranking.grading.run_rows import ADVANTAGE, POSITION, REWARD
from quorum.reranking.strategies import VOTE
from quorum.samples.importers.base import text_id
from quorum.types import FloatArray

MEASURES = ("pass_at_1", "maj1", "pass_at_n", "reward", "num_tokens", "num_chars", "unanswered", "unmarked")
ACCURACY, MEAN_REWARD, UNMARKED = map(MEASURES.index, ("pass_at_1", "reward", "unmarked"))
MIN_DIFFERENCE = 1e-4  # of two rewards or advantages; trainers compute them in single precision


@dataclass(frozen=True, slots=True)
class StepOutcomes:
    """One step. NaN stands for a missing reward or length.

    Attributes:
        n: the number of samples that every problem has.
        problems: names that are the same at every step, although ids may start again.
        values_PM: in the order of `MEASURES`.
        num_misordered: problems in which a sample with a higher reward has no higher advantage.
        parts_S: by name, the other columns with rewards.
        is_checked_S: whether a reference decided the grade, and not the reward itself.
        is_cut_reference_S: whether the reference ends inside a formula, so that the grade says nothing.
        position_S: see `RunRows.row_at`.
        answers: of each sample, with its reference.
    """

    step: float
    n: int
    problems: list[str]
    values_PM: FloatArray
    num_flat_groups: int
    num_misordered: int
    reward_S: FloatArray
    parts_S: dict[str, FloatArray]
    is_right_S: BoolArray
    is_marked_S: BoolArray
    is_checked_S: BoolArray
    is_cut_reference_S: BoolArray
    position_S: IntArray
    answers: list[tuple[str | None, str | None]]


Window = Sequence[StepOutcomes]


def step_outcomes(step: float, graded: Graded, *, reward_parts: Sequence[str], seed: int) -> StepOutcomes:
    problems = graded.problems
    n = min(len(problem.candidates) for problem in problems)
    estimates = estimate(problems, sample_sizes=sorted({1, n}), ks=(), top_ns=(), seed=seed)
    values = {(e.name, e.n): e.values for e in with_greedy(estimates, graded.greedy)}
    candidates = [candidate for problem in problems for candidate in problem.candidates]
    references = [problem.problem.expected_answer for problem in problems]
    sizes_P = [len(problem.candidates) for problem in problems]
    has_reference_S = np.repeat([reference is not None for reference in references], sizes_P)
    is_cut_reference_S = np.repeat([has_open_brace(reference or "") for reference in references], sizes_P)

    def column(name: str) -> FloatArray:
        return np.array([candidate.columns.get(name, math.nan) for candidate in candidates])

    return StepOutcomes(
        step=step,
        n=n,
        problems=[text_id(f"{p.problem.text or p.problem.id}\n{p.problem.expected_answer}") for p in problems],
        values_PM=np.column_stack([values["pass", 1], values[VOTE, n], values["pass", n], list(map(_means, problems))]),
        num_flat_groups=sum(len(rewards) > 1 and len(set(rewards)) == 1 for rewards in map(_rewards, problems)),
        num_misordered=sum(map(_is_misordered, problems)),
        reward_S=column(REWARD),
        parts_S={name: column(name) for name in reward_parts},
        is_right_S=np.array([is_right for problem in problems for is_right in problem.is_right]),
        is_marked_S=np.array([is_marked for problem in problems for is_marked in problem.is_marked]),
        is_checked_S=has_reference_S & ~is_cut_reference_S,
        is_cut_reference_S=is_cut_reference_S,
        position_S=np.array([candidate.columns[POSITION] for candidate in candidates], dtype=np.int64),
        answers=[(c.answer, p.problem.expected_answer) for p in problems for c in p.candidates],
    )


def by_problem(window: Window) -> tuple[list[str], FloatArray]:
    """The problems, and their means over the steps, (P, M). A problem that recurs is no new evidence."""
    names_P, problem_G = np.unique([name for step in window for name in step.problems], return_inverse=True)
    sums_PM = np.zeros((len(names_P), len(MEASURES)))
    np.add.at(sums_PM, problem_G, np.concatenate([step.values_PM for step in window]))
    return names_P.tolist(), sums_PM / np.bincount(problem_G)[:, None]


def _rewards(problem: GradedProblem) -> list[float]:
    return [c.columns[REWARD] for c in problem.candidates if REWARD in c.columns]


def _is_misordered(problem: GradedProblem) -> bool:
    known = [c.columns for c in problem.candidates if REWARD in c.columns and ADVANTAGE in c.columns]
    pairs = sorted((columns[REWARD], columns[ADVANTAGE]) for columns in known)
    return any(
        reward + MIN_DIFFERENCE < next_reward and advantage >= next_advantage
        for (reward, advantage), (next_reward, next_advantage) in pairwise(pairs)
    )


def _means(problem: GradedProblem) -> list[float]:
    """The measures from the reward on."""
    tokens = [c.num_tokens for c in problem.candidates if c.num_tokens is not None]
    unanswered = [label is None for label in problem.labels]
    unmarked = [not is_marked for is_marked in problem.is_marked]
    measures = (_rewards(problem), tokens, problem.num_chars, unanswered, unmarked)
    return [fmean(values or [math.nan]) for values in measures]
