"""A model with its optimizer: the interface that trainers use, and its implementation in plain PyTorch."""

import math
from collections.abc import Callable
from pathlib import Path
from typing import Protocol

import torch
from safetensors.torch import load_file, save_file
from torch import Tensor, nn

from quorum.training.muon import muon
from quorum.training.settings import OptimizerSection

_WEIGHTS, _OPTIMIZER = "weights.safetensors", "optimizer.safetensors"


class Engine(Protocol):
    """A model with its optimizer. In runs with several processes, every process makes the same calls."""

    @property
    def model(self) -> nn.Module:
        """The model to call; it returns logits."""

    def backward(self, loss: Tensor, *, last: bool) -> None:
        """Add the gradient of one part of the step's loss.

        Args:
            loss: the parts of all batches and processes add up to the step's loss.
            last: whether this is the last part of the step in this process.
        """

    def step(self, lr: float) -> float:
        """Clip the gradient, update the weights and reset the gradient; return its norm before clipping."""

    def save(self, folder: Path) -> None:
        """Save weights and optimizer state to an existing folder."""

    def load(self, folder: Path) -> None:
        """Load what `save` wrote."""

    def weights(self, dtype: torch.dtype, *, only_trained: bool = False) -> dict[str, Tensor]:
        """A copy of the weights on the CPU, by name. Only the first process receives their values."""


def learning_rate(section: OptimizerSection, step: int, *, num_steps: int) -> float:
    """The learning rate of a step, counted from 0, in a run of `num_steps` steps."""
    if step < section.warmup_steps:
        return section.lr * (step + 1) / section.warmup_steps
    if section.schedule == "constant":
        return section.lr
    done = (step - section.warmup_steps) / max(1, num_steps - section.warmup_steps)
    left = 1.0 - done if section.schedule == "linear" else 0.5 * (1.0 + math.cos(math.pi * done))
    return section.lr * (section.final_lr_share + (1.0 - section.final_lr_share) * left)


def adamw(model: nn.Module, section: OptimizerSection) -> torch.optim.AdamW:
    """AdamW over the trainable weights. Weight decay applies to matrices only."""
    trained = [parameter for parameter in model.parameters() if parameter.requires_grad]
    groups = [
        {"params": [p for p in trained if len(full_shape(p)) >= 2], "weight_decay": section.weight_decay},
        {"params": [p for p in trained if len(full_shape(p)) < 2], "weight_decay": 0.0},
    ]
    groups = [group for group in groups if group["params"]]
    return torch.optim.AdamW(groups, lr=section.lr, betas=section.betas, eps=section.eps, fused=True)


def full_shape(parameter: Tensor) -> torch.Size:
    """The shape of a parameter, also of one that ZeRO-3 has sharded, which looks empty."""
    return torch.Size(getattr(parameter, "ds_shape", parameter.shape))


def copied_weights(
    model: nn.Module, dtype: torch.dtype, *, only_trained: bool, gather: Callable[[Tensor], Tensor]
) -> dict[str, Tensor]:
    """The state of a model on the CPU. It is copied one tensor at a time, and tied weights stay one tensor.

    Args:
        gather: returns a copy of a whole tensor on the CPU.
    """
    copies: dict[int, Tensor] = {}
    weights = {}
    for name, tensor in model.state_dict(keep_vars=True).items():
        if tensor.requires_grad or not only_trained:
            if id(tensor) not in copies:
                copies[id(tensor)] = gather(tensor).to(dtype if tensor.is_floating_point() else tensor.dtype)
            weights[name] = copies[id(tensor)]
    return weights


class PlainEngine:
    """PyTorch in one process. Checkpoints are safetensors files, for the optimizer state too."""

    def __init__(self, model: nn.Module, section: OptimizerSection) -> None:
        self.model = model
        self._clip = section.clip
        self._optimizer = (muon if section.algorithm == "muon" else adamw)(model, section)

    def backward(self, loss: Tensor, *, last: bool) -> None:
        loss.backward()  # type: ignore[no-untyped-call]

    def step(self, lr: float) -> float:
        for group in self._optimizer.param_groups:
            group["lr"] = lr
        norm = torch.nn.utils.clip_grad_norm_(self.model.parameters(), self._clip or math.inf)
        self._optimizer.step()
        self._optimizer.zero_grad(set_to_none=True)
        return float(norm)

    def save(self, folder: Path) -> None:
        save_file({name: p.detach().contiguous() for name, p in self._trained()}, folder / _WEIGHTS)
        state = {
            f"{name}/{key}": value.contiguous()
            for name, parameter in self._trained()
            for key, value in self._optimizer.state.get(parameter, {}).items()
        }
        save_file(state, folder / _OPTIMIZER)

    def load(self, folder: Path) -> None:
        weights, state = load_file(folder / _WEIGHTS), load_file(folder / _OPTIMIZER)
        with torch.no_grad():
            for name, parameter in self._trained():
                parameter.copy_(weights[name])
                self._optimizer.state[parameter] = {
                    key: state[f"{name}/{key}"].to(parameter.device).clone()
                    for key in ("step", "exp_avg", "exp_avg_sq")
                    if f"{name}/{key}" in state  # weights that never got a gradient have none
                }

    def weights(self, dtype: torch.dtype, *, only_trained: bool = False) -> dict[str, Tensor]:
        return copied_weights(
            self.model, dtype, only_trained=only_trained, gather=lambda tensor: tensor.detach().to("cpu", copy=True)
        )

    def _trained(self) -> list[tuple[str, nn.Parameter]]:
        return [(name, p) for name, p in self.model.named_parameters() if p.requires_grad]
