"""How much memory a model may take on this machine."""

import contextlib
import ctypes
import sys
from pathlib import Path

import psutil

GIB = 2**30
CGROUP = Path("/sys/fs/cgroup")
MAC_SHARE = 0.7  # macOS compresses other programs to make room, so it reports less than a model can get


def available_bytes() -> int:
    """The memory that a new model can take, also in a container with a limit."""
    memory = psutil.virtual_memory()
    available = int(max(memory.available, MAC_SHARE * memory.total) if sys.platform == "darwin" else memory.available)
    with contextlib.suppress(OSError, ValueError, KeyError):  # there is no cgroup, or its limit is "max"
        limit = int((CGROUP / "memory.max").read_bytes())
        used = dict(line.split() for line in (CGROUP / "memory.stat").read_bytes().splitlines())
        available = min(available, limit - int(used[b"anon"]))
    return available


def return_memory() -> None:
    """Give freed memory back to the system. The C library of Linux keeps gigabytes of it after large jobs."""
    trim = getattr(ctypes.CDLL(None), "malloc_trim", None)
    if trim is not None:
        trim(0)
