"""Faster sampling from a model in training on a CPU.

A step of decoding has few rows, so its time goes into reading the weights and into the many small products of LoRA.
"""

import contextlib
from collections.abc import Iterator
from typing import Any

import torch
from torch import nn

from quorum.models.loading import CAN_PACK, SMALL, PackedLinear
from quorum.training.logprobs import override_forward
from quorum.training.session import Session

MAX_PARAMETERS = 2**28  # the copy takes at most 1 GiB


def merged_if_faster(session: Session) -> contextlib.AbstractContextManager[None]:
    """`merged_copy` for a whole model in fp32 on a CPU, if it is neither tiny nor large."""
    is_plain = session.process.device.type == "cpu" and session.dtype == torch.float32 and not session.is_sharded
    if CAN_PACK and is_plain and SMALL <= session.num_parameters <= MAX_PARAMETERS:
        return merged_copy(session.base)
    return contextlib.nullcontext()


@contextlib.contextmanager
def merged_copy(model: nn.Module) -> Iterator[None]:
    """Run the linear layers on packed copies of their weights, with LoRA merged. The weights stay as they are."""
    with contextlib.ExitStack() as stack:
        for layer, merged in _merged_layers(model):
            stack.enter_context(override_forward(layer, PackedLinear(merged).forward))
        yield


@torch.no_grad()
def _merged_layers(module: Any) -> Iterator[tuple[nn.Module, nn.Linear]]:
    base = getattr(module, "base_layer", module)
    if type(base) is not nn.Linear or base.weight.dtype != torch.float32:
        for child in module.children():
            yield from _merged_layers(child)
    elif base is module:
        yield module, base
    else:
        merged = nn.Linear(base.in_features, base.out_features, device="meta")
        merged.weight = nn.Parameter(sum(map(module.get_delta_weight, module.active_adapters), base.weight))
        merged.bias = base.bias
        yield module, merged
