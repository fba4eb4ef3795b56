"""llama.cpp's server as a child process. Run as a module, this file is the child."""

import os
import re
import shutil
import sys
import tempfile
import weakref
from collections.abc import Sequence
from pathlib import Path

from quorum.errors import QuorumError
from quorum.models.llama_cpp.cache_budget import CacheBudget
from quorum.models.llama_cpp.cache_size import NUM_CHECKPOINTS, NUM_SLOTS
from quorum.models.llama_cpp.gguf_file import read_gguf
from quorum.models.llama_cpp.library import import_xllamacpp
from quorum.models.llama_cpp.slot_pool import SavedCaches, SlotPool
from quorum.models.local.process import Parent, ServerProcess
from quorum.models.template_date import DAY, with_date


class LlamaServer(ServerProcess):
    """A GGUF file on llama.cpp.

    Args:
        context: tokens of all running samples together.
        adapters: GGUF files of LoRA, which a request names by their positions.
        reasons: let the model reason if its chat template does so by default. Otherwise a request has to ask for it.

    Attributes:
        model: what the file says.
        is_on_gpu: whether all of it fits there, as far as the caller knows.
        folder: for copies of the slots' caches.
    """

    def __init__(self, model: Path, *, context: int, adapters: Sequence[Path] = (), reasons: bool = False) -> None:
        self.model, self.adapters, self.reasons = read_gguf(model), adapters, reasons
        self.is_on_gpu = False
        self.budget, self.slots, self.saved = CacheBudget(context), SlotPool(NUM_SLOTS), SavedCaches()
        self.folder = Path(tempfile.mkdtemp(prefix="quorum-slots-"))
        weakref.finalize(self, shutil.rmtree, self.folder, ignore_errors=True)
        dated = with_date(self.model.chat_template, DAY)
        settings = {
            "model": os.path.abspath(self.model.path),
            "context": context,
            "chat_template": "" if dated == self.model.chat_template else dated,  # empty for those in the file
            "reasons": reasons,
            "adapters": list(map(str, adapters)),
            "folder": str(self.folder),
        }
        super().__init__(__name__, self.model.name, settings)

    def failure(self, log: str) -> QuorumError:
        said = _cause(log)
        return QuorumError(f"llama.cpp cannot run {self.model.path}: {said.rstrip('.')}. {_advice(said)}")


def _cause(log: str) -> str:
    """The first error in llama.cpp's log, of which later ones follow; else its end."""
    first = re.search(r"error loading model: (.*)", log)
    return " ".join((first[1] if first else log).split())[-400:]


def _advice(said: str) -> str:
    if "unknown model architecture" in said or "unknown pre-tokenizer" in said:
        return "The model is newer than Quorum's llama.cpp. Run it on a server, and name it URL#MODEL."
    return "If the file is damaged, delete it and download it again."


def _serve(parent: Parent) -> None:
    xllamacpp, settings = import_xllamacpp(), parent.settings
    params = xllamacpp.CommonParams()
    params.model.path, params.port, params.api_keys = settings["model"], settings["port"], [settings["key"]]
    params.model_alias = {settings["name"]}  # replies would name the file's whole path
    params.n_ctx, params.n_parallel, params.kv_unified = settings["context"], NUM_SLOTS, True
    params.chat_template = settings["chat_template"]
    if not settings["reasons"]:
        params.default_template_kwargs = {"enable_thinking": "false"}
    params.sampling.user_sampling_config = 2**31 - 1  # or the file could turn on penalties for repeating a number
    params.cache_ram_mib, params.cache_idle_slots = 0, False  # by default, it keeps 8 GiB of old prompts
    params.n_ctx_checkpoints = NUM_CHECKPOINTS
    params.load_mode = (
        xllamacpp.llama_load_mode.LLAMA_LOAD_MODE_NONE
    )  # a mapped file would stay beside repacked weights
    params.lora_adapters = [xllamacpp.CommonAdapterLoraInfo(path, 0.0) for path in settings["adapters"]]
    params.ui, params.verbosity = False, 1
    params.slot_save_path, params.endpoint_slots = settings["folder"] + os.sep, True
    if settings["num_threads"] is not None:
        params.cpuparams.n_threads = params.cpuparams_batch.n_threads = settings["num_threads"]
    try:
        server = xllamacpp.Server(params)
    except RuntimeError:  # llama.cpp has logged the cause
        sys.exit(1)
    parent.tell_ready(server.listening_address)
    parent.wait_for_end()
    shutil.rmtree(settings["folder"], ignore_errors=True)
    os._exit(0)


if __name__ == "__main__":
    _serve(Parent())
