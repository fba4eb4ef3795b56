"""The page of a report: the answer, its chart, the findings, all strategies, more figures, and every problem."""

from collections.abc import Iterator, Sequence
from html import escape
from pathlib import Path
from typing import Any

from quorum.reranking.display.markup import block_html, inline_html
from quorum.reranking.display.names import CROSS_VALIDATED, RERANKER, is_oracle, stem
from quorum.reranking.display.numbers import counted, interval, percent, points
from quorum.reranking.display.tables import Html, Table
from quorum.reranking.estimators.estimates import Metric
from quorum.reranking.grading.grade import Graded
from quorum.reranking.learned.cross_validation import CrossValidation
from quorum.reranking.report import figures
from quorum.reranking.report.figures import Figure
from quorum.reranking.report.findings import RERANKING, comparison_with, conclusion, findings, headline
from quorum.reranking.report.markdown import metric_rows, reading_lines, table_note
from quorum.reranking.report.page.document import PageSection, notes, render_document, tile
from quorum.reranking.report.page.problems import listed_problems, page_data
from quorum.reranking.report.report import Report
from quorum.reranking.report.rounds import rounds_sentence, rounds_table
from quorum.reranking.report.training.mismatches import ListedMismatch
from quorum.reranking.report.training.text import num_mismatches, training_blocks, training_conclusion

MISMATCH_LIST = (
    '<form id="mismatch-controls" role="search">'
    '<input id="mismatch-search" type="search" placeholder="Search problems, solutions and answers" '
    'aria-label="Search disagreements" autocomplete="off">'
    '<label class="sort">Kind <select id="mismatch-kind"></select></label>'
    '<label class="sort">Step <select id="mismatch-step"></select></label></form>'
    '<p id="mismatch-count" role="status"></p><div id="mismatch-list"></div>'
    '<nav id="mismatch-pages" aria-label="Pages of disagreements"></nav>'
)


def render_page(
    report: Report,
    graded: Graded,
    *,
    reranker: CrossValidation | None = None,
    mismatches: Sequence[ListedMismatch] = (),
) -> Iterator[str]:
    """The parts of the page. The same report gives the same bytes.

    Args:
        graded: the problems to browse, with the solution texts that were kept.
        reranker: of the report; the page shows what it chooses.
        mismatches: of a training run, to browse.
    """
    settings = report.settings
    k, top_n = max(settings["ks"], default=1), max(settings["top_ns"], default=1)
    listed, list_note = listed_problems(graded.problems)
    choices = reranker.choices if reranker else None
    curves = _figures(figures.accuracy_by_samples(report), _curve_table(report))
    sentences = findings(report, has_tiles=True)
    doubts = report.reading.doubts if report.reading else ()
    warnings = [warning for warning in report.warnings if warning not in doubts]
    confidence = "Score quality" if report.score_quality is not None else "Confidence"
    rounds = ""
    if report.rounds:
        rounds = block_html(rounds_sentence(report.rounds)) + block_html(rounds_table(report.rounds))
    sections = [
        *_training(report, len(mismatches)),
        PageSection("rounds", "Rounds", rounds, is_folded=False),
        PageSection("samples", "Number of samples", curves, is_folded=False),
        PageSection("findings", "Findings", block_html(sentences) + notes(warnings), is_folded=False),
        PageSection(
            "strategies", "All strategies", f'{_table(report)}<p class="note">{inline_html(table_note(report))}</p>'
        ),
        PageSection("tokens", "Tokens", _figures(figures.accuracy_by_tokens(report, graded.problems, reranker))),
        PageSection("models", "Accuracy by model", _models(report)),
        PageSection(
            "parameter",
            "K largest answers",
            _figures(figures.accuracy_by_parameter(report) + figures.upper_bounds(report)),
        ),
        PageSection(
            "difficulty",
            "Problem difficulty",
            _figures(figures.correct_samples(report) + figures.accuracy_by_difficulty(report)),
        ),
        PageSection(
            "confidence",
            confidence,
            _quality_tiles(report) + _figures(figures.score_quality(report) + figures.risk(report)),
        ),
    ]
    return render_document(
        title=headline(report),
        files=_files(report),
        reading=reading_lines(report),
        heading=training_conclusion(report.training) if report.training else conclusion(report),
        size=counted(len(report.training.steps), "training step") if report.training else headline(report),
        numbers=("" if report.training else _numbers(report)) + notes(doubts),
        sections=[section for section in sections if section.html],
        settings=PageSection("settings", "Files and settings", _provenance(report)),
        list_note=list_note,
        data=page_data(listed, k=k, top_n=top_n, seed=settings["seed"], choices=choices, mismatches=mismatches),
    )


