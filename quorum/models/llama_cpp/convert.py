"""Convert a model from safetensors to GGUF with 4 bits a weight, one tensor at a time and without PyTorch.

llama.cpp's own converter needs PyTorch and is not in any wheel. This one knows the architectures in `PRE_TOKENIZERS`.
"""

import json
import math
import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import gguf
import numpy as np
from gguf import GGMLQuantizationType as Quantization
from numpy.typing import NDArray

from quorum.models.local.checkpoint import StoredTensor, float_blocks, read_config, read_template, stored_tensors
from quorum.terminal import Progress

PRE_TOKENIZERS = {"smollm3": "smaug-bpe", "llama": "smollm"}  # by architecture; tests use SmolLM2, a small `llama`


def _quantization(tensor: StoredTensor) -> Quantization:
    """The embeddings are also the output layer, which suffers most from rounding."""
    if len(tensor.shape) == 1:
        return Quantization.F32
    return Quantization.Q8_0 if "embed" in tensor.name else Quantization.Q4_0


def _converted(tensor: StoredTensor, config: Mapping[str, Any]) -> NDArray[Any]:
    bits = with_paired_rows(tensor.bits(), tensor.name.removesuffix(".weight"), config)
    return np.concatenate([gguf.quants.quantize(block, _quantization(tensor)) for block in float_blocks(bits)])


def with_paired_rows(weight: NDArray[Any], layer: str, config: Mapping[str, Any]) -> NDArray[Any]:
    """Rotary embeddings pair neighbouring rows in llama.cpp, and the two halves of a head in transformers."""
    heads = {"q_proj": config["num_attention_heads"], "k_proj": config["num_key_value_heads"]}
    if num_heads := heads.get(layer.rpartition(".")[2]):
        return weight.reshape(num_heads, 2, -1, weight.shape[1]).swapaxes(1, 2).reshape(weight.shape)
    return weight


def tensor_names(config: Mapping[str, Any]) -> gguf.TensorNameMap:
    architecture = next(key for key, name in gguf.MODEL_ARCH_NAMES.items() if name == config["model_type"])
    return gguf.get_tensor_name_map(architecture, config["num_hidden_layers"])


def write_gguf(folder: Path, path: Path) -> None:
    """Convert the model in a folder. The file appears only when it is complete."""
    config, tensors = read_config(folder), list(stored_tensors(folder))
    names = tensor_names(config)
    unfinished = folder / path.name
    writer = gguf.GGUFWriter(unfinished, config["model_type"])
    _add_architecture(writer, config)
    _add_tokenizer(writer, config, folder)
    for tensor in tensors:
        num_bytes = math.prod(gguf.quant_shape_to_byte_shape(tensor.shape, _quantization(tensor)))
        name = names.get_name(tensor.name, try_suffixes=(".weight",)) or tensor.name
        writer.add_tensor_info(name, tensor.shape, np.dtype(np.float32), num_bytes, raw_dtype=_quantization(tensor))
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_ti_data_to_file()
    with Progress(len(tensors), "tensors", doing="converting to 4 bits") as progress:
        for tensor in tensors:
            writer.write_tensor_data(_converted(tensor, config))
            progress.add(1)
    writer.close()
    with unfinished.open("rb") as file:
        os.fsync(file.fileno())
    unfinished.replace(path)


def _add_architecture(writer: gguf.GGUFWriter, config: Mapping[str, Any]) -> None:
    writer.add_block_count(config["num_hidden_layers"])
    writer.add_context_length(config["max_position_embeddings"])
    writer.add_embedding_length(config["hidden_size"])
    writer.add_feed_forward_length(config["intermediate_size"])
    writer.add_head_count(config["num_attention_heads"])
    writer.add_head_count_kv(config["num_key_value_heads"])
    writer.add_layer_norm_rms_eps(config["rms_norm_eps"])
    writer.add_rope_dimension_count(config["hidden_size"] // config["num_attention_heads"])
    writer.add_rope_freq_base(config["rope_theta"])


def _add_tokenizer(writer: gguf.GGUFWriter, config: Mapping[str, Any], folder: Path) -> None:
    tokenizer = json.loads((folder / "tokenizer.json").read_bytes())
    tokens = {number: (text, gguf.TokenType.NORMAL) for text, number in tokenizer["model"]["vocab"].items()}
    for added in tokenizer["added_tokens"]:
        kind = gguf.TokenType.CONTROL if added["special"] else gguf.TokenType.USER_DEFINED
        tokens[added["id"]] = added["content"], kind
    texts, kinds = zip(*(tokens[number] for number in range(config["vocab_size"])), strict=True)
    writer.add_tokenizer_model("gpt2")
    writer.add_tokenizer_pre(PRE_TOKENIZERS[config["model_type"]])
    writer.add_token_list(texts)
    writer.add_token_types(kinds)
    writer.add_token_merges(
        [pair if isinstance(pair, str) else " ".join(pair) for pair in tokenizer["model"]["merges"]]
    )
    writer.add_bos_token_id(config["bos_token_id"])
    writer.add_eos_token_id(config["eos_token_id"])
    writer.add_add_bos_token(False)
    writer.add_chat_template(read_template(folder))
