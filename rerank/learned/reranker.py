"""A reranker: what each check is worth, kept in one readable JSON file."""

import json
import math
from collections.abc import Collection, Sequence
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from typing import Any

import numpy as np

from quorum.answers import cluster, extract_answer
from quorum.errors import InputError
from quorum.models.model_folder import RERANKER
from quorum.reranking.grading import GradedProblem
from quorum.reranking.learned.checks import CHECKS, VOTES, check_answers
from quorum.reranking.learned.facts import FACTS, MODEL, check_facts
from quorum.reranking.learned.facts import meaning as fact_meaning
from quorum.reranking.learned.weights import NONE_CHECKS, probabilities, with_none
from quorum.reranking.selector import CandidateSet, Needs, Ranking, Selector, rank_by_confidence
from quorum.samples.parse import shown
from quorum.samples.write import atomic_file
from quorum.types import Candidate, FloatArray

VERSION = 1  # of the file
DECIMALS = 9
MOST_BYTES = 2**20  # of a reranker's file
MOST_REASONS = 3  # in an explanation
LEAST_WORTH = 0.1  # of a reason, in the logarithm of the odds


@dataclass(frozen=True, slots=True)
class Gain:
    """What a reranker adds to the majority vote on problems that it did not learn from, in fractions.

    Attributes:
        points, low, high: the difference in accuracy, with its 95% interval over problems.
        vote, reranker: the accuracies.
        num_problems: problems measured.
        p_value: of the paired comparison.
        without_models: the difference without knowing which model wrote a solution; None if one wrote all.
    """

    points: float
    low: float
    high: float
    vote: float
    reranker: float
    num_problems: int
    p_value: float
    without_models: float | None = None

    def __str__(self) -> str:
        found = (
            f"{self.points * 100:+.1f} points (95% interval {self.low * 100:+.1f} to {self.high * 100:+.1f}) over the "
            f"majority vote: {self.reranker:.1%} instead of {self.vote:.1%} of {self.num_problems:,} problems that it "
            "did not learn from"
        )
        if self.without_models is not None:
            found += f". Without knowing which model wrote each solution: {self.without_models * 100:+.1f}"
        return found


@dataclass(frozen=True)
class Reranker:
    """Gives each answer of a problem the probability that it is right.

    Attributes:
        weights: of each check, by name. Checks without one count nothing; with the votes alone, the majority wins.
        gain: what it adds to the majority vote.
        keeps_vote: whether the samples taught nothing, so that the majority always wins.
        learned_from: the number of problems and samples, the models, and the digest of the samples.
        name: what scored rows call the reranker.
    """

    weights: dict[str, float]
    gain: Gain | None = None
    keeps_vote: bool = False
    learned_from: dict[str, Any] = field(default_factory=dict)
    name: str = RERANKER
    num_tokens: int = 0  # an evaluator counts the tokens that it reads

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
        is_clear = self.gain.low > 0
        return f"{self.gain}." + ("" if is_clear else " The interval includes 0, so this may be chance.")

    def __str__(self) -> str:
        return self.summary

    @property
    def selector(self) -> Selector:
        return RerankerSelector(self)

    @property
    def scores_alone(self) -> bool:
        """Whether it has a part that scores a single solution."""
        return False

    def as_record(self) -> dict[str, Any]:
        """What a resumed run compares."""
        return asdict(self)

    @property
    def facts(self) -> tuple[str, ...]:
        """The checks that need more than the texts."""
        return tuple(name for name in self.weights if name in FACTS or name.startswith(MODEL))

    def answer_probs(self, problem: str, candidates: Sequence[Candidate], labels: Sequence[int | None]) -> FloatArray:
        """P(right) of each cluster of answers; they sum to at most 1.

        Args:
            problem: the question.
            candidates: all solutions, with their texts.
            labels: a cluster number per candidate, counted from 0; None for no answer.
        """
        probs_C = probabilities(answer_table(problem, candidates, labels, self.facts), self._weights)
        return np.round(probs_C, DECIMALS)  # equal answers stay tied

    def candidate_scores(
        self, problem: str, candidates: Sequence[Candidate], labels: Sequence[int | None]
    ) -> list[float | None]:
        """The probability of each candidate's answer; None without an answer."""
        probs_C = self.answer_probs(problem, candidates, labels)
        return [None if label is None else float(probs_C[label]) for label in labels]

    def scored(self, problem: GradedProblem) -> GradedProblem:
        """A problem whose scores are the probabilities of the answers."""
        scores = self.candidate_scores(problem.problem.text, problem.candidates, problem.labels)
        scored = (replace(candidate, score=score) for candidate, score in zip(problem.candidates, scores, strict=True))
        return replace(problem, candidates=tuple(scored))

    def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        """Score all solutions of a problem. They have to come in one call, because each is compared with the others."""
        candidates = [
            Candidate(i, extract_answer(text, problem=problem), generation=text) for i, text in enumerate(solutions)
        ]
        scores = self.candidate_scores(problem, candidates, cluster([candidate.answer for candidate in candidates]))
        return [0.0 if score is None else score for score in scores]

    def explain(self, problem: str, candidates: Sequence[Candidate], labels: Sequence[int | None]) -> str | None:
        """One sentence on why the most probable answer was preferred to the next; None without two answers."""
        table_AF = answer_table(problem, candidates, labels, self.facts)
        return why_chosen(table_AF, self._weights, self._names, answers_of(candidates, labels))

    @property
    def _names(self) -> list[str]:
        return [*CHECKS, *self.facts, *NONE_CHECKS]

    @property
    def _weights(self) -> FloatArray:
        return np.array([self.weights.get(name, 0.0) for name in self._names])

    def save(self, path: str | Path) -> None:
        """Write the reranker to a file, which appears whole or not at all."""
        checks = {
            name: {"weight": round(weight, 6), "meaning": meaning(name)}
            for name, weight in sorted(self.weights.items(), key=lambda item: -abs(item[1]))
        }
        fields = {
            "kind": RERANKER,
            "version": VERSION,
            "gain": None if self.gain is None else asdict(self.gain),
            "keeps_vote": self.keeps_vote,
            "learned_from": self.learned_from,
            "checks": checks,
        }
        with atomic_file(Path(path)) as file:
            file.write(json.dumps(fields, indent=1, ensure_ascii=False).encode() + b"\n")

    @classmethod
    def load(cls, path: Path) -> "Reranker":
        """Read a reranker from its file.

        Raises:
            InputError: the file is no reranker, or one of another version.
        """
        fields = _read(path)
        checks = fields.get("checks")
        if fields.get("version") != VERSION or not isinstance(checks, dict):
            raise InputError(
                f"{path} was made by another version of Quorum. Train it again: quorum train reranker SAMPLES -o {path}"
            )
        weights = {}
        for name, check in checks.items():
            weight = check.get("weight") if isinstance(check, dict) else None
            if not is_check(name):
                raise InputError(
                    f"{path} has a check {name!r} that this version of Quorum does not know. Train it again: quorum "
                    f"train reranker SAMPLES -o {path}"
                )
            if isinstance(weight, bool) or not isinstance(weight, int | float) or not math.isfinite(weight):
                raise InputError(f"{path}: the weight of {name!r} must be a number; got {weight!r}.")
            weights[name] = float(weight)
        try:
            gain = Gain(**fields["gain"]) if fields.get("gain") else None
        except TypeError:
            gain = None
        learned_from = fields.get("learned_from") or {}
        return cls(weights, gain, bool(fields.get("keeps_vote")), learned_from, name=f"{RERANKER}:{path}")


