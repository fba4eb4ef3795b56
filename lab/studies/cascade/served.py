"""Compare the whole cascade with solutions in words alone, by replay. Needs no model.

Time is counted in tokens of a sample that runs alone, and given in plain samples.
"""

from collections.abc import Sequence
from itertools import chain
from statistics import fmean

import numpy as np

from lab.studies.cascade.problems import TEST_SETS, VALIDATION_SETS, problems
from lab.studies.cascade.record import WAYS, Record, recorded
from lab.studies.cascade.replay import batches, candidates, is_right, sure_answer
from lab.studies.recalculation.races import CPU_SLOTS, FURTHER_COST
from quorum.problems import ProblemRow
from quorum.reranking.display.numbers import percent
from quorum.reranking.display.tables import Table
from quorum.reranking.report.gains import gain

READING_COST = 0.5 / 4  # of a character of the question: half a token, for about four characters


def batch_time(lengths: Sequence[int]) -> float:
    return max(lengths) + FURTHER_COST[len(lengths)] * (sum(lengths) - max(lengths))


def words_time(record: Record) -> float:
    lengths = [sample["num_tokens"] for sample in record["samples"]]
    return sum(batch_time(lengths[start : start + CPU_SLOTS]) for start in range(0, len(lengths), CPU_SLOTS))


def programs_time(row: ProblemRow, record: Record) -> float:
    drawn = batches(candidates(row, record))
    return READING_COST * len(row.problem) + sum(batch_time([c.num_tokens or 0 for c in batch]) for batch in drawn)


def comparison(
    rows: Sequence[ProblemRow], words: dict[str, Record], programs: dict[str, dict[str, Record]]
) -> list[dict[str, str]]:
    """A line for words alone, and one for each way to write programs. Records are keyed by the problem's id."""
    words_right_P = np.array([is_right(row, words[row.id]["answer"]) for row in rows], dtype=float)
    words_time_P = np.array([words_time(words[row.id]) for row in rows])
    plain_time = fmean(words[row.id]["samples"][0]["num_tokens"] for row in rows)
    lines = [
        {
            "programs": "none",
            "right, %": percent(words_right_P.mean()),
            "gain": "",
            "programs decide": "",
            "wrongly": "",
            "time": f"{words_time_P.mean() / plain_time:.2f}",
        }
    ]
    for way, records in programs.items():
        answers = [sure_answer(candidates(row, records[row.id])) for row in rows]
        is_decided_P = np.array([answer is not None for answer in answers])
        right_P = np.where(is_decided_P, list(map(is_right, rows, answers)), words_right_P)
        time_P = np.array([programs_time(row, records[row.id]) for row in rows]) + ~is_decided_P * words_time_P
        lines.append(
            {
                "programs": way,
                "right, %": percent(right_P.mean()),
                "gain": gain(right_P, words_right_P),
                "programs decide": str(is_decided_P.sum()),
                "wrongly": str((right_P[is_decided_P] == 0).sum()),
                "time": f"{time_P.mean() / plain_time:.2f}",
            }
        )
    return lines


def table() -> Table | None:
    """Of the sets whose solutions in words are all recorded; None if there is none."""
    lines = []
    for name in chain(VALIDATION_SETS, TEST_SETS):
        rows, words = problems(name), recorded("words", name)
        if len(words) == len(rows):
            programs = {way: records for way in WAYS if len(records := recorded(way, name)) == len(rows)}
            lines += [{"set": name, **line} for line in comparison(rows, words, programs)]
    return Table.of(lines) if lines else None
