"""Functions for the solutions to one problem."""

import math

import pytest
from pandas import DataFrame

import quorum
from quorum.errors import InputError


@pytest.mark.parametrize(
    ("candidate", "expected", "is_equal"),
    [
        ("0.5", r"\frac{1}{2}", True),
        ("5", "2 + 3 = 5\n#### 5", True),
        (r"so it is \boxed{5}", "5", True),
        ("5", 5, True),
        (5.0, "5", True),
        ("6", "5", False),
        ("So the answer is 6.", "6", True),
        ("3 boxes of 12 pens hold 36 pens.", "36", True),
        ("It is 6.", "6", True),
        ("x + 1", "1", False),
        ("2 hours 30 minutes", "30", False),
        (r"\frac{1}{2}", "2", False),
        ("no solution", r"\text{No solution}", True),
        (None, "5", False),
        ("all integers greater than 2", "all integers greater than 2", True),
        ("The answer is (C) 42.", "C", True),
        ("So the final balance = -$1,500", "1500", False),
    ],
)
def test_grade(candidate: str | float | None, expected: str | float, is_equal: bool) -> None:
    assert quorum.grade(candidate, expected=expected) is is_equal


def test_extract_and_cluster() -> None:
    assert quorum.extract("2 + 3 = 5. The answer is 5.") == "5"
    assert quorum.extract(math.nan) is None
    assert quorum.cluster(["1/2", "0.5", None, "3"]) == [0, 0, None, 1]
    assert quorum.cluster(["3 x 10^8", r"3 \times 10^8", 300000000, math.nan]) == [0, 0, 0, None]


TEXTS = ["It is 6.", "The answer is 5.", r"\boxed{6.0}", "no idea"]


def test_the_majority_vote_is_the_default() -> None:
    chosen = quorum.rerank(TEXTS)
    assert (chosen.answer, chosen.index, chosen.strategy) == ("6", 0, "maj1")
    assert chosen.votes == {"6": 2, "5": 1}


def test_with_scores_the_weighted_vote_is_the_default() -> None:
    chosen = quorum.rerank(TEXTS, [0.1, 0.9, 0.2, None])
    assert (chosen.answer, chosen.index, chosen.strategy) == ("5", 1, "w.rr.majk")
    assert quorum.rerank(TEXTS, [0.1, 0.9, 0.2, math.nan], strategy="rr.majk", k=1).answer == "6.0"


def test_a_choice_and_its_value_vote_together() -> None:
    question = "Which is prime? (A) 4 (B) 9 (C) 11"
    assert quorum.rerank(["C", "9", "(B) 9", "It is 11.", "\\boxed{11}"], problem=question).votes == {"C": 3, "B": 2}


def test_solutions_without_an_answer() -> None:
    chosen = quorum.rerank(["no idea", None])
    assert (chosen.answer, chosen.index, chosen.votes) == (None, None, {})


def test_the_cells_of_a_table() -> None:
    """pandas writes NaN into empty cells, and reads bare answers as numbers."""
    frame = DataFrame({"problem": list("abbbb"), "generation": [None, 6, None, 6.0, 5]})
    chosen = frame.groupby("problem")["generation"].apply(quorum.rerank)
    assert [each.votes for each in chosen] == [{}, {"6.0": 2, "5.0": 1}]
    cells = DataFrame({"text": ["It is 5.", None, "6"], "score": [0.2, 0.9, None]}).convert_dtypes()
    assert quorum.rerank(cells["text"], cells["score"]).answer == "5"
    assert quorum.cluster(cells["text"]) == [0, None, 1]
    assert not quorum.grade(cells["text"][1], expected="5")


def test_errors() -> None:
    with pytest.raises(InputError, match="strategy"):
        quorum.rerank(TEXTS, strategy="maj")
    with pytest.raises(InputError, match="one score for each of the 4 texts; got 1"):
        quorum.rerank(TEXTS, [0.5])
    for scores in (None, [None, math.nan, None, None]):
        with pytest.raises(InputError, match=r"w\.rr needs scores, but there are none\. Pass `scores`, or use"):
            quorum.rerank(TEXTS, scores, strategy="w.rr")
    with pytest.raises(InputError, match="got a str"):
        quorum.rerank("The answer is 5.")
    with pytest.raises(InputError, match=r"got a DataFrame\. .*df\.groupby"):
        quorum.rerank(DataFrame({"generation": TEXTS}))
