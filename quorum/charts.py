"""Line charts and histograms as SVG.

A chart has no scripts, style attributes or ids, so a page with a strict content policy can hold any number of them.
Colors are "#rrggbb", or "currentColor" for the text color of the page.
"""

import math
import textwrap
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from html import escape
from itertools import pairwise

GREY, BLUE = "#7f7f7f", "#0072b2"
# Okabe and Ito's palette for color-blind readers, without yellow, which is hard to read on white
COLOURS = (BLUE, "#d55e00", "#009e73", "#cc79a7", "#e69f00", "#56b4e9", GREY)

WIDTH, HEIGHT = 440, 290
LEFT, TOP, BOTTOM = 44, 32, 242  # edges of the plot area; the right edge leaves room for the labels of the lines
FONT_SIZE, CHARACTER_WIDTH, LINE_HEIGHT = 12, 7.1, 14
NUM_TICKS = 6

PRINT_WIDTH, PRINT_INCHES = 360, 3.3  # one column of a paper, where the text has 8 points
KEY_WIDTH = 38  # of the sample of a line in a legend
# What tells lines apart in grey. With five patterns and six shapes, the first 30 lines all differ.
DASHES = ("none", "6 3", "1.5 2.5", "7 2.5 1.5 2.5", "11 3")
MARKERS = (
    "m-3.2 0a3.2 3.2 0 1 0 6.4 0a3.2 3.2 0 1 0-6.4 0z",  # circle
    "m-3-3h6v6h-6z",  # square
    "m0-4l4 7h-8z",  # triangle
    "m0-4.2l4.2 4.2l-4.2 4.2l-4.2-4.2z",  # diamond
    "m0 4l4-7h-8z",  # triangle, pointing down
    "m-3-3l6 6m0-6l-6 6",  # cross
)
MAX_MARKERS = 16  # on a line

Points = Sequence[tuple[float, float]]


@dataclass(frozen=True, slots=True)
class Line:
    """A line, labeled at its right end.

    Attributes:
        label: may be empty.
        points: (x, y), with x ascending.
        band: (low, high) for each point, drawn as a shaded area; empty for none.
        radii: radius of the dot at each point. If empty, dots have the same size, and long or dashed lines have none.
    """

    label: str
    points: Points
    colour: str
    is_dashed: bool = False
    band: Points = ()
    radii: Sequence[float] = ()

    def value_at(self, x: float) -> float | None:
        """The height of the line at x; None beyond its ends."""
        for (x0, y0), (x1, y1) in pairwise(self.points):
            if x0 <= x <= x1:
                return y0 if x == x0 else y1 if x == x1 else y0 + (y1 - y0) * (x - x0) / (x1 - x0)
        return None


@dataclass(frozen=True, slots=True)
class Axis:
    """The label, range and ticks (value to text) of an axis.

    `template` writes any value, as in "{:g} samples"; if it is empty, values are written like their ticks.
    """

    label: str
    low: float
    high: float
    ticks: Mapping[float, str]
    is_log: bool = False
    template: str = ""

    def written(self, value: float) -> str:
        return self.template.format(value) if self.template else self.ticks.get(value, f"{value:,.4g}")

    def position(self, value: float) -> float:
        """0 at the low end, 1 at the high end."""
        low, high = self.low, self.high
        if self.is_log:
            low, high, value = math.log(low), math.log(high), math.log(value)
        return (value - low) / (high - low) if high > low else 0.5


def linear_axis(
    label: str, values: Sequence[float], *, is_percent: bool = False, is_whole: bool = False, template: str = ""
) -> Axis:
    """An axis from the smallest to the largest value, with round ticks.

    Args:
        is_percent: values are fractions; ticks read "40%".
        is_whole: only whole numbers get a tick.
        template: see `Axis`; by default "{:.1%}" for percent.
    """
    low, high = min(values), max(values)
    if math.isclose(low, high, abs_tol=1e-12):
        margin = 0.05 * max(abs(low), 1)
        low, high = low - margin, high + margin
    step = _round_step((high - low) / NUM_TICKS)
    if is_whole:
        step = max(1.0, step)
    ticks = [i * step for i in range(math.ceil(low / step - 1e-9), math.floor(high / step + 1e-9) + 1)]
    texts = {tick: f"{100 * tick:.4g}%" if is_percent else f"{tick:,.6g}" for tick in ticks}
    return Axis(label, low, high, texts, template=template or ("{:.1%}" if is_percent else ""))


