"""The processes of a training run, one per GPU, and what they exchange besides gradients."""

import atexit
import contextlib
import json
import os
import sys
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from datetime import timedelta
from functools import cache
from typing import Any

import torch
from torch import Tensor, distributed

from quorum.errors import InputError
from quorum.runs.gpus import check_gpus
from quorum.training.settings import Precision

MAX_WAIT = timedelta(days=7)  # for work of one process, such as an export. It ends at once if that process dies.
MAX_GPU_WAIT = timedelta(hours=2)  # the longest wait on GPUs is for the first process to read sharded weights


@dataclass(frozen=True)
class Process:
    """This process, one of `num_ranks` in the run. All of them must call the methods that exchange values.

    Attributes:
        device: where it computes.
        precision: of a run whose recipe names none.
        is_dry: this is a dry run, in which one process without weights or a GPU stands for all.
    """

    rank: int
    num_ranks: int
    device: torch.device
    precision: Precision = "fp32"
    is_dry: bool = False

    @property
    def is_first(self) -> bool:
        return self.rank == 0

    @property
    def has_gpu(self) -> bool:
        """Whether the defaults for GPUs apply."""
        return self.is_dry or self.device.type == "cuda"

    @property
    def is_alone(self) -> bool:
        return self.is_dry or self.num_ranks == 1

    def say(self, text: str) -> None:
        """Print to standard error, from the first process only."""
        if self.is_first:
            print(text, file=sys.stderr, flush=True)

    def total(self, value: float) -> float:
        """The sum of a value over all processes."""
        return self._reduced(value, distributed.ReduceOp.SUM)

    def largest(self, value: float) -> float:
        """The maximum of a value over all processes."""
        return self._reduced(value, distributed.ReduceOp.MAX)

    def sum_tensor(self, tensor: Tensor) -> Tensor:
        """The sum over all processes of a tensor on their devices, without a gradient."""
        total = tensor.detach().clone()
        if not self.is_alone:
            distributed.all_reduce(total)
        return total

    def gathered(self, value: Any) -> list[Any]:
        """The JSON value of each process, in the order of their ranks."""
        if self.is_alone:
            return [value]
        text = json.dumps(value).encode()
        padded = bytearray(text.ljust(int(self.largest(len(text)))))
        parts = [torch.empty(len(padded), dtype=torch.uint8) for _ in range(self.num_ranks)]
        distributed.all_gather(parts, torch.frombuffer(padded, dtype=torch.uint8), group=_cpu_group())
        return [json.loads(part.numpy().tobytes()) for part in parts]

    def map[T](self, work: Callable[[Sequence[T]], Sequence[Any]], items: Sequence[T]) -> list[Any]:
        """Share items among the processes, and return all results in order.

        Args:
            work: gets the items of this process, which may be none, and returns a JSON value for each.
        """
        if self.is_alone:
            return list(work(items))
        parts = self.gathered(list(work(items[self.rank :: self.num_ranks])))
        return [parts[i % self.num_ranks][i // self.num_ranks] for i in range(len(items))]

    def wait_for_all(self) -> None:
        """Return once every process has called this."""
        if not self.is_alone:
            distributed.barrier(group=_cpu_group())

    def _reduced(self, value: float, operation: distributed.ReduceOp.RedOpType) -> float:
        if self.is_alone:
            return value
        tensor = torch.tensor(value, dtype=torch.float64)
        distributed.all_reduce(tensor, operation, group=_cpu_group())
        return float(tensor)


def this_process() -> Process:
    """Read the launcher's environment variables and connect to the other processes, if there are any.

    On a GPU this also selects deterministic algorithms where PyTorch has them.

    Raises:
        InputError: PyTorch cannot use the GPUs of this machine.
    """
    check_gpus()
    rank, num_ranks = int(os.environ.get("RANK", "0")), int(os.environ.get("WORLD_SIZE", "1"))
    device, has_bf16 = torch.device("cpu"), False
    if torch.cuda.is_available():
        device = torch.device("cuda", int(os.environ.get("LOCAL_RANK", "0")))
        torch.cuda.set_device(device)
        has_bf16 = torch.cuda.is_bf16_supported(including_emulation=False)
        os.environ.setdefault("CUBLAS_WORKSPACE_CONFIG", ":4096:8")
        torch.use_deterministic_algorithms(True, warn_only=True)
        torch.backends.cuda.enable_cudnn_sdp(False)  # it plans anew for each shape, and nearly every pass has another
    else:
        os.environ.setdefault("DS_ACCELERATOR", "cpu")
    if num_ranks > 1:
        connect(device)
    return Process(rank=rank, num_ranks=num_ranks, device=device, precision="bf16" if has_bf16 else "fp32")


def connect(device: torch.device, *, alone: bool = False) -> None:
    """Join the process group until this process ends. DeepSpeed cannot join a second one.

    Args:
        alone: make a group of this process only, without a launcher.
    """
    if distributed.is_initialized():
        return
    backend, timeout = ("nccl", MAX_GPU_WAIT) if device.type == "cuda" else ("gloo", MAX_WAIT)
    if alone:
        store = distributed.HashStore()  # type: ignore[attr-defined]
        distributed.init_process_group(backend, store=store, rank=0, world_size=1)
    else:
        distributed.init_process_group(backend, timeout=timeout)
    atexit.register(_disconnect)


@cache
def _cpu_group() -> Any:
    """The group for waiting and for small values. Unlike NCCL, gloo notices at once when a process has died."""
    return None if distributed.get_backend() == "gloo" else distributed.new_group(backend="gloo", timeout=MAX_WAIT)


_failure_code: int | None = None  # the exit code for the error that ended this process's last run


@contextlib.contextmanager
def noting_failure(process: Process) -> Iterator[None]:
    """If this block fails in one of several processes, that one later exits without waiting for the others."""
    global _failure_code
    _failure_code = None
    try:
        yield
    except BaseException as error:
        if not process.is_alone:
            _failure_code = 130 if isinstance(error, KeyboardInterrupt) else 2 if isinstance(error, InputError) else 1
        raise


def _disconnect() -> None:
    """Leave the group. After an error that can block forever, because the others still wait in an exchange."""
    if _failure_code is None:
        if distributed.is_initialized():
            distributed.destroy_process_group()
        return
    with contextlib.suppress(OSError, ValueError):
        sys.stdout.flush()
        sys.stderr.flush()
    os._exit(_failure_code)
