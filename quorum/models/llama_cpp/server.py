"""llama.cpp's server as a child process. It reads its settings from standard input, and ends when that is closed.

So it ends with its parent, however the parent ends. Run as a module, this file is the child.
"""

import json
import os
import re
import secrets
import shutil
import subprocess
import sys
import tempfile
import weakref
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from quorum.errors import QuorumError
from quorum.models.llama_cpp.cache_budget import CacheBudget
from quorum.models.llama_cpp.gguf_file import read_gguf
from quorum.models.llama_cpp.library import import_xllamacpp
from quorum.models.llama_cpp.processor import num_threads
from quorum.models.llama_cpp.slot_pool import SavedCaches, SlotPool
from quorum.models.template_date import DAY, with_date

NUM_SLOTS = 8  # samples at a time


class LlamaServer:
    """A model on a loopback port, behind a key that only this process knows.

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
        self.api_key, self.url, self.is_on_gpu = secrets.token_urlsafe(24), "", False
        self.budget, self.slots, self.saved = CacheBudget(context), SlotPool(NUM_SLOTS), SavedCaches()
        dated = with_date(self.model.chat_template, DAY)
        self._settings: dict[str, Any] = {
            "model": os.path.abspath(self.model.path),
            "name": self.model.name,
            "context": context,
            "chat_template": "" if dated == self.model.chat_template else dated,  # empty for those in the file
            "reasons": reasons,
            "adapters": list(map(str, adapters)),
            "num_threads": num_threads(),
            "key": self.api_key,
            "port": 0,
        }
        self.folder = Path(tempfile.mkdtemp(prefix="quorum-slots-"))
        self._settings["folder"] = str(self.folder)
        weakref.finalize(self, shutil.rmtree, self.folder, ignore_errors=True)
        self._process: subprocess.Popen[bytes] | None = None

    @property
    def is_running(self) -> bool:
        return self._process is not None and self._process.poll() is None

    def start(self) -> None:
        """Load the model. After a crash, the server comes back at the same address.

        Raises:
            QuorumError: llama.cpp cannot load it.
        """
        with tempfile.TemporaryFile() as log:
            # In a session of its own, so that Ctrl-C reaches only the parent, which may still finish its requests.
            process = self._process = subprocess.Popen(
                [sys.executable, "-P", "-m", __name__],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=log,
                env={"OMP_WAIT_POLICY": "PASSIVE", **os.environ},  # threads that spin are very slow on busy cores
                start_new_session=True,
            )
            weakref.finalize(self, _end, process)
            assert process.stdin is not None
            assert process.stdout is not None
            process.stdin.write(json.dumps(self._settings).encode() + b"\n")
            process.stdin.flush()
            if not (address := process.stdout.readline().decode().strip()):
                log.seek(0)
                said = _cause(log.read().decode(errors="replace")) or f"exit code {process.wait()}"
                raise QuorumError(f"llama.cpp cannot run {self.model.path}: {said.rstrip('.')}. {_advice(said)}")
        self.url, self._settings["port"] = f"{address}/v1", int(address.rpartition(":")[2])


def _end(process: "subprocess.Popen[bytes]") -> None:
    with process:  # closes the pipes, and waits
        process.kill()


def _cause(log: str) -> str:
    """The first error in llama.cpp's log, of which later ones follow; else its end."""
    first = re.search(r"error loading model: (.*)", log)
    return " ".join((first[1] if first else log).split())[-400:]


def _advice(said: str) -> str:
    if "unknown model architecture" in said or "unknown pre-tokenizer" in said:
        return "The model is newer than Quorum's llama.cpp. Run it on a server, and name it URL#MODEL."
    return "If the file is damaged, delete it and download it again."


def _serve(settings: dict[str, Any]) -> None:
    xllamacpp = import_xllamacpp()
    reply = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)  # llama.cpp logs to both
    params = xllamacpp.CommonParams()
    params.model.path, params.port, params.api_keys = settings["model"], settings["port"], [settings["key"]]
    params.model_alias = {settings["name"]}  # replies would name the file's whole path
    params.n_ctx, params.n_parallel, params.kv_unified = settings["context"], NUM_SLOTS, True
    params.chat_template = settings["chat_template"]
    if not settings["reasons"]:
        params.default_template_kwargs = {"enable_thinking": "false"}
    params.sampling.user_sampling_config = 2**31 - 1  # or the file could turn on penalties for repeating a number
    params.cache_ram_mib, params.cache_idle_slots = 0, False  # by default, it keeps 8 GiB of old prompts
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
    print(server.listening_address, file=reply, flush=True)
    sys.stdin.read()
    shutil.rmtree(settings["folder"], ignore_errors=True)
    os._exit(0)


if __name__ == "__main__":
    _serve(json.loads(sys.stdin.readline()))
