"""The paper's table: its strategies on 16 scored samples for each question."""

from collections.abc import Iterator, Sequence
from typing import Any

from lab.studies import verifiers
from lab.studies.batched.record import Models, all_scored
from quorum.api.sample_data import grade_samples
from quorum.problems import ProblemRow
from quorum.reranking.display.tables import Table


def _samples(rows: Sequence[ProblemRow], models: Models, *, recalculate: bool) -> Iterator[dict[str, Any]]:
    for row in rows:
        question = {"id": row.id, "problem": row.problem, "expected_answer": row.expected_answer}
        for one in all_scored(row, models=models, recalculate=recalculate).candidates:
            sample = {"sample": one.sample, "generation": one.generation, "predicted_answer": one.answer}
            yield question | sample | {"reward_model_score": one.score}


def table(rows: Sequence[ProblemRow], models: Models) -> Table:
    sets = {
        title: grade_samples(list(_samples(rows, models, recalculate=recalculate))).graded.problems
        for title, recalculate in (("as written", False), ("recalculated", True))
    }
    return Table.of(verifiers.strategies(sets))
