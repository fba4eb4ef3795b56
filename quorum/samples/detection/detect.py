"""Find out how to read a file: as a known tool wrote it, or else as a plain table."""

import itertools
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from operator import eq
from pathlib import Path
from typing import Any

from quorum.errors import IN_MEMORY, InputError, RowError, unknown
from quorum.samples.detection.impossible import check_guess
from quorum.samples.detection.inference import readings
from quorum.samples.detection.known_names import MIN_ANSWERS, OPEN, Found, named_columns
from quorum.samples.detection.plain_tables import MAX_ADVICE, PlainTable, Unclear
from quorum.samples.detection.roles import is_gold
from quorum.samples.detection.tables import (
    ALL,
    Records,
    Tables,
    fitting_tables,
    joining_place,
    place_of_runs,
    several,
    table_at,
    with_model,
)
from quorum.samples.detection.trial import Advice, RecordReader, Trial, UnclearFile
from quorum.samples.detection.view import MAX_ROWS, Head
from quorum.samples.detection.warning_signs import other_accuracy, stated_accuracies
from quorum.samples.fields.columns import LISTED, NAMES, RUN_FIELDS, column_named
from quorum.samples.fields.parse import Raw, parse_object, shown_keys
from quorum.samples.fields.paths import scope_of
from quorum.samples.importers import named, tool_of
from quorum.samples.importers.table import TableLayout
from quorum.samples.rows import OUT_OF_RANGE, ReadOptions, Row

REMEDY = "Correct the row, or skip bad rows with --skip-bad-rows."
AHEAD, AHEAD_BYTES = 100, 8 << 20  # records that are read to find the columns of a table by their names
FAR_AHEAD, FAR_AHEAD_BYTES = 2_000, 32 << 20  # and by their content
MIN_REFUSED = 4  # records that a tool's importer refuses, before the file counts as a plain table

Numbered = tuple[int, Raw]  # a record with its line


def check_options(options: ReadOptions) -> None:
    """Raises InputError if there is no such importer, or `options.fields` has an unknown field."""
    tool = None if options.importer is None else named(options.importer)
    for name in options.fields or ():
        if name not in (*Row.model_fields, *RUN_FIELDS):
            raise unknown("--field", name, (*Row.model_fields, *RUN_FIELDS))
    if set(options.fields or ()) - set(RUN_FIELDS) and tool is not None:
        raise InputError(f"--field names the columns of plain tables. Leave out --from {options.importer}.")


@dataclass(slots=True)
class Detected:
    """What the first records of a file say about it.

    Attributes:
        reader: None if all of the records are unreadable.
        ahead: the records that were read to find it. If the file is one object with a table in it, all of the table's.
        notes: what users should know about how the file is read.
    """

    reader: RecordReader | None
    ahead: list[Numbered] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)


class _Ahead:
    """The first records of a file, raw and parsed."""

    def __init__(self, path: Path, records: Iterator[Numbered], options: ReadOptions) -> None:
        self.path, self.options, self._records = path, options, records
        self.raw, self.parsed = list[Numbered](), Records()
        self.is_whole, self._num_bytes = False, 0

    def read(self, num_records: int, num_bytes: int = AHEAD_BYTES) -> "_Ahead":
        """Read on, up to either limit. Raises RowError for an unreadable record, unless bad rows are skipped."""
        while not self.is_whole and len(self.raw) < num_records and (self._num_bytes <= num_bytes or len(self.raw) < 2):
            line, raw = next(self._records, (0, None))
            if raw is None:
                self.is_whole = True
                break
            self.raw.append((line, raw))
            self._num_bytes += _size(raw)
            try:
                self.parsed.append(parse_object(raw, self.path, line, remedy=REMEDY))
            except RowError:
                if not self.options.skip_bad_rows:
                    raise
        return self

    def table(self, *, is_run: bool = False) -> PlainTable:
        return PlainTable(Head(self.parsed), self.options, self.is_whole, is_run)


def _size(value: object) -> int:
    """About the number of bytes of a record, from the first elements of its lists."""
    if isinstance(value, dict):
        return sum(map(_size, value.values()))
    if isinstance(value, list):
        return len(value) * _size(value[0]) if value else 0
    return len(value) if isinstance(value, str | bytes) else 8


