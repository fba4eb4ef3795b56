"""Count the samples of one problem as they arrive, for a stopping rule."""

from collections.abc import Iterator

from quorum.answers.policy import Policy
from quorum.reranking.candidates import answer_labels
from quorum.reranking.scoring import CachedScorer
from quorum.reranking.stopping.monitor import StoppingMonitor
from quorum.solving.events import (
    Event,
    RaceStanding,
    SampleScored,
)
from quorum.types import Candidate


class OnlineVote:
    """Clusters and scores samples as they arrive, and shows them to a stopping rule.

    Args:
        scorer: None if the rule needs no scores.
        in_order: see `StopRule.counts_in_order`.

    Attributes:
        samples: the indices of those that have been counted.
        scores: by sample index.
    """

    def __init__(
        self,
        monitor: StoppingMonitor,
        scorer: CachedScorer | None,
        question: str,
        policy: Policy,
        *,
        in_order: bool,
    ) -> None:
        self.in_order = in_order
        self.monitor, self._scorer, self._question, self._policy = monitor, scorer, question, policy
        self._counted: list[Candidate] = []
        self.samples: set[int] = set()
        self.scores: dict[int, float | None] = {}

    def add(self, candidates: list[Candidate]) -> Iterator[Event]:
        answered = [candidate for candidate in candidates if candidate.answer is not None]
        scores = self._scorer.score(answered) if self._scorer is not None and answered else {}
        self.scores |= scores
        yield from (SampleScored(sample, score) for sample, score in scores.items())
        self._counted += candidates
        labels = answer_labels(self._question, self._counted, self._policy)
        for candidate, label in zip(candidates, labels[-len(candidates) :], strict=True):
            sample = candidate.sample
            # The score of a reply without an answer does not tell that it has failed.
            is_unchecked = candidate.is_literal and self.monitor.race is not None
            self.monitor.add(sample, label, scores.get(sample), pending=sample not in scores or is_unchecked)
            self.samples.add(sample)
        if (race := self.monitor.race) is not None:
            answer = None if race.leader is None else self._counted[labels.index(race.leader)].answer
            yield RaceStanding(answer, race.lead, race.needed)
