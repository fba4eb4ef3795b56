"""Replay `make serve` on the development sets, whose races were recorded with version 0.6.0.

The samples were written for the questions as typed, so the replay cannot show what rewriting their numbers gains. A
race is cut short where the recorded one ended.
"""

import json
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from statistics import fmean

import numpy as np

from lab.studies.cascade.problems import DATA as QUESTIONS
from lab.studies.cascade.problems import problems
from lab.studies.recalculation.races import FURTHER_COST
from lab.studies.served.records import DATA, Record, RecordedVerdicts
from quorum.answers import is_correct
from quorum.answers.policy import Policy
from quorum.evaluator.local import LocalEvaluator
from quorum.models.protocols import MAX_CHAT_TOKENS
from quorum.problems import ProblemRow
from quorum.programs.solutions import read_solution
from quorum.reranking.candidates import candidate_set, tie_order
from quorum.reranking.choose import choose_answer
from quorum.reranking.display.numbers import percent
from quorum.reranking.display.tables import Table
from quorum.reranking.recalculation import recalculated
from quorum.reranking.report.gains import gain
from quorum.reranking.scoring import CachedScorer
from quorum.reranking.stopping import parse_rule
from quorum.reranking.strategies import STRATEGIES, WEIGHTED_VOTE
from quorum.reranking.strategy_selector import StrategySelector
from quorum.solving.defaults import SLOW_RACE
from quorum.solving.online_vote import OnlineVote
from quorum.types import Candidate

SETS = {"everyday-test": "everyday", "gsm8k-test": "GSM8K", "math-test": "MATH"}
READING_COST = 0.5  # of a token, in tokens that are written


@dataclass(frozen=True)
class Outcome:
    """An answer, and its time in tokens of a sample that runs alone."""

    answer: str | None
    time: float


def pairs(samples: Sequence[Candidate]) -> Iterator[list[Candidate]]:
    for start in range(0, len(samples), 2):
        yield list(samples[start : start + 2])


def writing_time(samples: Sequence[Candidate]) -> float:
    time = 0.0
    for pair in pairs(samples):
        *shorter, longest = sorted(candidate.num_tokens or 0 for candidate in pair)
        time += longest + FURTHER_COST[2] * sum(shorter)
    return time


def as_written(row: ProblemRow, record: Record) -> list[Candidate]:
    samples = []
    for sample, one in enumerate(record["samples"]):
        finish_reason = "length" if one["num_tokens"] >= MAX_CHAT_TOKENS else "stop"
        answer = read_solution(one["text"], problem=row.problem, finish_reason=finish_reason).answer
        samples.append(Candidate(sample, answer, generation=one["text"], num_tokens=one["num_tokens"]))
    return samples


def served(row: ProblemRow, written: Sequence[Candidate], evaluator: LocalEvaluator) -> Outcome:
    """The steps of `ProblemSolver`. Its time counts the whole of each corrected sample that is read again."""
    scorer = CachedScorer(evaluator, row.problem)
    monitor = parse_rule(SLOW_RACE).start(strategy=WEIGHTED_VOTE, budget=len(written), scored=True)
    vote = OnlineVote(monitor, scorer, row.problem, Policy(), in_order=False)
    drawn: list[Candidate] = []
    for pair in pairs(written):
        corrected = [recalculated(candidate, row.problem) for candidate in pair]
        drawn += corrected
        list(vote.add(corrected))
        if monitor.reason is not None:
            break
    samples = candidate_set(row.problem, drawn, order=tie_order(0, row.problem, fallback=row.id), policy=Policy())
    choice = choose_answer(StrategySelector(STRATEGIES[WEIGHTED_VOTE]), samples, scorer=scorer)
    num_reread = sum(c.num_tokens or 0 for c in drawn if c.corrections and c.sample in choice.new_scores)
    return Outcome(choice.given.answer if choice.given else None, writing_time(drawn) + READING_COST * num_reread)


def is_right(row: ProblemRow, answer: str | None) -> bool:
    return bool(is_correct(answer, problem=row.problem, expected=row.expected_answer or ""))


def vote_accuracy(row: ProblemRow, written: Sequence[Candidate]) -> float:
    """Of the majority vote on all recorded samples as they were written, with ties split evenly."""
    clusters = candidate_set(row.problem, written, order=tie_order(0, row.problem, fallback=row.id)).clusters
    most = max(map(len, clusters), default=0)
    return fmean([is_right(row, cluster.answer) for cluster in clusters if len(cluster) == most] or [False])


def line(name: str, evaluator: LocalEvaluator) -> dict[str, str]:
    lines = (QUESTIONS / "words" / f"{name}.jsonl").read_bytes().splitlines()
    records = {record["id"]: record for record in map(json.loads, lines)}
    rows = problems(name)
    written = [as_written(row, records[row.id]) for row in rows]

    # Every race draws the first two samples, so they are a fair draw of plain ones.
    plain = [(row, candidate) for row, samples in zip(rows, written, strict=True) for candidate in samples[:2]]
    plain_time = fmean(candidate.num_tokens or 0 for _, candidate in plain)
    released_P = np.array([is_right(row, records[row.id]["answer"]) for row in rows], dtype=float)
    outcomes = [served(row, samples, evaluator) for row, samples in zip(rows, written, strict=True)]
    right_P = np.array([is_right(row, one.answer) for row, one in zip(rows, outcomes, strict=True)], dtype=float)
    return {
        "questions": f"{SETS[name]}, {len(rows)}",
        "one sample, %": percent(fmean(is_right(row, candidate.answer) for row, candidate in plain)),
        "vote, %": percent(fmean(map(vote_accuracy, rows, written))),
        "`make serve`, %": percent(right_P.mean()),
        "time": f"{fmean(one.time for one in outcomes) / plain_time:.2f}",
        "gain over 0.6.0": gain(right_P, released_P),
        "time of 0.6.0": f"{fmean(map(writing_time, written)) / plain_time:.2f}",
    }


def table() -> Table:
    evaluator = LocalEvaluator(RecordedVerdicts(DATA / "development-verdicts.jsonl"), waits_for_samples=True)
    return Table.of(line(name, evaluator) for name in SETS)
