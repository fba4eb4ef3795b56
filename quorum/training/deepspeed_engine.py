"""Training with DeepSpeed: several processes, ZeRO stages 0 to 3."""

import contextlib
import os
import warnings
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import deepspeed
import torch
from deepspeed.utils import safe_get_full_fp32_param
from torch import Tensor, nn
from transformers.integrations.deepspeed import HfDeepSpeedConfig, unset_hf_deepspeed_config

from quorum.training.engine import adamw, copied_weights
from quorum.training.processes import Process, connect
from quorum.training.settings import OptimizerSection

TAG = "deepspeed"


class DeepSpeedEngine:
    """A sharded or replicated model. Checkpoints are DeepSpeed's own and need the same processes and ZeRO stage."""

    def __init__(self, model: nn.Module, optimizer: OptimizerSection, config: dict[str, Any], process: Process) -> None:
        _connect(process)
        if config["bf16"]["enabled"]:
            for parameter in model.parameters():  # DeepSpeed does not cast what was added to a sharded model
                parameter.data = parameter.data.bfloat16()
        if optimizer.algorithm != "adamw":
            process.say(f"warning: DeepSpeed flattens matrices, so it uses AdamW instead of {optimizer.algorithm}.")
        self._process = process
        self._engine, _, _, _ = deepspeed.initialize(
            model=model,
            optimizer=adamw(model, optimizer),
            config={**config, "gradient_clipping": optimizer.clip or 0.0},
        )
        self.model: nn.Module = self._engine

    def backward(self, loss: Tensor, *, last: bool) -> None:
        self._engine.set_gradient_accumulation_boundary(last)
        self._engine.backward(loss * self._process.num_ranks)  # DeepSpeed averages over processes; we want the sum

    def step(self, lr: float) -> float:
        for group in self._engine.optimizer.param_groups:
            group["lr"] = lr
        norm = None
        if self._engine.zero_optimization_stage() == 0:  # DeepSpeed does not report the norm at stage 0
            norm = torch.nn.utils.clip_grad_norm_(self._engine.module.parameters(), float("inf"))
        self._engine.step()
        return float(self._engine.get_global_grad_norm() if norm is None else norm)

    def save(self, folder: Path) -> None:
        self._engine.save_checkpoint(str(folder), tag=TAG, exclude_frozen_parameters=True)

    def load(self, folder: Path) -> None:
        # The optimizer state of a checkpoint from stage 0 does not fit stage 1.
        only_weights = self._engine.zero_optimization_stage() > 0 and not any(folder.glob(f"{TAG}/*optim_states.pt"))
        if only_weights:
            self._process.say("warning: the checkpoint has no state for ZeRO stage 1, so the optimizer starts anew.")
        self._engine.load_checkpoint(str(folder), tag=TAG, load_module_strict=False, load_module_only=only_weights)

    def weights(self, dtype: torch.dtype, *, only_trained: bool = False) -> dict[str, Tensor]:
        def gather(tensor: Tensor) -> Tensor:
            master = safe_get_full_fp32_param(tensor) if tensor.requires_grad else None
            is_sharded = master is None and hasattr(tensor, "ds_id")
            with deepspeed.zero.GatheredParameters([tensor], enabled=is_sharded):
                whole = tensor if master is None else master
                return whole.detach().to("cpu", copy=True) if self._process.is_first else torch.empty(0)

        return copied_weights(self._engine.module, dtype, only_trained=only_trained, gather=gather)


@contextlib.contextmanager
def sharded_loading(config: dict[str, Any], process: Process) -> Iterator[None]:
    """In this block, transformers shards a model while it loads it, so that no process holds all of it."""
    _connect(process)
    with warnings.catch_warnings(action="ignore", category=FutureWarning):
        active = HfDeepSpeedConfig(config)  # type: ignore[no-untyped-call]  # transformers only keeps a weak reference
        try:
            yield
        finally:
            unset_hf_deepspeed_config()  # type: ignore[no-untyped-call]
            del active


def _connect(process: Process) -> None:
    deepspeed.ops.__compatible_ops__["deepspeed_shm_comm"] = False  # else it compiles an extension on CPUs
    warnings.filterwarnings("ignore", message=r"`torch\.distributed\.\w+` is deprecated", category=FutureWarning)
    os.environ.setdefault("LOCAL_RANK", "0")
    connect(process.device, alone=process.num_ranks == 1)
    deepspeed.init_distributed()
