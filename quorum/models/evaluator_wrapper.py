"""The base class of wrappers around an evaluator. It forwards every optional method, so that no wrapper drops one."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import TypeVar

from quorum.models.capabilities import check_problems, criticize, score_problems, score_solutions
from quorum.models.protocols import Critique, Evaluator

Result = TypeVar("Result")
Scores = Iterator[tuple[int, list[float | None]]]


class EvaluatorWrapper(ABC):
    """Has every method of `quorum.models.capabilities`, and passes it through `run`."""

    @abstractmethod
    def run(self, call: Callable[[Evaluator], Iterable[Result]]) -> Iterator[Result]:
        """Make a call with the real evaluator, and yield its results."""

    def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        return list(self.run(lambda evaluator: score_solutions(evaluator, problem, solutions)))

    def score_problems(self, problems: Sequence[tuple[str, Sequence[str]]]) -> Scores:
        return self.run(lambda evaluator: score_problems(evaluator, problems))

    def check_problems(self, problems: Sequence[tuple[str, Sequence[tuple[str, int]]]]) -> Scores:
        return self.run(lambda evaluator: check_problems(evaluator, problems))

    def critiques(self, solutions: Sequence[tuple[str, str]]) -> Iterator[tuple[int, Critique]]:
        return self.run(lambda evaluator: criticize(evaluator, solutions))
