"""The report of a run: pass@k, buffers and sample outcomes over the steps, as JSON, Markdown and charts.

The drawing corresponds to figures 5, 6 and 7 of the paper.
"""

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from quorum.charts import COLOURS, Line, line_chart, linear_axis, side_by_side, standalone
from quorum.generator.self_sampling.buffers import OUTCOMES
from quorum.generator.self_sampling.recipe import SelfSamplingRecipe
from quorum.samples.write import atomic_file

DRAWING = "training.svg"  # the last file of a report
NUM_EXAMPLES = 5
MAX_ROWS = 12  # per table

Lines = Sequence[dict[str, float]]


@dataclass(frozen=True)
class RunHistory:
    """A run's figures, in the order of the steps.

    Attributes:
        evaluations: pass@k, share of distinct samples, and accuracy at the low temperature.
        buffers: fully and partially correct solutions per problem; references count as fully correct.
        outcomes: shares of the samples since the previous line, by outcome; they add up to 1. Empty if nothing was
            sampled.
    """

    evaluations: list[dict[str, float]]
    buffers: list[dict[str, float]]
    outcomes: list[dict[str, float]]


def write_report(metrics: Path, buffers: Path, folder: Path, *, recipe: SelfSamplingRecipe) -> None:
    """Write report.json, report.md and training.svg from a run's metrics.jsonl and buffers.jsonl."""
    history = read_history(metrics)
    examples = find_examples(buffers)
    for name, text in {
        "report.json": json.dumps({**asdict(history), "examples": examples}, indent=1, ensure_ascii=False),
        "report.md": "\n\n".join(_markdown(history, examples, recipe)),
        DRAWING: draw(history),
    }.items():
        with atomic_file(folder / name) as file:
            file.write(text.encode() + b"\n")


def read_history(metrics: Path) -> RunHistory:
    """Read the figures from a run's metrics.jsonl."""
    lines = [json.loads(line) for line in metrics.read_bytes().splitlines()]
    buffers = [line for line in lines if "correct_per_problem" in line]
    outcomes: list[dict[str, float]] = []
    names: tuple[str, ...] = OUTCOMES
    before = dict.fromkeys(names, 0.0)
    for line in buffers:
        counts = {name: line[f"samples/{name}"] for name in names}
        num_samples = sum(counts.values()) - sum(before.values())
        if num_samples > 0:
            shares = {name: (counts[name] - before[name]) / num_samples for name in names}
            outcomes.append({"step": line["step"], "num_samples": num_samples, **shares})
        before = counts
    return RunHistory(
        [line for line in lines if "share_unique" in line],
        [{name: line[name] for name in ("step", "correct_per_problem", "partial_per_problem")} for line in buffers],
        outcomes,
    )


def find_examples(buffers: Path) -> list[dict[str, Any]]:
    """The problems with the most solutions besides the reference. Problems with both kinds of solutions come first."""
    records = [json.loads(line) for line in buffers.read_bytes().splitlines()]

    def rank(record: dict[str, Any]) -> tuple[bool, int]:
        num_correct, num_partial = len(record["saved_fcp_programs"]) - 1, len(record["saved_pcp_programs"]) - 1
        return min(num_correct, num_partial) > 0, num_correct + num_partial

    chosen = sorted((record for record in records if rank(record)[1]), key=rank, reverse=True)[:NUM_EXAMPLES]
    return [
        {
            "id": record["task_id"],
            "problem": record["metadata"]["text"],
            "reference": record["saved_fcp_programs"][0],
            "correct": record["saved_fcp_programs"][1:],
            "partial": record["saved_pcp_programs"][1:],
        }
        for record in chosen
    ]


def draw(history: RunHistory) -> str:
    """An SVG with panels for pass@k, solutions per problem and sample outcomes. Panels without data are left out."""
    passes = {name: name for name in history.evaluations[0] if name.startswith("pass@")} if history.evaluations else {}
    solutions = {"correct_per_problem": "fully correct", "partial_per_problem": "partially correct"}
    outcomes = {name: name.replace("_", " ") for name in OUTCOMES}
    panels = (
        ("pass@k", history.evaluations, passes),
        ("solutions per problem", history.buffers, solutions),
        ("sample outcomes", history.outcomes, outcomes),
    )
    return standalone(side_by_side([_panel(*panel) for panel in panels if panel[1]]))


def _panel(title: str, lines: Lines, labels: Mapping[str, str]) -> str:
    steps = _column(lines, "step")
    drawn = [
        Line(label, list(zip(steps, _column(lines, name), strict=True)), COLOURS[i % len(COLOURS)])
        for i, (name, label) in enumerate(labels.items())
    ]
    heights = [y for line in drawn for _, y in line.points]
    return line_chart(drawn, linear_axis("step", steps, is_whole=True), linear_axis(title, heights), alt=title)


def _column(lines: Lines, name: str) -> list[float]:
    return [line[name] for line in lines]


def _markdown(history: RunHistory, examples: Sequence[dict[str, Any]], recipe: SelfSamplingRecipe) -> Iterator[str]:
    kinds = "fully and partially correct" if recipe.partial else "fully correct"
    yield "# Self-sampling"
    yield f"Objective {recipe.objective}, learning from {kinds} samples, seed {recipe.seed}."
    yield "![pass@k, solutions per problem and sample outcomes over the steps](training.svg)"
    if history.evaluations:
        yield "## pass@k by step"
        yield _table(history.evaluations, shares=True)
    yield "## Solutions per problem"
    yield _table(history.buffers, shares=False)
    if history.outcomes:
        yield "## Sample outcomes"
        yield "Shares of the samples since the previous line. `longer` samples have more lines than allowed."
        yield _table(history.outcomes, shares=True)
    if examples:
        yield "## Examples"
        yield from map(_example, examples)


def _table(lines: Lines, *, shares: bool) -> str:
    """At most MAX_ROWS evenly spaced lines, including the last one."""
    every = -(-len(lines) // MAX_ROWS)
    rows = [[_cell(name, value, shares=shares) for name, value in line.items()] for line in lines[::-1][::every][::-1]]
    head = [name.replace("_", " ") for name in lines[0]]
    return "\n".join(f"| {' | '.join(row)} |" for row in (head, ["---:"] * len(head), *rows))


def _cell(name: str, value: float, *, shares: bool) -> str:
    if name in ("step", "num_samples"):
        return f"{value:,.0f}"
    return f"{value:.1%}" if shares else f"{value:.2f}"


def _example(example: dict[str, Any]) -> str:
    """An example with its solutions in code blocks. Backquotes are replaced, so that no text can end its block."""
    parts = [("Reference", example["reference"])]
    parts += [("Fully correct", text) for text in example["correct"][:2]]
    parts += [("Partially correct", text) for text in example["partial"][:2]]
    blocks = [f"{title}:\n\n```python\n{text.replace('`', chr(39))}\n```" for title, text in parts]
    return "\n\n".join([f"### {example['id']}", *(f"> {line}" for line in example["problem"].splitlines()), *blocks])
