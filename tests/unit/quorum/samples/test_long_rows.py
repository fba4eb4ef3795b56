"""Long texts pass through buckets outside of their row's JSON."""

from quorum.samples import ReadCounts, ReadOptions, Row
from quorum.samples.buckets import LONG_TEXT, read_bucket, spread_rows


def test_rows_come_back_unchanged(tmp_path):
    long, source = ' "ÿþ" \\boxed{答}\r\n\x00\n' * LONG_TEXT, tmp_path / "rows.jsonl"
    fields = [{}, {"generation": long}, {"reasoning": long, "more": 1}, {"generation": long, "reasoning": long[1:]}]
    rows = [Row(id="a", sample=i, **own) for i, own in enumerate(fields)]
    source.touch()
    placed = ((row, (source, 1)) for row in rows)
    (path,) = spread_rows(placed, [source], tmp_path, options=ReadOptions(), counts=ReadCounts()).paths
    assert [row.to_json() for _, (row, _) in read_bucket(path, [source])] == [row.to_json() for row in rows]
