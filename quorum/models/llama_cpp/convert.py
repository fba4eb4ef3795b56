"""Convert a model from safetensors to GGUF with 4 bits a weight, one tensor at a time and without PyTorch.

llama.cpp's own converter needs PyTorch and is not in any wheel. This one knows the architectures in `PRE_TOKENIZERS`.
"""

import json
import math
import os
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import gguf
import numpy as np
from gguf import GGMLQuantizationType as Quantization
from numpy.typing import NDArray

from quorum.errors import QuorumError
from quorum.terminal import Progress

PRE_TOKENIZERS = {"smollm3": "smaug-bpe", "llama": "smollm"}  # by architecture; tests use SmolLM2, a small `llama`
ROWS_AT_A_TIME = 256
_TRAINING_TAGS = re.compile(r"\{%-? *(end)?generation *-?%\}")  # llama.cpp's Jinja does not know them


@dataclass(frozen=True)
class StoredTensor:
    """A tensor in bf16, at an offset in a safetensors file."""

    name: str
    shape: tuple[int, ...]
    path: Path
    offset: int

    @property
    def quantization(self) -> Quantization:
        """The embeddings are also the output layer, which suffers most from rounding."""
        if len(self.shape) == 1:
            return Quantization.F32
        return Quantization.Q8_0 if "embed" in self.name else Quantization.Q4_0

    def converted(self, config: Mapping[str, Any]) -> NDArray[Any]:
        bits = np.fromfile(self.path, "<u2", math.prod(self.shape), offset=self.offset).reshape(self.shape)
        bits = with_paired_rows(bits, self.name.removesuffix(".weight"), config)
        blocks = np.array_split(bits, 1 if bits.ndim == 1 else math.ceil(len(bits) / ROWS_AT_A_TIME))
        floats = ((block.astype("<u4") << 16).view("<f4") for block in blocks)  # bf16 is the upper half of fp32
        return np.concatenate([gguf.quants.quantize(block, self.quantization) for block in floats])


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
    config, tensors = json.loads((folder / "config.json").read_bytes()), list(_tensors(folder))
    names = tensor_names(config)
    unfinished = folder / path.name
    writer = gguf.GGUFWriter(unfinished, config["model_type"])
    _add_architecture(writer, config)
    _add_tokenizer(writer, config, folder)
    for tensor in tensors:
        num_bytes = math.prod(gguf.quant_shape_to_byte_shape(tensor.shape, tensor.quantization))
        name = names.get_name(tensor.name, try_suffixes=(".weight",)) or tensor.name
        writer.add_tensor_info(name, tensor.shape, np.dtype(np.float32), num_bytes, raw_dtype=tensor.quantization)
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_ti_data_to_file()
    with Progress(len(tensors), "tensors", doing="converting to 4 bits") as progress:
        for tensor in tensors:
            writer.write_tensor_data(tensor.converted(config))
            progress.add(1)
    writer.close()
    with unfinished.open("rb") as file:
        os.fsync(file.fileno())
    unfinished.replace(path)


def _tensors(folder: Path) -> Iterator[StoredTensor]:
    """The safetensors package cannot read bf16 without PyTorch, so this reads the format's header."""
    for path in sorted(folder.glob("*.safetensors")):
        with path.open("rb") as file:
            header = json.loads(file.read(int.from_bytes(file.read(8), "little")))
            start = file.tell()
        header.pop("__metadata__", None)
        for name, entry in header.items():
            if entry["dtype"] != "BF16":
                raise QuorumError(f"{path}: {name} is stored in {entry['dtype']}, not in BF16. Update Quorum.")
            yield StoredTensor(name, tuple(entry["shape"]), path, start + entry["data_offsets"][0])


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
    template = (folder / "chat_template.jinja").read_text(encoding="utf-8")
    writer.add_chat_template(_TRAINING_TAGS.sub("{#- -#}", template))
