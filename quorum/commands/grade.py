"""`quorum grade`: grade every sample, or run sampled programs with their unit tests."""

import argparse
import itertools
import sys
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from quorum.commands.files import OUTPUT_HELP, OVERWRITE_HELP, check_file, check_outputs, print_counts
from quorum.commands.options import (
    add_grade_arguments,
    add_judge_argument,
    extraction,
    policy,
    positive,
    read_options,
)
from quorum.errors import InputError
from quorum.reranking.display.numbers import counted
from quorum.samples import ReadCounts, Row, read_rows, write_rows
from quorum.terminal import Progress, inert, with_progress

if TYPE_CHECKING:
    from quorum.problems import ProblemRow
    from quorum.programs.testing import ProgramTally, SampledProgram

SECONDS = 10
MOST_NAMED = 5  # programs, problems and reasons in messages
EXAMPLES = (
    "quorum grade samples.jsonl -o graded.jsonl",
    "quorum grade samples.jsonl --tests humaneval.jsonl -o graded.jsonl",
)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("files", nargs="+", type=Path, metavar="FILE", help="sample files, folders, or - for stdin")
    parser.add_argument("-o", "--output", type=Path, help=f"{OUTPUT_HELP} (default: stdout)")
    programs = parser.add_argument_group("Python programs with unit tests")
    programs.add_argument(
        "--tests",
        nargs="+",
        type=Path,
        metavar="PROBLEMS",
        help="run the samples in a sandbox, with the unit tests of these problems (from `quorum data`)",
    )
    programs.add_argument(
        "--seconds",
        type=positive,
        default=SECONDS,
        metavar="S",
        help=f"with --tests: processor time for each program (default: {SECONDS})",
    )
    parser.add_argument("--overwrite", action="store_true", help=OVERWRITE_HELP)
    add_grade_arguments(parser)
    add_judge_argument(parser)


def run(args: argparse.Namespace) -> int:
    if args.tests is not None:
        return grade_programs(args)
    check_outputs([*args.files, args.references], args.output)
    counts, grades = ReadCounts(), Counter[str]()
    write_rows(_counted(read_graded(args, counts), grades), args.output)
    print_counts(counts)
    num_rows = grades.total()
    shares = [f"{number:,} {name} ({number / num_rows:.1%})" for name, number in grades.most_common()]
    print(f"{counted(num_rows, 'sample')}: {', '.join(shares)}", file=sys.stderr)
    return 0


def read_graded(args: argparse.Namespace, counts: ReadCounts) -> Iterator[Row]:
    """Read samples and grade them as `add_grade_arguments` says."""
    from quorum.api.sample_data import load_judge
    from quorum.reranking.grading.extract import GradingOptions
    from quorum.reranking.grading.reference_file import with_references
    from quorum.reranking.grading.verdicts import graded_rows

    options = GradingOptions.of(
        read_options(args),
        policy=policy(args),
        judge=args.judge,
        has_references=args.references is not None,
        **extraction(args),
    )
    rows = with_references(read_rows(args.files, options=options, counts=counts), args.references, counts)
    return graded_rows(
        rows if args.quiet else with_progress(rows),
        policy=policy(args),
        workers=args.workers,
        judge=load_judge(args.judge) if args.judge else None,
        output=args.output,
        **extraction(args),
    )


def _counted(rows: Iterable[Row], grades: Counter[str]) -> Iterator[Row]:
    """Pass the rows on, and count their grades."""
    for row in rows:
        if row.symbolic_correct is None:
            grades["not graded"] += 1
        elif row.symbolic_correct:
            grades["correct"] += 1
        else:
            grades["wrong" if row.predicted_answer is not None else "without an answer"] += 1
        yield row


def grade_programs(args: argparse.Namespace) -> int:
    """Run sampled programs with their unit tests."""
    from quorum.api.sample_data import sample_files
    from quorum.problems import read_problems
    from quorum.programs.sandbox import check_available
    from quorum.programs.testing import grade_file

    if args.references is not None:
        raise InputError("with --tests, the unit tests decide the grades. Leave out --references.")
    check_available()
    if args.output is None:
        raise InputError("--tests needs an output file, so that an interrupted run can resume. Add -o FILE.")
    check_file(args.output)
    files, counts = sample_files(args.files), ReadCounts()
    check_outputs([*files, *args.tests], args.output)
    rows = list(read_rows(files, options=read_options(args), counts=counts, one_step=True))
    programs = _programs(rows, {problem.id: problem for problem in read_problems(args.tests)})
    progress = Progress(len(programs), "programs", doing="testing", quiet=args.quiet)
    with progress:
        tally = grade_file(
            programs,
            args.output,
            cpu_s=args.seconds,
            workers=args.workers,
            overwrite=args.overwrite,
            on_resume=progress.resume,
            on_batch=lambda batch: progress.add(len(batch)),
        )
    if not args.quiet:
        print_counts(counts)
    if tally is None:
        print(inert(f"{args.output}: already complete. Use --overwrite to run the programs again."), file=sys.stderr)
        return 0
    for name, reason in itertools.islice(tally.broken.items(), MOST_NAMED):
        print(inert(f"the tests of problem {name} cannot run: {reason}"), file=sys.stderr)
    if len(tally.broken) > MOST_NAMED:
        print(f"the tests of {counted(len(tally.broken), 'problem')} in all cannot run", file=sys.stderr)
    print(inert(f"{args.output}: {_summary(tally)}"), file=sys.stderr)
    return 0


def _summary(tally: "ProgramTally") -> str:
    """`96 programs, 41.7% pass all tests; failures: 40 wrong result, 10 NameError, 6 time limit`."""
    text = f"{counted(tally.programs, 'program')}, {tally.passed / tally.programs:.1%} pass all tests"
    named = tally.failures.most_common(MOST_NAMED)
    failures = [f"{number:,} {reason}" for reason, number in named]
    if num_others := tally.failures.total() - sum(number for _, number in named):
        failures.append(f"{num_others:,} for other reasons")
    return f"{text}; failures: {', '.join(failures)}" if failures else text


def _programs(rows: Sequence[Row], problems: Mapping[str, "ProblemRow"]) -> "list[SampledProgram]":
    """Pair samples with their problems. Problems without tests are named and left out.

    Raises:
        InputError: a problem is missing, or none has tests.
    """
    from quorum.programs.testing import SampledProgram

    names = dict.fromkeys(row.id for row in rows)
    missing = [name for name in names if name not in problems]
    if missing:
        raise InputError(
            f"{counted(len(missing), 'problem')} of the samples, the first is {missing[0]!r}, not found in --tests. "
            "Use the file that the samples were made from."
        )
    without = [name for name in names if not problems[name].tests]
    if without:
        shown = ", ".join(without[:MOST_NAMED]) + (", ..." if len(without) > MOST_NAMED else "")
        print(inert(f"left out {counted(len(without), 'problem')} without unit tests: {shown}"), file=sys.stderr)
    programs = [SampledProgram(row, problems[row.id]) for row in rows if problems[row.id].tests]
    if not programs:
        raise InputError(
            "no problem of the samples has unit tests (`tests`). For samples with answers, leave out --tests."
        )
    return programs
