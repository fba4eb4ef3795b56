"""Tell the steps of a training run apart while its files are read, so that their samples never vote together."""

import contextlib
import itertools
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from quorum.errors import InputError, NeedsOption, RowError, place_of, unknown
from quorum.samples.detection.detect import AHEAD, Numbered
from quorum.samples.detection.known_names import NONE
from quorum.samples.detection.step_column import holds_steps, named_like_step
from quorum.samples.fields.columns import RUN_FIELDS, value_of
from quorum.samples.fields.parse import Raw, parse_object, shown_keys
from quorum.samples.formats.sources import file_contents
from quorum.samples.formats.step_names import parse_step, steps_in_names
from quorum.samples.importers.base import Origin, Place
from quorum.samples.rows import ReadCounts, ReadOptions, Row

STEP = "training_step"  # the field of a row
WORK, TRAINING, HELD_OUT = "work", "train", "eval"  # the field that tells these two kinds of a run's samples apart
POOLING = "If these are no training steps, pool them with --field step=none."  # ends the note on their source
MAX_LISTED = 8


def step_of(row: Row) -> float | None:
    step = (row.model_extra or {}).get(STEP)
    return None if step is None else parse_step(step)


def work_of(row: Row) -> str | None:
    """Whether a sample of a run was drawn for TRAINING or on HELD_OUT problems; None if the log does not say."""
    work = (row.model_extra or {}).get(WORK)
    return work if work in (TRAINING, HELD_OUT) else None


def without_run_fields(options: ReadOptions) -> ReadOptions:
    """The options for finding the other columns. `--field step=...` does not make a tool's file a plain table."""
    fields = {field: name for field, name in (options.fields or {}).items() if field not in RUN_FIELDS}
    return replace(options, fields=fields or None)