class Detector:
    """Detects files one after another. Files with the same columns, as in a folder of one run, are read alike."""

    def __init__(self, options: ReadOptions, *, is_run: bool = False) -> None:
        self._options, self._is_run = options, is_run
        self._layouts: dict[object, tuple[TableLayout, list[str]]] = {}

    def __call__(self, path: Path, records: Iterator[Numbered]) -> Detected:
        """Find the reader for a file.

        Raises:
            UnclearFile: the user has to choose a reading.
            InputError: a record is unreadable and bad rows are not skipped, or the file lacks something.
        """
        if tool := self._options.importer and named(self._options.importer):
            return Detected(tool)
        ahead = _Ahead(path, records, self._options)
        try:
            found = self._detected(ahead, is_inner=False)
            self._check_scores(found, path)
            return found
        except RowError as error:
            if ahead.parsed:
                self._advise_skipping(error, itertools.chain(ahead.raw, records))
            raise
        except Unclear as error:
            if error.advice:
                raise UnclearFile(path, str(error), error.advice) from error
            raise _error(path, str(error)) from error
        except ValueError as error:
            raise _error(path, f"{error}.") from error

    def _check_scores(self, found: Detected, path: Path) -> None:
        """Raise Unclear if the first scores need a transform, with all other options that the file needs then."""
        options = self._options
        if found.reader is None or options.score_transform or options.skip_bad_rows or options.score:
            return
        records = [parse_object(raw, path, line, remedy=REMEDY) for line, raw in found.ahead[:AHEAD]]
        trial = Trial(found.reader, records, path, options=options)
        if trial.raw_score is not None and not (options.need_answers and trial.num_unlabelled == trial.num_problems):
            raise Unclear(f"{OUT_OF_RANGE.format(trial.raw_score)}.", [trial.advice(options, is_whole=False)])

    def _advise_skipping(self, error: RowError, records: Iterator[Numbered]) -> None:
        """Raise UnclearFile if skipping the bad record is not enough, with all options that are needed."""
        if self._options.skip_bad_rows:
            return
        try:
            Detector(replace(self._options, skip_bad_rows=True), is_run=self._is_run)(error.path, records)
        except UnclearFile as unclear:
            advice = [replace(each, arguments=("--skip-bad-rows", *each.arguments)) for each in unclear.advice]
            question = f"{unclear.question} Also, line {error.line} is unreadable: {error.problem.removesuffix(REMEDY)}"
            raise UnclearFile(error.path, question.rstrip(), advice) from error
        except InputError:
            return

    def _detected(self, ahead: _Ahead, *, is_inner: bool) -> Detected:
        while not ahead.parsed and not ahead.is_whole and len(ahead.raw) < AHEAD:
            ahead.read(len(ahead.raw) + 1, FAR_AHEAD_BYTES * AHEAD)
        if not ahead.parsed:
            return Detected(None, ahead.raw)
        options = self._options
        tool = None if options.importer or options.fields else tool_of(ahead.parsed[0], ahead.path)
        if tool is not None and (self._works(tool, ahead) or self._works(tool, ahead.read(AHEAD))):
            return Detected(tool, ahead.raw)
        if tool is not None and len(ahead.parsed) < MIN_REFUSED and not options.need_answers:
            return Detected(tool, ahead.raw)
        try:
            if not is_inner and len(ahead.read(2).raw) == 1 and (inner := self._inner_table(ahead)) is not None:
                records = iter(enumerate(inner, 1))
                found = self._detected(_Ahead(ahead.path, records, options), is_inner=True)
                notes = [*found.notes, *self._notes_on_stated(ahead.parsed[0], inner, found.reader)]
                return replace(found, ahead=[*found.ahead, *records], notes=notes)
            layout, notes = self._layout(ahead)
        except ValueError as error:
            if tool is None or (isinstance(error, Unclear) and error.advice):
                raise
            return Detected(tool, ahead.raw)  # its messages say more
        is_better = tool is None or self._works(layout, ahead)
        return Detected(layout, ahead.raw, notes) if is_better else Detected(tool, ahead.raw)

    def _notes_on_stated(self, value: Mapping[str, Any], inner: Records, reader: RecordReader | None) -> list[str]:
        """A note if the object around a table without grades states another accuracy."""
        options = self._options
        if not (options.need_answers and options.grades_as_tried) or options.records is not None:
            return []
        if not isinstance(reader, TableLayout) or "symbolic_correct" in reader.columns or len(inner) > FAR_AHEAD:
            return []
        stated = stated_accuracies(value)
        return list(other_accuracy(stated, Trial(reader, inner, options=options))) if stated else []

    def _works(self, reader: RecordReader, ahead: _Ahead) -> bool:
        """Whether a reader finds what is needed. Other programs use some of a tool's names in their own way."""
        trial = Trial(reader, ahead.parsed, ahead.path)
        return trial.has_solutions and not (self._options.need_answers and trial.num_unlabelled == trial.num_problems)

    def _layout(self, ahead: _Ahead) -> tuple[TableLayout, list[str]]:
        table = ahead.read(AHEAD).table(is_run=self._is_run)
        key = tuple(table.head.paths)
        if key not in self._layouts:
            if self._options.need_answers and (table.has_grades or table.shows_little):  # later records may differ
                table = ahead.read(FAR_AHEAD, FAR_AHEAD_BYTES).table(is_run=self._is_run)
            if (guess := table.by_names()) is None:
                table = ahead.read(FAR_AHEAD, FAR_AHEAD_BYTES).table(is_run=self._is_run)
            layout, notes = guess or table.by_content()
            check_guess(table, layout)
            check = table.cross_check(table.columns_of(layout))
            if check and not check.is_unanimous and len(table.head.samples(layout.scope)) < MAX_ROWS:
                table = ahead.read(MAX_ROWS, FAR_AHEAD_BYTES).table(is_run=self._is_run)
            notes = [*notes, *table.doubts(layout)]
            self._layouts[key] = replace(layout, unread=_unread_columns(table.head, layout)), notes
        return self._layouts[key]

    def _inner_table(self, ahead: _Ahead) -> Records | None:
        """The records inside the only object of a file; None if the object is a record itself.

        Raises:
            ValueError: there are several tables to choose from, or none at the place that the user named.
        """
        (value,), options = ahead.parsed, self._options
        given = options.fields or {}
        if options.records is not None and (records := table_at(value, options.records)):
            return with_model(records, value)
        outer = [name for name, part in value.items() if not isinstance(part, list | dict)]
        if options.records is None and all(column_named(NAMES[name], outer) for name in ("problem", "expected_answer")):
            return None
        is_problem = column_named(NAMES["problem"], outer) or (
            column_named(NAMES["id"], outer) and column_named(LISTED, value)
        )
        needs = [{"generation", "predicted_answer"}, {"problem"} if is_problem else set()]
        graded = [{"expected_answer", "symbolic_correct"}]
        tables = (
            fitting_tables(value, lambda records: _has_columns(records, given, [*needs, *graded]))
            or fitting_tables(value, lambda records: _can_be_graded(records, given, is_problem=bool(is_problem)))
            or fitting_tables(value, lambda records: _has_columns(records, given, needs))
        )
        together = joining_place(value, tables) if len(tables) > 1 else None
        if options.records is not None:
            places = (
                f"Choose from {shown_keys([*(place or ALL for place in tables), *filter(None, [together])])}"
                if tables
                else "Leave out --records"
            )
            if list(tables) == [""]:
                places = "The file is one table, so leave out --records"
            raise ValueError(f"there are no records at `{shown_keys([options.records])}`. {places}")
        if _has_outer_reference(value, tables, given):
            return None
        if together and all(_is_one_problem(records, given) for records in tables.values()):
            return table_at(value, together)
        if len(tables) > 1:
            advice = self._advice_on_tables(value, tables, together)
            raise Unclear(f"{several(tables)}." + ("" if advice else " Choose one with --records."), advice)
        return next((with_model(records, value) for records in tables.values()), None)

    def _advice_on_tables(self, value: Mapping[str, Any], tables: Tables, together: str | None) -> list[Advice]:
        """The first tables on their own, and all together."""
        parts = itertools.islice(tables, MAX_ADVICE)
        each = [advice for place in parts for advice in self._table_advice(value, place, f"1 of {len(tables)} tables")]
        if together and (joined := self._table_advice(value, together, "all tables")):
            return [*each, *joined]
        if runs := place_of_runs(value, tables):
            return [*self._table_advice(value, runs, f"all {len(tables)} tables, each as a model"), *each]
        return each

    def _table_advice(self, value: Mapping[str, Any], place: str, extent: str) -> list[Advice]:
        records = table_at(value, place) or []
        table = PlainTable(Head(records[:FAR_AHEAD]), self._options, len(records) <= FAR_AHEAD)
        return [
            replace(advice, arguments=("--records", place, *advice.arguments), result=f"{advice.result} ({extent})")
            for advice in table.advice_as_named()
        ]


