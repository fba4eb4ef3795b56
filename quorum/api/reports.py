"""Reports on samples, and comparisons of several sets of samples."""

import re
import shlex
import sys
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, fields, replace
from importlib.metadata import PackageNotFoundError, version
from pathlib import Path
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, Unpack, cast, overload

from quorum.answers.policy import Policy
from quorum.api.options import CompareOptions, Comparing, Reporting, ReportOptions, reading_flags, with_defaults
from quorum.api.sample_data import (
    GradedSamples,
    SampleData,
    SampleOptions,
    check_options,
    grade_samples,
    listed,
    paths_or_records,
    with_options,
)
from quorum.api.training_runs import follow_run
from quorum.errors import InputError, explained_imports, unknown
from quorum.reranking.display import markup
from quorum.reranking.display.names import CROSS_VALIDATED, RECALCULATED, RERANKER, metric_names, title
from quorum.reranking.display.numbers import counted
from quorum.reranking.estimators.estimates import Estimate, Metric
from quorum.reranking.grading.grade import Graded, with_enough_samples
from quorum.reranking.grading.run_rows import RunRows
from quorum.reranking.learned.blas import one_blas_thread
from quorum.reranking.learned.cross_validation import CrossValidation
from quorum.reranking.measuring import selectors_need_texts
from quorum.reranking.report.comparison import RunComparison, compare_runs, comparison_blocks
from quorum.reranking.report.differences import NO_RERANKER, VERDICTS, Measured, MetricDifference, measure
from quorum.reranking.report.figures import accuracy_by_samples, accuracy_by_step
from quorum.reranking.report.file_names import COMPARISON_NAMES, NAMES, PAGE_OF_TWO, is_page
from quorum.reranking.report.folder import write_comparison, write_folder
from quorum.reranking.report.markdown import report_blocks, to_markdown
from quorum.reranking.report.model_table import (
    ModelComparison,
    ModelRow,
    compare_models,
    label_of,
    model_blocks,
    model_curves,
)
from quorum.reranking.report.report import DEFAULT_EXTRACTION, Report, build_report, estimate_all, is_chosen
from quorum.reranking.report.reranker import MeasuredReranker, measure_reranker, scoring_reranker
from quorum.reranking.report.rounds import FIRST_ROUND_ONLY, first_round, round_gains
from quorum.reranking.report.runs import Run, graded_run, report_file, reported_run
from quorum.reranking.report.training.mismatches import ListedMismatch
from quorum.reranking.stopping.replay import stopping_report
from quorum.reranking.strategies import ALIASES
from quorum.runs.outputs import protected
from quorum.samples.formats.run_folder import Selection
from quorum.samples.formats.sources import chosen_files
from quorum.samples.write import atomic_file, write_parts

if TYPE_CHECKING:
    from pandas import DataFrame

MIB = 2**20
VERSIONED = ("quorum-math", "numpy", "scipy")  # packages that the numbers depend on
_FIELD_HINT = re.compile(r", add (--field .*)\.$")
MAX_MODELS = 20  # named in a report
NO_RERANKER_FOR_STEPS = "The learned reranker is left out: it learns from one step, and the last has too few problems."


@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class SampleReport(Report):
    """How accurate single samples, majority voting and reranking are on some samples.

    Every number of the report is an attribute; `metrics` and `comparisons` hold the main ones.

    Attributes:
        samples: the graded samples that the report is about.
        estimates: the value of each metric for each problem.
        trained: the cross-validation of a reranker; None if the samples cannot teach one.
    """

    samples: GradedSamples
    estimates: tuple[Estimate, ...]
    trained: CrossValidation | None = None
    _mismatches: tuple[ListedMismatch, ...] = ()  # for the page

    def to_pandas(self) -> "DataFrame":
        """One row per metric, such as `Maj1@13`, with its value and 95% interval as fractions."""
        return _frame(self.rows if self.strategies else self.metrics, "value low high n k name estimator")

    def save(self, folder: str | Path, *, overwrite: bool = False) -> None:
        """Write report.html, report.md, report.json, per_problem.jsonl, accuracy.svg, curves.csv and table.tex.

        Args:
            overwrite: also replace files that Quorum did not write in this way, or that were edited since.

        Raises:
            InputError: the folder cannot be written to, or has such a file.
        """
        with protected("report", *(Path(folder, name) for name in NAMES), overwrite=overwrite):
            write_folder(
                Path(folder),
                self,
                graded=self.samples.graded,
                estimates=self.estimates,
                reranker=self.trained,
                mismatches=self._mismatches,
            )

    def as_dict(self) -> dict[str, Any]:
        """The content of report.json."""
        return Report(**_field_values(self, Report)).as_dict()

    def __repr__(self) -> str:
        return to_markdown(self).rstrip()

    def _repr_html_(self) -> str:
        figures = accuracy_by_step(self) + accuracy_by_samples(self)
        charts = "".join(f'<div style="max-width: 48em">{figure.svg}</div>' for figure in figures)
        return markup.to_html(report_blocks(self)) + charts


