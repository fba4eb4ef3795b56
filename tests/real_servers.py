"""The real Ollama and llama.cpp's real server, on loopback. Both end when their standard input is closed."""

import contextlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.request import urlopen

import pytest

from tests.processes import HANGS_S, wait_until

LLAMA_CPP = """
import os, sys, xllamacpp
params = xllamacpp.CommonParams()
params.model.path, params.model_alias, params.n_ctx, params.port = sys.argv[1], {"model"}, int(sys.argv[2]), 0
params.n_parallel, params.kv_unified = 4, True  # what the program llama-server chooses by default
params.cpuparams.n_threads = params.cpuparams_batch.n_threads = 1
params.endpoint_metrics = True
server = xllamacpp.Server(params)
os.write(1, f"Listening on {server.listening_address} ".encode())  # in one piece: llama.cpp logs to the same file
sys.stdin.read()
os._exit(0)
"""
OLLAMA = 'ollama serve & read -r _; kill "$!"; wait'
LISTENS = re.compile(r"Listening on (?:http://)?(127\.0\.0\.1:\d+)\s")


@contextlib.contextmanager
def llama_cpp(model: Path, *, context: int) -> Iterator[str]:
    """The URL of llama.cpp's server, with one thread."""
    with _listening([sys.executable, "-c", LLAMA_CPP, str(model), str(context)], os.environ) as (url, _):
        yield url


@dataclass(frozen=True)
class Ollama:
    """A running Ollama."""

    url: str
    log: Path
    environment: Mapping[str, str]

    def add(self, name: str, model: Path, *lines: str) -> str:
        """Import a GGUF file, to run with one thread. Returns what `--generator` calls it.

        Args:
            lines: further ones for its Modelfile.
        """
        recipe = Path(self.environment["HOME"], "Modelfile")
        recipe.write_text("\n".join([f"FROM {model}", "PARAMETER num_thread 1", *lines]))
        environment = {**self.environment, "OLLAMA_HOST": self.url}
        subprocess.run(["ollama", "create", name, "-f", recipe], env=environment, check=True, capture_output=True)
        return f"{self.url}#{name}"

    def context(self, name: str) -> int:
        """The length with which a model is loaded."""
        with urlopen(f"{self.url}/api/ps") as reply:
            models: list[Any] = json.load(reply)["models"]
        return next(int(model["context_length"]) for model in models if model["name"] == f"{name}:latest")

    @property
    def num_loads(self) -> int:
        return self.log.read_text(errors="replace").count("loaded runners")


@contextlib.contextmanager
def ollama(**variables: str) -> Iterator[Ollama]:
    """An Ollama without models, with its defaults for a computer without a GPU. Skips the test if there is none."""
    if shutil.which("ollama") is None:
        pytest.skip("Ollama is not installed")
    with tempfile.TemporaryDirectory() as home:
        environment = {"PATH": os.environ["PATH"], "HOME": home, "OLLAMA_HOST": "127.0.0.1:0", "OLLAMA_NO_CLOUD": "1"}
        environment |= {"OLLAMA_LLM_LIBRARY": "cpu", **variables}
        with _listening(["sh", "-c", OLLAMA], environment) as (url, log):
            yield Ollama(url, log, environment)


@contextlib.contextmanager
def _listening(command: Sequence[str], environment: Mapping[str, str]) -> Iterator[tuple[str, Path]]:
    """The URL and the log of a server."""
    with tempfile.NamedTemporaryFile() as file:
        log = Path(file.name)
        with subprocess.Popen(command, env=environment, stdin=subprocess.PIPE, stdout=file, stderr=file) as process:
            wait_until(lambda: LISTENS.search(log.read_text(errors="replace")) or process.poll() is not None)
            found = LISTENS.search(log.read_text(errors="replace"))
            assert found, log.read_text(errors="replace")
            yield f"http://{found[1]}", log
            process.communicate(timeout=HANGS_S)
