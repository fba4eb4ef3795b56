"""Several runs on the same problems: a row for each model, and a paired test for each pair of models and metric."""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import combinations
from pathlib import Path
from string import ascii_uppercase
from typing import Any

from quorum.reranking.display.markup import Block, code
from quorum.reranking.display.names import RERANKERS, MetricName, Named, is_oracle, listed, title
from quorum.reranking.display.numbers import counted, percent
from quorum.reranking.display.tables import Table
from quorum.reranking.estimators.estimates import Curve, Metric
from quorum.reranking.estimators.intervals import ALPHA, NUM_FLIPS
from quorum.reranking.grading.summary import InputSummary
from quorum.reranking.report.differences import (
    MAIN_METRICS,
    VERDICTS,
    Measured,
    MetricDifference,
    difference_cells,
    differences,
)
from quorum.reranking.report.runs import MetricKey, Run
from quorum.reranking.strategies import VOTE

TOO_MANY = "There are too many comparisons for a permutation test to show a difference. Compare fewer with --strategy."


@dataclass(frozen=True, slots=True)
class ModelRow:
    """One run.

    Attributes:
        label: a letter, which pairs and tables refer to.
        name: the model that its rows name, or else its file.
        path: as it was given; the label for samples in memory.
        metrics: the columns of the table.
        num_left_out: its problems that another run lacks.
        files, warnings, reading: see `Run`.
    """

    label: str
    name: str
    path: str
    metrics: tuple[Metric, ...]
    num_left_out: int
    files: tuple[dict[str, Any], ...]
    warnings: tuple[str, ...]
    reading: InputSummary | None


@dataclass(frozen=True, slots=True)
class ModelPair:
    """The differences between two runs, which `a` and `b` name by their labels."""

    a: str
    b: str
    metrics: tuple[MetricDifference, ...]


@dataclass(frozen=True, slots=True)
class ModelComparison:
    """Runs on the `num_problems` problems that all have, with `n` samples each.

    Attributes:
        num_comparisons: the number of different tests that the p-values are adjusted for (Holm).
        settings: how the runs were graded, and the seed.
        warnings: about the comparison.
    """

    num_problems: int
    n: int
    models: tuple[ModelRow, ...]
    pairs: tuple[ModelPair, ...]
    num_comparisons: int
    settings: dict[str, Any]
    warnings: tuple[str, ...]

    @property
    def main_metric(self) -> Metric:
        """Of the first model: the majority vote, or else the first metric with n samples."""
        return min(self.models[0].metrics, key=lambda metric: (metric.name != VOTE, metric.n != self.n))

    def beaten_by(self, model: ModelRow, metric: Named) -> list[str]:
        """The labels of the models that are significantly worse in a metric."""
        beaten = []
        for pair in self.pairs:
            verdict = _same_metric(pair.metrics, metric).verdict
            if (pair.a, verdict) == (model.label, "better"):
                beaten.append(pair.b)
            elif (pair.b, verdict) == (model.label, "worse"):
                beaten.append(pair.a)
        return beaten


def label_of(place: int) -> str:
    """A to Z, then numbers."""
    return ascii_uppercase[place] if place < len(ascii_uppercase) else str(place + 1)


def compare_models(measured: Measured) -> ModelComparison:
    """Test every pair of runs in every metric."""
    runs, labels = measured.runs, [label_of(place) for place in range(len(measured.runs))]
    by_pair, num_comparisons = differences(measured)
    shown = _columns(measured)
    models = tuple(
        ModelRow(
            label=label,
            name=name,
            path=run.name,
            metrics=tuple(values[key].metric(key, seed=measured.seed) for key in shown),
            num_left_out=len(run.problems) - len(measured.ids),
            files=run.files,
            warnings=run.warnings,
            reading=run.reading,
        )
        for label, name, run, values in zip(labels, _names(runs), runs, measured.values, strict=True)
    )
    warnings = (*measured.warnings, *filter(None, [measured.reranker_note]))
    if num_comparisons / (NUM_FLIPS + 1) >= ALPHA:
        warnings = (*warnings, TOO_MANY)
    settings = {name: value for run in reversed(runs) for name, value in run.settings.items()}
    return ModelComparison(
        num_problems=len(measured.ids),
        n=measured.n,
        models=models,
        pairs=tuple(ModelPair(a, b, own) for (a, b), own in zip(combinations(labels, 2), by_pair, strict=True)),
        num_comparisons=num_comparisons,
        settings=settings | {"seed": measured.seed},
        warnings=warnings,
    )


