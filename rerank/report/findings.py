"""The findings of a report in plain sentences: the gain from voting and reranking, and whether it is significant."""

import shlex

from quorum.reranking.display.names import CROSS_VALIDATED, RERANKER, RERANKERS, stem
from quorum.reranking.display.numbers import counted, interval, p_value, percent, points
from quorum.reranking.estimators.estimates import Metric, PairedComparison
from quorum.reranking.grading.summary import score_advice
from quorum.reranking.planning.scoring_costs import scoring_sentence
from quorum.reranking.report.report import Report
from quorum.reranking.report.training.text import described_steps
from quorum.reranking.strategies import VOTE, WEIGHTED_VOTE
from quorum.samples.fields.parse import shown

_MAX_FILES = 3  # in a command
RERANKING = WEIGHTED_VOTE  # gets its own sentence
CHANCE = 0.5  # the AUROC of scores that know nothing
SHARED_DIFFICULTY = 0.1  # lead of the overall AUROC over the one within problems that deserves a warning


def headline(report: Report) -> str:
    """`300 problems, 13 samples each`."""
    fewest, most = report.num_samples["min"], report.num_samples["max"]
    number = f"{fewest:g}" if fewest == most else f"{fewest:g} to {most:g}"
    step = f"{described_steps(report.training)}: " if report.training else ""
    return f"{step}{counted(report.num_problems, 'problem')}, {number} {'sample' if most == 1 else 'samples'} each"


def findings(report: Report, *, has_tiles: bool = False) -> list[str]:
    """The main results, most important first. `code` and **bold** are marked as in Markdown.

    Args:
        has_tiles: leave out the figures that the page shows in large numbers.
    """
    by_name = {(m.name, m.n): m for m in report.metrics}
    one, vote, oracle = by_name["pass", 1], by_name["maj1", report.n], by_name["pass", report.n]
    recalculated = [report.recalculated.sentence(_files(report))] if report.recalculated else []
    if report.n == 1:
        return [
            f"One sample is right on {_accuracy(one)}.",
            *_reranker(report),
            *recalculated,
            *about_scores(report),
            *_exclusions(report),
        ]
    single = "the greedy sample" if one.estimator == "greedy" else "a single sample"
    voted = _gain(f"Majority vote over {report.n} samples", vote, one, single, comparison_with(report, vote, "pass"))
    sentences = [
        *[voted] * (not has_tiles),
        *_first_sample(report, by_name["first", 1], vote),
        *_reranking(report, vote, has_tiles=has_tiles),
        *_scoring_reranker(report, vote),
        *_reranker(report, has_tiles=has_tiles),
        *recalculated,
        *_upper_bound(report, vote, oracle, has_tiles=has_tiles),
        *filter(None, [report.savings_note]),
        *([scoring_sentence(report.scoring)] if report.scoring else []),
        *_ties(report),
        *_models(report),
        *_joint_vote(report),
    ]
    return [*sentences, *about_scores(report), *_exclusions(report)]


def conclusion(report: Report) -> str:
    """What voting and reranking gain, in a few words: `Majority vote adds 32.2 points, reranking another 5.6`."""
    by_name = {(m.name, m.n): m for m in report.metrics}
    if report.n == 1:
        return f"One sample is right on {percent(by_name['pass', 1].value)}% of problems"
    voted = comparison_with(report, by_name["maj1", report.n], "pass")
    text = f"Majority vote {_effect(voted)}"
    names = {RERANKING: "reranking", RERANKER: "the reranker", CROSS_VALIDATED: "a learned reranker"}
    matches = [c for c in report.comparisons if c.a in names and c.b == VOTE]
    if not matches:
        return text
    best = max(matches, key=lambda c: (c.verdict == "better", c.difference))
    if voted and voted.verdict == best.verdict == "better":
        return f"{text}, and {names[best.a]} another {percent(best.difference)}"
    return f"{text}; {names[best.a]} {_effect(best)}"