class Steps:
    """Finds the step of each record, in a column or else in the path of its file.

    Args:
        fields: of the user. `step` is a column, the number of the only step to read, or "none".
        one_step: refuse several steps. Otherwise, rows get the field `STEP`.
        work: the kind of samples to read, if a log has those of TRAINING and HELD_OUT ones.

    Attributes:
        column: with the steps of the current file.
    """

    def __init__(
        self, files: Sequence[Path], fields: Mapping[str, str], *, one_step: bool, work: str | None = None
    ) -> None:
        self._work, self._works = work, set[str]()
        given = fields.get("step", "")
        self.is_off, self._one_step = given == NONE, one_step
        self._chosen = parse_step(given) if given[:1].isdecimal() else None
        is_column = self._chosen is None and not self.is_off
        self._given = given if is_column else ""
        self._taken = set(fields.values())
        self._names: dict[Path, float] = {}
        self._mixed_note: str | None = None
        if self._chosen is not None:
            self._names = steps_in_names(files)
        elif not self.is_off and not self._given:
            names_reward = fields.get("reward", NONE) != NONE
            names = steps_in_names(files, None if names_reward else file_contents)
            if len(set(names.values())) > 1:
                self._names = names
            elif 0 < len(names) < len(files):
                self._mixed_note = _mixed_note(files, names)
        self._holds_steps: dict[str, bool] = {}  # decided once, so that all files are read alike
        self._places: dict[float | None, Place] = {}  # of the first record of each step
        self._sources: dict[str, None] = {}
        self.column: str | None = None
        self._of_file: float | None = None

    @property
    def is_run(self) -> bool:
        """Whether the current file has steps."""
        return self.column is not None or self._of_file is not None

    def open(self, path: Path, records: Iterator[Numbered]) -> Iterator[Numbered]:
        """Start a file, and return all its records."""
        self.column, self._of_file = None, self._names.get(path)
        if self.is_off:
            return records
        head = self.find_column(records)
        if self.column and len(head) == 1 and (step := self.of(head[0][1])) is not None:
            self._of_file = step  # the only object of a file may hold a table
        return itertools.chain(head, records)

    def find_column(self, records: Iterator[Numbered]) -> list[Numbered]:
        """Look for the column in the first records, and return those that were read."""
        head = list(itertools.islice(records, 2))  # the first may hold the run's settings
        candidates = (named_like_step(_parsed(raw)) for _, raw in head)
        name = self._given or next(filter(None, candidates), None)
        if name and not self.is_off and (self._given or name not in self._taken):
            if name not in self._holds_steps:
                head += itertools.islice(records, AHEAD)
                self._holds_steps[name] = bool(self._given) or holds_steps(name, [_parsed(raw) for _, raw in head])
            self.column = name if self._holds_steps[name] else None
        return head

    def of(self, raw: Raw) -> float | None:
        step = parse_step(value_of(_parsed(raw), self.column)) if self.column else None
        return self._of_file if step is None else step

    def accepts(self, step: float | None, place: Place) -> bool:
        """Note the step of a record with samples, and tell whether to use them."""
        if step not in self._places:
            self._places[step] = place
            if step is not None:
                self._sources[self._source(step, place[0])] = None
        if self._chosen is not None:
            return step == self._chosen
        return not self._one_step or len(self._places) == 1

    def is_wanted(self, row: Row) -> bool:
        """Note the kind of a sample, and tell whether it is the one that the user chose."""
        work = work_of(row)
        if work is None:
            return True
        self._works.add(work)
        return self._work in (None, work)

    def marked(self, rows: list[Row], step: float | None, origin: Origin) -> list[Row]:
        """The rows with their step. Pooled rows that had one get new numbers, since each step counts from 0."""
        if step is not None:
            return rows if self._one_step else [row.model_copy(update={STEP: step}) for row in rows]
        return [
            row if step_of(row) is None else row.model_copy(update={STEP: None, "sample": origin.next_sample(row.id)})
            for row in rows
        ]

    def finish(self, counts: ReadCounts) -> None:
        """Note where the steps came from. Raises InputError if they are not what the caller or the user asked for."""
        self._check_work()
        steps, source = sorted(step for step in self._places if step is not None), " and ".join(self._sources)
        listed = ", ".join(map(str, steps)) if len(steps) <= MAX_LISTED else f"{steps[0]} to {steps[-1]}"
        if self._chosen is not None:
            if self._chosen not in steps:
                fix = f"The steps are {listed}." if steps else "They name no steps, so leave out --field step."
                raise InputError(f"the samples have no step {self._chosen}. {fix}")
            counts.add_notes([f"Read only training step {self._chosen}, from {source}."])
        elif None in self._places and (steps or self._given):
            raise InputError(
                f"{place_of(*self._places[None])}: no training step in {source or f'`{shown_keys([self._given])}`'}. "
                "Give these samples a step's number, leave them out, or pool all samples with --field step=none."
            )
        elif len(steps) > 1 and self._one_step:
            raise NeedsOption(
                f"the samples come from {len(steps):,} training steps ({listed}, from {source}), which must not vote "
                f"together. `quorum report` shows them all. Choose one with --field step={steps[-1]}, or pool them "
                "with --field step=none.",
                ("--field", f"step={steps[-1]}"),
            )
        elif len(steps) > 1:
            counts.add_notes([f"Read {len(steps):,} steps ({listed}) from {source}. {POOLING}"])
        elif self._mixed_note and not steps:
            counts.add_notes([self._mixed_note])

    def _check_work(self) -> None:
        if self._work is not None and self._works and self._work not in self._works:
            raise unknown("--records", self._work, sorted(self._works))
        if self._work is None and len(self._works) > 1 and self._one_step:
            raise NeedsOption(
                f"the run has samples of training problems and of held-out ones. Choose with --records {TRAINING} or "
                f"--records {HELD_OUT}.",
                ("--records", HELD_OUT),
            )

    def _source(self, step: float, path: Path) -> str:
        if self.column:
            return f"the column `{shown_keys([self.column])}`"
        return f"the names of the {'files' if parse_step(path.name) == step else 'folders'}"


def _mixed_note(files: Sequence[Path], names: Mapping[Path, float]) -> str:
    """The warning for files such as `base/samples.jsonl` and `checkpoint-500/samples.jsonl`."""
    with_step, step = next(iter(names.items()))
    without = next(file for file in files if file not in names)
    return (
        f"{with_step} names the training step {step}, but {without} names none, so their samples vote together. If "
        "they come from different models, give each a step in its name, such as `step_0`, or use `quorum compare`."
    )


def _parsed(raw: Raw) -> Mapping[str, Any]:
    """Empty for an unreadable record, which the reader reports."""
    with contextlib.suppress(RowError):
        return parse_object(raw, Path(), 0, remedy="")
    return {}
