"""llama.cpp's server as a child process. It reads its settings from standard input, and ends when that is closed.

So it ends with its parent, however the parent ends. Run as a module, this file is the child.
"""

import json
import mmap
import os
import secrets
import shutil
import struct
import subprocess
import sys
import tempfile
import weakref
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from quorum.errors import QuorumError
from quorum.models.llama_cpp.cache_budget import CacheBudget
from quorum.models.llama_cpp.slot_pool import SavedCaches, SlotPool
from quorum.models.template_date import DAY, with_date
from quorum.runs.pool import num_workers

NUM_SLOTS = 8  # samples at a time
NUM_ADAPTED_SLOTS = 4  # further ones, for samples with an adapter


class LlamaServer:
    """A model on a loopback port, behind a key that only this process knows.

    Args:
        context: tokens of all running samples together.
        adapters: GGUF files of LoRA, which a request names by their positions.

    Attributes:
        folder: for copies of the slots' caches.
    """

    def __init__(self, model: Path, *, context: int, adapters: Sequence[Path] = ()) -> None:
        self.api_key, self.url, self.adapters = secrets.token_urlsafe(24), "", adapters
        self.budget, self.slots, self.saved = CacheBudget(context), SlotPool(NUM_SLOTS), SavedCaches()
        self._adapted_slots = SlotPool(NUM_ADAPTED_SLOTS, first=NUM_SLOTS)
        self._settings: dict[str, Any] = {"model": str(model), "context": context, "key": self.api_key, "port": 0}
        self.folder = Path(tempfile.mkdtemp(prefix="quorum-slots-"))
        self._settings |= {"folder": str(self.folder), "num_cores": num_workers(), "adapters": list(map(str, adapters))}
        weakref.finalize(self, shutil.rmtree, self.folder, ignore_errors=True)
        self._process: subprocess.Popen[bytes] | None = None

    @property
    def is_running(self) -> bool:
        return self._process is not None and self._process.poll() is None

    def slots_for(self, adapter: int | None) -> SlotPool:
        """Samples with an adapter have slots of their own.

        llama.cpp clears a slot when a request turns LoRA on, but lets a request without it reuse what LoRA has cached.
        """
        return self.slots if adapter is None else self._adapted_slots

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
                said = " ".join(log.read().decode(errors="replace").split())[-400:] or f"exit code {process.wait()}"
                raise QuorumError(
                    f"llama.cpp cannot run {self._settings['model']}: {said}. If the file is damaged, delete it and "
                    "run the command again."
                )
        self.url, self._settings["port"] = f"{address}/v1", int(address.rpartition(":")[2])


def _end(process: "subprocess.Popen[bytes]") -> None:
    with process:  # closes the pipes, and waits
        process.kill()


def _chat_template(path: str) -> str:
    """The template in a GGUF file; empty if it has none. The gguf package takes seconds to get past the vocabulary."""
    key = b"tokenizer.chat_template"
    with open(path, "rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as content:
        if (place := content.find(key)) < 0:
            return ""
        content.seek(place + len(key))
        _, length = struct.unpack("<IQ", content.read(12))  # the value's type, and its bytes
        return content.read(length).decode()


def _serve(settings: dict[str, Any]) -> None:
    import psutil
    import xllamacpp

    reply = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)  # llama.cpp logs to both
    params = xllamacpp.CommonParams()
    params.model.path, params.port, params.api_keys = settings["model"], settings["port"], [settings["key"]]
    params.model_alias = {Path(settings["model"]).stem}  # replies would name the file's whole path
    params.n_ctx, params.n_parallel, params.kv_unified = settings["context"], NUM_SLOTS + NUM_ADAPTED_SLOTS, True
    params.chat_template = with_date(_chat_template(settings["model"]), DAY)
    params.default_template_kwargs = {"enable_thinking": "false"}
    params.cache_ram_mib, params.cache_idle_slots = 0, False  # by default, it keeps 8 GiB of old prompts
    params.load_mode = (
        xllamacpp.llama_load_mode.LLAMA_LOAD_MODE_NONE
    )  # a mapped file would stay beside repacked weights
    params.lora_adapters = [xllamacpp.CommonAdapterLoraInfo(path, 0.0) for path in settings["adapters"]]
    params.ui, params.verbosity = False, 1
    params.slot_save_path, params.endpoint_slots = settings["folder"] + os.sep, True
    allowed = settings["num_cores"]
    if allowed < (psutil.cpu_count(logical=False) or 1):  # llama.cpp would start a thread for each core of the machine
        params.cpuparams.n_threads = params.cpuparams_batch.n_threads = allowed
    server = xllamacpp.Server(params)
    print(server.listening_address, file=reply, flush=True)
    sys.stdin.read()
    shutil.rmtree(settings["folder"], ignore_errors=True)
    os._exit(0)


if __name__ == "__main__":
    _serve(json.loads(sys.stdin.readline()))
