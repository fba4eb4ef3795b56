"""`--generator FILE.gguf` with the real llama.cpp, and downloads from a hub on loopback. Grammars make the answers."""

import hashlib
import json
import os
import re
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.request import Request, urlopen

import pytest

from quorum.errors import InputError, QuorumError
from quorum.loading.by_name import load_generator
from quorum.models import Request as SampleRequest
from quorum.models import SamplingParams
from quorum.models.local.download import HubFile, download
from quorum.models.managed_engine import MAX_REASONING_TOKENS
from quorum.models.protocols import MAX_CHAT_TOKENS
from tests.processes import wait_until
from tests.tiny_gguf import TEMPLATE, THINKING_TEMPLATE, write_tiny_gguf

QUESTION = "What is 2 + 3?"
ANSWERS = ("--extra-body", json.dumps({"grammar": 'root ::= "The answer is 5."'}))
COMMIT = 40 * "a"
PADDING = {"general.description": " " * 25_000_000}  # the hub's client writes ten megabytes at a time


@pytest.fixture(autouse=True)
def own_folders(tmp_path, monkeypatch):
    for variable in ("XDG_CACHE_HOME", "XDG_STATE_HOME", "HF_HOME"):
        monkeypatch.setenv(variable, str(tmp_path / variable))
    for variable in ("HF_HUB_CACHE", "OLLAMA_HOST"):
        monkeypatch.delenv(variable, raising=False)
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    monkeypatch.setenv("QUORUM_THREADS", "1")


def command(*arguments):
    return [sys.executable, "-m", "quorum", *map(str, arguments)]


def run(*arguments, env=None):
    return subprocess.run(command(*arguments), env=env, capture_output=True, text=True)


def solve(generator, *more, env=None):
    return run("solve", QUESTION, "--generator", generator, "--json", *ANSWERS, *more, env=env)


def test_a_file_gets_a_race_and_no_evaluator(tmp_path):
    done = solve(write_tiny_gguf(tmp_path / "my model.gguf"))
    assert done.returncode == 0, done.stderr
    solved = json.loads(done.stdout)
    assert (solved["answer"], solved["models"]["generator"], solved["models"]["evaluator"]) == ("5", "my model", None)
    assert solved["stopped"] is not None
    assert solved["usage"]["num_samples"] < 8


def test_serves_a_file(tmp_path):
    log, serve = tmp_path / "log", command("serve", "--port", 0, "--generator", write_tiny_gguf(tmp_path / "a.gguf"))
    with log.open("w") as errors, subprocess.Popen([*serve, *ANSWERS], stderr=errors) as server:
        try:
            wait_until(lambda: "engine ready" in log.read_text() or server.poll() is not None)
            url = re.search(r"http://127\.0\.0\.1:\d+", log.read_text())[0]
            content = json.dumps({"question": QUESTION}).encode()
            with urlopen(Request(f"{url}/solve", content, {"content-type": "application/json"})) as response:
                solved = json.load(response)
        finally:
            server.terminate()
    assert (solved["answer"], solved["degraded"]) == ("5", False)
    assert solved["stopped"] is not None


def test_two_files_take_turns_and_a_changed_file_is_not_resumed(tmp_path):
    write_tiny_gguf(tmp_path / "big.gguf", tensors_per_part=4)
    small, rows = write_tiny_gguf(tmp_path / "small.gguf", template=None), tmp_path / "rows.jsonl"
    (problems := tmp_path / "problems.jsonl").write_text(json.dumps({"problem": QUESTION}))
    models = ("--generator", tmp_path / "big-00002-of-00003.gguf", "--generator", small)
    done = run("sample", problems, *models, "--n", 2, *ANSWERS, "-o", rows)
    assert done.returncode == 0, done.stderr
    drawn = {(row["model"], row["prompt"].partition("-")[0]) for row in map(json.loads, rows.read_text().splitlines())}
    assert drawn == {("big", "boxed"), ("small", "solution")}
    write_tiny_gguf(small, template=None, sizes={"context_length": 512})
    assert "--overwrite" in run("sample", problems, *models, "--n", 2, *ANSWERS, "-o", rows).stderr


