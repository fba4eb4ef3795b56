"""An engine without weights, which counts the memory of a step at full size on any machine.

The weights are fake tensors, which have shapes but no values. Inputs stay real, so transformers builds the same
attention masks as in a real run. What DeepSpeed holds is added by formula.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import torch
from torch import Tensor, nn
from transformers import PreTrainedModel, PreTrainedTokenizerBase

from quorum.errors import InputError
from quorum.models.loading import language_model_class
from quorum.training.fake_tensors import FakeTensor, TensorCounter
from quorum.training.models import model_config
from quorum.training.settings import ModelSection


def meta_model(section: ModelSection, tokenizer: PreTrainedTokenizerBase, *, dtype: torch.dtype) -> PreTrainedModel:
    """The model that a recipe starts from, built from its configuration alone.

    Raises:
        InputError: it is no causal language model, or does not support these settings.
    """
    config = model_config(section, tokenizer)
    attention = section.attention if section.attention in (None, "eager") else "sdpa"  # which needs as little memory
    try:
        with torch.device("meta"):
            model: PreTrainedModel = language_model_class(config).from_config(
                config, dtype=dtype, attn_implementation=attention
            )
    except Exception as error:  # every architecture has its own exceptions for invalid configurations
        reason = (str(error).strip().splitlines() or [type(error).__name__])[0][:300]
        raise InputError(f"model: {section.from_ or section.architecture} cannot be trained: {reason}") from error
    return model


@dataclass(frozen=True, slots=True)
class Memory:
    """Bytes of live tensors on one GPU at the peak of a step."""

    weights: float
    gradients: float
    optimizer: float
    activations: float
    buffers: float = 0.0

    @property
    def total(self) -> float:
        return self.weights + self.gradients + self.optimizer + self.activations + self.buffers


class FakeEngine:
    """Runs forward and backward passes on fake weights.

    Args:
        model: on the meta device.
        config: DeepSpeed's, if the run uses it.
    """

    def __init__(self, model: nn.Module, config: dict[str, Any] | None, *, num_ranks: int) -> None:
        self.model = model
        self._config, self._num_ranks = config, num_ranks
        fakes: dict[Tensor, Any] = {}  # tied weights stay one tensor
        for module in model.modules():
            for tensors in (module._parameters, module._buffers):
                for name, old in tensors.items():
                    if old is not None:
                        tensors[name] = fakes.setdefault(old, self._fake(old))

    def _fake(self, old: Tensor) -> Tensor:
        if not isinstance(old, nn.Parameter):
            return FakeTensor.like(old, old.dtype)
        is_cast = self._config is not None and self._config["bf16"]["enabled"]
        return nn.Parameter(FakeTensor.like(old, torch.bfloat16 if is_cast else old.dtype), old.requires_grad)

    def backward(self, loss: Tensor, *, last: bool) -> None:
        loss.backward()  # type: ignore[no-untyped-call]

    def step(self, lr: float) -> float:
        self.model.zero_grad(set_to_none=True)
        return 0.0

    def save(self, folder: Path) -> None:
        raise TypeError("fake weights cannot be saved")

    def load(self, folder: Path) -> None:
        raise TypeError("fake weights cannot be loaded")

    def weights(self, dtype: torch.dtype, *, only_trained: bool = False) -> dict[str, Tensor]:
        raise TypeError("fake weights cannot be exported")

    def count(self, take_step: Callable[[], object], *, accumulates: bool) -> Memory:
        """The memory of a step whose largest pass `take_step` makes.

        Args:
            accumulates: the step has several passes per process, so all gradients exist during the largest one.
        """
        trained = [parameter for parameter in self.model.parameters() if parameter.requires_grad]
        by_formula = accumulates or self._config is not None
        hooks = [each.register_post_accumulate_grad_hook(_drop_gradient) for each in trained if by_formula]  # type: ignore[no-untyped-call]
        with TensorCounter(ignored=[*self.model.parameters(), *self.model.buffers()]) as counter:
            take_step()
        for hook in hooks:
            hook.remove()
        weights, gradients = _bytes(self.model.parameters()), _bytes(trained)
        if self._config is None:
            activations = counter.peak if by_formula else max(0, counter.peak - gradients)
            return Memory(weights, gradients, 2 * gradients, activations)
        return zero_memory(self.model, self._config, num_ranks=self._num_ranks, activations=counter.peak)


def zero_memory(model: nn.Module, config: dict[str, Any], *, num_ranks: int, activations: float) -> Memory:
    """The memory under DeepSpeed, during the passes or during an update or export, whichever needs more.

    Source: arXiv:1910.02054, section 5, and the buffers that DeepSpeed 0.19 allocates.
    """
    zero, size = config["zero_optimization"], 2 if config["bf16"]["enabled"] else 4
    stage, shards = zero["stage"], [num_ranks if zero["stage"] >= stage else 1 for stage in (1, 2, 3)]
    num_all = sum(parameter.numel() for parameter in model.parameters())
    num_trained = sum(parameter.numel() for parameter in model.parameters() if parameter.requires_grad)
    largest = max(parameter.numel() for parameter in model.parameters())
    largest_trained = max(parameter.numel() for parameter in model.parameters() if parameter.requires_grad)
    on_gpu = not _is_offloaded(zero, "offload_optimizer")
    weights = 0.0 if stage == 3 and _is_offloaded(zero, "offload_param") else size * num_all / shards[2]
    gradients = size * num_trained / shards[1] if on_gpu or stage < 2 else 0.0
    optimizer = on_gpu * (12 if stage else 8) * num_trained / shards[0]  # fp32 weights and Adam's two moments
    bucket = size * (zero.get("reduce_bucket_size", 5e8) if stage else min(num_trained, 5e8))
    in_passes = bucket * (2 if stage < 3 and zero.get("overlap_comm") else 1)
    in_update = on_gpu * ((size + 4) * num_trained / shards[0] if stage else 0.0)  # the gradient, flat and in fp32
    if stage == 3:  # an export gathers one weight at a time in fp32, through a second buffer
        in_passes += size * min(num_all, zero.get("stage3_max_live_parameters", 1e9) + largest)
        in_update = bucket + max(min(in_update, (size + 4) * zero.get("sub_group_size", 1e9)), 8 * largest_trained)
    in_passes += size * largest_trained  # a gradient is copied to be reduced
    if activations + in_passes > in_update:
        return Memory(weights, gradients, optimizer, activations, in_passes)
    return Memory(weights, gradients, optimizer, 0.0, in_update)


def _is_offloaded(zero: dict[str, Any], name: str) -> bool:
    return bool((zero.get(name) or {}).get("device", "none") != "none")


def _drop_gradient(parameter: Tensor) -> None:
    parameter.grad = None


def _bytes(tensors: Iterable[Tensor]) -> int:
    return sum(tensor.nbytes for tensor in tensors)
