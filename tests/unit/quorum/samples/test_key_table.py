import random
from contextlib import closing

import pytest
from hypothesis import given
from hypothesis import strategies as st

from quorum.samples import key_table
from quorum.samples.key_table import KeyTable, Seen

KEY = st.tuples(st.sampled_from("ab"), st.integers(0, 40))


@given(rows=st.lists(st.tuples(KEY, st.integers(0, 3))))
def test_behaves_like_a_dict_of_first_rows(rows: list[tuple[tuple[str, int], int]]) -> None:
    table, known = KeyTable(), dict[tuple[str, int], tuple[int, int]]()
    for line, (key, content) in enumerate(rows, 1):
        seen, file, first_line = table.add(key, content=content, file=2, line=line)
        first_content, expected_line = known.setdefault(key, (content, line))
        assert (file, first_line) == (2, expected_line)
        if expected_line == line:
            assert seen is Seen.NEW
        else:
            assert seen is (Seen.SAME if content == first_content else Seen.CONFLICT)


@pytest.mark.slow
@pytest.mark.parametrize("samples", [1, 4, 3_000])
@pytest.mark.parametrize("pages", [2, 10_000])
def test_many_rows_in_any_order(samples: int, pages: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(key_table, "_PAGES_IN_MEMORY", pages)
    keys = [(f"gsm8k-{number // samples}", number % samples) for number in range(6_000)]
    random.Random(0).shuffle(keys)
    with closing(KeyTable()) as table:
        for line, key in enumerate(keys, 1):
            assert table.add(key, content=line, file=line % 3, line=line) == (Seen.NEW, line % 3, line)
        for line, key in enumerate(keys, 1):
            assert table.add(key, content=line, file=9, line=9) == (Seen.SAME, line % 3, line)
        assert table.add(keys[0], content=2, file=9, line=9) == (Seen.CONFLICT, 1, 1)
