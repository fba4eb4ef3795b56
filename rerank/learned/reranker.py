"""A reranker: the weights of its features, and how it applies them to the solutions of one problem.

Shapes: S samples, A answers, F features.
"""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any

import numpy as np

from quorum.answers import settle
from quorum.errors import InputError
from quorum.models.base_evaluator import BaseEvaluator
from quorum.models.model_folder import RERANKER
from quorum.programs.solutions import read_solution
from quorum.reranking.candidates import CandidateSet, candidate_set
from quorum.reranking.display.names import MOST_PROBABLE
from quorum.reranking.grading.excerpts import excerpt_of
from quorum.reranking.learned.confidence import NONE_FEATURES, Evidence, answer_probs
from quorum.reranking.learned.explanation import explain
from quorum.reranking.learned.risk import MIN_PROBLEMS_FOR_RISK
from quorum.reranking.learned.samples import Samples, Solutions
from quorum.reranking.learned.solution_features import SOLUTION_FEATURES
from quorum.reranking.learned.storage import StoredReranker, read_reranker, write_reranker
from quorum.reranking.learned.subsets import TrainingSubsets
from quorum.reranking.learned.vote_features import VOTE_FEATURES, answer_table
from quorum.reranking.selector import Needs, Ranking, Selector, rank_by_confidence
from quorum.runs.outputs import protected
from quorum.types import Candidate, FloatArray

DECIMALS = 9  # of probabilities, so that equal answers stay tied
MAX_WHOLE_OF_VERSION_1 = 16_000  # characters; such files learned from whole texts, without the reasoning
RETRAIN = "Train one on samples like these: quorum train reranker"


@dataclass(frozen=True)
class Reranker(StoredReranker, BaseEvaluator):
    """Gives each answer to a problem the probability that it is right, and scores single solutions.

    Attributes:
        name: what scored rows call the reranker.
    """

    name: str = RERANKER
    num_tokens: int = 0  # an evaluator counts the tokens that it reads

    @classmethod
    def load(cls, path: str | Path) -> "Reranker":
        """Read a reranker from its file.

        Raises:
            InputError: the file is no reranker, is damaged, or comes from a later version.
        """
        return cls(**vars(read_reranker(Path(path))), name=f"{RERANKER}:{path}")

    def save(self, path: str | Path, *, overwrite: bool = False) -> None:
        """Write the reranker to a file, which appears whole or not at all.

        Args:
            overwrite: also replace a file that was not saved as a reranker, or that was edited since.
        """
        with protected("train reranker", Path(path), overwrite=overwrite):
            write_reranker(self, Path(path))

    def as_record(self) -> dict[str, Any]:
        """What a resumed run compares."""
        return {name: value for name, value in asdict(self).items() if self.scores_alone or name not in _NEWER}

    @property
    def summary(self) -> str:
        """What the reranker adds to the majority vote."""
        if self.keeps_vote:
            return (
                "The reranker found nothing in these samples that chooses better than the majority vote, so it keeps "
                "the vote. More problems, or scores from `quorum train probe`, may change that."
            )
        if self.gain is None:
            return "The gain of this reranker was not measured."
        return f"{self.gain}." + ("" if self.gain.low > 0 else " The interval includes 0, so this may be chance.")

    def __str__(self) -> str:
        return self.summary

    @property
    def selector(self) -> Selector:
        return RerankerSelector(self)

    @property
    def runs_model(self) -> bool:
        return False

    @property
    def scores_alone(self) -> bool:
        """Whether it has a part that scores a single solution. Files of version 1 do not."""
        return self.solution_model is not None

    @property
    def knows_risk(self) -> bool:
        """Whether it learned from enough problems to bound the error rate of its confident answers."""
        num_problems = self.learned_from.get("num_problems")
        return isinstance(num_problems, int) and num_problems >= MIN_PROBLEMS_FOR_RISK

    @property
    def answer_weights(self) -> dict[str, float]:
        """The weights that rank the answers, without those of "no answer is right"."""
        return {name: weight for name, weight in self.weights.items() if name not in NONE_FEATURES}

    @property
    def features(self) -> list[str]:
        """The names of all features that it computes for answers and solutions."""
        alone = () if self.solution_model is None else self.solution_model.weights
        return list(dict.fromkeys((*self.answer_weights, *alone)))

    def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        """P(correct) of each solution alone; 0 without an answer.

        A file of version 1 gives the probability of each solution's answer instead, given all the solutions.
        """
        readings = [read_solution(text, problem=problem) for text in solutions]
        answers = [reading.answer for reading in (readings if self.scores_alone else settle(readings))]
        candidates = [Candidate(i, answer, generation=solutions[i]) for i, answer in enumerate(answers)]
        if self.scores_alone:
            return self.score_candidates(problem, candidates)
        if not candidates:
            return []
        return [score or 0.0 for score in self.rank(candidate_set(problem, candidates)).scores or ()]

    def score_candidates(self, problem: str, candidates: Sequence[Candidate]) -> list[float | None]:
        """Like `score`, with the reasoning, the number of tokens and other scores of each candidate.

        Raises:
            InputError: the file is of version 1.
        """
        if self.solution_model is None:
            raise InputError(
                "this reranker only compares solutions with each other, and cannot score one alone. Train it again: "
                "quorum train reranker"
            )
        solutions = self._solutions(problem, candidates, [None if c.answer is None else 0 for c in candidates])
        scores_S = self.solution_model.scores(Samples([solutions], self.solution_model.weights))
        return list(scores_S.round(DECIMALS).tolist())

    def rank(self, candidates: CandidateSet) -> Ranking:
        """Rank the answers to a problem by the probability that they are right."""
        solutions = self._solutions(candidates.problem, candidates.candidates, candidates.labels)
        samples = Samples([solutions], self.features)
        whole = TrainingSubsets.whole(samples)
        table_AF = answer_table(whole, list(self.answer_weights))
        probs = self.answer_probs(whole, table_AF).round(DECIMALS).tolist()
        caveat = _caveat(self.scope.outside(solutions, self.features))
        ranking = rank_by_confidence(candidates, probs, "uncalibrated" if caveat else "calibrated")
        scores = [0.0 if label is None else probs[label] for label in candidates.labels]
        if self.solution_model is not None:
            scores = self.solution_model.scores(samples).round(DECIMALS).tolist()
        explanation = None
        if probs:
            explanation = explain(samples, whole.sample_A, table_AF, self.answer_weights, ranking.answers[0].label)
        return replace(
            ranking,
            scores=tuple(None if label is None else x for label, x in zip(candidates.labels, scores, strict=True)),
            risk=self.risk_bounds.risk(max(probs), len(scores)) if probs else None,
            knows_risk=self.knows_risk,
            caveat=caveat,
            explanation=explanation,
        )

    def answer_probs(self, subsets: TrainingSubsets, table_AF: FloatArray) -> FloatArray:
        """The probability that each answer is right, from its features in the order of `answer_weights`."""
        samples, model = subsets.samples, self.solution_model
        solution_logits_S = np.zeros(len(samples.candidates)) if model is None else model.logits(samples)
        logits_A = table_AF @ np.array(list(self.answer_weights.values()))
        return answer_probs(Evidence(subsets, logits_A, solution_logits_S), self.weights)

    def shift_note(self, problems: Iterable[tuple[str, Sequence[Candidate]]]) -> str | None:
        """A warning if many problems, each with its candidates, differ on average from those that it learned from."""
        solutions = [self._solutions(problem, candidates, [None] * len(candidates)) for problem, candidates in problems]
        return _caveat(self.scope.shifted(solutions))

    def _solutions(self, problem: str, candidates: Sequence[Candidate], labels: Sequence[int | None]) -> Solutions:
        if self.scores_alone:
            excerpts = [excerpt_of(c.generation, c.reasoning) for c in candidates]
        else:
            excerpts = [excerpt_of(c.generation, max_whole=MAX_WHOLE_OF_VERSION_1) for c in candidates]
            if any(c.model for c in candidates):  # an unknown model counted as another one
                candidates = [replace(c, model=c.model or "") for c in candidates]
        return Solutions(problem.strip(), candidates, excerpts, labels)


