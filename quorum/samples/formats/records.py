"""The raw records of JSON and .eval files and of delimited text, one at a time from a stream."""

import contextlib
import csv
import io
import itertools
import json
import os
import re
import zipfile
import zlib
from collections.abc import Callable, Container, Iterator
from compression.zstd import ZstdError
from pathlib import Path
from typing import Any, BinaryIO

from pydantic_core import from_json

from quorum.errors import RowError
from quorum.samples.fields.parse import shown
from quorum.samples.formats.sheets import MOST_ABOVE, Numbered, num_known, table_records
from quorum.samples.formats.text import TooLong, Utf8

CHUNK_BYTES, MAX_CHUNK_BYTES = 1 << 18, 16 << 20

# Everything that leaves the nesting depth unchanged: whole strings, and characters that are neither quote nor bracket.
# The first pattern for strings only stops at quotes, which is several times faster on LaTeX. It gives up where two
# backslashes precede a quote.
_FLAT = re.compile(rb"""(?:[^{}\[\]"]++|"(?:[^"]*+(?<=[^\\]\\)")*+[^"]*+(?<!\\)"|"(?:[^"\\]++|\\.)*+")*+""", re.DOTALL)
_BRACKETS = {b"{": 1, b"[": 1, b"}": -1, b"]": -1}
_TEXT = re.compile(rb'''"(?:[^"\\]++|\\.)*+"''')
_SPACE = re.compile(rb"[\s,]*")
_CONVERT_TEXTS = (
    'The file lists bare texts. Write one object per sample: {"problem": ..., "generation": ..., "expected_answer": '
    "...}. If a text is a whole chat, `generation` is what follows its last line `assistant`, and `problem` is the rest"
)


class JsonValues:
    """Split a stream into its JSON objects without parsing them. Holds one object and one chunk in memory.

    Iterating yields (line of the first byte, bytes of the object). Accepts objects in arrays, also nested ones, and
    consecutive objects, as in a pretty-printed file. Commas between objects are not checked. Text after such objects,
    such as a line with the accuracy, is yielded line by line, as bad records that can be skipped. So is a short
    text after an object in an array.

    Raises:
        ValueError: the stream is cut off, a value is not an object, or an object is longer than `max_bytes`. `line`
            says where.
    """

    def __init__(self, stream: BinaryIO, *, max_bytes: int, first_line: int = 1) -> None:
        self._stream = stream
        self._max_bytes = max_bytes
        self._buffer = b""
        self._start = 0  # of the unread part of the buffer
        self.line = first_line

    def __iter__(self) -> Iterator[tuple[int, bytes]]:
        depth, is_consecutive, has_objects = 0, False, False
        while (byte := self._next_byte()) and byte != b"`":  # the end of a fence of Markdown
            if byte == b"[" or (depth and byte == b"]"):
                depth += _BRACKETS[byte]
                self._skip_to(self._start + 1)
                continue
            if byte == b'"' and depth and has_objects and (text := _TEXT.match(self._buffer, self._start)):
                yield self.line, text[0]
                self._skip_to(text.end())
                continue
            if byte != b"{" and (depth or byte == b"]" or not is_consecutive):
                found = self._buffer[self._start : self._start + 40].decode(errors="replace")
                remedy = f". {_CONVERT_TEXTS}" if byte == b'"' else ""
                raise ValueError(f"each record must be a JSON object; got {found!r}{remedy}")
            end = self._object_end() if byte == b"{" else self._line_end()
            yield self.line, self._buffer[self._start : end]
            self._skip_to(end)
            is_consecutive, has_objects = not depth, True
        if depth and not byte:
            raise ValueError("the array is cut off: the file ends before the closing ]")

    def _line_end(self) -> int:
        while (end := self._buffer.find(b"\n", self._start)) < 0:
            self._check_length(len(self._buffer))
            if not self._read():
                return len(self._buffer)
        return end

    def _next_byte(self) -> bytes:
        """The next byte that is neither space nor comma; empty at the end of the stream."""
        while True:
            if match := _SPACE.match(self._buffer, self._start):
                self._skip_to(match.end())
            if self._start < len(self._buffer) or not self._read():
                return self._buffer[self._start : self._start + 1]

    def _object_end(self) -> int:
        """The end of the current object in the buffer. Reads more of the stream as needed."""
        position, depth = self._start, 0
        while True:
            flat = _FLAT.match(self._buffer, position)
            position = flat.end() if flat else position
            bracket = self._buffer[position : position + 1]
            if bracket in _BRACKETS:
                position += 1
                depth += _BRACKETS[bracket]
                if depth == 0:
                    self._check_length(position)
                    return position
                continue
            self._check_length(len(self._buffer))
            position -= self._start
            if not self._read():  # an unfinished string, or the end of the buffer
                raise ValueError("the JSON object is cut off: the file ends before its closing }")

    def _check_length(self, end: int) -> None:
        if end - self._start > self._max_bytes:
            raise ValueError(f"the object is longer than the limit of {self._max_bytes:,} bytes; split it")

    def _read(self) -> bool:
        """Move the unread part to the start of the buffer and append the next chunk; False at the end of the stream."""
        unread = self._buffer[self._start :]
        # Doubling the buffer copies a long object a few times instead of once per chunk.
        chunk = self._stream.read(min(max(CHUNK_BYTES, len(unread)), MAX_CHUNK_BYTES))
        self._buffer, self._start = unread + chunk, 0
        return bool(chunk)

    def _skip_to(self, position: int) -> None:
        self.line += self._buffer.count(b"\n", self._start, position)
        self._start = position


