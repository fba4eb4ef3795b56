"""A selector's confidences in scored rows, so that `quorum score` and then `quorum rerank` equals choosing at once.

A score belongs to one solution. What depends on all samples of a problem has fields of its own, `CHOICE_FIELDS`:

    selector            the name of the selector
    num_compared        the number of samples that it saw. With any other number, the fields below are not used.
    answer_confidence   its confidence in the row's answer; null without an answer
    answer_risk         the smallest --max-risk at which the chosen answer is given; null if that is unknown
    confidence_caveat   why the confidence is not calibrated; only then
"""

import sys
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any

from quorum.models.base_evaluator import BaseEvaluator
from quorum.models.evaluator_calls import score_solutions
from quorum.reranking.candidates import CandidateSet
from quorum.reranking.choose import Choice, choose_answer
from quorum.reranking.display.names import MOST_PROBABLE
from quorum.reranking.graded import graded_set
from quorum.reranking.grading.grade import grade_rows
from quorum.reranking.options import SelectorOptions, make_selector
from quorum.reranking.selector import ConfidenceKind, HasSelector, RankedAnswer, Ranking, Selector, rank_by_confidence
from quorum.reranking.strategies import BEST_OF_N, RERANKER, STRATEGIES, VOTE
from quorum.reranking.strategy_selector import Calibration, StrategySelector
from quorum.samples.rows import Row, as_candidate
from quorum.types import Candidate

if TYPE_CHECKING:
    pass

JUDGED_PROBLEMS, JUDGED_SAMPLES = 200, 4
# Stored rows may say this of an evaluator that knew only some kinds of questions.
NOT_COVERED = "The evaluator was not shown to help on questions of this kind, so the majority vote chose."
STALE = (
    "The samples or their answers changed after they were scored, so their confidence is not calibrated. Score them "
    "again, and rerank them with the default grading options."
)
OLD_ROWS = "These rows do not say for which samples their confidence is calibrated. Score them again."


@dataclass(frozen=True)
class RowScorer:
    """Scores the rows of one problem, and adds the confidences of the default selector if it can calibrate them.

    Attributes:
        caveat: see `file_caveat`.
    """

    evaluator: BaseEvaluator
    calibrations: Mapping[str, Calibration] | None = None
    caveat: str | None = None

    def for_file(self, rows: Iterable[Row]) -> "RowScorer":
        """The scorer for the file that starts with these rows."""
        return replace(self, caveat=file_caveat(self._selector, rows))

    @property
    def adds_confidences(self) -> bool:
        """Whether the rows get more than `Evaluator.score` gives."""
        return self._selector.num_samples is not None or isinstance(self.evaluator, HasSelector)

    def __call__(self, rows: Sequence[Row]) -> list[dict[str, Any]]:
        """The new fields of each row."""
        if isinstance(self.evaluator, HasSelector):
            choice = self._choose(rows)
            whole = choice
            if len(choice.candidates) < len(rows):  # greedy samples and earlier rounds do not vote, but need scores
                whole = self._choose([row.model_copy(update={"temperature": None, "parents": None}) for row in rows])
            by_sample = {**whole.new_scores, **choice.new_scores}
            scores: list[float | None] = [by_sample.get(row.sample) or 0.0 for row in rows]
        else:
            scores = score_solutions(self.evaluator, rows[0].problem, [row.generation for row in rows])
            is_calibrated = len(rows) - (self._selector.num_samples or 0) in (0, 1)  # one may be greedy
            if not is_calibrated and self._selector.needs.scores:
                return [{"reward_model_score": score} for score in scores]
            scored = zip(rows, scores, strict=True)
            choice = self._choose([row.model_copy(update={"reward_model_score": score}) for row, score in scored])
        return [
            {"reward_model_score": score, **fields}
            for score, fields in zip(scores, _choice_fields(rows, choice), strict=True)
        ]

    @property
    def _selector(self) -> Selector:
        return make_selector(SelectorOptions(calibrations=self.calibrations), self.evaluator)

    def _choose(self, rows: Sequence[Row]) -> Choice:
        (problem,) = grade_rows(rows, workers=1, need_expected=False, page_bytes=sys.maxsize).problems
        return choose_answer(self._selector, graded_set(problem, seed=0), caveat=self.caveat)


def file_caveat(selector: Selector, rows: Iterable[Row]) -> str | None:
    """Why a selector's confidence is not calibrated for a file, judged by a few samples of its first problems."""
    problems: dict[str, tuple[str, list[Candidate]]] = {}
    for row in rows:
        if row.id not in problems and len(problems) == JUDGED_PROBLEMS:
            break
        _, candidates = problems.setdefault(row.id, (row.problem.strip(), []))
        if len(candidates) < JUDGED_SAMPLES and row.finish_reason != "error":
            candidates.append(as_candidate(row, None, row.generation))
    return selector.caveat_for(problem for problem in problems.values() if problem[1])


def _choice_fields(rows: Sequence[Row], choice: Choice) -> list[dict[str, Any]]:
    if not choice.confidence_kind.endswith("calibrated"):  # the scores tell a share
        return [{} for _ in rows]
    confidences = {c.sample: cluster.confidence for cluster in choice.clusters for c in cluster.candidates}
    caveat = {} if choice.caveat is None else {"confidence_caveat": choice.caveat}
    shared = {"selector": choice.strategy, "num_compared": len(choice.candidates), "answer_risk": choice.risk, **caveat}
    return [{"answer_confidence": confidences.get(row.sample), **shared} for row in rows]


