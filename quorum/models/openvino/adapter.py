"""Read the verifier's adapter, which ships in llama.cpp's format."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

import gguf
import numpy as np
from numpy.typing import NDArray

from quorum.models.llama_cpp.convert import tensor_names, with_paired_rows


class Adapter:
    """Activated LoRA on the layers of attention.

    Attributes:
        num_tokens: it acts on so many tokens at the end of a verdict's prompt.
    """

    def __init__(self, path: Path, config: Mapping[str, Any]) -> None:
        reader = gguf.GGUFReader(path)
        self._config, self._names = config, tensor_names(config)
        self._tensors = {tensor.name: np.array(tensor.data, np.float32) for tensor in reader.tensors}
        self._alpha = reader.fields[gguf.Keys.Adapter.LORA_ALPHA].contents()
        # llama.cpp turns an adapter on one token before those that the file lists.
        self.num_tokens = len(reader.fields[gguf.Keys.Adapter.ALORA_INVOCATION_TOKENS].contents()) + 1

    def factors(self, layer: str, shape: tuple[int, ...]) -> tuple[NDArray[np.float32], NDArray[np.float32]]:
        """`down` and `up`, whose product is the change of a layer's weights. Without a change, their rank is 0."""
        name, (num_outputs, num_inputs) = f"{self._names.get_name(layer)}.weight", shape
        if f"{name}.lora_a" not in self._tensors:
            return np.zeros((0, num_inputs), np.float32), np.zeros((num_outputs, 0), np.float32)
        down, up = self._tensors[f"{name}.lora_a"], self._tensors[f"{name}.lora_b"]
        order = with_paired_rows(np.arange(num_outputs)[:, None], layer, self._config)[:, 0]
        return down, up[order.argsort()] * self._alpha / len(down)