def _effect(compared: PairedComparison | None) -> str:
    if compared is None or compared.verdict == "tied":
        return "makes no significant difference"
    return f"{'adds' if compared.verdict == 'better' else 'loses'} {percent(abs(compared.difference))} points"


def comparison_with(report: Report, metric: Metric, base: str) -> PairedComparison | None:
    """How a metric compares with another; None for upper bounds and for the base itself."""
    matches = (c for c in report.comparisons if (c.a, c.k, c.b) == (metric.name, metric.k, base))
    return next(matches, None)


def _accuracy(metric: Metric) -> str:
    return f"{percent(metric.value)}% of problems (95% CI {interval(metric.low, metric.high)})"


def _gain(subject: str, metric: Metric, base: Metric, base_name: str, compared: PairedComparison | None) -> str:
    """How accurate a strategy is, and how much better than another."""
    if compared is None or compared.verdict == "tied":
        p = "" if compared is None else f", {p_value(compared.p_adjusted)}"
        return (
            f"{subject} is right on {_accuracy(metric)}. No significant difference from {base_name} "
            f"({percent(base.value)}%{p})."
        )
    is_better = compared.verdict == "better"
    text = (
        f"{subject} is right on {_accuracy(metric)}, {percent(abs(compared.difference))} points "
        f"{'more' if is_better else 'less'} than {base_name} ({percent(base.value)}%, {p_value(compared.p_adjusted)})."
    )
    return text if is_better else f"**{subject} lowers accuracy.** It{text.removeprefix(subject)}"


def _first_sample(report: Report, first: Metric, vote: Metric) -> list[str]:
    """A warning if the vote does not beat the first samples, which then differ from the others."""
    compared = comparison_with(report, vote, "first")
    if compared is None or compared.verdict == "better":
        return []
    if compared.verdict == "tied":
        return [
            f"No significant difference between majority vote and the first sample of each problem "
            f"({percent(first.value)}%, {p_value(compared.p_adjusted)})."
        ]
    return [
        f"**The first sample of each problem beats majority vote**: it is right on {percent(first.value)}%, "
        f"{percent(-compared.difference)} points more ({p_value(compared.p_adjusted)}). In these files the first "
        "samples are better than the rest, for example because another model or prompt wrote them."
    ]


def _upper_bound(report: Report, vote: Metric, oracle: Metric, *, has_tiles: bool) -> list[str]:
    if report.num_choices is not None:
        by_chance = 1 - (1 - 1 / report.num_choices) ** oracle.n
        return [
            f"Pass@{oracle.n} ({percent(oracle.value)}%) does not tell what a reranker could reach: with "
            f"{report.num_choices} choices, {oracle.n} random guesses would hit {percent(by_chance)}% of the problems."
        ]
    return [
        f"A perfect reranker would add {percent(oracle.value - vote.value)} points to majority vote: "
        f"{percent(oracle.value)}% of problems have at least one correct sample (Pass@{oracle.n})."
    ] * (not has_tiles)


def _reranking(report: Report, vote: Metric, *, has_tiles: bool) -> list[str]:
    """W.RR against the vote, then the other strategies grouped by outcome."""
    sentences = []
    others: dict[str, list[PairedComparison]] = {"better": [], "worse": [], "tied": []}
    for metric in report.metrics:
        compared = comparison_with(report, metric, "maj1")
        if compared is None or metric.name in RERANKERS or (has_tiles and metric.name == RERANKING):
            continue
        if metric.name == RERANKING:
            sentences.append(
                _gain(f"The vote weighted by scores ({stem(RERANKING)})", metric, vote, "majority vote", compared)
            )
        else:
            others[compared.verdict].append(compared)
    for verdict, text in (
        ("better", "Better than majority vote"),
        ("worse", "**Worse than majority vote**"),
        ("tied", "No significant difference from majority vote"),
    ):
        if others[verdict]:
            names = ", ".join(stem(c.a, c.k) for c in others[verdict])
            sentences.append(f"{text}: {names} ({_range([c.difference for c in others[verdict]])} points).")
    return sentences


