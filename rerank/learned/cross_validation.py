"""What a reranker does on problems that it has not seen, on any subset of their samples.

Every number is the mean over several splits into folds.

Shapes: P problems, S samples, Q subsets, A answers, F features, K splits; `__init__.py` explains them.
"""
# ruff: noqa: N802  # properties carry their shapes

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property

import numpy as np

from quorum.metrics import BoolArray
from quorum.reranking.estimators.exact import IntArray
from quorum.reranking.estimators.intervals import compare
from quorum.reranking.grading.grade import GradedProblem
from quorum.reranking.learned.confidence import platt
from quorum.reranking.learned.dataset import MODEL_LEVEL, Dataset, learnable
from quorum.reranking.learned.explanation import explain
from quorum.reranking.learned.folds import HeldOutWeights, Learner, split
from quorum.reranking.learned.gain import Gain
from quorum.reranking.learned.priors import Part, hyperparameters
from quorum.reranking.learned.samples import NONE
from quorum.reranking.learned.softmax import Groups
from quorum.reranking.learned.solution_model import solution_probs
from quorum.reranking.learned.subsets import TrainingSubsets
from quorum.reranking.learned.vote_features import answer_table
from quorum.types import FloatArray

TIE = 1e-9
MAX_DRAWS = 200_000  # whose features are in memory at once
MIN_STD = 0.01


@dataclass(frozen=True, slots=True)
class HeldOutChoice:
    """The cluster that a reranker chose without having seen the problem, and why."""

    label: int
    explanation: str | None


