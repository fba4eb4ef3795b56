"""What a report says about a training run, each finding next to a run that only looks alike."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
import pytest

import quorum

Row = dict[str, Any]


def sample(step: int, problem: int, *, is_right: bool, is_marked: bool = True, **more: Any) -> Row:
    answer = problem + 100 + 500 * (not is_right)
    reply = f"So it is \\boxed{{{answer}}}." if is_marked else f"We add them and get {answer}."
    return {"question": f"What is {problem} + 100?", "response": reply, "gold": problem + 100, "ckpt": step} | more


def trl_run(rewards: Callable[[bool], Row]) -> list[Row]:
    """Each problem has a right and a wrong sample."""
    rows = [(sample(s, p, is_right=right), right) for s in (1, 2) for p in range(4) for right in (True, False)]
    return [
        {"step": row["ckpt"], "prompt": row["question"], "completion": row["response"], "answer": str(row["gold"])}
        | rewards(is_right)
        | {"advantage": 1.0 if is_right else -1.0}
        for row, is_right in rows
    ]


def test_a_reward_for_the_format_does_not_reward_a_wrong_answer() -> None:
    rows = trl_run(lambda right: {"format_reward": 1.0, "answer_tag_reward": 1.0, "accuracy_reward": float(right)})
    text = str(quorum.report(rows))
    assert "Grade and `accuracy_reward` agree on all 16 samples." in text
    assert "The reward is the sum of `format_reward`, `answer_tag_reward`, `accuracy_reward`." in text
    assert "another reward" not in text


def test_a_reward_for_correctness_that_accepts_wrong_answers_is_found() -> None:
    training = quorum.report(trl_run(lambda _: {"format_reward": 1.0, "accuracy_reward": 1.0})).training
    assert [step.num_wrong_rewarded for step in training.steps] == [4, 4]


def test_a_sum_without_a_telling_name_is_not_compared() -> None:
    rows = trl_run(lambda right: {"reward_a": 2.0, "reward_b": float(right)})
    report = quorum.report(rows)
    assert report.training.num_checked == 0
    assert "name it with `--field reward=COLUMN`" in str(report)
    assert "agree on all 16 samples" in str(quorum.report(rows, fields={"reward": "reward_b"}))


def test_says_if_the_advantages_contradict_the_sum() -> None:
    rows = trl_run(lambda right: {"accuracy_reward": float(right), "verbosity": 5.0 * (not right)})
    assert "**The trainer used another reward**: in 8 problems" in str(quorum.report(rows))


def test_a_reward_that_equals_the_sum_only_at_times_is_no_sum() -> None:
    rows = [
        sample(1, p, is_right=p > 0, reward=float(p > 0), format_reward=float(p > 0), answer_reward=float(p > 0))
        | {"advantage": 0.0}
        for p in range(4)
    ]
    assert quorum.report(rows).training.summed_fields == ()


def test_the_limit_counts_in_every_step() -> None:
    rows = [sample(step, p, is_right=True) for step in (1, 2, 3) for p in range(10) for _ in range(2)]
    report = quorum.report(rows, limit=4)
    assert [step.num_problems for step in report.training.steps] == [4, 4, 4]
    assert "Used 24 of 60 samples" in str(report)
    assert "36 samples beyond --limit" in str(report)


@pytest.mark.slow
@pytest.mark.parametrize("unmarked_are_right", [False, True])
def test_says_if_finishing_explains_the_gain(unmarked_are_right: bool) -> None:
    """Of 60 replies, 48 and then 6 are unmarked. In the look-alike, they are as often right as the others."""
    rows = []
    for step, num_unmarked, period in ((0, 48, 3), (400, 6, 1)):
        for p in range(60):
            is_marked = p >= num_unmarked
            is_right = p % period == 0 if unmarked_are_right else is_marked and p % 6 > 0
            rows.append(sample(step, p, is_right=is_right, is_marked=is_marked))
    report = quorum.report(rows)
    assert [step.unmarked for step in report.training.steps] == pytest.approx([0.8, 0.1])
    assert "Accuracy rose" in str(report)
    assert ("Finishing explains most of the gain" in str(report)) != unmarked_are_right
    assert ("83.3% were right at first, and 83.3% at the end" in str(report)) != unmarked_are_right


@pytest.mark.slow
@pytest.mark.parametrize(
    ("num_right", "heading"),
    [
        ((20, 40, 16), "Accuracy peaked at step 1, then fell by 60.0 points"),
        ((4, 40, 28), "Accuracy rose by 60.0 points in all, but fell by 30.0 points after step 1"),
        ((20, 22, 20), "Accuracy did not change significantly"),
    ],
)
def test_names_the_best_step(num_right: tuple[int, ...], heading: str) -> None:
    text = str(quorum.report([sample(s, p, is_right=p < n) for s, n in enumerate(num_right) for p in range(40)]))
    assert f"# {heading}\n" in text
    assert "Pass@1 is highest at step 1:" in text


@pytest.mark.slow
def test_the_trend_uses_the_steps_in_the_middle() -> None:
    """One problem per step. The first and the last 25 hardly differ, but the second half is better than the first."""
    grades = [step % 2 == 0 if step < 25 or step >= 175 else step >= 100 for step in range(200)]
    report = quorum.report([sample(step, step, is_right=grade) for step, grade in enumerate(grades)])
    assert report.training.change.pass_at_1.p_value > 0.5
    slope, _ = np.polyfit(np.arange(200) / 199, grades, 1)
    assert report.training.trend.pass_at_1.difference == pytest.approx(slope)
    assert report.training.trend.pass_at_1.p_value < 0.001


@pytest.mark.slow
def test_a_problem_that_recurs_is_no_new_evidence_for_a_trend() -> None:
    rows = [sample(step, p, is_right=p > 0 or step >= 20) for step in range(40) for p in range(3)]
    assert quorum.report(rows).training.trend.pass_at_1.p_value == 1


@pytest.mark.slow
def test_the_last_window_stands_in_for_a_small_last_step(tmp_path: Path) -> None:
    """Ids start again at every step, and step 59 repeats the problem of step 58."""
    problems = [*range(59), 58]
    rows = [sample(s, p, is_right=s < 59, id=0) for s, p in enumerate(problems) for _ in range(2)]
    report = quorum.report(rows)
    assert "# Steps 30 to 59: 29 problems, 2 samples each" in str(report)
    assert "Used all 120" in str(report)
    report.save(tmp_path)
    lines = list(map(json.loads, (tmp_path / "per_problem.jsonl").read_text().splitlines()))
    assert sorted(line["num_correct"] for line in lines) == [0] + [2] * 28


@pytest.mark.parametrize(("format_of_rewarded", "is_named"), [(1, True), (0, False)])
def test_names_the_format_that_right_answers_lack(format_of_rewarded: int, is_named: bool) -> None:
    rows = [sample(1, p, is_right=True, reward=p % 2, format_reward=p % 2 * format_of_rewarded) for p in range(8)]
    assert ("Of the right ones, 4 got 0 in `format_reward`." in str(quorum.report(rows))) == is_named


@pytest.mark.slow
def test_a_broken_reference_is_no_broken_reward() -> None:
    rows = [sample(step, p, is_right=True, reward=1) for step in (1, 2) for p in range(3)]
    rows[0] |= {"response": "\\boxed{\\frac{1}{4}}", "gold": "\\frac{1"}
    rows[1] |= {"response": "\\boxed{\\frac{1}{4}}", "gold": "\\frac{1}{5}"}
    report = quorum.report(rows)
    assert [step.num_wrong_rewarded for step in report.training.steps] == [1, 0]
    assert "ends inside a formula** for 1 of 6 samples, such as `\\frac{1`" in str(report)
