"""The samples of many problems as flat arrays, read once, from which the features of any subset follow quickly.

Shapes: P problems, S samples of all problems, E entries of a list per sample.
"""
# ruff: noqa: N802  # properties carry their shapes

import math
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

import numpy as np

from quorum.reranking.estimators.exact import IntArray
from quorum.reranking.grading.excerpts import Excerpt
from quorum.reranking.learned.columns import column_feature
from quorum.reranking.learned.reading import ParsedSolution, Question
from quorum.reranking.learned.solution_features import SOLUTION_FEATURES
from quorum.types import Candidate, FloatArray

NONE = -1  # the label of a sample without an answer, and the id of no number


class Solutions(NamedTuple):
    """A problem with its candidates, their excerpts, and the number of each one's cluster; None for no answer."""

    problem: str
    candidates: Sequence[Candidate]
    excerpts: Sequence[Excerpt]
    labels: Sequence[int | None]


@dataclass(frozen=True, slots=True)
class IdLists:
    """A list of ids for each sample: those of sample s are `ids_E[starts_S[s] : starts_S[s] + sizes_S[s]]`."""

    ids_E: IntArray
    sizes_S: IntArray
    starts_S: IntArray

    @classmethod
    def of(cls, lists: Sequence[Collection[int]]) -> "IdLists":
        sizes_S = np.fromiter(map(len, lists), dtype=np.int64, count=len(lists))
        return cls(np.array([i for ids in lists for i in ids], dtype=np.int64), sizes_S, sizes_S.cumsum() - sizes_S)


class Samples:
    """The samples of some problems, one after the other.

    Numbers are replaced by ids, so that finding the solutions that share a number is a join of integers.

    Args:
        names: the features that will be asked for. Texts are only read as far as these need.
    """

    def __init__(self, problems: Sequence[Solutions], names: Collection[str]) -> None:
        self.candidates = [candidate for problem in problems for candidate in problem.candidates]
        self.sizes_P = np.array([len(problem.candidates) for problem in problems], dtype=np.int64)
        self.starts_P = self.sizes_P.cumsum() - self.sizes_P
        self.problem_S = np.repeat(np.arange(len(problems)), self.sizes_P)
        labels = [NONE if label is None else label for problem in problems for label in problem.labels]
        self.label_S = np.array(labels, dtype=np.int64)
        self._ids: dict[float, int] = {}
        self._names = [name for name in names if name in SOLUTION_FEATURES]
        self._needs_steps = not {"on_the_way", "corrected_votes", "agreement", "passes_others"}.isdisjoint(names)
        self._needs_answers, self._needs_numbers = "mentioned" in names, "shared_numbers" in names
        self._rows: list[list[float]] = []
        self._values: list[float | None] = []
        self._corrected: list[float | None] = []
        self._intermediate: list[list[int]] = []
        self._mentioned: list[list[int]] = []
        self._distinctive: list[list[int]] = []
        self._columns: dict[str, FloatArray] = {}
        for problem in problems:
            self._read(problem)

    def _read(self, problem: Solutions) -> None:
        question, functions = Question(problem.problem), [SOLUTION_FEATURES[name].function for name in self._names]
        readings = [
            ParsedSolution(question, e, c.answer) for c, e in zip(problem.candidates, problem.excerpts, strict=True)
        ]
        answers = {abs(reading.value) for reading in readings if reading.value is not None}
        for reading in readings:
            self._rows.append([function(reading) for function in functions])
            self._values.append(reading.value)
            if self._needs_steps:
                self._corrected.append(reading.corrected)
                self._intermediate.append(self._ids_of(reading.intermediate))
            if self._needs_numbers:
                others = reading.numbers - question.numbers - {reading.value}
                self._mentioned.append(self._ids_of(reading.numbers))
                self._distinctive.append(self._ids_of(x for x in others if x >= 10 or x % 1))
            elif self._needs_answers:
                self._mentioned.append(self._ids_of(reading.numbers & answers))

    def _ids_of(self, numbers: Iterable[float | None]) -> list[int]:
        ids = self._ids
        return [NONE if x is None else ids.setdefault(x, len(ids)) for x in numbers]

    def column(self, name: str) -> FloatArray:
        """A feature of solutions, or the column of a feature, for each sample."""
        if name not in self._columns:
            feature = column_feature(name)
            self._columns[name] = (
                self._table_SF[:, self._names.index(name)]
                if feature is None
                else np.array(feature.values(self.candidates), dtype=float)
            )
        return self._columns[name]

    @cached_property
    def _table_SF(self) -> FloatArray:
        rows, self._rows = self._rows, []
        return np.array(rows, dtype=float, order="F").reshape(len(self.candidates), len(self._names))

    @cached_property
    def value_S(self) -> FloatArray:
        """The value of each answer; NaN if it is no number."""
        return np.array([math.nan if value is None else value for value in self._values], dtype=float)

    @cached_property
    def value_id_S(self) -> IntArray:
        return np.array(self._ids_of(self._values), dtype=np.int64)

    @cached_property
    def unsigned_id_S(self) -> IntArray:
        return np.array(self._ids_of(None if x is None else abs(x) for x in self._values), dtype=np.int64)

    @cached_property
    def corrected_id_S(self) -> IntArray:
        return np.array(self._ids_of(self._corrected), dtype=np.int64)

    @cached_property
    def roundings(self) -> IdLists:
        """The two whole numbers next to an answer that is not whole."""
        return IdLists.of(
            [[] if x is None or x.is_integer() else self._ids_of((math.floor(x), math.ceil(x))) for x in self._values]
        )

    @cached_property
    def intermediate(self) -> IdLists:
        """The results of a solution's calculations, beside its answer."""
        return IdLists.of(self._intermediate)

    @cached_property
    def mentioned(self) -> IdLists:
        """The numbers that a solution mentions, or at least those that are an answer to its problem."""
        return IdLists.of(self._mentioned)

    @cached_property
    def distinctive(self) -> IdLists:
        """The numbers that a solution mentions, without its answer, the problem's numbers and single digits."""
        return IdLists.of(self._distinctive)
