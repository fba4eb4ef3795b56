"""The figures of a report: the lines of each, and a caption that says what to look for."""

from collections.abc import Sequence
from dataclasses import dataclass
from statistics import median

from quorum.charts import BLUE, COLOURS, GREY, Axis, Line, histogram, line_chart, linear_axis, log_axis
from quorum.metrics import thinned
from quorum.reranking.display.names import CROSS_VALIDATED, RERANKER, colour, stem, title
from quorum.reranking.display.numbers import counted, percent
from quorum.reranking.estimators.estimates import Curve
from quorum.reranking.grading.grade import GradedProblem
from quorum.reranking.learned.cross_validation import CrossValidation
from quorum.reranking.planning.savings import savings
from quorum.reranking.report.report import Report
from quorum.reranking.report.training.progress import TrainingProgress
from quorum.reranking.report.training.text import samples_label, shown_steps
from quorum.reranking.strategies import STRATEGIES

MIN_ANSWERED = 20  # problems; an error rate over fewer is mostly noise
MAX_BARS = 20
MAX_STEPS = 200  # in a chart
UPPER_BOUNDS = ("pass", "majk")
WIDE = 800
PLAIN_LABELS = {"maj1": "Majority vote", "w.rr": "Weighted vote", "rr.all": "Best-of-N", "pass": "Best possible"}


@dataclass(frozen=True, slots=True)
class Figure:
    """A chart and its caption; `name` is unique on a page. `wide` is the same chart for the full width of a page."""

    name: str
    svg: str
    caption: str
    wide: str = ""


def drawn_curves(report: Report) -> list[Curve]:
    """The curves of the chosen rows; by default, those without a parameter."""
    if report.strategies is None:
        return [curve for curve in report.curves if curve.k is None and curve.name != "first"]
    rows = dict.fromkeys(("pass" if m.name == "mean" else m.name, m.k) for m in report.rows)
    return [curve for row in rows for curve in report.curves if (curve.name, curve.k) == row]


def accuracy_by_samples(report: Report) -> list[Figure]:
    """Accuracy against the number of samples."""
    curves = [curve for curve in drawn_curves(report) if len(curve.points) > 1]
    if not curves:
        return []
    labels = PLAIN_LABELS | ({"pass": "Any sample"} if report.num_choices else {})
    lines = [
        Line(
            label=labels.get(curve.name) or stem(curve.name, curve.k),
            points=[(m.n, m.value) for m in curve.points],
            colour=colour(curve.name),
            is_dashed=curve.name in UPPER_BOUNDS,
            band=[(m.low, m.high) for m in curve.points] if curve.name == "maj1" else (),
        )
        for curve in curves
    ]
    caption = "Each point is the average over subsets of that many samples."
    if any(line.band for line in lines):
        caption += " The shaded area is the 95% confidence interval of majority vote."
    if any(curve.name == "pass" for curve in curves):
        caption += " The dashed line is the share of problems with a correct sample, the upper bound."
    if report.reranker is not None:
        caption += " The reranker is cross-validated, and sees only the samples of each subset."
    x = log_axis("samples per problem", [m.n for m in curves[0].points], template="{:g} samples")
    return [_line_figure("curves", lines, x, "accuracy", caption, what="Accuracy by number of samples", is_wide=True)]


def accuracy_by_step(report: Report) -> list[Figure]:
    """Accuracy and reward over a training run."""
    run = report.training
    if run is None or run.change is None:
        return []
    lines, x = step_lines(run)
    caption = "Shaded areas are 95% confidence intervals."
    if run.windows:
        caption += " Each point averages neighbouring steps."
    if run.reward_range != (0, 1):
        caption += f" The reward is drawn from {run.reward_range[0]:g} (0%) to {run.reward_range[1]:g} (100%)."
    if run.marking is not None:
        caption += ' "Marked" is the share of replies with a marked answer.'
    return [_line_figure("steps", lines, x, "accuracy", caption, what="Accuracy by training step", is_wide=True)]


