"""The scripts in examples/ run as their docstrings say."""

import ast
import gzip
import json
import os
import socket
import subprocess
import sys
from pathlib import Path
from urllib.error import HTTPError
from urllib.request import Request, urlopen

import pytest

from quorum.demo import DEMO_SAMPLES
from tests.processes import wait_until
from tests.stand_in import stand_in
from tests.tiny_models import save_tiny_model

EXAMPLES = Path(__file__).parents[2] / "examples"


@pytest.fixture(autouse=True)
def samples(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("samples.jsonl").write_bytes(b"".join(gzip.decompress(DEMO_SAMPLES.read_bytes()).splitlines(True)[: 20 * 16]))


def command(name, *arguments):
    return [sys.executable, str(EXAMPLES / name), *map(str, arguments)]


@pytest.mark.parametrize("path", sorted(EXAMPLES.glob("*.py")), ids=lambda path: path.name)
def test_imports_only_the_public_api(path):
    nodes = list(ast.walk(ast.parse(path.read_text())))
    modules = {node.module for node in nodes if isinstance(node, ast.ImportFrom)}
    modules |= {alias.name for node in nodes if isinstance(node, ast.Import) for alias in node.names}
    assert modules - sys.stdlib_module_names <= {"quorum", "quorum.cli"}


def test_sample_score_rerank():
    with stand_in() as url:
        printed = subprocess.check_output(command("sample_score_rerank.py", url, f"verdicts:{url}"), text=True)
    assert [line.partition(",")[0] for line in printed.splitlines()] == [
        "majority: 31",
        "best-of-n: 31",
        "weighted: 31",
    ]


def test_measure_verifier():
    assert "W.RR" in subprocess.check_output(command("measure_verifier.py", "samples.jsonl"), text=True)
    assert json.loads(Path("report/report.json").read_text())["num_problems"] == 20


def test_train_and_serve(tmp_path):
    model = save_tiny_model(tmp_path / "model", max_position_embeddings=2048)
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    arguments = command("train_and_serve.py", "samples.jsonl", model, "--set", "run.epochs=0.1")
    server = subprocess.Popen(arguments, env={**os.environ, "QUORUM_SERVE_PORT": str(port)})

    def is_ready():
        assert server.poll() is None
        try:
            with urlopen(f"http://127.0.0.1:{port}/readyz"):
                return True
        except HTTPError as loading:
            loading.close()
            return False
        except OSError:
            return False

    try:
        wait_until(is_ready)
        asked = {"question": "What is 3 * 4?", "answer": "3 * 4 = 12"}
        headers = {"content-type": "application/json"}
        with urlopen(Request(f"http://127.0.0.1:{port}/verify", json.dumps(asked).encode(), headers)) as response:
            assert 0 < json.load(response)["confidence"] < 1
    finally:
        server.terminate()
        server.wait()