def log_axis(label: str, values: Sequence[float], *, template: str = "") -> Axis:
    """A logarithmic axis from 1 or more, with ticks at powers of two and at the largest value."""
    largest = int(max(values))
    ticks = [2**i for i in range(largest.bit_length()) if 2**i >= min(values)]
    if not ticks or largest > 1.3 * ticks[-1]:
        ticks.append(largest)
    return Axis(label, min(values), max(values), {tick: str(tick) for tick in ticks}, is_log=True, template=template)


def line_chart(
    lines: Sequence[Line], x: Axis, y: Axis, *, alt: str, width: int = WIDTH, shows_values: bool = False
) -> str:
    """Draw lines, with their labels at their ends instead of a legend.

    Args:
        alt: description of the chart for screen readers.
        width: a page scales the chart to its column, so a larger width gives a flatter chart with smaller text.
        shows_values: add a panel of values for each x. The panels are invisible; a page shows the one under the pointer
            with the style `.values:hover { opacity: 1 }`.
    """
    plot = _Plot(x, y, width - 12 - CHARACTER_WIDTH * max(len(line.label) for line in lines))
    parts = [*_axes(plot)]
    for line in lines:
        places = [plot.place(point) for point in line.points]
        parts.append(_band(line, plot))
        dashes = ' stroke-dasharray="5 4"' if line.is_dashed else ""
        parts.append(f'<path d="{_path(places)}" fill="none" stroke="{line.colour}" stroke-width="2"{dashes}/>')
        radii = line.radii or ([2.5] * len(places) if len(places) <= MAX_MARKERS and not line.is_dashed else [])
        parts += [
            f'<circle cx="{px:.1f}" cy="{py:.1f}" r="{radius:.1f}" fill="{line.colour}"/>'
            for (px, py), radius in zip(places, radii, strict=bool(radii))
        ]
    return _svg([*parts, *_end_labels(lines, plot), *(_values(lines, plot) if shows_values else ())], alt, width)


def print_chart(lines: Sequence[Line], x: Axis, y: Axis, *, alt: str) -> str:
    """Draw lines for a paper, as the content of an .svg file. Each has its own dashes and marker, and a legend."""
    plot = _Plot(x, y, PRINT_WIDTH - 12.0)
    parts = [*_axes(plot), *(_band(line, plot) for line in lines)]
    for number, line in enumerate(lines):
        places = [plot.place(point) for point in line.points]
        parts.append(_marked_line(line, number, places, marked=places[:: math.ceil(len(places) / MAX_MARKERS)]))
    legend, height = _legend(lines)
    size = f'width="{PRINT_INCHES}in" height="{PRINT_INCHES * height / PRINT_WIDTH:.3f}in"'
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" {size} viewBox="0 0 {PRINT_WIDTH} {height}" role="img" '
        f'aria-label="{escape(_printable(alt))}" font-family="Helvetica, Arial, sans-serif" font-size="{FONT_SIZE}" '
        f'color="#000000"><rect width="100%" height="100%" fill="#ffffff"/>{"".join([*parts, *legend])}</svg>\n'
    )


def histogram(
    shares: Sequence[float],
    *,
    num_steps: int,
    x_label: str,
    y_label: str,
    alt: str,
    step_labels: Mapping[int, str] | None = None,
) -> str:
    """Draw a histogram of shares, in percent.

    Args:
        shares: in [0, 1], each counted at the nearest multiple of 1 / `num_steps`.
        step_labels: label of each multiple that has a tick; by default, fifths in percent.
    """
    counts = [0] * (num_steps + 1)
    for share in shares:
        counts[round(share * num_steps)] += 1
    half = 0.5 / num_steps
    ticks = {i / 5: f"{20 * i}%" for i in range(6)}
    if step_labels is not None:
        ticks = {step / num_steps: label for step, label in step_labels.items()}
    x = Axis(x_label, -half, 1 + half, ticks)
    y = linear_axis(y_label, [0, max(counts) / len(shares)], is_percent=True)
    plot = _Plot(x, y, WIDTH - 12.0)
    parts = [*_axes(plot)]
    for i, count in enumerate(counts):
        left, top = plot.place((i / num_steps - 0.9 * half, count / len(shares)))
        width = 0.9 * (plot.right - LEFT) / (num_steps + 1)
        parts.append(
            f'<rect x="{left:.1f}" y="{top:.1f}" width="{width:.1f}" height="{BOTTOM - top:.1f}" fill="{BLUE}">'
            f"<title>{count:,}</title></rect>"
        )
    return _svg(parts, alt, WIDTH)


