"""Compare the whole cascade with solutions in words alone, by replay. Needs no model.

Time is counted in tokens of a sample that runs alone, and given in plain samples.
"""

from collections.abc import Sequence
from statistics import fmean

import numpy as np

from lab.studies.cascade.problems import TEST_SETS, problems
from lab.studies.cascade.record import Record, recorded
from lab.studies.cascade.replay import batches, candidates, is_right, one_program, sure_answer
from lab.studies.recalculation.races import CPU_SLOTS, FURTHER_COST
from quorum.generator.methods.cascade import MIN_VOTES
from quorum.problems import ProblemRow
from quorum.reranking.display.numbers import percent
from quorum.reranking.display.tables import Table
from quorum.reranking.report.gains import gain

READING_COST = 0.5 / 4  # of a character of the question: half a token, for about four characters
SET_TITLES = dict(zip(TEST_SETS, ("everyday", "not one number", "GSM8K", "MATH"), strict=True))
Records = dict[str, Record]  # by the problem's id


def batch_time(lengths: Sequence[int]) -> float:
    return max(lengths) + FURTHER_COST[len(lengths)] * (sum(lengths) - max(lengths))


def words_time(record: Record) -> float:
    lengths = [sample["num_tokens"] for sample in record["samples"]]
    return sum(batch_time(lengths[start : start + CPU_SLOTS]) for start in range(0, len(lengths), CPU_SLOTS))


def programs_time(row: ProblemRow, record: Record) -> float:
    drawn = batches(candidates(row, record))
    return READING_COST * len(row.problem) + sum(batch_time([c.num_tokens or 0 for c in batch]) for batch in drawn)


def comparison(rows: Sequence[ProblemRow], words: Records, programs: Records) -> list[dict[str, str]]:
    """A line for words alone, and one for the cascade."""
    words_right_P = np.array([is_right(row, words[row.id]["answer"]) for row in rows], dtype=float)
    words_time_P = np.array([words_time(words[row.id]) for row in rows])
    plain_time = fmean(words[row.id]["samples"][0]["num_tokens"] for row in rows)
    answers = [sure_answer(candidates(row, programs[row.id])) for row in rows]
    is_decided_P = np.array([answer is not None for answer in answers])
    right_P = np.where(is_decided_P, list(map(is_right, rows, answers)), words_right_P)
    time_P = np.array([programs_time(row, programs[row.id]) for row in rows]) + ~is_decided_P * words_time_P
    return [
        {
            "method": "words alone",
            "right, %": percent(words_right_P.mean()),
            "gain": "",
            "programs decide": "",
            "of them wrongly": "",
            "time": f"{words_time_P.mean() / plain_time:.2f}",
        },
        {
            "method": "cascade",
            "right, %": percent(right_P.mean()),
            "gain": gain(right_P, words_right_P),
            "programs decide": str(is_decided_P.sum()),
            "of them wrongly": str((right_P[is_decided_P] == 0).sum()),
            "time": f"{time_P.mean() / plain_time:.2f}",
        },
    ]


def program_line(rows: Sequence[ProblemRow], words: Records, programs: Records) -> dict[str, str]:
    """Single programs, and how words do where programs decide. Only the first two programs are always drawn."""
    decided = [row for row in rows if sure_answer(candidates(row, programs[row.id])) is not None]
    num_wrong = sum(not is_right(row, words[row.id]["answer"]) for row in decided)
    single = one_program([(row, {"programs": programs[row.id]["programs"][:MIN_VOTES]}) for row in rows])
    return {**single, "words wrong where programs decide": f"{num_wrong} of {len(decided)}"}


def tables() -> list[Table]:
    """The whole cascade, and its programs, on the test sets that are fully recorded."""
    whole, single = [], []
    for name, title in SET_TITLES.items():
        rows, words, programs = problems(name), recorded("words", name), recorded("prompt", name)
        if len(words) == len(programs) == len(rows):
            head = {"questions": f"{title}, {len(rows)}"}
            whole += [head | line for line in comparison(rows, words, programs)]
            single.append(head | program_line(rows, words, programs))
    return [Table.of(whole), Table.of(single)] if whole else []
