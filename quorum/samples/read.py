"""Read files of any known tool as canonical rows."""

import contextlib
import itertools
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache, partial
from pathlib import Path
from typing import Any

from pydantic import ValidationError

from quorum.errors import IN_MEMORY, InputError, RowError, place_of
from quorum.samples.detection.detect import AHEAD, REMEDY, Detector, advice_if_none_correct, check_options
from quorum.samples.detection.plain_tables import MAX_BAD
from quorum.samples.detection.trial import RecordReader, UnclearFile
from quorum.samples.fields.parse import SAME_NAMES, Raw, field_error, parse_object, shown, shown_keys
from quorum.samples.formats.archives import Archives
from quorum.samples.formats.contents import Contents, contents_of
from quorum.samples.formats.sources import STDIN, data_files, raw_records, unpacked
from quorum.samples.importers.base import Fields, Numbering, Origin, Place
from quorum.samples.importers.canonical import CANONICAL
from quorum.samples.importers.nemo_skills import NEMO_SKILLS, check_same_problem, ends_early, group_of, seed_of
from quorum.samples.importers.table import TableLayout
from quorum.samples.importers.trainers import TRL, VERL
from quorum.samples.key_table import KeyTable, Seen
from quorum.samples.open_reasoning import OpenReasoning, Source
from quorum.samples.rank_scores import score_fields, with_score_fields
from quorum.samples.rows import (
    DEFAULT_OPTIONS,
    TRANSFORMS,
    ReadCounts,
    ReadOptions,
    Row,
    ScoreConverter,
    ScoreRange,
    Transform,
)
from quorum.samples.steps import Steps, step_of, without_run_fields

Records = Callable[[Path], Iterator[tuple[int, Raw]]]  # file to its records, each with its line
Mend = Callable[[Fields, Mapping[str, Any]], Fields]  # corrects a row, given its record
MAX_TRIED_BYTES, MAX_TRIED_ROWS = 32 << 20, 50_000  # of a file with a bad row, to see whether skipping helps
FAILED = "Rollouts that failed or were dropped are left out: {:,}."
NO_SAMPLE = "Skipped the {} record, which has none of the columns that the others have."


def read_rows(
    paths: Sequence[Path],
    *,
    options: ReadOptions = DEFAULT_OPTIONS,
    counts: ReadCounts | None = None,
    one_step: bool = False,
) -> Iterator[Row]:
    """Read files of samples as canonical rows. Streams: only one record per open file is in memory.

    Rows come in the order of the files and their lines. NeMo-Skills' seed files, given together, are read in lockstep,
    and their rows come problem by problem.

    Two equal rows with the same key (id, sample) count as one; lm-evaluation-harness, for example, repeats rows for
    each filter. Two different rows with the same key are an error. In a training run, each step has its own keys.

    Args:
        paths: files, folders (all data files in them, sorted), or `-` for standard input.
        options: see ReadOptions.
        counts: updated as rows are consumed.
        one_step: refuse samples of several training steps, because the caller would let them vote together.

    Raises:
        InputError: immediately, for a bad path or option.
        RowError: while rows are consumed, at the first bad row, unless `options.skip_bad_rows`.
    """
    counts = ReadCounts() if counts is None else counts
    rows = placed_rows(paths, options=options, counts=counts, one_step=one_step)
    return distinct_rows(rows, options=options, counts=counts)


def read_records(
    records: Sequence[Mapping[str, Any]],
    *,
    options: ReadOptions = DEFAULT_OPTIONS,
    counts: ReadCounts | None = None,
    one_step: bool = False,
) -> Iterator[Row]:
    """Like `read_rows`, for records in memory. Error messages call the first record "row 1 of the data"."""
    counts = ReadCounts() if counts is None else counts
    check_options(options)
    rows = _transformed_rows(
        [IN_MEMORY],
        options,
        counts,
        lambda _: ((i, dict(record)) for i, record in enumerate(records, 1)),
        one_step=one_step,
    )
    return distinct_rows(rows, options=options, counts=counts)


