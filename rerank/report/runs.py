"""The sides of a comparison: graded samples, or a report that was written earlier."""

from abc import ABC, abstractmethod
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Annotated, Any, Self

import numpy as np
import numpy.typing as npt
from pydantic import AfterValidator, BaseModel, ConfigDict, Field, ValidationError
from pydantic_core import from_json

from quorum.errors import InputError, RowError
from quorum.reranking.display.names import CROSS_VALIDATED, RERANKER, metric_names, title
from quorum.reranking.estimators.estimates import Metric, estimate, with_greedy
from quorum.reranking.estimators.intervals import interval
from quorum.reranking.graded import winners
from quorum.reranking.grading.grade import Graded, GradedProblem
from quorum.reranking.grading.summary import InputSummary
from quorum.reranking.report.caveats import caveats
from quorum.reranking.report.file_names import PER_PROBLEM, REPORT
from quorum.reranking.report.reranker import MeasuredReranker, measure_reranker
from quorum.reranking.strategies import STRATEGIES
from quorum.samples.fields.parse import first_fault, shown
from quorum.samples.formats.sources import MAX_RECORD_BYTES
from quorum.types import Problem

PER_PROBLEM_FIELDS = frozenset({"id", "values", "clusters", "selections"})

MetricKey = tuple[str, int, int | None]  # name, n, K or TopN


@dataclass(frozen=True, slots=True, eq=False)
class MetricValues:
    """One metric of a run.

    Attributes:
        values: one per problem.
        estimator: as in `Estimate`; None if unknown.
        standard_error: of their mean, from drawing subsets; None if unknown, as for some of the problems of a report.
        offset: what was added to every value, if only some problems were measured; see `Estimate`.
    """

    values: npt.NDArray[np.float64]
    estimator: str | None = None
    standard_error: float | None = None
    offset: float = 0.0

    def metric(self, key: MetricKey, *, seed: int) -> Metric:
        """The mean with its interval."""
        ends = interval(self.values - self.offset, seed=seed)
        low, high = max(ends.low + self.offset, 0.0), min(ends.high + self.offset, 1.0)
        mean = float(self.values.mean())
        return Metric(*key, mean, low, high, self.estimator or "unknown", self.standard_error or 0.0, ends.method)


@dataclass(frozen=True, slots=True, kw_only=True)
class Run(ABC):
    """Samples of one system.

    Attributes:
        problems: by id.
        settings: "policy" and "extraction", how the samples were graded; empty if unknown.
        files: as in the source of a report; empty if unknown.
        reading: how they were read; None if unknown.
        model: that wrote the samples; None unless they name exactly one.
    """

    name: str
    problems: dict[str, Problem]
    settings: dict[str, Any]
    warnings: tuple[str, ...] = ()
    files: tuple[dict[str, Any], ...] = ()
    reading: InputSummary | None = None
    model: str | None = None

    @abstractmethod
    def with_ids(self, ids: Mapping[str, str], *, note: str) -> Self:
        """The run with a new id for each problem, and a warning that says so."""

    @abstractmethod
    def sample_sizes(self, ids: Sequence[str]) -> set[int]:
        """The numbers of samples at which all these problems have values."""

    @abstractmethod
    def values(
        self, ids: Sequence[str], n: int, *, ks: Sequence[int], top_ns: Sequence[int], seed: int
    ) -> dict[MetricKey, MetricValues]:
        """Every metric but the cross-validated reranker at n samples and at one, with values in the order of ids."""

    @abstractmethod
    def reranker(self, ids: Sequence[str], n: int, *, seed: int) -> MetricValues | str:
        """The values of a cross-validated reranker, NaN for problems that it leaves out; or why there are none."""

    @abstractmethod
    def answers(self, ids: Sequence[str], strategy: str, k: int | None, *, seed: int) -> list[str | None]:
        """The answers that a strategy with the parameter k selects from all samples; None where it selects nothing."""


