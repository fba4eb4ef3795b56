"""Group rows by problem on disk: spread them over buckets by a hash of the id, and merge the results in order.

Each line starts with the number of its row in the input. `by_problem.py` uses temporary buckets, and `spread_rows`
writes buckets that survive a crash.
"""

import contextlib
import heapq
import json
import os
import zlib
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import BinaryIO

from quorum.samples.read import json_of
from quorum.samples.rows import ReadCounts, ReadOptions, Row
from quorum.samples.write import atomic_file, sync_folder

BUCKET_BYTES = 8 << 20  # size of the rows as JSON; a worker needs several times as much memory
MAX_BUCKETS = 512  # limits the open files; above 4 GiB of rows, buckets get larger
ROW_BYTES = 200  # size of a row without its texts and extra fields
UNPACKED = 6  # estimated bytes of rows per byte of gzip or Parquet
RECORD = "spread.json"  # written when all rows are in the buckets
LONG_TEXT = 2_000  # characters; JSON takes longer to write and read such a text than the grader to find its answer
_NEXT, _NEWLINE = b"\xfe", b"\xff"  # bytes that UTF-8 never has
Placed = tuple[Row, tuple[Path, int]]  # a row with its file and line


@dataclass(frozen=True, slots=True)
class Buckets:
    """Rows on disk.

    Attributes:
        folder: contains the bucket files.
        sources: the files that the rows came from.
        num_bytes: size of each bucket.
        counts: rows that were skipped while reading.
    """

    folder: Path
    sources: tuple[Path, ...]
    num_bytes: tuple[int, ...]
    counts: ReadCounts

    @property
    def paths(self) -> list[Path]:
        return [_bucket_path(self.folder, number) for number in range(len(self.num_bytes))]


def spread(lines: Iterable[tuple[str, bytes]], buckets: Sequence[BinaryIO]) -> None:
    """Number some lines, and write each to the bucket of its problem's id."""
    for number, (problem_id, line) in enumerate(lines):
        buckets[zlib.crc32(problem_id.encode()) % len(buckets)].write(b"%d %s\n" % (number, line))


def numbered(line: bytes) -> tuple[int, bytes]:
    """The number of a line, and the rest of it."""
    number, _, rest = line.partition(b" ")
    return int(number), rest


def merged(runs: Iterable[Iterable[bytes]]) -> Iterator[bytes]:
    """Merge sorted runs of numbered lines, and drop the numbers. Only one line of each run is in memory."""
    return (line for _, line in heapq.merge(*(map(numbered, run) for run in runs)))


def read_first[Place](rows: Iterator[tuple[Row, Place]]) -> tuple[list[tuple[Row, Place]], bool]:
    """Read as many rows as fit into a bucket. Return them, and whether no rows are left."""
    first: list[tuple[Row, Place]] = []
    num_bytes = 0
    for placed in rows:
        first.append(placed)
        row = placed[0]
        num_bytes += ROW_BYTES + len(row.problem) + len(row.generation) + len(str(row.model_extra))
        if num_bytes > BUCKET_BYTES:
            return first, False
    return first, True


def spread_rows(
    rows: Iterable[Placed],
    sources: Sequence[Path],
    folder: Path,
    *,
    options: ReadOptions,
    counts: ReadCounts,
    fewest: int = 1,
) -> Buckets:
    """Write each row to a bucket, chosen by a hash of the problem's id.

    If an interrupted run left its buckets intact, they are reused and `rows` is not read.

    Args:
        rows: each with its file and line.
        sources: the files that the rows come from.
        folder: an existing folder.
        options: what to do with rows that cannot be written as JSON.
        counts: rows read and skipped so far; updated and stored with the buckets.
        fewest: the smallest number of buckets.

    Raises:
        RowError: see `json_of`.
    """
    record = folder / RECORD
    if (intact := _read_record(record)) is not None:
        return intact
    record.unlink(missing_ok=True)
    numbers: dict[Path, int] = {}

    def lines() -> Iterator[tuple[str, bytes]]:
        for row, (path, line) in rows:
            short, texts = _without_long_texts(row)
            if (fields := json_of(short, (path, line), options=options, counts=counts)) is not None:
                yield row.id, _NEXT.join([b"%d %d %s" % (numbers.setdefault(path, len(numbers)), line, fields), *texts])

    with contextlib.ExitStack() as stack:
        paths = (_bucket_path(folder, number) for number in range(max(fewest, num_buckets(sources))))
        files = [stack.enter_context(path.open("wb", 1 << 14)) for path in paths]
        spread(lines(), files)
        for file in files:
            file.flush()
            os.fsync(file.fileno())
        num_bytes = tuple(file.tell() for file in files)
    sync_folder(folder)
    with atomic_file(record) as file:
        fields = {"sources": list(map(str, numbers)), "num_bytes": num_bytes, "counts": asdict(counts)}
        file.write(json.dumps(fields).encode())
    return Buckets(folder, tuple(numbers), num_bytes, counts)


def read_bucket(path: Path, sources: Sequence[Path]) -> Iterator[tuple[int, Placed]]:
    """Yield the rows of a bucket in their original order, each with its number among all rows, its file and line."""
    with path.open("rb", 1 << 20) as bucket:
        for entry in bucket:
            head, _, texts = entry.removesuffix(b"\n").partition(_NEXT)
            index, source, line, fields = head.split(b" ", 3)
            row = _with_long_texts(Row.model_validate_json(fields), texts)
            yield int(index), (row, (sources[int(source)], int(line)))


def _without_long_texts(row: Row) -> tuple[Row, list[bytes]]:
    """The row with its long solution and reasoning left empty, and each of those as `name text` on one line."""
    texts = {}
    for name, text in (("generation", row.generation), ("reasoning", (row.model_extra or {}).get("reasoning"))):
        if isinstance(text, str) and len(text) > LONG_TEXT:
            with contextlib.suppress(UnicodeEncodeError):  # `json_of` reports it
                texts[name] = b"%s %s" % (name.encode(), text.encode().replace(b"\n", _NEWLINE))
    return row.model_copy(update=dict.fromkeys(texts, "")) if texts else row, list(texts.values())


def _with_long_texts(row: Row, texts: bytes) -> Row:
    while texts:
        named, _, texts = texts.partition(_NEXT)
        name, _, text = named.partition(b" ")
        row = row.model_copy(update={name.decode(): text.replace(_NEWLINE, b"\n").decode()})
    return row


def num_buckets(sources: Sequence[Path]) -> int:
    """The number of buckets needed for the rows of some files. A pipe has no known size and counts as large."""
    num_bytes = 0
    for path in sources:
        if not path.is_file():
            return MAX_BUCKETS // 4
        num_bytes += path.stat().st_size * (UNPACKED if path.suffix in (".gz", ".parquet") else 1)
    return min(num_bytes // BUCKET_BYTES + 1, MAX_BUCKETS)


def _bucket_path(folder: Path, number: int) -> Path:
    return folder / f"bucket-{number:03}"


def _read_record(record: Path) -> Buckets | None:
    """The buckets of an interrupted run; None if they are incomplete or damaged."""
    try:
        fields = json.loads(record.read_bytes())
        sources, counts = tuple(map(Path, fields["sources"])), ReadCounts(**fields["counts"])
        buckets = Buckets(record.parent, sources, tuple(fields["num_bytes"]), counts)
        is_intact = buckets.num_bytes == tuple(path.stat().st_size for path in buckets.paths)
    except FileNotFoundError, ValueError, KeyError:  # a copy lost a bucket, or an earlier version wrote the record
        return None
    return buckets if is_intact else None
