"""Keep the rows of a training run on disk, so that its steps can be graded one at a time."""

import contextlib
import itertools
import math
from array import array
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from functools import cached_property
from itertools import pairwise
from pathlib import Path
from statistics import median
from typing import BinaryIO

from quorum.reranking.display.numbers import counted
from quorum.samples.detection.step_column import REWARD_NAMES
from quorum.samples.fields.columns import column_named, plain_name
from quorum.samples.importers.trainers import reward_columns
from quorum.samples.rows import Row
from quorum.samples.steps import HELD_OUT, STEP, TRAINING, step_of, work_of
from quorum.samples.write import naming, unnamed_file

REWARD, POSITION = "reward", "position"  # columns of the candidates of `RunRows.of_step`
ADVANTAGE = "advantage"
OWN_GRADE = "symbolic_correct"
MIN_PROBLEMS = 25  # of a window
MANY_PROBLEMS = 100  # a step with so many needs no window
MAX_WINDOWS = 20


@dataclass(slots=True)
class _Step:
    """Where the rows of a step are stored, and for the id of each problem a name that holds at every step."""

    positions: "array[int]" = field(default_factory=lambda: array("q"))
    problems: dict[str, int] = field(default_factory=dict)


class RunRows(contextlib.ExitStack):
    """The rows of all steps, in a temporary file. Use it in a `with` block.

    Args:
        limit: keep only the first problems of each step, or of rows without steps.

    Attributes:
        reward_field: of the rows; None if they have no reward.
        is_reward_named: whether the user named it.
        summed: the fields that TRL's importer added up to the reward.
        note: on the samples that were left out, if a log has held-out ones next to those of training.
    """

    _file: BinaryIO

    def __init__(self, reward_field: str | None = None, *, limit: int | None = None) -> None:
        super().__init__()
        self.reward_field, self._limit = reward_field, limit
        self.is_reward_named = reward_field is not None
        self.summed: list[str] = []
        self._may_be_sum = not self.is_reward_named
        self._named_parts: dict[str, None] = {}
        self._steps: dict[float, _Step] = {}
        self._held_out: dict[float, _Step] = {}
        self._num_described = self._num_other = 0
        self.note: str | None = None

    @property
    def steps(self) -> list[float]:
        return sorted(self._steps)

    @property
    def reward_parts(self) -> list[str]:
        """The other fields with a reward or a grade, such as `format_reward`."""
        return list(dict.fromkeys([*self.summed, *self._named_parts]))

    @cached_property
    def windows(self) -> list[list[float]]:
        """Neighbouring steps with few problems, joined. That adds nothing if they all have the same problems."""
        steps = self.steps
        per_step = median(len(step.problems) for step in self._steps.values())
        if not 0 < per_step < MANY_PROBLEMS or len(steps) == 1:
            return [[step] for step in steps]
        num_problems = len({name for step in self._steps.values() for name in step.problems.values()})
        if num_problems < 2 * per_step:
            return [[step] for step in steps]
        steps_per_window = math.ceil(MIN_PROBLEMS / per_step)
        num_windows = min(max(2, len(steps) // steps_per_window), MAX_WINDOWS)
        bounds = [len(steps) * i // num_windows for i in range(num_windows + 1)]
        return [steps[start:end] for start, end in pairwise(bounds)]

    @property
    def described_steps(self) -> list[float]:
        """The steps of `last_step`: the last one, or its window if it has too few problems to say anything."""
        if not self._steps:
            return []
        last = max(self._steps)
        return [last] if len(self._steps[last].problems) >= MIN_PROBLEMS else self.windows[-1]

    @property
    def num_earlier(self) -> int:
        """Rows that were stored, but are not among those of `last_step`."""
        return sum(len(step.positions) for step in self._steps.values()) + self._num_other - self._num_described

    def last_step(self, rows: Iterable[Row]) -> Iterator[Row]:
        """Store the rows that have a step, and yield those of the `described_steps`. Others pass through."""
        ids_without_step: set[str] = set()
        for step, group in itertools.groupby(rows, key=step_of):
            if step is not None:
                self._store(group, step)
                continue
            for row in group:
                if self._limit is None:
                    yield row
                elif row.id in ids_without_step or len(ids_without_step) < self._limit:
                    ids_without_step.add(row.id)
                    yield row
        self._choose_work()
        for row in self._described_rows():
            self._num_described += 1
            yield row

    def of_step(self, step: float) -> Iterator[Row]:
        """The rows of a step, each with its rewards and its position for `row_at`, and without a score."""
        names = self.reward_parts
        for position in self._steps[step].positions:
            row = self.row_at(position)
            parts = {name: _number(row, name) for name in names}
            reward = _number(row, self.reward_field) if self.reward_field else None
            yield row.model_copy(update=parts | {REWARD: reward, POSITION: position, "reward_model_score": None})

    def row_at(self, position: int) -> Row:
        self._file.seek(position)
        return Row.model_validate_json(self._file.readline())

    def _choose_work(self) -> None:
        """Follow the held-out samples, unless only those of training have several steps."""
        is_held_out = len(self._held_out) > 1 or len(self._steps) <= len(self._held_out)
        self._steps, other = (self._held_out, self._steps) if is_held_out else (self._steps, self._held_out)
        self._num_other = sum(len(step.positions) for step in other.values())
        if other:
            kind, name = ("training", TRAINING) if is_held_out else ("held-out", HELD_OUT)
            self.note = f"Left out {counted(self._num_other, f'{kind} sample')}. To follow these, add --records {name}."

    def _described_rows(self) -> Iterator[Row]:
        """Each problem at the last of these steps that has it, so that steps never vote together."""
        seen_problems, seen_ids = set[int](), set[str]()
        for step in reversed(self.described_steps):
            problems = self._steps[step].problems
            for row in map(self.row_at, self._steps[step].positions):
                if problems[row.id] in seen_problems:
                    continue
                yield row.model_copy(update={"id": f"{row.id}@{step}"}) if row.id in seen_ids else row
            seen_problems.update(problems.values())
            seen_ids.update(problems)

    def _store(self, rows: Iterable[Row], step: float) -> None:
        if not self._steps and not self._held_out:
            self._file = self.enter_context(unnamed_file(None))
        for row in rows:
            steps = self._held_out if work_of(row) == HELD_OUT else self._steps
            stored = steps.get(step) or steps.setdefault(step, _Step())
            if row.id not in stored.problems:
                if len(stored.problems) == self._limit:
                    continue
                stored.problems[row.id] = hash((row.problem.strip() or row.id, row.expected_answer))
            self.reward_field = self.reward_field or column_named(REWARD_NAMES, row.model_extra or {})
            if not stored.positions:
                self._note_parts(row)
            if self._may_be_sum:
                self._check_sum(row)
            with naming(Path("temporary files")):
                stored.positions.append(self._file.tell())
                self._file.write(row.to_json().encode() + b"\n")

    def _note_parts(self, row: Row) -> None:
        names = (name for name in row.model_extra or {} if name != self.reward_field and _is_named_like_part(name))
        self._named_parts.update(dict.fromkeys(name for name in names if _number(row, name) is not None))

    def _check_sum(self, row: Row) -> None:
        """The reward counts as TRL's sum only if it is that sum in every row."""
        extra = row.model_extra or {}
        columns = [name for name in reward_columns(extra) if name not in (REWARD, STEP)]
        total = math.fsum(row.number(name) or 0.0 for name in columns)
        self._may_be_sum = ADVANTAGE in extra and total == (row.number(REWARD) or 0.0)
        self.summed = list(dict.fromkeys([*self.summed, *columns])) if self._may_be_sum else []


def _is_named_like_part(column: str) -> bool:
    words = plain_name(column).split("_")
    is_statistic = not {"model", "mean", "avg", "std", "group", "normalized"}.isdisjoint(words)
    return words == ["acc"] or (len(words) > 1 and "reward" in words and not is_statistic)


def _number(row: Row, name: str) -> float | None:
    value = getattr(row, name, None)
    return float(value) if isinstance(value, bool) else row.number(name)
