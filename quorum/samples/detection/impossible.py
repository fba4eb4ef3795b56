"""Stop at a guess about a table's columns that cannot be right, since its accuracy would mean nothing."""

import re

from quorum.samples.detection.alternatives import SOLVING
from quorum.samples.detection.caveats import field_option
from quorum.samples.detection.inference import COPY, MIN_PROBLEMS
from quorum.samples.detection.known_names import MODEL, NONE, Found
from quorum.samples.detection.plain_tables import PlainTable, Unclear
from quorum.samples.detection.roles import is_from_model, is_gold
from quorum.samples.detection.trial import Trial
from quorum.samples.detection.view import share
from quorum.samples.fields.parse import shown, shown_keys
from quorum.samples.importers.table import PER_SAMPLE, TableLayout
from quorum.samples.rows import is_no_answer

MIN_PROGRAMS = 0.8  # share of the samples
MAX_LUCKY = 0.25  # share of programs whose last number happens to be their result
_CODE_LINE = re.compile(
    r"^[ \t]*(?:[a-z_]\w+ = \S|def \w+\(|import \w|from \w+ import |return\b|print\()", re.MULTILINE
)


def check_guess(table: PlainTable, layout: TableLayout) -> None:
    """Raise Unclear if the references are the model's own results or a copy, or the solutions cannot be read.

    Columns that the user named are never questioned.
    """
    if not table.options.need_answers or "expected_answer" not in layout.columns:
        return
    columns = table.columns_of(layout)
    trial = table.trial(columns)
    if len(trial.grades) < MIN_PROBLEMS:
        return
    if "expected_answer" not in table.given:
        _check_own_results(columns, trial)
    if not table.given.keys() & SOLVING:
        _check_copies(table, columns, trial)
        _check_programs(table, columns, trial)


def _check_own_results(columns: Found, trial: Trial) -> None:
    """References that say "[failed]" where a sample fails, and equal its answer elsewhere, came from the samples."""
    failed = [i for i in trial.grades if is_no_answer(trial.rows[i].expected_answer)]
    others = [is_right for i, is_right in trial.grades.items() if i not in failed]
    if (
        share(not trial.readings[i].is_marked or not trial.readings[i].answer for i in failed) > 0.5
        and share(others) >= COPY
    ):
        expected = columns["expected_answer"]
        raise Unclear(
            f"`{shown_keys([expected.name])}` seems to hold the samples' own results: it equals their answers, and is "
            f"{shown(trial.rows[failed[0]].expected_answer)} where they have none. Add a column `expected_answer`. If "
            f"it does hold the expected answers, name it with {field_option('expected_answer', expected)}."
        )


def _check_copies(table: PlainTable, columns: Found, trial: Trial) -> None:
    """Two columns of answers that nearly always agree, of which no name says that a model wrote it."""
    own, expected = columns.get("predicted_answer"), columns["expected_answer"]
    is_unnamed = own is not None and "generation" not in columns and not is_from_model(own)
    if own and is_unnamed and trial.accuracy >= COPY and trial.num_problems >= 2 * MIN_PROBLEMS:
        raise Unclear(
            f"`{shown_keys([own.name])}` and `{shown_keys([expected.name])}` are nearly always equal, so both may be "
            "the expected answers. If the first holds a model's answers, say so.",
            table.tried({"predicted_answer": own.name}),
        )


def _check_programs(table: PlainTable, columns: Found, trial: Trial) -> None:
    """Python that was not run has no answer in its text, but the file may have its results."""
    if "predicted_answer" in columns or trial.accuracy >= MAX_LUCKY or not table.options.grades_as_tried:
        return
    unread = (not reading.is_marked and _is_code(trial.rows[i].generation) for i, reading in trial.readings.items())
    if share(unread) < MIN_PROGRAMS or any("language" in (row.model_extra or {}) for row in trial.rows):
        return
    solutions = columns["generation"]
    named = (c for c in table.head.columns(()) if c.is_named(MODEL) and not (c.is_long or c.is_mixed or is_gold(c)))
    others = {field: table.head.column(c.path, ()) for field, c in columns.items() if field not in PER_SAMPLE}
    del others["generation"]
    results = [c for c in named if table.trial(others | {"predicted_answer": c}).accuracy > trial.accuracy]
    advice = [each for c in results for each in table.tried({"generation": NONE, "predicted_answer": c.name})]
    question = f"`{shown_keys([solutions.name])}` holds programs that Quorum cannot run."
    as_text = field_option("generation", solutions)
    fix = f" Add their results as a column `predicted_answer`, or read them as text with {as_text}."
    raise Unclear(question + fix * (not advice), advice)


def _is_code(text: str) -> bool:
    lines = [line for line in text.splitlines() if line.strip() and not line.lstrip().startswith(("#", "```"))]
    return len(_CODE_LINE.findall(text)) > max(1, len(lines) / 3)
