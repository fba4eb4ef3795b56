"""The instructions that the processor has, and how many threads a model on it gets."""

import os
from pathlib import Path

from quorum.errors import InputError
from quorum.runs.pool import num_workers

THREADS = "QUORUM_THREADS"  # the environment variable
DEVICES = Path("/sys/devices")
CPU_INFO = Path("/proc/cpuinfo")


def cpu_has_bf16() -> bool:
    return _has_any_flag("avx512_bf16", "amx_bf16", "bf16")


def cpu_has_vnni() -> bool:
    """Whether it multiplies bytes and adds them up in one instruction."""
    return _has_any_flag("avx512_vnni", "avx_vnni")


def _has_any_flag(*flags: str) -> bool:
    """Only Linux lists them, so this is False on other systems."""
    return CPU_INFO.is_file() and not set(flags).isdisjoint(CPU_INFO.read_text().split())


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
