"""From the samples of one problem to its candidates: which samples vote, their answers, and their clusters.

Python, files, the solver and the server all end in `candidate_set`, so the same samples give the same answer.
"""

import math
from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

from quorum.answers import Reading, as_asked, cluster, settle
from quorum.answers.finding.proofs import asks_for_proof
from quorum.answers.policy import Policy
from quorum.errors import InputError
from quorum.programs.solutions import read_solution
from quorum.reranking.clusters import Cluster, Order, build_clusters, check_score_kinds
from quorum.reranking.recalculation import recalculated
from quorum.samples.rank_scores import LOGIT
from quorum.samples.rows import Row, as_candidate
from quorum.seeds import random_order
from quorum.types import Candidate


@dataclass(frozen=True)
class CandidateSet:
    """A problem with all its candidates. Build one with `candidate_set`.

    Attributes:
        problem: the question; empty if unknown.
        candidates: sorted by sample index.
        labels: the index of each candidate's cluster in `clusters`; None for no answer.
        order: breaks ties.
    """

    problem: str
    candidates: tuple[Candidate, ...]
    labels: tuple[int | None, ...]
    order: Order

    @cached_property
    def clusters(self) -> tuple[Cluster, ...]:
        """Sorted by their lowest sample."""
        return tuple(build_clusters(self.candidates, self.labels, problem=self.problem))

    def with_scores(self, scores: Mapping[int, float | None]) -> "CandidateSet":
        """The same set with new scores for some candidates, by sample index."""
        if not scores:
            return self
        scored = (replace(c, score=scores[c.sample]) if c.sample in scores else c for c in self.candidates)
        return replace(self, candidates=tuple(scored))


def candidate_set(
    problem: str,
    samples: Sequence[Candidate],
    labels: Sequence[int | None] | None = None,
    *,
    readings: Mapping[int, Reading] | None = None,
    order: Order | None = None,
    policy: Policy = Policy(),
) -> CandidateSet:
    """The candidates among the samples of a problem, sorted and clustered.

    A sample that failed is no candidate, unless all did. Nor is a greedy sample beside sampled ones. A sample that was
    cut off or has no answer is one: it joins no cluster, and so lowers the confidence. If there are several rounds,
    only `last_round` votes.

    Args:
        labels: a cluster number for each sample, if the answers were compared already.
        readings: by sample index, if answers may still be in doubt; see `settled`.
        order: breaks ties; by default `tie_order` with the seed 0.
    """
    greedy = greedy_sample(samples)
    ordered = sorted(samples if readings is None else settled(samples, readings), key=lambda c: c.sample)
    voters = last_round([c for c in ordered if not c.has_failed and c.sample != greedy] or ordered)
    if labels is None:
        labels = answer_labels(problem, voters, policy)
    else:
        label_of = {c.sample: label for c, label in zip(samples, labels, strict=True)}
        labels = [label_of[c.sample] for c in voters]
    numbers: dict[int, int] = {}
    return CandidateSet(
        problem=problem,
        candidates=tuple(voters),
        labels=tuple(None if label is None else numbers.setdefault(label, len(numbers)) for label in labels),
        order=order or tie_order(0, problem, fallback=repr([c.answer for c in voters])),
    )


def last_round(samples: list[Candidate]) -> list[Candidate]:
    """The samples of the last round. A round with under half as many answers as the fullest one is skipped."""
    if not any(c.round for c in samples):
        return samples
    own = in_rounds(samples)
    counts = Counter(c.round for c in own if c.answer is not None) or Counter(c.round for c in own if not c.is_cut_off)
    number = max((r for r, count in counts.items() if 2 * count >= max(counts.values())), default=0)
    return [c for c in samples if c.round == number]


def in_rounds(samples: Sequence[Candidate]) -> Sequence[Candidate]:
    """Leave out samples that another file added from a run without rounds. Their rows have no `round`."""
    return [c for c in samples if "round" in c.columns] or samples


def without_guesses(samples: CandidateSet) -> CandidateSet:
    """If the problem asks for a proof, take back the answers that were read from its solutions."""
    if not asks_for_proof(samples.problem):
        return samples
    candidates = tuple(replace(candidate, answer=None) for candidate in samples.candidates)
    return replace(samples, candidates=candidates, labels=(None,) * len(candidates))


