"""Find the columns that `--score` could rank by, and the options with which it accepts all their values."""

import math
import re
import shlex
from collections.abc import Sequence
from dataclasses import dataclass

from quorum.reranking.display.markup import code
from quorum.samples.rows import Row

NUM_SEARCHED = 50  # rows in which the columns are looked for
SCORE_NAME = re.compile(
    r"score|reward|verifier|confidence|(?<![a-z])[po]?rm(?![a-z])|step_?(?:prob|value)", re.IGNORECASE
)
_NO_SCORE = re.compile(r"\.(?:acc\w*|\w*(?:correct|match|prediction|explanation|name|_id))$|metadata", re.IGNORECASE)


@dataclass(slots=True)
class _Values:
    """What the rows have shown of one column."""

    are_numbers: bool = True
    are_probabilities: bool = True
    differ_within_problems: bool = False
    are_steps: bool = False
    last: tuple[str, float] | None = None  # a problem's id, and a number

    def add(self, problem_id: str, value: object) -> None:
        parts = value if isinstance(value, list | tuple) else [value]
        self.are_steps |= len(parts) > 1
        for part in parts:
            if part is None:
                continue
            number = _number(part)
            if number is None:
                self.are_numbers = False
            elif not math.isnan(number):
                self.are_probabilities &= 0 <= number <= 1
                if self.last is not None and self.last[0] == problem_id and self.last[1] != number:
                    self.differ_within_problems = True
                self.last = (problem_id, number)


def _number(value: object) -> float | None:
    if isinstance(value, bool) or not isinstance(value, int | float | str):
        return None
    try:
        return float(value)
    except ValueError, OverflowError:
        return None


class ScoreColumns:
    """Follows the other fields of the rows that are named like scores."""

    def __init__(self) -> None:
        self._columns: dict[str, _Values] = {}
        self._num_rows = 0

    def add(self, row: Row) -> None:
        extra = row.model_extra or {}
        self._num_rows += 1
        if self._num_rows <= NUM_SEARCHED:
            for name in extra:
                if name not in self._columns and SCORE_NAME.search(name) and not _NO_SCORE.search(name):
                    self._columns[name] = _Values()
        for name, values in self._columns.items():
            values.add(row.id, extra.get(name))

    def options(self) -> dict[str, tuple[str, ...]]:
        """The options for each column of numbers. Columns that tell the samples of a problem apart come first."""
        usable = {name: values for name, values in self._columns.items() if values.are_numbers and values.last}
        options: dict[str, tuple[str, ...]] = {}
        for name in sorted(usable, key=lambda name: not usable[name].differ_within_problems):
            transform = () if usable[name].are_probabilities else ("--score-transform", "sigmoid")
            steps = ("--step-score", "min") if usable[name].are_steps else ()
            options[name] = ("--score", name, *steps, *transform)
        return options


def advice_on_score(options: Sequence[str]) -> str:
    """Suggest options of `ScoreColumns.options`."""
    name, written = code(options[1]), code(shlex.join(options), 1_000)
    return f"No column was read as scores. If {name} holds a verifier's scores, add {written}."
