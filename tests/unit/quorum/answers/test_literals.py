"""Numbers in words."""

import itertools

import pytest

from quorum.answers.parsing.literals import in_digits

WORDS = "minus negative half a an and dozen third two twenty hundred hours".split()


@pytest.mark.parametrize(
    ("text", "number"), [("minus two", "-2"), ("half", "1/2"), ("a dozen", "12"), ("two thirds", "2/3")]
)
def test_numbers_in_words(text: str, number: str) -> None:
    assert in_digits(text) == number


def test_any_of_the_words_can_stand_alone_or_together() -> None:
    for words in itertools.chain(*(itertools.product(WORDS, repeat=length) for length in (1, 2, 3))):
        assert in_digits(" ".join(words))
