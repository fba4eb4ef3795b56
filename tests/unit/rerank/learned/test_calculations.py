"""Which calculations a text contains, and whether they are right."""

import pytest

from quorum.reranking.learned.arithmetic.calculations import calculations, corrected, marked


@pytest.mark.parametrize(
    "text",
    [
        "16 + 23 = 39 minutes",
        "She pays 3 * $1,200.50 = $3,601.50 in all.",
        r"\[12 \text{ cars} \times \$40 = \$480\]",
        "2 * 8 = 16 = 4 * 4",
        r"\frac{200}{2} = 100",
        r"2\frac{1}{2} + 1 = 3.5",
        r"so \(6 \times 60 = 360\) dollars",
        "20% of 50 = 10",
        "10 / 3 = 3.33",
        "10 / 3 ≈ 3.3",
        r"5√2 + 1 ≈ 8.07",
        r"-\frac{1}{3}(-\frac{64}{3}) + 10 = \frac{64}{9} + 10",
        "- 7 + 7 = 14 (a list item)",
        "2^10 = 1024",
        "3(4 + 5) = 27",
        "23.997 / 1.333 = 3 * 6.001",
    ],
)
def test_right_calculations(text: str) -> None:
    found = calculations(text)
    assert found
    assert all(step.is_right for step in found), found


@pytest.mark.parametrize(
    "text",
    [
        "16 + 23 = 40",
        "3 * $1,200 = $360",
        r"\frac{200}{4} = 100",
        "10 / 3 = 3.5",
        "2 + 2 = 5 = 3 + 2",
        "50% of 50 = 10",
    ],
)
def test_wrong_calculations(text: str) -> None:
    assert not all(step.is_right for step in calculations(text))


@pytest.mark.parametrize(
    "text",
    ["2x + 4 = 10", "x = 5", "0x7701 = 30465", "On 12/24 there were 3.", "f(3) = 2", "a = b = c", "3 = ", "1/0 = 4"],
)
def test_texts_without_calculations(text: str) -> None:
    assert calculations(text) == []


@pytest.mark.parametrize(
    "text",
    [
        "10^10^9 = 1",
        "9" * 100_000 + " + 1 = 2",
        "(" * 50_000 + "1 + 1 = 2",
        "1 + " * 50_000 + "1 = 2",
        "= " * 50_000,
        "3 + 4 = 7 " * 20_000,
        r"\frac{" * 5_000 + "1 = 2",
        "\ud800 1 + 1 = 2",
    ],
    ids=len,
)
def test_hostile_texts_end(text: str) -> None:
    for start, end, _ in marked(text):
        assert 0 <= start < end <= len(text)


def test_positions_are_those_in_the_text() -> None:
    text = "First:\n1 + 1 = 3 apples\nThen 2 * 3 = 6."
    assert [(text[start:end], is_right) for start, end, is_right in marked(text)] == [
        ("1 + 1 = 3 apples", False),
        ("2 * 3 = 6", True),
    ]


def test_a_wrong_result_is_corrected_where_later_steps_use_it() -> None:
    steps = calculations("12 * 4 = 46\n46 + 2 = 48")
    assert corrected(steps, 48.0) == 50.0
    assert corrected(calculations("12 * 4 = 48\n48 + 2 = 50"), 50.0) == 50.0
