"""What an evaluator can do. Every evaluator inherits `BaseEvaluator`, and overrides the members in which it differs.

Callers read its properties directly, and get scores through `evaluator_calls.py`. To add a member, declare it here and
forward it in `EvaluatorWrapper`. A test fails if a wrapper drops it.
"""

import itertools
from abc import ABC, abstractmethod
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any, overload

from quorum.models.base_sampler import BaseSampler
from quorum.models.protocols import Critique, Evaluator
from quorum.models.score_checks import checked_scores

Scores = Iterator[tuple[int, list[float | None]]]  # each with the index of its problem, in any order
Checks = Sequence[tuple[str, int]]  # each a solution with a number below `num_checks`
# Taken over from a user's object. `score` is among them, so that errors can name the user's file and line.
_OWN_METHODS = ("score", "score_problems", "check_problems", "critiques", "score_candidates", "selector")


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

    @property
    def scores_steps(self) -> bool:
        """Whether it is a process reward model, which combines the scores of a solution's steps."""
        return False

    @property
    def reward_format(self) -> str | None:
        """The name of the format in which a reward model reads solutions. A calibration holds only for it."""
        return None

    @property
    def judges_own_reply(self) -> bool:
        """Whether a chat model reads each solution as its own reply, instead of in the verdict prompt."""
        return False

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
    def rereads_corrections(self) -> bool:
        """Whether it judges a sample from the generator's cache, so that a corrected one costs a new reading."""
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


class _OwnEvaluator(BaseEvaluator):
    """A user's object. Only a few optional members are read from it, since others might mean something else there."""

    def __init__(self, own: Evaluator) -> None:
        self._own = own
        for name in _OWN_METHODS:
            if hasattr(own, name):
                setattr(self, name, getattr(own, name))

    def __reduce__(self) -> tuple[type, tuple[Evaluator]]:
        return type(self), (self._own,)

    @property
    def name(self) -> str:
        return self._own.name

    @property
    def num_tokens(self) -> int:
        return self._own.num_tokens

    def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        return self._own.score(problem, solutions)

    @property
    def note(self) -> str | None:
        return getattr(self._own, "note", None)

    @property
    def scores_alone(self) -> bool:
        return bool(getattr(self._own, "scores_alone", True))

    @property
    def only_ranks(self) -> bool:
        return bool(getattr(self._own, "only_ranks", False))

    @property
    def min_score(self) -> float:
        return float(getattr(self._own, "min_score", 0.0))

    @property
    def num_checks(self) -> int:
        return int(getattr(self._own, "num_checks", 1))

    @property
    def runs_model(self) -> bool:
        return bool(getattr(self._own, "runs_model", True))

    @property
    def waits_for_samples(self) -> bool:
        return bool(getattr(self._own, "waits_for_samples", False))

    def for_request(self, sampler: BaseSampler | None = None) -> BaseEvaluator:
        for_request = getattr(self._own, "for_request", None)
        return self if for_request is None else _OwnEvaluator(for_request(sampler))


@overload
def as_evaluator(evaluator: Evaluator) -> BaseEvaluator: ...
@overload
def as_evaluator(evaluator: None) -> None: ...
def as_evaluator(evaluator: Evaluator | None) -> BaseEvaluator | None:
    """The evaluator with every member. One of Quorum's stays as it is, and a user's own object is adapted."""
    if evaluator is None or isinstance(evaluator, BaseEvaluator):
        return evaluator
    return _OwnEvaluator(evaluator)
