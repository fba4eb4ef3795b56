"""Read problems by the name of a public set, from files, or from the Hugging Face hub."""

import itertools
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from pydantic import ValidationError

from quorum.errors import InputError, RowError, place_of, unknown
from quorum.problems.apps_folders import split_folders, split_records
from quorum.problems.sets import (
    ANY,
    APPS,
    ASDIV,
    GSM8K,
    HUMANEVAL,
    MATH,
    MATH500,
    MBPP,
    SVAMP,
    ProblemFields,
    ProblemRecord,
    ProblemRow,
    ProblemSet,
    mapped,
)
from quorum.samples.detection.tables import find_table
from quorum.samples.fields.columns import NAMES, column_named
from quorum.samples.fields.parse import Raw, field_error, parse_object, shown
from quorum.samples.formats.slices import WHOLE, file_and_slice
from quorum.samples.formats.sources import STDIN, data_files, kind_of, raw_records
from quorum.samples.rows import ReadCounts
from quorum.terminal import say

SETS = {problem_set.name: problem_set for problem_set in (GSM8K, MATH, MATH500, SVAMP, ASDIV, HUMANEVAL, MBPP, APPS)}


def detect(record: ProblemRecord) -> ProblemSet:
    """The set that a record belongs to; ANY if it is none of the known ones."""
    return next((problem_set for problem_set in SETS.values() if problem_set.matches(record)), ANY)


_REMEDY = "Correct the row, or leave out bad rows with `quorum data FILE --skip-bad-rows`."
MAX_BAD_SHARE = 0.2  # of a public set's rows. More mean that this is another set; APPS has many rows without tests
QUESTIONS = (*NAMES["problem"], "body")  # ASDiv's
_SPLITS = {"train": "train", "validation": "validation", "valid": "validation", "dev": "validation", "test": "test"}


@dataclass(frozen=True, kw_only=True)
class ProblemOptions:
    """How records become problem rows.

    Attributes:
        problem_set: the set that the records belong to; None detects it from the first record of each file. Users
            cannot correct a public set, so if it is named, a few bad rows are skipped.
        fields: row field -> name in the records. If given, no set is detected.
        split: keep only the rows that name this split, or whose file does. Rows without any split are refused, unless
            they are a copy of `problem_set`: this then says which of its splits they are.
        skip_bad_rows: count and skip bad rows instead of stopping at the first.
    """

    problem_set: ProblemSet | None = None
    fields: Mapping[str, str] | None = None
    split: str | None = None
    skip_bad_rows: bool = False


DEFAULT_PROBLEM_OPTIONS = ProblemOptions()


def read_problems(
    paths: Sequence[Path], *, options: ProblemOptions = DEFAULT_PROBLEM_OPTIONS, counts: ReadCounts | None = None
) -> Iterator[ProblemRow]:
    """Read files of problems as a stream, in the order of the files and their lines.

    A row without an id gets one from its set (or file), its split and its number, such as `gsm8k-test-0`. A file name
    with `train`, `validation`, `valid`, `dev` or `test` in it determines the split.

    Args:
        paths: files in any format of docs/formats.md; folders; or `-` for standard input. A file may have a slice,
            as in `p.csv[:40]`, which counts in the file's order and keeps the ids.
        options: see ProblemOptions.
        counts: updated as rows are consumed.

    Raises:
        InputError: immediately, for a bad path or option.
        RowError: while rows are consumed, at the first bad row, unless `options` say otherwise. A repeated id makes a
            row bad.
    """
    for name in options.fields or {}:
        if name not in ProblemRow.model_fields:
            raise unknown("--field", name, ProblemRow.model_fields)
    if options.fields is not None and "problem" not in options.fields:
        raise InputError("--field must say which field has the problem. Add --field problem=NAME.")
    slices: dict[Path, list[slice]] = {}
    for file, part in (file_and_slice(Path(path)) for path in paths):
        slices.setdefault(file, []).append(part)
    splits = {path: split_folders(path) for path in slices}
    folders, others = list(itertools.chain(*splits.values())), [path for path in splits if not splits[path]]
    files = [*(data_files(others) if others or not folders else []), *folders]
    reader = _ProblemReader(options, counts)
    return reader.checked(reader.files(files, slices))


