"""Ask an evaluator. Each function checks the results, and raises `EvaluatorFailed` for what the evaluator raises."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from quorum.models.base_evaluator import BaseEvaluator, Checks, Scores
from quorum.models.protocols import Critique
from quorum.models.score_checks import catching_failures, checked_scores, has_failed


def score_solutions(evaluator: BaseEvaluator, problem: str, solutions: Sequence[str]) -> list[float | None]:
    """One score for each solution."""
    if not solutions:
        return []
    with catching_failures(evaluator):
        return checked_scores(evaluator, evaluator.score(problem, solutions), len(solutions))


def score_problems(evaluator: BaseEvaluator, problems: Sequence[tuple[str, Sequence[str]]]) -> Scores:
    with catching_failures(evaluator):
        for number, scores in evaluator.score_problems(problems):
            yield number, checked_scores(evaluator, scores, len(problems[number][1]))


def check_solutions(evaluator: BaseEvaluator, problem: str, checks: Checks) -> list[float | None]:
    """The results of some checks for one problem."""
    ((_, results),) = check_problems(evaluator, [(problem, checks)])
    return results


def check_problems(evaluator: BaseEvaluator, problems: Sequence[tuple[str, Checks]]) -> Scores:
    with catching_failures(evaluator):
        for number, results in evaluator.check_problems(problems):
            yield number, checked_scores(evaluator, results, len(problems[number][1]))


def criticize(evaluator: BaseEvaluator, solutions: Sequence[tuple[str, str]]) -> Iterator[tuple[int, Critique]]:
    """See `BaseEvaluator.critiques`. A critique whose score has failed has none."""
    with catching_failures(evaluator):
        for index, critique in evaluator.critiques(solutions):
            (score,) = checked_scores(evaluator, [critique.score], 1)
            yield index, replace(critique, score=None if has_failed(score) else score)
