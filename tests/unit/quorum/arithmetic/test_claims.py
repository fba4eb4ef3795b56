"""Calculations that only look false, in the ways in which real right solutions write them."""

import pytest

from quorum.arithmetic.calculations import marked
from quorum.arithmetic.claims import false_calculations


@pytest.mark.parametrize(
    "text",
    [
        r"$20\pi = \pi (2)^2 h$",
        r"\[2^3 m = 2^7\]",
        "So 5 * 40 = 8 * x.",
        "So 30 + 12 - Number in both = 35.",
        r"$43 \div 8 = 5$ remainder 3",
        r"$60^\circ = \frac{\pi}{3}$",
        r"$40\% \times 50 = 20$",
        r"\[3 \text{ meters} = 3 \times 100 \text{ centimeters}\]",
        r"\[2 \cdot 4 = 9\] which is not true.",
        "We have 2 1/2 = 5/2.",
        r"It is $\$12,\!000 \times 0.5 = \$6,\!000$.",
        "Total = Tables with 2 chairs each * 2 = 9 * 2 = 18",
        "It takes 18 / 0.67 ≈ 26.85 weeks.",
    ],
)
def test_what_only_looks_false(text):
    assert not all(is_right for *_, is_right in marked(text))
    assert false_calculations(text) == []


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("\\[\n4837 \\times 2916 = 14104792\n\\]", r"4837 \times 2916 = 14104792"),
        ("Shirts: 157 x $192 = $28,884", "157 x $192 = $28,884"),
        ("He walks 5 m + 7 m = 13 m.", "5 m + 7 m = 13 m"),
    ],
)
def test_what_is_false(text, expected):
    assert false_calculations(text) == [expected]