@dataclass
class StoredConfidences:
    """What the rows of one problem say about their confidences. For `make_selector`, it stands for their evaluator.

    Attributes:
        confidences: by sample.
        heads: the distinct (selector, num_compared, answer_risk, confidence_caveat); several if files were joined.
        scores_alone: False if the scores are those confidences, as with a reranker of the first version.
        is_regraded: whether the user's grading options put the samples into other clusters.
    """

    confidences: dict[int, float] = field(default_factory=dict)
    heads: set[tuple[str, int | None, float | None, str | None]] = field(default_factory=set)
    scores_alone: bool = False
    is_regraded: bool = False

    def add(self, row: Row) -> None:
        """Note the fields of a row; see `has_confidence`."""
        extra = row.model_extra or {}
        name = str(extra.get("selector", RERANKER))
        if name == BEST_OF_N:  # stored rows have this name for a reranker's choice
            name = RERANKER
        if "selector" in extra:
            confidence, count = _number(extra.get("answer_confidence"), 1), _number(extra.get("num_compared"))
            caveat = str(extra.get("confidence_caveat") or "") or None
            head = name, None if count is None else int(count), _number(extra.get("answer_risk"), 1)
            self.heads.add((*head, caveat))
        else:
            confidence = _number(row.reward_model_score, 1)
            self.heads.add((RERANKER, None, None, OLD_ROWS))
        if confidence is not None:
            self.confidences[row.sample] = confidence
            self.scores_alone |= name != RERANKER or confidence != row.reward_model_score

    def is_stale(self, samples: CandidateSet) -> bool:
        """Whether samples were removed or added after they were scored, or have moved to another cluster."""
        by_cluster = ({self.confidences.get(c.sample) for c in cluster.candidates} for cluster in samples.clusters)
        if self.is_regraded or any(len(distinct) > 1 or None in distinct for distinct in by_cluster):
            return True
        return [head[1] for head in self.heads] not in ([None], [len(samples.candidates)])

    def evaluator_for(self, samples: CandidateSet, options: SelectorOptions) -> "_Stored | None":
        """None if the confidences do not hold for these samples and options, and the scores alone decide."""
        name, _, risk, caveat = min(self.heads, key=repr)
        if self.is_stale(samples):
            if self.scores_alone:
                return None
            risk, caveat = None, STALE
        if name == RERANKER:
            return _Stored(_StoredSelector(None, self.confidences, risk, caveat), self.scores_alone)
        if name not in STRATEGIES:
            return None
        if caveat == NOT_COVERED:
            return _Stored(StrategySelector(STRATEGIES[VOTE], note=caveat), scores_alone=True)
        strategy = StrategySelector(STRATEGIES[name])
        if strategy.parameter != STRATEGIES[name].parameter_value(k=options.k, top_n=options.top_n):
            return None
        return _Stored(_StoredSelector(strategy, self.confidences, risk, caveat), self.scores_alone)


def track_confidences(rows: Iterable[Row], stored: dict[str, StoredConfidences]) -> Iterator[Row]:
    """Pass the rows on, and add their confidences to `stored`, by problem id."""
    for row in rows:
        if row.finish_reason != "error" and has_confidence(row):
            stored.setdefault(row.id, StoredConfidences()).add(row)
        yield row


def has_confidence(row: Row) -> bool:
    """Whether a row has a confidence: in CHOICE_FIELDS, or as its score, where earlier versions put a reranker's."""
    extra = row.model_extra or {}
    if "selector" in extra:
        return extra.get("num_compared") is not None
    return str(extra.get("evaluator")).startswith(f"{RERANKER}:")


def _number(value: object, largest: float = sys.maxsize) -> float | None:
    try:
        number = float(value) if isinstance(value, int | float | str) else None  # cells of a CSV file are text
    except ValueError:
        return None
    return number if number is not None and 0 <= number <= largest else None


@dataclass(frozen=True)
class _StoredSelector(Selector):
    """Repeats a choice: that of a strategy, which ranks by the scores, or without one a reranker's."""

    strategy: StrategySelector | None
    confidences: Mapping[int, float]
    risk: float | None
    caveat: str | None

    @property
    def name(self) -> str:
        return RERANKER if self.strategy is None else self.strategy.name

    @property
    def description(self) -> str:
        return MOST_PROBABLE if self.strategy is None else self.strategy.description

    @property
    def parameter(self) -> int | None:
        return None if self.strategy is None else self.strategy.parameter

    def rank(self, samples: CandidateSet) -> Ranking:
        confidences = [max(self.confidences.get(c.sample, 0.0) for c in each.candidates) for each in samples.clusters]
        if self.strategy is None:
            ranking = rank_by_confidence(samples, confidences, "calibrated")
        else:
            ranking = self.strategy.rank(samples)
            ranking = replace(
                ranking, answers=tuple(RankedAnswer(a.label, confidences[a.label]) for a in ranking.answers)
            )
        kind: ConfidenceKind = "calibrated" if self.caveat is None else "uncalibrated"
        return replace(
            ranking, confidence_kind=kind, risk=self.risk, knows_risk=self.risk is not None, caveat=self.caveat
        )

    def check_risk(self, max_risk: float, *, num_samples: int | None, models: Collection[str]) -> None:
        """Each problem says for itself whether its risk is known."""


@dataclass(frozen=True)
class _Stored(BaseEvaluator):
    """Stands for the evaluator whose results the rows have."""

    selector: Selector
    scores_alone: bool = True

    def score(self, problem: str, solutions: Sequence[str]) -> list[float | None]:
        raise NotImplementedError