def load_problems(
    problem_set: ProblemSet,
    *,
    hub: str | None = None,
    split: str | None = None,
    skip_bad_rows: bool = False,
    counts: ReadCounts | None = None,
) -> Iterator[ProblemRow]:
    """Load a public set with the `datasets` library, from its cache or the network.

    Args:
        problem_set: the set to load.
        hub: another name on the hub, or a folder, to load without the set's configurations.
        split: the split's name on the hub; None for the set's main split.
        skip_bad_rows: skip any number of bad rows. A few are always skipped.
        counts: updated as rows are consumed. Without it, skipped rows are reported on standard error.

    Raises:
        InputError: the set cannot be loaded.
        RowError: after the last row, if many records do not belong to the set.
    """
    name, configs = (hub, (None,)) if hub else (problem_set.hub, problem_set.configs)
    assert name is not None
    split = split or problem_set.main_split
    options = ProblemOptions(problem_set=problem_set, split=split, skip_bad_rows=skip_bad_rows)
    records = (record for config in configs for record in _hub_records(name, config=config, split=split))
    reader = _ProblemReader(options, counts)
    return reader.checked(reader.records(Path(name), enumerate(records, 1), name=problem_set.name, split=split))


def report_skipped(counts: ReadCounts) -> None:
    """Say how many bad rows were skipped, and name the first ones."""
    if counts.num_bad_rows:
        total = counts.num_rows + counts.num_bad_rows
        say(f"leaving out {counts.num_bad_rows:,} of {total:,} problems, which cannot be used:")
    for message in counts.messages:
        say(f"  {message.removesuffix(_REMEDY).rstrip()}")


def _hub_records(name: str, *, config: str | None, split: str) -> Iterator[dict[str, Any]]:
    from datasets import load_dataset

    try:
        if "{split}" in name:
            records = load_dataset("json", data_files=name.format(split=split), split="train")
        else:
            records = load_dataset(name, config, split=split)
    except Exception as error:  # several libraries raise different types, depending on their versions
        reason = (str(error).strip().splitlines() or ["no message"])[0]
        raise InputError(
            f"{f'{name} ({config})' if config else name}: cannot load the split {split!r} with the datasets library: "
            f"{type(error).__name__}: {reason} Check the name, the split and the network, or read a local file with "
            "--input FILE."
        ) from error
    yield from records


class _ProblemReader:
    """One pass over files or records. Remembers the ids."""

    def __init__(self, options: ProblemOptions, counts: ReadCounts | None) -> None:
        self._options = options
        self._counts = ReadCounts() if counts is None else counts
        self._reports = counts is None
        self._first_error: RowError | None = None
        self._places: dict[str, tuple[Path, int]] = {}
        self._numbers: dict[str, int] = {}
        self._other_splits: set[str] = set()

    def checked(self, rows: Iterator[ProblemRow]) -> Iterator[ProblemRow]:
        """The rows, and then an error if more were skipped than a public set can explain."""
        yield from rows
        if self._first_error is None or self._options.skip_bad_rows:
            return
        if self._counts.num_bad_rows > MAX_BAD_SHARE * (self._counts.num_rows + self._counts.num_bad_rows):
            raise self._first_error
        if self._reports:
            report_skipped(self._counts)

    def files(self, files: list[Path], slices: Mapping[Path, list[slice]]) -> Iterator[ProblemRow]:
        for path in files:
            stem = "stdin" if path == STDIN else path.name.removesuffix(".gz").removesuffix(kind_of(path))
            rows = self.records(path, _records(path), name=stem, split=split_in_name(path.name))
            parts = slices.get(path, [WHOLE])
            yield from rows if WHOLE in parts else _sliced(list(rows), parts, path)
        if self._other_splits and not self._counts.num_rows:
            raise unknown("split", str(self._options.split), sorted(self._other_splits))

    def records(
        self, path: Path, records: Iterable[tuple[int, Raw]], *, name: str, split: str | None
    ) -> Iterator[ProblemRow]:
        problem_set = self._options.problem_set
        if problem_set is not None:
            split = split or self._options.split
        for line, raw in records:
            try:
                record = parse_object(raw, path, line, remedy=_REMEDY)
                problem_set = problem_set or (ANY if self._options.fields else detect(record))
                prefix = _id_prefix(name if problem_set is ANY else problem_set.name, split)
                self._numbers[prefix] = self._numbers.get(prefix, -1) + 1
                defaults = {"id": f"{prefix}-{self._numbers[prefix]}", "split": split}
                row = self._row(record, problem_set, path, line, defaults=defaults)
            except RowError as error:
                if not self._options.skip_bad_rows and self._options.problem_set is None:
                    raise
                self._first_error = self._first_error or error
                self._counts.add_bad_row(error)
                continue
            if self._is_in_split(row, path, line):
                self._counts.num_rows += 1
                yield row

    def _is_in_split(self, row: ProblemRow, path: Path, line: int) -> bool:
        wanted = self._options.split
        if wanted is None:
            return True
        if row.split is None:
            raise InputError(
                f"{place_of(path, line)}: neither the row nor the file's name has a split, so --split cannot choose. "
                f'Add a column `split`, or take slices instead, such as "{path}[:40]" and "{path}[40:]".'
            )
        if _SPLITS.get(row.split, row.split) == _SPLITS.get(wanted, wanted):
            return True
        self._other_splits.add(row.split)
        return False

    def _row(
        self, record: dict[str, Any], problem_set: ProblemSet, path: Path, line: int, *, defaults: ProblemFields
    ) -> ProblemRow:
        try:
            fields = mapped(record, self._options.fields) if self._options.fields else problem_set.fields(record)
            missing = {name: value for name, value in defaults.items() if fields.get(name) is None and value}
            if isinstance(steps := fields.get("num_steps"), str) and steps.isdecimal():  # as in CSV
                missing["num_steps"] = int(steps)
            row = ProblemRow.model_validate({**fields, **missing})
        except ValidationError as error:
            raise field_error(error, path, line, remedy=_REMEDY) from error
        except ValueError as error:
            raise RowError(path, line, f"{error}. {_REMEDY}") from error
        first = self._places.setdefault(row.id, (path, line))
        if first != (path, line):
            raise RowError(path, line, f"the id {shown(row.id)} was already used at {first[0]}:{first[1]}. {_REMEDY}")
        return row


