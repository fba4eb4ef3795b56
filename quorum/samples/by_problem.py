"""Work on all rows of a problem together, in memory that does not grow with the number of rows."""

import contextlib
import hashlib
import itertools
import os
import zlib
from array import array
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from functools import partial
from operator import itemgetter
from pathlib import Path
from types import TracebackType
from typing import BinaryIO, Protocol, Self

from pydantic import TypeAdapter

from quorum.samples.buckets import merged, numbered, read_first, spread
from quorum.samples.rows import Row
from quorum.samples.write import naming, unnamed_file

NUM_BUCKETS = 128  # temporary files, for more rows than fit into memory
UNIT_BYTES = 2**20  # of rows that are worked on together
READ_BYTES = 2**14

Work = Callable[[list[Row]], Iterable[tuple[int, list[Row]]]]
_ROWS = TypeAdapter(list[Row])


class Map(Protocol):
    """Applies a function to many items and yields the results in order, like `map` or `quorum.runs.pool.Pool.map`."""

    def __call__(self, function: Callable[[bytes], bytes], items: Iterable[bytes], /) -> Iterable[bytes]: ...


def by_problem(rows: Iterable[Row], *, output: Path | None = None) -> Iterator[list[Row]]:
    """The rows of each problem, in their order. Problems are in the order of their first rows; see `map_problems`."""
    return map_problems(rows, _grouped, output=output)


def map_problems(rows: Iterable[Row], work: Work, *, output: Path | None, run: Map = map) -> Iterator[list[Row]]:
    """Apply a function to all rows of some problems at a time, and yield its results in the order of the rows.

    Args:
        rows: in any order.
        work: gets rows, and returns lists of rows, each with the index of the row whose place it takes.
        output: where the results go. Temporary files are on the same disk; None for the system's folder for them.
        run: calls `work`, perhaps in other processes.
    """
    placed = ((row, None) for row in rows)
    first, is_all = read_first(placed)
    if is_all:
        yield from (result for _, result in sorted(work([row for row, _ in first]), key=itemgetter(0)))
        return
    with naming(output or Path("temporary files")), contextlib.ExitStack() as stack:
        buckets = [stack.enter_context(unnamed_file(output)) for _ in range(NUM_BUCKETS)]
        spread(((row.id, _line(row)) for row, _ in itertools.chain(first, placed)), buckets)
        first.clear()
        results, starts = stack.enter_context(unnamed_file(output)), [0]
        for unit in run(partial(_work_on, work=work), _units(buckets)):
            results.write(unit)
            starts.append(starts[-1] + len(unit))
        results.flush()
        sorted_runs = (_lines(results, start, end) for start, end in itertools.pairwise(starts))
        yield from map(_ROWS.validate_json, merged(sorted_runs))


def _line(row: Row) -> bytes:
    """A row, after the part of its id's hash that did not choose its bucket."""
    return b"%d %s" % (zlib.crc32(row.id.encode()) // NUM_BUCKETS, row.to_json().encode())


def _units(buckets: Iterable[BinaryIO]) -> Iterator[bytes]:
    """Empty each bucket, and yield its lines in units that are small enough to be worked on in memory."""
    for bucket in buckets:
        num_units, units = bucket.tell() // UNIT_BYTES + 1, dict[int, list[bytes]]()
        bucket.seek(0)
        for line in bucket:
            number, group, row = line.split(b" ", 2)
            units.setdefault(int(group) % num_units, []).append(b"%s %s" % (number, row))
        bucket.truncate(0)
        yield from map(b"".join, units.values())


def _work_on(unit: bytes, *, work: Work) -> bytes:
    numbers, lines = zip(*map(numbered, unit.splitlines()), strict=True)
    results = sorted(work(list(map(Row.model_validate_json, lines))), key=itemgetter(0))
    return b"".join(
        b"%d [%s]\n" % (numbers[index], b",".join(row.to_json().encode() for row in rows)) for index, rows in results
    )


def _lines(file: BinaryIO, start: int, end: int) -> Iterator[bytes]:
    """The lines between two positions. Other readers of the file may be at other positions."""
    rest = b""
    while start < end:
        block = os.pread(file.fileno(), min(READ_BYTES, end - start), start)
        start += len(block)
        *lines, rest = (rest + block).split(b"\n")
        yield from lines


def _grouped(rows: list[Row]) -> Iterator[tuple[int, list[Row]]]:
    problems: dict[str, tuple[int, list[Row]]] = {}
    for number, row in enumerate(rows):
        problems.setdefault(row.id, (number, []))[1].append(row)
    yield from problems.values()


def first_problems[Item](items: Iterable[Item], limit: int, *, problem_id: Callable[[Item], str]) -> Iterator[Item]:
    """The rows of the first `limit` problems. Reads all rows, because those of a problem may be far apart."""
    ids: set[str] = set()
    for item in items:
        name = problem_id(item)
        if name in ids or len(ids) < limit:
            ids.add(name)
            yield item


class StoredRows:
    """Rows in a temporary file, grouped by problem, for work that needs them more than once. Use it in a `with` block.

    Args:
        rows: those of a problem follow each other.
        output: names the disk of the file; see `unnamed_file`.

    Attributes:
        digest: SHA-256 of the rows as lines of JSON.
        most_per_problem: the largest number of rows of a problem.
    """

    def __init__(self, rows: Iterable[Row], *, output: Path) -> None:
        self._file = unnamed_file(output)
        self._starts = array("q", [0])  # of each problem in the file, and the file's end
        self._num_before = array("q", [0])  # rows before each problem, and all rows
        self.most_per_problem = 0
        try:
            with naming(output):
                self.digest = self._write(rows)
        except BaseException:
            self._file.close()
            raise

    def _write(self, rows: Iterable[Row]) -> str:
        digest = hashlib.sha256()
        for _, problem in itertools.groupby(rows, key=lambda row: row.id):
            lines = [row.to_json().encode() + b"\n" for row in problem]
            self.most_per_problem = max(self.most_per_problem, len(lines))
            self._num_before.append(self._num_before[-1] + len(lines))
            self._starts.append(self._starts[-1] + sum(map(len, lines)))
            for line in lines:
                digest.update(line)
                self._file.write(line)
        self._file.flush()
        return digest.hexdigest()

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._file.close()

    def __len__(self) -> int:
        return self._num_before[-1]

    def blocks(self, num_problems: int) -> list["RowBlock"]:
        """Blocks with the rows of this many problems each."""
        starts, num_before = self._starts, self._num_before
        ends = [*range(0, len(starts) - 1, num_problems), len(starts) - 1]
        return [
            RowBlock(self._file, starts[first], starts[end], num_before[end] - num_before[first])
            for first, end in itertools.pairwise(ends)
        ]


@dataclass(frozen=True, slots=True)
class RowBlock:
    """Some consecutive rows of `StoredRows`, read whenever they are needed. Other processes get a list of them."""

    file: BinaryIO
    start: int
    end: int
    num_rows: int

    def __iter__(self) -> Iterator[Row]:
        content = os.pread(self.file.fileno(), self.end - self.start, self.start)  # threads may read at the same time
        return map(Row.model_validate_json, content.splitlines())

    def __reduce__(self) -> tuple[type[list[Row]], tuple[list[Row]]]:
        return list, (list(self),)

    def __str__(self) -> str:
        ids = [row.id for row in self]
        return ids[0] if ids[0] == ids[-1] else f"{ids[0]} to {ids[-1]}"
