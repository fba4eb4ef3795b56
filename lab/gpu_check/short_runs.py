"""Run a shipped recipe with other settings, and ask a server with its models for an answer."""

import json
import os
import re
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request
from pathlib import Path
from typing import Any

import yaml  # type: ignore[import-untyped]  # ships no types

from lab.gpu_check.sizes import TRAINERS, Settings

MAX_WAIT_S = 900.0
QUESTION = "Tom has 3 apples and buys 4 more. How many apples does he have?"


def train_command(paper: str, hardware: str, settings: Settings, *, num_gpus: int = 1) -> list[str]:
    """The arguments of `quorum`. The run's folder has the name of its recipe."""
    name = f"{paper}-{hardware}"
    options = [part for key, value in settings.items() for part in ("--set", f"{key}={yaml.safe_dump(value)}")]
    return ["train", TRAINERS[paper], "--config", name, *options, "--gpus", str(num_gpus), "-o", name]


def trained_models(run: Path) -> list[str]:
    """The options that serve what a run has trained, even if that is no better than the model it started from."""
    if (run / "evaluator").is_dir():
        return ["--generator", str(run / "generator"), "--evaluator", str(run / "evaluator")]
    return ["--generator", str(next(run.glob("stages/round-1-model-*/model"), run / "model"))]


def served_answer(run: Path, *, num_samples: int, max_tokens: int) -> dict[str, Any]:
    """Start `quorum serve` with the models of a run, and return its reply to QUESTION."""
    command = [sys.executable, "-m", "quorum", "serve", *trained_models(run), "--set", "port=0"]
    with tempfile.TemporaryDirectory() as state, Path(state, "log").open("w") as log:
        server = subprocess.Popen(command, env={**os.environ, "XDG_STATE_HOME": state}, stderr=log)
        try:
            url = _url_when_ready(server, Path(log.name))
            all_samples = {"n": num_samples, "stop": "none"}  # a model on a CPU would get a race
            body = json.dumps({"question": QUESTION, "max_tokens": max_tokens, **all_samples}).encode()
            request = urllib.request.Request(f"{url}/solve", body, {"Content-Type": "application/json"})
            with urllib.request.urlopen(request, timeout=MAX_WAIT_S) as reply:
                answer: dict[str, Any] = json.load(reply)
            return answer
        finally:
            server.terminate()
            server.wait()


def _url_when_ready(server: "subprocess.Popen[bytes]", log: Path) -> str:
    deadline = time.monotonic() + MAX_WAIT_S
    while server.poll() is None and time.monotonic() < deadline:
        time.sleep(0.2)
        if url := re.search(r"http://127\.0\.0\.1:\d+", log.read_text()):
            try:
                urllib.request.urlopen(f"{url[0]}/readyz", timeout=60).close()
            except urllib.error.HTTPError as loading:
                loading.close()
            except OSError:  # it has just ended, and its log says why
                continue
            else:
                return url[0]
    raise RuntimeError(f"the server did not start:\n{log.read_text()}")
