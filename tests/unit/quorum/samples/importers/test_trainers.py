"""The logs of verl and TRL."""

from typing import Any

import pytest

import quorum
from quorum.samples import read_records


def verl(**more: Any) -> dict[str, Any]:
    return {
        "input": "user\nWhat is 2 + 3?\nassistant\n",
        "output": "#### 5",
        "gts": "5",
        "score": 1.0,
        "step": 1,
    } | more


def trl(**more: Any) -> dict[str, Any]:
    return {"step": 1, "prompt": "What is 2 + 3?", "completion": "#### 5", **more, "advantage": 0.0}


@pytest.mark.parametrize(
    ("prompt", "reply", "accuracy"),
    [
        ("What is 2 + 3?\n<think>\n", "So the sum is 5.", 0),
        ("What is 2 + 3?\n<think>\n", "So it is \\boxed{5}. Wait", 0),
        ("What is 2 + 3?\n<think>\n", "Add them.</think>So the sum is 5.", 1),
        ("Reason in <think> tags. What is 2 + 3?\n", "So the sum is 5.", 1),
        ("What is 2 + 3?\n<think>\n\n</think>\n", "So the sum is 5.", 1),
    ],
)
def test_reasoning_that_the_prompt_opened_has_to_end(prompt: str, reply: str, accuracy: int) -> None:
    for record in (
        verl(input=f"user\n{prompt}", output=reply),
        verl(input="user\n" + prompt.replace("?\n", "?\nassistant\n"), output=reply),
        trl(prompt=prompt, completion=reply, answer="5", accuracy_reward=1.0),
    ):
        assert quorum.report([record]).training.steps[0].pass_at_1.value == accuracy


def test_the_reward_of_verl_includes_its_length_penalty() -> None:
    rows = read_records([verl(reward=0.25), verl()])
    assert [row.number("reward") for row in rows] == [0.25, 1.0]


@pytest.mark.parametrize(
    ("uids", "samples"),
    [
        (["a", "a", "b", "b"], [0, 1, 0, 1]),
        (["a_0_0", "a_1_0", "b_0_0", "b_1_0"], [0, 1, 0, 1]),  # one prompt has several keys
        (["a", "a", "a", "a"], [0, 1, 2, 3]),
    ],
)
def test_a_uid_tells_problems_with_one_text_apart(uids: list[str], samples: list[int]) -> None:
    rows = list(read_records([verl(uid=uid) for uid in uids]))
    assert [row.sample for row in rows] == samples
    assert rows[0].id == next(read_records([verl()])).id


@pytest.mark.parametrize(
    ("column", "reward"),
    [("completion_length", 1), ("num_tokens", 1), ("entropy", 1), ("length_penalty", 3), ("check_numbers", 3)],
)
def test_trl_logs_measures_next_to_rewards(column: str, reward: float) -> None:
    (row,) = read_records([trl(accuracy_reward=1.0, **{column: 2.0})])
    assert row.number("reward") == reward
