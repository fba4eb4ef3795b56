"""An order that the problem asks for counts, and so do two stated units."""

from itertools import permutations

import pytest

import quorum
from quorum.answers import as_asked, cluster
from quorum.answers.comparing.equivalence import LiveClusters


def is_right(answer: str, expected: str, problem: str = "") -> bool:
    return quorum.grade(rf"\boxed{{{answer}}}", expected=expected, problem=problem)


@pytest.mark.parametrize(
    "problem",
    [
        "Sort 7, 2, 5 in ascending order.",
        "Sort these numbers: 7, 2, 5",
        "Order the numbers 7, 2 and 5 from least to greatest.",
        "Arrange 7, 2, 5 by size.",
        "Put the numbers in order: 7, 2, 5.",
        "Write 7, 2 and 5 from smallest to largest.",
        "Find all primes that divide 70. List your answers in increasing order, separated by commas.",
        "Find all primes that divide 70, in increasing order.",
        "List all primes that divide 70 in increasing order.",
        "Find all solutions. If there are several, order them from least to greatest.",
        "What are the three integers in increasing order?",
        "Find the minimum, the median and the maximum, respectively.",
        "Give $a$, $b$ and $c$, in that order.",
        "Write out the first three terms of the sequence.",
        "Name the prime factors of 70, smallest first.",
        "Which primes divide 70? Your answer should be in ascending order.",
        "把7、2、5从小到大排列。",
    ],
)
def test_an_order_that_is_asked_for_counts(problem: str) -> None:
    for answer in ("2, 5, 7", "2,5,7", "(2, 5, 7)", "[2, 5, 7]", r"\{2, 5, 7\}", r"2, 5, \text{ and } 7.0"):
        assert is_right(answer, "2, 5, 7", problem), answer
    for answer in ("7, 2, 5", "7, 5, 2", r"\{7, 2, 5\}"):
        assert not is_right(answer, "2, 5, 7", problem), answer


@pytest.mark.parametrize(
    "problem",
    [
        "In order to win, Tom needs a prime factor of 70. Which numbers win?",
        "Find the values that x must take in order for the product to vanish.",
        "Find the roots, in any order.",
        "List the roots. The order does not matter.",
        "Find the elements of order 4.",
        "Use the order of operations to find the roots.",
        "Ann places an order for 70 pens. What are the prime factors of that number?",
        "The list $a, b, c$ is written in increasing order. Determine all possible values of $m$.",
        "Find all $x$ such that $x$, $2x$ and 20 are in increasing order.",
        "Find all $a$ for which 1, $a$ and $b$ form a geometric sequence, in that order.",
        "Two circles have the radii 3 and 4, respectively. Find the possible distances.",
        "Find $x$ if the sides are 3 and 4, respectively.",
        "Arrange the digits in a row. Find all possible last digits.",
        "What sort of numbers divide 70?",
        "Sort the cards into two piles. Which numbers are left?",
        "The first three terms of a sequence are 1, $x$ and 4. Find $x$.",
        "Which are in increasing order?",
        "Find the rank of each matrix.",
        "The pupils stand from shortest to tallest. Which places can Ann have?",
    ],
)
def test_other_words_about_order_ask_for_none(problem: str) -> None:
    assert is_right("7, 2, 5", "2, 5, 7", problem)


@pytest.mark.parametrize(
    ("expected", "wrong"),
    [("Ann, Bob, Tom", "Tom, Ann, Bob"), ("B, A, C", "A, B, C"), ("(-4, 27); (2, 15)", "(2, 15); (-4, 27)")],
)
def test_words_letters_and_points_keep_their_order(expected: str, wrong: str) -> None:
    problem = "List them in increasing order."
    assert is_right(expected.replace(", ", ","), expected, problem)
    assert not is_right(wrong, expected, problem)


def test_the_sorted_list_wins_and_is_shown_as_written() -> None:
    problem = "Sort 7, 2, 5 in ascending order."
    result = quorum.rerank([r"\boxed{7, 2, 5}", *[r"\boxed{2, 5, 7}"] * 3], problem=problem)
    assert (result.answer, result.confidence) == ("2, 5, 7", 0.75)
    assert as_asked(as_asked("2, 5", problem), problem) == as_asked("2, 5", problem)
    assert as_asked("1,000", problem) == "1,000"


