"""The files in the folder of a report."""

REPORT, PER_PROBLEM, MARKDOWN, PAGE = "report.json", "per_problem.jsonl", "report.md", "report.html"
NAMES = (REPORT, PER_PROBLEM, MARKDOWN, PAGE)
