"""Score the solutions of one problem with an evaluator."""

from collections.abc import Iterator, Sequence
from concurrent.futures import CancelledError
from contextlib import contextmanager
from dataclasses import replace
from operator import attrgetter
from time import perf_counter
from typing import Protocol, runtime_checkable

from quorum.errors import EvaluatorFailed, QuorumError
from quorum.models.base_evaluator import BaseEvaluator
from quorum.models.caller import cancelled
from quorum.models.evaluator_calls import check_solutions, criticize, score_solutions
from quorum.models.protocols import Critique
from quorum.models.score_checks import catching_failures, checked_scores, has_failed
from quorum.reranking.candidates import CandidateSet
from quorum.reranking.clusters import only_ranked
from quorum.reranking.rereading import Group, deciding_scores
from quorum.reranking.scoring_rules import Call, PartialScores, replay_rule, score_by_rule
from quorum.reranking.selector import Selector
from quorum.reranking.strategies import Strategy, plain_score
from quorum.types import Candidate


@runtime_checkable
class CandidateEvaluator(Protocol):
    """An evaluator that reads more of a solution than its text, such as its number of tokens."""

    def score_candidates(self, problem: str, candidates: Sequence[Candidate]) -> list[float | None]:
        """P(correct) of each candidate, which does not depend on the others."""
        ...


class CachedScorer:
    """Scores solutions of one problem, each distinct text once.

    Attributes:
        error: why the last call returned nothing.
        took_s: seconds spent scoring.
        num_calls: checks of distinct solutions so far.
        num_failed: scores and checks that came back as NaN.
    """

    def __init__(self, evaluator: BaseEvaluator | None, problem: str) -> None:
        self._evaluator = evaluator
        self.problem = problem
        self._scores: dict[str, float | None] = {}
        self._tokens_before = 0 if evaluator is None else evaluator.num_tokens
        self.error: QuorumError | None = None
        self.took_s, self.num_calls, self.num_failed = 0.0, 0, 0

    @property
    def num_tokens(self) -> int:
        """Tokens read by the evaluator for this problem."""
        return 0 if self._evaluator is None else self._evaluator.num_tokens - self._tokens_before

    @property
    def note(self) -> str | None:
        """What went wrong while scoring, from evaluators that keep track of it."""
        return None if self._evaluator is None else self._evaluator.note

    def only_ranks(self, samples: CandidateSet) -> bool:
        """Whether the evaluator's scores only rank; without one, those that the candidates have."""
        return only_ranked(samples.clusters) if self._evaluator is None else self._evaluator.only_ranks

    def skips_corrected(self, strategy: Strategy) -> bool:
        """Whether corrected samples are scored only if that can change the answer; see `rereading.py`."""
        sums_scores = strategy.rank_by == "sum" and strategy.weight is plain_score and strategy.among != "best"
        return sums_scores and self._evaluator is not None and self._evaluator.rereads_corrections

    def score_deciding(self, groups: Sequence[Group]) -> dict[int, float | None]:
        """The scores that tell which group has the largest sum, and those that are known anyway."""
        self.error = None
        candidates = (candidate for group in groups for candidate in group)
        known = {c.sample: self._scores[c.generation] for c in candidates if c.generation in self._scores}
        return deciding_scores(groups, self.score, known)

    def score_for(self, selector: Selector, samples: CandidateSet) -> dict[int, float | None]:
        """The scores that a selector asks for. An evaluator that compares solutions is asked only if it must be."""
        if self._evaluator is None or not (selector.needs.scores or self._evaluator.scores_alone):
            return {}
        wanted = selector.to_score(samples)
        return self.score(wanted) if wanted else {}

    def score(self, candidates: Sequence[Candidate]) -> dict[int, float | None]:
        """Scores by sample; None for a text that cannot be scored. Empty if the evaluator fails."""
        self.error = None
        if self._evaluator is None:
            return {}
        if isinstance(self._evaluator, CandidateEvaluator) and self._evaluator.scores_alone:
            with self._attempt(len(candidates)), catching_failures(self._evaluator):
                results = self._evaluator.score_candidates(self.problem, candidates)
                scores = self._usable(checked_scores(self._evaluator, results, len(candidates)))
                return {candidate.sample: score for candidate, score in zip(candidates, scores, strict=True)}
            return {}
        texts = [text for text in dict.fromkeys(c.generation for c in candidates) if text not in self._scores]
        with self._attempt(len(texts) * self._evaluator.num_checks):
            scores = self._usable(score_solutions(self._evaluator, self.problem, texts))
            self._scores.update(zip(texts, scores, strict=True))
            return {candidate.sample: self._scores[candidate.generation] for candidate in candidates}
        return {}

    def criticize(self, candidates: Sequence[Candidate]) -> dict[int, Critique]:
        """Critiques by sample; only those that arrived if the evaluator fails."""
        critiques: dict[int, Critique] = {}
        if self._evaluator is not None:
            with self._attempt(len(candidates)):
                for index, critique in criticize(self._evaluator, [(self.problem, c.generation) for c in candidates]):
                    critiques[candidates[index].sample] = critique
        return critiques

    def score_by_rule(self, rule: str, strategy: Strategy, samples: CandidateSet, *, k: int) -> PartialScores:
        """Make the calls that a scoring rule asks for. Without an evaluator, replay the candidates' own scores."""
        if self._evaluator is None:
            return replay_rule(rule, strategy, samples.clusters, k=k, has_texts=True)
        key = attrgetter("sample" if isinstance(self._evaluator, CandidateEvaluator) else "generation")
        size, before = self._evaluator.num_checks, self.num_calls
        asked = score_by_rule(rule, strategy, samples.clusters, self._ask, k=k, num_checks=size, key=key)
        if self.error is None:
            return asked
        num_sent = min(self.num_calls - before, asked.num_calls)
        return replace(asked, num_calls=num_sent, num_left=asked.num_left + asked.num_calls - num_sent)

    def _ask(self, calls: Sequence[Call]) -> list[float | None]:
        """Once the evaluator has failed, the remaining calls fail without it."""
        if self.error is None and self._evaluator is not None and self._evaluator.num_checks > 1:
            with self._attempt(len(calls)):
                checks = [(c.generation, check) for c, check in calls]
                results = self._usable(check_solutions(self._evaluator, self.problem, checks))
                if self.num_failed == self.num_calls > 1:  # a rule would go on to ask for every other check
                    raise EvaluatorFailed(self.note or "all its calls failed.")
                return results
        scores = {} if self.error is not None else self.score([candidate for candidate, _ in calls])
        return [scores.get(candidate.sample) for candidate, _ in calls]

    def _usable(self, scores: Sequence[float | None]) -> list[float | None]:
        self.num_failed += sum(map(has_failed, scores))
        return [None if has_failed(score) else score for score in scores]

    @contextmanager
    def _attempt(self, num_calls: int) -> Iterator[None]:
        """Count calls, measure the time, and note why the evaluator fails."""
        self.num_calls += num_calls
        start_s = perf_counter()
        try:
            yield
        except CancelledError:
            self.error = cancelled("the scores")
        except QuorumError as error:
            self.error = error
        finally:
            self.took_s += perf_counter() - start_s