@dataclass(frozen=True, slots=True, kw_only=True)
class GradedRun(Run):
    """A run from samples. All attributes are by problem id.

    Attributes:
        greedy: as in `Graded`.
        reranked: whether the reranker that scored the samples is right; empty without one.
    """

    graded: dict[str, GradedProblem]
    greedy: dict[str, bool | None]
    reranked: dict[str, float]

    def with_ids(self, ids: Mapping[str, str], *, note: str) -> Self:
        graded = {ids[i]: replace(p, problem=replace(p.problem, id=ids[i])) for i, p in self.graded.items()}
        return replace(
            self,
            problems={i: p.problem for i, p in graded.items()},
            warnings=(*self.warnings, note),
            graded=graded,
            greedy={ids[i]: value for i, value in self.greedy.items()},
            reranked={ids[i]: value for i, value in self.reranked.items()},
        )

    def sample_sizes(self, ids: Sequence[str]) -> set[int]:
        return set(range(1, min(len(self.graded[i].candidates) for i in ids) + 1))

    def values(
        self, ids: Sequence[str], n: int, *, ks: Sequence[int], top_ns: Sequence[int], seed: int
    ) -> dict[MetricKey, MetricValues]:
        sizes = sorted({1, n})
        found = estimate([self.graded[i] for i in ids], sample_sizes=sizes, ks=ks, top_ns=top_ns, seed=seed)
        values = {
            (e.name, e.n, e.k): MetricValues(e.values, e.estimator, e.standard_error)
            for e in with_greedy(found, [self.greedy.get(i) for i in ids])
            if _is_wanted((e.name, e.n, e.k), n, ks, top_ns)
        }
        if self.reranked and n > 1 and all(len(self.graded[i].candidates) == n for i in ids):
            values[RERANKER, n, None] = MetricValues(np.array([self.reranked[i] for i in ids]), "exact", 0.0)
        return values

    def reranker(self, ids: Sequence[str], n: int, *, seed: int) -> MetricValues | str:
        problems = [self.graded[i] for i in ids]
        found = measure_reranker(problems, estimate(problems, sample_sizes=[n], ks=(), top_ns=(), seed=seed), seed=seed)
        return next((MetricValues(e.values, e.estimator, e.standard_error) for e in found.estimates), str(found.note))

    def answers(self, ids: Sequence[str], strategy: str, k: int | None, *, seed: int) -> list[str | None]:
        size = {} if k is None else {"k": k, "top_n": k}  # a strategy uses only one of them
        chosen = (winners(self.graded[i], [strategy], **size, seed=seed)[0] for i in ids)
        return [None if winner is None else winner.answer for winner in chosen]


@dataclass(frozen=True, slots=True, kw_only=True)
class ReportedRun(Run):
    """A run from a report's folder.

    Attributes:
        reported: the value of each metric, by problem id.
        selected: the answer of each strategy, by problem id.
        estimators: the estimator and standard error of each metric.
    """

    reported: dict[str, dict[MetricKey, float]]
    selected: dict[str, dict[str, str | None]]
    estimators: dict[MetricKey, tuple[str, float]]

    def with_ids(self, ids: Mapping[str, str], *, note: str) -> Self:
        return replace(
            self,
            problems={ids[i]: replace(problem, id=ids[i]) for i, problem in self.problems.items()},
            warnings=(*self.warnings, note),
            reported={ids[i]: values for i, values in self.reported.items()},
            selected={ids[i]: answers for i, answers in self.selected.items()},
        )

    def sample_sizes(self, ids: Sequence[str]) -> set[int]:
        return set.intersection(*({n for name, n, _ in self.reported[i] if name != RERANKER} for i in ids))

    def values(
        self, ids: Sequence[str], n: int, *, ks: Sequence[int], top_ns: Sequence[int], seed: int
    ) -> dict[MetricKey, MetricValues]:
        found = {}
        for key in self.reported[ids[0]]:
            if key[0] == CROSS_VALIDATED or not _is_wanted(key, n, ks, top_ns):
                continue
            if all(key in self.reported[i] for i in ids):
                estimator, error = self.estimators.get(key, (None, None))
                is_complete = len(ids) == len(self.problems)
                values = np.array([self.reported[i][key] for i in ids])
                found[key] = MetricValues(values, estimator, error if is_complete else None)
        return found

    def reranker(self, ids: Sequence[str], n: int, *, seed: int) -> MetricValues | str:
        key = CROSS_VALIDATED, n, None
        values = np.array([self.reported[i].get(key, np.nan) for i in ids])
        if np.isnan(values).all():
            return f"The learned reranker is left out: the report {self.name} has none."
        estimator, error = self.estimators.get(key, (None, None))
        return MetricValues(values, estimator, error if len(ids) == len(self.problems) else None)

    def answers(self, ids: Sequence[str], strategy: str, k: int | None, *, seed: int) -> list[str | None]:
        return [self.selected[i].get(strategy) for i in ids]


