"""Training steps in the names of files and folders. A bare number may be a seed or a shard, so it needs a word."""

import re
from collections.abc import Sequence
from pathlib import Path

from quorum.errors import InputError

_NUMBER = r"(\d{1,12}(?:\.\d{1,4})?)(k(?![a-z]))?(?!\d|[-_]of[-_])"
_WORDS = ("(?:global)?step", "checkpoints?|ckpts?", "iter|iteration", "epoch", "round")
_PATTERNS = (
    *(re.compile(rf"(?<![a-z])(?<!max[-_])(?<!num[-_])(?:{word})[-_= /]?{_NUMBER}") for word in _WORDS),
    re.compile(rf"(?:validation|test|seen|transfer)-{_NUMBER}(?:-graded)?-[0-9a-f]{{12}}"),  # of `train self-training`
)
_BARE = re.compile(rf"\A\s*{_NUMBER}\s*\Z")
_STAGE_HASH = re.compile(r"-[0-9a-f]{12}$")


def parse_step(value: object) -> float | None:
    """The step in a cell or a name: 500, "500" or "checkpoint-500". Whole numbers are `int`."""
    if type(value) is int:
        return value
    steps = (_last(pattern, str(value)) for pattern in (_BARE, *_PATTERNS))
    return next((step for step in steps if step is not None), None) if isinstance(value, str | float) else None


def steps_in_names(files: Sequence[Path]) -> dict[Path, float]:
    """The step of each file whose path has one. In `epoch1_step200`, it is the number that differs most often.

    Raises:
        InputError: no single number tells the steps apart.
    """
    options = [[_last(pattern, file.as_posix()) for file in files] for pattern in _PATTERNS]
    best = max(options, key=lambda steps: len(set(steps) - {None}))
    if len(set(best)) < len(set(zip(best, *(steps for steps in options if None not in steps), strict=True))):
        raise InputError(
            f"names such as {files[-1]} count the training in two ways, and neither tells all files apart. Name "
            "files that differ in only one of the numbers, or pool them with --field step=none."
        )
    return {file: step for file, step in zip(files, best, strict=True) if step is not None}


def series_of(folder: Path) -> str | None:
    """The pattern that a folder shares with those of the other steps, such as `step-*`; None if it names no step."""
    if all(_last(pattern, folder.name) is None for pattern in _PATTERNS):
        is_numbered = folder.name.isdecimal() and parse_step(f"{folder.parent.name}/{folder.name}") == int(folder.name)
        return "*" if is_numbered else None
    return re.sub(_NUMBER, "*", _STAGE_HASH.sub("-" + "?" * 12, folder.name))


def _last(pattern: re.Pattern[str], text: str) -> float | None:
    if not (found := pattern.findall(text.lower())):
        return None
    digits, thousands = found[-1]
    step = float(digits + "e3" * bool(thousands))
    return int(step) if step.is_integer() else step
