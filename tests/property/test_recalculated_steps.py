"""Recalculation keeps what is true. Fractions give the expected values."""

import operator
from fractions import Fraction

import pytest
from hypothesis import given
from hypothesis import strategies as st

from quorum.arithmetic.claims import false_calculations
from quorum.arithmetic.recalculation import recalculate

pytestmark = pytest.mark.slow

SIGNS = {"+": operator.add, "-": operator.sub, "*": operator.mul, r"\times": operator.mul, "/": operator.truediv}
LAYOUTS = "{} = {}", "Total = {}\nTotal = {} pens", r"\[ {} \approx {} \]", "So we get {} = **{}**.", "{}\n= {}"
NUMBERS = st.integers(1, 999) | st.decimals("0.01", "99.99", places=2)
STEPS = st.lists(
    st.tuples(st.sampled_from(list(SIGNS)), NUMBERS, st.integers(0, 4), st.sampled_from(LAYOUTS)),
    min_size=1,
    max_size=4,
)


def solution(number, steps):
    lines = []
    for sign, operand, decimals, layout in steps:
        result = f"{float(SIGNS[sign](Fraction(number), Fraction(operand))):.{decimals}f}"
        lines.append(layout.format(f"{number} {sign} {operand}", result))
        number = result
    return "\nNext:\n".join(lines), number


@given(NUMBERS, STEPS, st.sampled_from(["", "What is 250 minus 20%?", "What is 17 * 23?"]))
def test_a_solution_whose_calculations_are_true_never_changes(number, steps, problem):
    text, answer = solution(number, steps)
    assert false_calculations(text, problem) == []
    assert recalculate(text, answer, problem) == (text, ())


@given(st.integers(370, 410), STEPS)
def test_a_correction_makes_no_true_calculation_false(product, steps):
    text, answer = solution(product, steps)
    corrected, corrections = recalculate(f"17 * 23 = {product}.\n{text}", answer)
    assert not corrections or false_calculations(corrected) == []
