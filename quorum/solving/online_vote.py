"""Count the samples of one problem as they arrive, for a stopping rule."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from copy import deepcopy

from quorum.answers.policy import Policy
from quorum.reranking.candidates import answer_labels
from quorum.reranking.scoring import CachedScorer
from quorum.reranking.stopping.monitor import StoppingMonitor
from quorum.reranking.stopping.race import AgreementRace
from quorum.solving.events import Event, RaceStanding, SampleScored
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
        self._empty_monitor = deepcopy(monitor)
        self._counted: list[Candidate] = []
        self._known: dict[int, float | None] = {}  # scores, also of samples that are not counted yet
        self._labels: list[int | None] = []
        self.samples: set[int] = set()
        self.scores: dict[int, float | None] = {}

    def add(self, candidates: list[Candidate]) -> Iterator[Event]:
        race, scorer = self.monitor.race, self._scorer
        skips_corrected = (
            isinstance(race, AgreementRace) and scorer is not None and scorer.skips_corrected(self.monitor.strategy)
        )
        wanted = [c for c in candidates if c.answer is not None and not (skips_corrected and c.corrections)]
        scores = self._score(wanted)
        yield from self._keep(scores)

        self._counted += candidates
        labels = answer_labels(self._question, self._counted, self._policy)
        if labels[: len(self._labels)] != self._labels:  # a bare `5` has moved from `5 m` to `5 km`, so count again
            self.monitor, candidates, scores = deepcopy(self._empty_monitor), self._counted, self.scores
            race = self.monitor.race
        self._labels = labels
        for candidate, label in zip(candidates, labels[-len(candidates) :], strict=True):
            sample = candidate.sample
            # The score of a reply without an answer does not tell that it has failed.
            is_unchecked = candidate.is_literal and race is not None
            self.monitor.add(sample, label, scores.get(sample), pending=sample not in scores or is_unchecked)
            self.samples.add(sample)

        if skips_corrected:
            yield from self._score_corrected(labels)
        if race is not None:
            answer = None if race.leader is None else self._counted[labels.index(race.leader)].answer
            yield RaceStanding(answer, race.lead, race.needed)

    def is_decided_with(self, ahead: list[Candidate]) -> bool:
        """Whether samples that wait for an earlier one make it irrelevant. They are not counted yet."""
        if not ahead or not self.monitor.may_be_decided_with(len(ahead)):
            return False
        all_labels = answer_labels(self._question, [*self._counted, *ahead], self._policy)
        if all_labels[: -len(ahead)] != self._labels:  # their units would regroup the counted samples
            return False
        scores, labels = self._score([c for c in ahead if c.answer is not None]), all_labels[-len(ahead) :]
        return self.monitor.is_decided_with({c.sample: label for c, label in zip(ahead, labels, strict=True)}, scores)

    def _score(self, candidates: list[Candidate]) -> dict[int, float | None]:
        """Asks for each sample's score only once. A sample whose scoring failed is left out."""
        new = [c for c in candidates if c.sample not in self._known]
        if self._scorer is not None and new:
            self._known |= self._scorer.score(new)
        return {c.sample: self._known[c.sample] for c in candidates if c.sample in self._known}

    def _score_corrected(self, labels: Sequence[int | None]) -> Iterator[Event]:
        """Score the corrected samples that decide whether the race ends. None does until enough samples agree."""
        race, scorer = self.monitor.race, self._scorer
        assert isinstance(race, AgreementRace)
        assert scorer is not None
        groups = defaultdict[int, list[Candidate]](list)
        for candidate, label in zip(self._counted, labels, strict=True):
            if label is not None:
                groups[label].append(candidate)
        if max(map(len, groups.values()), default=0) < race.fewest_votes:
            return
        scores = scorer.score_deciding(list(groups.values()))
        for label, group in groups.items():
            late = {c.sample: scores[c.sample] for c in group if c.sample in scores and c.sample not in self.scores}
            race.add_weight(label, sum(self.monitor.weight(label, score) for score in late.values()))
            yield from self._keep(late)

    def _keep(self, scores: Mapping[int, float | None]) -> Iterator[Event]:
        self.scores |= scores
        for sample, score in scores.items():
            yield SampleScored(sample, score)