def _training(report: Report, num_listed: int) -> list[PageSection]:
    """All steps of a training run, and the start of the sections about its last one."""
    if report.training is None:
        return []
    steps = _figures(figures.accuracy_by_step(report)) + "".join(
        map(block_html, training_blocks(report.training, is_page=True))
    )
    is_one_step = report.training.first_described_step == report.training.steps[-1].last_step
    heading, subject = ("Last step", "this step") if is_one_step else ("Last steps", "these steps")
    last = block_html(f"{headline(report)}. The rest of this page is about {subject}.") + _numbers(report)
    mismatches = _mismatch_list(num_listed, sum(num_mismatches(report.training)))
    return [
        PageSection("steps", "By step", steps, is_folded=False),
        PageSection("disagreements", "Grade and reward disagree", mismatches, is_folded=False),
        PageSection("last", heading, last, is_folded=False),
    ]


def _mismatch_list(num_listed: int, num_found: int) -> str:
    """The frame that the script fills; empty if there is nothing to list."""
    if not num_listed:
        return ""
    note = ""
    if num_listed < num_found:
        note = f'<p class="note">These are {num_listed:,} of {num_found:,}, evenly spread over the run.</p>'
    return note + MISMATCH_LIST


def _files(report: Report) -> str:
    """The names of the files. Their paths are under Files and settings."""
    names = list(dict.fromkeys(Path(file["path"]).name for file in report.source.get("files", [])))
    return ", ".join(names[:3]) + (f" and {len(names) - 3} more" if len(names) > 3 else "")


def _numbers(report: Report) -> str:
    """The answer at a glance: one sample, the vote, reranking, and what a perfect reranker would reach."""
    by_name = {(m.name, m.n): m for m in report.metrics}
    one, vote, oracle = by_name["pass", 1], by_name["maj1", report.n], by_name["pass", report.n]
    if report.n == 1:
        return ""
    tiles = [
        _accuracy("Greedy sample" if one.estimator == "greedy" else "One sample", one, ""),
        _accuracy(f"Majority vote of {report.n}", vote, _gain(report, vote, "pass")),
    ]
    labels = {
        RERANKING: f"Weighted vote ({stem(RERANKING)})",
        RERANKER: "Your reranker",
        CROSS_VALIDATED: "Learned reranker",
    }
    for name, label in labels.items():
        if reranked := by_name.get((name, report.n)):
            tiles.append(_accuracy(label, reranked, _gain(report, reranked, "maj1")))
    if report.num_choices is None:  # among a few choices, guessing would reach it
        tiles.append(_accuracy("Best possible", oracle, "some sample is correct", kind="oracle"))
    return f'<dl class="numbers">{"".join(tiles)}</dl>'


def _accuracy(name: str, metric: Metric, note: str, *, kind: str = "") -> str:
    return tile(name, f"{percent(metric.value)}%", note, f"95% CI {interval(metric.low, metric.high)}", kind=kind)


def _gain(report: Report, metric: Metric, base: str) -> str:
    compared = comparison_with(report, metric, base)
    if compared is None or compared.verdict == "tied":
        return "no significant gain"
    return f"{points(compared.difference)} points"


def _table(report: Report) -> str:
    shown = metric_rows(report)
    metrics = [*report.metrics, *(metric for metric, _ in shown)]
    low, high = min(m.low for m in metrics), max(m.high for m in metrics)
    rows = []
    for metric, cells in shown:
        name, accuracy, ends, against, method = cells.values()
        compared = comparison_with(report, metric, "maj1")
        kind = f"verdict {compared.verdict}" if compared else "oracle" * is_oracle(metric.name, metric.n)
        label = Html(f"{escape(name)}<small>{escape(method)}</small>")
        verdict = Html(against and f'<span class="{kind}">{escape(against)}</span>')
        rows.append([label, accuracy, ends, Html(_range(metric, low=low, high=high)), verdict])
    return Table(["Metric", "Accuracy", "95% CI", "", "vs. majority vote"], rows).html('id="results"')


