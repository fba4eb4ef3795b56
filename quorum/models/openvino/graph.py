"""SmolLM3, or a Llama with tied embeddings, as a stateful graph that OpenVINO GenAI turns into paged attention.

The verifier's adapter is in the graph. A token's id plus the size of the vocabulary means that token with the adapter
on. So samples and verdicts share one model, one cache and one batch.

Shapes: T tokens, D the model's width, V the vocabulary, R the adapter's rank.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

import numpy as np
import openvino as ov
import openvino.opset13 as op
from numpy.typing import NDArray
from openvino import Node
from scipy.linalg import block_diag

from quorum.models.local.checkpoint import StoredTensor, float_blocks
from quorum.models.openvino.adapter import Adapter
from quorum.models.openvino.layers import embedding, floats, ints, linear, named_input, rms_norm, rotated, usual_inputs

LABEL_LIFT = 100.0  # added to the labels' logits after an adapted token, so that they lead and keep their ratio
EMBEDDINGS = "model.embed_tokens"


def build_graph(
    config: Mapping[str, Any],
    tensors: Mapping[str, StoredTensor],
    adapter: Adapter,
    *,
    labels: Sequence[int],
    for_vnni: bool,
    on_layer: Callable[[], object],
) -> ov.Model:
    """The graph. `labels` are the tokens that a verdict chooses between, and `on_layer` shows progress."""
    graph = _Graph(config, tensors, adapter, for_vnni=for_vnni)
    x_T1D = graph.embedded()
    for layer in range(config["num_hidden_layers"]):
        x_T1D = op.add(x_T1D, graph.attention(x_T1D, layer))
        x_T1D = op.add(x_T1D, graph.feed_forward(x_T1D, layer))
        on_layer()
    logits_T1V = graph.logits(x_T1D, labels)
    logits_T1V.output(0).set_names({"logits"})
    return ov.Model([op.result(logits_T1V)], graph.cache_writes, graph.inputs)


class _Graph:
    """The inputs, and what all layers share."""

    def __init__(
        self, config: Mapping[str, Any], tensors: Mapping[str, StoredTensor], adapter: Adapter, *, for_vnni: bool
    ) -> None:
        self._config, self._tensors, self._adapter, self._for_vnni = config, tensors, adapter, for_vnni
        self._num_heads, self._num_kv_heads = config["num_attention_heads"], config["num_key_value_heads"]
        self._head_size = config["hidden_size"] // self._num_heads
        self.cache_writes: list[Any] = []

        self.inputs = [*usual_inputs(), named_input("sampled_tokens_indices", [-1], np.int64)]
        self._ids, mask, positions, self._beams, self._sampled = self.inputs

        self._vocabulary = op.constant(np.int64(config["vocab_size"]))
        self._is_adapted_T11 = op.unsqueeze(op.convert(op.greater_equal(self._ids, self._vocabulary), "f32"), ints(-1))
        self._bias = op.unsqueeze(op.multiply(op.subtract(op.convert(mask, "f32"), floats(1)), floats(1e9)), ints(1, 2))
        frequencies = config["rope_theta"] ** (-np.arange(0, self._head_size, 2) / self._head_size)
        angles = op.multiply(op.unsqueeze(op.convert(positions, "f32"), ints(-1)), floats([[np.tile(frequencies, 2)]]))
        self._cos, self._sin = op.unsqueeze(op.cos(angles), ints(1)), op.unsqueeze(op.sin(angles), ints(1))

    def embedded(self) -> Node:
        return embedding(op.convert(op.floor_mod(self._ids, self._vocabulary), "i32"), self._rows(EMBEDDINGS))

    def attention(self, x_T1D: Node, layer: int) -> Node:
        prefix = f"model.layers.{layer}"
        normed_T1D = self._norm(x_T1D, f"{prefix}.input_layernorm")
        projected = self._adapted(normed_T1D, [f"{prefix}.self_attn.{name}_proj" for name in "qkv"])
        num_heads = (self._num_heads, self._num_kv_heads, self._num_kv_heads)
        parts = op.variadic_split(projected, ints(-1), ints(*(number * self._head_size for number in num_heads)))
        query, key, value = map(self._in_heads, parts.outputs(), num_heads, strict=True)
        uses_rope = self._config.get("no_rope_layers")  # despite its name
        if uses_rope is None or uses_rope[layer]:
            query, key = self._with_position(query), self._with_position(key)
        query, key = rotated(query, self._head_size), rotated(key, self._head_size)  # keys are cached in 8 bits
        key, value = self._with_past(key, f"{layer}.key"), self._with_past(value, f"{layer}.value")
        attended = op.scaled_dot_product_attention(query, key, value, self._bias, causal=False)  # paging is causal
        joined_T1D = op.reshape(op.transpose(attended, ints(0, 2, 1, 3)), ints(0, 0, self._config["hidden_size"]), True)
        return self._adapted(joined_T1D, [f"{prefix}.self_attn.o_proj"])

    def feed_forward(self, x_T1D: Node, layer: int) -> Node:
        prefix = f"model.layers.{layer}"
        normed_T1D = self._norm(x_T1D, f"{prefix}.post_attention_layernorm")
        both = self._linear(normed_T1D, f"{prefix}.mlp.gate_proj", f"{prefix}.mlp.up_proj")
        gate, up = op.split(both, op.constant(np.int64(-1)), 2).outputs()
        return self._linear(op.multiply(op.swish(gate), up), f"{prefix}.mlp.down_proj")

    def logits(self, x_T1D: Node, labels: Sequence[int]) -> Node:
        """Only for the tokens after which one is sampled, which saves a twelfth of the time to read a prompt."""
        axis = op.constant(np.int64(0))
        normed = self._norm(op.gather(x_T1D, self._sampled, axis), "model.norm")
        lift_11V = np.zeros((1, 1, self._config["vocab_size"]))
        lift_11V[..., labels] = LABEL_LIFT
        lift = op.multiply(op.gather(self._is_adapted_T11, self._sampled, axis), floats(lift_11V))
        # A convolution on every processor: with a matrix product here, a step fails in OpenVINO 2026.4.
        return op.add(linear(normed, self._rows(EMBEDDINGS)), lift)

    def _linear(self, x: Node, *layers: str) -> Node:
        return linear(x, self._rows(*layers), for_vnni=self._for_vnni)

    def _rows(self, *layers: str) -> Iterator[NDArray[np.float32]]:
        """The weights of layers, one below the other."""
        for layer in layers:
            yield from float_blocks(self._tensors[f"{layer}.weight"].bits())

    def _norm(self, x: Node, layer: str) -> Node:
        return rms_norm(x, next(self._rows(layer)), self._config["rms_norm_eps"])

    def _adapted(self, x: Node, layers: Sequence[str]) -> Node:
        """The outputs of layers that read the same input, side by side, with the adapter where it is on."""
        plain = self._linear(x, *layers)
        factors = [self._adapter.factors(layer, self._tensors[f"{layer}.weight"].shape) for layer in layers]
        down = np.concatenate([down for down, _ in factors])
        if not len(down):
            return plain
        low_T1R = op.multiply(op.matmul(x, floats(down), False, True), self._is_adapted_T11)
        return op.add(plain, op.matmul(low_T1R, floats(block_diag(*(up for _, up in factors))), False, True))

    def _in_heads(self, x: Any, num_heads: int) -> Node:
        return op.transpose(op.reshape(x, ints(0, 0, num_heads, self._head_size), True), ints(0, 2, 1, 3))

    def _with_position(self, x: Node) -> Node:
        """Rotary embeddings, in the form that OpenVINO recognizes and fuses."""
        half = self._head_size // 2
        first, second = (op.slice(x, ints(start), ints(start + half), ints(1), ints(3)) for start in (0, half))
        turned = op.concat([op.multiply(second, floats([[[[-1.0]]]])), first], -1)
        return op.add(op.multiply(x, self._cos), op.multiply(turned, self._sin))

    def _with_past(self, x: Node, name: str) -> Node:
        """Append keys or values to their cache, and repeat them for each query head. GenAI replaces all of this."""
        num_kv_heads, size, axis = self._num_kv_heads, self._head_size, op.constant(np.int64(0))
        info = ov.op.util.VariableInfo()
        info.data_shape, info.data_type = ov.PartialShape([-1, num_kv_heads, -1, size]), ov.Type.f32
        info.variable_id = f"past_key_values.{name}present.{name}"
        variable = ov.op.util.Variable(info)
        batch = op.gather(op.shape_of(self._ids), ints(0), axis)
        empty = op.broadcast(floats(0), op.concat([batch, ints(num_kv_heads, 0, size)], 0))
        whole = op.concat([op.gather(op.read_value(empty, variable), self._beams, axis), x], -2)
        self.cache_writes.append(op.assign(whole, variable))
        length = op.gather(op.shape_of(whole), ints(2), axis)
        shape = op.concat([batch, ints(num_kv_heads, self._num_heads // num_kv_heads), length, ints(size)], 0)
        repeated = op.broadcast(op.unsqueeze(whole, ints(2)), shape, broadcast_spec="BIDIRECTIONAL")
        return op.reshape(repeated, ints(0, self._num_heads, -1, size), True)