@dataclass(frozen=True, kw_only=True, repr=False)
class ModelTable(ModelComparison):
    """Three or more sets of samples of the same problems.

    `models` has a row for each, and `pairs` the differences of each pair, adjusted for the number of all tests.
    """

    _measured: Measured

    @property
    def runs(self) -> Sequence[Run]:
        return self._measured.runs

    def save(self, folder: str | Path, *, overwrite: bool = False) -> None:
        """Write comparison.json, comparison.md, accuracy.svg, curves.csv and table.tex.

        Args:
            overwrite: also replace files that Quorum did not write in this way, or that were edited since.

        Raises:
            InputError: the folder cannot be written to, or has such a file.
        """
        if is_page(Path(folder)):
            raise InputError(PAGE_OF_TWO)
        self._write(Path(folder), self.as_dict(), str(self), overwrite=overwrite)

    def _write(self, folder: Path, numbers: dict[str, Any], text: str, *, overwrite: bool) -> None:
        with protected("compare", *(folder / name for name in COMPARISON_NAMES), overwrite=overwrite):
            write_comparison(folder, self, model_curves(self, self._measured), numbers=numbers, text=text)

    def as_dict(self) -> dict[str, Any]:
        """The content of comparison.json."""
        return asdict(ModelComparison(**_field_values(self, ModelComparison)))

    @explained_imports()
    def to_pandas(self) -> "DataFrame":
        """One row per model and one column per metric, such as `Maj1@13`, as fractions."""
        from pandas import DataFrame, Index

        rows = [{title(m.name, m.n, m.k): m.value for m in model.metrics} for model in self.models]
        return DataFrame(rows, index=Index([model.name for model in self.models], name="model"))

    def __repr__(self) -> str:
        return markup.to_markdown(model_blocks(self)).rstrip()

    def _repr_html_(self) -> str:
        return markup.to_html(model_blocks(self))


@dataclass(frozen=True, kw_only=True, repr=False)
class SampleComparison(RunComparison):
    """How two sets of samples of the same problems differ, metric by metric and problem by problem.

    Every number of the comparison is an attribute; `metrics` holds the main ones, and `flips` the problems that only
    one side solves. Differences are A minus B.

    Attributes:
        runs: the two sides.
        models: a row for each side, with its accuracies and their intervals.
    """

    _table: ModelTable

    @property
    def runs(self) -> Sequence[Run]:
        return self._table.runs

    @property
    def models(self) -> tuple[ModelRow, ...]:
        return self._table.models

    def save(self, path: str | Path, *, overwrite: bool = False) -> None:
        """Write a page with both sides of every problem if `path` ends in .html, or else a folder as `ModelTable.save`.

        Args:
            overwrite: also replace files that no comparison wrote, or that were edited since.

        Raises:
            InputError: a side of the page is a saved report, which has no solutions, or a file cannot be written.
        """
        if not is_page(Path(path)):
            self._table._write(Path(path), self.as_dict(), str(self), overwrite=overwrite)
            return
        from quorum.reranking.report.page.comparison import render_comparison

        parts = render_comparison(self, *self.runs)
        with protected("compare", Path(path), overwrite=overwrite), atomic_file(Path(path)) as file:
            write_parts(parts, file)

    def as_dict(self) -> dict[str, Any]:
        """The comparison as plain JSON values."""
        found = asdict(RunComparison(**_field_values(self, RunComparison)))
        return {"a_reading": None, "b_reading": None} | found | {"models": list(map(asdict, self.models))}

    def to_pandas(self) -> "DataFrame":
        """One row per metric, such as `Maj1@13`, with both values, their difference and its 95% interval."""
        frame = _frame(self.metrics, "a_value b_value difference low high p_adjusted verdict n k name")
        return frame.assign(verdict=frame["verdict"].map(VERDICTS))

    def __repr__(self) -> str:
        return markup.to_markdown(comparison_blocks(self, self._table)).rstrip()

    def _repr_html_(self) -> str:
        return markup.to_html(comparison_blocks(self, self._table))


