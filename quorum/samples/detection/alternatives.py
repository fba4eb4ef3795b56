"""Which readings to offer next to the one that names tell, and what a table without any lacks."""

import re
from collections.abc import Mapping, Sequence

from quorum.samples.detection.inference import Guess
from quorum.samples.detection.known_names import MODEL, Found, open_question
from quorum.samples.detection.roles import is_gold
from quorum.samples.detection.view import Column, Head, share
from quorum.samples.fields.columns import plain_name
from quorum.samples.fields.parse import shown_keys
from quorum.samples.fields.paths import Each
from quorum.samples.importers.table import PER_SAMPLE

SOLVING, GRADING = ("generation", "predicted_answer"), ("expected_answer", "symbolic_correct")  # fields
_REASONING = re.compile(r"think|thought|reasoning")
_THOUGHTS = re.compile(r"think|thought|reasoning|preview|short|trunc|clean|raw|extract")  # of the same samples


def open_readings(named: Found, given: Mapping[str, str]) -> list[Guess]:
    """Both meanings of a column that may hold grades or expected answers."""
    if not open_question(named, given):
        return []
    column = named.get("expected_answer") or named["symbolic_correct"]
    return [Guess({field: column}, 0) for field in ("symbolic_correct", "expected_answer")]


def side_by_side(head: Head, found: Sequence[Guess]) -> list[Guess]:
    """The columns with the solutions of several models, as samples of the same problems.

    Columns with grades of their own are separate runs or stages.
    """
    if any(reading.is_confirmed for reading in found):
        return []
    alike = {
        column.name: None
        for reading in found
        if (column := reading.columns.get("generation")) and len(column.path) == 1
        if column.prose >= 0.5
        if reading.columns.get("expected_answer", False) is found[0].columns.get("expected_answer")
    }
    if len(alike) < 2 or not any(found[0].hits) or any(_THOUGHTS.search(name.lower()) or "," in name for name in alike):
        return []
    names = [name for name in dict.fromkeys(c.name for c in head.columns(())) if name in alike]
    joined = head.column((Each(",".join(names)),))
    columns = {field: column for field, column in found[0].columns.items() if field not in PER_SAMPLE}
    return [Guess(columns | {"generation": joined}, 0, is_supported=found[0].is_supported)]


def lack(named: Found, found: Sequence[Guess], *, need_answers: bool) -> str:
    """What a table lacks that no option can supply."""
    has_solutions = any("generation" in r.columns and r.columns["generation"].is_named(MODEL) for r in found)
    if not has_solutions and not named.keys() & SOLVING:
        sampling = ", or let a model solve the problems with `quorum sample`" if "problem" in named else ""
        return f"Add a column `generation`{sampling}. If a column has a model's solutions, add --field generation=NAME."
    if named.keys() & GRADING or not need_answers:
        return "No reading of the columns works. Name them with --field, such as --field generation=NAME."
    if "problem" not in named and (key := named.get("id")):
        place = "the batch's input or the data set" if plain_name(key.name) == "custom_id" else "the data set"
        return (
            f"The file has neither questions nor answers. Both belong to `{shown_keys([key.name])}` in {place}: "
            "add them to each row as `problem` and `expected_answer`."
        )
    return (
        "The file has no expected answers: add a column `expected_answer`, or name a file with them with --references. "
        "If a column has them, add --field expected_answer=NAME. `quorum rerank` chooses answers without them."
    )


def has_other_model(reading: Guess, own: Column) -> bool:
    """Whether a reading has the texts of a model, and these are neither `own` nor the reasoning before them."""
    solutions = reading.columns.get("generation")
    is_other = solutions is not None and solutions.path != own.path and not solutions.is_named(_REASONING)
    return is_other and reading.solutions.is_named(MODEL) and reading.solutions.prose >= 0.5


def is_worse(reading: Guess, found: Sequence[Guess], named: Found) -> bool:
    """Whether a reading only has the file's answers, and the known solutions give more correct ones."""
    known = (r for r in found if "generation" in named and r.solutions.path == named["generation"].path)
    if (best := next(known, None)) is None:
        return False
    own, written = (sum(map(len, each.solutions.texts)) for each in (reading, best))
    return ("generation" not in reading.columns or 2 * own < written) and share(reading.hits) < share(best.hits)


def has_gold(reading: Guess) -> bool:
    reference = reading.columns.get("expected_answer")
    return reference is None or is_gold(reference) or reference.prose > 0.5
