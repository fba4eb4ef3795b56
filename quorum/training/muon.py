"""Muon: momentum whose matrices are made orthogonal, so that rare directions are learned as fast as common ones.

`torch.optim.Muon` computes in bf16, which most processors emulate slowly, and takes no vectors.

Source: arXiv:2502.16982, whose scale of the updates lets it use the learning rates of AdamW.
"""

import math
from typing import Any

import torch
from torch import Tensor, nn

from quorum.training.settings import OptimizerSection

NEWTON_SCHULZ = (3.4445, -4.775, 2.0315)
NUM_ITERATIONS = 4
UPDATE_RMS = 0.2  # as with AdamW
_SCALE = "muon_scale"


def orthogonalized(matrix: Tensor) -> Tensor:
    """The matrix with singular values of about 1."""
    if matrix.shape[0] > matrix.shape[1]:
        return orthogonalized(matrix.T).T
    a, b, c = NEWTON_SCHULZ
    matrix = matrix / (matrix.norm() + 1e-7)
    for _ in range(NUM_ITERATIONS):
        gram = matrix @ matrix.T
        matrix = torch.addmm(matrix, torch.addmm(gram, gram, gram, beta=b, alpha=c), matrix, beta=a)
    return matrix


class Muon(torch.optim.AdamW):
    """AdamW, except in groups with `is_orthogonal`, which keep only its first moment."""

    @torch.no_grad()
    def step(self, closure: Any = None) -> Any:
        for group in self.param_groups:
            for weight in group["params"] if group["is_orthogonal"] else ():
                if weight.grad is not None:
                    self._update(weight, weight.grad, group)
                    weight.grad = None  # so that AdamW skips it
        super().step()

    def _update(self, weight: Tensor, gradient: Tensor, group: dict[str, Any]) -> None:
        beta, state = group["betas"][0], self.state[weight]
        if "exp_avg" not in state:
            state["exp_avg"] = torch.zeros_like(weight)
        update = orthogonalized(gradient.lerp(state["exp_avg"].lerp_(gradient, 1 - beta), beta))
        weight.mul_(1 - group["lr"] * group["weight_decay"])
        rms = UPDATE_RMS * getattr(weight, _SCALE, 1.0)
        weight.add_(update, alpha=-group["lr"] * rms * math.sqrt(max(weight.shape)))


def scale_updates(matrix: nn.Parameter, factor: float) -> None:
    """Multiply Muon's updates of a matrix whose numbers are that much larger than usual."""
    setattr(matrix, _SCALE, factor)


def muon(model: Any, section: OptimizerSection) -> Muon:
    """Muon for the trainable matrices of a transformers model; AdamW for its embeddings and vectors."""
    tables = {*model.get_input_embeddings().parameters(), *model.get_output_embeddings().parameters()}
    kinds: dict[tuple[bool, bool], list[nn.Parameter]] = {}
    for weight in model.parameters():
        if weight.requires_grad:
            kinds.setdefault((weight.ndim == 2 and weight not in tables, weight.ndim >= 2), []).append(weight)
    groups = [
        {"params": weights, "is_orthogonal": is_orthogonal, "weight_decay": section.weight_decay * decays}
        for (is_orthogonal, decays), weights in kinds.items()
    ]
    return Muon(groups, lr=section.lr, betas=section.betas, eps=section.eps, fused=True)
