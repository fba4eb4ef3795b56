"""`--generator local` on both real engines. A hub on loopback serves SmolLM2-135M under the larger model's names."""

import hashlib
import json
import os
import pty
import re
import shutil
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.request import Request, urlopen

import numpy as np
import psutil
import pytest
from safetensors.numpy import save_file
from tokenizers import Tokenizer

import quorum
from lab.studies.local_verifier.adapters import write_adapter
from quorum.evaluator.local import VERDICT
from quorum.models import local_engine
from quorum.models.llama_cpp import devices
from quorum.models.local import download, model_file
from tests.processes import wait_until, wait_until_ended
from tests.tiny_openvino import HAS_OPENVINO, NOT_X86

MODEL = Path(os.environ.get("QUORUM_TEST_MODELS", "nowhere")) / "smollm2-135m"
WEIGHTS = list(model_file.FILES)[-2]
SMALL_CACHE = "import quorum.models.openvino_engine as other; engine.CONTEXTS, other.CONTEXT = (512,), 512"
QUESTION = "What is 2 + 3?"
pytestmark = pytest.mark.skipif(not MODEL.is_dir(), reason="QUORUM_TEST_MODELS names no folder with smollm2-135m")


class Hub(BaseHTTPRequestHandler):
    def do_HEAD(self):
        content = self.server.files[self.path.rpartition("/")[2]]
        start = int(re.search(r"\d+", self.headers.get("range", "0"))[0])
        self.send_response(206 if start else 200)
        self.send_header("content-length", str(len(content) - start))
        self.send_header("etag", hashlib.sha256(content).hexdigest())
        self.end_headers()
        return memoryview(content)[start:]

    def do_GET(self):
        rest = self.do_HEAD()
        if self.path.endswith(WEIGHTS):
            self.server.sizes.append(len(rest))
            if len(self.server.sizes) == 1:  # the first download stalls half-way
                self.wfile.write(rest[: len(rest) // 2])
                self.rfile.read(1)
                return
        self.wfile.write(rest)

    def log_message(self, *arguments):
        pass


@pytest.fixture(scope="module", params=["llama.cpp", "OpenVINO"])
def engine(request):
    if request.param == "OpenVINO" and not HAS_OPENVINO:
        pytest.skip(NOT_X86)
    return request.param


@pytest.fixture(scope="module")
def hub(engine):
    template = json.loads((MODEL / "tokenizer_config.json").read_bytes())["chat_template"].encode()
    contents = [(MODEL / name).read_bytes() for name in ("config.json", "tokenizer.json")]
    contents += [template, (MODEL / "model.safetensors").read_bytes(), (2).to_bytes(8, "little") + b"{}"]
    with ThreadingHTTPServer(("127.0.0.1", 0), Hub) as server:
        server.files, server.sizes = dict(zip(model_file.FILES, contents, strict=True)), []
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


def environment(cache, hub=None):
    """Without a hub, there is no network."""
    endpoint = {"HF_HUB_OFFLINE": "1"} if hub is None else {"HF_ENDPOINT": f"http://127.0.0.1:{hub.server_port}"}
    kept = {name: value for name, value in os.environ.items() if name != "HF_HUB_OFFLINE"}
    kept["PYTHONPATH"] = str(cache.with_suffix(".site"))
    return {**kept, "XDG_CACHE_HOME": str(cache), "XDG_STATE_HOME": str(cache), **endpoint}


def program(change="pass"):
    """The default weights do not calibrate the small model."""
    imports = "import sys, quorum.cli, quorum.evaluator.local as local, quorum.models.llama_engine as engine"
    raw = "local.DEFAULT_WEIGHTS = local.OPENVINO_WEIGHTS = local.RAW"
    return [sys.executable, "-c", f"{imports}; {raw}; {change}; exit(quorum.cli.main())"]


def command(name, *arguments, change="pass"):
    return [*program(change), name, "--generator", "local", "--max-tokens", "24", *map(str, arguments)]


def install_random_adapter(folder, engine):
    """An adapter of the small model's shape and one engine, for every process that has the folder on its path."""
    folder.mkdir()
    tokens = Tokenizer.from_file(str(MODEL / "tokenizer.json")).encode(VERDICT.lstrip()).ids
    config = {"base_model_name_or_path": str(MODEL), "lora_alpha": 8, "alora_invocation_tokens": tokens}
    (folder / "adapter_config.json").write_text(json.dumps(config))
    weight, layer = np.random.default_rng(0).normal(0, 0.1, (8, 576)), "model.layers.20.self_attn.o_proj"
    factors = {f"{layer}.lora_A.weight": weight, f"{layer}.lora_B.weight": weight.T.copy()}
    save_file(factors, folder / "adapter_model.safetensors")
    path = write_adapter(folder, folder / "verdict.gguf")
    lines = [f"import {model_file.__name__} as m; m.ADAPTER = {str(path)!r}"]
    if engine == "llama.cpp":
        lines.append("import sys; sys.modules['openvino_genai'] = None")
    (folder / "sitecustomize.py").write_text("\n".join(lines))


def run(arguments, env):
    return subprocess.run(arguments, env=env, capture_output=True, text=True)


@pytest.fixture(scope="module")
def first_run(hub, engine, tmp_path_factory):
    """The cache and the output of a first question, after a download and a conversion that were killed."""
    cache = tmp_path_factory.mktemp("cache")
    hashes = {name: hashlib.sha256(content).hexdigest() for name, content in hub.files.items()}
    install_random_adapter(cache.with_suffix(".site"), engine)
    solve = command("solve", QUESTION, "--json", change=f"import {model_file.__name__} as m; m.FILES.update({hashes})")
    with subprocess.Popen(solve, env=environment(cache, hub)) as killed:
        wait_until(lambda: any(part.stat().st_size > 10**8 for part in cache.rglob(f"{WEIGHTS}*.part")))
        killed.kill()
    with subprocess.Popen(solve, env=environment(cache, hub), stderr=subprocess.PIPE, text=True) as killed:
        wait_until(lambda: any(cache.rglob("*.download/SmolLM3*")))
        killed.kill()
        said = killed.stderr.read()
    return cache, said, run(solve, environment(cache))


@pytest.fixture
def offline(first_run):
    return environment(first_run[0])


def test_says_the_size_resumes_and_keeps_only_the_converted_model(hub, engine, first_run):
    cache, said, done = first_run
    assert done.returncode == 0, done.stderr
    assert said.startswith("Downloading HuggingFaceTB/SmolLM3-3B once: 0.3 GB.")
    assert f"runs on the CPU, on {engine}" in done.stderr
    assert hub.sizes[1] < hub.sizes[0] - 10**8
    assert {path.suffix for path in cache.glob("quorum/models/*")} - {".lock"} in ({".gguf"}, {".openvino"})
    solved = json.loads(done.stdout)
    assert (solved["models"]["generator"], solved["degraded"]) == ("SmolLM3-3B", False)
    assert solved["stopped"] is not None


def test_the_converted_model_writes_what_the_original_does(offline, tmp_path):
    problems = tmp_path / "problems.jsonl"
    problems.write_text(json.dumps({"problem": "What is the capital of France?"}) + "\n")
    options = ("--prompt", "problem", "--n", "1", "--temperature", "0", "-o", tmp_path / "rows.jsonl")
    done = run(command("sample", problems, *options), offline)
    assert done.returncode == 0, done.stderr
    assert json.loads((tmp_path / "rows.jsonl").read_text())["generation"].startswith("The capital of France is Paris")


def test_verdicts_come_from_the_cache_and_agree_with_those_on_a_file(offline, engine, tmp_path):
    """A grammar makes the small model give an answer."""
    grammar = json.dumps({"grammar": 'root ::= "The answer is " [4-6] "."'})
    solve = command("solve", QUESTION, "--json", "--n", 2, "--extra-body", grammar)
    solved = json.loads(run(solve, offline).stdout)
    assert (solved["strategy"], solved["models"]["evaluator"]) == ("w.rr", "SmolLM3-3B")
    most = 20 if engine == "llama.cpp" else 20 + 32  # OpenVINO keeps whole blocks of tokens
    usage = solved["usage"]
    assert 0 < usage["evaluator_tokens"] / usage["evaluator_calls"] < most < usage["prompt_tokens"]
    assert json.loads(run([*solve, "--evaluator", "none"], offline).stdout)["strategy"] == "maj1"

    score = next(one["score_max"] for one in solved["clusters"] if solved["sample"] in one["samples"])
    (rows := tmp_path / "rows.jsonl").write_text(
        json.dumps({"id": "a", "sample": 0, "problem": QUESTION, "generation": solved["solution"]})
    )
    without_torch = program("sys.modules['torch'] = None")
    for name, field in (("score", "reward_model_score"), ("rerank", "score")):
        output = tmp_path / f"{name}.jsonl"
        done = run([*without_torch, name, rows, "--evaluator", "local", "-o", output], offline)
        assert done.returncode == 0, done.stderr
        assert json.loads(output.read_text())[field] == pytest.approx(score, abs=0.05)


@pytest.mark.parametrize("more", ["", "--generator local --evaluator local --stop race:2:2 --n 8"])
def test_no_third_sample_starts_if_two_agree(offline, engine, more):
    """A verdict would have to wait for it."""
    if engine != "llama.cpp":
        pytest.skip("does not apply: a verdict waits for no sample")
    grammar = json.dumps({"grammar": 'root ::= "The answer is 5."'})
    all_pass = "local.DEFAULT_WEIGHTS = local.Weights(1, 0, 0)"
    done = run(command("solve", QUESTION, "--json", "--extra-body", grammar, *more.split(), change=all_pass), offline)
    usage = json.loads(done.stdout)["usage"]
    assert (usage["num_samples"], usage["num_cancelled"]) == (2, 0)


def test_eight_samples_start_at_once_and_three_votes_end_the_race(offline, engine):
    if engine != "OpenVINO":
        pytest.skip("does not apply: each sample costs nearly as much as the first")
    grammar = json.dumps({"grammar": 'root ::= "The answer is 5."'})
    usage = json.loads(run(command("solve", QUESTION, "--json", "--extra-body", grammar), offline).stdout)["usage"]
    assert (usage["num_samples"], usage["num_cancelled"]) == (3, 5)


def test_a_terminal_shows_the_text_before_a_sample_ends(offline):
    ours, theirs = pty.openpty()
    shown = b""
    with subprocess.Popen(
        command("solve", QUESTION, "--n", "1"), env=offline, stderr=theirs, stdout=subprocess.DEVNULL
    ):
        os.close(theirs)
        while b" tokens" not in shown:
            shown += os.read(ours, 4096)
    os.close(ours)
    assert re.search(rb"\x1b\[\?7l  sample   0  \S", shown)


def model_servers_of(process):
    children = psutil.Process(process.pid).children(recursive=True)
    return [child for child in children if re.fullmatch(r"quorum\.models\.\w+\.server", child.cmdline()[-1])]


def test_serves_text_as_it_arrives_survives_a_crash_and_leaves_no_process(offline, tmp_path):
    log = tmp_path / "log"
    with log.open("w") as errors, subprocess.Popen(command("serve", "--port", 0), env=offline, stderr=errors) as server:
        try:
            wait_until(lambda: "engine ready" in log.read_text() or server.poll() is not None)
            url = re.search(r"http://127\.0\.0\.1:\d+", log.read_text())[0]

            def post(**body):
                content = json.dumps({"question": QUESTION, **body}).encode()
                with urlopen(Request(f"{url}/solve", content, {"content-type": "application/json"})) as response:
                    return response.read().decode()

            events = re.findall(r"^event: (\w+)", post(stream=True), re.MULTILINE)
            assert events.index("text") < events.index("candidate")
            (child,) = model_servers_of(server)
            child.suspend()  # so that the next request is under way when it dies
            threading.Timer(1, child.kill).start()
            assert json.loads(post(seed=1, strategy="first"))["degraded"] is False
            (child,) = model_servers_of(server)
        finally:
            server.kill()
    wait_until_ended(child.pid)


def test_refuses_files_with_other_hashes(hub, tmp_path):
    done = run(command("solve", QUESTION), environment(tmp_path, hub))
    assert done.returncode == 1
    assert "config.json of HuggingFaceTB/SmolLM3-3B is not the file" in done.stderr


def test_long_samples_wait_for_room_in_the_cache(offline):
    options = (
        "--json",
        "--stop",
        "none",
        "--max-tokens",
        80,
        "--extra-body",
        '{"ignore_eos": true}',
        "--evaluator",
        "none",
    )
    solved = json.loads(run(command("solve", QUESTION, *options, change=SMALL_CACHE), offline).stdout)
    assert (solved["usage"]["completion_tokens"], solved["degraded"]) == (8 * 80, False)


def test_without_a_network_it_says_so(tmp_path):
    done = run(command("solve", QUESTION), environment(tmp_path))
    assert (done.returncode, done.stderr.count("\n")) == (1, 1)
    assert "needs the network once" in done.stderr


@pytest.mark.parametrize(("missing", "why"), [("disk", "GB of disk space"), ("memory", "GiB of memory")])
def test_refuses_before_the_download_what_does_not_fit(missing, why, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    monkeypatch.setattr(model_file, "_described", lambda name: download.HubFile("", name, "", 10**9, ""))
    for module in (devices, local_engine):
        monkeypatch.setattr(module, "available_bytes", lambda: 10**9 if missing == "memory" else 10**10)
    monkeypatch.setattr(local_engine, "uses_openvino", local_engine.uses_openvino.__wrapped__)
    full = shutil.disk_usage(tmp_path)._replace(free=10**9)
    monkeypatch.setattr(shutil, "disk_usage", lambda path: full)
    with pytest.raises(quorum.QuorumError, match=why):
        quorum.solve(QUESTION, generator="local")


def test_a_run_with_the_defaults_of_version_0_6_continues(offline, tmp_path):
    (problems := tmp_path / "problems.jsonl").write_text(json.dumps({"id": "a", "problem": QUESTION}))
    sample = command("sample", problems, "--n", 1, "-o", output := tmp_path / "samples.jsonl")
    assert run([*sample, "--top-k", "0"], offline).returncode == 0
    written = output.read_bytes()
    again = run(sample, offline)
    assert (again.returncode, output.read_bytes()) == (0, written), again.stderr
    assert "--top-k 0 (now 5)" in run([*sample, "--top-k", "5"], offline).stderr