def step_lines(run: TrainingProgress) -> tuple[list[Line], Axis]:
    """The lines of a training run, with the reward scaled to [0, 1], and their axis of steps."""
    rows, n, (low, high) = shown_steps(run, MAX_STEPS), samples_label(run), run.reward_range
    steps = [(row.first_step + row.last_step) / 2 for row in rows]
    curves = [("Pass@1", BLUE, [row.pass_at_1 for row in rows])]
    if n != "1":
        curves += [(f"Maj1@{n}", COLOURS[2], [r.maj1 for r in rows]), (f"Pass@{n}", GREY, [r.pass_at_n for r in rows])]
    lines = [
        Line(label, [(x, y.value) for x, y in zip(steps, ys, strict=True)], hue, band=[(y.low, y.high) for y in ys])
        for label, hue, ys in curves
    ]
    rewards = [(x, (r.reward - low) / (high - low)) for x, r in zip(steps, rows, strict=True) if r.reward is not None]
    if rewards:
        lines.append(Line("Reward", rewards, COLOURS[1], is_dashed=True))
    if run.marking is not None:
        marked = [(x, 1 - row.unmarked) for x, row in zip(steps, rows, strict=True)]
        lines.append(Line("Marked", marked, COLOURS[3], is_dashed=True))
    return lines, linear_axis("training step", steps, is_whole=True, template="step {:g}")


def accuracy_by_tokens(
    report: Report, problems: Sequence[GradedProblem], reranker: CrossValidation | None
) -> list[Figure]:
    """Accuracy against tokens, for votes and races."""
    if report.savings is None:
        return []
    weights = reranker.solution_scores if reranker and len(reranker.problems) == len(problems) else None
    found = savings(problems, weights=weights, seed=report.settings["seed"])
    caption = (
        "A race counts votes as samples finish, and cancels the rest once one answer leads. Its points are races that "
        "wait for a larger or smaller lead."
        + (" The weighted race counts each vote by a cross-validated reranker's score." if weights else "")
        + (" Tokens are estimated from characters." if report.savings.is_estimated else "")
    )
    return [] if found is None else [Figure("tokens", found.chart(), caption)]


def accuracy_by_parameter(report: Report) -> list[Figure]:
    """Accuracy and scoring cost against K and N (figure 1 of arXiv:2310.10047)."""
    if not report.has_scores:
        return []
    lines = [_parameter_line(curve, stem(curve.name)) for curve in report.parameters if curve.name != "majk"]
    largest = max(x for line in lines for x, _ in line.points)
    lines += [
        _flat_line(metric.name, stem(metric.name), metric.value, largest)
        for metric in report.metrics
        if metric.name in STRATEGIES and STRATEGIES[metric.name].among == "all"
    ]
    shares = [(float(k), share) for k, share in report.top_k_share]
    cost = [
        _flat_line("rr.all", "all others", 1.0, largest),
        Line("MajK", [*shares, (largest, shares[-1][1])] if largest > shares[-1][0] else shares, colour("w.rr.majk")),
        *(
            Line(f"W.RR {rule.rule}", [(1.0, rule.share), (largest, rule.share)], colour(hue), is_dashed=True)
            for rule, hue in zip(report.scoring[1:], ("w.rr", "maj1.topn"), strict=False)
        ),
        _flat_line("maj1", "Maj1", 0.0, largest),
    ]
    label = "K largest clusters, or N best-scored samples"
    x = linear_axis(label, [1, largest], is_whole=True, template="K or N = {:g}")
    return [
        _line_figure(
            "parameter",
            lines,
            x,
            f"accuracy with {counted(report.n, 'sample')}",
            "Accuracy by K and N. If you pick the best K here, measure its accuracy on other problems: on these it is "
            "too optimistic.",
            what="Accuracy by K or N",
        ),
        _line_figure(
            "cost",
            cost,
            x,
            "samples to score",
            "The share of samples that the evaluator has to score. The MajK strategies need scores only in the K "
            "largest clusters, majority vote needs none. The scoring rules exact and lazy ask only for scores that "
            "can change the answer." + _uses_all_samples(report),
            what="Samples to score by K",
        ),
    ]


