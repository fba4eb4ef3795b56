"""A rounding or a base that the question names is no slip."""

import pytest

from quorum.arithmetic.recalculation import recalculate


def is_changed(problem: str, calculation: str) -> bool:
    answer = calculation.split()[-1]
    return bool(recalculate(f"{calculation}\n\\boxed{{{answer}}}", answer, problem)[1])


@pytest.mark.parametrize(
    ("problem", "calculation"),
    [
        ("What is 3 times $4.36, to the nearest nickel?", "3 * 4.36 = 13.10"),
        ("What is 3 times $4.38, to the nearest 5 cents?", "3 * 4.38 = 13.15"),
        ("What is 17 times 23, to the nearest dozen?", "17 * 23 = 396"),
        ("Round 17 times 23 up to a multiple of 5.", "17 * 23 = 395"),
        ("Add the hex numbers 28 and 19.", "28 + 19 = 41"),
        ("Add 28 and 19 in base sixteen.", "28 + 19 = 41"),
    ],
)
def test_the_question_explains_the_result(problem: str, calculation: str) -> None:
    assert not is_changed(problem, calculation)


@pytest.mark.parametrize(
    "problem",
    [
        "What is 3 times $4.36?",
        "What is 3 times $4.36, to the nearest cent?",
        "What is 3 times 4.36, to the nearest hundredth?",
        "What is 3 times 4.36? Round to 2 decimal places.",
        "A nickel bar costs $4.36. What do 3 cost?",
        "The nearest shop sells pens for $4.36. What do 3 cost?",
        "A hex bolt costs $4.36. What do 3 cost?",
        "A hexagon costs $4.36. What do 3 cost?",
        "The base price is $4.36. What do 3 cost?",
        "She spends $4.36 in each quarter. What does she spend in 3?",
    ],
)
def test_a_slip_is_still_corrected(problem: str) -> None:
    assert is_changed(problem, "3 * 4.36 = 13.10")


def test_a_step_excuses_only_the_value_that_it_gives() -> None:
    assert is_changed("What is 3 times $4.36, to the nearest nickel?", "3 * 4.36 = 13.18")
