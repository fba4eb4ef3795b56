"""Write records to a file in the format that its name says: JSON Lines, CSV, TSV or Parquet."""

import csv
import io
import itertools
import json
import sys
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any, BinaryIO

from quorum.errors import InputError
from quorum.samples.formats.parquet import write_parquet, write_parquet_records
from quorum.samples.formats.sheets import cell_of
from quorum.samples.formats.sources import STDIN, kind_of
from quorum.samples.rows import Row
from quorum.samples.write import atomic_file, is_stream, unnamed_file, write_lines

OutputRecord = Row | Mapping[str, Any] | str  # a text is a line of JSON

JSON_LINES = (".jsonl", ".ndjson")
DELIMITERS = {".csv": ",", ".tsv": "\t"}
PARQUET = ".parquet"
NAMES = ".jsonl, .csv or .tsv (each also with .gz), or .parquet"


def names_format(path: Path) -> bool:
    """Whether a file's name says a format."""
    return kind_of(path) in {*JSON_LINES, *DELIMITERS, PARQUET}


def check_output_name(path: Path | None) -> None:
    """Check that a name says a format. None and `-` are standard output, which gets JSON Lines.

    Raises:
        InputError: it does not.
    """
    if path is None or path == STDIN or is_stream(path):
        return
    is_packed_parquet = path.suffix == ".gz" and kind_of(path) == PARQUET  # Parquet is compressed already
    if kind_of(path) not in {*JSON_LINES, *DELIMITERS, PARQUET} or is_packed_parquet:
        raise InputError(f"{path}: the name must end in {NAMES}.")


def write_records(records: Iterable[OutputRecord], path: Path | None) -> int:
    """Write records to a file, and return their number.

    The file appears when it is complete. If `records` raises, nothing is left behind. Memory does not grow with the
    number of records.

    Args:
        records: rows, objects or lines of JSON, consumed one at a time.
        path: its name decides the format; None or `-` writes JSON Lines to standard output.

    Raises:
        InputError: the name says no format, or the folder is not writable.
    """
    check_output_name(path)
    if path is None or path == STDIN:
        return write_table(records, sys.stdout.buffer)
    with atomic_file(path) as file:
        return write_table(records, file, name=path)


def write_rows(rows: Iterable[Row], path: Path | None) -> int:
    """Write rows to a file, and return their number; see `write_records`."""
    return write_records(rows, path)


def write_table(records: Iterable[OutputRecord], file: BinaryIO, *, name: Path = STDIN) -> int:
    """Write records to an open file, and return their number.

    Args:
        name: the file's name, which decides the format. JSON Lines if it says none.
    """
    kind = kind_of(name)
    if kind not in {*DELIMITERS, PARQUET}:
        return write_lines(map(_line, records), file)
    source = iter(records)
    first = next(source, None)
    records = itertools.chain([] if first is None else [first], source)
    if kind == PARQUET and isinstance(first, Row | None):
        return write_parquet(records, file)  # type: ignore[arg-type]  # all records have the same type
    with unnamed_file(name) as lines:
        columns = _spool(records, lines)
        if kind == PARQUET:
            return write_parquet_records(lambda: _records(lines), file)
        return _write_delimited(_records(lines), columns, file, DELIMITERS[kind])


def _line(record: OutputRecord) -> str:
    if isinstance(record, str):
        return record
    return record.to_json() if isinstance(record, Row) else json.dumps(record, ensure_ascii=False)


def _spool(records: Iterable[OutputRecord], lines: BinaryIO) -> list[str]:
    """Write records as lines of JSON, and return the names of all columns: later records may have others."""
    columns: dict[str, None] = {}
    for record in records:
        line = _line(record)
        columns.update(dict.fromkeys(json.loads(line)))
        lines.write(line.encode() + b"\n")
    return list(columns)


def _records(lines: BinaryIO) -> Iterator[dict[str, Any]]:
    lines.seek(0)
    return map(json.loads, lines)


def _write_delimited(records: Iterable[dict[str, Any]], columns: list[str], file: BinaryIO, delimiter: str) -> int:
    """Write a line of column names, and one row per record."""
    text = io.TextIOWrapper(file, encoding="utf-8", newline="", write_through=True)
    try:
        write = csv.writer(text, delimiter=delimiter, lineterminator="\n").writerow
        write(map(cell_of, columns))
        number = 0
        for record in records:
            write(cell_of(record.get(column)) for column in columns)
            number += 1
        return number
    finally:
        text.detach()  # otherwise the file would be closed with the wrapper
