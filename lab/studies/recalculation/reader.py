"""How many slips the check of calculations finds, and how often it harms a right solution. Needs no model.

    python -m lab.studies.recalculation.reader

`data/slips.json` says which solutions have a false calculation. Its labels are a model's. They cover SmolLM3's wrong
solutions, and the right ones that are flagged. A solution without a label counts against the check.
"""

import json
import sys
from collections import Counter
from collections.abc import Iterator, Sequence

from lab.studies.local_verifier.record import recorded_rows, verdict_key
from lab.studies.public_data import data_file
from lab.studies.public_data.verified import VERDICTS_FILE
from lab.studies.recalculation.problems import DEVELOPMENT
from lab.studies.recalculation.record import DATA, NUM_SAMPLES, recorded
from lab.studies.sample_sets import SETS
from quorum.answers.extract import without_thinking
from quorum.answers.policy import Policy
from quorum.arithmetic.claims import false_calculations, read_claims
from quorum.arithmetic.slips import SLIPS
from quorum.arithmetic.work import calculating
from quorum.reranking.display.tables import Table
from quorum.reranking.graded import recalculated_problem
from quorum.reranking.grading.grade import grade_rows
from quorum.samples import Row, read_rows

PUBLIC = {one.title: f"{one.file}.jsonl.gz" for one in SETS.values() if one.file and "no text" not in one.title} | {
    "Gemini 1.5 Flash, MATH": VERDICTS_FILE
}


def graded(rows: Sequence[Row]) -> Iterator[tuple[Row, bool, bool]]:
    """Each row, and whether it is right as written and after recalculation."""
    by_key = {row.key: row for row in rows}
    for problem in grade_rows(rows, workers=1, page_bytes=sys.maxsize).problems:
        grades = zip(problem.is_right, recalculated_problem(problem, Policy()).is_right, strict=True)
        for candidate, (was_right, is_right) in zip(problem.candidates, grades, strict=True):
            yield by_key[problem.problem.id, candidate.sample], was_right, is_right


def is_flagged(row: Row) -> bool:
    return bool(false_calculations(without_thinking(row.generation), row.problem))


def slips(rows: Sequence[Row], has_slip: dict[str, bool]) -> Counter[str]:
    wrong = [row for row, was_right, _ in graded(rows) if not was_right and has_slip.get(verdict_key(row), True)]
    found = [row for row in wrong if verdict_key(row) in has_slip and is_flagged(row)]
    return Counter({"wrong, with a slip": len(wrong), "found": len(found)})


def harm(rows: Sequence[Row], has_slip: dict[str, bool]) -> Counter[str]:
    counts = Counter({"right": 0, "flagged": 0, "without a slip": 0, "spoilt": 0})
    for row, was_right, is_right in graded(rows):
        if was_right:
            flagged = is_flagged(row)
            is_unfounded = flagged and not has_slip.get(verdict_key(row))
            counts.update({"right": 1, "flagged": flagged, "without a slip": is_unfounded, "spoilt": not is_right})
    return counts


def kinds(rows: Sequence[Row]) -> Counter[str]:
    """The false steps, by the first kind of slip that fits."""
    found = [claim for row in rows for claim in read_claims(without_thinking(row.generation), row.problem).claims]
    steps = [step for claim in found for step in claim.steps if not step.is_right]
    with calculating():
        return Counter(next((f.__name__ for f in SLIPS if step.value > 0 and f(step)), "none") for step in steps)


def with_total(counts: dict[str, Counter[str]]) -> Table:
    total = Counter[str]()
    for one in counts.values():
        total.update(one)
    cells = {name: {key: f"{value:,}" for key, value in one.items()} for name, one in (counts | {"all": total}).items()}
    return Table.of({"solutions": name} | row for name, row in cells.items())


def main() -> None:
    has_slip = json.loads((DATA / "slips.json").read_bytes())
    own = {
        "GSM8K with larger numbers": recorded_rows("gsm8k-train") + recorded_rows("gsm8k-test"),
        "everyday questions": recorded(DEVELOPMENT),
        "MATH": recorded_rows("math-test"),
    }
    print(with_total({name: slips(rows, has_slip) for name, rows in own.items()}), end="\n\n")
    print(dict(kinds([row for rows in own.values() for row in rows])), end="\n\n")
    public = (
        (name, [row for row in read_rows([data_file(file)]) if row.sample < NUM_SAMPLES])
        for name, file in PUBLIC.items()
    )
    print(with_total({name: harm(rows, has_slip) for name, rows in public}))


if __name__ == "__main__":
    main()