@pytest.mark.parametrize(
    ("one", "other"),
    [
        ("2 minutes", "2 hours"),
        ("50 cents", "$50"),
        ("50¢", r"\$50"),
        (r"5\text{ km}", "5 m"),
        ("x = 5 cm", "5 mm"),
        ("5 cm", "5 cm^2"),
        ("5 square feet", "5 cubic feet"),
        ("60 km", "60 km/h"),
        ("60 mph", "60 km/h"),
        (r"20^\circ C", "20 degrees Fahrenheit"),
        (r"2^\circ", "2 radians"),
        ("5 euros", r"\$5"),
        (r"5\%", r"\$5"),
        (r"\$5 per day", "5 dollars per hour"),
        ("3 cm, 4 cm", "3 m, 4 m"),
        (r"\frac{1}{2} \text{ kg}", "0.5 grams"),
        ("5 米", "5 厘米"),
    ],
)
def test_two_stated_units_that_differ_are_unequal(one: str, other: str) -> None:
    assert not is_right(one, other)
    assert not is_right(other, one)
    assert cluster([one, other]) == [0, 1]


@pytest.mark.parametrize(
    ("one", "other"),
    [
        ("2", "2 hours"),
        ("2 hrs", "2 Hours"),
        ("50 dollars", "$50"),
        (r"\$50 \text{ dollars}", "50 USD"),
        ("$5$", "5 cm"),
        ("5 metres", r"5\,\mathrm{m}"),
        ("5 square cm", "5 cm²"),
        ("5 sq. ft.", "5 square feet"),
        ("5 meters squared", "5 m^2"),
        ("60 miles an hour", "60 mph"),
        ("3 m s^{-1}", "3 meters per second"),
        ("5 mL", "5 cm^3"),
        ("7 N/m^2", "7 Pa"),
        (r"\$5", "5 dollars per hour"),
        ("8 hours a day", "8 hours"),
        (r"20^\circ", "20 degrees Celsius"),
        ("5 years old", "5 years"),
        (r"5 \text{ m in total}", "5 m"),
        ("5 apples", "5 fruits"),
        ("5 square units", "5 cm^2"),
        ("£5", "5 pounds"),
        ("5 米", "5 m"),
    ],
)
def test_a_missing_unit_or_another_spelling_matches(one: str, other: str) -> None:
    assert is_right(one, other)
    assert is_right(other, one)
    assert cluster([one, other]) == [0, 0]


def test_a_stated_answer_keeps_its_whole_unit() -> None:
    assert quorum.grade("The answer is 60 miles an hour.", expected="60 mph")
    assert quorum.grade("The answer is 5 meters squared.", expected="5 m^2")


def test_a_tolerance_accepts_no_other_unit() -> None:
    assert not quorum.grade(r"\boxed{101 m}", expected="100 km", tolerance="2%")


@pytest.mark.parametrize(
    ("answers", "groups"),
    [
        (["5", "5 m", "5 meters", "5 km"], [{"5", "5 m", "5 meters"}, {"5 km"}]),
        (["5", "5 m", "5 km"], [{"5"}, {"5 m"}, {"5 km"}]),
        (["5", "$5", "5 dollars per day", "5 cents"], [{"5", "$5", "5 dollars per day"}, {"5 cents"}]),
    ],
)
def test_a_bare_number_votes_with_the_most_frequent_unit(answers: list[str], groups: list[set[str]]) -> None:
    for order in permutations(answers):
        labels = dict(zip(order, cluster(order), strict=True))
        found = {frozenset(a for a in order if labels[a] == label) for label in labels.values()}
        assert found == set(map(frozenset, groups))


def test_answers_that_are_numbered_as_they_arrive_never_mix_units() -> None:
    assert list(map(LiveClusters().number, ["5", "5 m", "7", "5 km", "5.0", "5 kilometers"])) == [0, 0, 1, 2, 0, 2]


def test_a_cluster_shows_its_most_frequent_spelling() -> None:
    result = quorum.rerank([r"\boxed{0.5\%}", r"\boxed{0.5}", r"\boxed{0.5}"])
    assert result.answer == "0.5"
