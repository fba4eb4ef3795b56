"""Columns that could be taken for something else: rewards from the reference, and references with a stray value."""

import json

import pytest

from quorum.cli import main


def rollouts(path, reward):
    rows = [
        {
            "responses_create_params": {"input": f"What is {number} plus 20?"},
            "response": {
                "output": [
                    {
                        "type": "message",
                        "role": "assistant",
                        "content": [{"type": "output_text", "text": f"#### {answer}"}],
                    }
                ]
            },
            "expected_answer": str(number + 20),
            "reward": reward(answer == number + 20),
        }
        for number in range(4)
        for answer in (99, 99, number + 20)
    ]
    path.write_text("".join(json.dumps(row) + "\n" for row in rows))
    return str(path)


@pytest.mark.parametrize(("reward", "is_grade"), [(float, True), (lambda is_right: 0.2 + is_right / 2, False)])
def test_grades_are_not_suggested_as_scores(reward, is_grade, tmp_path, capsys):
    path = rollouts(tmp_path / "rollouts.jsonl", reward)
    assert main(["report", path]) == 0
    assert ("--score reward" in "".join(capsys.readouterr())) != is_grade
    assert main(["report", path, "--score", "reward"]) == 0
    assert ("equal the grades" in "".join(capsys.readouterr())) == is_grade


@pytest.mark.parametrize("stray", ["12 (check)", "21"])
def test_one_stray_reference_in_a_small_file_is_named(stray, tmp_path, capsys):
    lines = [f"q{n},What is {n} times 6?,The answer is {6 * n + e}.,{6 * n}" for n in (1, 3, 2) for e in (0, 1)]
    (path := tmp_path / "small.csv").write_text("\n".join(["id,question,response,answer", *lines])[:-2] + stray)
    assert main(["grade", str(path), "-o", str(tmp_path / "graded.jsonl")]) == 2
    assert 'problem "q2" has two expected answers' in capsys.readouterr().err
