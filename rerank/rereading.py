"""Score corrected samples only where that can change the answer.

An evaluator that shares the generator's cache judges a sample in a moment. A corrected sample is a new text, which it
has to read again. So such a sample is scored only while it is open which answer has the largest summed score.
"""

from collections.abc import Callable, Mapping, Sequence
from statistics import fmean

from quorum.reranking.scoring_rules import TIE, PartialScores
from quorum.types import Candidate

Scores = Mapping[int, float | None]  # by sample index
Group = Sequence[Candidate]  # with the same answer


def deciding_scores(
    groups: Sequence[Group], score: Callable[[Sequence[Candidate]], Scores], known: Scores
) -> dict[int, float | None]:
    """The scores of the uncorrected samples, and of enough others to tell which group has the largest sum.

    Args:
        score: asks the evaluator, and returns nothing if that fails.
        known: scores that need not be asked for.
    """
    candidates = sorted((candidate for group in groups for candidate in group), key=lambda c: c.sample)
    scores = dict(known)
    wanted = [c for c in candidates if not c.corrections and c.sample not in scores] or _next_to_read(groups, scores)
    while wanted:
        arrived = score(wanted)
        if not arrived:
            break
        scores |= arrived
        wanted = _next_to_read(groups, scores)
    return scores


def _next_to_read(groups: Sequence[Group], scores: Scores) -> list[Candidate]:
    """One sample of the group that can get furthest, or of its nearest rival; none if no other can catch up."""

    def unread(group: Group) -> list[Candidate]:
        return [candidate for candidate in group if candidate.sample not in scores]

    def lowest(group: Group) -> float:
        return sum(scores.get(candidate.sample) or 0.0 for candidate in group)

    def highest(group: Group) -> float:
        return lowest(group) + sum(scores.get(candidate.sample) is None for candidate in group)

    if len(groups) < 2:
        return []
    leader, *others = sorted(groups, key=highest, reverse=True)
    rivals = [group for group in others if highest(group) > lowest(leader) - TIE]
    if not rivals:
        return []
    has_failed = None in scores.values()  # a missing score counts as the mean of all others
    return [candidate for group in (leader, *(others if has_failed else rivals)) for candidate in unread(group)][:1]


def with_estimates(groups: Sequence[Group], scores: Scores) -> PartialScores:
    """For the confidence, a sample that was not read counts like the others with its answer."""
    estimates = dict[int, float | None]()
    for group in groups:
        read = [score for candidate in group if (score := scores.get(candidate.sample)) is not None]
        mean = fmean(read) if read else 0.0
        estimates |= {candidate.sample: scores.get(candidate.sample, mean) for candidate in group}
    return PartialScores(dict(scores), estimates, len(scores), len(estimates) - len(scores), num_rounds=1)


def unread_note(asked: PartialScores) -> str | None:
    if not asked.num_left:
        return None
    if asked.num_left == 1:
        return "The evaluator did not read one corrected sample, because its score could not change the answer."
    return f"The evaluator did not read {asked.num_left} corrected samples, because no score could change the answer."
