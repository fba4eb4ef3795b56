"""Training steps in the names of files and folders. A bare number may be a seed or a shard, so it needs a word."""

import re
from collections.abc import Callable, Sequence
from pathlib import Path

from quorum.errors import InputError
from quorum.samples.formats.contents import Contents

_NUMBER = r"(\d{1,12}(?:\.\d{1,4})?)(k(?![a-z]))?(?!\d|[-_]of[-_])"
_AFTER_WORD = r"(?<![a-z])(?<!max[-_])(?<!num[-_])(?:{})[-_= /]?"
_STAGE = re.compile(rf"(?:validation|test|seen|transfer)-{_NUMBER}(?:-graded)?-[0-9a-f]{{12}}")  # of self-training
_CERTAIN = tuple(re.compile(_AFTER_WORD.format(word) + _NUMBER) for word in ("(?:global)?step", "checkpoints?|ckpts?"))
# These also number sets of problems, such as the rounds of a contest.
_DOUBTFUL = tuple(re.compile(_AFTER_WORD.format(word) + _NUMBER) for word in ("iter|iteration", "epoch", "round"))
_PATTERNS = (*_CERTAIN, *_DOUBTFUL, _STAGE)
_BARE = re.compile(rf"\A\s*{_NUMBER}\s*\Z")
_ANY_NUMBER = r"\d+(?:\.\d+)?(?:k(?![a-z]))?"
_STAGE_HASH = re.compile(r"-[0-9a-f]{12}$")


def parse_step(value: object) -> float | None:
    """The step in a cell or a name: 500, "500" or "checkpoint-500". Whole numbers are `int`."""
    if type(value) is int:
        return value
    steps = (_last(pattern, str(value)) for pattern in (_BARE, *_PATTERNS))
    return next((step for step in steps if step is not None), None) if isinstance(value, str | float) else None


def steps_in_names(files: Sequence[Path], contents: Callable[[Path], Contents] | None = None) -> dict[Path, float]:
    """The step of each file whose path has one. In `epoch1_step200`, it is the number that differs most often.

    Args:
        contents: looks into a file. Then `iter`, `epoch` and `round` count only if the files look like a training run.

    Raises:
        InputError: no single number tells the steps apart.
    """
    options = [
        [_last(pattern, file.as_posix()) for file in files]
        for pattern in _PATTERNS
        if contents is None or pattern not in _DOUBTFUL or _counts_training(pattern, files, contents)
    ]
    best = max(options, key=lambda steps: len(set(steps) - {None}))
    complete = [steps for steps in options if None not in steps]
    if len(set(best)) < len(set(zip(best, *complete, strict=True))):
        raise InputError(
            f"names such as {files[-1]} count the training in two ways, and neither tells all files apart. Name "
            "files that differ in only one of the numbers, or pool them with --field step=none."
        )
    return {file: step for file, step in zip(files, best, strict=True) if step is not None}


def _counts_training(pattern: re.Pattern[str], files: Sequence[Path], contents: Callable[[Path], Contents]) -> bool:
    """Whether the numbered files have a reward, or repeat their problems, whose samples must not vote together."""
    first_of: dict[float | None, Path] = {}
    for file in files:
        first_of.setdefault(_last(pattern, file.as_posix()), file)
    numbered = [file for number, file in first_of.items() if number is not None]
    if not numbered or len(first_of) == 1:
        return False
    other = numbered[1] if len(numbered) > 1 else first_of[None]
    first, second = contents(numbered[0]), contents(other)
    return first.has_reward or first.shares_problems(second)


def names_step(path: Path) -> bool:
    """Whether a step stands anywhere in the path."""
    return any(pattern.search(path.as_posix().lower()) for pattern in _PATTERNS)


def series_of(path: Path) -> Path:
    """The shell pattern that a path shares with those of the other steps: `step-*/test/*-*-*/results.json`.

    Numbers before the first step stay, since they tell runs apart. Those after it are dates, seeds or shards.
    """
    parts = list(path.parts)
    first = next((i for i in range(len(parts)) if names_step(Path(*parts[: i + 1]))), len(parts) - 1)
    for i in range(max(first, 0), len(parts)):
        parts[i] = re.sub(_ANY_NUMBER, "*", _STAGE_HASH.sub("-" + "?" * 12, parts[i]))
    return Path(*parts)


def _last(pattern: re.Pattern[str], text: str) -> float | None:
    if not (found := pattern.findall(text.lower())):
        return None
    digits, thousands = found[-1]
    step = float(digits + "e3" * bool(thousands))
    return int(step) if step.is_integer() else step
