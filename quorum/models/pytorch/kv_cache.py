"""Run a causal language model on rows that join, branch and leave, with a key-value cache written in place.

transformers' DynamicCache copies the whole cache for each token. Here, a token costs only its own bytes, and a row is
copied only when it branches or fills a gap. Rows are right-aligned, so the last token of every row is in the last
column. Sliding-window attention, which counts columns, is therefore correct for every row.

Shapes: R rows, C columns, T new positions, W positions attended to, K positions with logits, V vocabulary. A layer's
buffers are [rows, heads, columns, width of a head].
"""

import contextlib
import inspect
import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any

import numpy as np
import torch
from torch import Tensor
from torch.nn import functional
from transformers import cache_utils
from transformers.cache_utils import Cache, CacheLayerMixin, DynamicCache, DynamicLayer, DynamicSlidingWindowLayer

_COPIED_ROWS = 16  # rows per copy, so that the temporary memory is reused
_SHARED_LAYER = getattr(cache_utils, "DummyLayer", None)  # reads the keys and values of an earlier layer, as in Gemma 4
_SUPPORTED_LAYERS = (DynamicLayer, DynamicSlidingWindowLayer, _SHARED_LAYER)


@dataclass(slots=True)
class Window:
    """The size of the buffers, and the part that a forward pass uses: `num_rows` rows, columns `start` to `end`."""

    max_rows: int = 0
    max_columns: int = 0
    first_row: int = 0
    num_rows: int = 0
    start: int = 0
    end: int = 0

    @property
    def width(self) -> int:
        return self.end - self.start


class RowLayer(CacheLayerMixin):
    """The keys and values of one layer."""

    is_sliding = False  # sliding-window layers keep all columns too; the attention mask hides the old ones

    def __init__(self, window: Window) -> None:
        super().__init__()  # type: ignore[no-untyped-call]
        self._window = window
        self.buffers: list[Tensor] = []  # keys and values, once there are any

    def lazy_initialization(self, key_states: Tensor, value_states: Tensor) -> None:
        size = self._window.max_rows, self._window.max_columns
        self.buffers = [_zeros(states, *size) for states in (key_states, value_states)]
        self.is_initialized = True

    def update(self, key_states: Tensor, value_states: Tensor, *args: Any, **kwargs: Any) -> tuple[Tensor, Tensor]:
        """Write new columns after the window. `RowCache.advance` moves the window once all layers are written."""
        if not self.is_initialized:
            self.lazy_initialization(key_states, value_states)
        window = self._window
        rows = slice(window.first_row, window.first_row + window.num_rows)
        keys, values = (buffer[rows, :, window.start : window.end + key_states.shape[2]] for buffer in self.buffers)
        keys[:, :, window.width :] = key_states
        values[:, :, window.width :] = value_states
        return keys, values

    def get_mask_sizes(self, query_length: int) -> tuple[int, int]:
        return self._window.width + query_length, 0

    def get_seq_length(self) -> int:
        return self._window.width

    def get_max_length(self) -> int:
        return -1


