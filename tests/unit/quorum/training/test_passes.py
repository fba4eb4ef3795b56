"""Splitting steps into passes."""

import random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from quorum.training.passes import num_computed, split_step


@given(
    st.lists(st.lists(st.integers(1, 300), min_size=1, max_size=3), min_size=1, max_size=40),
    st.integers(1, 2000),
    st.integers(1, 8),
)
def test_every_unit_is_in_one_pass_within_the_limit(units: list[list[int]], tokens: int, num_ranks: int) -> None:
    passes = split_step(units, tokens=tokens, num_ranks=num_ranks)
    assert sorted(unit for each in passes for unit in each.units) == list(range(len(units)))
    assert len(passes) % num_ranks == 0 or len(passes) == len(units)
    for each in passes:
        rows = [length for unit in each.units for length in units[unit]]
        assert (each.num_rows, each.width) == (len(rows), max(rows))
        assert each.size <= tokens or len(each.units) == 1


@pytest.mark.parametrize(("median", "number"), [(150, 32), (200, 80), (350, 64), (1000, 64), (8000, 8)])
def test_eight_processes_all_work_and_compute_little_padding(median: int, number: int) -> None:
    lengths = random.Random(0)
    units = [[int(median * lengths.lognormvariate(0, 0.5))] for _ in range(number)]
    passes = split_step(units, tokens=4096, num_ranks=8)
    assert len(passes) >= 8
    assert sum(map(sum, units)) >= 0.9 * num_computed(passes)
