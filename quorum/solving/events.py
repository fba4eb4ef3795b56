"""The events emitted while a problem is solved."""

from dataclasses import dataclass, field

from quorum.models import Completion, FinishReason
from quorum.reranking.clusters import Cluster
from quorum.solving.result import ANSWER_WIDTH, SolvedProblem, short_answer
from quorum.types import Candidate


@dataclass(frozen=True, slots=True)
class SamplesStarted:
    """These samples have got a slot. Only with a stopping rule, and an engine that can cancel."""

    samples: tuple[int, ...]


@dataclass(frozen=True, slots=True)
class RoundStarted:
    """A later round begins, whose samples take the place of the earlier ones in the vote."""

    round: int
    samples: tuple[int, ...]


@dataclass(frozen=True, slots=True)
class SampleDrawn:
    """A sample has arrived; `candidate` has no score yet.

    Attributes:
        finish_reason: "error" if sampling failed; the candidate is then ignored.
        error: what went wrong.
        completion: as the engine returned it.
    """

    candidate: Candidate
    finish_reason: FinishReason
    error: str | None
    completion: Completion | None = field(default=None, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class RaceStanding:
    """The answer that leads a race, its lead in votes, and the lead that would end the race now."""

    answer: str | None
    lead: float
    needed: float


@dataclass(frozen=True, slots=True)
class SampleCancelled:
    """This sample does not count, because the stopping rule was met.

    Most were still running. A rule with a guarantee also drops samples that have arrived before their turn.

    Attributes:
        num_tokens: generated until then.
        is_estimated: see `Usage`.
    """

    sample: int
    num_tokens: int
    is_estimated: bool


@dataclass(frozen=True, slots=True)
class SamplesClustered:
    """All samples have arrived. The clusters are sorted by size and have no scores yet."""

    clusters: tuple[Cluster, ...]


@dataclass(frozen=True, slots=True)
class SampleScored:
    """The evaluator has scored a sample; None if it could not."""

    sample: int
    score: float | None


@dataclass(frozen=True, slots=True)
class Solved:
    """The last event.

    Attributes:
        reply: the sample that has won, or in a conversation, the one to show without a winner. None if it is withheld.
        unscored: all samples if the evaluator failed, for another attempt.
    """

    solution: SolvedProblem
    reply: Completion | None = field(default=None, compare=False, repr=False)
    unscored: tuple[Completion, ...] = field(default=(), compare=False, repr=False)


Event = (
    SamplesStarted
    | RoundStarted
    | SampleDrawn
    | RaceStanding
    | SampleCancelled
    | SamplesClustered
    | SampleScored
    | Solved
)


def sample_line(event: SampleDrawn) -> str:
    """A sample with its answer and number of tokens."""
    candidate = event.candidate
    if event.finish_reason == "error":
        return f"  sample {candidate.sample:>3}  failed: {event.error}"
    cut = ", cut off" if event.finish_reason == "length" else ""
    in_round = f", round {candidate.round}" if candidate.round else ""
    answer = f"{short_answer(candidate.answer):<{ANSWER_WIDTH}}"
    return f"  sample {candidate.sample:>3}  {answer}  {candidate.num_tokens} tokens{cut}{in_round}"
