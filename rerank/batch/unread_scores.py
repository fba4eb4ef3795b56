"""Notice a column of scores that `quorum rerank` was not told to read, so that the vote does not choose in silence."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from itertools import islice

from quorum.reranking.grading.score_columns import ScoreColumns, advice_on_score
from quorum.samples.buckets import Placed
from quorum.samples.rank_scores import LOGIT
from quorum.samples.rows import Row
from quorum.samples.steps import step_of

MAX_ROWS = 1_000  # that are looked at


class UnreadScores:
    """Follows the columns of the first rows that are named like scores."""

    def __init__(self) -> None:
        self._num_rows = 0
        self._columns = ScoreColumns()
        self._values = defaultdict[str, Counter[str]](Counter)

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
        self._columns.add(row)
        for name in self._columns.options():
            value = (row.model_extra or {}).get(name)
            if value is not None and name not in (LOGIT, "answer_confidence"):
                self._values[name][str(value)] += 1

    def advice(self) -> str | None:
        """The options that read the first such column. One with only two values holds grades, and does not count."""
        for name, options in self._columns.options().items():
            if 2 * self._values[name].total() >= self._num_rows and len(self._values[name]) > 2:
                return advice_on_score(options)
        return None
