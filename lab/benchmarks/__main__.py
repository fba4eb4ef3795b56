"""Run all benchmarks and write their table in docs/benchmarks.md. Run by `make bench`.

Each benchmark compares Quorum with the usual alternative in the same run. To run only one benchmark, run its file. All
that they print is in `build/benchmarks/`.
"""

import os
import platform
import re
import subprocess
import sys
from importlib.metadata import version
from pathlib import Path

from lab.benchmarks.timing import MARK
from quorum.samples.write import atomic_file
from quorum.terminal import say

ROOT = Path(__file__).parents[2]
VERSIONED = ("quorum-math", "torch", "transformers", "trl", "math-verify", "numpy")
TIMEOUT_S = 3600
HEAD = ("| task | compared with | times faster |", "| --- | --- | ---: |")
DOCUMENT = ROOT / "docs" / "benchmarks.md"
PLACE = re.compile(r"(?<=<!-- make bench -->\n).*(?=<!-- end of make bench -->)", re.DOTALL)
OUTPUTS = ROOT / "build" / "benchmarks"
BENCHMARKS = {  # the ends of their commands, by the user's task
    "Grade": ("answers", "rewards", "extraction", "programs"),
    "Report and rerank": ("report", "estimators", "long_samples", "bulk rows", "growth"),
    "Sample and score": ("engines", "engines --untrained --n 64 --max-tokens 300", "scoring", "bulk workers"),
    "Serve": ("server", "streams", "overload", "soak"),
    "Train": ("trl ssft", "trl evaluator", "self_sampling"),
    "Every feature, against a peer or its plain form": ("features",),
}


def main() -> int:
    """Returns the exit code: 0 all ran, 1 a benchmark failed."""
    OUTPUTS.mkdir(parents=True, exist_ok=True)
    measured_on, ratios, has_failed = _machine(), [], False
    benchmarks = [(task, arguments) for task, group in BENCHMARKS.items() for arguments in group]
    for number, (task, arguments) in enumerate(benchmarks, 1):
        command = f"python -m lab.benchmarks.bench_{arguments}"
        say(f"[{number}/{len(benchmarks)}] {command}")
        lines, failed = run(command)
        has_failed |= failed
        name = "_".join(re.findall(r"\w+", arguments))
        (OUTPUTS / f"{name}.txt").write_text("\n".join([command, *lines, ""]), encoding="utf-8")
        if arguments == BENCHMARKS[task][0]:
            ratios.append(f"| **{task}** | | |")
        ratios += [f"| {line.removeprefix(MARK)} |" for line in lines if line.startswith(MARK)]
        _write("\n".join([measured_on, "", *HEAD, *ratios, ""]))  # so that an interrupted run keeps its results
    print(DOCUMENT)
    return int(has_failed)


def _write(results: str) -> None:
    page = DOCUMENT.read_text(encoding="utf-8")
    with atomic_file(DOCUMENT) as file:
        file.write(PLACE.sub(lambda _: results, page).encode())


def run(command: str) -> tuple[list[str], bool]:
    """The lines that a benchmark prints, and whether it failed."""
    arguments = [sys.executable, *command.split()[1:]]
    try:
        done = subprocess.run(arguments, cwd=ROOT, capture_output=True, text=True, timeout=TIMEOUT_S)
    except subprocess.TimeoutExpired:
        return [f"stopped after {TIMEOUT_S:,} s"], True
    lines = done.stdout.strip().splitlines()
    if done.returncode != 0:
        say(done.stderr[-4000:])
        lines.append(f"failed with exit code {done.returncode}")
    return lines, done.returncode != 0


def _machine() -> str:
    versions = ", ".join(f"{name} {version(name)}" for name in VERSIONED)
    memory_gib = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") / 2**30
    return (
        f"Measured on {_processor()}, {os.cpu_count()} cores, {memory_gib:.0f} GiB, no accelerator; Python "
        f"{platform.python_version()}, {versions}; load average {os.getloadavg()[0]:.1f} at the start."
    )


def _processor() -> str:
    try:
        lines = Path("/proc/cpuinfo").read_text().splitlines()
        return next(line.partition(":")[2].strip() for line in lines if line.startswith("model name"))
    except OSError, StopIteration:
        return platform.processor() or platform.machine()


if __name__ == "__main__":
    sys.exit(main())
