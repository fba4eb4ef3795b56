"""The output of a long job: shards in a folder while the job runs, joined into one file at the end.

While `rows.jsonl` is incomplete, the folder `rows.jsonl.part` holds

- `manifest.json`: all settings that affect the rows,
- `.replaces`: the hash of the file that had the output's name when the run began,
- one shard per finished batch,
- one journal per batch that has begun, with the rows that are finished so far,
- unfinished files, the output itself included, so that a crash leaves nothing outside this folder.

When the rows are complete, `rows.jsonl.settings` keeps the manifest. Reading a folder of samples skips both names.
"""

import contextlib
import os
import shutil
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path
from types import TracebackType
from typing import Any, BinaryIO, Self

from quorum.errors import InputError
from quorum.runs.outputs import SETTINGS, check_replaceable, file_hash, has_record
from quorum.runs.resuming import COMMAND, LOCK, changed_options, json_hash, locked, read_record, write_record
from quorum.samples.formats.sources import STDIN, kind_of
from quorum.samples.output import JSON_LINES, check_output_name, write_table
from quorum.samples.rows import Row
from quorum.samples.write import atomic_file, is_stream, naming, remove_folder, remove_unfinished

SHARDS = ".part"  # after the name of an output
MANIFEST, REPLACES = "manifest.json", ".replaces"
_NAME_DIGITS = 20
_REMEDY = "Use the old settings, another -o, or --overwrite to start again."


@dataclass(frozen=True, slots=True)
class Shards:
    """The shards in a folder. Can be sent to worker processes on any machine that sees the folder.

    Attributes:
        folder: the folder with the shards.
        configuration: hash of the manifest.
    """

    folder: Path
    configuration: str

    def name(self, keys: Iterable[object]) -> str:
        """The file name of the shard with these row keys: a hash of the keys and the configuration."""
        return json_hash([self.configuration, list(keys)])[:_NAME_DIGITS] + ".jsonl"

    def write(self, name: str, lines: Iterable[str]) -> None:
        """Write a shard. It is complete and on disk when this returns, and absent if this fails."""
        with atomic_file(self.folder / name) as file:
            file.writelines(line.encode() + b"\n" for line in lines)

    def rows(self, name: str) -> list[Row]:
        """The rows of a shard; empty if the shard is missing or damaged."""
        try:
            lines = (self.folder / name).read_bytes().splitlines(keepends=True)
            return [Row.model_validate_json(line) for line in lines] if lines[-1:] and lines[-1].endswith(b"\n") else []
        except FileNotFoundError, ValueError:
            return []

    def journal(self, name: str) -> "Journal":
        """The journal of the batch whose shard has this name."""
        return Journal(self.folder / f"{name.partition('.')[0]}.journal")


@dataclass(frozen=True, slots=True)
class Journal:
    """The finished rows of an unfinished batch, kept one by one, so that a killed process loses none of them.

    Rows reach the disk when the system writes them there, so a power failure may lose the last seconds.
    """

    path: Path

    def rows(self) -> list[Row]:
        """The rows so far. Cuts off a last line that is incomplete."""
        try:
            content = self.path.read_bytes()
        except FileNotFoundError:
            return []
        end = content.rfind(b"\n") + 1
        if end < len(content):
            os.truncate(self.path, end)
        rows = []
        for line in content[:end].splitlines():
            with contextlib.suppress(ValueError):  # a damaged copy
                rows.append(Row.model_validate_json(line))
        return rows

    def add(self, *rows: Row) -> None:
        with naming(self.path), self.path.open("ab") as file:
            file.write(b"".join(row.to_json().encode() + b"\n" for row in rows))

    def remove(self) -> None:
        self.path.unlink(missing_ok=True)


def unfinished_settings(output: Path) -> dict[str, Any]:
    """The settings of the interrupted run that was writing a file; empty if there is none."""
    output = output.resolve()
    return read_record(output.with_name(output.name + SHARDS) / MANIFEST) or {}


def recorded_settings(output: Path) -> dict[str, Any]:
    """The settings that a finished or unfinished `ShardedFile` was made with; none if there is no such file."""
    output = output.resolve()
    unfinished = read_record(output.with_name(output.name + SHARDS) / MANIFEST)
    return unfinished or (output.exists() and read_record(output.with_name(output.name + SETTINGS))) or {}


def record_command(output: Path, command: Mapping[str, Any]) -> None:
    """Replace the entry COMMAND in the settings of a finished file, if it has any."""
    output = output.resolve()
    path = output.with_name(output.name + SETTINGS)
    if settings := read_record(path):
        write_record(path, {**settings, COMMAND: command})


