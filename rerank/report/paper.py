"""The files for a paper: a figure that reads in print, its numbers as CSV, and a table in LaTeX."""

import csv
import io
from collections.abc import Iterable, Sequence
from dataclasses import replace
from itertools import cycle

from quorum.charts import COLOURS, Axis, Line, linear_axis, log_axis, print_chart
from quorum.reranking.display import latex
from quorum.reranking.display.names import RECALCULATED, colour, is_oracle, stem, title
from quorum.reranking.display.numbers import counted, percent, points
from quorum.reranking.estimators.estimates import Curve, Metric
from quorum.reranking.report.figures import drawn_curves, step_lines
from quorum.reranking.report.file_names import CURVES, FIGURE, TABLE
from quorum.reranking.report.findings import comparison_with, headline
from quorum.reranking.report.model_table import ModelComparison, ModelRow
from quorum.reranking.report.report import Report
from quorum.reranking.strategies import VOTE
from quorum.samples.formats.sheets import cell_of

MAX_BANDS = 3  # models whose intervals a figure can shade
LABELS = {
    VOTE: "Majority vote (Maj1)",
    "w.rr": "Weighted vote (W.RR)",
    "rr.all": "Best-of-N (RR.All)",
    "pass": "Pass@n",
}
CURVE_COLUMNS = ("model", "name", "k", "n", "value", "low", "high", "estimator")


def report_files(report: Report) -> dict[str, str]:
    """The text of each file by its name. For a training run, the figure and its numbers are about the steps."""
    table = _report_table(report)
    if report.training and report.training.change:
        lines, x = step_lines(report.training)
        return {FIGURE: _figure(lines, x, "accuracy"), CURVES: _steps_csv(lines), TABLE: table}
    curves = sorted(drawn_curves(report), key=lambda curve: curve.name == "pass")  # the upper bound comes last
    if report.recalculated and report.strategies:
        curves.append(Curve(RECALCULATED, None, (report.recalculated.accuracy,)))
    lines = [_line(curve, _label(curve), colour(curve.name), has_band=curve.name == VOTE) for curve in curves]
    model = ", ".join(report.source.get("models", ()))
    numbers = _curves_csv((model, curve) for curve in (curves if report.strategies else report.curves))
    return {FIGURE: _figure(lines, _samples_axis(lines), "accuracy"), CURVES: numbers, TABLE: table}


def comparison_files(comparison: ModelComparison, curves: Sequence[Sequence[Curve]]) -> dict[str, str]:
    """The text of each file by its name. The figure has a line for each model, of the main metric.

    Args:
        curves: for each model, those of the metrics in the table.
    """
    main, has_bands = comparison.main_metric, len(curves) <= MAX_BANDS
    lines = []
    for model, own, hue in zip(comparison.models, curves, cycle(COLOURS), strict=False):
        drawn = next(curve for curve in own if (curve.name, curve.k) == (main.name, main.k))
        lines.append(_line(drawn, model.name, hue, has_band=has_bands))
    return {
        FIGURE: _figure(lines, _samples_axis(lines), f"accuracy of {stem(main.name, main.k)}@n"),
        CURVES: _curves_csv((m.name, curve) for m, own in zip(comparison.models, curves, strict=True) for curve in own),
        TABLE: _model_table(comparison),
    }


def _label(curve: Curve) -> str:
    return LABELS.get(curve.name) or stem(curve.name, curve.k)


def _line(curve: Curve, label: str, hue: str, *, has_band: bool) -> Line:
    line = Line(label, [(m.n, m.value) for m in curve.points], hue)
    return replace(line, band=[(m.low, m.high) for m in curve.points]) if has_band else line


def _samples_axis(lines: Sequence[Line]) -> Axis:
    return log_axis("samples per problem (n)", [n for line in lines for n, _ in line.points])


