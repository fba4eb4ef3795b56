"""What each stage of the sequence gains on the test problems."""

import json
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from quorum.api.reports import compare
from quorum.api.sample_data import grade_samples
from quorum.pipelines.sequential.recipe import GENERATOR
from quorum.reranking.display.names import title
from quorum.reranking.display.numbers import counted, p_value, percent, points
from quorum.reranking.display.tables import Table
from quorum.reranking.estimators.estimates import estimate, with_greedy
from quorum.reranking.report import findings
from quorum.reranking.report.comparison import RunComparison, comparison_markdown
from quorum.reranking.report.gains import gain
from quorum.reranking.report.markdown import table, table_note
from quorum.reranking.report.report import Report, build_report, estimate_all
from quorum.reranking.strategies import DEFAULT_K, DEFAULT_TOP_N
from quorum.samples.write import atomic_file
from quorum.types import FloatArray

BASE, SEQUENCE, CONTROL, SCORES = "base", "sequence", "control", "scores"
SELF_SAMPLING, CHOICE, COMPARISON = "self-sampling", "choice", "comparison"
METRICS = ("pass", "mean", "maj1")  # greedy Pass@1 and Pass@N, the mean over samples, and Maj1@N
# row -> (samples, metric, the row that it is compared with)
STAGES = {
    "base model, greedy": (BASE, "greedy", ""),
    "SSFT, greedy": (GENERATOR, "greedy", "base model, greedy"),
    "self-sampling, greedy": (SELF_SAMPLING, "greedy", "SSFT, greedy"),
    "control, greedy": (CONTROL, "greedy", "self-sampling, greedy"),
    "sequence, greedy": (SCORES, "greedy", "control, greedy"),
    "sequence, one sample": (SCORES, "mean", ""),
    "majority vote": (SCORES, "maj1", "sequence, one sample"),
    "weighted vote": (SCORES, "w.rr", "majority vote"),
}


def compare_samples(settings: Mapping[str, Any], folder: Path) -> None:
    """Write comparison.md and comparison.json.

    Args:
        settings: files by name: test samples of each generator, and those of the sequence with its evaluator's scores.
            `choice` is the model that the sequence went on from after self-sampling.

    Source: arXiv:2310.10047, tables 2 and 3.
    """
    files = {name: path for name, path in settings.items() if name != CHOICE}
    chosen = json.loads(choice_file(Path(settings[CHOICE])).read_bytes())["chosen"] if CHOICE in settings else None
    first = GENERATOR if GENERATOR in files else BASE
    comparisons = [
        replace(compare(files[a], files[b], strategy=METRICS), a=a, b=b, a_files=(), b_files=())
        for a, b in ((SEQUENCE, CONTROL), (SEQUENCE, first), (CONTROL, first))
    ]
    reranked = _evaluator_report(settings[SCORES])
    text = conclusion(comparisons[0])
    gained, ranking = f"{findings.conclusion(reranked)}.", " ".join(findings.about_scores(reranked))
    stages = str(stage_table(files, skips_self_sampling=chosen == GENERATOR))
    if chosen == GENERATOR:
        stages += "\n\nThe control and the sequence start from SSFT, not from self-sampling."
    parts = [
        text,
        "# What each stage gained",
        stages,
        "The control takes the sequence's extra steps, without its training as an evaluator. Unlike the intervals "
        "below, these are not adjusted for several comparisons.",
        "# Reranking with the evaluator",
        f"{gained} Samples of the {SEQUENCE}, scored by its evaluator:",
        str(table(reranked)),
        table_note(reranked),
        ranking,
        *map(comparison_markdown, comparisons),
    ]
    with atomic_file(folder / "comparison.md") as file:
        file.write("\n\n".join(part.rstrip("\n") for part in parts).encode() + b"\n")
    content = {
        "conclusion": text,
        "summary": f"{stages}\n\n{ranking}",
        "reranking": {"conclusion": gained, "metrics": reranked.as_dict()["metrics"]},
        "comparisons": [comparison.as_dict() for comparison in comparisons],
    }
    with atomic_file(folder / "comparison.json") as file:
        file.write(json.dumps(content, ensure_ascii=False, indent=1, allow_nan=False).encode() + b"\n")


def choice_file(model: Path) -> Path:
    """The record beside the model that the stage `choice` chose."""
    return model.with_name("choice.json")


def _evaluator_report(scores: Path) -> Report:
    """Without a learned reranker: it would learn from the test problems, which may be variations of each other."""
    samples = grade_samples(scores)
    ks, top_ns = [DEFAULT_K], [DEFAULT_TOP_N]
    estimates = estimate_all(samples.graded, ks=ks, top_ns=top_ns, seed=0)
    return build_report(samples.graded, estimates, policy=samples.policy, ks=ks, top_ns=top_ns)


def conclusion(compared: RunComparison) -> str:
    """One sentence that says whether a beats b."""
    a, b, verdicts = compared.a, compared.b, {m.verdict for m in compared.metrics}
    if {"better", "worse"} <= verdicts:
        text = f"The {a} is better than the {b} on some metrics and worse on others"
    elif "better" in verdicts:
        text = f"The {a} beats the {b}"
    elif "worse" in verdicts:
        text = f"The {a} loses to the {b}"
    else:
        text = f"No significant difference between the {a} and the {b}"
    metrics = [
        f"{title(m.name, m.n, m.k)} {points(m.difference)} points (95% interval {points(m.low)} to {points(m.high)}, "
        f"{p_value(m.p_adjusted)})"
        for m in compared.metrics
    ]
    return f"{text}, on {counted(compared.num_problems, 'test problem')}: {'; '.join(metrics)}."


def stage_table(files: Mapping[str, Any], *, skips_self_sampling: bool = False) -> Table:
    """The accuracy after each stage and its paired gain, for the same files as in `compare_samples`."""
    metrics = {name: accuracies(files[name]) for name in files if name != SEQUENCE}
    values = {
        row: metrics[name][metric] for row, (name, metric, _) in STAGES.items() if metric in metrics.get(name, {})
    }
    rows = []
    for row, own in values.items():
        other = STAGES[row][2]
        while other and (other not in values or (skips_self_sampling and STAGES[other][0] == SELF_SAMPLING)):
            other = STAGES[other][2]
        is_paired = other in values and len(values[other]) == len(own)
        rows.append([row, percent(float(own.mean())), *([gain(own, values[other]), other] if is_paired else ["", ""])])
    return Table(["stage", "correct, %", "gain (95% interval)", "over"], rows)


def accuracies(samples: Any) -> dict[str, FloatArray]:
    """For each problem, the accuracy of `greedy`, of one sample (`mean`), and of each strategy with all samples."""
    graded = grade_samples(samples).graded
    sizes = sorted({1, min(len(problem.candidates) for problem in graded.problems)})
    found = estimate(graded.problems, sample_sizes=sizes, ks=[DEFAULT_K], top_ns=[DEFAULT_TOP_N])
    by_size = sorted(with_greedy(found, graded.greedy), key=lambda each: each.n)
    return {"greedy" if each.estimator == "greedy" else each.name: each.values for each in by_size}
