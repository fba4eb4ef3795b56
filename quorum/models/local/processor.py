"""How many threads a model on the CPU gets."""

import os
from pathlib import Path

from quorum.errors import InputError
from quorum.runs.pool import num_workers

THREADS = "QUORUM_THREADS"  # the environment variable
DEVICES = Path("/sys/devices")


def num_threads() -> int | None:
    """The user's number, or one for each physical performance core that this process may use.

    Threads work in lockstep, so a slow core or a hyperthread holds the others up. llama.cpp's own count on Linux skips
    every second core of recent Intel processors, which have no hyperthreads. None leaves it to the engine, as on a Mac.

    Raises:
        InputError: the user's number is invalid.
    """
    if given := os.environ.get(THREADS, "").strip():
        if not given.isdecimal() or int(given) < 1:
            raise InputError(f"{THREADS} must be a whole number of at least 1; got {given!r}. Correct it, or unset it.")
        return int(given)
    if not hasattr(os, "sched_getaffinity"):
        return None
    allowed = os.sched_getaffinity(0)
    fast = allowed & _cpus(DEVICES / "cpu_core/cpus") or allowed  # only Intel's hybrid processors have this file
    cores = {_cpus(DEVICES / f"system/cpu/cpu{cpu}/topology/thread_siblings_list") or frozenset([cpu]) for cpu in fast}
    return min(len(cores), num_workers())


def _cpus(path: Path) -> frozenset[int]:
    """The numbers in a list such as `0-3,8`; none if there is no such list."""
    try:
        spans = [span.split("-") for span in path.read_text().strip().split(",")]
        return frozenset(cpu for span in spans for cpu in range(int(span[0]), int(span[-1]) + 1))
    except OSError, ValueError:
        return frozenset()
