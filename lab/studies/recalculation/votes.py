"""What recalculation gains on SmolLM3's recorded samples, or on the first four samples of each problem in some files.

python -m lab.studies.recalculation.votes [FILE ...]
"""

import argparse
import sys
from collections.abc import Sequence
from pathlib import Path

from lab.studies.local_verifier.record import recorded_rows
from lab.studies.results import estimates
from quorum.answers.policy import Policy
from quorum.reranking.display.tables import Table
from quorum.reranking.graded import recalculated_problem
from quorum.reranking.grading.grade import grade_rows
from quorum.reranking.report.gains import gain
from quorum.reranking.strategies import VOTE
from quorum.samples import Row, read_rows

NUM_SAMPLES = 4


def measured(name: str, rows: Sequence[Row]) -> dict[str, str]:
    written = grade_rows((row for row in rows if row.sample < NUM_SAMPLES), workers=1, page_bytes=sys.maxsize).problems
    corrected = [recalculated_problem(problem, Policy()) for problem in written]
    before, after = (estimates(problems)[VOTE].values for problems in (written, corrected))
    grades = [
        (was_right, is_right)
        for old, new in zip(written, corrected, strict=True)
        for was_right, is_right, c in zip(old.is_right, new.is_right, new.candidates, strict=True)
        if c.corrections
    ]
    return {
        "solutions": name,
        "problems": f"{len(written):,}",
        "vote, %": f"{100 * before.mean():.1f}",
        "gain": gain(after, before),
        "mended": str(grades.count((False, True))),
        "spoilt": f"{grades.count((True, False))} of {sum(sum(problem.is_right) for problem in written):,}",
    }


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("files", type=Path, nargs="*", metavar="FILE")
    files = {path.name: list(read_rows([path])) for path in parser.parse_args().files}
    sets = files or {name: recorded_rows(name) for name in ("gsm8k-train", "gsm8k-test", "math-test")}
    print(Table.of(measured(name, rows) for name, rows in sets.items()))