class ShardedFile:
    """A file made from shards. Use it in a `with` block; after a crash, open it again to resume.

    Args:
        output: the file. For rows, its name decides the format; see `write_table`.
        settings: everything that affects the content, as JSON values. Shards made with other settings are never used.
        defaults: what a setting means that an older version did not record; see `changed_options`.
        overwrite: start again. An existing output stays until the new one replaces it.
        keeps_settings: keep the settings next to the finished output, and treat an output with the same settings as
            complete. Otherwise every run makes the output again, and only interrupted runs resume.

    Raises:
        InputError: the suffix is unknown, another process is writing the output, or it was made with other settings.
    """

    def __init__(
        self,
        output: Path,
        settings: Mapping[str, Any],
        *,
        defaults: Mapping[str, Any] | None = None,
        overwrite: bool = False,
        keeps_settings: bool = True,
    ) -> None:
        if output.is_dir():
            raise InputError(f"{output}: this is a folder. Give the name of a file.")
        if keeps_settings:
            if output == STDIN or is_stream(output):
                raise InputError(f"{output}: only a file can be resumed. Give the name of one with -o.")
            check_output_name(output)
        output = output.resolve() if output.is_symlink() else output  # shards must be on the same file system
        self._output = output
        self._settings = settings
        self._defaults = defaults or {}
        self._overwrite = overwrite
        self._keeps_settings = keeps_settings
        self._folder = output.with_name(output.name + SHARDS)
        self._old_folder = output.with_name(output.name + ".part.old")
        self._settings_file = output.with_name(output.name + SETTINGS)
        self.shards = Shards(self._folder, json_hash(settings))

    def __enter__(self) -> Self:
        shutil.rmtree(self._old_folder, ignore_errors=True)  # left by a run that was killed while cleaning up
        may_be_complete = self._keeps_settings and not self._overwrite and not self._folder.exists()
        self.is_complete = may_be_complete and self._output.exists()
        if self.is_complete:
            self._check_settings(self._settings_file)
            return self
        with contextlib.ExitStack() as stack:
            stack.enter_context(locked(self._folder, output=self._output))
            self._start()
            if not self.is_complete:
                self._lock = stack.pop_all()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if not self.is_complete:
            if self._folder.exists() and not self._has_begun():
                self._remove_shards()
            elif isinstance(error, KeyboardInterrupt):
                error.can_resume = True  # type: ignore[attr-defined]  # for the message of the command line
            self._lock.close()

    def finish_rows(self, names: Iterable[str], *, is_whole: bool = True) -> None:
        """Join the rows of these shards, in this order; see `finish`."""

        def write(file: BinaryIO) -> None:
            if kind_of(self._output) not in JSON_LINES:
                write_table((row for name in names for row in self.shards.rows(name)), file, name=self._output)
                return
            for name in names:
                with (self._folder / name).open("rb") as shard:
                    shutil.copyfileobj(shard, file)

        self.finish(write, is_whole=is_whole)

    def finish(self, write: Callable[[BinaryIO], object], *, is_whole: bool = True) -> None:
        """Write the output.

        Args:
            write: writes the whole output to a file.
            is_whole: whether all shards are there. If not, the shards stay for the next run.
        """
        with atomic_file(self._output, unfinished=self._folder) as file:
            write(file)
        if not is_whole:
            self._settings_file.unlink(missing_ok=True)  # it described the previous output
            return
        if self._keeps_settings:
            write_record(self._settings_file, self._settings, unfinished=self._folder)
        self._remove_shards()

    def _has_begun(self) -> bool:
        """Whether the folder has anything worth resuming: more than its settings, its lock and unfinished files."""
        return any(path.name != MANIFEST and not path.name.startswith(".") for path in self._folder.iterdir())

    def _remove_shards(self) -> None:
        remove_folder(self._folder, old=self._old_folder)

    def _start(self) -> None:
        """Resume with the shards in the folder, or empty the folder and start again."""
        manifest = self._folder / MANIFEST
        if manifest.exists() and self._has_begun() and not self._overwrite:
            recorded = self._check_settings(manifest)
            self.shards = Shards(self._folder, json_hash(recorded))  # an older version may have recorded fewer settings
            check_replaceable(self._output, released=self._replaced_hash())
            remove_unfinished(self._folder)
            return
        if self._keeps_settings and self._output.exists() and not self._overwrite:
            # A run with --overwrite was killed before it did anything, so the old output is still valid.
            self._check_settings(self._settings_file)
            self._remove_shards()
            if has_record(self._output):
                check_replaceable(self._output)
            self.is_complete = True
            return
        try:
            check_replaceable(self._output)
        except InputError:
            if not self._has_begun():
                self._remove_shards()
            raise
        for path in self._folder.iterdir():
            if path.is_dir():
                shutil.rmtree(path)
            elif path.name != LOCK:
                path.unlink()
        (self._folder / REPLACES).write_text(file_hash(self._output) or "")
        write_record(manifest, self._settings, unfinished=self._folder)

    def _replaced_hash(self) -> str | None:
        """The file that the interrupted run was going to replace. Runs of earlier releases did not note it."""
        try:
            return (self._folder / REPLACES).read_text()
        except FileNotFoundError:
            return None if has_record(self._output) else file_hash(self._output)

    def _check_settings(self, path: Path) -> dict[str, Any]:
        """The settings that the existing shards or output were made with.

        Raises:
            InputError: they differ from those of this run.
        """
        before = read_record(path)
        if before is None:
            raise InputError(
                f"{self._output}: the file exists, but not its settings, so it cannot be resumed. {_REMEDY}"
            )
        if changed := changed_options(before, self._settings, defaults=self._defaults):
            raise InputError(f"{self._output}: the file was made with other settings: {', '.join(changed)}. {_REMEDY}")
        return before