_NEWER = ("solution_model", "scope", "risk_bounds")  # fields that the records of version 1 lack


def _caveat(reason: str | None) -> str | None:
    return reason and f"The reranker's confidence is not calibrated here: {reason}. {RETRAIN}"


@dataclass(frozen=True)
class RerankerSelector(Selector):
    """Chooses the answer that a reranker finds most probable."""

    reranker: Reranker

    @property
    def name(self) -> str:
        return RERANKER

    @property
    def description(self) -> str:
        return MOST_PROBABLE

    @property
    def needs(self) -> Needs:
        features = (VOTE_FEATURES.get(name) or SOLUTION_FEATURES.get(name) for name in self.reranker.features)
        return Needs(texts=any(feature.needs_text for feature in features if feature), all_samples=True)

    @property
    def num_samples(self) -> int | None:
        return self.reranker.scope.max_samples or None

    def rank(self, samples: CandidateSet) -> Ranking:
        return self.reranker.rank(samples)

    def caveat_for(self, problems: Iterable[tuple[str, Sequence[Candidate]]]) -> str | None:
        return self.reranker.shift_note(problems)

    def check_risk(self, max_risk: float, *, num_samples: int | None, models: Collection[str]) -> None:
        if reason := self.reranker.scope.outside_setup(num_samples, models):
            raise InputError(
                f"--max-risk needs a calibrated confidence, and this reranker has none: {reason}. {RETRAIN}"
            )
        if not self.reranker.knows_risk:
            raise InputError(
                f"--max-risk needs a calibrated confidence from at least {MIN_PROBLEMS_FOR_RISK} problems, and this "
                "reranker learned from fewer, so it cannot keep the bound. Train it on more: quorum train reranker"
            )