@explained_imports()
@one_blas_thread()
def report(
    data: SampleData,
    *,
    page_mb: float = 32.0,
    checksums: bool = True,
    progress: bool = False,
    **options: Unpack[ReportOptions],
) -> SampleReport:
    """Measure the accuracy of single samples, majority voting and reranking.

    For a training run, `training` has the accuracy and reward of each step, and all else describes the last step,
    or the last few if they have few problems.

    Args:
        data: samples with expected answers. One or more paths, a list of dicts, a pandas DataFrame or a
            `datasets.Dataset`.
        page_mb: MiB of solution text to keep for report.html. It changes no number.
        checksums: record the SHA-256 of each file.
        progress: show progress on standard error.
        options: what to measure, and how to read and grade the samples; see `Reporting` and `SampleOptions`.

    Raises:
        InputError: the data cannot be read, or a problem has no expected answer.
    """
    check_options(report, options, ReportOptions)
    asked, shared = _split(options, Reporting)
    seed, min_samples = asked.seed, asked.min_samples
    strategies = _metric_names(asked.strategy)
    ks, top_ns = sorted(set(listed(asked.k))), sorted(set(listed(asked.top_n)))
    page_bytes = round(page_mb * MIB)

    # 1. Read the samples, group the equivalent answers of each problem, and grade them. A training run goes by step.
    data, selection = _without_other_files(data)
    reward_field = (shared.get("fields") or {}).get("reward")
    limit = shared.pop("limit", None)  # counts in every step
    with RunRows(reward_field, limit=limit) as run_rows:
        samples = grade_samples(
            data,
            page_bytes=sys.maxsize if selectors_need_texts() else page_bytes,
            excerpts=True,
            checksums=checksums,
            progress=progress,
            allow_rounds=True,
            run=run_rows,
            **shared,
        )
        run = follow_run(run_rows, samples, min_samples=min_samples, page_bytes=page_bytes, seed=seed)

    # 2. Keep what the estimates hold for: problems with enough samples, and samples that are independent.
    warnings = samples.warnings
    graded, num_excluded = with_enough_samples(samples.graded, min_samples)
    num_unused = samples.graded.num_samples - graded.num_samples
    reading = samples.reading.without(num_unused, f"of problems with fewer than {min_samples}")
    rounds = round_gains(graded.problems, seed=seed) if graded.has_rounds else ()
    if rounds:
        graded = replace(graded, problems=tuple(map(first_round, graded.problems)))
        warnings.append(FIRST_ROUND_ONLY)
    if num_excluded:
        warnings.append(f"Left out {counted(num_excluded, 'problem')} with fewer than {min_samples} samples.")
    samples = replace(samples, graded=graded, reading=reading)

    # 3. Estimate for each problem how often one sample, the vote, each strategy and a learned reranker are right.
    if progress:
        print(f"estimating on {counted(len(graded.problems), 'problem')}", file=sys.stderr, flush=True)
    estimates = estimate_all(graded, ks=ks, top_ns=top_ns, seed=seed, strategies=strategies)
    scoring = _scoring_reranker(samples, seed=seed) if is_chosen(RERANKER, strategies) else MeasuredReranker()
    warnings += filter(None, [scoring.note])
    if not is_chosen(CROSS_VALIDATED, strategies) or (scoring.estimates and strategies is None):
        reranker = MeasuredReranker()
    elif len(run_rows.described_steps) > 1:
        reranker = MeasuredReranker(note=NO_RERANKER_FOR_STEPS)
    else:
        reranker = measure_reranker(graded.problems, estimates, seed=seed)
    estimates += scoring.estimates
    stopping_rules = stopping_report(graded.problems, ks=ks, top_ns=top_ns, seed=seed) if asked.stopping else None

    # 4. Average over the problems, and test the differences.
    source = _source(samples, shared, limit=limit, selection=selection, num_excluded=num_excluded, has_page=page_mb > 0)
    result = build_report(
        graded,
        estimates,
        policy=samples.policy,
        ks=ks,
        top_ns=top_ns,
        seed=seed,
        extraction=samples.extraction,
        source=source,
        warnings=warnings,
        reading=reading,
        training=run.progress,
        rounds=rounds,
        reranker=reranker,
        stopping=stopping_rules,
        scores_only_rank=shared.get("score") is not None,
        strategies=strategies,
    )
    _check_rows(result, scoring_note=scoring.note)
    return SampleReport(
        **_field_values(result, Report),
        samples=samples,
        estimates=(*estimates, *reranker.estimates),
        trained=reranker.validation,
        _mismatches=run.mismatches,
    )