START = "_journal/start.json"  # the task and the model
_SAMPLE = re.compile(r"samples/.+\.json")
_PART = re.compile(r"(samples/.+_epoch_\d+)/.+")  # of a sample in several files, as newer versions write them
_SHELL, _ATTACHMENTS = "/sample.json", "/attachments/"
_DAMAGED = (zipfile.BadZipFile, zlib.error, ZstdError, EOFError, OSError, RuntimeError, ValueError)


def read_eval_log(path: Path, stream: BinaryIO, *, max_bytes: int) -> Iterator[tuple[int, bytes | RowError]]:
    """Yield (number from 1, log) for each sample: a log in the form of inspect_ai's `.json`, with only this sample.

    Nothing is unpacked to disk, and memory holds one sample of at most `max_bytes`.

    Raises:
        RowError: the file is not such a log, or is damaged.
    """
    try:
        num_bytes = stream.seek(0, os.SEEK_END)
        with zipfile.ZipFile(stream) as archive:
            entries = {entry.filename: entry for entry in archive.infolist()}  # a retried sample replaces the first
            if START not in entries:
                raise RowError(path, 1, f"the archive is not a log of inspect_ai: it has no {START}.")
            if sum(entry.compress_size for entry in archive.infolist()) > num_bytes:
                raise RowError(path, 1, "the archive is not valid: its files overlap.")
            head = _content(archive, entries[START], max_bytes).rstrip().removesuffix(b"}")
            samples = [
                entry for name, entry in entries.items() if _SAMPLE.fullmatch(name) and _is_sample(name, entries)
            ]
            for number, entry in enumerate(samples, 1):
                if entry.file_size > max_bytes:
                    yield number, RowError(path, number, f"{entry.filename} is longer than {max_bytes:,} bytes.")
                else:
                    sample = _content(archive, entry, max_bytes)
                    if b"attachment://" in sample and entry.filename.endswith(_SHELL):
                        sample = _with_attachments(sample, archive, entry.filename.removesuffix(_SHELL), max_bytes)
                    yield number, head + b', "samples": [' + sample + b"]}"
            if not samples:
                yield 1, head + b"}"
    except _DAMAGED as error:
        raise RowError(path, 1, f"the log is cut off or damaged ({error}). Copy it again.") from error


def _is_sample(name: str, entries: Container[str]) -> bool:
    """Whether a file has a whole sample, or the answer of a sample whose messages and events are in other files."""
    part = _PART.fullmatch(name)
    return part is None or part[1] + _SHELL not in entries or name == part[1] + _SHELL


def _with_attachments(sample: bytes, archive: zipfile.ZipFile, folder: str, max_bytes: int) -> bytes:
    """The sample with the long texts that it refers to by their number."""
    texts: dict[str, Any] = {}
    left = max_bytes
    for entry in archive.infolist():
        if entry.filename.startswith(folder + _ATTACHMENTS):
            left -= entry.file_size
            if left < 0:
                raise ValueError(f"the attachments of {folder} are longer than {max_bytes:,} bytes")
            start = int(Path(entry.filename).stem)
            part = from_json(_content(archive, entry, max_bytes))
            texts |= {str(number): text for number, text in enumerate(part, start)}
    return sample.rstrip().removesuffix(b"}") + b', "attachments": ' + json.dumps(texts).encode() + b"}"