def answer_labels(problem: str, candidates: Sequence[Candidate], policy: Policy) -> list[int | None]:
    """A number for each candidate, equal for equivalent answers and counted up from 0; None for no answer."""
    answers = [c.answer for c in candidates if not c.is_literal]
    asked = {answer: answer and as_asked(answer, problem) for answer in dict.fromkeys(answers)}
    label_of = dict(zip(answers, cluster([asked[answer] for answer in answers], policy=policy), strict=True))
    keys = [c.answer if c.is_literal else label_of[c.answer] for c in candidates]
    numbers: dict[str | int, int] = {}
    return [None if key is None else numbers.setdefault(key, len(numbers)) for key in keys]


def greedy_sample(samples: Collection[Candidate]) -> int | None:
    """The index of the only sample with temperature 0, if others arrived. It is no draw from their distribution."""
    greedy = [c.sample for c in samples if c.is_greedy]
    has_others = any(not c.is_greedy and not c.has_failed for c in samples)
    return greedy[0] if len(greedy) == 1 and has_others else None


def settled(samples: Collection[Candidate], readings: Mapping[int, Reading]) -> list[Candidate]:
    """Decide from all samples that arrived which were cut off, and take back the answers guessed for those."""
    arrived = [c.sample for c in samples if not c.has_failed and not c.is_literal]
    decided = dict(zip(arrived, settle([readings[sample] for sample in arrived]), strict=True))
    return [_with_reading(c, decided[c.sample]) if c.sample in decided else c for c in samples]


def _with_reading(candidate: Candidate, reading: Reading) -> Candidate:
    answer = reading.answer if reading.answer and reading.answer.strip() else None
    if candidate.corrections and not reading.is_cut_off:
        return candidate
    return replace(
        candidate, generation=candidate.original, corrections=(), answer=answer, is_cut_off=reading.is_cut_off
    )


def tie_order(seed: int, problem: str, *, fallback: str = "") -> Order:
    """The random order of a problem's samples that breaks ties.

    It is keyed by the question, because that is all that a file, a request and a call in Python have in common.

    Args:
        fallback: the key if the question is unknown, such as the problem's id.
    """
    return random_order(seed, problem.strip() or fallback)


def read_candidates(
    problem: str | None,
    rows: Iterable[Mapping[str, Any]],
    *,
    policy: Policy = Policy(),
    last_number: bool = True,
    recalculate: bool = False,
) -> CandidateSet:
    """The candidates in the rows that a caller brings, numbered by their position.

    Args:
        problem: the question, if known.
        rows: fields of sample rows, such as `generation`; None is a missing value. As in a file, a
            `predicted_answer` of None says that the solution has no answer, and a row that repeats another one with
            its `sample` counts once.

    Raises:
        InputError: a score is outside [0, 1], or raw rewards are mixed with probabilities.
    """
    question, samples, readings = (problem or "").strip(), [], {}
    numbered: dict[Any, Mapping[str, Any]] = {}
    for position, fields in enumerate(rows):
        if (key := fields.get("sample")) is not None and numbered.get(key) == fields:
            continue
        numbered.setdefault(key, fields)
        known = {name: value for name, value in fields.items() if value is not None}
        row = Row.model_construct(**{**known, "id": "given", "sample": position})
        if (score := row.reward_model_score) is not None and not math.isnan(score) and not 0 <= score <= 1:
            raise InputError(
                f"scores must be in [0, 1]; sample {position} has {score}. Pass raw rewards as "
                f'scores={{"{LOGIT}": rewards}}, or in the field `{LOGIT}` of rows.'
            )
        reading = readings[position] = (
            given_reading(row) if "predicted_answer" in fields else _read(row, question, policy, last_number)
        )
        candidate = as_candidate(row, reading.answer, row.generation)
        samples.append(recalculated(candidate, question) if recalculate else candidate)
        cluster([reading.answer], policy=policy)  # cached; a server can cancel its job between two slow answers
    given = candidate_set(question, samples, readings=readings, policy=policy)
    check_score_kinds(given.candidates)
    return given


def given_reading(row: Row) -> Reading:
    """What a row answers according to its `predicted_answer`."""
    answer = row.own_answer
    return Reading(answer, is_marked=answer is not None, is_cut_off=row.finish_reason == "length")


def _read(row: Row, question: str, policy: Policy, last_number: bool) -> Reading:
    reasoning = getattr(row, "reasoning", None)
    return read_solution(
        row.generation,
        problem=question or None,
        finish_reason=row.finish_reason,
        reasoning=reasoning,
        last_number=last_number,
        policy=policy,
    )
