"""Connecting the processes of a run."""

import contextlib
import os
from typing import Any

import pytest
import torch
from torch import distributed

from quorum.errors import InputError
from quorum.training import processes
from quorum.training.processes import Process, noting_failure


def test_only_a_process_that_succeeded_waits_for_the_others_at_exit(monkeypatch: pytest.MonkeyPatch) -> None:
    """Under NCCL, leaving the group blocks while the others are in an exchange, and the launcher sees no failure."""
    calls: list[Any] = []
    monkeypatch.setattr(distributed, "is_initialized", lambda: True)
    monkeypatch.setattr(distributed, "destroy_process_group", lambda: calls.append("left the group"))
    monkeypatch.setattr(os, "_exit", calls.append)
    process = Process(rank=0, num_ranks=2, device=torch.device("cpu"))
    for error in (RuntimeError("out of memory"), InputError("a bad row"), KeyboardInterrupt(), None):
        with contextlib.suppress(BaseException), noting_failure(process):
            if error is not None:
                raise error
        processes._disconnect()
    assert calls == [1, 2, 130, "left the group"]


def test_training_on_a_gpu_turns_off_cudnn_attention(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("cuda.is_available", "cuda.set_device", "cuda.is_bf16_supported", "use_deterministic_algorithms"):
        monkeypatch.setattr(f"torch.{name}", lambda *_, **__: True)
    monkeypatch.setattr(processes, "check_gpus", lambda: None)
    monkeypatch.setenv("CUBLAS_WORKSPACE_CONFIG", ":4096:8")
    torch.backends.cuda.enable_cudnn_sdp(True)
    assert processes.this_process().has_gpu
    assert not torch.backends.cuda.cudnn_sdp_enabled()