def _content(archive: zipfile.ZipFile, entry: zipfile.ZipInfo, max_bytes: int) -> bytes:
    """The content of a file in the archive. Raises one of _DAMAGED if its size is not the declared one."""
    with archive.open(entry) as file:
        content = file.read(min(entry.file_size, max_bytes) + 1)
    if len(content) != entry.file_size:
        raise zipfile.BadZipFile(f"{entry.filename} does not have its declared size")
    return content


DELIMITERS = ",;\t|"
MAX_ROW_BYTES = 16 << 20  # of a row, which may have several lines
_LONGEST = 1 << 16  # characters of a line searched for names
_NAME = re.compile(r'"?[\w .:-]{1,40}"?')  # of a column
_SEPARATOR = re.compile(r'"?sep=(.)"?\s*', re.IGNORECASE)  # the first line of some files, for Excel


def is_delimited(head: bytes) -> bool:
    """Whether a file without a telling name starts with a line of column names."""
    header = next(iter(head.decode(errors="replace").splitlines()), "")
    names = header.split(_delimiter([header])[0])
    return _SEPARATOR.fullmatch(header) is not None or (len(names) > 1 and all(map(_NAME.fullmatch, names)))


def read_delimited(path: Path, stream: BinaryIO) -> Iterator[tuple[int, Any]]:
    """Yield (line, record or error) for each row. Cells are text; empty ones are None, and lists in JSON are lists.

    Raises:
        RowError: the rest of the file cannot be read.
    """
    source = Utf8(stream)
    source.limit = MAX_ROW_BYTES
    lines = io.TextIOWrapper(io.BufferedReader(source), encoding="utf-8-sig", newline="")
    with _explained(path, lambda: 1):
        above = list(itertools.islice(lines, MOST_ABOVE))
    separator = _SEPARATOR.fullmatch(above[0]) if above else None
    num_skipped = 1 if separator else 0
    delimiter, has_spaces = _delimiter(above[num_skipped:])
    delimiter = separator[1] if separator else delimiter
    csv.field_size_limit(MAX_ROW_BYTES)
    texts = itertools.chain(above[num_skipped:], lines)
    reader = csv.reader(texts, delimiter=delimiter, strict=True, skipinitialspace=has_spaces)

    def rows() -> Iterator[Numbered]:
        line = num_skipped + 1
        with _explained(path, lambda: line):
            for cells in reader:
                source.limit = MAX_ROW_BYTES
                yield line, cells
                line = num_skipped + reader.line_num + 1

    yield from table_records(path, rows(), has_commas=delimiter == ";")


@contextlib.contextmanager
def _explained(path: Path, line: Callable[[], int]) -> Iterator[None]:
    """Turn the errors of reading delimited text into a RowError at the current line."""
    try:
        yield
    except UnicodeDecodeError as error:
        found = shown(error.object[max(0, error.start - 20) : error.end + 20].decode(errors="replace"))
        fix = 'In Excel, save the file as "CSV UTF-8".'
        raise RowError(path, line(), f"the text {found}, here or further down, is not valid UTF-8. {fix}") from error
    except TooLong as error:
        fix = 'Check whether a quote (") is missing, or save the data as JSON Lines.'
        raise RowError(path, line(), f"the row is longer than the limit of {MAX_ROW_BYTES:,} bytes. {fix}") from error
    except csv.Error as error:
        fix = 'Write quotes inside a text twice (""), or save the data as JSON Lines.'
        raise RowError(path, line(), f"invalid CSV: {error}. {fix}") from error


def _delimiter(lines: list[str]) -> tuple[str, bool]:
    """The delimiter of the line with the column names, and whether spaces follow it.

    `csv.Sniffer` is misled by titles, by solutions of several lines, and by a name such as `Score (0,1)`.
    """
    counts = {
        (num_known([name.strip(' "') for name in line.split(delimiter)]), line.count(delimiter)): (delimiter, line)
        for line in reversed([line[:_LONGEST] for line in lines])
        for delimiter in reversed(DELIMITERS)
    }
    first = next((line for line in lines if line.strip()), "")
    best = max(counts, default=(0, 0))
    delimiter, line = counts[best] if best[0] > 1 else (max(DELIMITERS, key=first.count), first)
    return delimiter, line.count(f"{delimiter} ") == line.count(delimiter) > 0
