"""Whole solutions get the same, right grade in Python, as rewards and in files. The cases are model-labelled."""

import json
from pathlib import Path

import pytest

import quorum
from quorum import rewards
from quorum.answers import read_samples
from quorum.answers.comparing.asked_forms import FORMS, mentioned_forms
from quorum.reranking.grading.grade import grade_rows
from quorum.samples import Row

CASES = [json.loads(line) for line in (Path(__file__).parents[3] / "golden/grades.jsonl").read_bytes().splitlines()]


@pytest.mark.parametrize("case", CASES, ids=lambda case: case["solution"][-40:])
def test_grade(case):
    problem, solution, expected, is_correct = case.values()
    assert quorum.grade(solution, expected=expected, problem=problem) == is_correct
    assert rewards.correct([solution], answer=[expected], prompts=[problem]) == [is_correct]
    row = Row(id="p", sample=0, problem=problem, expected_answer=expected, generation=solution)
    assert grade_rows([row], workers=1).problems[0].is_right == (is_correct,)


@pytest.mark.parametrize("name", FORMS)
def test_a_form_counts_only_where_it_is_asked(name):
    problem, accepted, refused = FORMS[name].example
    assert FORMS[name] in mentioned_forms(problem)
    assert quorum.grade(rf"\boxed{{({accepted})}}", expected=accepted, problem=problem)
    assert not quorum.grade(rf"\boxed{{{refused}}}", expected=accepted, problem=problem)
    assert quorum.grade(rf"\boxed{{{refused}}}", expected=accepted, problem="Find the area.")


def test_a_text_that_ends_in_a_closing_tag_was_not_cut_off():
    texts = ["Hm.</think><answer>9</answer>"] * 2 + ["We add the years, so he is 10 years old. </answer>"]
    assert [reading.answer for reading in read_samples(texts)] == ["9", "9", "10"]
