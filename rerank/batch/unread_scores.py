"""Notice a column of scores that `quorum rerank` was not told to read, so that the vote does not choose in silence."""

import re
import shlex
from collections.abc import Iterable, Iterator
from itertools import islice

from quorum.reranking.display.markup import code
from quorum.samples.buckets import Placed
from quorum.samples.rank_scores import LOGIT
from quorum.samples.rows import Row
from quorum.samples.steps import step_of

MAX_ROWS = 1_000  # that are looked at
_NAME = re.compile(r"score|reward|verifier|(?<![a-z])[po]?rm(?![a-z])", re.IGNORECASE)


class UnreadScores:
    """Collects the numbers in the columns of the first rows that are named like scores."""

    def __init__(self) -> None:
        self._num_rows = 0
        self._values: dict[str, list[float]] = {}

    def watch(self, rows: Iterable[Placed]) -> Iterator[Placed]:
        rest = iter(rows)
        for row, place in islice(rest, MAX_ROWS):
            self._add(row)
            yield row, place
        yield from rest

    def _add(self, row: Row) -> None:
        self._num_rows += 1
        if step_of(row) is not None:  # a trainer's rewards were computed from the expected answers
            return
        for name in row.model_extra or {}:
            number = row.number(name) if name != LOGIT and _NAME.search(name) else None
            if number is not None:
                self._values.setdefault(name, []).append(number)

    def advice(self) -> str | None:
        """The options that read the first such column. One with only two values holds grades, and does not count."""
        for name, values in self._values.items():
            if 2 * len(values) < self._num_rows or len(set(values)) <= 2:
                continue
            options = f"--score {shlex.quote(name)}"
            if min(values) < 0 or max(values) > 1:
                options += " --score-transform sigmoid"
            return f"No column was read as scores. If {code(name)} holds a verifier's scores, add {code(options, 200)}."
        return None
