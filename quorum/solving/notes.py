"""The sentences that a result adds to its answer: what failed, and how the answer was chosen."""

from collections import Counter
from collections.abc import Sequence

from quorum.arithmetic.claims import false_calculations
from quorum.generator.rounds import Rounds
from quorum.reranking.choose import Choice
from quorum.reranking.strategies import VOTE
from quorum.solving.sampling import Sampling
from quorum.types import Candidate

NO_VOTE = "The first two replies had no answer to vote on, so no more were drawn."
NEVER_DECIDED = "All samples were drawn: with scores that only rank, any further one can change the answer."
STOPPED_BY_VOTES = (
    "The scores only rank, so the stopping rule counted votes. What it says holds for the most frequent answer, but "
    "the scores chose."
)


def failure_notes(sampling: Sampling, num_asked: int, choice: Choice) -> list[str]:
    """A sentence for samples that failed, and one for scores that are missing."""
    sentences = []
    if num_failed := num_asked - len(choice.candidates):
        why = f": {sampling.error}" if sampling.error else f"{first_error(sampling)}."
        sentences.append(f"{num_failed} of {num_asked} samples failed{why}")
    number = choice.candidates[0].round
    if any(c.round > number for c in sampling.candidates.values()) or (sampling.error and not num_failed):
        why = str(sampling.error or "most of its samples have no answer.")
        sentences.append(f"A later round failed, so round {number} decides: {why}")
    return [*sentences, choice.failure] if choice.failure else sentences


def choice_notes(choice: Choice, *, has_evaluator: bool) -> list[str]:
    """What users should know about the choice, or why there is none."""
    notes = []
    if choice.clusters and choice.winner is not None and not has_evaluator and choice.strategy == VOTE:
        notes.append("There is no evaluator, so the majority vote chose the answer.")
    if choice.winner is not None and choice.is_tied:
        notes.append("Another answer ranked equally, so one was chosen at random.")
    return notes


def check_notes(choice: Choice, problem: str, min_score: float, *, runs_code: bool) -> list[str]:
    """Warn of a false calculation, or that no solution reached `min_score`."""
    if not min_score or choice.given is None or choice.given.answer is None or choice.given.is_literal:
        return []
    false = false_calculations(choice.given.generation, problem)[:1]
    notes = [f"The chosen solution has a false calculation: {text}" for text in false]
    is_checked = choice.given.score is not None  # a corrected solution may stay unread
    if is_checked and max((c.score for c in choice.candidates if c.score is not None), default=1.0) < min_score:
        advice = "" if runs_code else " Let the model calculate with --run-code."
        notes.append(f"No solution passed the evaluator's check, so the answer is probably wrong.{advice}")
    return notes


def limit_notes(choice: Choice, sampling: Sampling) -> list[str]:
    """How many samples were cut off, for each cause."""
    causes = Counter(sampling.completions[c.sample].limit for c in choice.candidates if c.is_cut_off)
    return [f"{number} of {len(choice.candidates)} samples reached {cause}." for cause, number in causes.items()]


def round_notes(rounds: Rounds, choice: Choice, sampling: Sampling) -> list[str]:
    if rounds.num_rounds == 1:
        return []
    num_done = max(c.round for c in sampling.candidates.values()) + 1
    why = ", since the answers agree" if num_done < rounds.num_rounds and len(choice.clusters) == 1 else ""
    return [f"The method {rounds.method.name} took {num_done} of {rounds.num_rounds} rounds{why}."]


def model_notes(candidates: Sequence[Candidate]) -> list[str]:
    """How many samples each model wrote, if there are several."""
    counts = Counter(candidate.model for candidate in candidates)
    shares = ", ".join(f"{number} of {model}" for model, number in counts.items())
    return [f"The samples come from several models: {shares}."] if len(counts) > 1 else []


def first_error(sampling: Sampling) -> str:
    errors = [completion.error for _, completion in sorted(sampling.completions.items()) if completion.error]
    return f", the first with: {errors[0]}" if errors else ""
