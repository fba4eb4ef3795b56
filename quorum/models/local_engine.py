"""Choose the engine that runs `local` on this machine."""

import importlib.util
import platform
from functools import cache

from quorum.errors import QuorumError
from quorum.models import llama_engine, openvino_engine
from quorum.models.llama_cpp.devices import find_gpu
from quorum.models.local import model_file
from quorum.models.managed_engine import ManagedEngine
from quorum.models.memory import available_bytes
from quorum.terminal import say


def local_engine(*, chat: bool | None = None) -> ManagedEngine:
    """The engine, with its model loaded; see `LlamaEngine` and `OpenVinoEngine`."""
    if uses_openvino():
        return openvino_engine.OpenVinoEngine(chat=chat)
    return llama_engine.LlamaEngine(chat=chat)


def prepare_local() -> None:
    """Download the model unless it is there, and check that it can run. Loads nothing."""
    if not uses_openvino():
        llama_engine.prepare()


def is_downloaded() -> bool:
    """Whether the model is here in the form that this machine would use."""
    if not openvino_engine.form().path.exists() and not model_file.GGUF.path.exists():
        return False
    return (openvino_engine.form() if _suits_openvino() else model_file.GGUF).path.exists()


def _suits_openvino() -> bool:
    is_installed = platform.machine() == "x86_64" and importlib.util.find_spec("openvino_genai") is not None
    return is_installed and find_gpu() is None and available_bytes() >= openvino_engine.MEMORY_BYTES


@cache
def uses_openvino() -> bool:
    """Whether `local` runs on OpenVINO, where eight samples cost little more than one. If so, it is set up now.

    llama.cpp runs it on a GPU, on ARM and in little memory. It also does if only its file of the model is at hand.
    """
    if not _suits_openvino():
        return False
    try:
        openvino_engine.prepare()
    except QuorumError as error:
        if not model_file.GGUF.path.exists():
            raise
        say(f"Using the 4-bit model in the cache, because the faster one cannot be set up: {error}")
        return False
    return True
