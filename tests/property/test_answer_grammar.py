"""A seeded part of `python -m lab.studies.fuzz_answers`."""

import pytest

from lab.studies.fuzz_answers import failure


@pytest.mark.slow
def test_no_answer_of_the_grammar_makes_the_grader_fail():
    assert {seed: fault for seed in range(400) if (fault := failure(seed))} == {}
