"""Padded batches of texts, and the logits at chosen positions in them."""

from collections.abc import Iterator, Sequence
from typing import Any

import torch
from torch import Tensor, nn
from torch.nn import functional

POSITIONS = 256  # in bf16 on a CPU, the output layer sees a multiple of this many positions


def round_up(size: int, multiple: int) -> int:
    """The smallest multiple that is at least `size`."""
    return -(-size // multiple) * multiple


def split_padded(examples: Sequence[int], lengths: Sequence[int], *, tokens: int) -> Iterator[list[int]]:
    """Split examples, in order, into batches of at most `tokens` tokens, padding included.

    An example that is longer than `tokens` gets a batch to itself.
    """
    batch: list[int] = []
    longest = 0
    for example in examples:
        longest = max(longest, lengths[example])
        if batch and longest * (len(batch) + 1) > tokens:
            yield batch
            batch, longest = [], lengths[example]
        batch.append(example)
    if batch:
        yield batch


def needs_round_size(layer: nn.Module, device: torch.device) -> bool:
    """Whether padding a layer's input saves time: in bf16, a CPU compiles a kernel for every new size."""
    is_bf16 = torch.is_autocast_enabled("cpu") or any(weight.dtype == torch.bfloat16 for weight in layer.parameters())
    return device.type == "cpu" and is_bf16


def logits_at(model: nn.Module, output_layer: nn.Module, index_N: Tensor, **inputs: Any) -> Tensor:
    """Run a model and compute logits at N positions, [N, V] for a vocabulary of V tokens.

    In small models the output layer is the largest one, so skipping the other positions saves much of the time. The
    positions are selected on the way into that layer, so anything the model does to its logits still happens, and
    wrappers such as DeepSpeed see an ordinary call.

    Args:
        model: a causal language model from transformers, wrapped or not.
        output_layer: its last layer, `model.get_output_embeddings()`.
        index_N: flat positions, row * width + column.
        inputs: arguments of the model's forward pass.
    """
    multiple = POSITIONS if needs_round_size(output_layer, index_N.device) else 1
    padded_index = functional.pad(index_N, (0, round_up(len(index_N), multiple) - len(index_N)))

    def select(layer: nn.Module, arguments: tuple[Any, ...]) -> tuple[Tensor]:
        hidden_BTD: Tensor = arguments[0]
        return (hidden_BTD.flatten(0, 1).index_select(0, padded_index),)

    hook = output_layer.register_forward_pre_hook(select)
    try:
        logits: Tensor = model(**inputs).logits
    finally:
        hook.remove()
    return logits[: len(index_N)]
