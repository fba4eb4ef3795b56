"""The interface of every way to choose an answer.

An *evaluator* (`quorum.models.Evaluator`) scores one solution, alone. A *selector* gets a problem with all its
candidates, and ranks their answers, each with a confidence. `quorum.reranking.options.make_selector` builds one from
the user's options, and `quorum.reranking.choose.choose_answer` applies it.

To add a selector, subclass `Selector` and call `register_selector`. `--strategy` then takes its name everywhere.
"""

from abc import ABC, abstractmethod
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from typing import Literal, Protocol, runtime_checkable

from quorum.errors import InputError, unknown
from quorum.reranking.candidates import CandidateSet
from quorum.reranking.strategies import ALIASES, RERANKER, STRATEGIES
from quorum.types import Candidate

ConfidenceKind = Literal["calibrated", "uncalibrated", "score share", "vote share"]
"""The first two estimate the probability that the answer is correct, the second under conditions in which that was
never measured. The shares are a cluster's summed score, or its size, divided by the number of samples."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Needs:
    """What a selector needs beside the answers.

    Attributes:
        scores: of single solutions, from an evaluator or from the rows.
        texts: the question and the solutions.
        all_samples: scores depend on the whole set, so early stopping is unsupported.
    """

    scores: bool = False
    texts: bool = False
    all_samples: bool = False


@dataclass(frozen=True, slots=True)
class RankedAnswer:
    """An index into `CandidateSet.clusters`, and the confidence in that answer, in [0, 1]."""

    label: int
    confidence: float


@dataclass(frozen=True, slots=True, kw_only=True)
class Ranking:
    """The answers to a problem, best first.

    Attributes:
        answers: empty if the selector cannot choose.
        confidence_kind: see `ConfidenceKind`.
        is_tied: whether the random order decided between the first answers.
        sample: the solution to show; by default the best-scored one of the first answer.
        scores: a score for each candidate, from a selector that computes its own.
        risk: the smallest accepted error rate (`--max-risk`) at which the first answer is given. By default 1 minus its
            confidence. Only read if that is calibrated.
        knows_risk: False if the confidence is calibrated, but on too few problems to bound an error rate.
        caveat: why the confidence is not calibrated, or what else limits it, as a sentence.
        explanation: why the first answer won, as a sentence.
    """

    answers: tuple[RankedAnswer, ...]
    confidence_kind: ConfidenceKind
    is_tied: bool = False
    sample: int | None = None
    scores: tuple[float | None, ...] | None = None
    risk: float | None = None
    knows_risk: bool = True
    caveat: str | None = None
    explanation: str | None = None


def rank_by_confidence(samples: CandidateSet, confidences: Sequence[float], kind: ConfidenceKind) -> Ranking:
    """Rank the answers by their confidences, one for each cluster. Ties are broken at random."""
    ranked = sorted(range(len(confidences)), key=lambda label: -confidences[label])
    tied = [label for label in ranked if confidences[label] == confidences[ranked[0]]]
    if len(tied) > 1:
        tied.sort(key=lambda label: min(samples.order(c.sample) for c in samples.clusters[label].candidates))
    answers = tuple(RankedAnswer(label, float(confidences[label])) for label in tied + ranked[len(tied) :])
    return Ranking(answers=answers, confidence_kind=kind, is_tied=len(tied) > 1)


class Selector(ABC):
    """Ranks the answers to a problem. Several threads may use one, and worker processes get a copy."""

    @property
    @abstractmethod
    def name(self) -> str:
        """What `--strategy` calls it, and the field `strategy` of a result."""

    @property
    @abstractmethod
    def description(self) -> str:
        """A few words that complete "chosen by ..."."""

    @property
    def needs(self) -> Needs:
        return Needs()

    @property
    def parameter(self) -> int | None:
        """Its K or TopN, if it has one."""
        return None

    @property
    def num_samples(self) -> int | None:
        """The largest number of samples for which its confidence is calibrated; None if it never is."""
        return None

    @abstractmethod
    def rank(self, samples: CandidateSet) -> Ranking:
        """Rank the answers. There is at least one candidate, but perhaps no answer."""

    @property
    def scores_last(self) -> bool:
        """Whether scores wait until the sampling has ended, because a scoring rule picks the solutions."""
        return False

    def to_score(self, samples: CandidateSet) -> Sequence[Candidate]:
        """The candidates that an evaluator should score first."""
        return [c for c in samples.candidates if c.answer is not None] if self.needs.scores else ()

    def default_samples(self, affordable: int, *, usual: int) -> int:
        """How many samples to draw if the user does not say. A slow generator can afford fewer than the usual."""
        return min(affordable, self.num_samples or affordable)

    def caveat_for(self, problems: Iterable[tuple[str, Sequence[Candidate]]]) -> str | None:
        """Why the confidence is not calibrated for a file, where that shows only on average over many problems."""
        return None

    def check_risk(self, max_risk: float, *, num_samples: int | None, models: Collection[str]) -> None:
        """Raise an InputError that says why, if the selector cannot keep the error rate below `max_risk`.

        Args:
            num_samples: per problem; None if not known yet.
            models: the names of the generators; empty if not known yet.
        """
        raise InputError(
            "--max-risk needs a calibrated evaluator. Run `quorum calibrate` on yours. A reranker from `quorum train "
            "reranker` also works, with its default strategy."
        )


@runtime_checkable
class HasSelector(Protocol):
    """An evaluator that comes with its own way to choose, such as a reranker."""

    @property
    def selector(self) -> Selector: ...


SELECTORS: dict[str, Selector] = {}  # those that are no `Strategy`


def register_selector(selector: Selector) -> None:
    """Make a selector available by its name; see `quorum.reranking.strategies.register` for where to call this.

    Raises:
        InputError: a strategy has this name.
    """
    if selector.name in (*STRATEGIES, *ALIASES, RERANKER):
        raise InputError(f"there is a strategy {selector.name!r} already. Choose another name.")
    SELECTORS[selector.name] = selector


def selector_names() -> list[str]:
    """Everything that `--strategy` takes."""
    return [*STRATEGIES, *SELECTORS, *ALIASES, RERANKER]


def selector_name(name: str) -> str:
    """The name of a strategy or selector in results: `maj1` for `majority`.

    Raises:
        InputError: there is none.
    """
    if name not in selector_names():
        raise unknown("strategy", name, selector_names())
    return ALIASES.get(name, name)
