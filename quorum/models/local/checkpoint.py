"""Read a model as it comes from the hub, one tensor at a time and without PyTorch."""

import json
import math
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from quorum.errors import QuorumError

ROWS_AT_A_TIME = 256
_TRAINING_TAGS = re.compile(r"\{%-? *(end)?generation *-?%\}")  # only transformers' Jinja knows them


@dataclass(frozen=True)
class StoredTensor:
    """A tensor in bf16, at an offset in a safetensors file."""

    name: str
    shape: tuple[int, ...]
    path: Path
    offset: int

    def bits(self) -> NDArray[np.uint16]:
        return np.fromfile(self.path, "<u2", math.prod(self.shape), offset=self.offset).reshape(self.shape)


def float_blocks(bits: NDArray[np.uint16]) -> Iterator[NDArray[np.float32]]:
    """A tensor in fp32, a few rows at a time. The embeddings alone would take a gigabyte."""
    for block in np.array_split(bits, 1 if bits.ndim == 1 else math.ceil(len(bits) / ROWS_AT_A_TIME)):
        yield (block.astype("<u4") << 16).view("<f4")  # bf16 is the upper half of fp32


def stored_tensors(folder: Path) -> Iterator[StoredTensor]:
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


def read_config(folder: Path) -> Mapping[str, Any]:
    config: Mapping[str, Any] = json.loads((folder / "config.json").read_bytes())
    return config


def read_template(folder: Path) -> str:
    """The chat template, in plain Jinja."""
    return _TRAINING_TAGS.sub("{#- -#}", (folder / "chat_template.jinja").read_text(encoding="utf-8"))
