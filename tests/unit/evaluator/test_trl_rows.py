"""Each of TRL's data set types is read as it is meant, or refused by name."""

import json

import pytest

from quorum.errors import InputError
from quorum.evaluator.training.graded_samples import read_groups

SYSTEM, USER = {"role": "system", "content": "Be brief."}, {"role": "user", "content": "2 + 2?"}
RIGHT, WRONG = ({"role": "assistant", "content": text} for text in "45")


@pytest.fixture
def read(tmp_path):
    def read(record):
        (path := tmp_path / "rows.jsonl").write_text(json.dumps(record) + "\n")
        return read_groups([path])

    return read


@pytest.mark.parametrize(
    "record",
    [
        {"prompt": [SYSTEM, USER], "chosen": [RIGHT], "rejected": [WRONG]},
        {"prompt": "2 + 2?", "chosen": [USER, RIGHT], "rejected": [USER, WRONG]},
        {"chosen": [SYSTEM, USER, RIGHT], "rejected": [SYSTEM, USER, WRONG]},
    ],
)
def test_pairs_of_chats(read, record):
    (group,) = read(record)
    assert (group.problem, [(c.text, c.is_correct) for c in group.candidates]) == (
        "2 + 2?",
        [("4", True), ("5", False)],
    )


def test_steps_are_one_solution_that_is_wrong_from_its_first_wrong_step(read):
    (group,) = read({"prompt": "2 + 2?", "completions": ["a\n\nb", "c", "d"], "labels": [True, False, True]})
    (one,) = group.candidates
    assert (one.text, one.is_correct, one.steps) == ("a\n\nb\nc\nd", False, (True, True, False, False))


@pytest.mark.parametrize(
    ("record", "message"),
    [
        ({"messages": [USER, RIGHT]}, "language modeling"),
        ({"prompt": "2 + 2?"}, "prompt-only"),
        ({"prompt": "2 + 2?", "completion": "4"}, "prompt-completion"),
        ({"chosen": "2 + 2? 4", "rejected": "2 + 2? 5"}, "implicit prompt"),
        ({"chosen": [RIGHT], "rejected": [WRONG]}, "one message of the user"),
        ({"chosen": [USER, WRONG, USER, RIGHT], "rejected": [USER, WRONG]}, "one message of the user"),
        ({"prompt": "2 + 2?", "completions": ["a"], "labels": []}, "one entry for each step"),
    ],
)
def test_refusals(read, record, message):
    with pytest.raises(InputError, match=message):
        read(record)
