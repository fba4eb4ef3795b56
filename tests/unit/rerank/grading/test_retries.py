"""A sampler that retries until it is right makes accuracy look better than it is."""

import pytest

import quorum
from tests.result_files import text


def rows(patterns: list[str]) -> list[dict[str, object]]:
    """A problem for each pattern, with a right sample for each 1 and a wrong one for each 0."""
    return [
        {"id": str(number), "sample": sample, "expected_answer": "1", "generation": text(answer)}
        for number, pattern in enumerate(patterns)
        for sample, answer in enumerate(pattern)
    ]


def test_the_first_attempts_give_the_fair_figure() -> None:
    warnings = " ".join(quorum.report(rows(["1", "01", "001", "000"] * 4)).warnings)
    assert "The first attempts are right on 25.0% of problems" in warnings
    assert "--min-samples" not in warnings  # it would keep only the hard problems


@pytest.mark.parametrize(
    "patterns",
    [["0001", "0000"] * 8, ["1", "10", "011", "001", "010"] * 4, ["1"] * 20 + ["01"] * 2, ["11", "011", "0011"] * 4],
    ids=["sorted by grade", "failed requests", "too few to tell", "until two agree"],
)
def test_other_reasons_for_right_samples_at_the_end(patterns: list[str]) -> None:
    assert "first attempts" not in " ".join(quorum.report(rows(patterns)).warnings)
