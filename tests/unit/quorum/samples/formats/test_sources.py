import gzip
from pathlib import Path

import pytest

from quorum.errors import InputError, RowError
from quorum.samples import ReadCounts, ReadOptions, read_rows
from quorum.samples.formats import sources
from quorum.samples.formats.sources import data_files, raw_records

ROW = b'{"id": "a", "sample": 0}\n'


def row(sample: int) -> bytes:
    return b'{"id": "a", "sample": %d}\n' % sample


def read(path: Path, content: bytes) -> list[int]:
    path.write_bytes(content)
    return [row.sample for row in read_rows([path])]


def packed(data: bytes) -> bytes:
    """Gzipped without a time stamp, which would end up in the test ids and differ between test processes."""
    return gzip.compress(data, mtime=0)


@pytest.mark.parametrize(
    ("name", "content"),
    [
        ("rows.jsonl", row(0) + b"\n  \n" + row(1)),
        ("rows.jsonl", b"\xef\xbb\xbf" + row(0) + row(1).rstrip()),
        ("rows.jsonl", row(0).replace(b"\n", b"\r\n") + row(1)),
        ("no_suffix", row(0) + row(1)),
        ("rows.jsonl.gz", packed(row(0) + row(1))),
        ("packed_without_saying.jsonl", packed(row(0)) + packed(row(1))),
        ("rows.json", b"\n [\n" + row(0) + b",\n" + row(1) + b"]\n"),
        ("array.jsonl", b"[" + row(0) + b"," + row(1) + b"]"),
        ("pretty.json", b'{\n "id": "a",\n "sample": 0\n}\n{"id": "a",\n "sample": 1}'),
        ("old_mac.jsonl", row(0).replace(b"\n", b"\r") + row(1)),
        ("copied.jsonl", b"```jsonl\n// exported\n# by us\n" + row(0) + row(1) + b"```\n"),
        ("part_of_an_array.jsonl", row(0).rstrip() + b",\n" + row(1).rstrip() + b",\n"),
        ("rows.json.gz", packed(b"[" + row(0) + b"," + row(1) + b"]")),
    ],
)
def test_reads(name: str, content: bytes, tmp_path: Path) -> None:
    assert read(tmp_path / name, content) == [0, 1]


def test_reads_yaml(tmp_path: Path) -> None:
    assert read(tmp_path / "a.yaml", b"id: a\nsample: 4\n") == [4]
    assert read(tmp_path / "a.yml.gz", gzip.compress(b"id: a\nsample: 4\n")) == [4]


@pytest.mark.parametrize(
    ("name", "content", "line", "message"),
    [
        ("a.jsonl", b"", 1, "the file is empty"),
        ("a.jsonl", b"\n \n", 1, "the file is empty"),
        ("a.yaml", b"", 1, "the file is empty"),
        ("a.jsonl", row(0) + b'{"id": "a", "sam', 2, "cut off after 16 bytes"),
        ("a.jsonl", row(0) + b'{"id": "a", "sam\n' + row(1), 2, "cut off after 16 bytes"),
        ("a.jsonl", row(0) + b'{"id": "a", "sample": 1, "x": "\\u00', 2, "cut off|invalid JSON"),
        ("a.jsonl", row(0) + b"id,sample\n", 2, "invalid JSON: expected value at column 1"),
        ("a.csv", b"id,sample\na,0\n", 1, "no column is known to hold the model's solutions. Columns: id, sample"),
        ("a.xlsx", b"PK\x03\x04", 1, "cut off or damaged"),
        ("a.xls", b"\xd0\xcf\x11\xe0", 1, "Save the sheet as CSV"),
        ("a.csv", b"question,response\nq,r\nq,r,s\n", 3, "the row has 3 cells, but the header has 2"),
        ("a.csv", b'question,response\nq,r\nq,"r\n', 3, "invalid CSV: unexpected end of data"),
        (
            "a.csv",
            b"question,response\nq,\xc3\xa9\nq,\xef\xff\xf2\xfc\n",
            1,
            "here or further down, is not valid UTF-8. In Excel",
        ),
        ("a.arrow", b"no arrow", 1, "the Arrow file is damaged"),
        ("a.png", b"\x89PNG\r\n\x1a\n\x00", 1, 'not JSON; it starts with "\ufffdPNG"'),
        ("a.jsonl", row(0) + b"[1, 2]\n", 2, "must be an object|must be a JSON object"),
        ("a.jsonl", row(0) + b'{"id": "\xff"}\n', 2, "byte 0xff at column 9 is not valid UTF-8"),
        ("a.jsonl", b"{'id': 'a', 'sample': 0}", 1, "a Python dict, not JSON. Write rows with json.dumps"),
        ("a.jsonl", row(0) + b'{"x":' + b"[" * 9999 + b"]" * 9999 + b"}\n", 2, "recursion limit"),
        ("a.jsonl", row(0) + b'{"id": "\\ud800", "sample": 1}\n', 2, "invalid JSON"),
        ("a.jsonl", row(0) + b'{"id": "a"}\n', 2, "`sample` is missing; got only id"),
        (
            "a.jsonl",
            row(0) + b'{"id": "a", "sample": true}\n',
            2,
            "`sample` must be a whole number; got true",
        ),
        ("a.jsonl", row(0) + b'{"id": "a", "sample": -1}\n', 2, "`sample` must be greater than or equal to 0; got -1"),
        ("a.jsonl", row(0) + b'{"id": 7, "sample": 1}\n', 2, '`id` must be text; got 7. Write it as "7"'),
        ("a.jsonl", b'{"id": "a", "sample": 0, "reward_model_score": 3.5}\n', 1, "--score-transform"),
        ("a.jsonl.gz", packed(row(0) * 9)[:-8], 10, "the compressed file ends early; only 9 lines can be read"),
        ("a.jsonl.gz", b"\x1f\x8bnot gzip at all", 1, "the compressed file is damaged"),
        ("a.yaml", b"[" * 100 + b"\n", 1, "nested deeper than 32 levels"),
        ("a.yaml", b"[" * 100_000 + b"\n", 1, "nested deeper|maximum nesting depth"),
        ("a.yaml", b"a: &x [1]\nb: *x\n", 2, r"aliases are not supported; got \*x"),
        ("a.yaml", b"a: b: c\n", 1, "invalid YAML"),
        ("a.yaml", b"- a\n", 1, "must be a mapping"),
        ("a.yaml", b"a: !!python/object/apply:os.getcwd []\n", 1, "invalid YAML"),
        ("a.parquet", b"PAR1 and no more", 1, "the Parquet file is damaged"),
    ],
)
def test_errors_name_file_line_and_problem(name: str, content: bytes, line: int, message: str, tmp_path: Path) -> None:
    path = tmp_path / name
    path.write_bytes(content)
    with pytest.raises(RowError, match=message) as caught:
        list(read_rows([path]))
    assert str(caught.value).startswith(f"{path}:{line}: ")
    assert (caught.value.path, caught.value.line) == (path, line)


