"""Choose the files with the samples of a training run, in its folder as it lies on disk.

Files are judged in series: those whose paths differ only in their step, such as `step_*/summary.json`.
"""

import itertools
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path

from quorum.errors import InputError
from quorum.samples.formats.contents import Contents
from quorum.samples.formats.step_names import names_step, parse_step, series_of, steps_in_names

NO_SOLUTIONS = "summaries, or files without solutions"
NO_STEP = "no step in the name"
REPEATED = "they repeat samples of `all`"
TRAINING = "training samples, next to held-out ones"
RARE = "most steps have no such file"
IN_SUBFOLDERS = "the folder itself has samples; name these to follow the run"

_OF_TRAINER = re.compile(r"\d+\.jsonl|completions_\d+\.parquet")  # verl's and TRL's, whose steps are in a column
_SPLIT = re.compile(r"(?<![a-z])(train(?:ing)?|val|valid|validation|evals?|test|dev)(?![a-z])")
_DOCUMENTS = (".json", ".yaml", ".yml")

Series = dict[Path, list[Path]]  # the pattern, relative to the folder -> its files


@dataclass(frozen=True, slots=True)
class Skipped:
    """Files or folders that were left out; `pattern` is relative to the folder that was named."""

    pattern: str
    reason: str


@dataclass(frozen=True, slots=True)
class Selection:
    """The files to read, and those left out. `pooled` names series that have the same problems at the same steps."""

    files: list[Path]
    skipped: list[Skipped] = field(default_factory=list)
    pooled: list[str] = field(default_factory=list)

    def inside(self, folder: str) -> "Selection":
        """The same, with patterns that start one folder higher."""
        skipped = [Skipped(f"{folder}/{each.pattern}", each.reason) for each in self.skipped]
        return Selection(self.files, skipped, [f"{folder}/{pattern}" for pattern in self.pooled])


