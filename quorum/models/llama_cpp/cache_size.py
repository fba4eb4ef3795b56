"""The memory that llama.cpp takes for a model's cache.

Sources: `src/llama-hparams.cpp`, `src/llama-kv-cache-iswa.cpp` and `src/models/` of ggml-org/llama.cpp.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

NUM_SLOTS = 8  # samples at a time
NUM_CHECKPOINTS = 2  # of a slot, from which it can go back to a shared prompt; llama.cpp would keep 32
BATCH_TOKENS = 512  # that llama.cpp reads at a time, and keeps beside the windows
CACHE_BYTES, STATE_BYTES = 2, 4  # of a key or a value, and of a number in a recurrent state
# Of so many layers, all but one have a sliding window. The files of these architectures do not say so.
WINDOW_PERIODS = {"gemma2": 2, "gemma3": 6, "gemma3n": 5, "gpt-oss": 2, "cohere2": 4, "exaone4": 4, "olmo2": 4}


@dataclass(frozen=True, slots=True)
class CacheSize:
    """The bytes of a model's three kinds of layers.

    Attributes:
        per_token: of the layers that see the whole text.
        per_window_token: of those that see only the last `window` tokens.
        per_slot: of the recurrent ones, whatever the length of the text.
    """

    per_token: int = 0
    per_window_token: int = 0
    window: int = 0
    per_slot: int = 0

    def num_bytes(self, context: int) -> int:
        """On the model's device, for so many tokens of all slots together."""
        in_windows = min(context, NUM_SLOTS * self.window + BATCH_TOKENS)
        return context * self.per_token + in_windows * self.per_window_token + NUM_SLOTS * self.per_slot

    @property
    def checkpoint_bytes(self) -> int:
        """In the system's memory, at most. Only the layers that forget tokens need checkpoints."""
        return NUM_SLOTS * NUM_CHECKPOINTS * (self.window * self.per_window_token + self.per_slot)


def cache_size(architecture: str, sizes: Mapping[str, Any]) -> CacheSize:
    """From the keys of a GGUF file that start with its architecture, without that start."""
    window = sizes.get("attention.sliding_window", 0)
    pattern = sizes.get("attention.sliding_window_pattern", WINDOW_PERIODS.get(architecture, 1))
    interval = sizes.get("full_attention_interval") or 1
    per_token = per_window_token = per_slot = 0
    for layer in range(sizes["block_count"]):
        has_window = pattern[layer % len(pattern)] if isinstance(pattern, tuple) else (layer + 1) % (pattern or 1)
        num_values = _values_per_token(sizes, layer, has_window=bool(has_window))
        if not num_values or (layer + 1) % interval:
            per_slot += _state_values(sizes) * STATE_BYTES
        elif has_window and window:
            per_window_token += num_values * CACHE_BYTES
        else:
            per_token += num_values * CACHE_BYTES
    return CacheSize(per_token, per_window_token, window, per_slot)


def _values_per_token(sizes: Mapping[str, Any], layer: int, *, has_window: bool) -> int:
    """Some models give their heads layer by layer. Recurrent layers have none."""

    def of_layer(key: str, default: int = 0) -> int:
        value = sizes.get(f"attention.{key}", default)
        return int(value[layer % len(value)] if isinstance(value, tuple) else value)

    num_heads, length = of_layer("head_count"), 0
    for part in ("key_length", "value_length"):
        usual = of_layer(part, sizes.get("embedding_length", 0) // max(num_heads, 1))
        length += of_layer(f"{part}_swa", usual) if has_window else usual
    return of_layer("head_count_kv", num_heads) * length


def _state_values(sizes: Mapping[str, Any]) -> int:
    """Of one layer of Mamba, a gated delta net or RWKV: its state, and the last inputs of its convolution."""
    inner, state = sizes.get("ssm.inner_size", 0), sizes.get("ssm.state_size", 0)
    inputs = max(sizes.get("ssm.conv_kernel", 0) - 1, 0) * (inner + 2 * sizes.get("ssm.group_count", 0) * state)
    return int(inner * state + inputs + sizes.get("wkv.head_size", 0) * sizes.get("embedding_length", 0))
