"""Choose among the samples of a graded problem, and say whether the choice is correct."""

from collections.abc import Collection, Sequence
from dataclasses import replace
from typing import Any

from quorum import answers
from quorum.answers.policy import Policy
from quorum.reranking.candidates import CandidateSet, answer_labels, candidate_set, tie_order
from quorum.reranking.choose import chosen_solution
from quorum.reranking.clusters import Cluster, only_ranked
from quorum.reranking.grading.grade import GradedProblem, has_scores
from quorum.reranking.recalculation import recalculated
from quorum.reranking.strategies import DEFAULT_K, DEFAULT_TOP_N, STRATEGIES, find_strategy
from quorum.reranking.strategy_selector import StrategySelector
from quorum.types import Candidate


def graded_set(problem: GradedProblem, *, seed: int, without: Collection[int] = ()) -> CandidateSet:
    """The candidates of a problem in a file, without some samples."""
    kept = [candidate for candidate in problem.candidates if candidate.sample not in without]
    order = tie_order(seed, problem.problem.text, fallback=problem.problem.id)
    return candidate_set(problem.problem.text, kept, [problem.label_of[c.sample] for c in kept], order=order)


def recalculated_problem(problem: GradedProblem, policy: Policy) -> GradedProblem:
    """The problem with recalculated votes. An answer that a sample wrote keeps its grade, and a new one is graded."""
    question, expected = problem.problem.text, problem.problem.expected_answer
    candidates = tuple(recalculated(candidate, question) for candidate in problem.candidates)
    if not any(candidate.corrections for candidate in candidates):
        return problem

    def is_right(c: Candidate) -> bool | None:
        if not c.corrections:
            return is_correct(problem, c)
        return expected is not None and answers.is_correct(c.answer, problem=question, expected=expected, policy=policy)

    labels = tuple(answer_labels(question, candidates, policy))
    right = frozenset(label for c, label in zip(candidates, labels, strict=True) if label is not None and is_right(c))
    return replace(
        problem, candidates=candidates, labels=labels, correct=min(right, default=None), also_correct=right, grades=()
    )


def has_rank_scores(problems: Sequence[GradedProblem]) -> bool:
    """Whether scores only rank. A weight then depends on samples that a stopping or scoring rule has not seen."""
    return any(only_ranked(problem.clusters) for problem in problems)


def strategy_names(problems: Sequence[GradedProblem]) -> list[str]:
    """The strategies that can be used: without any score, only those that need none."""
    are_scored = has_scores(problems)
    return [name for name, strategy in STRATEGIES.items() if are_scored or not strategy.needs_scores]


def winners(
    problem: GradedProblem, names: Sequence[str], *, k: int = DEFAULT_K, top_n: int = DEFAULT_TOP_N, seed: int
) -> list[Candidate | None]:
    """The solution that each strategy chooses from all samples of a problem, as in `quorum rerank`."""
    samples = graded_set(problem, seed=seed)
    selectors = (StrategySelector(find_strategy(name), k, top_n) for name in names)
    return [chosen_solution(selector, samples) for selector in selectors]


def is_correct(problem: GradedProblem, candidate: Candidate | None) -> bool | None:
    """Whether a candidate's cluster has the correct answer; None if that answer is not known."""
    if not problem.is_graded:
        return None
    return candidate is not None and problem.is_correct(problem.label_of[candidate.sample])


def cluster_fields(problem: GradedProblem, cluster: Cluster) -> dict[str, Any]:
    """A cluster as JSON: answer, count, score_sum, score_max, correct."""
    return {**cluster.as_dict(), "correct": is_correct(problem, cluster.candidates[0])}


def winner_fields(problem: GradedProblem, winner: Candidate | None) -> dict[str, Any]:
    """A chosen solution as JSON: answer, sample, score, correct."""
    fields = {name: getattr(winner, name, None) for name in ("answer", "sample", "score")}
    return {**fields, "correct": is_correct(problem, winner)}