@dataclass(frozen=True)
class RerankerSelector(Selector):
    """Chooses the answer that a reranker finds most probable."""

    reranker: Reranker

    @property
    def name(self) -> str:
        return "rr.all"

    @property
    def description(self) -> str:
        return "the reranker's most probable answer"

    @property
    def needs(self) -> Needs:
        return Needs(texts=True, all_samples=True)

    def rank(self, samples: CandidateSet) -> Ranking:
        arguments = samples.problem, samples.candidates, samples.labels
        probs = self.reranker.answer_probs(*arguments).tolist()
        scores = tuple(None if label is None else probs[label] for label in samples.labels)
        ranking = rank_by_confidence(samples, probs, "calibrated")
        return replace(ranking, scores=scores, explanation=self.reranker.explain(*arguments))

    def check_risk(self, max_risk: float, *, num_samples: int | None, models: Collection[str]) -> None:
        return


def answer_table(
    problem: str, candidates: Sequence[Candidate], labels: Sequence[int | None], facts: Sequence[str]
) -> FloatArray:
    """All checks of each answer, with a last row for "no answer is right"."""
    texts_CF = check_answers(problem, candidates, labels)
    votes_C = np.bincount([label for label in labels if label is not None], minlength=len(texts_CF)).astype(float)
    facts_CK = check_facts(facts, candidates, labels)
    return with_none(np.column_stack([texts_CF, facts_CK]), votes_C, len(candidates))


def answers_of(candidates: Sequence[Candidate], labels: Sequence[int | None]) -> list[str]:
    """The answer of each cluster, as its first candidate writes it."""
    written: dict[int, str] = {}
    for candidate, label in zip(candidates, labels, strict=True):
        if label is not None:
            written.setdefault(label, candidate.answer or "")
    return [written[label] for label in sorted(written)]


def why_chosen(table_AF: FloatArray, weights_F: FloatArray, names: Sequence[str], answers: Sequence[str]) -> str | None:
    """Name the checks that spoke most for the most probable answer, compared with the next one.

    Args:
        table_AF, names: see `answer_table`.
        weights_F: of each check.
        answers: the text of each answer.
    """
    if len(answers) < 2:
        return None
    best, second = np.argsort(-(table_AF[:-1] @ weights_F), kind="stable")[:2]
    differences_F = table_AF[best] - table_AF[second]
    worth = [
        (float(difference * weight), meaning(name), bool(difference > 0))
        for difference, weight, name in zip(differences_F, weights_F, names, strict=True)
        if name not in VOTES
    ]
    votes = float(differences_F[: len(VOTES)] @ weights_F[: len(VOTES)])
    worth.append((votes, "votes", bool(differences_F[0] > 0)))
    strongest = [found for found in sorted(worth, reverse=True)[:MOST_REASONS] if found[0] > LEAST_WORTH]
    reasons = "; ".join(f"{check} ({'more' if is_more else 'less'})" for _, check, is_more in strongest)
    return f"{shown(answers[best])} was preferred to {shown(answers[second])} for: {reasons}." if reasons else None


def is_check(name: str) -> bool:
    """Whether there is a check of this name."""
    return name in CHECKS or name in FACTS or name in NONE_CHECKS or name.startswith(MODEL)


def meaning(name: str) -> str:
    """What a check says, in words."""
    return CHECKS.get(name) or NONE_CHECKS.get(name) or fact_meaning(name)


def _read(path: Path) -> dict[str, Any]:
    if path.stat().st_size > MOST_BYTES:
        raise InputError(f"{path} is no reranker: it is larger than {MOST_BYTES // 2**20} MB.")
    try:
        fields = json.loads(path.read_bytes())
    except ValueError as error:
        raise InputError(f"{path} is no reranker: {error}") from None
    if not isinstance(fields, dict) or fields.get("kind") != RERANKER:
        raise InputError(f"{path} is no reranker. Train one: quorum train reranker SAMPLES -o {path}")
    return fields
