"""Keep the rows of a training run on disk, so that its steps can be graded one at a time."""

import contextlib
import itertools
from array import array
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import BinaryIO

from quorum.samples.detection.step_column import REWARD_NAMES
from quorum.samples.fields.columns import column_named
from quorum.samples.rows import Row
from quorum.samples.steps import step_of
from quorum.samples.write import naming, unnamed_file

REWARD, POSITION = "reward", "position"  # columns of the candidates of `RunRows.of_step`
OWN_GRADE = "symbolic_correct"


class RunRows(contextlib.ExitStack):
    """The rows of all steps, in a temporary file. Use it in a `with` block.

    Attributes:
        reward_field: of the rows; None if they have no reward.
    """

    _file: BinaryIO

    def __init__(self, reward_field: str | None = None) -> None:
        super().__init__()
        self.reward_field = reward_field
        self._positions: dict[float, array[int]] = {}

    @property
    def steps(self) -> list[float]:
        return sorted(self._positions)

    @property
    def num_earlier(self) -> int:
        """Rows before the last step."""
        return sum(len(self._positions[step]) for step in self.steps[:-1])

    def last_step(self, rows: Iterable[Row]) -> Iterator[Row]:
        """Store the rows that have a step, and yield those of the last one. Rows without steps pass through."""
        for step, group in itertools.groupby(rows, key=step_of):
            if step is None:
                yield from group
            else:
                self._store(group, step)
        for step in self.steps[-1:]:
            yield from map(self.row_at, self._positions[step])

    def of_step(self, step: float) -> Iterator[Row]:
        """The rows of a step, each with its reward and its position for `row_at`, and without a score."""
        for position in self._positions[step]:
            row = self.row_at(position)
            yield row.model_copy(update={REWARD: self._reward(row), POSITION: position, "reward_model_score": None})

    def row_at(self, position: int) -> Row:
        self._file.seek(position)
        return Row.model_validate_json(self._file.readline())

    def _store(self, rows: Iterable[Row], step: float) -> None:
        if not self._positions:
            self._file = self.enter_context(unnamed_file(None))
        positions = self._positions.setdefault(step, array("q"))
        for row in rows:
            self.reward_field = self.reward_field or column_named(REWARD_NAMES, row.model_extra or {})
            with naming(Path("temporary files")):
                positions.append(self._file.tell())
                self._file.write(row.to_json().encode() + b"\n")

    def _reward(self, row: Row) -> float | None:
        if self.reward_field is None:
            return None
        value = getattr(row, self.reward_field, None)
        return float(value) if isinstance(value, bool) else row.number(self.reward_field)
