"""Print how often Quorum and Math-Verify agree with published verdicts, and which grades differ from another commit's.

python -m lab.studies.agreement --against COMMIT
"""

import argparse
import json
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from random import Random

from lab.studies.agreement.graders import Graded, by_commit, by_math_verify, by_quorum
from lab.studies.agreement.sources import HELD_OUT, SOURCES, Case
from quorum.errors import QuorumError
from quorum.reranking.display.tables import Table


def columns(before: Sequence[Graded], now: Sequence[Graded]) -> dict[str, list[bool]]:
    return {
        "Quorum, exact": [grade.is_exact for grade in now],
        "Quorum, with the source's tolerance": [grade.is_right for grade in now],
        "the other commit": [grade.is_right for grade in before],
    }


def agreement(cases: Sequence[Case], before: Sequence[Graded], now: Sequence[Graded]) -> dict[str, str]:
    graders = {"Math-Verify": by_math_verify(cases)} | columns(before, now)
    cells = {"solutions": f"{len(cases):,}"}
    for name, grades in graders.items():
        cells[name] = (
            f"{sum(case.verdict == grade for case, grade in zip(cases, grades, strict=True)) / len(cases):.1%}"
        )
    changes = [new.is_right - old.is_right for old, new in zip(before, now, strict=True)]
    return cells | {"newly accepted": str(changes.count(1)), "newly refused": str(changes.count(-1))}


def own_errors(cases: Sequence[Case], grades: Sequence[bool], labels: Mapping[str, list[int]]) -> int:
    """The wrong grades. A published verdict counts as true, unless a label says otherwise."""
    truths = {i: case.verdict != (i in labels["wrong verdict"]) for i, case in enumerate(cases)}
    return sum(grades[i] != truth for i, truth in truths.items() if i not in labels["debatable"])


def print_examples(name: str, cases: Sequence[Case], before: Sequence[Graded], now: Sequence[Graded], n: int) -> None:
    changed = [i for i in range(len(cases)) if before[i].is_right != now[i].is_right]
    disputed = [i for i, case in enumerate(cases) if case.verdict != now[i].is_right]
    for kind, places in (("changed", changed), ("disagrees", disputed)):
        for i in sorted(Random(0).sample(places, min(n, len(places)))):
            print(f"{name} {i} {kind}: {cases[i].solution[-200:]!r}")
            print(f"    expected {cases[i].expected!r}, published {cases[i].verdict}; {before[i][:2]} -> {now[i][:2]}")


def main(arguments: Sequence[str] | None = None) -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--against", default="HEAD", metavar="COMMIT", help="the other commit (default: HEAD)")
    parser.add_argument("--sources", nargs="+", choices=SOURCES, default=list(SOURCES))
    parser.add_argument("--show", type=int, default=0, metavar="N", help="print N changed and N disputed grades each")
    args = parser.parse_args(arguments)
    labels = json.loads(Path(__file__).with_name("labels.json").read_text())
    rows, errors = [], []
    for name in args.sources:
        print(f"grading {name}", file=sys.stderr)
        cases = list(SOURCES[name]())
        before, now = by_commit(cases, args.against), by_quorum(cases)
        print_examples(name, cases, before, now, args.show)
        rows.append({"source": name + " (held out)" * (name in HELD_OUT)} | agreement(cases, before, now))
        if name in labels:
            grades = columns(before, now)
            counts = {column: str(own_errors(cases, found, labels[name])) for column, found in grades.items()}
            errors.append({"Quorum's own errors": name} | counts)
    print(*(Table.of(table) for table in (rows, errors) if table), sep="\n\n")


if __name__ == "__main__":
    try:
        main()
    except QuorumError as error:
        sys.exit(str(error))
