"""What a method is. Seeds, usage, events, cancelling and resuming are not its concern; see `generator/rounds.py`."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from random import Random


@dataclass(frozen=True, slots=True)
class Attempt:
    """A solution that a new one can read.

    Attributes:
        text: without its reasoning, and safe to put between tags.
        num_votes: solutions of its round with the same answer.
        score, critique: from the evaluator, if the method needs them and the evaluator gave them.
    """

    sample: int
    text: str
    num_votes: int = 0
    score: float | None = None
    critique: str | None = None


@dataclass(frozen=True, slots=True)
class Task:
    """What one new sample is asked. `question` takes the problem's place in the generator's prompt."""

    question: str
    parents: tuple[int, ...] = ()


@dataclass(frozen=True, slots=True)
class Method:
    """A way to turn a problem into candidates. Its first round consists of independent samples.

    Attributes:
        next_round: makes n tasks from the problem, the attempts of each round so far, n, and a seeded random number
            generator. None if there is only one round.
        needs_critiques: the evaluator judges each round before the next one is planned.
    """

    name: str
    next_round: Callable[[str, Sequence[Sequence[Attempt]], int, Random], list[Task]] | None = None
    needs_critiques: bool = False
