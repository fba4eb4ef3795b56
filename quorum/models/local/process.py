"""A model server as a child process. It reads its settings from standard input, and ends when that is closed.

So it ends with its parent, however the parent ends.
"""

import asyncio
import json
import os
import secrets
import subprocess
import sys
import tempfile
import threading
import weakref
from abc import ABC, abstractmethod
from collections.abc import Mapping
from typing import Any

from quorum.errors import QuorumError
from quorum.models.local.processor import num_threads
from quorum.terminal import said_if_slow


class ServerProcess(ABC):
    """A model on a loopback port, behind a key that only this process knows.

    Args:
        module: runs as the child, and talks to this object through `Parent`.
        name: of the model.
        settings: for the child, which also gets `name`, `key`, `port` and `num_threads`.
    """

    def __init__(self, module: str, name: str, settings: Mapping[str, Any]) -> None:
        self.name, self.api_key, self.url = name, secrets.token_urlsafe(24), ""
        self._module, self._starting = module, threading.Lock()
        self._settings = {**settings, "name": name, "key": self.api_key, "port": 0, "num_threads": num_threads()}
        self._process: subprocess.Popen[bytes] | None = None

    @abstractmethod
    def failure(self, log: str) -> QuorumError:
        """The error to show if the child ends before it is ready."""

    @property
    def is_running(self) -> bool:
        return self._process is not None and self._process.poll() is None

    def start(self) -> None:
        """Load the model, unless it is running. After a crash, the server comes back at the same address.

        Raises:
            QuorumError: the engine cannot load it.
        """
        with self._starting:
            if not self.is_running:
                with said_if_slow(lambda: f"loading {self.name}"):
                    address = self._launch()
                self.url, self._settings["port"] = f"{address}/v1", int(address.rpartition(":")[2])

    async def restarted(self) -> None:
        """Wait for the server, if it has crashed since a request was made."""
        if not self.is_running or self._starting.locked():
            await asyncio.to_thread(self.start)

    def _launch(self) -> str:
        with tempfile.TemporaryFile() as log:
            # In a session of its own, so that Ctrl-C reaches only the parent, which may still finish its requests.
            process = self._process = subprocess.Popen(
                [sys.executable, "-P", "-m", self._module],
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
            if address := process.stdout.readline().decode().strip():
                return address
            exit_code = process.wait()
            log.seek(0)
            raise self.failure(log.read().decode(errors="replace").strip() or f"exit code {exit_code}")


def _end(process: "subprocess.Popen[bytes]") -> None:
    with process:  # closes the pipes, and waits
        process.kill()


class Parent:
    """The `ServerProcess`, as its child sees it. Whatever else the child prints goes to the log."""

    def __init__(self) -> None:
        self.settings: dict[str, Any] = json.loads(sys.stdin.readline())
        self._reply = os.fdopen(os.dup(1), "w")
        os.dup2(2, 1)

    def tell_ready(self, address: str) -> None:
        print(address, file=self._reply, flush=True)

    def wait_for_end(self) -> None:
        sys.stdin.read()
