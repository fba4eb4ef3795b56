"""Replay stopping rules for `local` on recalculated samples of the development sets. Needs no model.

    python -m lab.studies.recalculation.races

A race is cut short after the recorded samples: four, or two for everyday questions. MATH has verdicts only where its
samples are partly right, which is where a rule matters most.
"""

import sys
from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from lab.studies.local_verifier.record import deciding_rows, recorded_rows, trained_rows
from lab.studies.local_verifier.scores import logit_of
from lab.studies.local_verifier.shipped import SHIPPED
from lab.studies.local_verifier.training_set import NUM_OWN_ROWS
from lab.studies.recalculation.problems import DEVELOPMENT
from lab.studies.recalculation.record import recorded
from quorum.answers.extract import without_thinking
from quorum.answers.policy import Policy
from quorum.evaluator.local import DEFAULT_WEIGHTS, MIN_SCORE, local_score
from quorum.evaluator.shown_work import without_remarks
from quorum.reranking.display.tables import Table
from quorum.reranking.graded import recalculated_problem
from quorum.reranking.grading.grade import GradedProblem, grade_rows
from quorum.reranking.stopping.timeline import Games
from quorum.samples import Row
from quorum.types import FloatArray

LEAD, CPU_SLOTS, LOCAL_N = 2, 2, 8  # race:2:2 with --n 8
# The recorded verdicts are on the samples as they were written. On validation problems, corrected samples were right
# so many times more often, in odds, than those verdicts said.
CORRECTED_ODDS = 175.0
NUM_ORDERS = 200
FURTHER_COST = {1: 0.0, 2: 0.72, 4: 0.57}  # of a running sample beside the first, by `bench_decoding`
SURE_SCORES = (0.9, 0.95, 0.98)


def _as_corrected(score: float) -> float:
    return CORRECTED_ODDS * score / (CORRECTED_ODDS * score + 1 - score)


def as_served(rows: Sequence[Row], *, recalculate: bool = True) -> list[GradedProblem]:
    """Scored from the recorded verdicts. The score of a corrected sample is an estimate."""
    texts = (without_remarks(without_thinking(row.generation), row.problem) for row in rows)
    scores = {
        row.key: local_score(row.problem, text, logit_of(row), DEFAULT_WEIGHTS)
        for row, text in zip(rows, texts, strict=True)
    }

    def scored(problem: GradedProblem) -> GradedProblem:
        candidates = []
        for candidate in problem.candidates:
            score = scores[problem.problem.id, candidate.sample]
            candidates.append(replace(candidate, score=_as_corrected(score) if candidate.corrections else score))
        return replace(problem, candidates=tuple(candidates))

    written = grade_rows(rows, workers=1, page_bytes=sys.maxsize).problems
    return [scored(recalculated_problem(problem, Policy()) if recalculate else problem) for problem in written]


def replayed(
    problems: Sequence[GradedProblem], slots: int, sure_score: float | None = None
) -> tuple[FloatArray, FloatArray, FloatArray]:
    """For each problem: the accuracy, the samples, and the time in tokens of a sample that runs alone.

    Args:
        sure_score: the first sample is the answer if it scores so much.
    """
    lengths = [np.array([c.num_tokens for c in problem.candidates], dtype=float) for problem in problems]
    scores = [np.array([c.score for c in problem.candidates]) for problem in problems]
    games = Games(problems, lengths, budget=len(lengths[0]), num_orders=NUM_ORDERS, seed=0)
    right_PO, spent = games.race(LEAD, slots, scores, min_score=MIN_SCORE, in_batches=True, budget=LOCAL_N)
    outcomes = right_PO, spent.started, spent.wait + FURTHER_COST[slots] * (spent.tokens - spent.wait)
    if sure_score is not None:
        firsts_PO = games.positions_QN[:, 0].reshape(right_PO.shape)
        score, is_right, length = (
            np.take_along_axis(np.array(x), firsts_PO, axis=1)
            for x in (scores, [p.is_right for p in problems], lengths)
        )
        for outcome, alone in zip(outcomes, (is_right, np.ones_like(length), length), strict=True):
            np.copyto(outcome, alone, where=score >= sure_score)
    return outcomes[0].mean(axis=1), outcomes[1].mean(axis=1), outcomes[2].mean(axis=1)


def _cell(problems: Sequence[GradedProblem], slots: int, sure_score: float | None) -> str:
    if slots > len(problems[0].candidates):
        return ""
    right_P, samples_P, time_P = replayed(problems, slots, sure_score)
    length = np.mean([c.num_tokens for problem in problems for c in problem.candidates])
    return f"{right_P.mean():.1%}, {samples_P.mean():.2f}, {time_P.mean() / length:.2f}"


def main() -> None:
    on_math = trained_rows(recorded_rows("math-test"), SHIPPED)
    mixed = {row.id for row in deciding_rows(on_math)}
    sets = {
        "larger numbers": as_served(trained_rows(recorded_rows("gsm8k-train")[NUM_OWN_ROWS:], SHIPPED)),
        "everyday": as_served(recorded(DEVELOPMENT)),
        "MATH, partly right": as_served([row for row in on_math if row.id in mixed]),
    }
    rules = [*((1, sure) for sure in SURE_SCORES), *((slots, None) for slots in FURTHER_COST)]
    rows = (
        {"at once": str(slots), "sure from": str(sure or "")} | {name: _cell(sets[name], slots, sure) for name in sets}
        for slots, sure in rules
    )
    print("Accuracy, samples, and time as a multiple of one sample's:", Table.of(rows), sep="\n\n")


if __name__ == "__main__":
    main()
