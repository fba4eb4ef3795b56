"""Text as tokens, and tokens as bytes."""

from functools import cached_property
from pathlib import Path

from gguf.vocab import bytes_to_unicode
from tokenizers import Tokenizer

from quorum.models.local.checkpoint import read_config

VERDICT_FILE = "verdict.json"  # says on how many tokens the adapter acts


class Vocabulary:
    """The byte-level tokenizer in a model's folder.

    Attributes:
        size: the number of the model's embeddings.
        eos: the token that ends a reply.
    """

    def __init__(self, folder: Path) -> None:
        config = read_config(folder)
        self._tokenizer = Tokenizer.from_file(str(folder / "tokenizer.json"))
        self.size: int = config["vocab_size"]
        self.eos: int = config["eos_token_id"]

    def encode(self, text: str) -> list[int]:
        whole = text.encode(errors="replace").decode()  # JSON can hold half a character
        tokens: list[int] = self._tokenizer.encode(whole, add_special_tokens=False).ids
        return tokens

    def text(self, token: int) -> str:
        return self.token_bytes[token].decode(errors="replace")

    @cached_property
    def token_bytes(self) -> list[bytes]:
        """By token. Special tokens have none, so no text shows them and no grammar takes them for text."""
        byte_of = {character: byte for byte, character in bytes_to_unicode().items()}
        table = [b""] * self.size
        added = self._tokenizer.get_added_tokens_decoder()
        for text, token in self._tokenizer.get_vocab().items():
            if token not in added:
                table[token] = bytes(map(byte_of.__getitem__, text))
            elif not added[token].special:
                table[token] = text.encode()
        return table
