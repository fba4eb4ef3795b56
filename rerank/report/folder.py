"""The folder of a report: report.json, per_problem.jsonl, report.md and report.html."""

import contextlib
import json
import math
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

from quorum.errors import InputError
from quorum.reranking.display.markup import inert
from quorum.reranking.estimators.estimates import Estimate
from quorum.reranking.graded import cluster_fields, strategy_names, winner_fields, winners
from quorum.reranking.grading.grade import Graded, GradedProblem
from quorum.reranking.learned.cross_validation import CrossValidation
from quorum.reranking.report.file_names import MARKDOWN, PAGE, PER_PROBLEM, REPORT
from quorum.reranking.report.markdown import to_markdown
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
    """Write the four files.

    An existing report stays untouched until all new files are complete. report.json is deleted first and appears last,
    so if it exists, all files belong to the same report.

    Args:
        reranker: of the report; the page shows what it chooses.
        mismatches: of a training run, for the page.

    Raises:
        InputError: the folder cannot be written to.
    """
    from quorum.reranking.report.page.render import render_page  # slow to import

    settings = report.settings
    k, top_n = max(settings["ks"], default=1), max(settings["top_ns"], default=1)
    with contextlib.ExitStack() as files:
        # The stack closes in reverse order, so report.json is renamed last
        for name, parts in (
            (REPORT, (to_json(report),)),
            (PAGE, render_page(report, graded, reranker=reranker, mismatches=mismatches)),
            (MARKDOWN, (inert(to_markdown(report)),)),
            (PER_PROBLEM, per_problem_lines(graded.problems, estimates, k=k, top_n=top_n, seed=settings["seed"])),
        ):
            _write(folder / name, parts, files=files)
        _remove(folder / REPORT)


def to_json(report: Report) -> str:
    """The content of report.json."""
    return json.dumps(report.as_dict(), ensure_ascii=False, indent=1, allow_nan=False) + "\n"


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


def _write(path: Path, parts: Iterable[str], *, files: contextlib.ExitStack) -> None:
    """Write a temporary file, which is renamed to `path` when `files` closes."""
    write_parts(parts, files.enter_context(atomic_file(path)))


def _remove(path: Path) -> None:
    try:
        path.unlink(missing_ok=True)
    except OSError as error:
        raise InputError(f"{path} cannot be replaced: {error.strerror}.") from error
