"""Runs a real server with scripted models in a separate process."""

import contextlib
import json
import os
import re
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tests.processes import wait_until

ROOT = Path(__file__).parents[1]


@dataclass
class ScriptedServer:
    """A running server."""

    process: subprocess.Popen[str]
    url: str
    log: list[str]

    @property
    def port(self) -> int:
        return int(self.url.rpartition(":")[2])

    @property
    def pid(self) -> int:
        return self.process.pid

    def entries(self) -> list[dict[str, Any]]:
        """The log."""
        return [json.loads(line) for line in self.log if line.startswith("{")]

    def ready(self) -> list[dict[str, Any]]:
        """The log entries of the worker processes, written when each became ready."""
        return [entry for entry in self.entries() if entry["event"] in ("engine ready", "text process started")]

    def engine_pid(self) -> int:
        """The process that runs the models."""
        return int([entry for entry in self.ready() if entry["generator"]][-1]["pid"])


@contextlib.contextmanager
def scripted_server(
    *, has_evaluator: bool = True, module: str = "tests.serve_scripted", **settings: Any
) -> Iterator[ScriptedServer]:
    """Run a module that serves scripted models on a free port while the block runs."""
    with tempfile.TemporaryDirectory() as folder:
        history = {"url": f"sqlite:///{folder}/solves.sqlite", **settings.pop("history", {})}
        arguments = json.dumps({"port": 0, "history": history, **settings})
        environment = {**os.environ, "OMP_NUM_THREADS": "1"}
        process = subprocess.Popen(
            [sys.executable, "-m", module, arguments, *([] if has_evaluator else ["no evaluator"])],
            cwd=ROOT, env=environment, stderr=subprocess.PIPE, text=True,
        )  # fmt: skip
        assert process.stderr is not None
        server = ScriptedServer(process, "", [])
        reader = threading.Thread(target=_collect, args=(process.stderr, server.log))
        reader.start()
        try:
            wait_until(lambda: len(server.ready()) == 2 or process.poll() is not None)  # for the models and for texts
            assert process.poll() is None, "the server did not start:\n" + "\n".join(server.log)
            server.url = re.findall(r"serving (\S+)", "\n".join(server.log))[0]
            yield server
        finally:
            process.kill()
            process.wait()
            reader.join()
            process.stderr.close()


def _collect(lines: Any, log: list[str]) -> None:
    with contextlib.suppress(ValueError):
        for line in iter(lines.readline, ""):
            log.append(line)
