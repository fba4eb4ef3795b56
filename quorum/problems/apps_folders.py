"""APPS as its authors publish it: a folder for each split, and in it a folder for each problem."""

from collections.abc import Iterator
from pathlib import Path

from quorum.samples.fields.parse import Raw

_SPLITS = ("train", "test")
_FILES = ("question.txt", "input_output.json", "solutions.json", "starter_code.py")  # named like the fields on the hub


def split_folders(path: Path) -> list[Path]:
    """The splits that a path is or contains. Empty for anything but APPS."""
    folders = [path, *(path / split for split in _SPLITS)]
    return [folder for folder in folders if folder.is_dir() and any(folder.glob(f"*/{_FILES[0]}"))]


def split_records(folder: Path) -> Iterator[tuple[int, Raw]]:
    """The problems of a split, numbered from 1."""
    defaults = {"input_output": "", "split": folder.name if folder.name in _SPLITS else None}
    for number, question in enumerate(sorted(folder.glob(f"*/{_FILES[0]}")), 1):
        files = filter(Path.is_file, map(question.with_name, _FILES))
        yield number, defaults | {file.stem: file.read_text("utf-8-sig", "replace") for file in files}