def _unread_columns(head: Head, layout: TableLayout) -> tuple[str, ...]:
    """The columns that hold no field, neither themselves nor in a part, and are not part of one."""
    read = layout.columns.values()
    columns = (c for c in head.columns() if not any(all(map(eq, c.path, path, strict=False)) for path in read))
    return tuple(dict.fromkeys(c.name for c in columns if c.filled and c.is_scalar and not c.is_mixed))


def _has_columns(records: Records, given: Mapping[str, str], needs: list[set[str]]) -> bool:
    """Whether names tell one field of each set."""
    try:
        found = named_columns(Head(records[:AHEAD]), given)
    except ValueError:
        return False
    return all(found.keys() & fields for fields in needs if fields) and _is_problem_level(found)


def _is_problem_level(found: Found) -> bool:
    """Whether a record has one problem, and is no run with a table of its own."""
    return not any(found[name].varies_within(None) for name in ("problem", "expected_answer") if name in found)


def _can_be_graded(records: Records, given: Mapping[str, str], *, is_problem: bool) -> bool:
    """Whether content tells a reading. Next to a text that may be a problem, it needs references for many problems."""
    try:
        found = readings(Head(records[:AHEAD]), given) if len(records) > 1 else []
    except ValueError:
        return False
    references = (reading.columns.get("expected_answer") for reading in found[:1])
    if is_problem and not any(c and is_gold(c) and c.num_distinct > MIN_ANSWERS for c in references):
        return False
    return any(reading.hits and _is_problem_level(reading.columns) for reading in found[:1])


