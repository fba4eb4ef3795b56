"""MathQA's options, as the real set writes them."""

import pytest

from quorum.problems import ProblemRow
from quorum.problems.programs import MATHQA, mathqa_python


@pytest.mark.parametrize("form", ["a ) 90 , b ) {} , c ) 91", "['a ) 90', 'b ) {}', 'c ) 91']", "['a ) 90', 'b ) {}']"])
@pytest.mark.parametrize(
    ("option", "answer"),
    [
        ("- 15", "-15"),
        ("3 : 7", "3:7"),
        ("1 : 2.5 : 4", "1:2.5:4"),
        ("4 1 / 2 days", "9/2"),
        ("– 1 1 / 3", "-4/3"),
        ("rs . 1,200 / -", "1200"),
        ("none", None),
    ],
)
def test_signs_ratios_and_fractions_are_kept(form, option, answer):
    assert MATHQA.fields({"Problem": "?", "options": form.format(option), "correct": "b"})["expected_answer"] == answer


def test_a_huge_result_is_no_rounded_answer():
    row = ProblemRow(
        id="a", problem="13 ^ 400 ends in?", expected_answer="1", split="test", linear_formula="power(n0,n1)"
    )
    assert [(one.expected_answer, one.program) for one in mathqa_python([row])] == [("1", None)]
