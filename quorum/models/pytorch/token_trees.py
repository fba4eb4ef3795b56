"""Log-probabilities of chosen tokens in many texts, whose common beginnings a model processes only once.

A tree is one row of the model's input. Its nodes are in depth-first order, each at the position it has in its
sequences, and attends to itself and its ancestors. With rotary, learned or no position embeddings, every node gets the
same result as in a separate row.

Shapes: R trees (rows), N nodes of the largest tree, P cached tokens before all trees, U nodes whose logits are
computed, K tokens whose log-probability is read (several may share a node), S sums of these log-probabilities, V tokens
in the vocabulary.
"""

import sys
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any

import numpy as np
import numpy.typing as npt
import torch
from torch import Tensor

from quorum.models.prompts import TokenIds, shared_length
from quorum.models.pytorch.batches import logits_at, round_up
from quorum.models.pytorch.kv_cache import layer_configs
from quorum.models.pytorch.upcasting import Upcasting

IntArray = npt.NDArray[np.int64]


@dataclass(frozen=True, slots=True)
class Tree:
    """Several merged sequences.

    Attributes:
        tokens: the token of each node.
        parents: the parent of each node, -1 for a root.
        depths: the number of ancestors of each node.
        members: indices of the merged sequences.
        paths: the nodes of each member.
    """

    tokens: IntArray
    parents: IntArray
    depths: IntArray
    members: tuple[int, ...]
    paths: tuple[IntArray, ...]

    def __len__(self) -> int:
        return len(self.tokens)

    @property
    def is_chain(self) -> bool:
        """Whether the tree is a plain sequence, for which an ordinary causal mask is correct."""
        return bool((self.parents == np.arange(-1, len(self) - 1)).all())

    def attention(self) -> npt.NDArray[np.bool_]:
        """Which nodes each node attends to, [N, N]: itself and its ancestors."""
        attends = np.eye(len(self), dtype=np.bool_)
        for node, parent in enumerate(self.parents.tolist()):
            if parent >= 0:
                attends[node] |= attends[parent]
        return attends


@dataclass(frozen=True, slots=True)
class Cost:
    """The cost of a row of n nodes after P cached tokens: n * (per_token + per_pair * (P + n)).

    Attributes:
        per_token: cost of the layers' matrices.
        per_pair: cost of attention per pair of tokens. Masked pairs are computed too.
        max_nodes: limit for the cached tokens and nodes of a merged row; 0 turns merging off.
    """

    per_token: float
    per_pair: float
    max_nodes: int

    def row(self, nodes: int, num_cached: int) -> float:
        return nodes * (self.per_token + self.per_pair * (num_cached + nodes))


NO_MERGING = Cost(per_token=1.0, per_pair=0.0, max_nodes=0)
ONE_TREE = Cost(per_token=1.0, per_pair=0.0, max_nodes=sys.maxsize)


def grow(sequences: Sequence[TokenIds], *, cost: Cost, num_cached: int = 0) -> list[Tree]:
    """Merge sequences into trees where that saves time; see `partition`.

    Args:
        sequences: at least one token each.
        num_cached: cached tokens that all rows attend to.
    """
    return [_merge(sequences, members) for members, _ in partition(sequences, cost=cost, num_cached=num_cached)]


def partition(sequences: Sequence[TokenIds], *, cost: Cost, num_cached: int = 0) -> list[tuple[list[int], int]]:
    """Decide which sequences to merge: lists of their indices, with the number of nodes of each tree.

    Neighbors in sorted order share the longest prefixes. A sequence joins its neighbor's tree if that costs less than a
    separate row: the shared tokens are saved, but attention is computed between all nodes of a row. If any sequence
    exceeds the maximum length of a merged row, nothing is merged.
    """
    if num_cached + max(map(len, sequences)) > cost.max_nodes:
        return [([i], len(sequence)) for i, sequence in enumerate(sequences)]
    parts: list[tuple[list[int], int]] = []
    for i in sorted(range(len(sequences)), key=lambda i: sequences[i]):
        length = len(sequences[i])
        if parts:
            members, nodes = parts[-1]
            merged = nodes + length - shared_length(sequences[members[-1]], sequences[i])
            separate_cost = cost.row(nodes, num_cached) + cost.row(length, num_cached)
            if num_cached + merged <= cost.max_nodes and cost.row(merged, num_cached) <= separate_cost:
                parts[-1] = ([*members, i], merged)
                continue
        parts.append(([i], length))
    return parts


