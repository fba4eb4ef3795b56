"""Compare `make serve` with one plain sample and the plain vote, question by question.

Time is counted in tokens of a sample that runs alone.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from statistics import fmean

import numpy as np

from lab.studies.recalculation.races import FURTHER_COST
from lab.studies.served.records import Record
from quorum.answers import is_correct
from quorum.models.protocols import MAX_CHAT_TOKENS
from quorum.problems import ProblemRow
from quorum.programs.solutions import read_solution
from quorum.reranking.candidates import candidate_set, tie_order
from quorum.reranking.display.numbers import percent
from quorum.reranking.recalculation import recalculated
from quorum.reranking.report.gains import gain
from quorum.types import Candidate

READING_COST = 0.5  # of a token, in tokens that are written


@dataclass(frozen=True)
class Outcome:
    """An answer, the time that it took, and the samples that were drawn for it, where they are known."""

    answer: str | None
    time: float
    drawn: Sequence[Candidate] = ()


@dataclass(frozen=True)
class Comparison:
    """One question.

    Attributes:
        plain: all recorded samples for the question as it was typed, without corrections.
    """

    row: ProblemRow
    plain: Sequence[Candidate]
    current: Outcome


def pairs[Item](samples: Sequence[Item]) -> Iterator[list[Item]]:
    for start in range(0, len(samples), 2):
        yield list(samples[start : start + 2])


def writing_time(lengths: Sequence[int]) -> float:
    """The time to write samples of these lengths, two at a time."""
    time = 0.0
    for pair in pairs(lengths):
        *shorter, longest = sorted(pair)
        time += longest + FURTHER_COST[2] * sum(shorter)
    return time


def answering_time(drawn: Sequence[Candidate], scored: Sequence[Candidate]) -> float:
    """The time to write the samples, and to read the whole of each corrected one that was scored."""
    num_reread = sum(candidate.num_tokens or 0 for candidate in scored if candidate.corrections)
    return writing_time([candidate.num_tokens or 0 for candidate in drawn]) + READING_COST * num_reread


def as_written(row: ProblemRow, records: Sequence[Record]) -> list[Candidate]:
    samples = []
    for sample, one in enumerate(records):
        finish_reason = "length" if one["num_tokens"] >= MAX_CHAT_TOKENS else "stop"
        answer = read_solution(one["text"], problem=row.problem, finish_reason=finish_reason).answer
        samples.append(Candidate(sample, answer, generation=one["text"], num_tokens=one["num_tokens"]))
    return samples


def is_right(row: ProblemRow, answer: str | None) -> bool:
    return bool(is_correct(answer, problem=row.problem, expected=row.expected_answer or ""))


def vote_accuracy(row: ProblemRow, written: Sequence[Candidate]) -> float:
    """The chance that the majority vote is right, with ties split evenly."""
    clusters = candidate_set(row.problem, written, order=tie_order(0, row.problem, fallback=row.id)).clusters
    most = max(map(len, clusters), default=0)
    return fmean([is_right(row, cluster.answer) for cluster in clusters if len(cluster) == most] or [False])


def recalculated_vote_accuracy(question: Comparison) -> float:
    """What the same samples give without a verifier."""
    corrected = [recalculated(candidate, question.row.problem) for candidate in question.plain]
    return vote_accuracy(question.row, corrected)


def first_samples(questions: Sequence[Comparison]) -> list[tuple[ProblemRow, Candidate]]:
    """Every race draws the first two samples, so they are a fair draw of plain ones."""
    return [(one.row, candidate) for one in questions for candidate in one.plain[:2]]


def plain_sample_time(questions: Sequence[Comparison]) -> float:
    return fmean(candidate.num_tokens or 0 for _, candidate in first_samples(questions))


def line(title: str, questions: Sequence[Comparison]) -> dict[str, str]:
    first, plain_time = first_samples(questions), plain_sample_time(questions)
    vote_P = np.array([vote_accuracy(one.row, one.plain) for one in questions])
    current_P = np.array([is_right(one.row, one.current.answer) for one in questions], dtype=float)
    return {
        "questions": f"{title}, {len(questions)}",
        "one sample, %": percent(fmean(is_right(row, candidate.answer) for row, candidate in first)),
        "vote, %": percent(vote_P.mean()),
        "recalculated vote, %": percent(fmean(map(recalculated_vote_accuracy, questions))),
        "`make serve`, %": percent(current_P.mean()),
        "gain": gain(current_P, vote_P),
        "time": f"{fmean(one.current.time for one in questions) / plain_time:.2f}",
    }
