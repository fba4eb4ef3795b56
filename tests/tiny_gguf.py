"""GGUF files of a few thousand random weights, which the real llama.cpp runs. Written without PyTorch."""

from pathlib import Path
from typing import Any

import gguf
import numpy as np

TEMPLATE = "{% for m in messages %}<|{{ m['role'] }}|>\n{{ m['content'] }}\n{% endfor %}<|assistant|>\n"
THINKING_TEMPLATE = TEMPLATE + "{% if enable_thinking is false %}<think>\n\n</think>\n\n{% else %}<think>\n{% endif %}"
WIDTH = 32
SIZES = {
    "context_length": 1024,
    "block_count": 1,
    "embedding_length": WIDTH,
    "feed_forward_length": WIDTH,
    "attention.head_count": 2,
    "attention.layer_norm_rms_epsilon": 1e-5,
}
_MATRICES = ("attn_q", "attn_k", "attn_v", "attn_output", "ffn_gate", "ffn_up", "ffn_down")


def write_tiny_gguf(
    path: Path,
    *,
    template: str | None = TEMPLATE,
    architecture: str = "llama",
    sizes: dict[str, Any] | None = None,
    fields: dict[str, Any] | None = None,
    tensors_per_part: int = 0,
    says: str | None = None,
) -> Path:
    """A model with one token a byte. With `tensors_per_part`, the names of its files only begin like the path.

    A model that `says` a word writes it again and again, whatever it is asked.
    """
    writer = gguf.GGUFWriter(path, architecture, split_max_tensors=tensors_per_part)
    keys = {f"{architecture}.{key}": value for key, value in (SIZES | (sizes or {})).items()}
    for key, value in (keys | (fields or {})).items():
        kind = gguf.GGUFValueType.get_type(value)
        writer.add_key_value(key, value, gguf.GGUFValueType.UINT32 if kind == gguf.GGUFValueType.INT32 else kind)
    tokens = [*gguf.vocab.bytes_to_unicode().values(), "ab", *([says] if says else []), "<eos>"]
    writer.add_tokenizer_model("gpt2")
    writer.add_tokenizer_pre("smollm")
    writer.add_token_list(tokens)
    writer.add_token_types([gguf.TokenType.NORMAL] * (len(tokens) - 1) + [gguf.TokenType.CONTROL])
    writer.add_token_merges(["a b"])
    writer.add_bos_token_id(len(tokens) - 1)
    writer.add_eos_token_id(len(tokens) - 1)
    if template is not None:
        writer.add_chat_template(template)
    random = np.random.default_rng(0)
    embeddings = random.normal(0, 0.1, (len(tokens), WIDTH)).astype(np.float32)
    if says:
        embeddings[:, 0] = 10
        embeddings[-2, 0] = 14
    writer.add_tensor("token_embd.weight", embeddings)
    for name in _MATRICES:
        writer.add_tensor(f"blk.0.{name}.weight", random.normal(0, 0.1, (WIDTH, WIDTH)).astype(np.float32))
    for name in ("output_norm", "blk.0.attn_norm", "blk.0.ffn_norm"):
        writer.add_tensor(f"{name}.weight", np.ones(WIDTH, np.float32))
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()
    return path