def _range(metric: Metric, *, low: float, high: float) -> str:
    """The interval as a bar and the value as a dot, on one scale for the whole table."""

    def x(value: float) -> str:
        return f"{4 + 136 * (value - low) / max(high - low, 1e-9):.1f}"

    return (
        '<svg class="range" viewBox="0 0 144 18" aria-hidden="true">'
        '<line class="track" x1="4" x2="140" y1="9" y2="9"/>'
        f'<line class="band" x1="{x(metric.low)}" x2="{x(metric.high)}" y1="9" y2="9"/>'
        f'<circle class="dot" cx="{x(metric.value)}" cy="9" r="4"/></svg>'
    )


def _figures(drawn: Sequence[Figure], after: str = "") -> str:
    """Charts with their captions; empty without any."""
    if not drawn:
        return ""
    body = "".join(
        f'<figure id="figure-{figure.name}" class="{"full" if figure.wide else "half"}">{_chart(figure)}'
        f"<figcaption>{inline_html(figure.caption)}</figcaption></figure>"
        for figure in drawn
    )
    return f'<div class="figures">{body}</div>{after}'


def _chart(figure: Figure) -> str:
    """The chart; where there is a wide one, the style shows the one that fits the screen."""
    if not figure.wide:
        return figure.svg
    return f'<div class="wide">{figure.wide}</div><div class="narrow">{figure.svg}</div>'


def _curve_table(report: Report) -> str:
    """The numbers behind the curves."""
    sizes = sorted({m.n for c in report.curves for m in c.points})
    by_n = {stem(curve.name, curve.k): {m.n: percent(m.value) for m in curve.points} for curve in report.curves}
    table = Table.of({"Accuracy, %": name} | {counted(n, "sample"): by_n[name].get(n) for n in sizes} for name in by_n)
    return f'<details class="numbers"><summary>Show the numbers</summary>{table.html()}</details>'


def _quality_tiles(report: Report) -> str:
    quality = report.score_quality
    if quality is None:
        return ""
    within = f"{counted(quality.num_within, 'problem')} with correct and incorrect samples"
    body = ""
    for name, value, key, note in (
        ("AUROC within problems", quality.auroc_within, "auroc_within", within),
        ("AUROC, all samples", quality.auroc, "auroc", counted(quality.num_scored, "scored sample")),
        ("Brier score", quality.brier, "brier", "mean squared error, 0 is perfect"),
        ("Calibration error (ECE)", quality.ece, "ece", f"over {counted(len(quality.bins), 'bin')}, 0 is perfect"),
    ):
        ends = quality.intervals.get(key)
        spread = "" if ends is None else f"95% CI {ends[0]:.3f} to {ends[1]:.3f}"
        body += tile(name, "–" if value is None else f"{value:.3f}", spread, note)
    return f'<dl class="tiles">{body}</dl>'


def _models(report: Report) -> str:
    """The accuracy of each model; empty if there is only one."""
    meter = '<meter min="0" max="1" value="{:.4f}"></meter>'
    rows = [
        [m.model, f"{m.num_samples:,}", f"{percent(m.accuracy)}%", Html(meter.format(m.accuracy))]
        for m in report.models
    ]
    return Table(["Model", "Samples", "Correct", ""], rows).html() if rows else ""


def _provenance(report: Report) -> str:
    source, settings = report.source, report.settings
    policy = ", ".join(f"{name} = {value}" for name, value in settings["policy"].items() if value is not None)
    rows = [(str(file["path"]), f"sha256 {file.get('sha256') or 'not recorded'}") for file in source.get("files", [])]
    rows += [(each["pattern"], f"skipped: {each['reason']}") for each in source.get("skipped", [])]
    rows += [("grading policy", policy), ("K", _value(settings["ks"])), ("TopN", _value(settings["top_ns"]))]
    rows += [("seed", str(settings["seed"]))]
    rows += [
        (name.removeprefix("num_").replace("_", " "), _value(value))
        for name, value in source.items()
        if name not in ("files", "importers", "skipped") and value not in (None, [])
    ]
    return Table(["", ""], rows).html('class="provenance"')


def _value(value: Any) -> str:
    if isinstance(value, dict):
        return ", ".join(f"{name} {inner}" for name, inner in value.items())
    return ", ".join(map(str, value)) if isinstance(value, list) else str(value)
