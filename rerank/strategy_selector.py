"""A strategy as a selector: it ranks by votes and scores, and its confidence is a share or that share calibrated."""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, replace

from quorum.errors import InputError
from quorum.reranking.candidates import CandidateSet
from quorum.reranking.clusters import Cluster, only_ranked
from quorum.reranking.display.names import meaning
from quorum.reranking.missing_scores import num_missing, with_neutral_scores
from quorum.reranking.scoring_rules import ALL, PartialScores
from quorum.reranking.selector import Needs, RankedAnswer, Ranking, Selector
from quorum.reranking.strategies import (
    DEFAULT_K,
    DEFAULT_TOP_N,
    Strategy,
    choose,
    eligible,
    leaves_to_vote,
)
from quorum.types import Candidate

SOFTMAX = "The scores are not probabilities, so a softmax within each problem turns them into weights."
NEUTRAL = "Some samples have no score, so each of them counts with the mean score."
TOO_FEW_SCORES = "Some samples have no score, and the other scores cannot decide, so the majority vote chose."


@dataclass(frozen=True, slots=True)
class Calibration:
    """How reliable the answers of one strategy were on validation problems; from `quorum calibrate`.

    Attributes:
        num_samples, parameter: the number of samples, and the K or TopN, for which it holds.
        confidence: maps a cluster's share to the probability that it is correct.
        thresholds: for each accepted risk, the lowest confidence that keeps it; None if none does.
    """

    num_samples: int
    parameter: int | None
    confidence: Callable[[float], float]
    thresholds: Mapping[float, float | None]

    def risk(self, confidence: float) -> float:
        """The smallest accepted risk at which an answer with this confidence is given."""
        kept = (risk for risk, lowest in self.thresholds.items() if lowest is not None and confidence >= lowest)
        return min(kept, default=1.0)