def _sliced[Item](rows: list[Item], parts: Sequence[slice], path: Path) -> list[Item]:
    """The rows of a file that are in one of the slices. Raises InputError if there are none."""
    chosen = sorted({number for part in parts for number in range(len(rows))[part]})
    if not chosen:
        raise InputError(f"{path}: the slice leaves none of its {len(rows):,} problems. Choose another one.")
    return [rows[number] for number in chosen]


def sliced_records(path: Path, part: slice) -> list[dict[str, Any]]:
    """The records in a slice of a file, with all their columns. Problems get the ids that they have in the whole file.

    Raises:
        InputError: the file cannot be read, or the slice is empty.
    """
    records = [parse_object(raw, path, line, remedy=_REMEDY) for line, raw in _records(path)]
    if records and _has_question(records) and column_named((*NAMES["id"], *NAMES["generation"]), records[0]) is None:
        records = [{"id": row.id, **record} for row, record in zip(read_problems([path]), records, strict=True)]
    return _sliced(records, [part], path)


def _records(path: Path) -> Iterator[tuple[int, Raw]]:
    """The records of a file. If it is one JSON object without a question, they are the table in it."""
    records = split_records(path) if path.is_dir() else raw_records(path)
    if kind_of(path) != ".json":
        yield from records
        return
    ahead = list(itertools.islice(records, 2))
    if len(ahead) == 1 and not isinstance(ahead[0][1], RowError):
        value = parse_object(ahead[0][1], path, ahead[0][0], remedy=_REMEDY)
        if not _has_question([value]):
            try:
                inner = find_table(value, _has_question)
            except ValueError as error:
                text = str(error).replace("Choose one with --records", "Save one of them as a file, such as")
                raise RowError(path, 1, f"{text}.") from error
            ahead = ahead if inner is None else list(enumerate(inner, 1))
    yield from itertools.chain(ahead, records)


def _has_question(records: Sequence[Mapping[str, Any]]) -> bool:
    return column_named(QUESTIONS, records[0]) is not None


def _id_prefix(name: str, split: str | None) -> str:
    """The name and the split, unless the name contains the split."""
    return name if split is None or split in re.split(r"[-_. ]", name) else f"{name}-{split}"


def split_in_name(name: str) -> str | None:
    """The split in a file name, such as test for `gsm8k_test.jsonl`; None if there is none, or more than one."""
    found = {_SPLITS[part] for part in re.split(r"[^a-z]+", name.lower()) if part in _SPLITS}
    return found.pop() if len(found) == 1 else None