def side_by_side(charts: Sequence[str]) -> str:
    """Several charts in one row, as one SVG."""
    inner = "".join(
        chart.replace("<svg ", f'<svg x="{i * WIDTH}" width="{WIDTH}" height="{HEIGHT}" ', 1)
        for i, chart in enumerate(charts)
    )
    return f'<svg viewBox="0 0 {len(charts) * WIDTH} {HEIGHT}" xmlns="http://www.w3.org/2000/svg">{inner}</svg>'


def standalone(svg: str) -> str:
    """The chart as the content of an .svg file: dark text on white."""
    root, _, rest = svg.partition(">")
    font = 'font-family="system-ui, sans-serif" color="#1b1f24"'
    return f'{root} {font}><rect width="100%" height="100%" fill="#ffffff"/>{rest}'


def spread(positions: Sequence[float], gap: float, highest: float) -> list[float]:
    """Move ascending positions as little as possible so that neighbors are `gap` apart and none exceeds `highest`."""
    # Without the gaps, positions that are too close are out of order. Each group of these moves to its mean.
    groups: list[tuple[float, int]] = []
    for i, position in enumerate(positions):
        groups.append((position - i * gap, 1))
        while len(groups) > 1 and groups[-2][0] > groups[-1][0]:
            (first, m), (second, n) = groups[-2:]
            groups[-2:] = [((m * first + n * second) / (m + n), m + n)]
    means = [mean for mean, size in groups for _ in range(size)]
    limit = highest - (len(positions) - 1) * gap
    return [min(mean, limit) + i * gap for i, mean in enumerate(means)]


def _round_step(step: float) -> float:
    """The smallest of 1, 2, 5 and 10 times a power of ten that is at least this."""
    power = 10.0 ** math.floor(math.log10(step))
    return next(factor * power for factor in (1, 2, 5, 10) if factor * power >= step * (1 - 1e-9))


@dataclass(frozen=True, slots=True)
class _Plot:
    """The plot area: two axes and its right edge."""

    x: Axis
    y: Axis
    right: float

    def place(self, point: tuple[float, float]) -> tuple[float, float]:
        """Where a point is drawn."""
        across, up = self.x.position(point[0]), self.y.position(point[1])
        return LEFT + (self.right - LEFT) * across, BOTTOM - (BOTTOM - TOP) * up


def _path(places: Points) -> str:
    return "M" + "L".join(f"{px:.1f} {py:.1f}" for px, py in places)


def _band(line: Line, plot: _Plot) -> str:
    if not line.band:
        return ""
    highs = [plot.place((px, high)) for (px, _), (_, high) in zip(line.points, line.band, strict=True)]
    lows = [plot.place((px, low)) for (px, _), (low, _) in zip(line.points, line.band, strict=True)]
    return f'<path d="{_path([*highs, *reversed(lows)])}Z" fill="{line.colour}" fill-opacity="0.12"/>'


def _marked_line(line: Line, number: int, places: Points, *, marked: Points) -> str:
    """A line in the style of its number. Every other marker is hollow."""
    dashes, marker = DASHES[number % len(DASHES)], MARKERS[number % len(MARKERS)]
    markers = "".join(f"M{px:.1f} {py:.1f}{marker}" for px, py in marked)
    fill = "#ffffff" if number % 2 else line.colour
    return (
        f'<g stroke="{line.colour}" stroke-width="1.5">'
        f'<path d="{_path(places)}" fill="none" stroke-dasharray="{dashes}"/><path d="{markers}" fill="{fill}"/></g>'
    )


def _legend(lines: Sequence[Line]) -> tuple[list[str], int]:
    """The legend below a chart for print, in two columns if the labels fit, and the height of both together."""
    labels = [_printable(line.label) for line in lines]
    num_columns = 2 if KEY_WIDTH + CHARACTER_WIDTH * max(map(len, labels)) <= PRINT_WIDTH / 2 else 1
    max_chars = int((PRINT_WIDTH - KEY_WIDTH) / CHARACTER_WIDTH)
    parts, baseline = [], HEIGHT
    for number, (line, label) in enumerate(zip(lines, labels, strict=True)):
        column = number % num_columns
        if column == 0:
            baseline += LINE_HEIGHT + 2
        left, middle = column * PRINT_WIDTH / 2, baseline - 4
        key = [(left + 2, middle), (left + KEY_WIDTH - 6, middle)]
        marked = [(left + KEY_WIDTH / 2 - 2, middle)]
        parts.append(_marked_line(line, number, key if len(line.points) > 1 else marked, marked=marked))
        for row, text in enumerate(textwrap.wrap(label, max_chars)):
            baseline += LINE_HEIGHT if row else 0
            parts.append(_text(left + KEY_WIDTH, baseline, text))
    return parts, baseline + 8