def graded_run(
    name: str,
    graded: Graded,
    *,
    reranker: MeasuredReranker,
    settings: dict[str, Any],
    warnings: Sequence[str] = (),
    files: Sequence[dict[str, Any]] = (),
    reading: InputSummary | None = None,
) -> Run:
    """A run from graded samples; warnings about the samples are added to those given.

    Args:
        reranker: the result of `scoring_reranker`.
    """
    by_id = {p.problem.id: p for p in graded.problems}
    smallest = min(len(p.candidates) for p in graded.problems)
    return GradedRun(
        name=name,
        problems={i: p.problem for i, p in by_id.items()},
        settings=settings,
        warnings=(*warnings, *caveats(graded, smallest), *filter(None, [reranker.note])),
        files=tuple(files),
        reading=reading,
        model=_only({candidate.model for p in graded.problems for candidate in p.candidates}),
        graded=by_id,
        greedy=dict(zip(by_id, graded.greedy, strict=True)),
        reranked={i: value for e in reranker.estimates for i, value in zip(by_id, e.values.tolist(), strict=True)},
    )


def report_file(path: Path) -> Path | None:
    """The per_problem.jsonl at this path, which may be a report's folder or the file itself; None if it is neither."""
    if path.is_dir():
        inside = path / PER_PROBLEM
        return inside if inside.is_file() else None
    if not path.is_file() or path.suffix != ".jsonl":
        return None
    with path.open("rb") as file:
        first = file.readline(MAX_RECORD_BYTES)
    try:
        record = from_json(first)
    except ValueError:
        return None
    return path if isinstance(record, dict) and record.keys() >= PER_PROBLEM_FIELDS else None


def reported_run(name: str, path: Path) -> Run:
    """A run from a report's per_problem.jsonl, and from the report.json next to it if there is one.

    Raises:
        RowError: a line is damaged, or a problem has two lines.
        InputError: the file is empty, or report.json is damaged.
    """
    problems: dict[str, Problem] = {}
    reported: dict[str, dict[MetricKey, float]] = {}
    selected: dict[str, dict[str, str | None]] = {}
    with path.open("rb") as file:
        for number, raw in enumerate(file, 1):
            try:
                line = _Line.model_validate_json(raw)
                found = _by_metric(line.values)
            except ValueError as error:
                fault = first_fault(error) if isinstance(error, ValidationError) else error
                raise RowError(path, number, f"damaged report: {fault}. Run `quorum report` again.") from error
            if line.id in problems:
                raise RowError(path, number, f"second line for problem {shown(line.id)}. Run `quorum report` again.")
            problems[line.id] = Problem(line.id, line.problem, line.expected_answer)
            reported[line.id] = found
            selected[line.id] = {name: selection.answer for name, selection in line.selections.items()}
    if not problems:
        raise InputError(f"{path} is empty. Run `quorum report` again.")
    run = ReportedRun(name=name, problems=problems, settings={}, reported=reported, selected=selected, estimators={})
    summary = path.with_name(REPORT)
    return _migrated(_with_summary(run, summary) if summary.is_file() else run)


