"""A sampling job with worker processes, to be killed.

python -m tests.slow_job OUTPUT LOG WORKERS PROBLEMS local|ray
"""

import contextlib
import math
import os
import random
import signal
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from random import Random

import psutil

from quorum.generator.batch import SamplingPlan
from quorum.generator.sampling import sample_file
from quorum.models import Completion, Request, SamplingParams
from quorum.problems import ProblemRow
from quorum.runs.pool import Pool
from tests.processes import HANGS_S, wait_until

BATCH, SAMPLES = 4, 3
SAMPLE_S = 0.004
PLAN = SamplingPlan(num_samples=SAMPLES, params=SamplingParams(max_tokens=64), seed=7, problems_per_call=BATCH)


@dataclass(frozen=True)
class Slow:
    """What it says is a function of prompt and seed; each batch that it begins is a line of the log."""

    log: Path
    name: str = "slow"

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        with self.log.open("a") as file:
            file.write(f"{requests[0].prompt.splitlines()[0]}\n")
        while num_begun(self.log) > most_begun(self.log):
            time.sleep(0.005)
        for i, request in enumerate(requests):
            for j, seed in enumerate(request.seeds):
                time.sleep(SAMPLE_S)
                text = f"so\n#### {Random(f'{request.prompt} {seed}').randrange(5)}"
                yield Completion(i, j, text, 3, 9, "stop")


def num_begun(log: Path) -> int:
    """The number of batches that were begun."""
    return log.read_bytes().count(b"\n") if log.exists() else 0


def most_begun(log: Path) -> float:
    """The limit that `hold_after` has set. A batch beyond it waits when it has begun."""
    try:
        return int(_limit(log).read_text())
    except FileNotFoundError:
        return math.inf


def hold_after(log: Path, number: int) -> None:
    """Let this many batches begin and hold the next ones, so that a job cannot end before it is killed."""
    new = log.with_name("new limit")
    new.write_text(str(number))
    new.replace(_limit(log))


def _limit(log: Path) -> Path:
    return log.with_name(f"{log.name}.limit")


def problems(number: int) -> list[ProblemRow]:
    return [ProblemRow(id=f"p{i}", problem=f"What is {i}?", expected_answer=str(i % 5)) for i in range(number)]


def run(output: Path, log: Path, workers: int, num_problems: int, backend: str) -> None:
    if backend == "ray":
        from quorum.runs.ray_backend import RayBackend

        sample_file(Slow(log), problems(num_problems), output, plan=PLAN, backend=RayBackend(workers))
        return
    with Pool(workers) as pool:
        sample_file(Slow(log), problems(num_problems), output, plan=PLAN, backend=pool.each)


def start(
    output: Path, log: Path, workers: int, num_problems: int, backend: str = "local", errors: Path | None = None
) -> subprocess.Popen[bytes]:
    """The job in a process of its own; `errors` is a file for what it prints."""
    command = [sys.executable, "-m", "tests.slow_job", str(output), str(log), str(workers), str(num_problems), backend]
    with open(errors, "ab") if errors else contextlib.nullcontext() as file:
        return subprocess.Popen(command, cwd=Path(__file__).parents[1], stdout=file, stderr=file)


# what a process of each kind has in its command line; the standard library and Ray start others beside them
KINDS = {"local": {"worker": b"spawn_main"}, "ray": {"worker": b"ray::MapWorker", "raylet": b"/raylet/raylet"}}


def processes_of(process: subprocess.Popen[bytes], backend: str) -> dict[str, list[int]]:
    """The job's processes by kind, where there are any."""
    found: dict[str, list[int]] = {"driver": [process.pid]}
    for pid in descendants(process.pid):
        with contextlib.suppress(psutil.Error):
            command = " ".join(psutil.Process(pid).cmdline()).encode()
            for kind, mark in KINDS[backend].items():
                if mark in command:
                    found.setdefault(kind, []).append(pid)
    return found


def descendants(pid: int) -> Iterator[int]:
    """The processes that a process has started, and so on. Any of them may end at any moment."""
    with contextlib.suppress(psutil.NoSuchProcess):
        yield from (child.pid for child in psutil.Process(pid).children(recursive=True))


def _has_passed(limit: int, log: Path, process: subprocess.Popen[bytes]) -> bool:
    """Whether the job has begun more batches than this, or ended."""
    return num_begun(log) > limit or process.poll() is not None


def run_killed(
    output: Path, log: Path, *, workers: int, num_problems: int, kills: int, seed: int, backend: str = "local"
) -> Counter[str]:
    """Run the job until it is done, killing one of its processes now and then with SIGKILL, one kind after the other.

    Where the driver does not survive, which of Ray's it does not without the raylet, the job is started again.

    Returns:
        How many of each kind were killed.
    """
    chance = random.Random(seed)
    errors = output.with_name("errors")
    killed: Counter[str] = Counter()
    process = start(output, log, workers, num_problems, backend, errors)
    try:
        while killed.total() < kills:
            limit = num_begun(log) + 1 + chance.randrange(2)
            hold_after(log, limit)
            wait_until(partial(_has_passed, limit, log, process))
            time.sleep(chance.random() * BATCH * SAMPLES * SAMPLE_S)
            found = processes_of(process, backend)
            if process.poll() == 0:
                break
            if process.poll() is None:
                kind = sorted(found)[killed.total() % len(found)]
                with contextlib.suppress(ProcessLookupError):
                    os.kill(chance.choice(found[kind]), signal.SIGKILL)
                killed[kind] += 1
                if kind != "worker":
                    process.wait(timeout=HANGS_S)
            if process.poll() is not None:
                process = start(output, log, workers, num_problems, backend, errors)
        _limit(log).unlink()
        assert process.wait() == 0, errors.read_text()
    finally:
        process.kill()
        process.wait()
    return killed


if __name__ == "__main__":
    run(Path(sys.argv[1]), Path(sys.argv[2]), int(sys.argv[3]), int(sys.argv[4]), sys.argv[5])
