"""`quorum solve`: solve one question, or every problem of a file."""

import argparse
import json
import os
import sys
from collections.abc import Callable, Iterable, Iterator
from dataclasses import asdict, replace
from functools import partial
from itertools import chain, islice
from pathlib import Path
from typing import TYPE_CHECKING, Any, get_args

from quorum.commands.files import OUTPUT_HELP, OVERWRITE_HELP, check_file, check_outputs, output_file
from quorum.commands.model_options import add_solving_arguments, setting_overrides
from quorum.commands.options import add_tolerance_argument, positive
from quorum.errors import InputError, QuorumError, Unavailable
from quorum.reranking.display.numbers import counted
from quorum.solving.options import DEFAULTS, NONE
from quorum.terminal import inert

PROBLEMS_AT_A_TIME = 16  # on a server
Answer = tuple[
    str, bool | None, bool
]  # a problem's line, whether its answer is correct, and whether scores are missing

if TYPE_CHECKING:
    from quorum.api.solving import Solver
    from quorum.problems import ProblemRow
    from quorum.runs.shards import Shards
    from quorum.solving.events import Solved
    from quorum.solving.result import SolvedProblem


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("question", nargs="?", metavar="QUESTION", help="text of the problem; - reads it from stdin")
    parser.add_argument("-i", "--input", type=Path, metavar="FILE", help="solve the problems of a file; - is stdin")
    parser.add_argument(
        "-o",
        "--output",
        type=output_file,
        metavar="FILE",
        help=f"{OUTPUT_HELP}. Other names get text (default: stdout)",
    )
    parser.add_argument("--json", action="store_true", help="print one JSON object per problem")
    parser.add_argument("--limit", type=positive, metavar="L", help="solve only the first L problems of the file")
    parser.add_argument("--overwrite", action="store_true", help=OVERWRITE_HELP)
    add_tolerance_argument(parser)
    add_solving_arguments(parser)


def run(args: argparse.Namespace) -> int:
    from quorum.api.solving import CommandSolver
    from quorum.models.speed import DEFAULT_N
    from quorum.runs.shards import ShardedFile
    from quorum.samples.output import names_format, write_table
    from quorum.samples.write import is_stream

    if (args.question is None) == (args.input is None):
        raise InputError("give either a question or --input FILE.")
    if args.question is not None and Path(args.question).suffix and os.path.isfile(args.question):
        raise InputError(f"{args.question} is a file. To solve its problems, use --input {args.question}.")
    if args.output is not None:
        check_file(args.output)
    check_outputs([args.input], args.output)
    args.json = args.json or (args.output is not None and names_format(args.output) and not _began_as_text(args))
    solver = CommandSolver.from_dict(vars(args) if args.config is None else _configured(args))
    if args.tolerance is not None:
        solver = replace(solver, policy=replace(solver.policy, tolerance=args.tolerance))
    failures: list[str] = []
    if args.input is None:
        _write(_one(args, solver), args.output)
    elif args.output is None or is_stream(args.output):
        _write(_many(args, solver, failures), args.output)
    else:
        settings = _settings(solver, args)
        with ShardedFile(
            args.output, settings, defaults={**DEFAULTS, "n": DEFAULT_N}, overwrite=args.overwrite, keeps_settings=False
        ) as output:
            lines = list(_many(args, solver, failures, output.shards))
            name = args.output if args.json else args.output.with_suffix(".txt")
            output.finish(lambda file: write_table(lines, file, name=name), is_whole=not failures)
    return 1 if failures else 0


def _configured(args: argparse.Namespace) -> dict[str, Any]:
    """The options, and where they are not given, the settings of a server."""
    from quorum.server.settings import load_settings

    settings = load_settings(args.config, {}, ["open_to_all=true", *setting_overrides(args)])  # nothing listens here
    return settings.solver_options()


def _began_as_text(args: argparse.Namespace) -> bool:
    """Whether an interrupted run has recorded that it writes text. It is then finished as text, whatever its name."""
    from quorum.runs.shards import unfinished_settings

    return args.input is not None and not args.overwrite and unfinished_settings(args.output).get("json") is False


def _write(lines: Iterable[str], output: Path | None) -> None:
    from quorum.samples.output import write_table
    from quorum.samples.write import atomic_file

    if output is None:
        for line in lines:
            print(line, flush=True)
        return
    with atomic_file(output) as file:
        write_table(lines, file, name=output)


