"""The cache of solved questions."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from quorum.server.cache import Cache
from quorum.server.routes.solve import cache_key


def test_evicts_the_least_recently_used_entry() -> None:
    cache = Cache(max_entries=2)
    cache.put("a", b"1")
    cache.put("b", b"2")
    cache.get("a")
    cache.put("c", b"3")
    assert [cache.get(key) for key in "abc"] == [b"1", None, b"3"]


def test_replaces_an_entry_and_drops_it_if_the_new_value_is_too_large() -> None:
    cache = Cache(max_entries=9, max_bytes=10)
    cache.put("a", b"x" * 6)
    cache.put("a", b"y" * 9)
    assert (cache.get("a"), cache.num_bytes) == (b"y" * 9, 9)
    cache.put("a", b"z" * 11)
    assert (cache.get("a"), cache.num_bytes) == (None, 0)


def test_can_be_turned_off() -> None:
    cache = Cache(max_entries=0)
    cache.put("a", b"1")
    assert cache.get("a") is None


@given(st.lists(st.tuples(st.sampled_from("abcdef"), st.binary(max_size=12)), max_size=40))
def test_never_exceeds_its_limits(puts: list[tuple[str, bytes]]) -> None:
    cache = Cache(max_entries=3, max_bytes=20)
    for key, value in puts:
        cache.put(key, value)
        kept = [found for name in "abcdef" if (found := cache.get(name)) is not None]
        assert len(kept) <= 3
        assert cache.num_bytes == sum(map(len, kept)) <= 20


@pytest.mark.parametrize(
    "other", [{"n": 1.0, "s": "x"}, {"n": "1", "s": "x"}, {"n": 1, "s": None}, {"n": 1, "s": "x "}]
)
def test_different_requests_have_different_keys(other: dict[str, object]) -> None:
    assert cache_key(n=1, s="x") == cache_key(s="x", n=1) != cache_key(**other)