class RowCache(Cache):
    """The cache for a batch of rows.

    Args:
        num_layers: number of layers in the model.
        capacity: the buffers have at most this many tokens, rows times columns, unless `reserve` is asked for more.
    """

    def __init__(self, num_layers: int, *, capacity: int) -> None:
        self.window = Window()
        self._capacity = capacity
        self._layers = [RowLayer(self.window) for _ in range(num_layers)]
        super().__init__(layers=list(self._layers))

    @property
    def _filled(self) -> list[RowLayer]:
        """The layers with keys and values of their own."""
        return [layer for layer in self._layers if layer.is_initialized]

    def advance(self, num_columns: int) -> None:
        """Add the columns that a forward pass has written to the window."""
        self.window.end += num_columns

    def reserve(self, num_rows: int, width: int) -> None:
        """Make room for so many rows with `width` columns and one more. New buffers replace the old ones one by one."""
        window = self.window
        if num_rows <= window.max_rows and width <= window.end < window.max_columns:
            return
        num_columns = max(width + 1, min(2 * width, self._capacity // num_rows))
        kept, start = (window.num_rows, width - window.width) if window.num_rows else (0, width)
        for layer in self._filled:
            for number, buffer in enumerate(layer.buffers):
                layer.buffers[number] = _zeros(buffer, num_rows, num_columns)
                if kept:
                    layer.buffers[number][:kept, :, start:width] = buffer[:kept, :, window.start : window.end]
        window.max_rows, window.max_columns, window.start, window.end = num_rows, num_columns, start, width

    @contextlib.contextmanager
    def adding(self, num_rows: int, width: int) -> Iterator[None]:
        """Let the forward pass in this block write new rows, which end in the same column as the others."""
        window, before = self.window, replace(self.window)
        window.first_row, window.num_rows = before.num_rows, num_rows
        window.start = window.end = before.end - width
        yield
        window.first_row, window.num_rows = 0, before.num_rows + num_rows
        window.start = min(before.start, window.start) if before.num_rows else window.start

    def start_with(self, prefix: "RowCache", lengths: Sequence[int]) -> None:
        """Copy the first `lengths[i]` tokens of a cached prefix into new row i."""
        window, width = self.window, max(lengths)
        for layer, other in zip(self._layers, prefix._layers, strict=True):
            if other.is_initialized and not layer.is_initialized:
                layer.lazy_initialization(*other.buffers)
            for buffer, known in zip(layer.buffers, other.buffers, strict=True):
                for row, length in enumerate(lengths, window.first_row):
                    buffer[row, :, window.end + width - length : window.end + width] = known[0, :, :length]
        self.advance(width)

    def last_values(self, row: int, num_columns: int) -> list[Tensor]:
        """The values of a row in its last columns, [heads, columns, width of a head] for each layer."""
        last = slice(self.window.end - num_columns, self.window.end)
        return [layer.buffers[1][row, :, last] for layer in self._filled]

    def last_states(self, row: int, num_columns: int) -> Tensor:
        """A copy of a row's last keys and values, [layers, 2, heads, columns, width of a head]."""
        last = slice(self.window.end - num_columns, self.window.end)
        return torch.stack([torch.stack([buffer[row, :, last] for buffer in layer.buffers]) for layer in self._filled])

    def move(self, sources: list[int], targets: list[int], *, num_rows: int) -> None:
        """Copy rows over other rows, none of which is a source, and set the number of rows in use."""
        self.window.num_rows = num_rows
        if not sources:
            return
        device = self._filled[0].buffers[0].device
        parts = [slice(first, first + _COPIED_ROWS) for first in range(0, len(sources), _COPIED_ROWS)]
        copies = [(torch.tensor(targets[p], device=device), torch.tensor(sources[p], device=device)) for p in parts]
        for layer in self._filled:
            for buffer in layer.buffers:
                used = buffer[:, :, self.window.start : self.window.end]
                for target, source in copies:
                    used.index_copy_(0, target, used.index_select(0, source))

    def narrow(self, width: int) -> None:
        """Keep only the last `width` columns."""
        self.window.start = self.window.end - width


def mean_values(values: Sequence[Tensor]) -> Tensor:
    """Summarize the cached values of a text: the mean over its tokens, and over the last quarter of them, [2, L, F].

    Args:
        values: the values of the text's tokens in each of L layers, [heads, tokens, width]. F is heads times width in
            the widest layer; narrower ones end with zeros.
    """
    num_last = max(1, values[0].shape[1] // 4)
    widest = max(layer.shape[0] * layer.shape[2] for layer in values)
    parts = [
        [layer.float().mean(dim=1).flatten() for layer in part] for part in (values, [v[:, -num_last:] for v in values])
    ]
    padded = [torch.stack([functional.pad(mean, (0, widest - len(mean))) for mean in means]) for means in parts]
    return torch.stack(padded).half().cpu()


def num_cached_layers(model: Any) -> int | None:
    """The number of layers in a model's cache; None if some cache more than keys and values, such as a state."""
    if getattr(model, "_is_stateful", False):
        return None
    layers = DynamicCache(config=model.config).layers
    return len(layers) if all(type(layer) in _SUPPORTED_LAYERS for layer in layers) else None


def layer_configs(config: Any) -> list[Any]:
    """The configurations of a language model's layers; a single one if all layers are alike."""
    text = config.get_text_config()
    return list(text.per_layer_config) if getattr(text, "is_heterogeneous", False) else [text]


def values_per_token(config: Any, num_layers: int) -> int:
    """The number of values in a token's keys and values."""
    layers = layer_configs(config)
    sizes = [
        (getattr(layer, "num_key_value_heads", None) or layer.num_attention_heads)
        * (getattr(layer, "head_dim", None) or layer.hidden_size // layer.num_attention_heads)
        for layer in layers
    ]
    return 2 * int(sum(sizes) if len(layers) > 1 else num_layers * sizes[0])


def _zeros(like: Tensor, num_rows: int, num_columns: int) -> Tensor:
    """A buffer of zeros; even masked values must be finite. On the CPU, memory is allocated on first use."""
    shape = (num_rows, like.shape[1], num_columns, like.shape[3])
    if like.device.type != "cpu" or 0 in shape:
        return like.new_zeros(shape)
    pages = np.zeros(math.prod(shape) * like.element_size(), dtype=np.uint8)
    return torch.from_numpy(pages).view(like.dtype).view(shape)


def cache_argument(model: Any) -> str:
    """The name of the argument that takes the key-value cache. transformers 5.27 renamed it."""
    return "cache" if "cache" in inspect.signature(model.forward).parameters else "past_key_values"


class ForwardPass:
    """Calls a model from transformers with the arguments that its architecture accepts."""

    def __init__(self, model: Any) -> None:
        self._model = model
        parameters = inspect.signature(model.forward).parameters
        self._takes_positions = "position_ids" in parameters
        self._takes_keep = "logits_to_keep" in parameters
        self._cache_argument = cache_argument(model)

    def __call__(
        self, input_ids_RT: Tensor, lengths_R: Tensor, cache: RowCache | None = None, *, keep: int = 1
    ) -> Tensor:
        """Logits of the last `keep` positions, [R, K, V].

        Args:
            input_ids_RT: the new tokens, padded on the left.
            lengths_R: tokens per row, cached and new ones.
            cache: keys and values of the earlier tokens. Those of the new tokens are added.
        """
        num_new = input_ids_RT.shape[1]
        width = num_new + (0 if cache is None else cache.window.width)
        columns_W = torch.arange(width, device=input_ids_RT.device)
        positions_RW = columns_W - (width - lengths_R)[:, None]
        options: dict[str, Any] = {self._cache_argument: cache} if cache is not None else {}
        if self._takes_positions:
            options["position_ids"] = positions_RW[:, -num_new:].clamp(min=0)
        if self._takes_keep:
            options["logits_to_keep"] = keep
        output = self._model(
            input_ids=input_ids_RT,
            attention_mask=(positions_RW >= 0).long(),
            use_cache=cache is not None,
            return_dict=True,
            **options,
        )
        if cache is not None:
            cache.advance(num_new)
        logits_RKV: Tensor = output.logits[:, -keep:]
        return logits_RKV


def right_aligned(rows: Sequence[Sequence[int]], device: torch.device) -> tuple[Tensor, Tensor]:
    """Rows of tokens, padded on the left, and their lengths."""
    width = max(map(len, rows))
    input_ids_RT = torch.tensor([[0] * (width - len(row)) + list(row) for row in rows], device=device)
    return input_ids_RT, torch.tensor([len(row) for row in rows], device=device)