class CrossValidation:
    """Rerankers that are each trained without some problems. Results are computed when they are first asked for.

    Args:
        max_level: of the features to use; see `Dataset.levels`.

    Attributes:
        problems: those that are measured.
    """

    def __init__(self, data: Dataset, *, seed: int = 0, max_level: int = MODEL_LEVEL) -> None:
        self.data, self.problems, self._seed, self._max_level = data, data.problems, seed, max_level
        self._fold_KP = split(data.half_P, seed=seed)

    @cached_property
    def answer_learner(self) -> Learner:
        return self._learner("answers", self.data.answer_groups(), self.data.levels, self.data.answers_AF)

    @cached_property
    def solution_learner(self) -> Learner:
        data = self.data
        return self._learner("solutions", data.solution_groups(), data.solution_levels, data.solutions_SF)

    def _learner(self, part: Part, groups: Groups, levels: Sequence[Sequence[str]], table_RF: FloatArray) -> Learner:
        choices = hyperparameters(part, levels, table_RF.std(axis=0).clip(min=MIN_STD))
        return Learner(groups, choices, self.data.half_P, self._fold_KP)

    @cached_property
    def _weights(self) -> HeldOutWeights:
        return self.answer_learner.held_out(self._max_level)

    @cached_property
    def answer_logits_KA(self) -> FloatArray:
        """The held-out logits of the answers in `data.subsets`; 0 for an average answer.

        A softmax leaves the level of its logits open, and without centering it would differ from fold to fold.
        """
        subsets, table_AF = self.data.subsets, self.data.answers_AF
        return self._weights.logits(table_AF - table_AF.mean(axis=0), subsets.problem_Q[subsets.subset_A])

    @cached_property
    def solution_logits_S(self) -> FloatArray:
        """The held-out logit of each solution alone."""
        logits_KS = self.solution_learner.held_out(self._max_level).logits(
            self.data.solutions_SF, self.data.samples.problem_S
        )
        logits_S: FloatArray = logits_KS.mean(axis=0)
        return logits_S

    @cached_property
    def platt_scaling(self) -> tuple[float, float]:
        """What turns the logit of a solution into that of P(correct)."""
        samples = self.data.samples
        has_answer_S, importance_S = samples.label_S != NONE, samples.sizes_P[samples.problem_S] ** -0.5
        return platt(
            self.solution_logits_S[has_answer_S], self.data.is_right_S[has_answer_S], importance_S[has_answer_S]
        )

    @cached_property
    def solution_scores(self) -> list[FloatArray]:
        """For each problem, the held-out P(correct) of each candidate alone; 0 without an answer."""
        slope, intercept = self.platt_scaling
        samples = self.data.samples
        scores_S = solution_probs(slope * self.solution_logits_S + intercept, samples)
        return np.split(scores_S, samples.starts_P[1:])

    def right(self, subsets: Sequence[tuple[int, Sequence[int]]]) -> FloatArray:
        """The chance that the reranker picks a right answer from each subset alone.

        Args:
            subsets: the index of a problem, and the positions of at least one of its candidates.
        """
        samples, accuracies = self.data.samples, [np.zeros(0)]
        step = max(1, MAX_DRAWS // max((len(positions) for _, positions in subsets), default=1))
        for start in range(0, len(subsets), step):
            draws = [samples.starts_P[p] + np.sort(positions) for p, positions in subsets[start : start + step]]
            batch = TrainingSubsets(samples, np.concatenate(draws), np.array([len(drawn) for drawn in draws]))
            logits_KA = self._weights.logits(answer_table(batch, self.data.names), batch.problem_Q[batch.subset_A])
            accuracies.append(expected_accuracy(batch, logits_KA, self.data.is_right_S))
        return np.concatenate(accuracies)

    @cached_property
    def outcomes(self) -> tuple[FloatArray, FloatArray]:
        """The chance that the reranker is right on each subset of `data.subsets`, and that the vote is; (Q,) each."""
        subsets, is_right_S = self.data.subsets, self.data.is_right_S
        reranker_Q = expected_accuracy(subsets, self.answer_logits_KA, is_right_S)
        return reranker_Q, expected_accuracy(subsets, subsets.votes_A[None], is_right_S)

    def accuracy(self, n: int, vote_P: FloatArray) -> FloatArray:
        """The accuracy on each problem with n of its samples.

        Few subsets are drawn, so they only tell how often the reranker keeps a right vote and how often it repairs a
        wrong one. How often the vote is right is known exactly.

        Args:
            n: one of `data.sizes` that every problem has.
            vote_P: the exact accuracy of the majority vote with n samples.
        """
        is_used_Q, (reranker_Q, vote_Q) = self.data.subsets.sizes_Q == n, self.outcomes
        problem_Q = self.data.subsets.problem_Q[is_used_Q]
        change_Q, vote_Q = (reranker_Q - vote_Q)[is_used_Q], vote_Q[is_used_Q]
        lost_P = _ratio(problem_Q, (-change_Q).clip(min=0), vote_Q, len(vote_P))
        repaired_P = _ratio(problem_Q, change_Q.clip(min=0), 1 - vote_Q, len(vote_P))
        accuracy_P: FloatArray = (vote_P * (1 - lost_P) + (1 - vote_P) * repaired_P).clip(0, 1)
        return accuracy_P

    def error(self, n: int) -> float:
        """The standard error of the mean of `accuracy` that comes from drawing subsets."""
        is_used_Q, (reranker_Q, vote_Q) = self.data.subsets.sizes_Q == n, self.outcomes
        problem_Q, change_Q = self.data.subsets.problem_Q[is_used_Q], (reranker_Q - vote_Q)[is_used_Q]
        num_subsets_Q = np.bincount(problem_Q)[problem_Q]
        squares_Q = (change_Q - np.bincount(problem_Q, change_Q)[problem_Q] / num_subsets_Q) ** 2
        return float((squares_Q / (num_subsets_Q * (num_subsets_Q - 1)).clip(min=1)).sum() ** 0.5 / len(self.problems))

    @cached_property
    def gain(self) -> Gain:
        """The reranker against the majority vote, with all samples of each problem."""
        reranker_P, vote_P = (values_Q[: len(self.problems)] for values_Q in self.outcomes)
        knows_models = self._max_level == MODEL_LEVEL and self.data.levels[MODEL_LEVEL]
        compared = compare(reranker_P, vote_P, seed=self._seed)
        return Gain(
            points=compared.difference,
            low=compared.low,
            high=compared.high,
            vote=float(vote_P.mean()),
            reranker=float(reranker_P.mean()),
            num_problems=len(vote_P),
            p_value=compared.p_value,
            without_models=self.without_models().gain.points if knows_models else None,
        )

    def without_models(self) -> "CrossValidation":
        """The same for rerankers that do not know which model wrote a solution."""
        validation = CrossValidation(self.data, seed=self._seed, max_level=MODEL_LEVEL - 1)
        validation.answer_learner = self.answer_learner
        return validation

    @cached_property
    def choices(self) -> dict[str, HeldOutChoice]:
        """By the id of each problem with an answer, what the reranker chooses from all its samples."""
        subsets, samples, choices = self.data.subsets, self.data.samples, {}
        ends_P = subsets.num_answers_Q.cumsum()
        for p, problem in enumerate(self.problems):
            answers = slice(ends_P[p] - subsets.num_answers_Q[p], ends_P[p])
            if answers.start < answers.stop:
                table_AF, weights_F = self.data.answers_AF[answers], self._weights.mean(p)
                chosen, first_sample_A = int((table_AF @ weights_F).argmax()), subsets.sample_A[answers]
                sentence = explain(
                    samples, first_sample_A, table_AF, dict(zip(self.data.names, weights_F, strict=True)), chosen
                )
                choices[problem.problem.id] = HeldOutChoice(int(samples.label_S[first_sample_A[chosen]]), sentence)
        return choices


def cross_validate(
    problems: Sequence[GradedProblem], *, scores: Sequence[str] = (), sizes: Sequence[int] = (), seed: int = 0
) -> CrossValidation:
    """Cross-validate a reranker on graded problems.

    Args:
        scores: fields of the rows with further scores.
        sizes: numbers of samples to measure at, beside the powers of two.
        seed: of the subsets and the folds.

    Raises:
        InputError: the samples cannot teach anything; the message says why.
    """
    return CrossValidation(Dataset(learnable(problems), scores=scores, sizes=sizes, seed=seed), seed=seed)


def expected_accuracy(subsets: TrainingSubsets, logits_KA: FloatArray, is_right_S: BoolArray) -> FloatArray:
    """The chance that the answer with the largest logit is right, with ties split evenly, averaged over K; (Q,)."""
    is_right_A, total_Q = is_right_S[subsets.sample_A], np.zeros(len(subsets.sizes_Q))
    for logits_A in logits_KA:
        leads_A = (logits_A >= subsets.subset_max(logits_A)[subsets.subset_A] - TIE).astype(float)
        total_Q += subsets.subset_sum(leads_A * is_right_A) / subsets.subset_sum(leads_A).clip(min=1)
    return total_Q / len(logits_KA)


def _ratio(problem_Q: IntArray, parts_Q: FloatArray, totals_Q: FloatArray, num_problems: int) -> FloatArray:
    """The ratio of the sums over each problem's subsets; 0 for 0 / 0."""
    parts_P, totals_P = (np.bincount(problem_Q, values_Q, num_problems) for values_Q in (parts_Q, totals_Q))
    ratio_P: FloatArray = parts_P / np.where(totals_P > 0, totals_P, 1)
    return ratio_P
