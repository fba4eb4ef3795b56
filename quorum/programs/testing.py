"""Run programs with unit tests, each in a sandbox of its own, and compare answers of programs with expected ones.

So a program cannot pass by ending early, by redefining what its tests use, or by returning an object that equals
everything: only plain data crosses over. Time and memory are limited, so a program close to a limit may pass on one
machine and fail on another.
"""

import json
import os
import signal
import subprocess
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from functools import lru_cache, partial
from pathlib import Path
from typing import Any, Protocol

from quorum.answers import Grade, grade
from quorum.answers.policy import Policy
from quorum.errors import InputError
from quorum.programs.execution import SIGNIFICANT_DIGITS, Execution
from quorum.programs.inside.unit_tests import BROKEN, ENDED, NO_PROGRAM
from quorum.programs.sandbox import check_available, start
from quorum.runs.batches import make_rows
from quorum.runs.pool import num_workers
from quorum.runs.resuming import lines_hash
from quorum.samples.rows import Row

MAX_CHARACTERS = 100_000  # of a model's text
CPU_S = 10
MEMORY_BYTES = 1 << 30
WALL_FACTOR = 6  # so that programs do not fail on a busy machine
TIME_LIMIT = "time limit"
KILLED = 128 + signal.SIGKILL  # how bubblewrap reports a program that used up its processor time


@dataclass(frozen=True, slots=True)
class ProgramResult:
    """What a program did in its tests.

    Attributes:
        failure: why it failed, such as "wrong result", "time limit", "NameError" or "missing package numpy"; None if it
            passed all tests. "broken tests: ..." means that the tests cannot run, whatever the program.
        behavior: a hash of everything that it returned to its tests, or printed. Programs that always return the same
            have the same one. None if it never returned anything, for example because there is no program.
    """

    failure: str | None
    behavior: str | None = None

    @property
    def passed(self) -> bool:
        return self.failure is None


class CodeProblem(Protocol):
    """What testing needs of a `quorum.problems.ProblemRow`."""

    @property
    def id(self) -> str: ...

    @property
    def tests(self) -> object: ...

    @property
    def entry_point(self) -> str | None: ...

    @property
    def starter(self) -> str | None: ...

    def to_json(self) -> str: ...


@dataclass(frozen=True, slots=True)
class SampledProgram:
    """A sampled program and its problem."""

    row: Row
    problem: CodeProblem

    @property
    def id(self) -> str:
        return self.row.id


def grade_programs(programs: Sequence[SampledProgram], *, cpu_s: int = CPU_S, workers: int | None = None) -> list[Row]:
    """Add the results of the unit tests to samples.

    A program's behavior takes the place of an answer. So a majority vote over answers picks the behavior that most
    programs share, and reports and strategies need to know nothing about programs.

    The behavior covers the inputs of the tests, but never the expected results. All programs that pass have the same
    one, except where tests accept several results, so exactly one cluster is correct.

    Args:
        workers: programs that run at the same time; by default, one per available CPU core.

    Raises:
        InputError: see `run_tests`.

    Source: MBR-Exec, arXiv:2204.11454.
    """
    with ThreadPoolExecutor(workers or num_workers()) as threads:
        return list(threads.map(partial(_graded, cpu_s=cpu_s), programs))


def _graded(program: SampledProgram, *, cpu_s: int) -> Row:
    row, result = program.row, ProgramResult(NO_PROGRAM)
    if row.finish_reason != "error":
        result = run_tests(row.generation, program.problem, cpu_s=cpu_s)
    answer = None if result.behavior is None else f"behavior {result.behavior}"
    fields = {"predicted_answer": answer, "symbolic_correct": result.passed, "why": result.failure}
    return row.model_copy(update={**fields, "language": "python"})


def run_tests(
    text: str, problem: CodeProblem, *, cpu_s: int = CPU_S, memory_bytes: int = MEMORY_BYTES
) -> ProgramResult:
    """Find the program in a model's text and run it with the problem's unit tests.

    Args:
        text: any text, possibly hostile.
        problem: a problem with `tests`.
        cpu_s: processor seconds for the program, and as much for its tests. It may take six times as long on the clock.
        memory_bytes: memory for the program, and as much for its tests.

    Raises:
        InputError: the problem has no tests, or bubblewrap is missing or does not work on this machine.
    """
    check_available()
    if not problem.tests:
        raise InputError(f"problem {problem.id} has no unit tests. Add them in the field `tests`, or leave it out.")
    if len(text) > MAX_CHARACTERS:
        return ProgramResult("too long")
    job = {
        "text": text,
        "tests": problem.tests,
        "entry_point": problem.entry_point,
        "starter": problem.starter or "",
    }
    found = _run(job, cpu_s=cpu_s, memory_bytes=memory_bytes)
    return ProgramResult(TIME_LIMIT) if found is None else ProgramResult(found["failure"], found["behavior"])