def _scoring_reranker(report: Report, vote: Metric) -> list[str]:
    metric = next((m for m in report.metrics if m.name == RERANKER), None)
    if metric is None:
        return []
    subject = "The reranker that scored these samples"
    if metric.n == vote.n:
        text = _gain(subject, metric, vote, "majority vote", comparison_with(report, metric, VOTE))
    else:
        text = (
            f"{subject} is right on {_accuracy(metric)}. It chose among all samples of each problem, so it is not "
            f"tested against a vote of {vote.n}."
        )
    return [f"{text} `quorum rerank` gives the same answers. If it was trained on these problems, this is optimistic."]


def _reranker(report: Report, *, has_tiles: bool = False) -> list[str]:
    """What training a reranker would gain, with its command; or why that is not measured."""
    compared = next((c for c in report.comparisons if c.a == CROSS_VALIDATED), None)
    note = f" {report.reranker_note}" if report.reranker_note else ""
    if compared is None or report.reranker is None or (has_tiles and compared.verdict == "tied"):
        return [note.strip()] if note else []
    ends = f"95% CI {points(compared.low)} to {points(compared.high)}, {p_value(compared.p_adjusted)}"
    if compared.verdict != "better":
        effect = "make no significant difference to" if compared.verdict == "tied" else "do worse than"
        difference = f"{points(compared.difference)} points, cross-validated, {ends}"
        return [f"A reranker trained on these samples would {effect} the vote ({difference}).{note}"]
    figures = f", by {percent(compared.difference)} points (cross-validated, {ends})" * (not has_tiles)
    text = f"**A reranker trained on these samples chooses better than the vote**{figures}."
    command = f"quorum train reranker {_files(report)} -o reranker.json"
    if report.reranker.without_models is not None:
        text += f" Without knowing which model wrote each solution, it adds {points(report.reranker.without_models)}."
    return [f"{text}{note} It needs no model and learns in seconds: `{command}`"]


def _files(report: Report) -> str:
    """The arguments with which another command reads the same samples in the same way."""
    paths = [str(file["path"]) for file in report.source.get("files", [])]
    is_short = 0 < len(paths) <= _MAX_FILES and all(map(_can_be_shown, paths))
    arguments = paths if is_short else ["SAMPLES"]
    options = report.reading.arguments if report.reading else ()
    arguments += options if all(map(_can_be_shown, options)) else ["OPTIONS"]
    if report.training and not any(option.startswith("step=") for option in options):
        arguments += ["--field", f"step={report.training.steps[-1].last_step}"]
    return shlex.join(arguments)


def _can_be_shown(argument: str) -> bool:
    """Whether an argument stays the same as `code` in Markdown."""
    return argument.isprintable() and "`" not in argument


def _range(differences: list[float]) -> str:
    low, high = points(min(differences)), points(max(differences))
    return low if low == high else f"{low} to {high}"


def _ties(report: Report) -> list[str]:
    if not report.num_tied:
        return []
    return [
        f"Majority vote is tied on {counted(report.num_tied, 'problem')} "
        f"({percent(report.num_tied / report.num_problems)}%). A tie counts as the chance to pick the correct answer."
    ]


