"""What recalculation gains on published solutions in finance, medicine and science, at each benchmark's tolerance.

    python -m lab.studies.recalculation.applied FILE ...

README.md says where the solutions come from, and what a row holds.
"""

import argparse
import gzip
import json
import re
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import numpy as np

from quorum.answers import extract_answer
from quorum.reranking.display.numbers import percent
from quorum.reranking.display.tables import Table
from quorum.reranking.learned.reading import answer_value
from quorum.reranking.recalculation import recalculated
from quorum.reranking.report.gains import gain
from quorum.types import Candidate

_NUMBER = re.compile(r"(-?\d*\.?\d+)(?:(?:[eE]|(?:[x×*]|\\times)10\^[({]?)([-+]?\d+))?")

Outcome = tuple[bool, bool]  # whether a solution is right as written, and after recalculation


def is_within_tolerance(answer: str | None, row: dict[str, Any]) -> bool:
    """An answer that is no plain number or fraction counts with its first number."""
    if (value := answer_value(answer)) is None:
        if not (number := _NUMBER.search(re.sub(r"\\?[$, ]", "", answer or "").replace("−", "-"))):
            return False
        value = float(f"{number[1]}e{number[2] or 0}")
    expected, tolerance = float(row["expected_answer"]), row["tolerance"]
    allowed = max(tolerance.get("absolute", 0), tolerance.get("relative", 0) * abs(expected))
    scales = [1, *(scale**sign for scale in tolerance.get("scales", ()) for sign in (1, -1))]
    return any(abs(value * scale - expected) <= allowed * (1 + 1e-9) for scale in scales)


def outcomes(path: Path) -> Iterator[Outcome]:
    for row in map(json.loads, gzip.decompress(path.read_bytes()).splitlines()):
        text, problem = row["generation"], row["problem"]
        written = Candidate(0, extract_answer(text, problem=problem), generation=text)
        corrected = recalculated(written, problem)
        yield is_within_tolerance(written.answer, row), is_within_tolerance(corrected.answer, row)


def measured(name: str, found: Sequence[Outcome]) -> dict[str, str]:
    """Solutions to the same problem are not independent, so the total has no interval."""
    before, after = np.array(found, dtype=float).T
    return {
        "solutions": name,
        "number": f"{len(found):,}",
        "written": percent(before.mean()),
        "recalculated": percent(after.mean()),
        "gain": f"{100 * (after - before).mean():+.1f}" if name == "all" else gain(after, before),
        "mended": str((after > before).sum()),
        "spoilt": f"{(after < before).sum()} of {before.sum():,.0f}",
    }


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("files", type=Path, nargs="+", metavar="FILE")
    sets = {path.name.partition(".")[0]: list(outcomes(path)) for path in parser.parse_args().files}
    sets["all"] = [outcome for found in sets.values() for outcome in found]
    print(Table.of(measured(name, found) for name, found in sets.items()))