def note_if_none_correct(
    paths: Sequence[Path], records: Sequence[Mapping[str, Any]], options: ReadOptions, counts: ReadCounts
) -> None:
    """Add a note that names the columns to check, because no sample is correct."""
    path = paths[0] if paths else IN_MEMORY
    if path.is_file() or not paths:
        ahead = raw_records(path) if paths else ((i, dict(record)) for i, record in enumerate(records, 1))
        with contextlib.suppress(InputError):
            counts.add_notes([advice_if_none_correct(path, ahead, without_run_fields(options))])


def placed_rows(
    paths: Sequence[Path], *, options: ReadOptions, counts: ReadCounts, one_step: bool = False
) -> Iterator[tuple[Row, Place]]:
    """Like `read_rows`, but yields each row with its place and keeps duplicates."""
    check_options(options)
    files = data_files([Path(path) for path in paths])
    if options.score_transform == "minmax" and STDIN in files:
        raise InputError(
            "--score-transform minmax reads its input twice, so it cannot read standard input. Name a file."
        )
    return _transformed_rows(files, options, counts, one_step=one_step)


def _transformed_rows(
    files: list[Path],
    options: ReadOptions,
    counts: ReadCounts,
    records: Records | None = None,
    *,
    one_step: bool,
) -> Iterator[tuple[Row, Place]]:
    """Read the files, after a first pass that finds the range of the scores if the transform needs it."""
    with Archives() as archives:
        files, records = unpacked(files, archives), records or partial(raw_records, archives=archives)
        if options.score_transform == "minmax":
            score_range = ScoreRange()
            for _ in _Reader(options, ReadCounts(), score_range, records).rows(files):
                pass
            transform: Transform = score_range.scaled
        else:
            transform = TRANSFORMS[options.score_transform]
        try:
            yield from _Reader(options, counts, transform, records).rows(files, one_step=one_step)
        except RowError as error:
            if not isinstance(error, UnclearFile):
                error.arguments = _options_to_skip(error.path, options, transform)
            raise


def _options_to_skip(path: Path, options: ReadOptions, transform: Transform) -> tuple[str, ...]:
    """The options that read a file without its bad rows; none if these are many. Large files are not tried."""
    if options.skip_bad_rows or not path.is_file() or path.stat().st_size > MAX_TRIED_BYTES:
        return ()
    counts, lines, is_labelled = ReadCounts(), set[int](), dict[str, bool]()
    try:
        rows = _Reader(replace(options, skip_bad_rows=True), counts, transform, raw_records).rows([path])
        for row, (_, line) in itertools.islice(rows, MAX_TRIED_ROWS):
            lines.add(line)
            is_labelled[row.id] = is_labelled.get(row.id) or (row.expected_answer, row.symbolic_correct) != (None, None)
    except InputError:
        return ()
    if not 0 < counts.num_bad_rows + len(counts.cut_files) <= MAX_BAD * max(len(lines), len(is_labelled)):
        return ()
    if options.need_answers and not any(is_labelled.values()):
        return ()
    lacks_answers = options.need_answers and not options.skip_unlabelled and not all(is_labelled.values())
    return ("--skip-bad-rows", *["--skip-unlabelled"] * lacks_answers)


_LONG_TEXT = 1_000  # characters
OTHER_MODEL = 1_000_000  # added to the sample numbers of another model's file that uses the same ones


