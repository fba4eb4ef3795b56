"""Checks on the files that commands read and write, made before the work starts, and messages about reading."""

import os
import shlex
import sys
from collections.abc import Sequence
from pathlib import Path

from quorum.errors import InputError, place_of
from quorum.reranking.display.numbers import counted
from quorum.runs.outputs import protect
from quorum.samples import ReadCounts
from quorum.samples.detection.trial import UnclearFile
from quorum.samples.formats.slices import file_and_slice
from quorum.samples.formats.sources import STDIN, data_files
from quorum.samples.output import NAMES
from quorum.samples.write import is_stream
from quorum.terminal import inert, say

STDIN_FILE = Path("/dev/stdin")
OUTPUT_HELP = f"file, whose name decides the format: {NAMES}"
OVERWRITE_HELP = "start over instead of resuming, and replace a file that this command did not write"


def output_file(name: str) -> Path | None:
    """The file that `--output` names; None for standard output, `-`."""
    return None if name == str(STDIN) else Path(name)


def check_folder(path: Path) -> None:
    """Check that a folder can be written to, or created.

    Raises:
        InputError: it cannot.
    """
    existing = next(folder for folder in (path, *path.absolute().parents) if folder.exists())
    if not existing.is_dir():
        raise InputError(f"cannot write to {path}: {existing} is a file, not a folder. Name another output with -o.")
    if not os.access(existing, os.W_OK | os.X_OK):
        raise InputError(f"cannot write to {path}: no permission to write in {existing}. Name another output with -o.")


def check_file(path: Path) -> None:
    """Check that a file can be written; see `check_folder`."""
    if path.is_dir():
        raise InputError(f"cannot write to {path}: it is a folder. Name a file in it with -o.")
    if not is_stream(path):
        check_folder(path.absolute().parent)


def check_outputs(paths: Sequence[Path | None], *outputs: Path | None) -> None:
    """Check that no output replaces an input, even under another name, or a file of the user; see `protected`.

    Every command calls this before its work. A pipe or a device may be both input and output.

    Args:
        paths: files, folders, or `-` for standard input, which may come from a file. None is skipped.
        outputs: files, or folders of files; None and `-` are standard output.

    Raises:
        InputError: an output is also an input or the user's file, or an input does not exist.
    """
    written = [output for output in outputs if output is not None and output.is_file()]
    inputs = [file_and_slice(path)[0] for path in paths if path is not None]
    for path in data_files(inputs) if written and inputs else ():
        source = STDIN_FILE if path == STDIN else path
        for output in written:
            if source.exists() and output.samefile(source):
                raise InputError(f"{output} is both input and output. Name another output with -o.")
    protect(*(output for output in outputs if output is not None and output != STDIN))


def choose_reading(error: InputError, arguments: Sequence[str]) -> list[str]:
    """Print a file's readings with their complete commands, and ask for one if the user is at a terminal.

    Args:
        error: what stopped the command.
        arguments: of the command.

    Returns:
        The arguments to run it with again; empty if the user chose none.

    Raises:
        InputError: the error, if it is of another kind.
    """
    if not isinstance(error, UnclearFile):
        raise error
    say(f"quorum: {place_of(error.path, 1)}: {error.described(shlex.join(['quorum', *arguments]))}")
    if str(STDIN) in arguments or not (sys.stdin and sys.stdin.isatty() and sys.stderr.isatty()):
        return []
    choices = {str(number): advice for number, advice in enumerate(error.advice, 1)}
    while True:
        print(
            f"\nRun which one? Enter its number ({', '.join(choices)}), or nothing to stop: ",
            end="",
            file=sys.stderr,
            flush=True,
        )
        reply = sys.stdin.readline().strip().rstrip(".")
        if not reply or reply in choices:
            return [*arguments, *choices[reply].arguments] if reply else []


def print_counts(counts: ReadCounts) -> None:
    """Print to standard error how many rows were read, and which were left out and why."""
    tools = ", ".join(sorted(set(counts.importers.values())))
    parts = [f"{counted(counts.num_rows, 'row')} from {counted(len(counts.importers), 'file')} ({tools})"]
    parts += [
        f"{counted(number, noun)} {what}"
        for number, noun, what in (
            (counts.num_duplicates, "duplicate", "dropped"),
            (counts.num_bad_rows, "bad row", "skipped"),
            (counts.num_nan_scores, "score", "NaN"),
        )
        if number
    ]
    print("; ".join(parts), file=sys.stderr)
    for note in counts.notes:
        print(inert(f"  {note}"), file=sys.stderr)
    for message in counts.cut_files:
        print(inert(f"  {message}"), file=sys.stderr)
    for message in counts.messages:
        print(inert(f"  skipped {message}"), file=sys.stderr)