def _migrated(run: ReportedRun) -> ReportedRun:
    """Stored reports may call the cross-validated reranker `reranker`. Only that one has a value for one sample."""
    keys = {key for values in run.reported.values() for key in values if key[0] == RERANKER}
    if (RERANKER, 1, None) not in keys:
        return run
    renamed: dict[MetricKey, MetricKey] = {key: (CROSS_VALIDATED, key[1], None) for key in keys}
    return replace(
        run,
        reported={i: {renamed.get(key, key): x for key, x in values.items()} for i, values in run.reported.items()},
        estimators={renamed.get(key, key): estimator for key, estimator in run.estimators.items()},
    )


def _only(models: Collection[str | None]) -> str | None:
    return next(iter(models)) if len(models) == 1 else None


def _is_wanted(key: MetricKey, n: int, ks: Sequence[int], top_ns: Sequence[int]) -> bool:
    """At n samples, the requested parameters; at one sample, only the metrics that need a single sample."""
    name, size, k = key
    if size != n or n == 1:
        return size == 1 and name in ("first", "mean", "pass")
    return k is None or k in (top_ns if name in STRATEGIES and STRATEGIES[name].parameter == "n" else ks)


class _Record(BaseModel):
    """Part of a file of the report; fields that a comparison does not need are ignored."""

    model_config = ConfigDict(extra="ignore", strict=True, frozen=True, defer_build=True)


def _known(name: str) -> str:
    if name not in metric_names():
        raise ValueError(f"unknown metric. Available: {', '.join(metric_names())}")
    return name


class _Key(_Record):
    name: Annotated[str, AfterValidator(_known)]
    n: int = Field(ge=1)
    k: int | None = Field(ge=1)

    @property
    def key(self) -> MetricKey:
        return self.name, self.n, self.k


class _Value(_Key):
    value: float = Field(ge=0, le=1)


class _Metric(_Key):
    estimator: str
    standard_error: float = Field(ge=0, allow_inf_nan=False)


class _Selection(_Record):
    answer: str | None


class _Line(_Record):
    id: str = Field(min_length=1)
    problem: str
    expected_answer: str | None
    selections: dict[str, _Selection]
    values: list[_Value]


class _Curve(_Record):
    points: list[_Metric]


class _Source(_Record):
    files: list[dict[str, str | int | None]] = []
    models: list[str] = []


class _Settings(_Record):
    policy: dict[str, Any] | None = None
    extraction: dict[str, Any] | None = None


class _Summary(_Record):
    settings: _Settings
    warnings: list[str]
    source: _Source
    metrics: list[_Metric]
    curves: list[_Curve]
    reading: InputSummary | None = None


def _by_metric(values: Sequence[_Value]) -> dict[MetricKey, float]:
    found: dict[MetricKey, float] = {}
    for value in values:
        if found.setdefault(value.key, value.value) != value.value:
            raise ValueError(f"{title(*value.key)} has two values")
    return found


def _with_summary(run: ReportedRun, path: Path) -> ReportedRun:
    """The run with the settings, warnings, files and estimators in report.json."""
    try:
        summary = _Summary.model_validate_json(path.read_bytes())
    except ValidationError as error:
        raise InputError(f"{path}: damaged report: {first_fault(error)}. Run `quorum report` again.") from error
    metrics = [*summary.metrics, *(point for curve in summary.curves for point in curve.points)]
    return replace(
        run,
        settings={name: value for name, value in summary.settings if value is not None},
        warnings=tuple(summary.warnings),
        files=tuple(summary.source.files),
        reading=summary.reading,
        model=_only(summary.source.models),
        # Reversed, so that the metrics win over the curves: their Pass@1 may be that of the greedy samples.
        estimators={m.key: (m.estimator, m.standard_error) for m in reversed(metrics)},
    )