def _split(options: Mapping[str, Any], kind: type) -> tuple[SimpleNamespace, SampleOptions]:
    """The values of a function's own options, and the options for reading and grading that were given."""
    own = with_defaults(kind, options)
    return SimpleNamespace(**own), cast(SampleOptions, {name: x for name, x in options.items() if name not in own})


def _metric_names(strategy: str | Sequence[str] | None) -> list[str] | None:
    if strategy is None:
        return None
    names = list(dict.fromkeys(ALIASES.get(name, name) for name in listed(strategy)))
    for name in names:
        if name not in metric_names():
            raise unknown("metric", name, metric_names())
    return names or None


def _check_rows(result: Report, *, scoring_note: str | None) -> None:
    """Raise an InputError if a chosen metric could not be measured."""
    reasons = {
        RERANKER: scoring_note or NO_RERANKER,
        CROSS_VALIDATED: result.reranker_note,
        RECALCULATED: "recalculation changes no answer, or too few solutions can be read. Leave it out of --strategy.",
        "mean": "without greedy samples, the mean is Pass@1. Use --strategy pass.",
    }
    measured = {metric.name for metric in result.rows}
    for name in result.strategies or ():
        if name not in measured:
            unscored = (
                f"strategy {name} needs scores, but the samples have none. Run `quorum score` first, or use maj1."
            )
            raise InputError(reasons.get(name) or unscored)


def _scoring_reranker(samples: GradedSamples, *, seed: int) -> MeasuredReranker:
    has_defaults = replace(samples.policy, tolerance=None) == Policy() and samples.extraction == DEFAULT_EXTRACTION
    return scoring_reranker(samples.graded.problems, samples.confidences, is_regraded=not has_defaults, seed=seed)


def _without_other_files(data: SampleData) -> tuple[SampleData, Selection]:
    """The data with each folder replaced by its files of samples, and how these were chosen."""
    paths, records = paths_or_records(data)
    if not paths:
        return records, Selection([])
    selection = chosen_files(paths, may_choose=True)
    return selection.files, selection


def _source(
    samples: GradedSamples,
    options: SampleOptions,
    *,
    limit: int | None,
    selection: Selection,
    num_excluded: int,
    has_page: bool,
) -> dict[str, Any]:
    """What a report records about its input: `source` in report.json."""
    graded = samples.graded
    source: dict[str, Any] = {
        "files": list(samples.files),
        "importers": samples.counts.importers,
        "models": _models(graded),
        "num_rows": graded.num_rows,
        "num_bad_rows": samples.counts.num_bad_rows,
        "num_duplicate_rows": samples.counts.num_duplicates,
        "num_excluded_problems": num_excluded,
        "num_unlabelled_problems": graded.num_unlabelled,
        "num_nan_scores": graded.num_nan_scores,
        "num_gradings_given": graded.num_claims,
        "num_gradings_that_differ": graded.num_disagreements,
        "num_texts_not_kept": graded.num_dropped_texts if has_page else 0,
        "limit": limit,
    }
    if selection.skipped:
        source["skipped"] = list(map(asdict, selection.skipped))
    if selection.pooled:
        source["pooled"] = selection.pooled
    if options.get("references"):
        source["references"] = str(options["references"])
    source["judge"] = None if graded.judged is None else asdict(graded.judged)
    return source | samples.extraction | {"versions": {name: _version(name) for name in VERSIONED}}


@overload
def compare(
    a: "SampleData | SampleReport",
    b: "SampleData | SampleReport",
    *,
    page_mb: float = ...,
    progress: bool = ...,
    **options: Unpack[CompareOptions],
) -> SampleComparison: ...


@overload
def compare(
    a: "SampleData | SampleReport",
    b: "SampleData | SampleReport",
    *more: "SampleData | SampleReport",
    page_mb: float = ...,
    progress: bool = ...,
    **options: Unpack[CompareOptions],
) -> SampleComparison | ModelTable: ...