def upper_bounds(report: Report) -> list[Figure]:
    """MajK, Maj1 and the share of samples in the K largest clusters (figure 3 of arXiv:2310.10047)."""
    majk = next(curve for curve in report.parameters if curve.name == "majk")
    vote = next(m for m in report.metrics if m.name == "maj1")
    largest = float(majk.points[-1].k or 1)
    lines = [
        _parameter_line(majk, "MajK"),
        _flat_line("maj1", "Maj1", vote.value, largest),
        Line("samples", [(k, share) for k, share in report.top_k_share], colour("w.rr.majk")),
    ]
    second = next((m.value for m in majk.points if m.k == 2), vote.value)
    caption = (
        f"Majority vote is right on {percent(vote.value)}% of problems. A perfect reranker that only considers the two "
        f"largest clusters would be right on {percent(second)}%. The blue line is the share of samples in the K "
        "largest clusters: what the evaluator would have to score." + _uses_all_samples(report)
    )
    x = linear_axis("K largest clusters", [1, largest], is_whole=True, template="K = {:g}")
    what = "Accuracy of a perfect reranker by K"
    return [_line_figure("oracle", lines, x, "accuracy, share of samples", caption, what=what)]


def correct_samples(report: Report) -> list[Figure]:
    """The share of correct samples, and how close the correct answer came to winning (figure 4 of arXiv:2310.10047)."""
    fewest, most = int(report.num_samples["min"]), int(report.num_samples["max"])
    num_steps = min(MAX_BARS, most)
    counts = {i: str(i) for i in range(num_steps + 1)} if fewest == most <= MAX_BARS else None
    num_none = sum(share == 0 for share in report.correct_shares)
    num_all = sum(share == 1 for share in report.correct_shares)
    figures = [
        Figure(
            "shares",
            histogram(
                report.correct_shares,
                num_steps=num_steps,
                step_labels=counts,
                x_label="correct samples of a problem",
                y_label="problems",
                alt="Histogram of the share of correct samples per problem",
            ),
            f"Of {counted(report.num_problems, 'problem')}, {num_all:,} have only correct samples and {num_none:,} "
            "have none. Voting and reranking can only help with the others." + _uses_all_samples(report),
        )
    ]
    if report.rescue_ratios:
        figures.append(
            Figure(
                "ratios",
                histogram(
                    report.rescue_ratios,
                    num_steps=num_steps,
                    x_label="votes for the correct answer, relative to the winner",
                    y_label="problems with a wrong or tied vote",
                    alt="Histogram of the votes for the correct answer relative to the votes for the winner",
                ),
                f"{counted(len(report.rescue_ratios), 'problem')} where majority vote fails or ties although some "
                f"sample is correct. The median is {percent(median(report.rescue_ratios))}%, and 100% is a tie. The "
                "further left, the harder it is for reranking to find the correct answer." + _uses_all_samples(report),
            )
        )
    return figures


def accuracy_by_difficulty(report: Report) -> list[Figure]:
    """Accuracy on problems with similar shares of correct samples."""
    filled = [bucket for bucket in report.difficulty if bucket.num_problems]
    lines = [
        Line(
            stem(metric.name, metric.k),
            [(i, bucket.accuracy[title(metric.name, metric.n, metric.k)]) for i, bucket in enumerate(filled)],
            colour(metric.name),
        )
        for metric in report.metrics
        if metric.name in (*STRATEGIES, RERANKER, CROSS_VALIDATED)
        and _is_drawn(report, metric.name, metric.k)
        and title(metric.name, metric.n, metric.k) in filled[0].accuracy
    ]
    ticks = {float(i): f"{bucket.name} ({bucket.num_problems:,})" for i, bucket in enumerate(filled)}
    x = Axis("difficulty (number of problems)", -0.5, len(filled) - 0.5, ticks)
    caption = (
        "Accuracy by difficulty. In easy problems at least 75% of the samples are correct, in medium ones 50%, in hard "
        "ones 25%, and in very hard ones fewer. The groups come from the same samples as the votes, so compare "
        "strategies within a group, not groups with each other." + _uses_all_samples(report)
    )
    return [_line_figure("difficulty", lines, x, "accuracy", caption, what="Accuracy on the hardest problems")]


