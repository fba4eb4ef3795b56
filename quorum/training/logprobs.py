"""Log-probabilities of chosen tokens, without ever holding the logits of a long text.

With a vocabulary of 150,000, the logits of 32,000 tokens take 18 GiB in fp32, and the backward pass needs three such
tensors. So the output layer works on a few positions at a time, and computes them again in the backward pass.

Shapes: U positions whose logits are computed, K tokens that are read there, N completion tokens of a batch, S
completions, V tokens in the vocabulary, D hidden size.
"""

import contextlib
import heapq
import math
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any
from weakref import WeakKeyDictionary

import numpy as np
import torch
from torch import Tensor, nn
from torch.nn import functional
from torch.utils.checkpoint import checkpoint

from quorum.errors import InputError
from quorum.models.pytorch.batches import logits_at, needs_round_size
from quorum.models.pytorch.token_trees import Cost, grow, nodes_at, reads_of, to_rows
from quorum.training.examples import Examples, TokenBatch, collate, collate_packed

LOGITS_PER_CHUNK = 2**27  # 0.5 GiB in fp32


@dataclass(frozen=True, slots=True)
class LogitsTransform:
    """What a model does to the result of its output layer: Cohere and Granite scale it, Gemma caps it softly."""

    scale: float = 1.0
    cap: float | None = None

    def __call__(self, logits: Tensor) -> Tensor:
        scaled = logits if self.scale == 1.0 else logits * self.scale
        return scaled if self.cap is None else torch.tanh(scaled / self.cap) * self.cap


_transforms: WeakKeyDictionary[nn.Module, LogitsTransform | None] = WeakKeyDictionary()  # by output layer


def token_logprobs(
    model: nn.Module, output_layer: nn.Module, index_U: Tensor, where_K: Tensor, token_K: Tensor, **inputs: Any
) -> Tensor:
    """Run a model and return the log-probabilities of some next tokens, [K], in fp32.

    The model and each of its layers are called once, however many chunks there are, as ZeRO-3 needs it.

    Args:
        model: a causal language model from transformers, wrapped or not.
        output_layer: its last layer, `model.get_output_embeddings()`.
        index_U: flat positions, row * width + column.
        where_K: for each token, the entry of `index_U` that it follows.
        inputs: arguments of the model's forward pass.
    """
    inputs = {**inputs, "use_cache": False}
    if output_layer not in _transforms:  # in every process's first call, so that all make the same passes
        _transforms[output_layer] = _find_transform(model, output_layer, index_U.device)
    transform = _transforms[output_layer]
    if transform is None or _is_padded_chunk(output_layer, index_U):
        return _read(logits_at(model, output_layer, index_U, **inputs), where_K, token_K)
    kept: list[Tensor] = []

    def in_chunks(hidden: Tensor) -> Tensor:
        return _chunked(output_layer, transform, hidden.flatten(0, 1).index_select(0, index_U), where_K, token_K)

    def keep(layer: nn.Module, arguments: Any, logprob_K: Tensor) -> Tensor:
        kept.append(logprob_K)
        return 0.0 * logprob_K[None, None]

    with override_forward(output_layer, in_chunks), output_layer.register_forward_hook(keep):
        zeros: Tensor = model(**inputs).logits
    return kept[0] + zeros.sum()  # DeepSpeed's backward pass starts from hooks on the model's own output


def _is_padded_chunk(layer: Any, index_U: Tensor) -> bool:
    """Whether there is only one chunk, which is faster with the padding of `logits_at`."""
    return needs_round_size(layer, index_U.device) and len(index_U) * layer.out_features <= LOGITS_PER_CHUNK


