"""The names of GGUF models: a file, or `OWNER/NAME-GGUF:QUANT` on the hub. Nothing here loads llama.cpp."""

import os
import re
from pathlib import Path

from quorum.models.llama_cpp.gguf_file import MAGIC
from quorum.models.names import AND

QUANT = r"(?:UD-)?(?:[IT]?Q\d\w*|BF16|FP?(?:16|32)|[MN][XV]FP4\w*)"  # such as Q4_K_M, IQ4_XS and MXFP4
_ON_HUB = re.compile(r"(?:hf\.co/|huggingface\.co/)?(?P<repository>\w[\w.-]*/\w[\w.-]*)(?::(?P<quant>\w[\w.-]*))?")


def is_gguf(name: object) -> bool:
    """Whether a name stands for a GGUF model. A file may have any name, as those in Ollama's store do."""
    return isinstance(name, str) and (gguf_path(name) is not None or split_hub_name(name) is not None)


def gguf_path(name: str) -> Path | None:
    """The GGUF file that a name stands for, which may be missing; None for other names."""
    path = os.path.expanduser(name)
    if os.path.isfile(path):
        return Path(path) if name.lower().endswith(".gguf") or _starts_like_gguf(path) else None
    if ":" in name or AND in name or os.path.isdir(path):  # such as URL#MODEL.gguf and OWNER/NAME:FILE.gguf
        return None
    return Path(path) if name.lower().endswith(".gguf") else None


def _starts_like_gguf(path: str) -> bool:
    try:
        with open(path, "rb") as file:
            return file.read(len(MAGIC)) == MAGIC
    except OSError:
        return False


def split_hub_name(name: str) -> tuple[str, str | None] | None:
    """The repository and the quantization of `OWNER/NAME-GGUF:QUANT`; None for other names.

    `hf.co/` may come first, as for Ollama. `OWNER/NAME:8b` is a model in Ollama's own registry, and does not count.
    """
    found = _ON_HUB.fullmatch(name)
    if found is None or os.path.exists(name) or gguf_path(name) is not None:
        return None
    repository, quant = found["repository"], found["quant"]
    is_named_so = repository.lower().endswith(("-gguf", "_gguf"))
    names_a_file = quant is not None and re.fullmatch(rf"{QUANT}|.*\.gguf", quant, re.IGNORECASE) is not None
    return (repository, quant) if is_named_so or names_a_file else None
