"""A report as text: what `quorum report` prints."""

from quorum.reranking.display import markup
from quorum.reranking.display.names import RECALCULATED, is_oracle, meaning, title
from quorum.reranking.display.numbers import counted, interval, p_value, percent, points
from quorum.reranking.display.tables import Table
from quorum.reranking.estimators.estimates import Metric
from quorum.reranking.learned.folds import NUM_SPLITS
from quorum.reranking.report.findings import comparison_with, findings, headline
from quorum.reranking.report.report import Report
from quorum.reranking.report.rounds import rounds_sentence, rounds_table
from quorum.reranking.report.stopping_table import stopping_blocks
from quorum.reranking.report.training.text import training_blocks, training_conclusion

MAX_SKIPPED = 4  # patterns of files that are named for each reason
USUAL_NAMES = {"maj1": "{} (self-consistency)", "rr.all": "best-of-N: {}", "w.rr": "weighted vote: {}"}


def to_markdown(report: Report) -> str:
    return markup.to_markdown(report_blocks(report))


def report_blocks(report: Report) -> list[markup.Block]:
    """Findings, warnings and the table of metrics."""
    blocks: list[markup.Block] = [reading_lines(report)]
    if report.training:
        blocks += [f"# {training_conclusion(report.training)}", *training_blocks(report.training)]
    blocks.append(f"# {headline(report)}")
    if report.rounds:
        blocks += [rounds_sentence(report.rounds), rounds_table(report.rounds)]
    blocks.append(findings(report))
    blocks += [f"> **Note.** {warning}" for warning in report.warnings]
    blocks += [table(report), table_note(report)]
    if report.stopping:
        blocks += stopping_blocks(report.stopping)
    return blocks


def reading_lines(report: Report) -> list[str]:
    """What was read, and which files of a run's folder were not."""
    lines = report.reading.lines() if report.reading else []
    by_reason: dict[str, list[str]] = {}
    for skipped in report.source.get("skipped", ()):
        by_reason.setdefault(skipped["reason"], []).append(markup.code(skipped["pattern"]))
    parts = []
    for reason, patterns in by_reason.items():
        names = ", ".join(patterns[:MAX_SKIPPED])
        if len(patterns) > MAX_SKIPPED:
            names += f" and {len(patterns) - MAX_SKIPPED} more, listed in report.json"
        parts.append(f"{names} ({reason})")
    if parts:
        lines.append(f"Skipped {'; '.join(parts)}.")
    if report.source.get("pooled"):
        names = " and ".join(map(markup.code, report.source["pooled"]))
        lines.append(
            f"**{names} have the same problems, so their samples vote together.** If they come from different models "
            "or settings, name only one of these patterns."
        )
    return lines


def table(report: Report) -> Table:
    return Table.of(cells for _, cells in metric_rows(report))


def metric_rows(report: Report) -> list[tuple[Metric, dict[str, str]]]:
    return [(metric, metric_cells(report, metric)) for metric in report.rows]


def metric_cells(report: Report, metric: Metric) -> dict[str, str]:
    if metric.name == RECALCULATED and report.recalculated:
        return report.recalculated.cells()
    return {
        "metric": title(metric.name, metric.n, metric.k),
        "accuracy": f"{percent(metric.value)}%",
        "95% CI": interval(metric.low, metric.high),
        "vs. majority vote": against_vote(report, metric),
        "method": description(metric),
    }


def description(metric: Metric) -> str:
    """The metric in a few words."""
    if (metric.name, metric.n) == ("pass", 1):
        return "greedy sample" if metric.estimator == "greedy" else "one sample, on average"
    return USUAL_NAMES.get(metric.name, "{}").format(meaning(metric.name, metric.n, metric.k))


def against_vote(report: Report, metric: Metric) -> str:
    """`+6.4 (p = 0.004)` or `+0.4 (not significant)`; empty for metrics that are not compared with the vote."""
    if is_oracle(metric.name, metric.n):
        return "upper bound"
    compared = comparison_with(report, metric, "maj1")
    if compared is None:
        return ""
    p = "not significant" if compared.verdict == "tied" else p_value(compared.p_adjusted)
    return f"{points(compared.difference)} ({p})"


def table_note(report: Report) -> str:
    """How the numbers of the table were computed."""
    drawn = [metric for metric in report.metrics if metric.estimator == "monte-carlo"]
    text = "`@n` is the average over all subsets of n samples."
    if drawn:
        names = ", ".join(title(metric.name, metric.n, metric.k) for metric in drawn)
        error = 100 * max(metric.standard_error for metric in drawn)
        text += f" Estimated by Monte Carlo (standard error at most {error:.2f} points): {names}."
    if report.reranker is not None:
        text += f" Reranker.CV is measured on held-out problems, averaged over {NUM_SPLITS} random splits into folds."
    main, *more = sorted({c.num_comparisons for c in report.comparisons})
    with_parameter = f", or {more[-1]} for strategies with K or N" if more else ""
    return (
        f"{text} Differences are in percentage points, paired by problem, with p-values adjusted for "
        f"{counted(main, 'comparison')}{with_parameter} (Holm); p < 0.05 is significant. Picking the best row "
        "afterwards overstates its accuracy, so measure it again on other problems."
    )