@explained_imports()
@one_blas_thread()
def compare(
    a: "SampleData | SampleReport",
    b: "SampleData | SampleReport",
    *more: "SampleData | SampleReport",
    page_mb: float = 32.0,
    progress: bool = False,
    **options: Unpack[CompareOptions],
) -> SampleComparison | ModelTable:
    """Compare sets of samples of the same problems, such as those of several models or prompts.

    Problems are joined by id, or by the question where ids differ. Two sets give a `SampleComparison`, more a
    `ModelTable`.

    Args:
        a: samples, as for `report`; a report; or the folder of a saved report.
        b: the same. Differences are A minus B.
        more: further sets. Every pair is tested.
        page_mb: MiB of solution text per side to keep for `save`.
        progress: show progress on standard error.
        options: what to compare, and how to read and grade the samples; see `Comparing` and `SampleOptions`.

    Raises:
        InputError: the data cannot be read, or the sets do not have the same problems.
    """
    check_options(compare, options, CompareOptions)
    asked, shared = _split(options, Comparing)
    strategies = _metric_names(asked.strategy)
    page_bytes = 0 if more else round(page_mb * MIB)
    runs = [
        _run(label_of(place), data, page_bytes=page_bytes, seed=asked.seed, progress=progress, **shared)
        for place, data in enumerate((a, b, *more))
    ]
    measured = measure(
        [_with_own_hints(run, runs, shared) for run in runs],
        n=asked.n,
        ks=listed(asked.k),
        top_ns=listed(asked.top_n),
        strategies=strategies,
        intersection=asked.intersection,
        policy=with_options(Policy, shared),
        seed=asked.seed,
    )
    table = ModelTable(**_field_values(compare_models(measured), ModelComparison), _measured=measured)
    if more:
        return table
    return SampleComparison(**_field_values(compare_runs(measured, table), RunComparison), _table=table)


def _with_own_hints(run: Run, runs: Sequence[Run], options: SampleOptions) -> Run:
    """The run with a report's command for each `--field` that not all runs' notes advise. They may lack the column."""

    def as_command(hint: re.Match[str]) -> str:
        is_shared = all(any(hint[0] in warning for warning in each.warnings) for each in runs)
        if is_shared or not Path(run.name).exists():
            return hint[0]
        return f", run `{shlex.join(['quorum', 'report', run.name, *reading_flags(options)])} {hint[1]}`."

    return replace(run, warnings=tuple(_FIELD_HINT.sub(as_command, warning) for warning in run.warnings))


def _run(
    side: str,
    data: "SampleData | SampleReport",
    *,
    page_bytes: int,
    seed: int,
    progress: bool,
    **options: Unpack[SampleOptions],
) -> Run:
    """The samples as one side of a comparison, named after their path; samples in memory are named after the side."""
    name = str(data) if isinstance(data, str | Path) else side
    reported = report_file(Path(data)) if isinstance(data, str | Path) else None
    if reported is not None:
        return reported_run(name, reported)
    if isinstance(data, SampleReport):
        samples = data.samples
    else:
        samples = grade_samples(data, page_bytes=page_bytes, excerpts=True, progress=progress, **options)
    return graded_run(
        name,
        samples.graded,
        reranker=_scoring_reranker(samples, seed=seed),
        settings={"policy": samples.policy.as_dict(), "extraction": samples.extraction},
        warnings=samples.warnings,
        files=samples.files,
        reading=samples.reading,
    )


def _models(graded: Graded) -> list[str]:
    """The first models that the rows name."""
    names = {c.model for problem in graded.problems for c in problem.candidates if c.model is not None}
    return sorted(names)[:MAX_MODELS]


def _version(name: str) -> str | None:
    try:
        return version(name)
    except PackageNotFoundError:
        return None


@explained_imports()
def _frame(metrics: Sequence[Metric] | Sequence[MetricDifference], columns: str) -> "DataFrame":
    from pandas import DataFrame, Index

    names = Index([title(metric.name, metric.n, metric.k) for metric in metrics], name="metric")
    frame = DataFrame([asdict(metric) for metric in metrics], index=names)[columns.split()]
    return frame.astype({"k": "Int64"})


def _field_values(instance: object, kind: type[Any]) -> dict[str, Any]:
    """The fields of a dataclass, for turning a result into an instance of a subclass that displays itself."""
    return {field.name: getattr(instance, field.name) for field in fields(kind)}