def distinct_rows(rows: Iterable[tuple[Row, Place]], *, options: ReadOptions, counts: ReadCounts) -> Iterator[Row]:
    """Drop duplicates, reject conflicting rows, and count the rest; see `read_rows`.

    Files of several models may number their samples alike. The later ones get new numbers, so all samples vote. The
    same goes for a run with rounds and one without.
    """
    files, models, numbers = list[Path](), list[tuple[str, bool] | None](), dict[Path, int]()
    with contextlib.closing(KeyTable()) as keys:
        for row, (path, line) in rows:
            if path not in numbers:
                numbers[path] = len(files)
                files.append(path)
                models.append(_writer(row))
            try:
                content = _content_hash(row)
            except ValueError as error:
                _reject(_unwritable((path, line), error), options, counts)
                continue
            name = row.id if (step := step_of(row)) is None else f"{row.id}\0{step}"
            while True:
                seen, file, first_line = keys.add((name, row.sample), content=content, file=numbers[path], line=line)
                if seen is not Seen.CONFLICT or None in (row.model, models[file]) or _writer(row) == models[file]:
                    break
                row = row.model_copy(update={"sample": row.sample + OTHER_MODEL})
            if seen is Seen.NEW:
                counts.num_rows += 1
                counts.num_nan_scores += row.has_nan_score
                counts.num_stopped += row.is_stopped
                if row.is_blank:
                    found = shown_keys(row.model_extra or {}) or "no other fields"
                    counts.add_blank_row(
                        f"{place_of(path, line)}: no `generation` or `predicted_answer`; the row has {found}"
                    )
                yield row
            elif seen is Seen.SAME:
                counts.num_duplicates += 1
            else:
                first = place_of(files[file], first_line)
                problem = (
                    f"sample {row.sample} of problem {shown(row.id)} differs from the one at {first}. "
                    "Give each sample of a problem its own number; read runs that you want to compare separately."
                )
                _reject(RowError(path, line, problem), options, counts)


def _writer(row: Row) -> tuple[str, bool] | None:
    """The model of a row, and whether it wrote in rounds."""
    return None if row.model is None else (row.model, "parents" in (row.model_extra or {}))


def json_of(row: Row, place: Place, *, options: ReadOptions, counts: ReadCounts) -> bytes | None:
    """The row as a line of JSON; None if JSON cannot hold it and bad rows are skipped.

    Raises:
        RowError: JSON cannot hold it, and bad rows are not skipped.
    """
    try:
        return row.to_json().encode()
    except ValueError as error:
        _reject(_unwritable(place, error), options, counts)
        return None


def _unwritable(place: Place, error: ValueError) -> RowError:
    """The error for a value such as bytes, from Parquet or YAML."""
    return RowError(*place, f"a field cannot be written as JSON: {error}. {REMEDY}")


def _content_hash(row: Row) -> int:
    """32 bits that tell rows with the same key apart, within one process.

    Texts are hashed as they are, because writing them as JSON takes longer than reading them.

    Raises:
        ValueError: JSON cannot hold the row.
    """
    extra = row.model_extra or {}
    texts = {name: value for name, value in extra.items() if isinstance(value, str) and len(value) > _LONG_TEXT}
    rest = row.model_dump_json(exclude_unset=True, exclude={"generation", *texts})
    return hash((rest, row.generation, *texts.items())) & 0xFFFFFFFF


def _reject(error: RowError, options: ReadOptions, counts: ReadCounts) -> None:
    if not options.skip_bad_rows:
        raise error
    counts.add_bad_row(error)


