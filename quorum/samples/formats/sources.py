"""The raw records of a file, one at a time: JSON, CSV, Excel, YAML, Parquet, Arrow, and the logs of inspect_ai."""

import contextlib
import gzip
import io
import itertools
import re
import sys
import zlib
from collections.abc import Generator, Iterator
from compression import zstd
from pathlib import Path
from typing import Any, BinaryIO, cast

from quorum.errors import InputError, RowError
from quorum.samples.fields.parse import Raw
from quorum.samples.formats.archives import Archives, archive_of, is_archive
from quorum.samples.formats.contents import Contents, contents_of
from quorum.samples.formats.parquet import read_arrow, read_parquet
from quorum.samples.formats.records import JsonValues, is_delimited, read_delimited, read_eval_log
from quorum.samples.formats.run_folder import RunFolder, Selection, Skipped
from quorum.samples.formats.sheets import ARCHIVE, read_workbook
from quorum.samples.formats.text import UTF_16, Utf8

STDIN = Path("-")
MAX_RECORD_BYTES = 128 << 20  # a line of JSON, an object, or a document of YAML
MAX_YAML_DEPTH = 32
MAX_DEPTH = 7  # of the folders in which a run's files are looked for
MAX_PLACES = 3  # named in a message
BUFFER_BYTES = 1 << 18  # holds a line with long reasoning

# Summaries that Quorum and other tools write next to the samples. Reading a folder skips them.
_SUMMARY = re.compile(
    r"(results_.*|(.*_)?metrics|avg_result|config|report|metadata|summary|checkpoint|state|dataset_info|dataset_dict)\.json|"
    r"(run_config|stage|comparison)\.json|(per_problem|selections)\.jsonl|curves\.csv"
)
_HEAD_BYTES = 8192  # of a file, which tell its format
_DELIMITED, _ARROW = {".csv", ".tsv"}, {".arrow", ".feather"}
SHEETS = _DELIMITED | {".xlsx"}
_SUFFIXES = {".jsonl", ".ndjson", ".json", ".yaml", ".yml", ".parquet", ".eval"} | SHEETS | _ARROW
_STREAM = ("monitors", "file", "traces", "stream")  # where prime-rl writes its episodes
_PICKLES = (".pt", ".pth", ".pkl", ".pickle")
_NO_PICKLES = (
    "Quorum opens no pickles, such as slime's rollouts, because they can run code. Save the samples as JSON Lines with "
    "`step`, `prompt`, `response`, `label` and `reward`."
)
_HIDDEN = (".", "~$")  # as macOS and Excel leave them
_UNORDERED = {".parquet", ".eval", ".xlsx", *_ARROW}  # formats that are not read from start to end
_GZIP, _ZSTANDARD, _PARQUET, _BOM = b"\x1f\x8b", b"\x28\xb5\x2f\xfd", b"PAR1", b"\xef\xbb\xbf"
_NO_RECORD = re.compile(rb"\s*(?:```\s*\w*|#.*|//.*)?\s*", re.DOTALL)  # empty, a comment, or a fence of Markdown
_LFS_POINTER = b"version https://git-lfs.github.com/spec/"
_CORRUPT = (EOFError, gzip.BadGzipFile, zlib.error, zstd.ZstdError)


def data_files(paths: list[Path]) -> list[Path]:
    """Replace each folder in `paths` by its data files, sorted, and drop files that are listed twice.

    Raises:
        InputError: a path does not exist, or a folder has no data files, or it is unclear which of a run's to read.
    """
    return chosen_files(paths, may_choose=False).files


def chosen_files(paths: list[Path], *, may_choose: bool) -> Selection:
    """Like `data_files`, with what was left out.

    Args:
        may_choose: also leave out files with problems or solutions that do not belong to a run's steps. Only for a
            caller that tells the user.
    """
    files: dict[Path, Path] = {}
    skipped, pooled = list[Skipped](), list[str]()
    for path in paths:
        selection = _files_of(path, may_choose=may_choose)
        skipped += selection.skipped
        pooled += selection.pooled
        for file in selection.files:
            files.setdefault(file.resolve() if file != STDIN else file, file)
    if not files:
        raise InputError("no input files. Name at least one file or folder of samples.")
    return Selection(list(files.values()), skipped, pooled)