def score_quality(report: Report) -> list[Figure]:
    """Calibration and ROC curve of the scores."""
    quality = report.score_quality
    if quality is None:
        return []
    largest = max(b.count for b in quality.bins)
    dots = Line(
        "scores",
        [(b.mean_score, b.share_correct) for b in quality.bins],
        BLUE,
        radii=[2 + 6 * (b.count / largest) ** 0.5 for b in quality.bins],
    )
    figures = [
        _line_figure(
            "reliability",
            [Line("ideal", [(0, 0), (1, 1)], GREY, is_dashed=True), dots],
            linear_axis("mean score", [0, 1], is_percent=True),
            "correct samples",
            "Calibration: the share of correct samples among those with a similar score. Below the dashed line the "
            "scores are too high. Larger dots stand for more samples.",
            what="Share of correct samples by score",
        )
    ]
    if quality.roc:
        figures.append(
            _line_figure(
                "roc",
                [Line("chance", [(0, 0), (1, 1)], GREY, is_dashed=True), Line("scores", quality.roc, BLUE)],
                linear_axis("incorrect samples above a threshold", [0, 1], is_percent=True),
                "correct samples above the threshold",
                "ROC curve over all samples. It also rewards scores that only tell hard problems from easy ones. For "
                "reranking, the AUROC within problems counts.",
                what="ROC curve",
            )
        )
    return figures


def risk(report: Report) -> list[Figure]:
    """Error rate among the answered problems against their share."""
    lines = [
        Line(stem(name), thinned(steady, num_points=200), colour(name))
        for name, points in report.risk_coverage.items()
        if len(steady := [p for p in points if p[0] * report.num_problems >= MIN_ANSWERED]) > 1
    ]
    if not lines:
        return []
    shares = [x for line in lines for x, _ in line.points]
    by_score = ", of the summed scores (W.RR), or the best score (RR.All)" if report.has_scores else ""
    caption = (
        "The error rate if only the most confident answers are given. Confidence is the winner's share of the votes "
        f"(Maj1){by_score}. Confidence is useful if the error rate drops toward the left." + _uses_all_samples(report)
    )
    x = linear_axis("problems answered, most confident first", shares, is_percent=True)
    return [_line_figure("risk", lines, x, "wrong answers", caption, what="Error rate by share of problems answered")]


def _line_figure(
    name: str, lines: Sequence[Line], x: Axis, y_label: str, caption: str, *, what: str, is_wide: bool = False
) -> Figure:
    heights = [y for line in lines for _, y in line.points]
    heights += [end for line in lines for ends in line.band for end in ends]
    ends = ", ".join(f"{line.label} {percent(line.points[-1][1])}%" for line in lines)
    y = linear_axis(y_label, heights, is_percent=True)
    alt = f"{what}. At the right end: {ends}."
    shows_values = len({px for line in lines for px, _ in line.points}) <= MAX_BARS
    wide = line_chart(lines, x, y, alt=alt, width=WIDE, shows_values=shows_values) if is_wide else ""
    return Figure(name, line_chart(lines, x, y, alt=alt, shows_values=shows_values), caption, wide)


def _parameter_line(curve: Curve, label: str) -> Line:
    points = [(float(m.k or 0), m.value) for m in curve.points]
    return Line(label, points, colour(curve.name), is_dashed=curve.name in UPPER_BOUNDS)


def _flat_line(name: str, label: str, value: float, largest: float) -> Line:
    return Line(label, [(1.0, value), (largest, value)], colour(name))


def _is_drawn(report: Report, name: str, k: int | None) -> bool:
    """Whether to draw this K in a figure with room for one: only the largest, as in the paper's table."""
    if k is None:
        return True
    uses_n = name in STRATEGIES and STRATEGIES[name].parameter == "n"
    return k == int(max(report.settings["top_ns" if uses_n else "ks"]))


def _uses_all_samples(report: Report) -> str:
    """The end of a caption if the figure counts more samples of some problems than the accuracies do."""
    fewest, most = report.num_samples["min"], report.num_samples["max"]
    if fewest == most:
        return ""
    return f" Based on all {fewest:g} to {most:g} samples of each problem, not only {report.n}."