def _printable(text: str) -> str:
    """XML has no way to write control characters."""
    return "".join(character if character.isprintable() else " " for character in text)


def _axes(plot: _Plot) -> Iterator[str]:
    yield _text(0, 12, plot.y.label)
    yield _text((LEFT + plot.right) / 2, HEIGHT - 8, plot.x.label, anchor="middle")
    for value, label in plot.y.ticks.items():
        height = plot.place((plot.x.low, value))[1]
        yield f'<path d="M{LEFT} {height:.1f}H{plot.right:.1f}" stroke="{GREY}" stroke-opacity="0.3"/>'
        yield _text(LEFT - 6, height + 4, label, anchor="end")
    yield f'<path d="M{LEFT} {BOTTOM}H{plot.right:.1f}" stroke="{GREY}"/>'
    for value, label in plot.x.ticks.items():
        yield _text(plot.place((value, plot.y.low))[0], BOTTOM + 17, label, anchor="middle")


def _end_labels(lines: Sequence[Line], plot: _Plot) -> Iterator[str]:
    ends = sorted((plot.place(line.points[-1])[1], i) for i, line in enumerate(lines) if line.label)
    heights = spread([height for height, _ in ends], LINE_HEIGHT, BOTTOM)
    for (_, i), height in zip(ends, heights, strict=True):
        yield _text(plot.right + 8, height + 4, lines[i].label, colour=lines[i].colour)


def _values(lines: Sequence[Line], plot: _Plot) -> Iterator[str]:
    """For each x, an invisible group with a vertical line and the values of all lines, highest first."""
    columns = sorted({px for line in lines for px, _ in line.points})
    places = [plot.place((px, plot.y.low))[0] for px in columns]
    edges = [LEFT, *((a + b) / 2 for a, b in pairwise(places)), plot.right]
    width = CHARACTER_WIDTH * (max(len(line.label) for line in lines) + 7) + 16
    for px, place, (left, right) in zip(columns, places, pairwise(edges), strict=True):
        found = sorted(((line.value_at(px), i) for i, line in enumerate(lines)), key=lambda pair: -(pair[0] or 0))
        rows = [(value, lines[i]) for value, i in found if value is not None and lines[i].label]
        start = place + 8 if place + 8 + width <= plot.right else place - 8 - width
        height = LINE_HEIGHT * (len(rows) + 1) + 12
        texts = [_text(start + 8, TOP + 16, plot.x.written(px), weight="bold")]
        for number, (value, line) in enumerate(rows, 2):
            texts.append(_text(start + 8, TOP + 2 + LINE_HEIGHT * number, line.label, colour=line.colour))
            texts.append(_text(start + width - 8, TOP + 2 + LINE_HEIGHT * number, plot.y.written(value), anchor="end"))
        yield (
            f'<g class="values" opacity="0"><rect x="{left:.1f}" y="{TOP}" width="{right - left:.1f}" '
            f'height="{BOTTOM - TOP}" fill-opacity="0"/><g pointer-events="none">'
            f'<path d="M{place:.1f} {TOP}V{BOTTOM}" stroke="{GREY}"/><rect class="panel" x="{start:.1f}" y="{TOP}" '
            f'width="{width:.1f}" height="{height}" rx="4" fill="Canvas" stroke="{GREY}"/>{"".join(texts)}</g></g>'
        )


def _text(
    x: float, y: float, text: str, *, anchor: str = "start", colour: str = "currentColor", weight: str = ""
) -> str:
    bold = f' font-weight="{weight}"' if weight else ""
    return f'<text x="{x:.1f}" y="{y:.1f}" text-anchor="{anchor}" fill="{colour}"{bold}>{escape(text)}</text>'


def _svg(parts: Sequence[str], alt: str, width: int) -> str:
    return (
        f'<svg viewBox="0 0 {width} {HEIGHT}" role="img" aria-label="{escape(alt)}" font-size="{FONT_SIZE}" '
        f'xmlns="http://www.w3.org/2000/svg">{"".join(parts)}</svg>'
    )