def _settings(solver: "Solver", args: argparse.Namespace) -> dict[str, Any]:
    """What decides the answers and their form. A run with other settings cannot be resumed."""
    from quorum.loading.by_name import engine_name, model_digest
    from quorum.models.model_folder import Kind
    from quorum.models.prompts import SolutionPrompt
    from quorum.models.remote.api_keys import recorded_name
    from quorum.runs.shards import unfinished_settings

    settings = {**solver.as_dict(), "generator": solver.generator, "evaluator": solver.evaluator, "json": args.json}
    del settings["device"]
    if settings["prompt"] is not None:
        settings["prompt"] = SolutionPrompt.from_name(settings["prompt"]).text  # a file may have changed
    settings["generator_files"] = model_digest(settings["generator"], "generator")
    if settings["evaluator"] not in (None, NONE):
        settings["evaluator_files"] = model_digest(settings["evaluator"], "evaluator")
    before = unfinished_settings(args.output)
    for kind in get_args(Kind):
        if model := settings[kind]:
            # A server may move, so its model's name counts, unless the interrupted run has recorded the URL.
            name = recorded_name(model)
            settings[kind] = engine_name(model, kind) if "://" in model and before.get(kind) != name else name
    return settings


def _introduce(solver: "Solver") -> None:
    """Load the models, and say what is on."""
    from quorum.api.solving import first_lines

    for line in first_lines(solver):
        print(inert(line), file=sys.stderr, flush=True)


def _one(args: argparse.Namespace, solver: "Solver") -> Iterator[str]:
    """Solve the question. On a terminal, show the samples on standard error while they are written."""
    from quorum.solving.events import Solved
    from quorum.solving.live import LiveSamples

    question = sys.stdin.read() if args.question == "-" else args.question
    if question.strip():
        _introduce(solver)
    if not sys.stderr.isatty():
        *_, last = solver.events(question)
    else:
        with LiveSamples(sys.stderr) as live:
            for last in solver.events(question, on_text=live.add_text):
                live.add_event(last)
    assert isinstance(last, Solved)
    yield json.dumps(last.solution.as_dict(), ensure_ascii=False) if args.json else str(last.solution)


def _many(
    args: argparse.Namespace, solver: "Solver", failures: list[str], shards: "Shards | None" = None
) -> Iterator[str]:
    """Solve the problems of a file, one line each. A problem that fails does not stop the others.

    Args:
        failures: gets the ids of the problems that failed, or whose evaluator did.
        shards: keeps finished answers, which an interrupted run reuses.
    """
    from quorum.problems import read_problems

    verdicts: list[bool | None] = []
    unscored: list[str] = []
    answer = partial(_answer, solver, as_json=args.json, shards=shards)
    rows = islice(read_problems([args.input]), args.limit)
    first = next(rows, None)  # a bad file is reported before the models load
    if first is None:
        raise InputError(f"{args.input}: there are no problems. Check the file name.")
    _introduce(solver)
    for row, found in _answers(chain([first], rows), answer, is_hosted=solver.is_hosted):
        if isinstance(found, QuorumError):
            if isinstance(found, Unavailable) and not verdicts:
                raise found  # the engine has never answered, so its name is wrong rather than the problem
            failures.append(row.id)
            problem = str(found)
            yield json.dumps({"id": row.id, "error": problem}) if args.json else inert(f"{row.id}\tfailed: {problem}")
            continue
        line, is_correct, is_unscored = found
        if is_unscored:
            unscored.append(row.id)
        verdicts.append(None if row.expected_answer is None else bool(is_correct))
        yield line
    for note in solver.notes:
        print(inert(note), file=sys.stderr)
    num_graded = len(verdicts) - verdicts.count(None)
    graded = f", {verdicts.count(True):,} of {num_graded:,} answers correct" if num_graded else ""
    graded += f" within {solver.policy.tolerance}" if graded and solver.policy.tolerance else ""
    failed = f", {len(failures):,} failed" if failures else ""
    failed += f", the evaluator failed on {len(unscored):,}" if unscored else ""
    retry = ". To retry only those that failed, run the same command again." if failed and shards else ""
    print(f"{counted(len(verdicts) + len(failures), 'problem')}{graded}{failed}{retry}", file=sys.stderr)
    failures += unscored


