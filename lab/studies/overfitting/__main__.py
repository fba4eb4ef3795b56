"""Print the ends and the peaks of the recorded curves, and draw them. Needs no model.

    python -m lab.studies.overfitting docs/images/overfitting.svg

The test problems choose each run's best checkpoint and best temperature.
"""

import argparse
from collections.abc import Sequence
from pathlib import Path

from lab.studies.overfitting.record import MLE, Point, recorded
from quorum.charts import COLOURS, Line, line_chart, linear_axis, side_by_side, standalone
from quorum.reranking.display.numbers import percent
from quorum.reranking.display.tables import Table
from quorum.reranking.report.gains import gain

TITLES = {MLE: "mle", "fully": "fully correct", "partially": "also partially"}


def curve(points: Sequence[Point], run: str) -> list[Point]:
    """A run's checkpoints at the temperature that all runs share."""
    shared = min(point.temperature for point in points if point.temperature > 0)
    return [point for point in points if point.run == run and point.temperature == shared]


def table(points: Sequence[Point]) -> Table:
    """Each run at the shared temperature, and at a better one if any. Gains are over `mle` at its best temperature."""
    last, rows = max(point.step for point in points), []
    for name, chosen in (("last", [point for point in points if point.step == last]), ("best", points)):
        baseline = _peaks(chosen, MLE)[-1]
        shown = [point for run in TITLES for point in _peaks(chosen, run)]
        k = baseline.num_samples
        for point in shown:
            rows.append(
                {
                    "checkpoint": name,
                    "run": TITLES[point.run],
                    "step": str(point.step),
                    "temperature": f"{point.temperature:g}",
                    "Pass@1": percent(float(point.pass_at(1).mean())),
                    f"Pass@{k}": percent(point.coverage),
                    "gain": "" if point.run == MLE else gain(point.pass_at(k), baseline.pass_at(k)),
                }
            )
    return Table.of(rows)


def _peaks(points: Sequence[Point], run: str) -> list[Point]:
    shared = _best(curve(points, run))
    best = _best([shared, *(point for point in points if point.run == run and point.temperature > 0)])
    return [shared] if best is shared else [shared, best]


def _best(points: Sequence[Point]) -> Point:
    return max(points, key=lambda point: point.coverage)


def drawing(points: Sequence[Point]) -> str:
    return standalone(side_by_side([_panel(points, k) for k in (1, max(point.num_samples for point in points))]))


def _panel(points: Sequence[Point], k: int) -> str:
    lines = [
        Line(title, [(point.step, float(point.pass_at(k).mean())) for point in curve(points, run)], colour)
        for (run, title), colour in zip(TITLES.items(), COLOURS, strict=False)
    ]
    steps, heights = zip(*(place for line in lines for place in line.points), strict=True)
    x, y = linear_axis("step", steps, is_whole=True), linear_axis(f"Pass@{k}", heights, is_percent=True)
    return line_chart(lines, x, y, alt=f"Pass@{k} over the steps of training")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("picture", type=Path, nargs="?", help="an SVG file to write")
    print(table(recorded()))
    if (picture := parser.parse_args().picture) is not None:
        picture.write_text(drawing(recorded()), encoding="utf-8")