class _Reader:
    """One pass over the files. Yields rows with their places, duplicates included."""

    def __init__(
        self,
        options: ReadOptions,
        counts: ReadCounts,
        transform: Transform,
        records: Records,
    ) -> None:
        self._detect = Detector(without_run_fields(options))
        self._detect_run = Detector(without_run_fields(options), is_run=True)
        self._options = options
        self._counts = counts
        chosen = ScoreConverter(step_score=options.step_score, transform=transform)
        self._chosen_scores = chosen
        self._ranked_by = None if options.score == "reward_model_score" else options.score
        self._scores = chosen if self._ranked_by is None else ScoreConverter(step_score="last", transform=lambda _: 0.0)
        self._keeps_scores = transform is TRANSFORMS[None]
        self._shared = defaultdict[float | None, Numbering](Numbering)  # by all files, for each step
        self._raw_records = records
        self._num_failed = 0

    def rows(self, files: list[Path], *, one_step: bool = False) -> Iterator[tuple[Row, Place]]:
        steps = Steps(files, self._options.fields or {}, one_step=one_step, work=self._options.records)
        open_reasoning = OpenReasoning(files, self._contents)
        groups: dict[Path, list[Path]] = {}
        for path in files:
            groups.setdefault(group_of(path), []).append(path)
        for group in groups.values():
            if len(group) > 1 and any(self._importer_of(path) is NEMO_SKILLS for path in group):
                yield from self._seed_files(group, steps)
            else:
                for path in group:
                    yield from self._file(path, steps, open_reasoning)
        steps.finish(self._counts)
        if self._num_failed:
            self._counts.add_notes([FAILED.format(self._num_failed)])
        self._counts.has_step_scores = self._chosen_scores.has_seen_steps

    def _file(self, path: Path, steps: Steps, open_reasoning: OpenReasoning) -> Iterator[tuple[Row, Place]]:
        records = steps.open(path, self._records(path))
        found = (self._detect_run if steps.is_run else self._detect)(path, records)
        if steps.column is None:  # the records may be a table inside the file's only object
            steps.find_column(iter(found.ahead))
        importer = found.reader
        self._counts.add_notes(found.notes)
        if importer is not None:
            self._counts.importers.setdefault(str(path), importer.name)
        if isinstance(importer, TableLayout) and importer.names not in self._counts.layouts:
            self._counts.layouts.append(importer.names)
            self._counts.unread_columns = self._counts.unread_columns or list(importer.unread)
        numbering = cache(lambda step: Numbering(samples=self._shared[step].samples, ids=self._shared[step].ids))
        source: Source = "run" if steps.is_run else "other"
        mend = partial(open_reasoning, source="trainer" if importer is VERL or importer is TRL else source)
        held: RowError | None = None  # about a record without samples, which may be the last one
        for number, (line, raw) in enumerate(itertools.chain(found.ahead, records)):
            if held is not None:
                self._reject(held)
                held = None
            step = steps.of(raw)
            origin = Origin(path, line, number, self._scores, numbering(step))
            try:
                rows = self._converted(raw, importer, origin, None if importer is CANONICAL else mend)
            except RowError as error:
                is_foreign = _is_foreign(raw, importer, error)
                self._counts.add_record(0 if is_foreign else None)
                if not is_foreign:
                    self._reject(error)
                elif number:
                    held = error
                else:
                    self._counts.add_notes([NO_SAMPLE.format("first")])
            else:
                self._num_failed += origin.num_failed
                if not rows or (steps.is_wanted(rows[0]) and steps.accepts(step, (path, line))):
                    self._counts.add_record(len(rows))
                    for row in steps.marked(rows, step, origin):
                        yield row, (path, line)
        if held is not None:
            self._counts.add_notes([NO_SAMPLE.format("last")])

    def _seed_files(self, paths: list[Path], steps: Steps) -> Iterator[tuple[Row, Place]]:
        """Read one NeMo-Skills run, a file per seed, in lockstep. The greedy run becomes the last sample."""
        paths = sorted(paths, key=lambda path: (seed_of(path) is None, seed_of(path)))
        greedy_sample = max(seed_of(path) or 0 for path in paths) + 1
        numbering = cache(lambda step: Numbering(samples=self._shared[step].samples))
        sources = [steps.open(path, self._records(path)) for path in paths]
        self._counts.importers.update({str(path): NEMO_SKILLS.name for path in paths})
        ended: set[Path] = set()
        for number in itertools.count():
            records = [next(source, None) for source in sources]
            if not any(records):
                return
            lines = [(path, *record) for path, record in zip(paths, records, strict=True) if record]
            for path in {path for path, record in zip(paths, records, strict=True) if not record} - ended:
                ended.add(path)
                self._reject(ends_early(path, lines[0][:2], number))
            first: tuple[Row, Place] | None = None
            for path, line, raw in lines:
                step = steps.of(raw)
                origin = Origin(path, line, number, self._scores, numbering(step))
                try:
                    (row,) = self._converted(raw, NEMO_SKILLS, origin)
                    if seed_of(path) is None:
                        row = row.model_copy(update={"sample": greedy_sample, "temperature": 0.0})
                    first = first or (row, (path, line))
                    check_same_problem(row, (path, line), first=first)
                except RowError as error:
                    self._counts.add_record(None)
                    self._reject(error)
                else:
                    if steps.accepts(step, (path, line)):
                        self._counts.add_record(1)
                        yield steps.marked([row], step, origin)[0], (path, line)

    def _converted(
        self, raw: Raw, importer: RecordReader | None, origin: Origin, mend: Mend | None = None
    ) -> list[Row]:
        """All rows of a record. One bad sample makes the whole record bad."""
        columns = importer.names if isinstance(importer, TableLayout) else SAME_NAMES
        try:
            if importer is CANONICAL and self._keeps_scores and isinstance(raw, bytes):
                return [self._with_chosen_score(Row.model_validate_json(raw))]
            record = parse_object(raw, origin.path, origin.line, remedy=REMEDY)
            if importer is None:
                raise ValueError(f"the first {AHEAD} rows are unreadable, so the format is unknown")
            samples = importer.convert(record, origin)
            if mend is not None:
                samples = (mend(fields, record) for fields in samples)
            rows = (Row.model_validate(with_score_fields(fields)) for fields in samples)
            return [self._with_chosen_score(row) for row in rows]
        except ValidationError as error:
            raise field_error(error, origin.path, origin.line, remedy=REMEDY, columns=columns) from error
        except ValueError as error:
            raise RowError(origin.path, origin.line, f"{error}. {REMEDY}") from error

    def _with_chosen_score(self, row: Row) -> Row:
        """Use the field that the user wants to rank by as the row's score."""
        name = self._ranked_by
        if name is None:
            return row
        value: Any = getattr(row, name, None)
        with contextlib.suppress(ValueError):
            value = float(value) if isinstance(value, str) else value  # as in CSV files
        steps = value if isinstance(value, list | tuple) else [value]
        if any(isinstance(step, bool) or not isinstance(step, int | float | None) for step in steps):
            raise ValueError(f"`{name}` must be a number to rank by; got {shown(value)}")
        return row.model_copy(update=score_fields(self._chosen_scores(value)))

    def _records(self, path: Path) -> Iterator[tuple[int, Raw]]:
        """The records of a file, up to where it becomes unreadable."""
        is_empty = True
        try:
            for record in self._raw_records(path):
                is_empty = False
                yield record
        except RowError as error:
            if not self._options.skip_bad_rows:
                raise
            self._counts.cut_files.append(str(error))
            return
        if is_empty:
            self._reject(RowError(path, 1, "the file is empty. Leave it out."))

    def _contents(self, path: Path) -> Contents:
        """What the first records of a file hold. A pipe can be read only once, so nothing is known about it."""
        is_pipe = path == STDIN or (path.exists() and not path.is_file())
        return Contents() if is_pipe else contents_of(path, lambda _: (each for each in self._raw_records(path)))

    def _importer_of(self, path: Path) -> RecordReader | None:
        """The importer for a file; None if its first records are unreadable, which reading reports later."""
        try:
            return self._detect(path, self._raw_records(path)).reader
        except InputError:
            return None

    def _reject(self, error: RowError) -> None:
        _reject(error, self._options, self._counts)


def _is_foreign(raw: Raw, reader: RecordReader | None, error: RowError) -> bool:
    """Whether a refused record of a plain table is readable, and holds no sample."""
    try:
        return isinstance(reader, TableLayout) and reader.is_foreign(
            parse_object(raw, error.path, error.line, remedy="")
        )
    except RowError:
        return False