def _answers(
    rows: "Iterator[ProblemRow]", answer: "Callable[[ProblemRow], Answer | QuorumError]", *, is_hosted: bool
) -> "Iterator[tuple[ProblemRow, Answer | QuorumError]]":
    """Yield problems with their answers, in order. Servers work on several problems at a time."""
    if not is_hosted:
        yield from ((row, answer(row)) for row in rows)
        return
    from quorum.runs.threads import RequestThreads, in_order

    asked = list(rows)
    yield from zip(asked, in_order(RequestThreads(PROBLEMS_AT_A_TIME).map(answer, asked)), strict=True)


def _answer(solver: "Solver", row: "ProblemRow", *, as_json: bool, shards: "Shards | None") -> "Answer | QuorumError":
    """Solve a problem, unless an interrupted run has solved it.

    Raises:
        InputError: an option is wrong, so no problem can be solved.
    """
    shard = "" if shards is None else shards.name([row.to_json()])
    if shards is not None and (shards.folder / shard).exists():
        line, is_correct = json.loads((shards.folder / shard).read_bytes())
        return line, is_correct, False
    try:
        solved = _solved(solver, row, shards)
    except InputError:
        raise
    except QuorumError as error:
        return error
    solution = solved.solution
    if solution.degraded:
        print(
            inert(f"warning: {row.id}: {' '.join(n for n in solution.notes if n not in solver.notes)}"), file=sys.stderr
        )
    is_correct = _is_correct(row, solution, solver)
    line = _record(row, solution, is_correct, solver) if as_json else _line(row, solution, is_correct)
    if shards is not None and not solved.unscored:
        shards.write(shard, [json.dumps([line, is_correct])])
    return line, is_correct, bool(solved.unscored)


def _solved(solver: "Solver", row: "ProblemRow", shards: "Shards | None") -> "Solved":
    """If the evaluator fails, the samples are kept for the next run."""
    from pydantic import TypeAdapter

    from quorum.api.solving import problem_solver
    from quorum.models import Completion
    from quorum.solving.events import Solved

    shard, drawn = "" if shards is None else shards.name([row.to_json(), "samples"]), []
    if shards is not None and (shards.folder / shard).exists():
        drawn = TypeAdapter(list[Completion]).validate_python(json.loads((shards.folder / shard).read_bytes()))
    *_, solved = problem_solver(solver).events(row.as_problem, drawn_before=drawn)
    assert isinstance(solved, Solved)
    if shards is not None and solved.unscored:
        shards.write(shard, [json.dumps(list(map(asdict, solved.unscored)))])
    return solved


def _is_correct(row: "ProblemRow", solution: "SolvedProblem", solver: "Solver") -> bool | None:
    """Whether the answer is the expected one; None if there is no answer or none is expected."""
    from quorum.answers import is_correct
    from quorum.programs.solutions import is_program, read_answer

    if row.expected_answer is None or solution.answer is None:
        return None
    text = solution.solution or ""
    answer = read_answer(text, solver.solutions, expected=row.expected_answer) if is_program(text) else solution.answer
    return is_correct(answer, problem=row.problem, expected=row.expected_answer, policy=solver.policy)


def _record(row: "ProblemRow", solution: "SolvedProblem", is_correct: bool | None, solver: "Solver") -> str:
    """The problem and its solution as JSON. What people look at first are the first columns of a table."""
    fields = {"id": row.id, "problem": row.problem, "answer": solution.answer, "correct": is_correct}
    if row.expected_answer is not None:
        fields["expected_answer"] = row.expected_answer
    if solver.policy.tolerance is not None:
        fields["tolerance"] = str(solver.policy.tolerance)
    return json.dumps({**fields, **solution.as_dict()}, ensure_ascii=False)


def _line(row: "ProblemRow", solution: "SolvedProblem", is_correct: bool | None) -> str:
    verdict = {True: "correct", False: f"wrong, expected {row.expected_answer}", None: ""}[is_correct]
    answer = f"no answer: {solution.reason}" if solution.abstained else solution.answer or solution.solution or ""
    confidence = "" if solution.confidence is None else f"{solution.confidence:.2f}"
    return inert("\t".join(" ".join(part.split()) for part in (row.id, answer, confidence, verdict)).rstrip("\t"))