def _chunked(layer: Any, transform: LogitsTransform, hidden_UD: Tensor, where_K: Tensor, token_K: Tensor) -> Tensor:
    def of_chunk(hidden: Tensor, start: int) -> Tensor:
        logits = transform(functional.linear(hidden, layer.weight, layer.bias))
        rows_K = (where_K - start).clamp(0, len(hidden) - 1)
        return torch.where(rows_K == where_K - start, _read(logits, rows_K, token_K), 0.0)

    size = max(1, LOGITS_PER_CHUNK // layer.out_features)
    if len(hidden_UD) <= size:
        return of_chunk(hidden_UD, 0)
    chunks = [
        checkpoint(of_chunk, hidden, i * size, use_reentrant=False, preserve_rng_state=False)
        for i, hidden in enumerate(hidden_UD.split(size))  # type: ignore[no-untyped-call]
    ]
    return torch.stack(chunks).sum(dim=0)


def _read(logits_UV: Tensor, where_K: Tensor, token_K: Tensor) -> Tensor:
    return functional.log_softmax(logits_UV.float(), dim=-1)[where_K, token_K]


@contextlib.contextmanager
def override_forward(layer: nn.Module, forward: Callable[..., Tensor]) -> Iterator[None]:
    """Replace a layer's forward pass. Its hooks still run, so ZeRO-3 gathers its weights."""
    before = vars(layer).get("forward")
    layer.forward = forward
    try:
        yield
    finally:
        del layer.forward
        if before is not None:
            layer.forward = before


@torch.no_grad()
def _find_transform(model: nn.Module, output_layer: nn.Module, device: torch.device) -> LogitsTransform | None:
    """Send known values through the end of the model. None if it does something else, which rules out chunks."""
    if type(output_layer) is not nn.Linear or output_layer.out_features < 8:
        return None
    small, large = 2.0**-10, 2.0**20
    probe_V = torch.linspace(-50.0, 50.0, output_layer.out_features, device=device)
    probe_V[0], probe_V[1] = small, large
    devices = [device] if device.type == "cuda" else []
    with override_forward(output_layer, lambda _: probe_V.clone()[None, None]), torch.random.fork_rng(devices):
        input_ids = torch.zeros((1, 2), dtype=torch.long, device=device)
        logits_V = model(input_ids=input_ids, use_cache=False).logits.flatten().float()
    if logits_V.shape != probe_V.shape:
        return None
    scale, highest = float(logits_V[0]) / small, float(logits_V[1])
    transform = LogitsTransform(1.0 if math.isclose(scale, 1.0, rel_tol=1e-6) else scale)
    if highest < 0.5 * scale * large:
        transform = replace(transform, cap=highest)
    return transform if torch.allclose(transform(probe_V), logits_V, rtol=1e-4, atol=1e-4) else None


def target_logprobs(model: nn.Module, output_layer: nn.Module, batch: TokenBatch) -> Tensor:
    """The log-probability of each completion token given the tokens before it, [N], in fp32."""
    positions = {} if batch.position_ids_BT is None else {"position_ids": batch.position_ids_BT}
    where_N = torch.arange(len(batch.index_N), device=batch.index_N.device)
    return token_logprobs(
        model, output_layer, batch.index_N, where_N, batch.targets_N, input_ids=batch.input_ids_BT, **positions
    )


def completion_loss(model: nn.Module, output_layer: nn.Module, batch: TokenBatch, *, num_targets: int) -> Tensor:
    """One batch's share of a step's loss, the mean of -log p over the step's completion tokens.

    The shares of all batches and processes add up to the step's loss, however the step is split.

    Args:
        num_targets: completion tokens in the whole step, over all batches and processes.

    Source: arXiv:2310.10047, Eq. 3.
    """
    return -target_logprobs(model, output_layer, batch).sum() / num_targets


def completion_logprobs(
    model: nn.Module,
    output_layer: nn.Module,
    groups: Sequence[Sequence[tuple[Sequence[int], Sequence[int]]]],
    *,
    cost: Cost,
    device: torch.device,
    dtype: torch.dtype,
    width_multiple: int = 1,
) -> Tensor:
    """The log-probability of each completion after its prompt, [S], in fp32.

    Args:
        groups: pairs of prompt and completion, at least one token each. Within a group, common beginnings are
            processed once.
        cost: must allow merging only if the longest sequence of all groups does.
        dtype: dtype of the attention.
    """
    trees, first = [], 0
    for group in groups:
        grown = grow([input_of(pair) for pair in group], cost=cost)
        trees += [replace(tree, members=tuple(first + i for i in tree.members)) for tree in grown]
        first += len(group)
    pairs = [pair for group in groups for pair in group]
    reads = reads_of(
        [
            (i, len(prompt) - 1 + place, token, i)
            for i, (prompt, completion) in enumerate(pairs)
            for place, token in enumerate(completion)
        ],
        num_sums=len(pairs),
    )
    rows = to_rows(trees, device=device, dtype=dtype, width_multiple=width_multiple)
    nodes = nodes_at(trees, reads.sequence_K, reads.place_K, width=rows.input_ids_RN.shape[1])
    index_U, where_K, token_K, sum_K = (
        torch.from_numpy(array).to(device, non_blocking=True)
        for array in (*np.unique(nodes, return_inverse=True), reads.token_K, reads.sum_K)
    )
    logprob_K = token_logprobs(model, output_layer, index_U, where_K, token_K, **rows.inputs())
    return logprob_K.new_zeros(len(pairs)).index_add(0, sum_K, logprob_K)


def input_of(pair: tuple[Sequence[int], Sequence[int]]) -> tuple[int, ...]:
    """The tokens that the model reads of a prompt and its completion. Nothing is predicted after the last one."""
    prompt, completion = pair
    return (*prompt, *completion[:-1])


@torch.no_grad()
def check_packing(model: Any, examples: Examples) -> None:
    """Check on the shortest examples that texts packed into one row do not affect each other.

    Raises:
        InputError: they do.
    """
    rows = heapq.nsmallest(2, range(len(examples)), key=examples.length)
    was_training = model.training
    model.eval()
    padded, packed = (
        target_logprobs(model, model.get_output_embeddings(), batch.to(model.device))
        for batch in (collate(examples, rows), collate_packed(examples, rows, width=examples.longest * 2))
    )
    model.train(was_training)
    if float((padded - packed).abs().mean()) > (1e-3 if model.dtype == torch.float32 else 0.1):
        raise InputError("batch.packing: this model mixes up texts that are packed into one row. Remove the setting.")
