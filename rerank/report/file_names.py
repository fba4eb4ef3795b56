"""The files in the folder of a report or a comparison."""

from pathlib import Path

REPORT, PER_PROBLEM, MARKDOWN, PAGE = "report.json", "per_problem.jsonl", "report.md", "report.html"
FIGURE, CURVES, TABLE = "accuracy.svg", "curves.csv", "table.tex"  # for papers
COMPARISON, COMPARISON_MARKDOWN = "comparison.json", "comparison.md"
NAMES = (REPORT, PER_PROBLEM, MARKDOWN, PAGE, FIGURE, CURVES, TABLE)
COMPARISON_NAMES = (COMPARISON, COMPARISON_MARKDOWN, FIGURE, CURVES, TABLE)
PAGE_OF_TWO = "a page shows two runs side by side. For more, name a folder, which gets their table and figure."


def is_page(output: Path) -> bool:
    """Whether the output of a comparison is one page, and not a folder."""
    if output.exists():
        return not output.is_dir()
    return output.name.lower().removesuffix(".gz").endswith((".html", ".htm"))
