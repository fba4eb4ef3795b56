"""Graded problems as arrays to learn from: their features, and random subsets of their samples in several sizes.

Shapes: P problems, S samples, Q subsets of N samples, A answers, F features; R rows and G groups of a softmax.
"""
# ruff: noqa: N802  # properties carry their shapes

import math
from collections.abc import Sequence
from functools import cached_property

import numpy as np

from quorum.errors import InputError
from quorum.reranking.estimators.exact import IntArray
from quorum.reranking.grading.excerpts import excerpt_of
from quorum.reranking.grading.grade import GradedProblem
from quorum.reranking.learned.columns import column_feature, model_features, score_features, standard_features
from quorum.reranking.learned.priors import half_of
from quorum.reranking.learned.samples import NONE, Samples, Solutions
from quorum.reranking.learned.softmax import Groups
from quorum.reranking.learned.subsets import TrainingSubsets
from quorum.reranking.learned.vote_features import VOTE_FEATURES, answer_table, feature_names
from quorum.types import FloatArray

MIN_PROBLEMS = 25
NUM_SUBSETS = 1_000  # of each size, over all problems
MIN_SUBSETS, MAX_SUBSETS = 2, 12  # of each size, for one problem
SAME_LENGTH = 0.95  # correlation of tokens and characters above which the tokens tell nothing new
MODEL_LEVEL = 2  # see `Dataset.levels`


def learnable(problems: Sequence[GradedProblem]) -> list[GradedProblem]:
    """The problems that a reranker can learn from.

    Raises:
        InputError: they cannot teach anything; the message says why.
    """
    usable = [problem for problem in problems if problem.is_graded and problem.is_read]
    if all(len(problem.candidates) < 2 for problem in usable) and usable:
        raise InputError(
            "every problem has only one sample, so there is nothing to choose from. Sample more: quorum sample --n 16"
        )
    if len(usable) < MIN_PROBLEMS:
        raise InputError(
            f"a reranker learns from at least {MIN_PROBLEMS} problems with known answers; these are {len(usable)}. "
            f"Add {MIN_PROBLEMS - len(usable)} more."
        )
    right = {problem.is_correct(label) for problem in usable for label in problem.labels if label is not None}
    if len(right) < 2:
        all_are = "right" if right == {True} else "wrong"
        raise InputError(
            f"all answers are {all_are}, so they do not show what tells right from wrong. Use other problems."
        )
    return usable


def solutions_of(problem: GradedProblem) -> Solutions:
    """A graded problem as a reranker reads it."""
    kept = problem.excerpts
    excerpts = [kept[c.sample] if kept else excerpt_of(c.generation, c.reasoning) for c in problem.candidates]
    return Solutions(problem.problem.text, problem.candidates, excerpts, problem.labels)