def test_skips_and_counts_bad_rows(tmp_path: Path) -> None:
    path, counts = tmp_path / "a.jsonl", ReadCounts()
    path.write_bytes(b"not JSON\n" + row(0) + b"{}\n" * 10 + row(1) + b'{"id": ')
    rows = list(read_rows([path], options=ReadOptions(skip_bad_rows=True), counts=counts))
    assert [row.sample for row in rows] == [0, 1]
    assert (counts.num_rows, counts.num_bad_rows, len(counts.messages)) == (2, 12, 5)
    assert counts.messages[0].startswith(f"{path}:1: the file is not JSON")


def test_skips_a_huge_line(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sources, "MAX_RECORD_BYTES", 100)
    path, counts = tmp_path / "a.jsonl", ReadCounts()
    path.write_bytes(row(0) + b'{"id": "' + b"x" * 1000 + b'", "sample": 1}\n' + row(2))
    with pytest.raises(RowError, match="longer than the limit of 100 bytes") as caught:
        list(read_rows([path]))
    assert caught.value.line == 2
    rows = list(read_rows([path], options=ReadOptions(skip_bad_rows=True), counts=counts))
    assert [row.sample for row in rows] == [0, 2]
    assert counts.num_bad_rows == 1


def test_continues_with_the_next_file(tmp_path: Path) -> None:
    counts = ReadCounts()
    (tmp_path / "a.jsonl.gz").write_bytes(packed(row(0) * 9)[:-9])
    (tmp_path / "b.jsonl").write_bytes(b"")
    (tmp_path / "c.jsonl").write_bytes(row(5))
    rows = list(read_rows([tmp_path], options=ReadOptions(skip_bad_rows=True), counts=counts))
    assert rows[-1].sample == 5
    assert counts.num_bad_rows == 1
    assert len(counts.cut_files) == 1


def test_a_folder_stands_for_its_sorted_data_files(tmp_path: Path) -> None:
    for name in (
        "b.jsonl",
        "a.parquet",
        "c.json.gz",
        "summary.csv",
        "notes.txt",
        ".hidden",
        "results_2024.json",
        "metrics.json",
        *("report.json", "per_problem.jsonl", "report.md", "report.html", "selections.jsonl"),
    ):
        (tmp_path / name).write_bytes(b"")
    (tmp_path / "folder.jsonl").mkdir()
    expected = [tmp_path / name for name in ("a.parquet", "b.jsonl", "c.json.gz")]
    assert data_files([tmp_path]) == expected
    assert data_files([expected[1], tmp_path]) == [expected[1], expected[0], expected[2]]
    named = [tmp_path / "selections.jsonl"]
    assert data_files(named) == named  # files named explicitly are read


def test_missing_paths_fail_immediately(tmp_path: Path) -> None:
    with pytest.raises(InputError, match="no such file or folder"):
        read_rows([tmp_path / "no.jsonl"])
    with pytest.raises(InputError, match="has no data files"):
        read_rows([tmp_path])
    with pytest.raises(InputError, match="no input files"):
        read_rows([])


def test_parquet_rows_come_in_batches(tmp_path: Path) -> None:
    import pyarrow as pa
    from pyarrow import parquet

    path = tmp_path / "a.parquet"
    parquet.write_table(pa.table({"id": ["a"] * 1000, "sample": range(1000)}), path)
    records = raw_records(path)
    assert next(records) == (1, {"id": "a", "sample": 0})
    assert sum(1 for _ in records) == 999


def test_binary_fields_are_an_error(tmp_path: Path) -> None:
    import pyarrow as pa
    from pyarrow import parquet

    path = tmp_path / "a.parquet"
    parquet.write_table(pa.table({"id": ["a"], "sample": [0], "image": [b"\xff"]}), path)
    with pytest.raises(RowError, match=r"a\.parquet:1: a field cannot be written as JSON"):
        list(read_rows([path]))
