"""The base class of wrappers around an evaluator. It forwards every member, so that no wrapper drops one."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Any

from quorum.models.base_evaluator import BaseEvaluator, Checks, Scores
from quorum.models.base_sampler import BaseSampler
from quorum.models.evaluator_calls import check_problems, criticize, score_problems, score_solutions
from quorum.models.protocols import Critique


class EvaluatorWrapper(BaseEvaluator):
    """Reads its properties from another evaluator, and passes each call for scores through `run`."""

    if TYPE_CHECKING:

        @property
        def inner(self) -> BaseEvaluator: ...

    def run[Result](self, call: Callable[[BaseEvaluator], Iterable[Result]]) -> Iterator[Result]:
        """Make a call with the real evaluator, and yield its results."""
        return iter(call(self.inner))

    def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        return list(self.run(lambda evaluator: score_solutions(evaluator, problem, solutions)))

    def score_problems(self, problems: Sequence[tuple[str, Sequence[str]]]) -> Scores:
        return self.run(lambda evaluator: score_problems(evaluator, problems))

    def check_problems(self, problems: Sequence[tuple[str, Checks]]) -> Scores:
        return self.run(lambda evaluator: check_problems(evaluator, problems))

    def critiques(self, solutions: Sequence[tuple[str, str]]) -> Iterator[tuple[int, Critique]]:
        return self.run(lambda evaluator: criticize(evaluator, solutions))

    @property
    def note(self) -> str | None:
        return self.inner.note

    @property
    def scores_alone(self) -> bool:
        return self.inner.scores_alone

    @property
    def only_ranks(self) -> bool:
        return self.inner.only_ranks

    @property
    def min_score(self) -> float:
        return self.inner.min_score

    @property
    def num_checks(self) -> int:
        return self.inner.num_checks

    @property
    def scores_steps(self) -> bool:
        return self.inner.scores_steps

    @property
    def reward_format(self) -> str | None:
        return self.inner.reward_format

    @property
    def judges_own_reply(self) -> bool:
        return self.inner.judges_own_reply

    @property
    def rereads_corrections(self) -> bool:
        return self.inner.rereads_corrections

    @property
    def runs_model(self) -> bool:
        return self.inner.runs_model

    @property
    def is_slow(self) -> bool:
        return self.inner.is_slow

    @property
    def waits_for_samples(self) -> bool:
        return self.inner.waits_for_samples

    @property
    def asked_sampler(self) -> BaseSampler | None:
        return self.inner.asked_sampler

    @property
    def torch_model(self) -> Any | None:
        return self.inner.torch_model