def _merge(sequences: Sequence[TokenIds], members: Sequence[int]) -> Tree:
    """The tree of some sequences, given in sorted order."""
    tokens: list[int] = []
    parents: list[int] = []
    depths: list[int] = []
    paths: list[list[int]] = []
    previous: TokenIds = ()
    for member in members:
        sequence = sequences[member]
        shared = shared_length(previous, sequence)
        path = paths[-1][:shared] if paths else []
        for depth, token in enumerate(sequence[shared:], shared):
            parents.append(path[-1] if path else -1)
            path.append(len(tokens))
            tokens.append(token)
            depths.append(depth)
        paths.append(path)
        previous = sequence
    return Tree(
        tokens=np.array(tokens, dtype=np.int64),
        parents=np.array(parents, dtype=np.int64),
        depths=np.array(depths, dtype=np.int64),
        members=tuple(members),
        paths=tuple(np.array(path, dtype=np.int64) for path in paths),
    )


@dataclass(frozen=True, slots=True)
class Rows:
    """Trees as tensors, padded on the right.

    Attributes:
        input_ids_RN: tokens.
        position_ids_RN: positions, counted from the first cached token.
        mask_RN: additive attention mask, [R, 1, N, P + N]. None if all trees are chains and nothing is cached: then the
            model's own causal mask is correct, because no token attends to the padding after it, and flash attention
            applies.
    """

    input_ids_RN: Tensor
    position_ids_RN: Tensor
    mask_RN: Tensor | None

    def inputs(self) -> dict[str, Tensor | None]:
        """The arguments of the model's forward pass."""
        # Without any mask, transformers takes a repeated position for a packed text, and builds a dense mask.
        mask = torch.ones_like(self.input_ids_RN) if self.mask_RN is None else self.mask_RN
        return {"input_ids": self.input_ids_RN, "position_ids": self.position_ids_RN, "attention_mask": mask}


def to_rows(
    trees: Sequence[Tree],
    *,
    device: torch.device,
    dtype: torch.dtype,
    num_cached: int = 0,
    width_multiple: int = 1,
) -> Rows:
    """Lay out trees as the inputs of a model.

    Args:
        dtype: dtype of the mask, which must match that of the attention.
        num_cached: cached tokens, which every node attends to.
        width_multiple: round the row length up to a multiple of this.
    """
    width = round_up(max(map(len, trees)), width_multiple)
    input_ids = np.zeros((len(trees), width), dtype=np.int64)
    deepest = max(int(tree.depths.max()) for tree in trees)  # the positions of padding run on, within the context
    position_ids = np.tile(np.arange(width, dtype=np.int64).clip(max=deepest) + num_cached, (len(trees), 1))
    for row, tree in enumerate(trees):
        input_ids[row, : len(tree)] = tree.tokens
        position_ids[row, : len(tree)] = tree.depths + num_cached
    mask = None
    if num_cached or not all(tree.is_chain for tree in trees):
        hidden = np.ones((len(trees), 1, width, num_cached + width), dtype=np.bool_)
        hidden[:, :, :, :num_cached] = False
        for row, tree in enumerate(trees):
            hidden[row, 0, : len(tree), num_cached : num_cached + len(tree)] = ~tree.attention()
        padding = np.arange(width)
        hidden[:, 0, padding, num_cached + padding] = False  # the softmax needs at least one visible token per row
        mask = torch.zeros(hidden.shape, dtype=dtype, device=device)
        mask.masked_fill_(torch.from_numpy(hidden).to(device), torch.finfo(dtype).min)
    return Rows(torch.from_numpy(input_ids).to(device), torch.from_numpy(position_ids).to(device), mask)


MAX_NODES = 4096  # per merged row; the attention mask grows with its square
ATTENTION_FACTOR = 2.0  # masked attention is this much slower per operation than a matrix product
_WINDOWS = ("sliding_window", "window_size", "attention_chunk_size")
_PROBE: tuple[TokenIds, ...] = ((1, 2, 3, 4), (1, 2, 4, 3), (1, 2, 4, 5, 6))
_PROBE_TOLERANCE = {torch.float32: 1e-3, torch.float64: 1e-3}  # relative to the spread of the logits


@dataclass(frozen=True, slots=True)
class Reads:
    """Tokens whose log-probabilities are read and summed.

    Attributes:
        sequence_K: index of the sequence that each token follows.
        place_K: position in that sequence that the token follows.
        token_K: the token.
        sum_K: index of the sum that it belongs to.
        num_sums: S.
    """

    sequence_K: IntArray
    place_K: IntArray
    token_K: IntArray
    sum_K: IntArray
    num_sums: int


def reads_of(rows: Sequence[tuple[int, int, int, int]], *, num_sums: int) -> Reads:
    """Build reads from rows of (sequence, place, token, sum)."""
    sequence_K, place_K, token_K, sum_K = np.array(rows, dtype=np.int64).reshape(-1, 4).T
    return Reads(sequence_K, place_K, token_K, sum_K, num_sums)


