"""Layers with integer weights, in OpenVINO's operations.

Shapes: T tokens, I inputs, O outputs. Between layers, values have the shape (T, 1, width).
"""

import math
from collections.abc import Iterable
from functools import cache
from typing import Any

import numpy as np
import openvino.opset13 as op
from numpy.typing import ArrayLike, NDArray
from openvino import Node

MAX_ROTATED = 128  # values that one rotation mixes
MAX_WEIGHT = 63  # AVX2 adds two products in 16 bits, which larger weights could overflow
ZERO = 128  # an input of 0, as an unsigned byte


def floats(values: ArrayLike) -> Node:
    return op.constant(np.asarray(values, np.float32))


def ints(*values: int) -> Node:
    return op.constant(np.array(values, np.int64))


def named_input(name: str, shape: list[int], kind: type) -> Any:
    node = op.parameter(shape, kind, name=name)
    node.output(0).set_names({name})
    return node


def usual_inputs() -> list[Any]:
    """Those that GenAI expects of every language model, and finds by their names."""
    by_token = [named_input(name, [-1, -1], np.int64) for name in ("input_ids", "attention_mask", "position_ids")]
    return [*by_token, named_input("beam_idx", [-1], np.int32)]


def embedding(ids: Node, blocks: Iterable[NDArray[np.float32]]) -> Node:
    """Look tokens up in a table with 8 bits a value and one scale a row."""
    rows, scales = [], []
    for block in blocks:
        scales.append(_scale(block, 127))
        rows.append(np.round(block / scales[-1]).astype(np.int8))
    axis = op.constant(np.int32(0))
    found = op.convert(op.gather(_large(np.concatenate(rows)), ids, axis), "f32")
    return op.multiply(found, op.gather(floats(np.concatenate(scales)), ids, axis))


def rms_norm(x: Node, weight_I: NDArray[np.float32], epsilon: float) -> Node:
    """In the form that OpenVINO recognizes and fuses."""
    mean = op.reduce_mean(op.power(x, floats([[[2.0]]])), ints(-1), True)
    inverse = op.divide(floats([[[1.0]]]), op.sqrt(op.add(mean, floats([[[epsilon]]]))))
    return op.multiply(floats(weight_I[None, None]), op.multiply(x, inverse))


def linear(x: Node, blocks: Iterable[NDArray[np.float32]], *, for_vnni: bool = False) -> Node:
    """Multiply in integers, by a matrix that comes a few rows at a time.

    Inputs and weights are both rotated, which keeps the product and spreads the outliers that would set their scales.

    Source of the rotation: QuaRot, arXiv:2404.00456.
    """
    rows, scales = [], []
    for block in blocks:
        rotation = _rotation(block.shape[1])
        turned = (block.reshape(-1, len(rotation)) @ rotation).reshape(block.shape)
        scales.append(_scale(turned, MAX_WEIGHT))
        rows.append(np.round(turned / scales[-1]).astype(np.int8))
    weight_OI, scale_O = np.concatenate(rows), np.concatenate(scales)[:, 0]
    rotated_x = rotated(op.reshape(x, ints(-1, len(rotation)), False), len(rotation))
    return (_matrix_product if for_vnni else _convolution)(rotated_x, weight_OI, scale_O)


def _matrix_product(x: Node, weight_OI: NDArray[np.int8], scale_O: NDArray[np.float32]) -> Node:
    """With VNNI, OpenVINO turns the inputs into bytes itself. Without it, this would run in floats."""
    x_T1I = op.reshape(x, ints(-1, 1, weight_OI.shape[1]), False)
    return op.matmul(x_T1I, op.multiply(op.convert(_large(weight_OI), "f32"), floats(scale_O[:, None])), False, True)


def _convolution(x: Node, weight_OI: NDArray[np.int8], scale_O: NDArray[np.float32]) -> Node:
    """The same product as a 1x1 convolution. Only that has an integer kernel with prepacked weights on plain AVX2."""
    num_outputs, num_inputs = weight_OI.shape
    bytes_1I1T, scale_T11 = _as_bytes(x, num_inputs)
    kernel = op.multiply(op.convert(_large(weight_OI[:, :, None, None]), "f32"), floats(scale_O[:, None, None, None]))
    product_1O1T = op.convolution(bytes_1I1T, kernel, [1, 1], [0, 0], [0, 0], [1, 1])
    offset_O = -ZERO * weight_OI.sum(axis=1) * scale_O
    product_1O1T = op.add(product_1O1T, floats(offset_O[None, :, None, None]))
    product_T1O = op.reshape(op.transpose(product_1O1T, ints(0, 2, 3, 1)), ints(-1, 1, num_outputs), False)
    return op.multiply(product_T1O, scale_T11)


def rotated(x: Node, width: int) -> Node:
    """Rotate the last axis, of at most `MAX_ROTATED` values. Products of two such vectors stay the same."""
    return op.matmul(x, floats(_rotation(width)), False, True)


def _as_bytes(x: Node, width: int) -> tuple[Node, Node]:
    """The values as unsigned bytes, and each token's scale. Tokens of a batch do not share a scale."""
    x_11TI = op.reshape(x, ints(1, 1, -1, width), False)
    largest_11T1 = op.reduce_max(op.absolute(x_11TI), ints(-1), True)
    scale_11T1 = op.add(op.multiply(largest_11T1, floats(1 / (ZERO - 1))), floats(1e-12))
    shifted_1I1T = op.transpose(op.add(op.divide(x_11TI, scale_11T1), floats(ZERO)), ints(0, 3, 1, 2))
    bytes_1I1T = op.fake_quantize(shifted_1I1T, floats(0), floats(255), floats(0), floats(255), 256)
    return bytes_1I1T, op.reshape(scale_11T1, ints(-1, 1, 1), False)


@cache
def _rotation(width: int) -> NDArray[np.float32]:
    """The largest Hadamard matrix whose size divides the width. It is orthogonal and symmetric."""
    from scipy.linalg import hadamard

    size = math.gcd(width, MAX_ROTATED)
    return np.asarray(hadamard(size) / math.sqrt(size), np.float32)


def _scale(block: NDArray[np.float32], largest: int) -> NDArray[np.float32]:
    return np.asarray(np.abs(block).max(axis=1, keepdims=True).clip(min=1e-12) / largest, np.float32)


def _large(values: NDArray[Any]) -> Node:
    """A constant that is not copied."""
    return op.constant(values, shared_memory=True)