def _models(report: Report) -> list[str]:
    """How much the models differ, since a score that only recognizes the better one looks like a verifier."""
    if not report.models:
        return []
    best, worst = report.models[0], report.models[-1]
    text = (
        f"Accuracy differs by model: {percent(best.accuracy)}% of the samples of {shown(best.model)} are correct, and "
        f"{percent(worst.accuracy)}% of {shown(worst.model)}."
    )
    if min(best.num_problems, worst.num_problems) < report.num_problems:
        text += (
            f" They did not all answer the same problems: these two have samples for {best.num_problems:,} and "
            f"{worst.num_problems:,} of {report.num_problems:,}."
        )
    quality = report.score_quality
    if report.auroc_of_models is None or quality is None or quality.auroc_within is None:
        return [f"{text} A score that only recognizes the better model would look like a verifier."]
    return [
        f"{text} A score that only knew the model would rank a correct sample above an incorrect one "
        f"{percent(report.auroc_of_models)}% of the time; these scores do so {percent(quality.auroc_within)}% of the "
        "time."
    ]


def _joint_vote(report: Report) -> list[str]:
    """Which samples to buy: those of all models, or as many of the best one."""
    joint = report.joint_vote
    if joint is None:
        return []
    best = shown(joint.best)
    buy = {
        "better": "**At equal cost, samples of all models are the better buy.**",
        "worse": f"**At equal cost, samples of {best} alone are the better buy.**",
        "tied": f"At equal cost, samples of all models are no better or worse than those of {best} alone.",
    }[joint.verdict]
    scope = ""
    if joint.num_problems < report.num_problems:
        scope = (
            f" These figures cover the {joint.num_problems:,} of {report.num_problems:,} problems that have at least "
            "two samples of the best model."
        )
    return [
        f"{buy} With {joint.n} samples per problem, the vote over all models is right on "
        f"{percent(joint.joint_accuracy)}% of problems, the same vote weighted by each model's accuracy on "
        f"{percent(joint.weighted_accuracy)}%, and the vote over {best} on {percent(joint.best_accuracy)}% "
        f"({p_value(joint.p_value)}).{scope}"
    ]


def about_scores(report: Report) -> list[str]:
    """How well the scores rank samples, or how to get scores."""
    if not report.has_scores:
        advice = score_advice(report.reading) if report.reading and not report.training else None
        return [
            advice
            or "The samples have no scores, so reranking by scores is not measured. Score them with a verifier "
            "(`quorum score`), name their column with `--score`, or add `reward_model_score` to the rows."
        ]
    quality = report.score_quality
    if quality is None or quality.auroc is None:
        return []
    if quality.auroc_within is None:
        return ["No problem has both correct and incorrect scored samples, so the scores cannot be tested."]
    ends = quality.intervals.get("auroc_within")
    confidence = "" if ends is None else f"95% CI {interval(*ends)}; "
    text = (
        f"The scores rank a correct sample above an incorrect one of the same problem {percent(quality.auroc_within)}% "
        f"of the time ({confidence}chance is 50%)."
    )
    if ends is not None and ends[0] <= CHANCE:
        text += " That is not significantly better than chance."
    overall = quality.intervals.get("auroc")
    is_informed = overall is not None and overall[0] > CHANCE
    if is_informed and quality.auroc - quality.auroc_within > SHARED_DIFFICULTY:
        gains = (c.verdict == "better" for c in report.comparisons if c.b == VOTE and c.a not in RERANKERS)
        helps = any(gains) or (ends is not None and ends[0] > CHANCE)
        why = (
            "also tell which problems are hard"
            if helps
            else "mostly tell which problems are hard, which does not help reranking"
        )
        text += f" Across problems it is {percent(quality.auroc)}%: the scores {why}."
    return [text]


def _exclusions(report: Report) -> list[str]:
    sentences = []
    if report.num_unextracted:
        samples = counted(round(report.num_problems * report.num_samples["mean"]), "sample")
        sentences.append(
            f"{report.num_unextracted:,} of {samples} {'has' if report.num_unextracted == 1 else 'have'} no answer. "
            "Samples without an answer do not vote and count as wrong."
        )
    if report.num_unknown:
        sentences.append(
            f"{counted(report.num_unknown, 'answer')} could not be compared with the expected answer. Such answers "
            "count as wrong."
        )
    return sentences
