"""Which calculations the formulas of a text contain, and whether they are right."""

import pytest

from quorum.answers import Grade, grade
from quorum.answers.comparing import numeric
from quorum.reranking.learned.arithmetic.calculations import marked
from quorum.reranking.learned.arithmetic.equations import equations


@pytest.mark.parametrize(
    "text",
    [
        r"\(\binom{5}{2} = \frac{5!}{2! \cdot 3!} = 10\)",
        r"\[\sqrt[3]{8} + \left|-2\right| = 4\]",
        r"$\cos 60^\circ = \frac12$",
        r"$$ 3(4 + 5) &= 27 \\ 10/3 &\approx 3.33 $$",
        r"so \(f(3) = 3^2 + 1 = 10\) apples",
        r"\(1,000 + 5 = 1,005, \quad 2 + 2 = 4\)",
        r"\(3.1 \cdot 2.9 = 9\)",
    ],
)
def test_right_calculations(text: str) -> None:
    found = equations(text)
    assert found
    assert all(equation.is_right for equation in found)


@pytest.mark.parametrize(
    "text", [r"\(\frac{8!}{24} = 1681\)", r"\[x = 3 + 4 = 8\]", r"$2 + 2 = 4 = 3 + 2$", r"\(7 / 2 = 3.2\)"]
)
def test_wrong_calculations(text: str) -> None:
    assert [equation.is_right for equation in equations(text)][-1] is False


@pytest.mark.parametrize(
    "text",
    [
        r"\(x + 2 = 5\)",
        r"\(17^2 = 15^2 + x^2\)",
        r"\(2^{10} = 24 \pmod{100}\)",
        r"\(\frac{AB}{CD} = \frac{1}{2}\)",
        r"\(x = 5\)",
        "3 + 4 = 8",
        "It costs $5 + 3 = 9 or $7.",
        r"\(1 / 0 = 4 + 1\)",
    ],
)
def test_texts_without_calculations(text: str) -> None:
    assert equations(text) == []


@pytest.mark.parametrize(
    "text",
    [
        r"\(" * 50_000,
        r"\(1=1" * 20_000,
        "$1+1=2$ " * 10_000,
        r"\(10^{10^9} = 1 + 1\)",
        r"\[" + "(" * 5_000 + r"1 = 1\]",
        "$" + "2^{" * 90 + "}" * 90 + "=1$",
        "\ud800 $1 + 1 = 2$",
    ],
    ids=len,
)
def test_hostile_texts_end(text: str) -> None:
    for start, end, _ in marked(text):
        assert 0 <= start < end <= len(text)


def test_formulas_are_marked_by_their_exact_value() -> None:
    text = "First 3 + 4 = 8.\n" + r"Then \(\frac{8!}{24} = 1680\) and \(\frac{C}{2\pi} = \frac{60}{2\pi}\)."
    assert [(text[start:end], is_right) for start, end, is_right in marked(text)] == [
        ("3 + 4 = 8", False),
        (r"\frac{8!}{24} = 1680", True),
    ]


def test_checking_calculations_leaves_the_values_of_variables_exact() -> None:
    numeric._variable.cache_clear()
    assert equations(r"\(x^2 + 2x = 4\) and \(\sin y = 1\)") == []
    assert grade(candidate="(x + 2)/7", expected="x/7 + 2/7") is Grade.EQUAL
    assert grade(candidate=r"\tan^2(y) + 1", expected=r"\sec^2(y)") is Grade.EQUAL
