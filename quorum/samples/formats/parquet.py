"""Parquet and Arrow files: canonical rows in columns, and the records of other tools."""

import itertools
import json
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any, BinaryIO

from quorum.errors import InputError, RowError
from quorum.samples.fields.chat import is_conversation
from quorum.samples.fields.parse import from_text
from quorum.samples.rows import Row

REST = "_rest"  # a column of JSON with everything that the other columns cannot hold
READ_ROWS = 256
GROUP_ROWS = 4096


def read_parquet(path: Path, stream: BinaryIO) -> Iterator[tuple[int, dict[str, Any]]]:
    """Yield (row number from 1, record). Raises RowError for a damaged file."""
    from pyarrow import ArrowInvalid, parquet

    number = 0
    try:
        with parquet.ParquetFile(stream) as file:
            for batch in file.iter_batches(batch_size=READ_ROWS):
                for record in batch.to_pylist():
                    number += 1
                    yield number, _fields(record) if REST in record else _with_messages(record)
    except (ArrowInvalid, OSError) as error:
        raise RowError(path, number + 1, f"the Parquet file is damaged ({error}). Write it again.") from error


def read_arrow(path: Path, stream: BinaryIO) -> Iterator[tuple[int, dict[str, Any]]]:
    """Yield (row number from 1, record) of an Arrow file, as `save_to_disk` of the datasets library writes it."""
    from pyarrow import ArrowInvalid, PythonFile, ipc, memory_map

    number = 0
    try:
        with memory_map(str(path)) if path.is_file() else PythonFile(stream, "r") as file:
            is_stream = file.read(6) != b"ARROW1"
            file.seek(0)
            source = ipc.open_stream(file) if is_stream else ipc.open_file(file)
            batches = source if is_stream else map(source.get_batch, range(source.num_record_batches))
            for batch in batches:
                for start in range(0, batch.num_rows, READ_ROWS):
                    for record in batch.slice(start, READ_ROWS).to_pylist():
                        number += 1
                        yield number, _with_messages(record)
    except (ArrowInvalid, OSError) as error:
        raise RowError(path, number + 1, f"the Arrow file is damaged ({error}). Write it again.") from error


def _with_messages(record: dict[str, Any]) -> dict[str, Any]:
    """Parse chats whose messages are JSON texts, as the datasets library stores them if their keys differ."""
    for name, value in record.items():
        if isinstance(value, list) and value and all(isinstance(part, str) and part.startswith("{") for part in value):
            messages = list(map(from_text, value))
            record[name] = messages if is_conversation(messages) else value
    return record


def write_parquet(rows: Iterable[Row], file: BinaryIO) -> int:
    """Write one column per canonical field, plus `REST`, and return the number of rows.

    Parquet does not distinguish null from absent, and every row has the same columns. Explicit nulls and unknown fields
    therefore go into `REST`, so that reading returns the same rows.
    """
    import pyarrow as pa
    from pyarrow import parquet

    types = {int: pa.int64(), float: pa.float64(), bool: pa.bool_(), str: pa.string()}
    schema = pa.schema([(name, types[kind]) for name, kind in _column_types().items()])
    number, source = 0, iter(rows)
    with parquet.ParquetWriter(file, schema, compression="zstd") as writer:
        while group := list(itertools.islice(source, GROUP_ROWS)):
            number += len(group)
            try:
                writer.write_table(pa.Table.from_pylist([_columns(row) for row in group], schema=schema))
            except (pa.ArrowInvalid, OverflowError) as error:
                raise InputError(
                    f"Parquet cannot hold a whole number of 2**63 or more ({error}). Write .jsonl instead."
                ) from error
    return number


def write_parquet_records(records: Callable[[], Iterator[dict[str, Any]]], file: BinaryIO) -> int:
    """Write any records, each field as a column, and return their number. Values of different types become JSON.

    Args:
        records: gives the records. They are read twice, first for the types of the columns.
    """
    import pyarrow as pa
    from pyarrow import parquet

    types: dict[str, Any] = {}
    for group in _groups(records()):
        for name in dict.fromkeys(name for record in group for name in record):
            types[name] = _common_type(types.get(name, pa.null()), [record.get(name) for record in group])
    schema = pa.schema([(name, types[name] or pa.string()) for name in types])
    number = 0
    with parquet.ParquetWriter(file, schema, compression="zstd") as writer:
        for group in _groups(records()):
            number += len(group)
            for name in (name for name, type_ in types.items() if type_ is None):
                group = [{**record, name: _text(record.get(name))} for record in group]
            writer.write_table(pa.Table.from_pylist(group, schema=schema))
    return number


def _groups(records: Iterator[dict[str, Any]]) -> Iterator[list[dict[str, Any]]]:
    while group := list(itertools.islice(records, GROUP_ROWS)):
        yield group


def _common_type(known: Any, values: list[Any]) -> Any:
    """The type that holds a column's values so far and these; None if there is none."""
    import pyarrow as pa

    if known is None:
        return None
    try:
        schemas = [pa.schema([("", kind)]) for kind in (known, pa.array(values).type)]
        return pa.unify_schemas(schemas, promote_options="permissive").field(0).type
    except pa.ArrowInvalid, pa.ArrowTypeError, OverflowError:
        return None


def _text(value: Any) -> str | None:
    return value if isinstance(value, str | None) else json.dumps(value, ensure_ascii=False)


def _column_types() -> dict[str, type]:
    types = {
        **dict.fromkeys(("sample", "num_generated_tokens", "seed"), int),
        **dict.fromkeys(("reward_model_score", "temperature"), float),
        "symbolic_correct": bool,
    }
    return {name: types.get(name, str) for name in (*Row.model_fields, REST)}


def _columns(row: Row) -> dict[str, Any]:
    values = {name: getattr(row, name) for name in Row.model_fields if name in row.model_fields_set}
    rest = {name: None for name, value in values.items() if value is None}
    rest.update(row.model_extra or {})
    return {**values, REST: json.dumps(rest) if rest else None}


def _fields(record: dict[str, Any]) -> dict[str, Any]:
    fields = {name: value for name, value in record.items() if value is not None and name != REST}
    return fields | (json.loads(record[REST]) if record[REST] else {})
