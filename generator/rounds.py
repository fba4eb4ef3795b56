"""The loop that all methods share: sample, perhaps judge, write new solutions from earlier ones.

`batch.py` runs it for files, and `quorum.solving` for one question. Sample i of round r has the number r * n + i, which
keys its seed, so the first round has the samples of a run without rounds.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from random import Random

from quorum.answers import as_asked, cluster
from quorum.answers.finding.proofs import asks_for_proof
from quorum.answers.finding.thinking import without_thinking
from quorum.answers.policy import Policy
from quorum.generator.methods.independent import INDEPENDENT
from quorum.generator.methods.method import Attempt, Method, Task
from quorum.models.prompts import quoted
from quorum.models.protocols import Critique
from quorum.seeds import sample_seed
from quorum.types import Candidate, Problem

MAX_READ = 12_000  # characters at the end of a solution or critique that a new solution reads


@dataclass(frozen=True, kw_only=True)
class Rounds:
    """How many samples a problem gets, and by which method.

    Attributes:
        n: samples per round.
        num_rounds: at most, including the first.
        seed: of the run.
    """

    n: int
    method: Method = INDEPENDENT
    num_rounds: int = 1
    seed: int = 0
    policy: Policy = Policy()

    def goes_on(self, problem: Problem, samples: Sequence[Candidate]) -> bool:
        """Whether another round follows these samples, which are all so far. It does not once their answers agree."""
        *_, last = [[], *self._by_round(samples)]
        if len(samples) >= self.n * self.num_rounds or len(last) < self.n or not readable(last):
            return False
        labels = self._labels(problem, [sample for sample in last if not sample.has_failed])
        return len(labels) < 2 or None in labels or len(set(labels)) > 1

    def next_tasks(
        self, problem: Problem, samples: Sequence[Candidate], critiques: Mapping[int, Critique]
    ) -> dict[int, Task]:
        """The tasks of the next round, by the number of their sample."""
        assert self.method.next_round is not None
        rounds = [self._attempts(problem, readable(found), critiques) for found in self._by_round(samples)]
        random = Random(sample_seed(self.seed, problem.id, -len(rounds)))
        return dict(enumerate(self.method.next_round(problem.text, rounds, self.n, random), start=len(samples)))

    def _attempts(
        self, problem: Problem, samples: Sequence[Candidate], critiques: Mapping[int, Critique]
    ) -> list[Attempt]:
        labels = self._labels(problem, samples)
        votes = Counter(label for label in labels if label is not None)
        attempts = []
        for sample, label in zip(samples, labels, strict=True):
            critique = critiques.get(sample.sample, Critique())
            text, review = _shown(sample.generation), critique.text and _shown(critique.text)
            attempts.append(Attempt(sample.sample, text, 0 if label is None else votes[label], critique.score, review))
        return attempts

    def _labels(self, problem: Problem, samples: Sequence[Candidate]) -> list[int | None]:
        if asks_for_proof(problem.text):
            return [None] * len(samples)
        return cluster([c.answer and as_asked(c.answer, problem.text) for c in samples], policy=self.policy)

    def _by_round(self, samples: Sequence[Candidate]) -> list[list[Candidate]]:
        ordered = sorted(samples, key=lambda candidate: candidate.sample)
        return [ordered[start : start + self.n] for start in range(0, len(ordered), self.n)]


def readable(samples: Sequence[Candidate]) -> list[Candidate]:
    """The samples that have a solution, whole or cut off."""
    return [sample for sample in samples if not sample.has_failed and sample.generation.strip()]


def _shown(text: str) -> str:
    return quoted(without_thinking(text).strip()[-MAX_READ:])