def _run(job: dict[str, Any], *, cpu_s: int, memory_bytes: int) -> dict[str, Any] | None:
    """Run a program in one sandbox and its tests in another.

    Returns:
        The result of the tests; None if they ran out of time.
    """
    requests, to_program = os.pipe()
    from_program, replies = os.pipe()
    with os.fdopen(requests, "rb"), os.fdopen(replies, "wb"):
        program = start("program", stdin=requests, stdout=replies)
    with os.fdopen(to_program, "wb"), os.fdopen(from_program, "rb"):
        caller = start("unit_tests", stdin=subprocess.PIPE, stdout=subprocess.PIPE, keep=(to_program, from_program))
    limits = {"cpu_s": cpu_s, "memory_bytes": memory_bytes}
    job = {**job, "limits": limits, "requests": to_program, "replies": from_program}
    try:
        output, _ = caller.communicate(json.dumps(job).encode(), timeout=WALL_FACTOR * cpu_s)
        found: dict[str, Any] = json.loads(output)
        is_killed = ENDED in found.values() and program.wait(timeout=cpu_s) == KILLED
    except subprocess.TimeoutExpired, ValueError:  # without a result, the tests themselves were killed
        return None
    finally:
        for process in (program, caller):
            process.kill()  # and with it everything in its sandbox
            process.wait()
    return None if is_killed else found


PROGRAMS_PER_BATCH = 32  # a crash loses at most one batch


@dataclass(slots=True)
class ProgramTally:
    """Counts of tested programs.

    Attributes:
        failures: reason -> number of programs that failed for it.
        broken: problem id -> why its tests cannot run.
    """

    programs: int = 0
    failures: Counter[str] = field(default_factory=Counter)
    broken: dict[str, str] = field(default_factory=dict)

    @property
    def passed(self) -> int:
        return self.programs - self.failures.total()

    def add(self, row: Row) -> None:
        self.programs += 1
        failure = (row.model_extra or {}).get("why")
        if failure is None:
            return
        reason, _, detail = failure.partition(": ")
        self.failures[reason] += 1
        if reason == BROKEN:
            self.broken[row.id] = detail


def grade_file(
    programs: Sequence[SampledProgram],
    output: Path,
    *,
    cpu_s: int,
    workers: int | None = None,
    overwrite: bool = False,
    on_resume: Callable[[int], None] | None = None,
    on_batch: Callable[[Sequence[Row]], None] | None = None,
) -> ProgramTally | None:
    """Run each program with its tests, and write the rows with their results to a file.

    Args:
        output: `.jsonl`, `.jsonl.gz` or `.parquet`.
        cpu_s, workers: see `grade_programs`.
        overwrite, on_resume, on_batch: see `make_rows`.

    Returns:
        Counts for the whole file, or None if it was already complete.

    Raises:
        InputError: bubblewrap is missing or does not work, or the file was made with other settings.
    """
    tally = ProgramTally()
    is_new = make_rows(
        output,
        programs,
        partial(grade_programs, cpu_s=cpu_s, workers=workers),
        keys=lambda program: [program.row.key],
        per_batch=PROGRAMS_PER_BATCH,
        settings={"programs": lines_hash(_lines(programs)), "cpu_s": cpu_s},
        on_row=tally.add,
        overwrite=overwrite,
        on_resume=on_resume,
        on_batch=on_batch,
    )
    return tally if is_new else None


def _lines(programs: Iterable[SampledProgram]) -> Iterator[str]:
    for program in programs:
        yield program.row.to_json()
        yield program.problem.to_json()


_EXACT, _ROUNDED = Policy(), Policy(significant_digits=SIGNIFICANT_DIGITS)


def answer_for(execution: Execution, expected: str) -> str | None:
    """The program's answer as text: the expected answer itself if the program is correct.

    Floats are compared to as many significant digits as states, so 50/12 gives both `4.166666666666667` and `25/6`.
    Integers are exact. Because a correct program's answer is the expected text, reports agree without this rule.
    """
    found = execution.answer_text
    if found is None:
        return None
    return expected if _are_equal(found, expected, _EXACT if isinstance(execution.answer, int) else _ROUNDED) else found


@lru_cache(maxsize=50_000)
def _are_equal(found: str, expected: str, policy: Policy) -> bool:
    return grade(candidate=found, expected=expected, policy=policy) is Grade.EQUAL
