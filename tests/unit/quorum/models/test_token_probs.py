"""The probability figures of a text."""

import math

import pytest

from quorum.models.token_probs import token_probs


def test_geometric_means_of_all_tokens_and_of_the_last_quarter() -> None:
    logprobs = [math.log(p) for p in (1.0, 1.0, 1.0, 1.0, 1.0, 1.0, 0.5, 0.125)]
    assert token_probs(logprobs) == pytest.approx(((1 / 16) ** (1 / 8), 0.25), abs=1e-5)


def test_the_tail_has_at_least_one_and_at_most_2048_tokens() -> None:
    assert token_probs([math.log(0.5)]) == pytest.approx((0.5, 0.5))
    assert token_probs([-9.0] * 17_952 + [0.0] * 2048)[1] == 1.0


def test_no_tokens_have_no_probability() -> None:
    assert token_probs([]) == (None, None)