def nodes_at(
    trees: Sequence[Tree], sequence_K: IntArray, place_K: IntArray, *, width: int, num_cached: int = 0
) -> IntArray:
    """The flat index, row * width + node, of positions in sequences. Cached positions have no nodes."""
    paths = {}
    for row, tree in enumerate(trees):
        paths.update({member: (row, path) for member, path in zip(tree.members, tree.paths, strict=True)})
    nodes = np.empty(len(sequence_K), dtype=np.int64)
    for k, (sequence, place) in enumerate(zip(sequence_K.tolist(), place_K.tolist(), strict=True)):
        row, path = paths[sequence]
        nodes[k] = row * width + path[place - num_cached]
    return nodes


def summed_logprobs(logits_UV: Tensor, where_K: Tensor, token_K: Tensor, sum_K: Tensor, *, num_sums: int) -> Tensor:
    """The sums of the tokens' log-probabilities, [S], in fp32.

    Args:
        where_K: the row of `logits_UV` in which each token is read.
        token_K, sum_K: see Reads.
    """
    normalizer_U = torch.logsumexp(logits_UV.float(), dim=-1)
    logprob_K = logits_UV[where_K, token_K].float() - normalizer_U[where_K]
    return logprob_K.new_zeros(num_sums).index_add(0, sum_K, logprob_K)


def cost_of(model: Any) -> Cost:
    """The cost of a row in a model, and the maximum size of merged rows.

    Merging needs explicit positions and a custom attention mask. A small trial shows whether the architecture supports
    both; if not, merging is off.
    """
    config = model.config.get_text_config()
    in_layers = num_parameters(model) - num_parameters(model.get_input_embeddings())
    per_pair = ATTENTION_FACTOR * 4.0 * config.hidden_size * config.num_hidden_layers
    cost = Cost(per_token=2.0 * max(1, in_layers), per_pair=per_pair, max_nodes=_longest_row(model))
    return cost if cost.max_nodes >= 2 * len(_PROBE[0]) and _can_merge(model, cost) else replace(cost, max_nodes=0)


def num_parameters(module: Any) -> int:
    """The number of weights, including those that ZeRO-3 has sharded."""
    return sum(getattr(parameter, "ds_numel", parameter.numel()) for parameter in module.parameters())


def _longest_row(model: Any) -> int:
    """The maximum number of nodes in a merged row.

    Attention windows count the nodes of a row, or are ignored with a custom mask, so a row must not be longer than the
    window. The same holds for stored masks, such as GPT-Neo's, which are as long as the context.
    """
    config = model.config.get_text_config()
    windows = _WINDOWS[getattr(config, "use_sliding_window", None) is False :]
    limits: list[int | None] = [getattr(layer, name, None) for layer in layer_configs(config) for name in windows]
    context = getattr(config, "max_position_embeddings", None)
    if any(buffer.ndim >= 2 and buffer.shape[-1] == context for buffer in model.buffers()):
        limits.append(context)
    return min([MAX_NODES, *(limit for limit in limits if limit)])


def _can_merge(model: Any, cost: Cost) -> bool:
    """Rounding alone can fail the trial in half precision, so it is then repeated in fp32, except under ZeRO-3."""
    if _passes_trial(model, cost, model.dtype):
        return True
    if model.dtype in _PROBE_TOLERANCE or hasattr(next(model.parameters()), "ds_numel"):
        return False
    with Upcasting(), torch.autocast(model.device.type, enabled=False):
        return _passes_trial(model, cost, torch.float32)


@torch.no_grad()
def _passes_trial(model: Any, cost: Cost, dtype: torch.dtype) -> bool:
    """Whether a small tree gives the same logits as separate rows."""
    vocab_size = model.config.get_text_config().vocab_size
    sequences = [tuple(token % vocab_size for token in sequence) for sequence in _PROBE]
    ends = np.array([len(sequence) - 1 for sequence in sequences])
    was_training = model.training
    model.eval()
    try:
        merged, separate = (
            _logits_of(model, grow(sequences, cost=trial), np.arange(len(sequences)), ends, dtype)
            for trial in (replace(NO_MERGING, max_nodes=cost.max_nodes), NO_MERGING)
        )
    except RuntimeError, ValueError, TypeError, IndexError:  # the architecture rejects the mask or the positions
        return False
    finally:
        model.train(was_training)
    spread = float(separate.float().std()) + 1e-9
    return float((merged - separate).abs().max()) < _PROBE_TOLERANCE.get(dtype, 0.1) * spread


def _logits_of(
    model: Any, trees: Sequence[Tree], sequence_K: IntArray, place_K: IntArray, dtype: torch.dtype
) -> Tensor:
    rows = to_rows(trees, device=model.device, dtype=dtype)
    index_K = nodes_at(trees, sequence_K, place_K, width=rows.input_ids_RN.shape[1])
    index = torch.from_numpy(index_K).to(model.device)
    return logits_at(model, model.get_output_embeddings(), index, **rows.inputs(), use_cache=False)