def test_reasoning_follows_the_switch_of_the_template(tmp_path):
    engine = load_generator(str(write_tiny_gguf(tmp_path / "a.gguf", template=THINKING_TEMPLATE)))
    switches = [{"chat_template_kwargs": {"enable_thinking": is_on}} for is_on in (True, False)]
    limits = [engine.token_limit(SamplingParams(extra_body=switch)) for switch in switches]
    assert limits == [MAX_REASONING_TOKENS, MAX_CHAT_TOKENS]
    params = SamplingParams(extra_body={"grammar": 'root ::= "Is it 4? No.\\n</think>\\n\\nIt is 5."'})
    (sample,) = engine.sample([SampleRequest(QUESTION, (0,))], params)
    assert (sample.reasoning.strip(), sample.text) == ("Is it 4? No.", "It is 5.")


@pytest.mark.parametrize(("says", "reasons"), [("<think>Hm", True), ("Sure", False)])
def test_the_model_is_asked_whether_it_reasons(says, reasons, tmp_path):
    """The first template has no marker, as that of MiniMax-M1. The second has one that is off, as Granite's."""
    template = TEMPLATE if reasons else "{% if thinking %}Write between <think> and </think>.{% endif %}" + TEMPLATE
    engine = load_generator(str(write_tiny_gguf(tmp_path / "a.gguf", template=template, says=says)))
    assert engine.token_limit(SamplingParams()) == (MAX_REASONING_TOKENS if reasons else MAX_CHAT_TOKENS)


def test_a_sample_ends_with_the_context_of_the_file(tmp_path):
    engine = load_generator(str(write_tiny_gguf(tmp_path / "a.gguf", sizes={"context_length": 256})))
    params = SamplingParams(extra_body={"grammar": "root ::= [0-9]{999}"})
    drawn = list(engine.sample([SampleRequest(QUESTION, tuple(range(12)))], params))
    assert {(one.finish_reason, one.num_prompt_tokens + one.num_tokens) for one in drawn} == {("length", 256)}


def test_a_file_turns_on_no_penalty_for_repeating(tmp_path):
    engine = load_generator(str(write_tiny_gguf(tmp_path / "a.gguf", fields={"general.sampling.penalty_repeat": 1.5})))
    (reply,) = engine.forward(
        {"messages": [{"role": "user", "content": "Hi"}], "grammar": 'root ::= "5"', "verbose": True}
    )
    assert reply["__verbose"]["generation_settings"]["repeat_penalty"] == 1


def test_what_llama_cpp_cannot_run_is_explained(tmp_path):
    with pytest.raises(QuorumError, match=r"unknown model architecture.*newer than Quorum's llama.cpp"):
        load_generator(str(write_tiny_gguf(tmp_path / "new.gguf", architecture="llama99")))
    with pytest.raises(InputError, match="no chat template"):
        load_generator(str(write_tiny_gguf(tmp_path / "base.gguf", template=None)), chat=True)


def test_a_file_that_is_larger_than_the_memory_is_refused_before_the_server_starts(tmp_path):
    os.truncate(path := write_tiny_gguf(tmp_path / "huge.gguf"), 2**43)  # the disk stores no holes
    done = run("serve", "--port", 0, "--generator", path)
    assert (done.returncode, done.stderr.count("\n")) == (1, 1)
    assert "huge needs 8192.5 GiB of memory" in done.stderr


