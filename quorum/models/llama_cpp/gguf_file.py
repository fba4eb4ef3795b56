"""What a GGUF file says about its model, and whether the file is complete.

The gguf package takes seconds to get past a vocabulary, so this reads the header itself. Sources: `gguf.md` in
ggml-org/ggml, and `src/llama-arch.cpp` of ggml-org/llama.cpp for the keys.
"""

import math
import mmap
import re
import struct
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

from quorum.errors import InputError
from quorum.models.llama_cpp.cache_size import CacheSize, cache_size

MAGIC = b"GGUF"
VERSIONS = (2, 3)
AGAIN = "Download the file again."
PART = re.compile(r"-(\d{5})-of-(\d{5})(?=\.gguf$)", re.IGNORECASE)  # in the names of a model in several files
MAX_LAYERS = 10_000  # far beyond any model
_STRING, _ARRAY = 8, 9
_NUMBERS = {0: "B", 1: "b", 2: "H", 3: "h", 4: "I", 5: "i", 6: "f", 7: "?", 10: "Q", 11: "q", 12: "d"}  # by type
_SAMPLING = {"temperature": "temp", "top_p": "top_p", "top_k": "top_k", "min_p": "min_p"}  # our names, and the file's


@dataclass(frozen=True, slots=True)
class GgufFile:
    """A language model for llama.cpp.

    Attributes:
        parts: its files, mostly one. llama.cpp opens the first.
        num_bytes: of all of them.
        context: the most tokens of one text that the model was trained on.
        chat_template: empty for a base model.
        sampling: the sampling parameters that the model's makers recommend, under our names.
    """

    parts: tuple[Path, ...]
    num_bytes: int
    context: int
    cache: CacheSize
    chat_template: str
    sampling: Mapping[str, float]

    @property
    def path(self) -> Path:
        return self.parts[0]

    @property
    def name(self) -> str:
        return PART.sub("", self.path.name).removesuffix(".gguf")


def read_gguf(path: Path) -> GgufFile:
    """The model in a file. Of a model in several files, any of them may be named.

    Raises:
        InputError: a file is missing or damaged, or it holds no model that writes text.
    """
    parts = tuple(path.with_name(name) for name in part_names(path.name))
    fields, *_ = [_fields(part) for part in parts]
    if reason := _why_no_generator(fields):
        raise InputError(f"{path}: {reason}. Name the GGUF file of a language model.")
    prefix = f"{fields['general.architecture']}."
    sizes = {key.removeprefix(prefix): value for key, value in fields.items() if key.startswith(prefix)}
    if not sizes.get("context_length") or not 0 < sizes.get("block_count", 0) <= MAX_LAYERS:
        raise InputError(f"{path}: the file gives no valid context length and number of layers. {AGAIN}")
    # They are stored in fp32, and a negative top-k keeps all tokens.
    recommended = {ours: fields.get(f"general.sampling.{theirs}") for ours, theirs in _SAMPLING.items()}
    return GgufFile(
        parts=parts,
        num_bytes=sum(part.stat().st_size for part in parts),
        context=sizes["context_length"],
        cache=cache_size(fields["general.architecture"], sizes),
        chat_template=fields.get("tokenizer.chat_template", ""),
        sampling={name: max(round(value, 6), 0) for name, value in recommended.items() if value is not None},
    )


def part_names(name: str) -> list[str]:
    """The names of all files of a model, from that of one."""
    found = PART.search(name)
    if found is None or int(found[2]) == 0:
        return [name]
    return [PART.sub(f"-{number:05}-of-{found[2]}", name) for number in range(1, int(found[2]) + 1)]


def _why_no_generator(fields: Mapping[str, Any]) -> str | None:
    architecture = fields.get("general.architecture")
    if fields.get("general.type") == "adapter":
        return "this is an adapter, without the model that it changes"
    if architecture == "clip":
        return "this is the part of a model that reads images"
    if fields.get(f"{architecture}.attention.causal") is False or fields.get(f"{architecture}.pooling_type"):
        return "this model gives embeddings or ranks, and writes no text"
    if architecture is None or "tokenizer.ggml.model" not in fields:
        return "the file has no model with a tokenizer"
    return None