class Dataset:
    """What a reranker learns from.

    Args:
        problems: from `learnable`.
        scores: fields of the rows with further scores.
        sizes: of subsets, beside the powers of two and the number of samples that every problem has.
        seed: of the subsets.

    Attributes:
        levels: the names of the features: those that always count, then other columns, then the names of the models.
    """

    def __init__(
        self, problems: Sequence[GradedProblem], *, scores: Sequence[str] = (), sizes: Sequence[int] = (), seed: int = 0
    ) -> None:
        self.problems, self._sizes, self._seed = problems, sizes, seed
        self.solutions = [solutions_of(problem) for problem in problems]
        self.levels = _levels(self.solutions, scores)
        self.names = [name for level in self.levels for name in level]
        self.samples = Samples(self.solutions, self.names)
        self.is_right_S = np.array([p.is_correct(label) for p in problems for label in p.labels], dtype=bool)
        self.half_P = np.array([half_of(problem.problem.text) for problem in problems], dtype=np.int64)

    @cached_property
    def subsets(self) -> TrainingSubsets:
        """Each problem whole, and then in random subsets of each size."""
        stream, sizes_P = np.random.default_rng(self._seed), self.samples.sizes_P
        num_subsets = min(max(math.ceil(NUM_SUBSETS / len(sizes_P)), MIN_SUBSETS), MAX_SUBSETS)
        draws, sizes = [np.arange(sizes_P.sum())], [sizes_P]
        for total in np.unique(sizes_P).tolist():
            start_Q = np.repeat(self.samples.starts_P[sizes_P == total], num_subsets)
            for n in (n for n in self.sizes if n < total):
                drawn_QN = np.sort(stream.random((len(start_Q), total)).argpartition(n, axis=1)[:, :n], axis=1)
                draws.append((start_Q[:, None] + drawn_QN).ravel())
                sizes.append(np.full(len(start_Q), n))
        return TrainingSubsets(self.samples, np.concatenate(draws), np.concatenate(sizes))

    @cached_property
    def sizes(self) -> list[int]:
        """The numbers of samples in the subsets."""
        fewest, most = int(self.samples.sizes_P.min()), int(self.samples.sizes_P.max())
        return sorted({fewest, *self._sizes, *(2**i for i in range(most.bit_length()))})

    @cached_property
    def importance_Q(self) -> FloatArray:
        """The subsets of one problem and size share the importance 1."""
        subsets = self.subsets
        keys_Q = subsets.problem_Q * (subsets.sizes_Q.max() + 1) + subsets.sizes_Q
        _, key_Q, counts = np.unique(keys_Q, return_inverse=True, return_counts=True)
        importance_Q: FloatArray = 1 / counts[key_Q]
        return importance_Q

    @cached_property
    def answers_AF(self) -> FloatArray:
        return answer_table(self.subsets, self.names)

    def answer_groups(self) -> Groups:
        """The answers of each subset, where there is a right one to find.

        A problem counts once with all its samples, and once more in all smaller sizes together.
        """
        subsets, num_problems = self.subsets, len(self.problems)
        is_part_Q = (np.arange(len(subsets.sizes_Q)) >= num_problems) & (subsets.sizes_Q > 1)
        parts_P = np.bincount(subsets.problem_Q, self.importance_Q * is_part_Q).clip(min=1)
        importance_Q = np.where(is_part_Q, self.importance_Q / parts_P[subsets.problem_Q], 1.0)
        return _groups(
            self.answers_AF, self.is_right_S[subsets.sample_A], subsets.num_answers_Q, subsets.problem_Q, importance_Q
        )

    @cached_property
    def solution_levels(self) -> list[list[str]]:
        """Like `levels`, for single solutions. A score counts once: as its logit, if it is a probability."""

        def is_used(name: str) -> bool:
            kind, colon, field = name.partition(":")
            if kind == "score":
                return f"summed_logit{colon}{field}" not in self.names
            return name not in VOTE_FEATURES and kind not in ("best_score", "summed_score")

        return [[name for name in level if is_used(name)] for level in self.levels]

    @cached_property
    def solution_names(self) -> list[str]:
        return [name for level in self.solution_levels for name in level]

    @cached_property
    def means_F(self) -> FloatArray:
        """The mean of each feature of solutions, over those with an answer."""
        columns = (self.samples.column(name)[self.samples.label_S != NONE] for name in self.solution_names)
        return np.array([np.nansum(column) / max(1, np.isfinite(column).sum()) for column in columns])

    @cached_property
    def solutions_SF(self) -> FloatArray:
        """The features of each solution, less their means; 0 where a value is missing."""
        table_SF = np.column_stack([self.samples.column(name) for name in self.solution_names])
        return np.nan_to_num(table_SF - self.means_F)

    def solution_groups(self) -> Groups:
        """The solutions of each problem that have an answer, where some are right and some wrong."""
        has_answer_S, num_problems = self.samples.label_S != NONE, len(self.problems)
        sizes_P = np.bincount(self.samples.problem_S[has_answer_S], minlength=num_problems)
        rows = self.solutions_SF[has_answer_S], self.is_right_S[has_answer_S]
        return _groups(*rows, sizes_P, np.arange(num_problems), np.ones(num_problems))


def _groups(
    features_RF: FloatArray, is_right_R: np.ndarray, sizes_G: IntArray, problem_G: IntArray, importance_G: FloatArray
) -> Groups:
    has_rows_G = sizes_G > 0
    groups = Groups(features_RF, is_right_R, sizes_G[has_rows_G], problem_G[has_rows_G], importance_G[has_rows_G])
    return groups.informative()


def _levels(problems: Sequence[Solutions], scores: Sequence[str]) -> list[list[str]]:
    """The features that these samples allow.

    A reranker is only calibrated for rows with the columns that it reads, so it reads none that adds nothing.
    """
    candidates = [candidate for problem in problems for candidate in problem.candidates]
    chars_S = np.array([excerpt.num_chars for problem in problems for excerpt in problem.excerpts])
    has_texts = bool(np.count_nonzero(chars_S) >= len(chars_S) / 2)
    always, columns = feature_names(has_texts=has_texts), standard_features(candidates)
    if "tokens" in columns and (tokens := column_feature("tokens")):
        tokens_S = np.array(tokens.values(candidates))
        if not has_texts:
            always.append("tokens")
        if not has_texts or _correlation(tokens_S, np.log1p(chars_S)) > SAME_LENGTH:
            columns.remove("tokens")
    return [always + score_features(candidates, scores), columns, model_features(candidates)]


def _correlation(some_S: FloatArray, others_S: FloatArray) -> float:
    """Where the first values are known; 1 if they are all the same, and so tell nothing."""
    some_S, others_S = some_S[~np.isnan(some_S)], others_S[~np.isnan(some_S)]
    if np.ptp(some_S) == 0:
        return 1.0
    return 0.0 if np.ptp(others_S) == 0 else float(np.corrcoef(some_S, others_S)[0, 1])
