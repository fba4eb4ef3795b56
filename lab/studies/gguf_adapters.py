"""Convert LoRA to GGUF, for llama.cpp."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import gguf
import numpy as np
from numpy.typing import NDArray

from quorum.models.llama_cpp.convert import tensor_names, with_paired_rows


def write_lora(
    weights: Mapping[str, NDArray[Any]],
    path: Path,
    *,
    config: Mapping[str, Any],
    alpha: float,
    invocation: Sequence[int] = (),
) -> Path:
    """Write the factors in fp16.

    Args:
        weights: by PEFT's names, as in its files or in a checkpoint.
        config: of the model.
        invocation: the tokens at which activated LoRA turns on.
    """
    writer, names = gguf.GGUFWriter(path, config["model_type"]), tensor_names(config)
    writer.add_type(gguf.GGUFType.ADAPTER)
    writer.add_string(gguf.Keys.Adapter.TYPE, "lora")
    writer.add_float32(gguf.Keys.Adapter.LORA_ALPHA, alpha)
    if invocation:
        writer.add_key_value(
            gguf.Keys.Adapter.ALORA_INVOCATION_TOKENS,
            invocation[1:],  # llama.cpp turns adapters on one token before these, and PEFT at them
            gguf.GGUFValueType.ARRAY,
            gguf.GGUFValueType.UINT32,
        )
    for key, weight in weights.items():
        layer, factor, _ = key.removeprefix("base_model.model.").replace(".default.", ".").rsplit(".", 2)
        ordered = with_paired_rows(weight, layer, config) if factor == "lora_B" else weight
        writer.add_tensor(f"{names.get_name(layer)}.weight.{factor.lower()}", ordered.astype(np.float16))
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()
    return path
