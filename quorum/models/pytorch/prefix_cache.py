"""The keys and values of recent texts, from which a model can continue them.

Shapes: the states of a text are [layers, 2, heads, tokens, width of a head].
"""

import threading
from collections import deque
from collections.abc import Sequence

import torch
from torch import Tensor
from torch.nn import functional
from transformers import DynamicCache

from quorum.models.prompts import TokenIds, shared_length

MAX_BYTES = 2**30
MAX_TEXTS = 256  # a lookup compares all of them


class PrefixCache:
    """Keeps the newest texts on the CPU. Threads may share it."""

    def __init__(self) -> None:
        self._texts = deque[tuple[TokenIds, Tensor]](maxlen=MAX_TEXTS)
        self._lock = threading.Lock()

    def add(self, tokens: TokenIds, states: Tensor) -> None:
        if states.nbytes > MAX_BYTES:
            return
        with self._lock:
            self._texts.append((tokens, states.cpu()))
            while sum(kept.nbytes for _, kept in self._texts) > MAX_BYTES:
                self._texts.popleft()

    def longest(self, tokens: TokenIds) -> Tensor | None:
        """The states of the longest known beginning of a text."""
        with self._lock:
            found = [states[..., : shared_length(tokens, known), :] for known, states in self._texts]
        return max((states for states in found if states.numel()), key=Tensor.numel, default=None)


def states_of(cache: DynamicCache, num_tokens: int) -> Tensor:
    """A copy of the first states in a cache with one row."""
    return torch.stack([torch.cat([k[..., :num_tokens, :], v[..., :num_tokens, :]]) for k, v, *_ in cache])


def cache_of(rows: Sequence[Tensor], *, device: torch.device, dtype: torch.dtype) -> DynamicCache:
    """A cache with the states of some texts, padded on the right."""
    cache, width = DynamicCache(), max((row.shape[-2] for row in rows), default=0)
    for number, layers in enumerate(zip(*rows, strict=True)):
        padded = [functional.pad(layer, (0, 0, 0, width - layer.shape[-2])) for layer in layers]
        keys, values = torch.stack(padded, dim=1).to(device, dtype)
        cache.update(keys, values, number)
    return cache