class Hub(BaseHTTPRequestHandler):
    """The two routes of Hugging Face that a download uses. `stalls` makes the next large one stop half-way."""

    def do_GET(self):
        files = self.server.files
        if "/owner/tiny-GGUF" not in self.path:
            return self.answer(404, b"{}", {"x-error-code": "RepoNotFound"})
        if self.path.startswith("/api/models/"):
            siblings = [{"rfilename": name, "size": len(files[name]), "lfs": self.server.lfs[name]} for name in files]
            return self.answer(200, json.dumps({"id": "owner/tiny-GGUF", "sha": COMMIT, "siblings": siblings}).encode())
        if self.server.is_gated:
            return self.answer(403, b"{}", {"x-error-code": "GatedRepo"})
        start = int(re.search(r"\d+", self.headers.get("range", "0"))[0])
        self.server.starts.append(start)
        return self.answer(206 if start else 200, files[self.path.partition(f"/resolve/{COMMIT}/")[2]][start:])

    def answer(self, status, content, headers=None):
        self.send_response(status)
        for name, value in {"content-length": len(content), **(headers or {})}.items():
            self.send_header(name, str(value))
        self.end_headers()
        if self.server.stalls and len(content) > 10**6:
            self.server.stalls = False
            self.wfile.write(content[: len(content) // 2])
            self.rfile.read(1)
        else:
            self.wfile.write(content)

    def log_message(self, *arguments):
        pass


@pytest.fixture
def hub(tmp_path):
    (folder := tmp_path / "hub/F32").mkdir(parents=True)
    write_tiny_gguf(folder / "tiny-F32.gguf", tensors_per_part=6)
    write_tiny_gguf(folder.parent / "tiny-Q4_K_M.gguf", fields=PADDING)
    with ThreadingHTTPServer(("127.0.0.1", 0), Hub) as server:
        server.files = {
            str(path.relative_to(folder.parent)): path.read_bytes() for path in folder.parent.rglob("*.gguf")
        }
        server.lfs = {
            name: {"sha256": hashlib.sha256(content).hexdigest(), "size": len(content), "pointerSize": 134}
            for name, content in server.files.items()
        }
        server.starts, server.stalls, server.is_gated = [], False, False
        server.env = {**os.environ, "HF_HUB_OFFLINE": "0", "HF_ENDPOINT": f"http://127.0.0.1:{server.server_port}"}
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


def test_a_download_resumes_and_then_works_offline(hub, tmp_path):
    name, hub.stalls = "owner/tiny-GGUF:Q4_K_M", True
    with subprocess.Popen(command("solve", QUESTION, "--generator", name), env=hub.env) as killed:
        wait_until(lambda: any(part.stat().st_size > 10**6 for part in tmp_path.rglob("*.part")))
        killed.kill()
    done = solve(name, env=hub.env)
    assert done.stderr.startswith(f"Downloading {name} once"), done.stderr
    assert hub.starts[0] == 0 < hub.starts[1]
    offline = solve("hf.co/owner/tiny-GGUF")
    assert [json.loads(one.stdout)["models"]["generator"] for one in (done, offline)] == ["tiny-Q4_K_M"] * 2
    assert "needs the network once" in solve("owner/tiny-GGUF:F32").stderr


def test_a_bare_name_falls_back_to_another_file_and_then_works_offline(hub):
    del hub.files["tiny-Q4_K_M.gguf"]
    runs = [solve("hf.co/owner/tiny-GGUF:latest", env=hub.env), solve("owner/tiny-GGUF")]
    assert [json.loads(one.stdout)["models"]["generator"] for one in runs] == ["tiny-F32"] * 2


def test_a_file_that_is_too_large_for_http_goes_to_the_client_of_the_hub(tmp_path, monkeypatch):
    def hf_hub_download(repository, path, *, revision, local_dir):
        (local_dir / path).parent.mkdir(parents=True)
        (local_dir / path).write_text(f"{repository} at {revision}")
        return local_dir / path

    monkeypatch.setattr("huggingface_hub.hf_hub_download", hf_hub_download)
    (folder := tmp_path / "models").mkdir()
    download([HubFile("o/n", "m.gguf", "", 63 * 10**9, "v", source=("MXFP4/m.gguf", "abc"))], folder)
    assert [(path.name, path.read_text()) for path in folder.iterdir()] == [("m.gguf", "o/n at abc")]


def test_downloads_all_parts_and_no_other_file(hub):
    assert json.loads(solve("owner/tiny-GGUF:f32", env=hub.env).stdout)["answer"] == "5"
    assert len(hub.starts) == 2


def test_uses_a_file_in_the_cache_of_the_hub(tmp_path):
    (folder := tmp_path / f"HF_HOME/hub/models--owner--tiny-GGUF/snapshots/{COMMIT}").mkdir(parents=True)
    (folder / "tiny-Q8_0.gguf").symlink_to(write_tiny_gguf(tmp_path / "blob"))
    assert json.loads(solve("owner/tiny-GGUF:Q8_0").stdout)["models"]["generator"] == "tiny-Q8_0"


@pytest.mark.parametrize(
    ("name", "fault", "message"),
    [
        ("owner/other-GGUF:Q4_0", None, "no repository owner/other-GGUF"),
        ("llama3.2", None, "model of Ollama, write http://127.0.0.1:11434#llama3.2"),
        ("owner/tiny-GGUF:Q4_0", None, "Available: F32, Q4_K_M"),
        ("owner/tiny-GGUF", "gated", "set HF_TOKEN"),
        ("owner/tiny-GGUF", "damaged", "not the file that was expected"),
    ],
)
def test_a_failed_download_says_why_and_keeps_no_model(name, fault, message, hub, tmp_path):
    hub.is_gated = fault == "gated"
    if fault == "damaged":
        hub.files["tiny-Q4_K_M.gguf"] = hub.files["tiny-Q4_K_M.gguf"][:-1] + b"\x01"
    done = solve(name, env=hub.env)
    assert message in done.stderr.splitlines()[-1]
    assert not list((tmp_path / "XDG_CACHE_HOME").rglob("*.gguf"))
