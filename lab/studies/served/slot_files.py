"""Read the file in which llama.cpp saves a slot's cache. The format is internal, so only a known version is read.

Shapes: L layers, T tokens, F values of a layer.

Source: `llama_kv_cache::state_write` in llama.cpp.
"""

from pathlib import Path

import numpy as np
from numpy.typing import NDArray

MAGIC, VERSION = 0x67677371, 4
F16 = 1  # in ggml's list of types


def read_values(path: Path) -> NDArray[np.float16]:
    """The cached values of a slot's tokens, in the order of the text, [L, T, F].

    Raises:
        ValueError: the file has another version or layout.
    """
    with path.open("rb") as file:

        def integers(count: int) -> list[int]:
            return [int(number) for number in np.fromfile(file, "<i4", count)]

        magic, version, prompt_size = integers(3)
        if (magic, version) != (MAGIC, VERSION):
            raise ValueError(f"{path} is no slot file of version {VERSION}. Use the llama.cpp of constraints.txt.")
        integers(prompt_size)
        num_streams, num_tokens = integers(2)
        positions_T = integers(3 * num_tokens)[::3]  # each is followed by a count of sequences, and the one sequence
        is_transposed, num_layers, *rotations = integers(4)  # only a quantized cache is rotated
        if num_streams != 1 or is_transposed or any(rotations) or sorted(positions_T) != list(range(num_tokens)):
            raise ValueError(f"{path} has an unknown layout. Use a unified cache in fp16, and flash attention.")

        layers = []
        for _ in range(2 * num_layers):  # the keys of all layers, and then their values
            kind, row_bytes, _high_bits = integers(3)
            if kind != F16:
                raise ValueError(f"{path} holds a quantized cache. Save it in fp16.")
            layers.append(np.fromfile(file, "<f2", num_tokens * row_bytes // 2).reshape(num_tokens, -1))
    return np.stack(layers[num_layers:])[:, np.argsort(positions_T)]