def _figure(lines: Sequence[Line], x: Axis, y_label: str) -> str:
    heights = [y for line in lines for _, y in line.points]
    heights += [end for line in lines for ends in line.band for end in ends]
    margin = 0.04 * (max(heights) - min(heights))  # keeps markers off the axis
    if any(line.band for line in lines):
        y_label += " (shaded: 95% confidence interval)"
    y = linear_axis(y_label, [max(min(heights) - margin, 0), min(max(heights) + margin, 1)], is_percent=True)
    return print_chart(lines, x, y, alt=f"{y_label} by {x.label}")


def _curves_csv(curves: Iterable[tuple[str, Curve]]) -> str:
    rows = ((model, m.name, m.k, m.n, m.value, m.low, m.high, m.estimator) for model, c in curves for m in c.points)
    return _csv([CURVE_COLUMNS, *rows])


def _steps_csv(lines: Sequence[Line]) -> str:
    rows: list[Sequence[object]] = [("name", "step", "value", "low", "high")]
    for line in lines:
        bands: Sequence[tuple[float | None, float | None]] = line.band or [(None, None)] * len(line.points)
        rows += [(line.label, *point, *band) for point, band in zip(line.points, bands, strict=True)]
    return _csv(rows)


def _csv(rows: Iterable[Sequence[object]]) -> str:
    text = io.StringIO()
    csv.writer(text).writerows(map(cell_of, row) for row in rows)
    return text.getvalue()


def _report_table(report: Report) -> str:
    rows = [
        [
            latex.escaped(title(m.name, m.n, m.k)),
            percent(m.value),
            f"{percent(m.low)}--{percent(m.high)}",
            *_against_vote(report, m),
        ]
        for m in report.rows
    ]
    models = ", ".join(report.source.get("models", ()))
    caption = (
        f"Accuracy {models and f'of {models} '}in percent ({headline(report)}). Differences from the majority vote are "
        "in points and paired by problem, with p-values adjusted by Holm's method."
    )
    if any(m.name == RECALCULATED for m in report.rows):
        caption += " The p-value of Recalculated is not adjusted."
    head = ["Method", r"Accuracy (\%)", r"95\% CI", r"vs.\ Maj1", "$p$"]
    return latex.tabular(head, rows, caption=caption)


def _against_vote(report: Report, metric: Metric) -> list[str]:
    """The difference and its p-value; empty for a metric that is not tested against the vote."""
    if metric.name == RECALCULATED and report.recalculated:
        difference, p = report.recalculated.difference, report.recalculated.p_value
    elif compared := comparison_with(report, metric, VOTE):
        difference, p = compared.difference, compared.p_adjusted
    else:
        return ["upper bound" if is_oracle(metric.name, metric.n) else "", ""]
    return [f"${points(difference)}$", "$<0.001$" if p < 0.001 else f"{p:.3f}"]


def _model_table(comparison: ModelComparison) -> str:
    head = ["Model", *(latex.escaped(title(m.name, m.n, m.k)) for m in comparison.models[0].metrics)]
    rows = [
        [latex.escaped(f"{model.label}: {model.name}"), *(_model_cell(comparison, model, m) for m in model.metrics)]
        for model in comparison.models
    ]
    caption = (
        f"Accuracy in percent on {counted(comparison.num_problems, 'problem')}. Subscripts give the longer side of the "
        "95% confidence interval. Superscripts name the models that are significantly worse: paired by problem, "
        f"p below 0.05 after Holm's adjustment for {counted(comparison.num_comparisons, 'comparison')}."
    )
    return latex.tabular(head, rows, caption=caption, is_tall=True)


def _model_cell(comparison: ModelComparison, model: ModelRow, metric: Metric) -> str:
    margin = max(metric.high - metric.value, metric.value - metric.low)
    beaten = ",".join(comparison.beaten_by(model, metric))
    return rf"${percent(metric.value)}^{{\mathrm{{{beaten}}}}}_{{\pm {percent(margin)}}}$"
