"""Which GPUs a run uses, and how its processes share them."""

import contextlib
import importlib.util
import os
from collections.abc import Iterator, Sequence
from contextvars import ContextVar

from quorum.errors import InputError

VISIBLE = "CUDA_VISIBLE_DEVICES"

_asked: ContextVar[int | None] = ContextVar("gpus", default=None)


def visible_gpus() -> list[str]:
    """The GPUs that PyTorch can use, by their names in CUDA_VISIBLE_DEVICES. Counting them takes no GPU memory."""
    if importlib.util.find_spec("torch") is None:
        return []
    import torch

    number = torch.cuda.device_count()
    if VISIBLE not in os.environ:
        return [str(index) for index in range(number)]
    return [name.strip() for name in os.environ[VISIBLE].split(",")][:number]


@contextlib.contextmanager
def using_gpus(number: int | None) -> Iterator[None]:
    """Let pipelines in this block use the first `number` GPUs, or as many processes on a machine without any.

    None uses all GPUs.

    Raises:
        InputError: the machine has GPUs, but not so many.
    """
    if number is not None and 0 < (num_visible := len(visible_gpus())) < number:
        raise InputError(f"--gpus must be at most the number of visible GPUs ({num_visible}); got {number}.")
    token = _asked.set(number)
    try:
        yield
    finally:
        _asked.reset(token)


def num_processes() -> int:
    """The number of processes for a stage on this machine: the launcher's, that of `using_gpus`, or one per GPU."""
    return int(os.environ.get("LOCAL_WORLD_SIZE", 0)) or _asked.get() or len(visible_gpus()) or 1


def gpus_of_worker(worker: int, num_workers: int, gpus: Sequence[str]) -> Sequence[str]:
    """A worker's share of the GPUs. If there are more workers than GPUs, several get the same one."""
    share = max(1, len(gpus) // num_workers)
    first = worker * share % len(gpus)
    return gpus[first : first + share]