class RunFolder:
    """A folder that may hold a training run.

    Args:
        contents: looks into a file.
        by_name: keeps the files whose names are not those of summaries.
        may_choose: see `chosen_files`.
    """

    def __init__(
        self,
        folder: Path,
        contents: Callable[[Path], Contents],
        by_name: Callable[[list[Path]], list[Path]],
        *,
        may_choose: bool,
    ) -> None:
        self._folder, self._contents, self._by_name, self._may_choose = folder, cache(contents), by_name, may_choose
        self._skipped: list[Skipped] = []

    def has_only_summaries(self, files: list[Path]) -> bool:
        return not any(map(self._has_samples, self._series(files).values()))

    def at_top(self, data: list[Path], files: list[Path], folders: list[Path]) -> Selection:
        """The files directly in the folder. `files` are those of `data` that are not named like summaries."""
        steps_below = [each for each in folders if self._has_step(each) or each.name == "completions"]
        self._skipped = [Skipped(f"{pattern}/", IN_SUBFOLDERS) for pattern in self._series(steps_below)]
        return self._run_among(data) or Selection(files, self._skipped)

    def below(self, data: list[Path]) -> Selection | None:
        """The samples among all data files in the folder and below; None if they form no run.

        Raises:
            InputError: it is unclear which files to read.
        """
        self._skipped = []
        return self._run_among(data) or self._only_folder(data)

    def _run_among(self, data: list[Path]) -> Selection | None:
        if not any(map(self._has_step, data)):
            return None
        series = self._series(data)
        with_samples = self._with_samples(series)
        in_steps = {pattern: files for pattern, files in with_samples.items() if self._has_step(files[0])}
        if not in_steps:
            return None
        self._skip(series.keys() - with_samples.keys(), series, NO_SOLUTIONS)
        others = {pattern: files for pattern, files in with_samples.items() if pattern not in in_steps}

        # prime-rl writes the samples that it trained on once more, to `effective`
        repeated = [
            p for p in in_steps if p.parent.name == "effective" and p.parent.with_name("all") / p.name in series
        ]
        self._skip(repeated, in_steps, REPEATED)
        is_choosing = self._may_choose and self._has_several_steps(in_steps)
        if is_choosing:
            self._skip(_training_beside_held_out(in_steps), in_steps, TRAINING)
        self._check_one_place(in_steps)
        for pattern in self._rare(in_steps, may_skip=is_choosing):
            self._skip([pattern], in_steps, RARE)

        # Files of the same kind in `final` or `base` must not go unnoticed: they are read, or else named.
        alike = {} if is_choosing else {p: files for p, files in others.items() if _is_alike(p, files, in_steps)}
        self._skip(others.keys() - alike.keys(), others, NO_STEP)
        files = sorted(itertools.chain(*in_steps.values(), *alike.values()))
        return Selection(files, self._skipped, self._pooled(in_steps) if is_choosing else [])

    def _only_folder(self, data: list[Path]) -> Selection | None:
        """The files of the only subfolder with samples, whose steps may be in a column."""
        at_top = self._by_name([file for file in data if file.parent == self._folder])
        if any(file.suffix not in _DOCUMENTS or self._has_problems([file]) for file in at_top):
            return None
        series = self._series(data)
        with_samples = self._with_samples(series)
        if not self._may_choose or len({pattern.parent for pattern in with_samples}) != 1:
            return None
        self._skip(series.keys() - with_samples.keys(), series, NO_SOLUTIONS)
        return Selection(sorted(itertools.chain(*with_samples.values())), self._skipped)

    def _series(self, paths: Iterable[Path]) -> Series:
        series: Series = {}
        for path in paths:
            relative = path.relative_to(self._folder)
            if self._is_numbered(relative):
                relative = series_of("step" / relative).relative_to("step")
            elif self._has_step(path):
                relative = series_of(relative)
            series.setdefault(relative, []).append(path)
        return series

    def _has_step(self, path: Path) -> bool:
        relative = path.relative_to(self._folder)
        return names_step(relative) or self._is_numbered(relative) or _OF_TRAINER.fullmatch(path.name) is not None

    def _is_numbered(self, relative: Path) -> bool:
        """Whether the folder's own name makes a bare number a step, as in `checkpoints/500`."""
        number = relative.parts[0]
        return number.isdecimal() and parse_step(f"{self._folder.name}/{number}") == int(number)

    def _with_samples(self, series: Series) -> Series:
        """The series that pass the first test that any passes."""
        by_name = set(self._by_name(list(itertools.chain(*series.values()))))
        tests: tuple[Callable[[list[Path]], bool], ...] = (
            lambda files: files[0] in by_name and self._has_samples(files),
            lambda files: _may_be_results(files[0]) and self._has_samples(files),
            lambda files: files[0] in by_name and self._has_problems(files),  # with bare answers under other names
            lambda files: files[0] in by_name and files[0].suffix not in _DOCUMENTS,
        )
        for test in tests:
            if found := {pattern: files for pattern, files in series.items() if test(files)}:
                return _without_documents(found)
        return {}

    def _has_samples(self, files: Sequence[Path]) -> bool:
        """Whether a series may have solutions. Unless the caller tells what is skipped, problems count too."""
        if any(contents.may_have_solutions for contents in self._looks(files)):
            return True
        return not self._may_choose and self._has_problems(files)

    def _has_problems(self, files: Sequence[Path]) -> bool:
        return any(contents.problems or contents.references for contents in self._looks(files))

    def _looks(self, files: Sequence[Path]) -> Iterator[Contents]:
        return map(self._contents, (files[0], files[len(files) // 2], files[-1]))

    def _has_several_steps(self, series: Series) -> bool:
        """Not for `round1` and `round2` of a contest, whose `final` is as much part of it."""
        numbered = [files for files in series.values() if len(files) > 1 and _OF_TRAINER.fullmatch(files[0].name)]
        if any(self._contents(files[0]).has_step_column for files in numbered):  # or else, they are shards
            return True
        return any(len(set(self._steps(files))) > 1 for files in series.values())

    def _steps(self, files: list[Path]) -> Iterable[float]:
        try:
            return steps_in_names(files, self._contents).values()
        except InputError:  # the reader says so, unless the user pools the steps
            return ()

    def _pooled(self, series: Series) -> list[str]:
        """Two series with the same problems, such as those of two models. Seeds and shards are one series."""
        for one, other in itertools.combinations(series, 2):
            if self._contents(series[one][0]).shares_problems(self._contents(series[other][0])):
                return [one.as_posix(), other.as_posix()]
        return []

    def _check_one_place(self, series: Series) -> None:
        places = sorted({pattern.parent for pattern in series})
        if len(places) > 1:
            raise InputError(
                f"{self._folder}: the folder holds several series of steps: {', '.join(map(str, places))}. Name one "
                f"of them, such as {self._folder / places[-1]}"
            )

    def _rare(self, series: Series, *, may_skip: bool) -> list[Path]:
        """Files in under half of the steps' folders, next to one that all have."""
        counts = {pattern: len({file.parent for file in files}) for pattern, files in series.items()}
        num_steps = len({file.parent for files in series.values() for file in files})
        common = [pattern for pattern, count in counts.items() if count == num_steps]
        rare = [pattern for pattern, count in counts.items() if common and 2 * count < num_steps]
        if rare and not may_skip:
            raise InputError(
                f"{series[rare[0]][0]}: most steps have no such file, so it may belong to another run. Name the files "
                f"to read, such as {self._folder / common[0]}"
            )
        return rare

    def _skip(self, patterns: Iterable[Path], series: Series, reason: str) -> None:
        """Remove the patterns from the series, and note why."""
        for pattern in sorted(patterns):
            files = series.pop(pattern)
            name = pattern if len(files) > 1 else files[0].relative_to(self._folder)
            self._skipped.append(Skipped(name.as_posix(), reason))


def _may_be_results(file: Path) -> bool:
    """Tables and names such as `results_step20.json` are mostly summaries, but may be all that a run has."""
    return file.name.startswith("results") or file.suffix in (".csv", ".tsv")


def _without_documents(series: Series) -> Series:
    """In a step's folder, a JSON or YAML document next to files of rows is a summary, even if it quotes samples."""
    with_rows = {pattern.parent for pattern in series if pattern.suffix not in _DOCUMENTS and pattern.parent.name}
    return {p: files for p, files in series.items() if p.suffix not in _DOCUMENTS or p.parent not in with_rows}


def _training_beside_held_out(series: Series) -> list[Path]:
    """The series of training samples, if another one has held-out samples of several steps."""
    training, has_held_out = [], False
    for pattern, files in series.items():
        splits = _SPLIT.findall(pattern.as_posix().lower())
        if splits and not splits[-1].startswith("train"):
            has_held_out = has_held_out or len(files) > 1
        elif splits or "rollout" in pattern.as_posix().lower():
            training.append(pattern)
    return training if has_held_out else []


def _is_alike(pattern: Path, files: list[Path], in_steps: Series) -> bool:
    """Whether files without a step lie next to those of the steps, or have their name."""
    places = {each.parent for each in in_steps}
    return pattern.parent in places or any(files[0].match(each.name) for each in in_steps if each.parent.name)
