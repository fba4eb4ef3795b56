"""What a method is. Seeds, usage, events, cancelling and resuming are not its concern; see `generator/rounds.py`."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from random import Random

from quorum.models import SamplingParams
from quorum.models.prompts import SolutionPrompt
from quorum.programs.worked import WorkedSolution
from quorum.types import Candidate, Solutions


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
class FirstStage:
    """A few cheap samples that come before the first round, and take its place if they are sure.

    Attributes:
        prompt: makes the stage's prompt from the usual one.
        params: the same for the sampling parameters. It is also told whether the model reasons.
        read: the solution in a sample's text, given the question; None if the sample must not vote.
        num_to_draw: how many more samples to draw after these; 0 ends the stage.
        gives_up: whether the usual samples must follow, whatever the running ones say.
        answered_note, handed_over_note: tell the user which stage has answered.
        unconfirmed_note: the same if sampling broke off. The cause follows after a colon.
    """

    name: Solutions
    max_samples: int
    prompt: Callable[[SolutionPrompt], SolutionPrompt]
    params: Callable[[SamplingParams, bool], SamplingParams]
    read: Callable[[str, str], WorkedSolution | None]
    num_to_draw: Callable[[Sequence[Candidate]], int]
    gives_up: Callable[[Sequence[Candidate]], bool]
    is_sure: Callable[[Sequence[Candidate]], bool]
    answered_note: str
    handed_over_note: str
    unconfirmed_note: str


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
    first_stage: FirstStage | None = None