def _files_of(path: Path, *, may_choose: bool) -> Selection:
    if path == STDIN or archive_of(path) is not None:
        return Selection([path])
    if not path.exists():
        raise InputError(f"{path}: no such file or folder. Check the path.")
    if not path.is_dir():
        return Selection([path])
    if files := _trainer_samples(path):
        return Selection(files)
    inside = sorted(file for file in path.iterdir() if file.is_file())
    folders = sorted(each for each in path.iterdir() if each.is_dir() and not each.name.startswith(_HIDDEN))
    if (path / "dataset_dict.json").is_file() and not _data_among(inside) and len(folders) > 1:
        names = ", ".join(folder.name for folder in folders)
        raise InputError(f"{path}: the dataset has the splits {names}. Name one of them, such as {folders[-1]}.")

    run = RunFolder(path, file_contents, _data_among, may_choose=may_choose)
    data = list(filter(_is_data, inside))
    files = _data_among(inside) or list(filter(is_archive, inside))
    if files and not (folders and run.has_only_summaries(files)):
        return run.at_top(data, files, folders)
    has_one_folder = len(folders) == 1 and not folders[0].is_symlink()
    if has_one_folder and not files and not data:
        return _files_of(folders[0], may_choose=may_choose).inside(folders[0].name)
    if path / "completions" in folders and not files:  # TRL's, next to checkpoints
        return _files_of(path / "completions", may_choose=may_choose).inside("completions")
    below = list(filter(_is_data, _files_below(path)))
    if (selection := run.below(below)) is not None:
        return selection
    if files:
        return Selection(files)
    if has_one_folder:
        return _files_of(folders[0], may_choose=may_choose).inside(folders[0].name)
    places = list(dict.fromkeys(str(file.parent) for file in _data_among(below)))
    if places:
        raise InputError(
            f"{path}: the folder has no data files, and its subfolders name no training steps. Name those to read, "
            f"such as {' or '.join(places[:MAX_PLACES])}"
        )
    if any(file.suffix in _PICKLES for file in _files_below(path)):
        raise InputError(f"{path}: the folder has no data files. {_NO_PICKLES}")
    raise InputError(f"{path}: the folder has no data files ({', '.join(sorted(_SUFFIXES))}, optionally .gz or .zst).")


def _trainer_samples(folder: Path) -> list[Path]:
    """The samples in the output folder of `train self-training`, of prime-rl, or of TRL beside its model."""
    for stream in (folder.joinpath(*_STREAM[start:]) for start in range(len(_STREAM))):
        chunks = sorted(filter(_is_data, stream.glob("[0-9]*.jsonl*")), reverse=True)
        by_number = {file.name.partition(".")[0]: file for file in chunks}  # one that is being packed has two files
        if by_number:
            return sorted(by_number.values())
    if (folder / "analysis.json").is_file():
        for split, name in itertools.product(("test", "validation"), ("graded", "samples")):
            if files := sorted(folder.glob(f"stages/{split}-*/{name}.jsonl")):
                return files
    elif (folder / "training_args.bin").is_file():
        return sorted(folder.glob("completions/completions_*.parquet"))
    return []


def _files_below(folder: Path) -> list[Path]:
    """The files in a folder and its subfolders, sorted. A folder that has several names counts once, by its own."""
    files, seen, level = list[Path](), {folder.resolve()}, [folder]
    for _ in range(MAX_DEPTH):
        entries = list[Path]()
        for parent in level:
            with contextlib.suppress(PermissionError):
                entries += [entry for entry in sorted(parent.iterdir()) if not entry.name.startswith(_HIDDEN)]
        files += filter(Path.is_file, entries)
        level = []
        for entry in sorted(filter(Path.is_dir, entries), key=Path.is_symlink):
            if entry.resolve() not in seen:
                seen.add(entry.resolve())
                level.append(entry)
    return sorted(files)


def file_contents(path: Path) -> Contents:
    """What the first records of a file hold. A pipe can be read only once, so nothing is known about it."""
    if not path.is_file() and archive_of(path) is None:
        return Contents(may_have_solutions=True)
    return contents_of(path, raw_records)


