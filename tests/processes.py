"""Waiting for other processes and threads, however slow the machine is."""

import contextlib
import time
from collections.abc import Callable
from typing import Any

import psutil

HANGS_S = 300.0  # no wait is longer: a limit for a machine that hangs, not for what a test expects


def wait_until(condition: Callable[[], object], limit_s: float = HANGS_S) -> None:
    """Wait until a condition holds."""
    deadline = time.monotonic() + limit_s
    while not condition():
        assert time.monotonic() < deadline, f"not so after {limit_s:g} s"
        time.sleep(0.02)


def wait_until_ended(pid: int) -> None:
    """Wait until a process has ended, whether or not its parent has noticed."""
    wait_until(lambda: _has_ended(pid))


def children(*fields: str, recursive: bool = False) -> list[dict[str, Any]]:
    """Fields of psutil for each child process. Those that end meanwhile are left out; a zombie's may be None."""
    found = []
    for child in psutil.Process().children(recursive=recursive):
        with contextlib.suppress(psutil.NoSuchProcess):
            found.append(child.as_dict(fields))
    return found


def _has_ended(pid: int) -> bool:
    try:
        return psutil.Process(pid).status() in (psutil.STATUS_ZOMBIE, psutil.STATUS_DEAD)
    except psutil.NoSuchProcess:
        return True
