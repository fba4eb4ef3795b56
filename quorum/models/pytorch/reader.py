"""Read log-probabilities of many texts with a model in this process, processing shared text only once.

Shapes: S sums of log-probabilities, T tokens that are read, U positions, V vocabulary.
"""

from collections.abc import Iterator, Sequence
from copy import copy
from functools import partial
from typing import Any

import numpy as np
import torch
from torch import Tensor, nn
from torch.nn import functional
from transformers import DynamicCache

from quorum.models.prompts import TokenIds, shared_length
from quorum.models.pytorch.batches import logits_at, split_padded
from quorum.models.pytorch.kv_cache import cache_argument, mean_values
from quorum.models.pytorch.token_trees import Cost, Reads, Tree, cost_of, grow, nodes_at, summed_logprobs, to_rows

TOKENS_PER_BATCH_CPU = 1024  # fits the CPU's cache
TOKENS_PER_BATCH_GPU = 16_384
MIN_CACHED = 16  # shorter common prefixes are faster to recompute than to cache


class Reader:
    """Computes log-probabilities of token sequences with a model.

    Args:
        model: a causal language model from transformers, on its device and in evaluation mode.
        cost: the cost of rows; estimated from the model if None. `NO_MERGING` computes every sequence separately.
        max_tokens: context length; the model's own if None.
        tokens_per_batch: padding included; chosen for the device if None.

    Attributes:
        num_tokens: number of tokens processed so far.
    """

    def __init__(
        self,
        model: Any,
        *,
        cost: Cost | None = None,
        max_tokens: int | None = None,
        tokens_per_batch: int | None = None,
    ) -> None:
        self.model = model
        self.cost = cost or cost_of(model)
        self.max_tokens = max_tokens or getattr(model.config.get_text_config(), "max_position_embeddings", None)
        self.num_tokens = 0
        default = TOKENS_PER_BATCH_CPU if model.device.type == "cpu" else TOKENS_PER_BATCH_GPU
        self._tokens_per_batch = tokens_per_batch or default
        self._cache_argument = cache_argument(model)

    def fits(self, sequences: Sequence[TokenIds]) -> bool:
        """Whether all sequences fit into the context."""
        return self.max_tokens is None or max(map(len, sequences)) <= self.max_tokens

    @torch.inference_mode()
    def sums(self, sequences: Sequence[TokenIds], reads: Reads) -> list[float]:
        """The S sums of log-probabilities that `reads` asks for."""
        sums_S = torch.zeros(reads.num_sums)
        for trees, prefix in self._batches(sequences, first=int(reads.place_K.min())):
            sums_S += self._sums_of_batch(trees, reads, prefix).cpu()
        sums: list[float] = sums_S.tolist()
        return sums

    @torch.inference_mode()
    def values(self, sequences: Sequence[TokenIds], *, start: int) -> list[Tensor]:
        """Summarize the cached values of each sequence from place `start` on; see `mean_values`."""
        found: dict[int, Tensor] = {}
        for trees, prefix in self._batches(sequences, first=start):
            num_cached = 0 if prefix is None else prefix.get_seq_length()
            cache = DynamicCache() if prefix is None else _repeated(prefix, len(trees))
            rows = to_rows(trees, num_cached=num_cached, device=self.model.device, dtype=self.model.dtype)
            self.model.base_model(**rows.inputs(), use_cache=True, **{self._cache_argument: cache})
            for row, tree in enumerate(trees):
                for member, path in zip(tree.members, tree.paths, strict=True):
                    columns = torch.from_numpy(path[start - num_cached :] + num_cached)
                    found[member] = mean_values([values[row][:, columns] for _, values, *_ in cache])
        return [found[i] for i in range(len(sequences))]

    def _batches(
        self, sequences: Sequence[TokenIds], *, first: int
    ) -> Iterator[tuple[list[Tree], DynamicCache | None]]:
        """Merge sequences into trees and split these into batches, with the cache of a prefix that all share.

        Args:
            first: the first place whose output is needed. The prefix ends before it.
        """
        trees = grow(sequences, cost=self.cost)
        num_cached, prefix = 0, None
        shared = min(shared_length(min(sequences), max(sequences)), first)
        if len(trees) > 1 and shared >= MIN_CACHED and max(map(len, sequences)) <= self.cost.max_nodes:
            num_cached, prefix = shared, DynamicCache()
            tokens = torch.tensor([sequences[0][:shared]], device=self.model.device)
            self.model.base_model(input_ids=tokens, use_cache=True, **{self._cache_argument: prefix})
            trees = grow([sequence[shared:] for sequence in sequences], cost=self.cost, num_cached=shared)
        trees = sorted(trees, key=len)
        lengths = [len(tree) for tree in trees]
        self.num_tokens += num_cached + sum(lengths)
        for batch in split_padded(range(len(trees)), lengths, tokens=self._tokens_per_batch):
            yield [trees[i] for i in batch], prefix

    def _sums_of_batch(self, trees: list[Tree], reads: Reads, prefix: DynamicCache | None) -> Tensor:
        """The part of the sums that comes from a batch of trees."""
        device = self.model.device
        num_cached = 0 if prefix is None else prefix.get_seq_length()
        rows = to_rows(trees, num_cached=num_cached, device=device, dtype=self.model.dtype)
        here = np.isin(reads.sequence_K, [member for tree in trees for member in tree.members])
        width = rows.input_ids_RN.shape[1]
        nodes_K = nodes_at(trees, reads.sequence_K[here], reads.place_K[here], width=width, num_cached=num_cached)
        index_U, where_K = np.unique(nodes_K, return_inverse=True)
        output_layer = self.model.get_output_embeddings()
        read_T = torch.from_numpy(np.unique(reads.token_K[here])).to(device)
        with output_layer.register_forward_hook(partial(unrounded, read_T), prepend=True):  # before ZeRO-3's own
            logits_UV = logits_at(
                self.model,
                output_layer,
                torch.from_numpy(index_U).to(device),
                **rows.inputs(),
                use_cache=prefix is not None,
                **{self._cache_argument: None if prefix is None else _repeated(prefix, len(trees))},
            )
        tensors = (torch.from_numpy(a).to(device) for a in (where_K, reads.token_K[here], reads.sum_K[here]))
        return summed_logprobs(logits_UV, *tensors, num_sums=reads.num_sums)


def unrounded(tokens_T: Tensor, layer: Any, inputs: tuple[Tensor, ...], logits_UV: Tensor) -> Tensor:
    """Compute the logits of some tokens again in fp32. In bf16 they are multiples of up to 1/8, so scores would tie."""
    if logits_UV.dtype == torch.float32 or type(layer) is not nn.Linear:
        return logits_UV
    with torch.autocast(logits_UV.device.type, enabled=False):
        bias_T = None if layer.bias is None else layer.bias[tokens_T].float()
        logits_UT = functional.linear(inputs[0].float(), layer.weight[tokens_T].float(), bias_T)
    return logits_UV.float().index_copy_(-1, tokens_T, logits_UT)


def _repeated(cache: DynamicCache, num_rows: int) -> DynamicCache:
    """The cache expanded to several rows without copying; the original stays unchanged."""
    repeated = copy(cache)
    layers: list[Any] = [copy(layer) for layer in cache.layers]
    for layer in layers:
        layer.keys = layer.keys.expand(num_rows, -1, -1, -1)
        layer.values = layer.values.expand(num_rows, -1, -1, -1)
    repeated.layers = layers
    return repeated
