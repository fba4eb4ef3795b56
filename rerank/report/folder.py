"""The folder of a report or a comparison: its numbers, its text, and the files for a paper."""

import contextlib
import json
import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from quorum.errors import InputError
from quorum.reranking.display.markup import inert
from quorum.reranking.estimators.estimates import Curve, Estimate
from quorum.reranking.graded import cluster_fields, strategy_names, winner_fields, winners
from quorum.reranking.grading.grade import Graded, GradedProblem
from quorum.reranking.learned.cross_validation import CrossValidation
from quorum.reranking.report.file_names import COMPARISON, COMPARISON_MARKDOWN, MARKDOWN, PAGE, PER_PROBLEM, REPORT
from quorum.reranking.report.markdown import to_markdown
from quorum.reranking.report.model_table import ModelComparison
from quorum.reranking.report.paper import comparison_files, report_files
from quorum.reranking.report.report import Report
from quorum.reranking.report.training.mismatches import ListedMismatch
from quorum.samples.write import atomic_file, write_parts


def write_folder(
    folder: Path,
    report: Report,
    *,
    graded: Graded,
    estimates: Sequence[Estimate],
    reranker: CrossValidation | None = None,
    mismatches: Sequence[ListedMismatch] = (),
) -> None:
    """Write all files of `file_names.NAMES`.

    Args:
        reranker: of the report; the page shows what it chooses.
        mismatches: of a training run, for the page.

    Raises:
        InputError: the folder cannot be written to.
    """
    from quorum.reranking.report.page.render import render_page  # slow to import

    settings = report.settings
    k, top_n = max(settings["ks"], default=1), max(settings["top_ns"], default=1)
    files: dict[str, Iterable[str]] = {
        REPORT: [to_json(report.as_dict())],
        PAGE: render_page(report, graded, reranker=reranker, mismatches=mismatches),
        MARKDOWN: [inert(to_markdown(report))],
        PER_PROBLEM: per_problem_lines(graded.problems, estimates, k=k, top_n=top_n, seed=settings["seed"]),
    }
    _write_together(folder, files | {name: [text] for name, text in report_files(report).items()})


def write_comparison(
    folder: Path, models: ModelComparison, curves: Sequence[Sequence[Curve]], *, numbers: Mapping[str, Any], text: str
) -> None:
    """Write all files of `file_names.COMPARISON_NAMES`, with these numbers as JSON and this text as Markdown."""
    files = {COMPARISON: to_json(numbers), COMPARISON_MARKDOWN: inert(text) + "\n", **comparison_files(models, curves)}
    _write_together(folder, {name: [text] for name, text in files.items()})


def _write_together(folder: Path, files: Mapping[str, Iterable[str]]) -> None:
    """Write files from the parts of their texts. Existing ones stay untouched until all new files are complete.

    The first file is deleted first and appears last, so if it exists, all files belong together.
    """
    with contextlib.ExitStack() as unfinished:  # it renames them in reverse order
        for name, parts in files.items():
            write_parts(parts, unfinished.enter_context(atomic_file(folder / name)))
        _remove(folder / next(iter(files)))


def to_json(fields: Mapping[str, Any]) -> str:
    return json.dumps(fields, ensure_ascii=False, indent=1, allow_nan=False) + "\n"


def per_problem_lines(
    problems: Sequence[GradedProblem], estimates: Sequence[Estimate], *, k: int, top_n: int, seed: int
) -> Iterator[str]:
    """One JSON object per problem: its clusters, what each strategy selects, and the value of every metric.

    Args:
        k, top_n: parameters of the strategies in `selections`.
        seed: breaks ties in `selections`.
    """
    names = strategy_names(problems)
    for i, problem in enumerate(problems):
        line = {
            "id": problem.problem.id,
            "problem": problem.problem.text,
            "expected_answer": problem.problem.expected_answer,
            "num_samples": len(problem.candidates),
            "num_unextracted": sum(label is None for label in problem.labels),
            "num_correct": sum(map(problem.is_correct, problem.labels)),
            "num_unknown": problem.num_unknown,
            "clusters": [cluster_fields(problem, c) for c in problem.clusters],
            "selections": {
                name: winner_fields(problem, winner)
                for name, winner in zip(names, winners(problem, names, k=k, top_n=top_n, seed=seed), strict=True)
            },
            "values": [
                {"name": e.name, "n": e.n, "k": e.k, "value": float(e.values[i])}
                for e in estimates
                if not math.isnan(e.values[i])
            ],
        }
        yield json.dumps(line, ensure_ascii=False) + "\n"


def _remove(path: Path) -> None:
    try:
        path.unlink(missing_ok=True)
    except OSError as error:
        raise InputError(f"{path} cannot be replaced: {error.strerror}.") from error