def _fields(path: Path) -> Mapping[str, Any]:
    try:
        status = path.stat()
        return _checked_fields(path, status.st_size, status.st_mtime_ns)
    except FileNotFoundError:
        fix = "Put all parts of the model into one folder." if PART.search(path.name) else "Correct the path."
        raise InputError(f"{path}: no such file. {fix}") from None
    except OSError as error:
        raise InputError(
            f"{path}: cannot read the file: {error.strerror}. Name a GGUF file that you can read."
        ) from None


@cache
def _checked_fields(path: Path, size: int, changed_ns: int) -> Mapping[str, Any]:
    """The keys and values in a header. Size and time make the cache forget a file that has changed."""
    with path.open("rb") as file:
        if not (start := file.read(100)).startswith(MAGIC):
            raise InputError(f"{path}: {_what_it_is(start)}")
        with mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as content:
            header = _Header(content)
            try:
                fields, needed = header.read()
            except struct.error, KeyError, ValueError, OverflowError, TypeError, ZeroDivisionError:
                raise InputError(f"{path}: the file's header is cut off or damaged. {AGAIN}") from None
    if header.version not in VERSIONS:
        raise InputError(f"{path}: llama.cpp cannot read version {header.version} of GGUF. Download a current file.")
    if size < needed:
        raise InputError(f"{path}: the file is cut off. It has {size:,} of its {needed:,} bytes. {AGAIN}")
    return fields


def _what_it_is(start: bytes) -> str:
    if start.startswith(b"version https://git-lfs"):
        return "this is only a pointer to the file. Run `git lfs pull` in its folder."
    if start.lstrip().lower().startswith((b"<!doctype", b"<html")):
        return "this is a web page. Download the file itself: on Hugging Face, its address has /resolve/, not /blob/."
    return f"{'this is no GGUF file' if start else 'the file is empty'}. {AGAIN}"


class _Header:
    """Reads the start of a file, from left to right."""

    def __init__(self, content: mmap.mmap) -> None:
        self._content, self._place, self.version = content, len(MAGIC), 0

    def read(self) -> tuple[dict[str, Any], int]:
        """The keys and values, and the size that the file must have."""
        self.version = self._number("I")
        if self.version not in VERSIONS:
            return {}, 0
        num_tensors, num_fields = self._numbers("2Q")
        fields = {}
        for _ in range(num_fields):
            key = self._string()
            fields[key] = self._value(self._number("I"))
        data_bytes = max((self._tensor_end() for _ in range(num_tensors)), default=0)
        padding = -self._place % fields.get("general.alignment", 32) if num_tensors else 0
        return fields, self._place + padding + data_bytes

    def _tensor_end(self) -> int:
        from gguf import GGML_QUANT_SIZES

        self._string()
        num_weights = math.prod(self._numbers(f"{min(self._number('I'), 8)}Q"))
        quantization, offset = self._numbers("IQ")
        block_size, block_bytes = GGML_QUANT_SIZES.get(quantization, (1, 0))  # llama.cpp may know newer ones
        return int(offset + num_weights // block_size * block_bytes)

    def _value(self, kind: int) -> Any:
        """None for the lists of a vocabulary, which nobody here needs."""
        if kind == _STRING:
            return self._string()
        if kind != _ARRAY:
            return self._number(_NUMBERS[kind])
        kind, length = self._numbers("IQ")
        if kind != _STRING:
            return self._numbers(f"{length}{_NUMBERS[kind]}")
        for _ in range(length):
            num_bytes = self._number("Q")
            self._place += num_bytes
        return None

    def _string(self) -> str:
        text: bytes = self._number(f"{self._number('Q')}s")
        return text.decode(errors="replace")

    def _number(self, layout: str) -> Any:
        return self._numbers(layout)[0]

    def _numbers(self, layout: str) -> tuple[Any, ...]:
        values = struct.unpack_from(f"<{layout}", self._content, self._place)
        self._place += struct.calcsize(f"<{layout}")
        return values
