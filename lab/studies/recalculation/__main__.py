"""What recalculation gains on SmolLM3's samples, beside the verifier and Python. Needs no model.

    python -m lab.studies.recalculation

The verifier chooses among the samples as they were written, in a race that ends after the four recorded ones.
"""

from itertools import groupby

import numpy as np

from lab.studies.local_verifier.record import recorded_rows, trained_rows
from lab.studies.local_verifier.shipped import SHIPPED
from lab.studies.recalculation.problems import MATH, NUM_PROBLEMS, TEST_SETS
from lab.studies.recalculation.races import CPU_SLOTS, as_served, replayed
from lab.studies.recalculation.reader import graded
from lab.studies.recalculation.record import NUM_SAMPLES, recorded
from lab.studies.recalculation.with_python import file_name
from lab.studies.results import estimates
from quorum.answers import extract_answer, is_correct
from quorum.answers.finding.thinking import last_printed
from quorum.reranking.display.numbers import percent
from quorum.reranking.display.tables import Table
from quorum.reranking.report.gains import gain
from quorum.reranking.strategies import VOTE
from quorum.samples import Row


def complete_rows(name: str) -> list[Row]:
    if name == MATH:
        return trained_rows(recorded_rows("math-test"), SHIPPED)
    by_problem = (list(rows) for _, rows in groupby(recorded(name), key=lambda row: row.id))
    return [row for rows in by_problem if len(rows) == NUM_SAMPLES for row in rows]


def prints_answer(row: Row) -> bool:
    """Whether the last line that Python printed has the right answer, whatever the model made of it."""
    answer = extract_answer(last_printed(row.generation), problem=row.problem)
    return is_correct(answer, problem=row.problem, expected=row.expected_answer or "")


def with_python(name: str) -> tuple[str, str]:
    """The share of right samples, and that with a right answer or output. Blank until the whole set is recorded."""
    if len(rows := recorded(file_name(name))) < NUM_PROBLEMS:
        return "", ""
    grades = [(is_right, is_right or prints_answer(row)) for row, is_right, _ in graded(rows)]
    stated, printed = np.mean(grades, axis=0)
    return percent(stated), percent(printed)


def measured(name: str, rows: list[Row]) -> dict[str, str]:
    written = as_served(rows, recalculate=False)
    plain, verified_P = estimates(written), replayed(written, CPU_SLOTS)[0]
    corrected = estimates(as_served(rows))
    stated, printed = with_python(name)
    stays_right = [is_right for _, was_right, is_right in graded(rows) if was_right]
    return {
        "set": name,
        "problems": f"{len(written)} of {NUM_PROBLEMS}",
        "one sample": percent(plain["mean"].mean),
        "vote": percent(plain[VOTE].mean),
        "one recalculated": percent(corrected["mean"].mean),
        "recalculated vote": percent(corrected[VOTE].mean),
        "over the vote": gain(corrected[VOTE].values, plain[VOTE].values),
        "verifier": percent(verified_P.mean()),
        "one with Python": stated,
        "or its output": printed,
        "spoilt": f"{stays_right.count(False)} of {len(stays_right)}",
    }


if __name__ == "__main__":
    print(Table.of(measured(name, rows) for name in TEST_SETS if (rows := complete_rows(name))))
