"""Check the grader on real reference answers: a rewrite that keeps the meaning must be equal, and no other.

    python -m lab.studies.answer_laws [--limit N] [--compared N] [--show N]
    python -m lab.studies.answer_laws --guesses

The references are those of MATH, College Math, OlympiadBench, Omni-MATH and Gaokao. IMO-AnswerBench is added if the
folder QUORUM_TEST_DATA has it. Math-Verify is slow, so it grades only the first --compared cases of each rewrite, in a
seeded order. --guesses prints every problem from which the grader guesses how to read an answer.
"""

import csv
import gzip
import json
import os
import time
from collections.abc import Callable, Iterator
from itertools import islice
from pathlib import Path
from random import Random
from typing import NamedTuple

from lab.benchmarks.timing import options
from lab.studies.public_data.repositories import records
from lab.studies.rewrites import CHANGING, KEEPING, SENTENCE, Rewrite, formula
from quorum.answers import as_asked, extract_answer, has_choices, is_correct
from quorum.answers.finding.boxes import find_boxes
from quorum.answers.parsing.notations import asked_base, writes_commas

_SETS = ("college_math", "gaokao2023en", "olympiadbench", "omni_math_rule", "math")


class Case(NamedTuple):
    problem: str
    reference: str
    rewritten: str


def references() -> list[tuple[str, str]]:
    """Problems with their reference answers."""
    folder = Path(os.environ.get("QUORUM_TEST_DATA", ""))
    if not (folder / "grading" / "references.jsonl.gz").is_file():
        rows = [
            row for name in _SETS for row in records("KbsdJames/omni-math-rule", f"evaluation/data/{name}/test.jsonl")
        ]
        return [(row.get("problem") or row["question"], _published_answer(row)) for row in rows]
    with gzip.open(folder / "grading" / "references.jsonl.gz", "rt") as lines:
        found = [(row["problem"], row["expected_answer"]) for row in map(json.loads, lines)]
    with (folder / "problems" / "imo_answerbench.csv").open(encoding="utf-8") as lines:
        found += [(row["Problem"], row["Short Answer"]) for row in csv.DictReader(lines)]
    with gzip.open(folder / "problems" / "math_test.jsonl.gz", "rt") as lines:
        return found + [(row["problem"], _published_answer(row)) for row in map(json.loads, lines)]


def _published_answer(row: dict[str, str]) -> str:
    if "final_answer" in row:
        return row["final_answer"][0]
    if "answer" in row:
        return row["answer"]
    return ", ".join(content for box in find_boxes(row["solution"])[-1:] for content in box.contents)


def cases(problems: list[tuple[str, str]], rewrite: Rewrite) -> Iterator[Case]:
    """Each distinct reference that the rewrite changes, in a seeded order."""
    distinct = sorted({reference.strip(): problem for problem, reference in problems if reference.strip()}.items())
    Random(0).shuffle(distinct)
    for reference, problem in distinct:
        if (rewritten := rewrite(reference, Random(reference))) not in (None, reference):
            yield Case(problem, reference, rewritten or "")


def accepts(case: Case) -> bool:
    is_sentence = case.rewritten.startswith(SENTENCE)
    answer = extract_answer(case.rewritten, problem=case.problem) if is_sentence else case.rewritten
    return is_correct(answer, problem=case.problem, expected=case.reference)


def math_verify_accepts(case: Case) -> bool:
    """Math-Verify needs dollar signs around a formula, or it reads only a number in it."""
    from math_verify import parse, verify

    gold, answer = (text if "$" in text else f"${text}$" for text in (case.reference, case.rewritten))
    return bool(verify(parse(gold, parsing_timeout=30), parse(answer, parsing_timeout=30), timeout_seconds=30))


def main() -> None:
    args = options(__doc__, limit=100_000, compared=200, show=0, guesses=False)
    problems = references()
    if args.guesses:
        print_guesses(problems)
        return
    print("| rewrite | should be | cases | Quorum: equal | compared | Quorum | Math-Verify |\n" + "| --- " * 7 + "|")
    seconds: dict[Callable[[Case], bool], float] = {accepts: 0.0, math_verify_accepts: 0.0}

    def timed(grader: Callable[[Case], bool], compared: list[Case]) -> str:
        start = time.process_time()
        num_equal = sum(map(grader, compared))
        seconds[grader] += time.process_time() - start
        return str(num_equal)

    if args.compared:
        math_verify_accepts(Case("", "x+1", "1+x"))  # its first call loads a parser
    for name, rewrite in (KEEPING | CHANGING).items():
        found = list(islice(cases(problems, rewrite), args.limit))
        compared = [case for case in found if formula(case.reference)][: args.compared]
        both = [timed(grader, compared) for grader in seconds]
        wrong = [case for case in found if accepts(case) is not (name in KEEPING)]
        num_equal = len(found) - len(wrong) if name in KEEPING else len(wrong)
        cells = [name, "equal" if name in KEEPING else "unequal", f"{len(found):,}"]
        cells += [f"{num_equal:,} ({num_equal / len(found):.2%})", str(len(compared)), *both]
        print("| " + " | ".join(cells) + " |", flush=True)
        for case in wrong[: args.show]:
            print(f"    {case.reference[:150]!r} and {case.rewritten[:150]!r}")
    if args.compared:
        print(f"Math-Verify takes {seconds[math_verify_accepts] / seconds[accepts]:.0f} times the processor time.")


def print_guesses(problems: list[tuple[str, str]]) -> None:
    rules: dict[str, Callable[[str, str], object]] = {
        "base": lambda problem, _: asked_base(problem),
        "choices": lambda problem, _: has_choices(problem),
        "decimal commas": lambda problem, _: writes_commas(problem),
        "reference is rewritten": lambda problem, answer: as_asked(answer, problem, expected=answer) != answer,
    }
    for name, rule in rules.items():
        matched = [(problem, answer) for problem, answer in problems if rule(problem, answer)]
        print(f"{name}: {len(matched)} of {len(problems):,} problems")
        for problem, answer in matched:
            print(f"    {problem[-150:]!r}: {answer[:60]!r} as {as_asked(answer, problem, expected=answer)[:60]!r}")


if __name__ == "__main__":
    main()