def _is_data(file: Path) -> bool:
    return kind_of(file) in _SUFFIXES and not file.name.startswith(_HIDDEN)


def _data_among(files: list[Path]) -> list[Path]:
    """The files of a folder that may hold samples. Next to others, CSV files and workbooks are summaries."""
    files = [file for file in files if _is_data(file) and not _SUMMARY.fullmatch(file.name)]
    return [file for file in files if kind_of(file) not in SHEETS] or files


def unpacked(paths: list[Path], archives: Archives) -> list[Path]:
    """Replace each archive, or folder in one, by the data files in it and in its subfolders.

    Raises:
        InputError: an archive is damaged, beyond the limits, or has no data files.
    """
    files: list[Path] = []
    for path in paths:
        archive = archive_of(path)
        inside = [path] if archive is None else archives.files_in(path, archive)
        found = inside if inside == [path] else _data_among(inside) or [f for f in inside if kind_of(f) in _SUFFIXES]
        if not found:
            raise InputError(f"{path}: the archive has no data files there ({', '.join(sorted(_SUFFIXES))}).")
        files += found
    return files


def kind_of(path: Path) -> str:
    """The suffix that names the format: `.jsonl` for `a.jsonl.gz`."""
    return Path(path.stem if path.suffix in (".gz", ".zst") else path.name).suffix.lower()


def raw_records(path: Path, archives: Archives | None = None) -> Generator[tuple[int, Raw]]:
    """Yield (line, record) for each record of a file, with one record and a buffer in memory.

    Lines count from 1; Parquet and Arrow files have row numbers instead. The suffix decides for YAML, CSV, Arrow and
    `.eval`, and the first bytes for all others, and for CSV without a suffix, as from a pipe.

    Args:
        archives: have listed the path, if it lies in one. Without them, an archive's files are read one after another.

    Raises:
        RowError: the rest of the file cannot be read.
    """
    if archives is None and archive_of(path) is not None:
        with Archives() as archives:
            for file in unpacked([path], archives):
                yield from raw_records(file, archives)
        return
    line = 0
    with _opened(path, archives) as stream:
        try:
            for line, record in _records(path, stream):
                yield line, record
        except _CORRUPT as error:
            problem = "ends early" if isinstance(error, EOFError) else f"is damaged ({error})"
            text = f"the compressed file {problem}; only {line:,} lines can be read. Copy or compress it again."
            raise RowError(path, line + 1, text) from error


def _records(path: Path, stream: BinaryIO) -> Iterator[tuple[int, Raw]]:
    head = cast(bytes, stream.peek(1024))[:_HEAD_BYTES]  # type: ignore[attr-defined]
    kind = kind_of(path)
    if head.startswith(_LFS_POINTER):
        fix = f'Fetch the data with: git lfs pull --include "{path.name}"'
        raise RowError(path, 1, f"the file is a pointer of Git LFS, not the data. {fix}")
    if kind in _PICKLES:
        raise RowError(path, 1, _NO_PICKLES)
    if head.startswith(_PARQUET):
        return read_parquet(path, stream)
    if kind == ".eval":
        return read_eval_log(path, stream, max_bytes=MAX_RECORD_BYTES)
    if kind in _ARROW:
        return read_arrow(path, stream)
    if kind in {".yaml", ".yml"}:
        return _yaml(path, stream)
    if head.startswith(ARCHIVE):
        return read_workbook(path, stream)
    if head.startswith(UTF_16):
        stream = io.BufferedReader(Utf8(stream))
        head = stream.peek(1024)
    if head.startswith(_BOM):
        stream.read(len(_BOM))
        head = head[len(_BOM) :]
    if kind in _DELIMITED or (kind not in _SUFFIXES and is_delimited(head)):
        return read_delimited(path, stream)
    notes = list(itertools.takewhile(_NO_RECORD.fullmatch, head.splitlines(keepends=True)))
    start = head[len(b"".join(notes)) :].lstrip()
    first = start.split(b"\n")[0].strip()
    is_spread = (
        first == b"{" or first.endswith(b"},") or b"\r" in first
    )  # pretty-printed, part of an array, an old Mac's
    has_lines = not (start.startswith(b"[") or kind == ".json" or is_spread)
    if has_lines:
        return _json_lines(path, stream)
    stream.read(len(b"".join(notes)))
    return _json_values(path, stream, first_line=len(notes) + 1)