def model_curves(comparison: ModelComparison, measured: Measured) -> list[list[Curve]]:
    """For each model, the metrics of the table by the number of samples. A reranker has only its last point."""
    available = set.intersection(*(run.sample_sizes(measured.ids) for run in measured.runs))
    sizes = [n for n in sorted(available) if n < measured.n and n.bit_count() == 1]  # powers of two
    return [_curves(model, run, measured, sizes) for model, run in zip(comparison.models, measured.runs, strict=True)]


def _columns(measured: Measured) -> list[MetricName]:
    """The chosen metrics in their order; or the main ones, from one sample to the upper bound."""
    metrics = [MetricName(*key) for key in measured.keys]
    if measured.strategies:
        return listed(metrics, measured.strategies)
    return sorted((m for m in metrics if m.name in MAIN_METRICS), key=lambda m: (is_oracle(m.name, m.n), m.n))


def _curves(model: ModelRow, run: Run, measured: Measured, sizes: Sequence[int]) -> list[Curve]:
    fewer = {n: run.values(measured.ids, n, ks=measured.ks, top_ns=measured.top_ns, seed=measured.seed) for n in sizes}
    curves = []
    for last in model.metrics:
        if last.n < measured.n and any(m.name == last.name and m.n > last.n for m in model.metrics):
            continue  # Pass@1 beside Pass@n
        keys: list[MetricKey] = [(last.name, n, last.k) for n in fewer if 1 < n < last.n]
        values = {key: fewer[key[1]][key] for key in keys if key in fewer[key[1]]}
        if last.n > 1 and last.name not in RERANKERS:  # with one sample, every strategy takes that one
            one = fewer[1].get(("mean", 1, None)) or fewer[1]["pass", 1, None]
            values = {(last.name, 1, last.k): one} | values
        earlier = (each.metric(key, seed=measured.seed) for key, each in values.items())
        curves.append(Curve(last.name, last.k, (*earlier, last)))
    return curves


def _names(runs: Sequence[Run]) -> list[str]:
    """For each run, the first of these that no other run has: its model, the name of its file, its path."""
    options = [(run.model, Path(run.name).name.removesuffix(".gz").removesuffix(".jsonl"), run.name) for run in runs]
    counts = Counter(name for own in options for name in set(own))
    return [next((name for name in own if name and counts[name] == 1), own[-1]) for own in options]


def _same_metric(metrics: Sequence[MetricDifference], wanted: Named) -> MetricDifference:
    return next(m for m in metrics if (m.name, m.n, m.k) == (wanted.name, wanted.n, wanted.k))


def model_table(comparison: ModelComparison) -> list[Block]:
    """A row for each model, and how to read it."""

    def cell(model: ModelRow, metric: Metric) -> str:
        beaten = comparison.beaten_by(model, metric)
        return f"{percent(metric.value)}% (> {', '.join(beaten)})" if beaten else f"{percent(metric.value)}%"

    rows = []
    for model in comparison.models:
        name = model.label if model.name == model.label else f"{model.label}: {code(model.name).strip('`')}"
        rows.append({"model": name} | {title(m.name, m.n, m.k): cell(model, m) for m in model.metrics})
    return [Table.of(rows), "`> B` means significantly better than B."]


def model_blocks(comparison: ModelComparison) -> Iterator[Block]:
    """What was read, the table of models, and each pair's difference in the main metric."""
    models, main = comparison.models, comparison.main_metric
    yield [line for model in models if model.reading for line in model.reading.side_lines(model.label)]
    problems = counted(comparison.num_problems, "problem")
    yield f"# {len(models)} models on {problems}, {counted(comparison.n, 'sample')} each"
    yield [f"{model.label}: {model.path}" for model in models if model.path != model.label]
    if left_out := [f"{model.num_left_out:,} of {model.label}" for model in models if model.num_left_out]:
        yield f"Left out problems that another run lacks: {', '.join(left_out)}."
    yield from (f"> **Note.** {warning}" for warning in comparison.warnings)
    yield from (f"> **Note on {model.label}.** {warning}" for model in models for warning in model.warnings)
    yield from model_table(comparison)
    yield f"## Differences in {title(main.name, main.n, main.k)}"
    rows = []
    for pair in comparison.pairs:
        found = _same_metric(pair.metrics, main)
        cells = difference_cells(found, heading="difference")
        rows.append({"pair": f"{pair.a} - {pair.b}"} | cells | {"the first is": VERDICTS[found.verdict]})
    yield Table.of(rows)
    yield (
        "Differences are in percentage points, paired by problem. Intervals and p are adjusted for "
        f"{counted(comparison.num_comparisons, 'comparison')} (Holm): every pair of models in every metric."
    )
