"""Clusters: the candidates of one problem, grouped by equivalent answer."""

import math
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any

from quorum.answers.comparing.copies import leaves_work_undone
from quorum.errors import InputError
from quorum.samples.fields.parse import shown
from quorum.samples.rank_scores import LOGIT, SCORE, RankScore, log_normalizer
from quorum.types import Candidate

TINY = math.ulp(0.0)
MAX_COMPARED = 4  # spellings of an answer against which the others are checked for copies


@dataclass(frozen=True)
class Cluster:
    """Candidates of one problem with equivalent answers.

    Attributes:
        candidates: at least one, sorted by sample index.
        confidence: a selector's confidence in the answer; None before it has ranked them.
        problem: the question, if known.
        normalizer: of the problem's softmax, if its scores only rank; see `log_normalizer`.
    """

    candidates: tuple[Candidate, ...]
    confidence: float | None = field(default=None, compare=False)
    problem: str = field(default="", compare=False, repr=False)
    normalizer: float | None = field(default=None, compare=False, repr=False)

    def __len__(self) -> int:
        return len(self.candidates)

    def __contains__(self, sample: int | None) -> bool:
        return any(candidate.sample == sample for candidate in self.candidates)

    @property
    def answer(self) -> str | None:
        """The most frequent spelling of the answer. Ties: the lowest sample that can stand for the cluster."""
        return self._spellings.most_common(1)[0][0]

    @cached_property
    def _spellings(self) -> Counter[str | None]:
        return Counter(candidate.answer for candidate in self.representatives)

    @cached_property
    def representatives(self) -> tuple[Candidate, ...]:
        """The candidates that can stand for the cluster: not those that only hand the question back, unless all do."""
        answers = sorted(dict.fromkeys(c.answer or "" for c in self.candidates), key=len)
        others = [*answers[: MAX_COMPARED - 1], answers[-1]] if len(answers) > 1 else []
        copies = {a for a in answers if any(leaves_work_undone(a, self.problem, other) for other in others)}
        return tuple(c for c in self.candidates if c.answer not in copies) or self.candidates

    @property
    def first_sample(self) -> int:
        return self.candidates[0].sample

    @cached_property
    def scored(self) -> tuple[Candidate, ...]:
        """The candidates with a score, sorted by sample index."""
        return tuple(candidate for candidate in self.candidates if is_scored(candidate))

    @cached_property
    def scores(self) -> tuple[float, ...]:
        """The scores, sorted by sample index; candidates without a score are left out.

        Scores that only rank are replaced by their softmax over all clusters of the problem.
        """
        if self.normalizer is not None:
            logits = (c.score.logit for c in self.candidates if isinstance(c.score, RankScore))
            return tuple(math.exp(logit - self.normalizer) for logit in logits)
        return tuple(c.score for c in self.candidates if c.score is not None and not math.isnan(c.score))

    @cached_property
    def score_sum(self) -> float:
        return math.fsum(self.scores)

    @property
    def score_max(self) -> float | None:
        return max(self.scores, default=None)

    def rounded(self, total: float) -> float:
        """A sum of scores as it is compared. Those of a softmax can be tiny, so their logarithm is rounded."""
        return round(total if self.normalizer is None else math.log(max(total, TINY)), SUM_DECIMALS)

    def as_dict(self) -> dict[str, Any]:
        """The cluster as JSON values; the sum and the maximum are null if it has no scores."""
        score_sum = self.score_sum if self.scores else None
        fields = {"answer": self.answer, "count": len(self), "score_sum": score_sum, "score_max": self.score_max}
        return fields if self.confidence is None else {**fields, "confidence": self.confidence}

    @property
    def best(self) -> Candidate:
        """The best-scored representative. Ties: the most frequent spelling or structured reply, the lowest sample."""
        replies = Counter(c.generation for c in self.candidates if c.is_literal)
        return max(
            self.representatives,
            key=lambda c: (c.score if is_scored(c) else -1.0, self._spellings[c.answer], replies[c.generation]),
        )


def is_scored(candidate: Candidate) -> bool:
    """Whether a candidate has a score. NaN counts as missing."""
    return candidate.score is not None and not math.isnan(candidate.score)


def only_ranked(clusters: Iterable[Cluster]) -> bool:
    """Whether any of the clusters has scores that only rank."""
    return any(cluster.normalizer is not None for cluster in clusters)


def check_score_kinds(candidates: Iterable[Candidate], *, problem_id: str | None = None) -> None:
    """Refuse a problem that has both raw rewards and probabilities, which share no scale.

    Args:
        problem_id: names the problem, if it is one of many.
    """
    first = dict[bool, Candidate]()
    for candidate in filter(is_scored, candidates):
        first.setdefault(isinstance(candidate.score, RankScore), candidate)
    if len(first) == 2:
        place = "" if problem_id is None else f" of problem {shown(problem_id)}"
        raise InputError(
            f"raw rewards and probabilities cannot be compared: sample {first[True].sample}{place} has a raw reward, "
            f"and sample {first[False].sample} a probability. Give all samples a `{LOGIT}` and no `{SCORE}`, or the "
            "other way round. Leave both out where scoring failed."
        )


def build_clusters(
    candidates: Sequence[Candidate], labels: Sequence[int | None], *, problem: str = ""
) -> list[Cluster]:
    """Group the candidates of one problem by their cluster numbers.

    Args:
        candidates: of one problem, in any order, with different sample indices.
        labels: a cluster number per candidate; None for a candidate without an answer, which joins no cluster.

    Returns:
        The clusters, sorted by their lowest sample. The labels of a `GradedProblem` have the same order.

    Raises:
        InputError: different lengths, or a score outside [0, 1]. NaN counts as a missing score.
    """
    if len(candidates) != len(labels):
        raise InputError(f"there must be one cluster number per candidate ({len(candidates)}); got {len(labels)}")
    groups: dict[int, list[Candidate]] = {}
    for candidate, label in sorted(zip(candidates, labels, strict=True), key=lambda pair: pair[0].sample):
        if label is not None:
            score = candidate.score
            if score is not None and not math.isnan(score) and not 0.0 <= score <= 1.0:
                raise InputError(f"scores must be in [0, 1]; sample {candidate.sample} has {score}")
            groups.setdefault(label, []).append(candidate)
    normalizer = log_normalizer(candidate.score for group in groups.values() for candidate in group)
    return [Cluster(tuple(group), problem=problem, normalizer=normalizer) for group in groups.values()]


Order = Callable[[int], int]  # maps a sample's index to its place; the first place wins a tie
SUM_DECIMALS = 9


def by_index(sample: int) -> int:
    """The `Order` of the indices themselves, for samples whose indices are random already."""
    return sample


def largest_clusters(clusters: Sequence[Cluster], k: int | None = None, order: Order = by_index) -> list[Cluster]:
    """The k largest clusters, or all of them, largest first. Ties: larger summed score, then `order`."""

    ranks = [(-len(cluster), -cluster.rounded(cluster.score_sum)) for cluster in clusters]
    counts = Counter(ranks)

    def key(i: int) -> tuple[int, float, int]:  # `order` takes a hash of each sample, so only ties ask it
        return *ranks[i], min(order(c.sample) for c in clusters[i].candidates) if counts[ranks[i]] > 1 else 0

    return [clusters[i] for i in sorted(range(len(clusters)), key=key)[:k]]
