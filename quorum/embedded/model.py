"""A small Llama in NumPy, with its tokenizer: byte-level BPE in which every digit is a token.

The embedded models do not need PyTorch, and answer in less time than it takes to import it.

Shapes: R rows, T new tokens of each, N = R * T, C tokens in the cache, H heads, D width of a head, E width of the
model, V vocabulary.
"""

import json
import math
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from itertools import pairwise
from pathlib import Path
from typing import Self

import numpy as np
from numpy.typing import NDArray

END = 1  # the token that ends a text

# The pieces of quorum.training.models: a digit, a word, other signs or a space.
_PIECES = re.compile(r" ?\d| ?[^\W\d_]+| ?(?:[^\w\s]|_)+|\s")
_PRINTABLE = [*range(33, 127), *range(161, 173), *range(174, 256)]
_OTHERS = [byte for byte in range(256) if byte not in _PRINTABLE]
# GPT-2's characters for the 256 bytes: printable ones stand for themselves, the others start at U+0100
_NAMES = {byte: chr(byte) for byte in _PRINTABLE} | {byte: chr(256 + i) for i, byte in enumerate(_OTHERS)}
_BYTES = {name: byte for byte, name in _NAMES.items()}


class Tokenizer:
    """Turns texts into tokens and back.

    Args:
        vocabulary: maps tokens to their ids.
        merges: pairs of tokens to merge, in order of priority.
    """

    def __init__(self, vocabulary: dict[str, int], merges: list[tuple[str, str]]) -> None:
        self._vocabulary = vocabulary
        self._texts = {number: text for text, number in vocabulary.items()}
        self._ranks = {pair: rank for rank, pair in enumerate(merges)}
        self._piece = lru_cache(maxsize=10_000)(self._merged)

    @classmethod
    def load(cls, folder: Path) -> "Tokenizer":
        """Read the tokenizer.json of a model folder."""
        model = json.loads((folder / "tokenizer.json").read_text(encoding="utf-8"))["model"]
        return cls(model["vocab"], [(first, second) for first, second in model["merges"]])

    def encode(self, text: str) -> list[int]:
        return [token for piece in _PIECES.findall(text) for token in self._piece(piece)]

    def decode(self, tokens: list[int]) -> str:
        names = "".join(self._texts[token] for token in tokens)
        return bytes(_BYTES[name] for name in names).decode("utf-8", "replace")

    def _merged(self, piece: str) -> list[int]:
        parts = [_NAMES[byte] for byte in piece.encode("utf-8", "replace")]
        while True:
            pairs = [pair for pair in pairwise(parts) if pair in self._ranks]
            if not pairs:
                return [self._vocabulary[part] for part in parts]
            place = list(pairwise(parts)).index(min(pairs, key=self._ranks.__getitem__))
            parts[place : place + 2] = [parts[place] + parts[place + 1]]


Floats = NDArray[np.float32]
Ints = NDArray[np.int64]


@dataclass(frozen=True)
class Layer:
    """The weights of one layer; queries, keys and values share a matrix, and so do the MLP's gate and input."""

    attention_norm_E: Floats
    query_key_value: Floats
    query_key_value_bias: Floats
    attention_output: Floats
    attention_bias_E: Floats
    mlp_norm_E: Floats
    gate_and_input: Floats
    mlp_output: Floats


