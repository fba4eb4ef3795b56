"""The key-value cache: rows that join, branch and move."""

import pytest
import torch
from torch import Tensor

from quorum.models.pytorch.kv_cache import RowCache, num_cached_layers
from tests.tiny_models import tiny_model


def states(num_rows: int, num_columns: int, *, first: float = 1.0) -> Tensor:
    """Two heads of width 3, with distinct numbers other than 0."""
    shape = (num_rows, 2, num_columns, 3)
    return torch.arange(num_rows * 2 * num_columns * 3, dtype=torch.float32).reshape(shape) + first


def filled(num_rows: int, num_columns: int, *, capacity: int = 1000) -> RowCache:
    cache = RowCache(1, capacity=capacity)
    add(cache, states(num_rows, num_columns))
    return cache


def add(cache: RowCache, new: Tensor) -> None:
    cache.reserve(cache.window.num_rows + len(new), max(cache.window.width, new.shape[2]))
    with cache.adding(len(new), new.shape[2]):
        write(cache, new)


def write(cache: RowCache, new: Tensor) -> tuple[Tensor, Tensor]:
    keys, values = cache.update(new, -new, 0)
    cache.advance(new.shape[2])
    return keys, values


def test_returns_everything_written() -> None:
    cache = filled(2, 4)
    assert cache.get_seq_length() == 4
    assert cache.get_mask_sizes(1, 0) == (5, 0)
    keys, values = write(cache, states(2, 1, first=1000.0))
    expected = torch.cat([states(2, 4), states(2, 1, first=1000.0)], dim=2)
    assert torch.equal(keys, expected)
    assert torch.equal(values, -expected)


def test_rows_that_join_end_in_the_same_column() -> None:
    cache = filled(2, 3)
    add(cache, states(1, 6, first=500.0))
    keys, _ = write(cache, states(3, 1, first=900.0))
    assert keys.shape == (3, 2, 7, 3)
    assert torch.equal(keys[:2, :, 3:6], states(2, 3))
    assert torch.equal(keys[2:, :, :6], states(1, 6, first=500.0))
    assert (keys[:2, :, :3] == 0).all()


def test_a_row_branches_and_others_close_gaps() -> None:
    cache = filled(4, 3)
    cache.move([1, 3], [0, 2], num_rows=3)  # row 1 branches, and row 3 replaces row 2
    keys, values = write(cache, states(3, 1, first=900.0))
    before = states(4, 3)
    assert torch.equal(keys[:, :, :3], before[[1, 1, 3]])
    assert torch.equal(values[:, :, :3], -before[[1, 1, 3]])


def test_one_row_becomes_many() -> None:
    cache = filled(1, 3)
    cache.reserve(41, 3)
    cache.move([0] * 40, list(range(1, 41)), num_rows=41)
    keys, _ = write(cache, states(41, 1))
    assert torch.equal(keys[:, :, :3], states(1, 3).expand(41, -1, -1, -1))


def test_growing_texts_leave_out_rows_that_have_ended() -> None:
    cache = filled(8, 3)
    cache.move([7], [0], num_rows=1)
    cache.reserve(1, 100)
    keys, _ = write(cache, states(1, 1, first=900.0))
    assert torch.equal(keys[:, :, :3], states(8, 3)[7:])
    assert len(keys) == len(cache._layers[0].buffers[0]) == 1


def test_new_buffers_drop_old_columns_and_keep_the_capacity() -> None:
    cache = filled(2, 9, capacity=20)
    cache.narrow(4)
    cache.reserve(4, 4)
    assert cache._layers[0].buffers[0].shape == (4, 2, 5, 3)
    keys, _ = write(cache, states(2, 1, first=900.0))
    assert torch.equal(keys[:, :, :4], states(2, 9)[:, :, 5:])


@pytest.mark.parametrize("architecture", ["llama", "gpt_neo"])
def test_layers_are_counted(architecture: str) -> None:
    assert num_cached_layers(tiny_model(architecture)) == 2
