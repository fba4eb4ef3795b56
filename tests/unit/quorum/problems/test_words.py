"""The set `words`, from the real problems."""

from collections import Counter
from functools import cache
from itertools import combinations

import pytest

from quorum.errors import InputError
from quorum.problems import read_problems
from quorum.problems.programs import template_of
from quorum.problems.words import words
from quorum.programs import execute
from tests.public_sets import PROBLEMS

FILES = {"asdiv": "asdiv.jsonl.gz", "svamp": "svamp.jsonl.gz", "gsm8k": "gsm8k_train.jsonl"}
SPLITS = ("train", "validation", "test")

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(not (PROBLEMS / FILES["asdiv"]).exists(), reason="needs QUORUM_TEST_DATA"),
]


@cache
def rows(split):
    return words(split, lambda name, _: list(read_problems([PROBLEMS / FILES[name]])))


def test_the_splits_share_no_problem_even_with_other_numbers():
    sources = [Counter(row.id.partition("-")[0] for row in rows(split)) for split in SPLITS]
    assert sources == [{"asdiv": 1012, "gsm8k": 521}, {"asdiv": 200}, {"asdiv": 300, "chal": 1000}]
    for one, other in combinations(SPLITS, 2):
        assert not {template_of(row.problem) for row in rows(one)} & {template_of(row.problem) for row in rows(other)}


def test_each_program_gives_the_answer_with_one_operation_per_line():
    for row in rows("train"):
        assert execute(row.program).answer == pytest.approx(float(row.expected_answer), rel=1e-4), row
    assert next(row.program for row in rows("train") if "86 pretzels" in row.problem) == "t0=86-49\nanswer=t0+27"


def test_an_unknown_split_is_refused():
    with pytest.raises(InputError, match="validation"):
        rows("valid")
