"""`quorum serve`, as a user types it: what cannot be served, and a real model from the command to the answer."""

import json
import os
import subprocess
import sys
from pathlib import Path

import httpx2 as httpx
import pytest

from quorum.cli import main
from quorum.installation import install_command
from quorum.loading.serving import NamedModels
from tests.processes import HANGS_S
from tests.tiny_models import save_tiny_model


def quorum_serve(*arguments: str, **environment: str) -> subprocess.Popen[str]:
    return subprocess.Popen(
        [sys.executable, "-m", "quorum", "serve", "--port", "0", *arguments],
        env={**os.environ, "OMP_NUM_THREADS": "1", "QUORUM_SERVE_HISTORY__ENABLED": "false", **environment},
        stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
    )  # fmt: skip


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (("--generator", "./nowhere"), "no such folder"),
        (
            ("--generator", "openai:http://a/v1#m", "--device", "cpu"),
            "--device cpu has no effect on",
        ),
        (("--host", "0.0.0.0"), "other machines can reach 0.0.0.0"),
        (("--set", "max_activ=1"), "Did you mean max_active"),
    ],
    ids=["model", "device", "keys", "setting"],
)
def test_invalid_options_fail_before_the_server_starts(
    arguments: tuple[str, ...], message: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr("quorum.server.app.serve", None)
    monkeypatch.setenv("QUORUM_SERVE_HISTORY__ENABLED", "false")
    assert main(["serve", *arguments]) == 2
    assert message in capsys.readouterr().err


def test_stops_if_a_package_is_missing(tmp_path: Path) -> None:
    (tmp_path / "aiohttp.py").write_text("raise ModuleNotFoundError(name='aiohttp')")
    done = quorum_serve("--generator", "http://127.0.0.1:9/v1#m", PYTHONPATH=str(tmp_path))
    _, errors = done.communicate(timeout=HANGS_S)
    assert done.returncode == 1
    assert errors.splitlines()[-1] == f"quorum: aiohttp is not installed. Run: {install_command('api')}"


def test_stops_if_a_library_fails(tmp_path: Path) -> None:
    (tmp_path / "vllm.py").write_text("raise RuntimeError('no GPU')")
    folder = save_tiny_model(tmp_path / "model")
    done = quorum_serve("--generator", f"vllm:{folder}", PYTHONPATH=str(tmp_path))
    _, errors = done.communicate(timeout=HANGS_S)
    assert done.returncode == 1
    assert errors.endswith("quorum: RuntimeError('no GPU')\n")


def test_a_damaged_model_is_an_error(tmp_path: Path) -> None:
    """Which ends the server, as above."""
    folder = save_tiny_model(tmp_path / "model")
    (folder / "model.safetensors").write_bytes(b"no weights")
    with pytest.raises(Exception, match="deserializing header"):
        NamedModels(str(folder), None)()


def test_serves_a_real_model(tmp_path: Path) -> None:
    """From the command to the answer, with weights; the samples are those that `quorum solve` draws."""
    generator, evaluator = (str(save_tiny_model(tmp_path / kind, seed=i)) for i, kind in enumerate("ab"))
    serving = quorum_serve("--generator", generator, "--evaluator", evaluator)
    assert serving.stderr is not None
    try:
        url = serving.stderr.readline().split()[1]
        assert "ready\n" in serving.stderr  # reads up to that line; polling would fill the pipe with its log
        assert httpx.get(f"{url}/readyz", timeout=HANGS_S).status_code == 200
        ask = {"question": "What is 2 + 3?", "n": 4, "max_tokens": 16, "return_candidates": True}
        fields = httpx.post(f"{url}/solve", json=ask, timeout=HANGS_S).json()
        assert fields["usage"]["num_samples"] == 4
        assert fields["usage"]["prompt_tokens"] > 5
        assert fields["models"] == {"generator": generator, "evaluator": evaluator}
        long = httpx.post(f"{url}/solve", json={**ask, "question": "7 " * 2000}, timeout=HANGS_S)
        assert long.status_code == 422
        assert "context" in long.json()["detail"]
    finally:
        serving.terminate()
        _, log = serving.communicate(timeout=HANGS_S)
    assert serving.returncode == 0
    assert [json.loads(line)["status"] for line in log.splitlines() if '"route": "/solve"' in line] == [200, 422]
