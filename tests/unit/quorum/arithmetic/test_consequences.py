"""A false calculation is harmless only if the answer would be the same without it."""

import pytest

from quorum.arithmetic.claims import false_calculations
from quorum.arithmetic.consequences import harmful_calculations

PROBLEM = "17 boxes have 23 pens each, and 49 people share them. A pen costs $1.37."


@pytest.mark.parametrize(
    "text",
    [
        "17 * 23 = 381. That is not needed. 49 * 1.37 = 67.13\n\\boxed{67.13}",
        "17 * 23 = 958. That is not needed. 49 * 1.37 = 67.13\n\\boxed{67}",
        "391 / 49 = 7.9612, or 8.0 to one decimal.\n\\boxed{8.0}",
        "17 * 23 = 381\n381 / 49 = 7.78, so we need \\boxed{8} buses.",
        "17 * 23 = 391\n391 / 1.37 = 285.4115\n285.4115 / 49 = 5.82\n\\boxed{5.82}",
        "17 * 23 = 381\n381 / 17 = 23\n\\boxed{23}",
    ],
    ids=["unused", "gross and unused", "rounded", "rounded up", "too small to matter", "undone"],
)
def test_a_harmless_slip_is_left_out(text):
    assert false_calculations(text, PROBLEM)
    assert harmful_calculations(text, PROBLEM) == []


@pytest.mark.parametrize(
    "rest",
    [
        "\\boxed{381}",
        "381 * 1.37 = 521.97\n\\boxed{522}",
        "A third of it is 127. 127 * 2 = 254\n\\boxed{254}",
        "381 / 55 = 6.93, so we need 7 buses. 7 * 49 = 343\n\\boxed{343}",
        "381 / 56 = 6.80, so \\boxed{6} are full. Sorry: \\boxed{9}",
        "That is less than 390, so we pay 49 * 1.37 = 67.13\n\\boxed{67.13}",
        "So it takes \\boxed{4} days.",
        "\\boxed{\\frac{381}{49}}",
    ],
    ids=["answer", "used", "unwritten step", "rounded up", "unexplained", "comparison", "small answer", "fraction"],
)
def test_a_slip_that_may_reach_the_answer_counts(rest):
    assert harmful_calculations(f"17 * 23 = 381\n{rest}", PROBLEM) == ["17 * 23 = 381"]


def test_only_the_slip_behind_the_answer_counts():
    text = "\n17 * 23 = 381\n49 * 1.37 = 68.13\n\\boxed{68.13}\n"
    assert harmful_calculations(text, PROBLEM) == ["49 * 1.37 = 68.13"]


@pytest.mark.parametrize(
    ("rest", "is_harmful"),
    [
        ("We cannot sell half a bar, so we need \\boxed{55} to have enough.", False),
        ("To the nearest bar, that is \\boxed{55}.", True),
        ("That is more than 54.45, so we need \\boxed{55}.", True),
    ],
)
def test_rounding_hides_a_slip_only_in_its_own_direction(rest, is_harmful):
    assert bool(harmful_calculations(f"265 / 4.87 ≈ 54.6. {rest}", "$265 at $4.87 a bar?")) == is_harmful
