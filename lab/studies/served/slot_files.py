"""The file in which llama.cpp saves a slot's cache. The format is internal, so only a known version is read.

Shapes: L layers, T tokens, F keys or values of a layer.

Source: `llama_kv_cache::state_write` in llama.cpp.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import BinaryIO

import numpy as np
from numpy.typing import NDArray

MAGIC, VERSION = 0x67677371, 4
F16 = 1  # in ggml's list of types


@dataclass(frozen=True)
class SlotCache:
    """The cache of a slot's tokens, in the order of the text. The keys are rotated, and in llama.cpp's order."""

    keys_LTF: NDArray[np.float16]
    values_LTF: NDArray[np.float16]


def read_tokens(path: Path) -> tuple[int, ...]:
    """The tokens of a slot's text.

    Raises:
        ValueError: the file has another version.
    """
    with path.open("rb") as file:
        return _tokens(file)


def read_cache(path: Path) -> SlotCache:
    """The keys and values of a slot's tokens.

    Raises:
        ValueError: the file has another version or layout.
    """
    with path.open("rb") as file:
        _tokens(file)
        num_streams, num_tokens = _integers(file, 2)
        positions_T = _integers(file, 3 * num_tokens)[::3]  # each is followed by a count of sequences, and its sequence
        is_transposed, num_layers, *rotations = _integers(file, 4)  # only a quantized cache is rotated
        if num_streams != 1 or is_transposed or any(rotations) or sorted(positions_T) != list(range(num_tokens)):
            raise ValueError(f"{path} has an unknown layout. Use a unified cache in fp16, and flash attention.")

        layers = []
        for _ in range(2 * num_layers):  # the keys of all layers, and then their values
            kind, row_bytes, _high_bits = _integers(file, 3)
            if kind != F16:
                raise ValueError(f"{path} holds a quantized cache. Save it in fp16.")
            layers.append(np.fromfile(file, "<f2", num_tokens * row_bytes // 2).reshape(num_tokens, -1))
    in_order = np.stack(layers)[:, np.argsort(positions_T)]
    return SlotCache(in_order[:num_layers], in_order[num_layers:])


def write_cache(path: Path, tokens: Sequence[int], cache: SlotCache) -> None:
    """Write a file that llama.cpp can restore into any slot."""
    num_layers, num_tokens, width = cache.keys_LTF.shape
    prompt = [-1, 1, num_tokens, *tokens, 0]  # a marker and its version; no images follow the tokens
    cells = [number for position in range(num_tokens) for number in (position, 1, 0)]
    with path.open("wb") as file:
        header = [MAGIC, VERSION, len(prompt), *prompt, 1, num_tokens, *cells, 0, num_layers, 0, 0]
        np.array(header, "<i4").tofile(file)
        for layer_TF in (*cache.keys_LTF, *cache.values_LTF):
            np.array([F16, 2 * width, 0], "<i4").tofile(file)
            layer_TF.astype("<f2").tofile(file)


def _tokens(file: BinaryIO) -> tuple[int, ...]:
    magic, version, prompt_size = _integers(file, 3)
    if (magic, version) != (MAGIC, VERSION):
        raise ValueError(f"{file.name} is no slot file of version {VERSION}. Use the llama.cpp of constraints.txt.")
    _marker, _version, num_tokens, *rest = _integers(file, prompt_size)
    return tuple(rest[:num_tokens])


def _integers(file: BinaryIO, count: int) -> list[int]:
    return [int(number) for number in np.fromfile(file, "<i4", count)]
