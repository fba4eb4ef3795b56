"""Problems that the verifier was not made with, in a fixed order.

The everyday questions were used to develop recalculation. For their held-out result, run the study at commit 04974357
with the current `data/`. GSM-Hard has the same figures at commit c984f3c0, before its samples led to any change.
"""

import json
from collections.abc import Callable, Iterator
from itertools import islice
from pathlib import Path
from random import Random

from lab.studies.local_verifier.problems import shuffled, with_larger_numbers
from lab.studies.local_verifier.training_set import held_out, training_rows
from lab.studies.recalculation import everyday
from quorum.problems import ProblemRow
from quorum.problems.held_out import problem_hash

NUM_PROBLEMS = 50
DEVELOPMENT = "everyday-development"
GSM_HARD = Path("gsmhardv2.jsonl")  # from github.com/reasoning-machines/pal at f81ca2a, under Apache 2.0


def _unused_gsm8k() -> Iterator[ProblemRow]:
    used = held_out() | {problem_hash(row.problem) for row in training_rows()}
    return (row for row in shuffled("gsm8k", "test") if problem_hash(row.problem) not in used)


def _larger_gsm8k() -> Iterator[ProblemRow]:
    """Few problems of the test split can be enlarged, so unused ones of the training split follow."""
    yield from filter(None, map(with_larger_numbers, _unused_gsm8k()))
    yield from islice(filter(None, map(with_larger_numbers, shuffled("gsm8k", "train"))), NUM_PROBLEMS, None)


def _gsm_hard() -> Iterator[ProblemRow]:
    """With the references as published, although some are wrong."""
    records = list(enumerate(map(json.loads, GSM_HARD.read_bytes().splitlines())))
    for number, record in Random(0).sample(records, NUM_PROBLEMS):
        answer = str(record["target"]).removesuffix(".0")
        yield ProblemRow(id=f"gsm-hard-{number}", problem=record["input"], expected_answer=answer)


SETS: dict[str, Callable[[], Iterator[ProblemRow]]] = {
    DEVELOPMENT: lambda: islice(everyday.questions(everyday.DEVELOPMENT, DEVELOPMENT), 25),
    "everyday": lambda: everyday.questions(everyday.TEST, "everyday"),
    "gsm8k-larger": _larger_gsm8k,
    "gsm-hard": _gsm_hard,
    "gsm8k": _unused_gsm8k,
}
MATH = "math"  # as `lab.studies.local_verifier` has recorded it
TEST_SETS = (*(name for name in SETS if name != DEVELOPMENT), MATH)


def problems(name: str) -> list[ProblemRow]:
    return list(islice(SETS[name](), NUM_PROBLEMS))