def _has_outer_reference(value: Mapping[str, Any], tables: Tables, given: Mapping[str, str]) -> bool:
    """Whether the tables hold samples of one problem, whose expected answer stands beside them."""
    outer = {field: name for field, name in given.items() if field == "expected_answer"}
    try:
        reference = named_columns(Head([value]), outer).get("expected_answer")
    except ValueError:
        return False
    if reference is None or scope_of(reference.path) or not reference.filled:
        return False
    if not outer and reference.names[0] in OPEN[:2]:  # as in `"correct": 7`
        return False
    inner = [named_columns(Head(records[:AHEAD]), {}) for records in tables.values()]
    has_own = any("expected_answer" in found and is_gold(found["expected_answer"]) for found in inner)
    return not has_own and all(found["problem"].num_distinct <= 1 for found in inner if "problem" in found)


def _is_one_problem(records: Records, given: Mapping[str, str]) -> bool:
    found = named_columns(Head(records[:AHEAD]), given)
    return all(found[name].num_distinct <= 1 for name in ("problem", "expected_answer") if name in found)


def _error(path: Path, problem: str) -> InputError:
    return InputError(problem) if path == IN_MEMORY else RowError(path, 1, problem)


def advice_if_none_correct(path: Path, records: Iterator[Numbered], options: ReadOptions) -> str:
    """What to check if no sample of a file is correct: the columns that were read, and others that fit better."""
    found = Detector(options)(path, records)
    if not isinstance(found.reader, TableLayout) or "expected_answer" not in found.reader.columns:
        return "No sample is correct. If that is unexpected, look at a few rows of `quorum grade`."
    table = _Ahead(path, iter(found.ahead), options).read(FAR_AHEAD, FAR_AHEAD_BYTES).table()
    return f"No sample is correct. {table.note_if_none_correct(found.reader)}"
