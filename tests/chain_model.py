"""A GGUF model that always writes the same text, so that real servers write thousands of tokens in seconds.

Its layer is all zeros, so the next token depends only on the last one. Each piece of the text is a token of its own,
whose output weights are the embedding of the piece before it.
"""

from collections.abc import Sequence
from pathlib import Path

import gguf
import numpy as np

WIDTH, CONTEXT = 64, 40_960  # Qwen3 has this context
START, END = "<|assistant|>", "<|end|>"
TEMPLATE = "{% for message in messages %}{{ message['content'] }}\n{% endfor %}" + START


def words(number: int) -> list[str]:
    """Pieces that all differ."""
    return [f" w{index}" for index in range(number)]


def write_chain_model(path: Path, pieces: Sequence[str]) -> Path:
    """Write a model that replies to any chat with these pieces, which must differ."""
    characters = _byte_characters()
    chain = [START, *("".join(characters[byte] for byte in piece.encode()) for piece in pieces), END]
    tokens = [*characters.values(), "ĠĠ", *chain]
    embeddings = np.random.default_rng(0).choice(np.float32([-1, 1]), (len(tokens), WIDTH))
    output = np.zeros_like(embeddings)
    output[-len(chain) + 1 :] = 2 * embeddings[-len(chain) : -1]

    writer = gguf.GGUFWriter(path, "llama")
    writer.add_block_count(1)
    writer.add_context_length(CONTEXT)
    writer.add_embedding_length(WIDTH)
    writer.add_feed_forward_length(WIDTH)
    writer.add_head_count(1)
    writer.add_head_count_kv(1)
    writer.add_layer_norm_rms_eps(1e-5)
    writer.add_tokenizer_model("gpt2")
    writer.add_tokenizer_pre("gpt-2")
    writer.add_token_list(tokens)
    writer.add_token_types([gguf.TokenType.CONTROL if t in (START, END) else gguf.TokenType.NORMAL for t in tokens])
    writer.add_token_merges(["Ġ Ġ"])  # llama.cpp needs at least one
    writer.add_eos_token_id(tokens.index(END))
    writer.add_add_bos_token(False)
    writer.add_chat_template(TEMPLATE)
    writer.add_tensor("token_embd.weight", embeddings)
    writer.add_tensor("output.weight", output)
    for name in ("output_norm", "blk.0.attn_norm", "blk.0.ffn_norm"):
        writer.add_tensor(f"{name}.weight", np.ones(WIDTH, np.float32))
    for name in ("attn_q", "attn_k", "attn_v", "attn_output", "ffn_gate", "ffn_up", "ffn_down"):
        writer.add_tensor(f"blk.0.{name}.weight", np.zeros((WIDTH, WIDTH), np.float32))
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()
    return path


def _byte_characters() -> dict[int, str]:
    """The character that stands for each byte in GPT-2's vocabulary."""
    printable = [*range(33, 127), *range(161, 173), *range(174, 256)]
    others = [byte for byte in range(256) if byte not in printable]
    return {byte: chr(byte) for byte in printable} | {byte: chr(256 + n) for n, byte in enumerate(others)}
