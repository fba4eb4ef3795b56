"""The grades of the working tree, of another commit and of Math-Verify. The last two are cached."""

import hashlib
import json
import logging
import os
import subprocess
import sys
import tempfile
from collections.abc import Callable, Sequence
from importlib.metadata import version
from pathlib import Path
from typing import Any, NamedTuple

from lab.studies.agreement.sources import Case
from lab.studies.public_data.repositories import cache_folder
from quorum.errors import InputError
from quorum.samples.write import atomic_file

ROOT = Path(__file__).parents[3]


class Graded(NamedTuple):
    """The answer that was read, and its grade with the source's tolerance and without it."""

    answer: str | None
    is_right: bool
    is_exact: bool


def by_quorum(cases: Sequence[Case], tree: Path = ROOT) -> list[Graded]:
    command, environment = [sys.executable, str(Path(__file__).with_name("worker.py"))], {"PYTHONPATH": str(tree)}
    lines = subprocess.check_output(command, input=json.dumps(cases).encode(), env=os.environ | environment)
    return [Graded(*json.loads(line)) for line in lines.splitlines()]


def by_commit(cases: Sequence[Case], commit: str) -> list[Graded]:
    found = subprocess.run(["git", "rev-parse", "--verify", commit], cwd=ROOT, capture_output=True, check=False)
    if found.returncode:
        raise InputError(f"unknown commit {commit!r}. Name one from `git log`.")

    def grades() -> list[Graded]:
        with tempfile.TemporaryDirectory() as tree:
            archive = subprocess.check_output(["git", "archive", commit], cwd=ROOT)
            subprocess.run(["tar", "-x", "-C", tree], input=archive, check=True)
            return by_quorum(cases, Path(tree))

    return [Graded(*row) for row in _cached(found.stdout.decode().strip(), cases, grades)]


def by_math_verify(cases: Sequence[Case]) -> list[bool]:
    """With its defaults, which know neither the problem nor a tolerance."""
    from math_verify import parse, verify

    logging.getLogger("math_verify").setLevel(logging.CRITICAL)  # it reports each timeout

    def grades() -> list[bool]:
        return [bool(verify(parse(rf"$\boxed{{{case.expected.strip('$')}}}$"), parse(case.solution))) for case in cases]

    return _cached(f"math-verify-{version('math-verify')}", cases, grades)


def _cached(grader: str, cases: Sequence[Case], grades: Callable[[], list[Any]]) -> list[Any]:
    path = cache_folder() / "grades" / grader / f"{hashlib.sha256(json.dumps(cases).encode()).hexdigest()}.json"
    if not path.is_file():
        path.parent.mkdir(parents=True, exist_ok=True)
        with atomic_file(path) as file:
            file.write(json.dumps(grades()).encode())
    return list(json.loads(path.read_bytes()))