@contextlib.contextmanager
def _opened(path: Path, archives: Archives | None) -> Iterator[BinaryIO]:
    with contextlib.ExitStack() as stack:
        try:
            if archives is not None and path in archives:
                is_copied = kind_of(path) in _UNORDERED
                file = stack.enter_context(archives.opened(path, buffer_bytes=BUFFER_BYTES, is_copied=is_copied))
            else:
                file = sys.stdin.buffer if path == STDIN else stack.enter_context(path.open("rb", BUFFER_BYTES))
            assert isinstance(file, io.BufferedReader | io.BufferedRandom)
            head = file.peek(len(_ZSTANDARD))
        except OSError as error:
            raise InputError(f"{path}: cannot read the file: {error.strerror}") from error
        if head.startswith(_GZIP):
            yield cast(BinaryIO, stack.enter_context(gzip.GzipFile(fileobj=file)))
        elif head.startswith(_ZSTANDARD):
            yield cast(BinaryIO, stack.enter_context(zstd.ZstdFile(file)))
        else:
            yield file


def _json_lines(path: Path, stream: BinaryIO) -> Iterator[tuple[int, Raw]]:
    number = 0
    while True:
        number += 1
        line = stream.readline(MAX_RECORD_BYTES + 1)
        if not line:
            return
        if len(line) > MAX_RECORD_BYTES:
            problem = f"the line is longer than the limit of {MAX_RECORD_BYTES:,} bytes. Split the record."
            yield number, RowError(path, number, problem)
            while line and not line.endswith(b"\n"):  # only if bad rows are skipped
                line = stream.readline(1 << 20)
        elif (line := line.lstrip(b"\0")) and not _NO_RECORD.fullmatch(line):  # a crash can leave zero bytes
            yield number, line


def _json_values(path: Path, stream: BinaryIO, *, first_line: int) -> Iterator[tuple[int, Raw]]:
    values = JsonValues(stream, max_bytes=MAX_RECORD_BYTES, first_line=first_line)
    try:
        yield from values
    except ValueError as error:
        raise RowError(path, values.line, f"{error}.") from error


def _yaml(path: Path, stream: BinaryIO) -> Iterator[tuple[int, Raw]]:
    """The document of a YAML file. PyYAML's safe loader builds plain values, never objects."""
    import yaml  # type: ignore[import-untyped]  # ships no types

    loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
    try:
        text = stream.read(MAX_RECORD_BYTES + 1)
        if len(text) > MAX_RECORD_BYTES:
            raise RowError(path, 1, f"the document is longer than the limit of {MAX_RECORD_BYTES:,} bytes.")
        if text.strip() and not text.endswith(b"\n"):  # every dump ends with one, and half a file is valid YAML too
            last_line = text.count(b"\n") + 1
            raise RowError(path, last_line, "the file is cut off: it does not end with a line break.")
        _check_yaml(yaml.parse(text, Loader=loader), path)
        document = yaml.load(text, Loader=loader)
    except yaml.YAMLError as error:
        mark = getattr(error, "problem_mark", None)
        problem = f"invalid YAML: {getattr(error, 'problem', None) or error}"
        raise RowError(path, mark.line + 1 if mark else 1, problem) from error
    if isinstance(document, dict):
        yield 1, document
    elif document is not None:
        raise RowError(path, 1, f"the document must be a mapping of fields; got a {type(document).__name__}.")


def _check_yaml(events: Iterator[Any], path: Path) -> None:
    """Reject documents that could exhaust the loader: it recurses without a limit, and aliases multiply text."""
    import yaml

    depth = 0
    for event in events:
        depth += isinstance(event, yaml.CollectionStartEvent) - isinstance(event, yaml.CollectionEndEvent)
        line = event.start_mark.line + 1
        if depth > MAX_YAML_DEPTH:
            raise RowError(path, line, f"the document is nested deeper than {MAX_YAML_DEPTH} levels.")
        if isinstance(event, yaml.AliasEvent):
            raise RowError(path, line, f"YAML aliases are not supported; got *{event.anchor}. Write the value out.")
