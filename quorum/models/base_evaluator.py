"""What an evaluator can do. Every evaluator inherits `BaseEvaluator`, and overrides the members in which it differs.

Callers read its properties directly, and get scores through `score_checks.py`. To add a member, declare it here and
forward it in `EvaluatorWrapper`. A test fails if a wrapper drops it.
"""

import itertools
from abc import ABC, abstractmethod
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any

from quorum.models.base_sampler import BaseSampler
from quorum.models.protocols import Critique
from quorum.models.score_checks import checked_scores

Scores = Iterator[tuple[int, list[float | None]]]  # each with the index of its problem, in any order
Checks = Sequence[tuple[str, int]]  # each a solution with a number below `num_checks`


class BaseEvaluator(ABC):
    """An `Evaluator` with every optional member. A class attribute can take the place of a property."""

    if TYPE_CHECKING:  # real properties would keep subclasses from assigning them

        @property
        def name(self) -> str: ...

        @property
        def num_tokens(self) -> int: ...

    @abstractmethod
    def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        """See `Evaluator`."""

    # What its scores mean.

    @property
    def note(self) -> str | None:
        """What users should know about the scores, such as that they are no probabilities, or that some failed."""
        return None

    @property
    def scores_alone(self) -> bool:
        """Whether a solution gets the same score whatever it is scored with."""
        return True

    @property
    def only_ranks(self) -> bool:
        """Whether its scores are `RankScore`s, whose weights depend on each other, instead of probabilities."""
        return False

    @property
    def min_score(self) -> float:
        """The score below which a solution has failed the evaluator's check."""
        return 0.0

    @property
    def num_checks(self) -> int:
        """Of how many checks a score is the mean. With more than one, the evaluator has `check_problems`."""
        return 1

    # How it runs.

    @property
    def runs_model(self) -> bool:
        """Whether scoring needs a language model. If not, any number of threads may score at once."""
        return True

    @property
    def is_slow(self) -> bool:
        """Whether scoring the samples of one question can take minutes."""
        return False

    @property
    def waits_for_samples(self) -> bool:
        """Whether it can score only after the generator's running samples have ended."""
        return False

    @property
    def asked_sampler(self) -> BaseSampler | None:
        """The generator whose replies it reads, and which `for_request` can replace."""
        return None

    @property
    def torch_model(self) -> Any | None:
        """The PyTorch module that runs in this process, for hooks on its forward passes."""
        return None

    def for_request(self, sampler: BaseSampler | None = None) -> "BaseEvaluator":
        """The evaluator for one request, which counts only that request's tokens.

        Args:
            sampler: to ask instead of `asked_sampler`.
        """
        return self

    # Other ways to ask it.

    def score_problems(self, problems: Sequence[tuple[str, Sequence[str]]]) -> Scores:
        """Score the solutions to several problems. By default, one problem after another."""
        for number, (problem, solutions) in enumerate(problems):
            yield number, self.score(problem, solutions) if solutions else []

    def check_problems(self, problems: Sequence[tuple[str, Checks]]) -> Scores:
        """Make some checks for each of several problems. Each result is in [0, 1], or None."""
        raise NotImplementedError

    def critiques(self, solutions: Sequence[tuple[str, str]]) -> Iterator[tuple[int, Critique]]:
        """(index of the problem and solution, its critique), in any order. By default a critique is only a score."""
        for problem, group in itertools.groupby(enumerate(solutions), key=lambda item: item[1][0]):
            indices = [index for index, _ in group]
            tokens_before = self.num_tokens
            results = self.score(problem, [solutions[index][1] for index in indices])
            scores = checked_scores(self, results, len(indices))
            num_tokens = (self.num_tokens - tokens_before) // len(indices)
            for index, score in zip(indices, scores, strict=True):
                yield index, Critique(score, None, num_tokens)