@dataclass(frozen=True)
class StrategySelector(Selector):
    """Chooses with a strategy.

    Attributes:
        k, top_n: see `quorum.reranking.strategies.choose`.
        calibrations: of the evaluator, by the name of the strategy.
        note: why the vote chooses although there is an evaluator.
        scoring: the name of the scoring rule.
    """

    strategy: Strategy
    k: int = DEFAULT_K
    top_n: int = DEFAULT_TOP_N
    calibrations: Mapping[str, Calibration] | None = None
    note: str | None = None
    scoring: str = ALL

    @property
    def name(self) -> str:
        return self.strategy.name

    @property
    def description(self) -> str:
        return meaning(self.name, 0, self.parameter)

    @property
    def needs(self) -> Needs:
        return Needs(scores=self.strategy.needs_scores)

    @property
    def parameter(self) -> int | None:
        return self.strategy.parameter_value(k=self.k, top_n=self.top_n)

    @property
    def num_samples(self) -> int | None:
        calibration = (self.calibrations or {}).get(self.name)
        return calibration.num_samples if calibration is not None and calibration.parameter == self.parameter else None

    @property
    def scores_last(self) -> bool:
        return self.scoring != ALL

    def rank(self, samples: CandidateSet) -> Ranking:
        """The strategy's answer, then the others by their shares."""
        uses_softmax = self.strategy.needs_scores and only_ranked(samples.clusters)
        num_samples, by_scores = len(samples.candidates), self.strategy.needs_scores and not uses_softmax
        calibration = self._calibration(num_samples)
        winners, answers = self._winners(samples), list[RankedAnswer]()
        ranked = eligible(self.strategy, samples.clusters, self.k) if self.strategy.needs_scores else ()
        neutral = {cluster.first_sample: cluster for cluster in with_neutral_scores(ranked)}
        for label, cluster in enumerate(samples.clusters if winners else ()):
            confidence = share(neutral.get(cluster.first_sample, cluster), num_samples, by_scores=by_scores)
            answers.append(RankedAnswer(label, calibration.confidence(confidence) if calibration else confidence))
        answers.sort(key=lambda answer: (winners[0].sample not in samples.clusters[answer.label], -answer.confidence))
        mismatch = self._mismatch(num_samples) if self.calibrations and calibration is None else None
        return Ranking(
            answers=tuple(answers),
            confidence_kind="calibrated" if calibration else "score share" if by_scores else "vote share",
            is_tied=len(winners) > 1,
            sample=winners[0].sample if winners else None,
            risk=calibration.risk(answers[0].confidence) if calibration and answers else None,
            caveat=(self.note or self._missing_note(ranked)) if mismatch is None else f"The evaluator is {mismatch}.",
            explanation=SOFTMAX if uses_softmax else None,
        )

    def to_score(self, samples: CandidateSet) -> Sequence[Candidate]:
        """Those whose scores can change the answer. With the rule `all`, also those that may be shown."""
        clusters: Sequence[Cluster] = samples.clusters
        if not self.strategy.needs_scores:
            winners = [] if self.strategy.among == "first" or self.scoring != ALL else self._winners(samples)
            return next((cluster.candidates for cluster in clusters if winners and winners[0].sample in cluster), ())
        clusters = eligible(self.strategy, clusters, self.k)
        return sorted((c for cluster in clusters for c in cluster.candidates), key=lambda c: c.sample)

    def rank_estimated(self, samples: CandidateSet, asked: PartialScores) -> Ranking:
        """Rank by what a scoring rule has asked for. Without any call, there is only the vote to go by."""
        if not asked.num_left:
            return self.rank(samples)
        ranking = replace(self, calibrations=None).rank(samples.with_scores(asked.estimates))
        if not asked.num_calls:
            num_samples = len(samples.candidates)
            answers = (RankedAnswer(a.label, len(samples.clusters[a.label]) / num_samples) for a in ranking.answers)
            ranking = replace(ranking, answers=tuple(answers), confidence_kind="vote share")
        return replace(ranking, sample=None, explanation=asked.note(self.scoring))

    def default_samples(self, affordable: int, *, usual: int) -> int:
        return usual if self.num_samples == usual else affordable  # a calibration holds for one number

    def check_risk(self, max_risk: float, *, num_samples: int | None, models: Collection[str]) -> None:
        if not self.calibrations:
            return super().check_risk(max_risk, num_samples=num_samples, models=models)
        num_samples = num_samples or self.num_samples
        calibration = self._calibration(num_samples)
        if calibration is None:
            raise InputError(
                f"--max-risk: the evaluator is {self._mismatch(num_samples)}. Use those options, or run "
                "`quorum calibrate`."
            )
        thresholds = [lowest for risk, lowest in calibration.thresholds.items() if risk <= max_risk]
        if not thresholds:
            risks = ", ".join(f"{risk:g}" for risk in calibration.thresholds) or "none"
            raise InputError(
                f"--max-risk {max_risk:g} is below every risk that the evaluator was calibrated for ({risks}). Run "
                f"`quorum calibrate --risk {max_risk:g}`."
            )
        if all(lowest is None for lowest in thresholds):
            raise InputError(
                f"calibration found no confidence that keeps --max-risk {max_risk:g}. Accept a larger risk, or "
                "calibrate on more problems."
            )
        return None

    def _winners(self, samples: CandidateSet) -> list[Candidate]:
        first = samples.candidates[0].sample
        return choose(self.name, samples.clusters, first_sample=first, order=samples.order, k=self.k, top_n=self.top_n)

    def _missing_note(self, clusters: Sequence[Cluster]) -> str | None:
        if not num_missing(clusters) or not any(cluster.scores for cluster in clusters):
            return None
        return TOO_FEW_SCORES if leaves_to_vote(self.strategy, clusters) else NEUTRAL

    def _calibration(self, num_samples: int | None) -> Calibration | None:
        holds = self.calibrations is not None and num_samples is not None and num_samples == self.num_samples
        return self.calibrations[self.name] if self.calibrations and holds else None

    def _mismatch(self, num_samples: int | None) -> str:
        calibration = (self.calibrations or {}).get(self.name)
        text = f"not calibrated for {self._flags(num_samples, self.parameter)}"
        return (
            text
            if calibration is None
            else f"{text}, but for {self._flags(calibration.num_samples, calibration.parameter)}"
        )

    def _flags(self, num_samples: int | None, parameter: int | None) -> str:
        option = "" if parameter is None else f" --{'top-n' if self.strategy.parameter == 'n' else 'k'} {parameter}"
        return f"--strategy {self.name}{f' --n {num_samples}' if num_samples else ''}{option}"


class ComparisonSelector(StrategySelector):
    """Chooses with a strategy from the scores of a model that compares the solutions with each other."""

    @property
    def needs(self) -> Needs:
        return Needs(scores=True, texts=True, all_samples=True)

    def to_score(self, samples: CandidateSet) -> Sequence[Candidate]:
        return samples.candidates


def share(cluster: Cluster, num_samples: int, *, by_scores: bool) -> float:
    """The cluster's summed score, or its size for a plain vote, divided by the total number of samples.

    Disagreement, samples without an answer and low scores all lower it. It is not a probability; calibration turns it
    into one.
    """
    return (cluster.score_sum if by_scores else len(cluster)) / num_samples