@dataclass(frozen=True)
class Llama:
    """A Llama without grouped queries, whose output layer is its token embedding."""

    layers: list[Layer]
    embedding_VE: Floats
    norm_E: Floats
    num_heads: int
    max_tokens: int
    epsilon: float
    rope_CD: Floats  # cosines and sines by position, [2, C, D / 2]
    _hooks: list[Callable[..., None]] = field(default_factory=list)

    @classmethod
    def load(cls, folder: Path) -> Self:
        """Read a model folder."""
        config = json.loads((folder / "config.json").read_text())
        weights = read_weights(folder / "model.safetensors")

        def joined(number: int, *names: str) -> Floats:
            return np.concatenate([weights[f"model.layers.{number}.{name}.weight"] for name in names])

        def biases(number: int, *names: str) -> Floats:
            zeros = np.zeros(config["hidden_size"], dtype=np.float32)
            return np.concatenate([weights.get(f"model.layers.{number}.self_attn.{n}.bias", zeros) for n in names])

        half = config["head_dim"] // 2
        frequencies = config["rope_parameters"]["rope_theta"] ** (-np.arange(half) / half)
        angles = np.outer(np.arange(config["max_position_embeddings"]), frequencies)
        return cls(
            layers=[
                Layer(
                    attention_norm_E=joined(i, "input_layernorm"),
                    query_key_value=joined(i, "self_attn.q_proj", "self_attn.k_proj", "self_attn.v_proj"),
                    query_key_value_bias=biases(i, "q_proj", "k_proj", "v_proj"),
                    attention_output=joined(i, "self_attn.o_proj"),
                    attention_bias_E=biases(i, "o_proj"),
                    mlp_norm_E=joined(i, "post_attention_layernorm"),
                    gate_and_input=joined(i, "mlp.gate_proj", "mlp.up_proj"),
                    mlp_output=joined(i, "mlp.down_proj"),
                )
                for i in range(config["num_hidden_layers"])
            ],
            embedding_VE=weights["model.embed_tokens.weight"],
            norm_E=weights["model.norm.weight"],
            num_heads=config["num_attention_heads"],
            max_tokens=config["max_position_embeddings"],
            epsilon=config["rms_norm_eps"],
            rope_CD=np.stack([np.cos(angles), np.sin(angles)]).astype(np.float32),
        )

    def register_forward_pre_hook(self, hook: Callable[..., None]) -> None:
        """Call a function before each forward pass, as in PyTorch; an exception ends the pass."""
        self._hooks.append(hook)

    def new_cache(self, num_rows: int, num_tokens: int) -> Floats:
        """Room for the keys and values of each layer: [layers, 2, R, H, C, D]."""
        width = self.embedding_VE.shape[1] // self.num_heads
        return np.zeros((len(self.layers), 2, num_rows, self.num_heads, num_tokens, width), dtype=np.float32)

    def read(self, tokens: Sequence[int], cache: Floats, *, start: int = 0, last: int = 1) -> Floats:
        """Logits after the last tokens of one text, [1, last, V]; its first `start` are in the cache's first row."""
        return self.logits(np.array([tokens]), cache, np.array([start]), last=last)

    def logits(self, tokens_RT: Ints, cache: Floats, lengths_R: Ints, *, last: int = 1) -> Floats:
        """Logits after the last new tokens, [R, last, V].

        Args:
            tokens_RT: the new tokens of each row.
            cache: keys and values of the tokens before; those of the new tokens are added.
            lengths_R: tokens of each row before the new ones.
        """
        for hook in self._hooks:
            hook()
        positions_RT = lengths_R[:, None] + np.arange(tokens_RT.shape[1])
        is_later_RTC = np.arange(positions_RT.max() + 1) > positions_RT[:, :, None]
        mask_RHTC = np.where(is_later_RTC, np.float32(-np.inf), np.float32(0))[:, None]
        rope = self.rope_CD[:, positions_RT][:, :, :, None]
        hidden_NE = self.embedding_VE[tokens_RT.reshape(-1)]
        for layer, layer_cache in zip(self.layers, cache, strict=True):
            projected = self._normed(hidden_NE, layer.attention_norm_E) @ layer.query_key_value.T
            projected += layer.query_key_value_bias
            projected = projected.reshape(*tokens_RT.shape, 3, self.num_heads, -1).transpose(2, 0, 1, 3, 4)
            mixed = attention(projected, layer_cache, positions_RT, rope, mask_RHTC)
            hidden_NE = hidden_NE + mixed.reshape(hidden_NE.shape) @ layer.attention_output.T + layer.attention_bias_E
            gate_and_input = self._normed(hidden_NE, layer.mlp_norm_E) @ layer.gate_and_input.T
            gate, value = halves(gate_and_input)
            # the SiLU's sigmoid, written with tanh to avoid overflow
            hidden_NE = hidden_NE + (gate * 0.5 * (1 + np.tanh(gate * 0.5)) * value) @ layer.mlp_output.T
        last_NE = hidden_NE.reshape(*tokens_RT.shape, -1)[:, -last:].reshape(-1, hidden_NE.shape[-1])
        return (self._normed(last_NE, self.norm_E) @ self.embedding_VE.T).reshape(len(tokens_RT), last, -1)

    def _normed(self, hidden_NE: Floats, weight_E: Floats) -> Floats:
        squares = np.square(hidden_NE).sum(axis=-1, keepdims=True) / hidden_NE.shape[-1]
        normed_NE: Floats = hidden_NE / np.sqrt(squares + self.epsilon) * weight_E
        return normed_NE


def attention(projected: Floats, cache: Floats, positions_RT: Ints, rope: Floats, mask_RHTC: Floats) -> Floats:
    """The attention output of the new tokens, [R, T, H, D]. Adds their keys and values to the cache.

    Args:
        projected: queries, keys and values, [3, R, T, H, D].
        cache: the cache of one layer.
        positions_RT: positions of the new tokens.
        rope: cosines and sines at these positions.
        mask_RHTC: added to the attention scores before the softmax.
    """
    first, second = halves(projected[:2])
    cosines, sines = rope
    queries, keys = np.concatenate([first * cosines - second * sines, second * cosines + first * sines], axis=-1)
    rows_R1 = np.arange(len(positions_RT))[:, None]
    cache[0, rows_R1, :, positions_RT], cache[1, rows_R1, :, positions_RT] = keys, projected[2]
    keys, values = cache[:, : len(positions_RT), :, : mask_RHTC.shape[-1]]
    weights_RHTC = queries.transpose(0, 2, 1, 3) @ keys.swapaxes(-1, -2) / math.sqrt(keys.shape[-1]) + mask_RHTC
    weights_RHTC = np.exp(weights_RHTC - weights_RHTC.max(axis=-1, keepdims=True))
    weights_RHTC /= weights_RHTC.sum(axis=-1, keepdims=True)
    mixed: Floats = (weights_RHTC @ values).transpose(0, 2, 1, 3)
    return mixed


def halves(values: Floats) -> tuple[Floats, Floats]:
    """The first and the second half of the last axis."""
    middle = values.shape[-1] // 2
    return values[..., :middle], values[..., middle:]


def read_weights(path: Path) -> dict[str, Floats]:
    """The tensors of a safetensors file in bfloat16, which NumPy lacks, as float32."""
    content = path.read_bytes()
    start = 8 + int.from_bytes(content[:8], "little")
    header = json.loads(content[8:start])
    halves = np.frombuffer(content, dtype="<u2", offset=start)
    floats = (halves.astype(np.uint32) << 16).view(np.float32)
    return {
        name: floats[entry["data_offsets"][0] // 2 : entry["data_offsets"][1] // 2].reshape(entry["shape"])
        for name, entry in header.items()
        if name != "__metadata__"
    }
