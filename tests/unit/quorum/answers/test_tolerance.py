"""A tolerance changes grades, and never clusters."""

import asyncio
import re

import pytest

import quorum
from quorum import rewards
from quorum.answers import Policy, cluster, is_correct
from quorum.errors import InputError


@pytest.mark.parametrize(
    ("expected", "tolerance", "near", "far"),
    [
        ("100", "2%", "98", "102.01"),
        ("-100", "2%", "-102", "100"),
        ("0.3", 0.1, "0.4", "0.41"),
        ("0", "5%", "0.0", "0.001"),
        (r"-\sqrt2", "0.01", "x = -1.41", "-1.4"),
        ("6.02e23", "1%", r"6 \times 10^{23}", r"6 \times 10^{22}"),
        ("12.5", "1%", r"12.6\%", "0.125"),
        ("(1, 20)", "1%", "(1.01, 19.9)", "(20, 1)"),
        ("10, 2", "1%", "2.01, 9.9", "10"),
        ("[1, 2]", "1%", "[1.01, 2]", "[1, 2)"),
        ("1+2i", "1%", "1.01+2i", "1-2i"),
        ("5/1/2021", "5%", "05-01-2021", "5/1/2022"),
        (r"100 \pmod{200}", "5%", r"300 \pmod{200}", r"101 \pmod{200}"),
        ("100x", "5%", "x*100", "101x"),
    ],
)
def test_what_is_near_enough(expected, tolerance, near, far):
    grades = [quorum.grade(rf"\boxed{{{answer}}}", expected=expected, tolerance=tolerance) for answer in (near, far)]
    assert grades == [True, False]


def test_other_conventions_still_hold():
    policy = Policy(tolerance="2%", units="keep", percent="fraction")
    pairs = [("101 cm", "100 cm"), ("101 kg", "100 cm"), ("50.5%", "0.5")]
    assert [is_correct(a, problem="", expected=b, policy=policy) for a, b in pairs] == [True, False, True]
    assert cluster(["100", "101"], policy=policy) == [0, 1]


def test_it_is_recorded_in_one_spelling_and_only_if_given():
    assert {Policy(tolerance=given).as_dict()["tolerance"] for given in (0.01, ".010", "1e-2")} == {"0.01"}
    assert "tolerance" not in Policy().as_dict()


def test_every_reward_takes_it():
    assert rewards.correct(["101", "103"], answer=["100"] * 2, tolerance="2%") == [1, 0]
    assert rewards.correct(["101"] * 3, answer=["100"] * 3, tolerance=[1, None, "strict"]) == [1, 0, 0]
    assert rewards.compute_score("", "101", "100", tolerance="2%") == 1
    assert asyncio.run(rewards.correct_answer("101", "100", tolerance="2%")) == 1


@pytest.mark.parametrize("tolerance", ["", "%", "-1", "1,5%", "nan", float("inf"), True, "1e999"])
def test_an_invalid_one_is_an_error_and_no_reward_of_zero(tolerance):
    with pytest.raises(InputError, match="invalid tolerance"):
        rewards.correct(["1"], answer=["1"], tolerance=tolerance)


@pytest.mark.slow
def test_a_report_suggests_it_and_keeps_votes_exact():
    rows = [
        {"id": str(i), "problem": f"Weigh box {i}.", "expected_answer": "100", "generation": f"The answer is {answer}."}
        for i in range(4)
        for answer in (99.5, 100.2, 100.4, 7, 7)
    ]
    assert "would add 60.0 points" in str(quorum.report(rows))
    report = quorum.report(rows, tolerance="1%")
    assert "Answers within 1%" in str(report)
    assert re.search(r"Pass@1 +\| +60.0%", str(report))
    assert re.search(r"Maj1@5 +\| +0.0%", str(report))


def test_it_does_not_reward_a_copy():
    grades = [
        quorum.grade(answer, expected="1.61", problem="Compute 673/418.", tolerance="1%")
        for answer in ("673/418", "1.6")
    ]
    assert grades == [False, True]
