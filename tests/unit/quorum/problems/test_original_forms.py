"""MATH and APPS as their authors wrote them."""

import json

import pytest

from quorum.problems import read_problems
from quorum.problems.read import ProblemOptions
from quorum.problems.sets import MATH


@pytest.mark.parametrize(
    ("problem", "solution", "expected"),
    [
        ("Find all y.", r"First, $y=\boxed{6}$. The other case leads to $y=\boxed{-4}$.", "6, -4"),
        ("Find all y.", r"First, $y=\boxed{6}$. With the other case, we get $\boxed{6, -4}$.", "6, -4"),
        ("Give a root. Enter only one.", r"Take $\boxed{7}$ or $\boxed{-7}$.", "7"),
        ("Solve it.", r"We get $\boxed{7}$ or $\boxed{-7}$.", "7, -7"),
        ("Find all y. What is their sum?", r"One is $\boxed{6}$. With the other, the total is $\boxed{2}$.", "2"),
        ("Simplify.", r"It is $\boxed{x+1}$ or $\boxed{1+x}$.", "x+1"),
        ("What is the side?", r"The area is $\boxed{144}$. Taking the root gives $\boxed{12}$.", "12"),
    ],
)
def test_several_boxes_in_a_reference(problem, solution, expected):
    assert MATH.fields({"problem": problem, "solution": solution})["expected_answer"] == expected


def test_the_folders_of_apps(tmp_path):
    for split in ("train", "test"):
        (folder := tmp_path / split / "0000").mkdir(parents=True)
        (folder / "question.txt").write_text("Double it.")
        (folder / "input_output.json").write_text(json.dumps({"inputs": ["4"], "outputs": ["8"]}))
    assert [row.id for row in read_problems([tmp_path])] == ["apps-train-0", "apps-test-0"]
    assert [row.tests for row in read_problems([tmp_path / "test"])] == [[{"input": "4", "output": "8"}]]
    assert [row.id for row in read_problems([tmp_path], options=ProblemOptions(split="train"))] == ["apps-train-0"]
