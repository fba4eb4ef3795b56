"""Each server gets its own API key, and no key is shown or stored."""

import contextlib
import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

import quorum
from quorum.cli import main
from quorum.models.names import split_connections
from quorum.models.remote.api_keys import PROVIDERS, default_key, headers_for, recorded_name, split_key

OPENAI, ROUTER = "https://api.openai.com/v1#gpt", "https://openrouter.ai/api/v1#qwen"
A, B = "http://127.0.0.1:1#a", "http://127.0.0.1:2#b"
KEY = "sk-of-openai"


@pytest.fixture(autouse=True)
def keys(monkeypatch):
    for variable in (*PROVIDERS.values(), "OPENAI_BASE_URL", "OPENAI_CUSTOM_HEADERS"):
        monkeypatch.delenv(variable, raising=False)
    monkeypatch.setenv("OPENAI_API_KEY", KEY)
    monkeypatch.setenv("LAB_KEY", "key-of-the-lab")


def keys_of(*names):
    """The key that each server of a job gets."""
    places = [split_key(one) for name in names for one in name.split(" + ")]
    return [key or default_key(place[place.index("http") :]) for place, key in places]


@pytest.mark.parametrize(
    ("names", "expected"),
    [
        ([A], ["none"]),
        ([ROUTER], ["none"]),
        (["https://llm.example.com/v1"], ["none"]),
        (["http://api.openai.com/v1"], ["none"]),
        (["https://api.openai.com:8443/v1"], ["none"]),
        (["https://api.openai.com.example.com/v1"], ["none"]),
        (["https://api.openai.com@example.com/v1"], ["none"]),
        (["https://example.com/api.openai.com"], ["none"]),
        (["https://API.openai.com:443/v1"], [KEY]),
        ([f"{ROUTER} + {OPENAI}"], ["none", KEY]),
        ([A, f"verdicts:{OPENAI} + {B}"], ["none", KEY, "none"]),
        ([f"{A}#key=LAB_KEY", B], ["key-of-the-lab", "none"]),
        ([f"{A}#key=OPENAI_API_KEY", B], [KEY, "none"]),
    ],
)
def test_who_gets_the_key(names, expected):
    assert keys_of(*names) == expected


def test_a_provider_gets_its_usual_variable(monkeypatch):
    monkeypatch.setenv("OPENROUTER_API_KEY", "of-the-router")
    assert keys_of(ROUTER, OPENAI) == ["of-the-router", KEY]
    assert keys_of(ROUTER.replace("https:", "http:")) == ["none"]


def test_the_key_belongs_to_the_base_url_of_the_environment(monkeypatch):
    monkeypatch.setenv("OPENAI_BASE_URL", "http://127.0.0.1:2/v1")
    assert keys_of(A, B) == ["none", KEY]
    assert keys_of(A) == keys_of(OPENAI) == ["none"]


def test_a_key_in_place_of_its_variable_is_refused_and_not_shown():
    with pytest.raises(quorum.InputError, match="no such variable") as caught:
        split_key(f"{A}#key=sk-abc123")
    assert "sk-abc123" not in str(caught.value)


def test_settings_have_neither_passwords_nor_variables():
    assert recorded_name(f"http://me:secret@host#a#key=LAB_KEY + {B}") == f"http://host#a + {B}"


@contextlib.contextmanager
def served(*, status=200, redirect=None):
    """The URL of a server that answers 7, or repeats the key in an error, and the keys that it has got."""
    got = set()

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers.get("content-length", 0)))
            got.add(key := self.headers.get("authorization", "").partition(" ")[2])
            got.update(self.headers.get_all("x-api-key", ()))
            choice = {"message": {"content": r"\boxed{7} Verdict: correct"}, "finish_reason": "stop"}
            reply = {"data": [{"id": "m"}], "choices": [choice], "usage": {"prompt_tokens": 1, "completion_tokens": 1}}
            body = json.dumps(reply if status == 200 else {"error": {"message": f"wrong key {key}"}}).encode()
            self.send_response(307 if redirect and not self.path.startswith(redirect) else status)
            self.send_header("location", f"{redirect}{self.path}")
            self.send_header("content-type", "application/json")
            self.send_header("content-length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        do_GET = do_POST

        def log_message(self, *_):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}", got
        server.shutdown()


def test_two_generators_get_their_own_keys_and_no_file_has_one(tmp_path):
    (tmp_path / "p.jsonl").write_text('{"problem": "3 + 4?"}\n')
    with served() as (first, got_first), served() as (second, got_second):
        generators = ["--generator", f"{first}#m#key=OPENAI_API_KEY", "--generator", f"{second}#m"]
        assert (
            main(["sample", str(tmp_path / "p.jsonl"), *generators, "--n", "2", "-o", str(tmp_path / "s.jsonl")]) == 0
        )
    assert (got_first, got_second) == ({KEY}, {"none"})
    assert not any(KEY in path.read_text() for path in tmp_path.iterdir())


def test_generator_and_evaluator_get_their_own_keys():
    with served() as (first, got_first), served() as (second, got_second):
        assert quorum.solve("3 + 4?", generator=first, evaluator=f"verdicts:{second}#key=LAB_KEY", n=2).answer == "7"
    assert (got_first, got_second) == ({"none"}, {"key-of-the-lab"})


@pytest.mark.parametrize(("option", "code"), [("--generator", 2), ("--evaluator", 0)])
def test_a_key_that_a_server_repeats_is_not_shown(option, code, capsys):
    with served() as (working, _), served(status=401) as (url, got):
        model = f"{url}#m#key=OPENAI_API_KEY"
        generator = [] if option == "--generator" else ["--generator", working]
        assert main(["solve", "3 + 4?", "--n", "2", *generator, option, model]) == code
    said = "".join(capsys.readouterr())
    assert got == {KEY}
    assert KEY not in said
    assert "wrong key ***" in said


def test_a_server_that_wants_a_key_gets_none_and_the_error_says_how_to_pass_one(capsys):
    with served(status=401) as (url, got):
        assert main(["solve", "3 + 4?", "--generator", url]) == 2
    assert got == {"none"}
    assert "URL#MODEL#key=VARIABLE" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("key", "expected"), [(None, "Bearer of-the-gateway"), ("mine", "Bearer mine"), ("none", "Bearer none")]
)
def test_headers_of_the_environment_go_only_to_the_base_url(key, expected, monkeypatch):
    monkeypatch.setenv("OPENAI_CUSTOM_HEADERS", "Authorization: Bearer of-the-gateway\nX-Api-Key: secret-too")
    monkeypatch.setenv("OPENAI_ORG_ID", "org")
    monkeypatch.setenv("OPENAI_BASE_URL", "https://gateway.example:443/v1")
    own = headers_for("https://Gateway.example/v1", key)
    assert (own["authorization"], own["x-api-key"], own["openai-organization"]) == (expected, "secret-too", "org")
    for other in ("http://gateway.example/v1", "https://gateway.example:8443/v1", "https://api.openai.com/v1"):
        assert headers_for(other, key) == {"authorization": f"Bearer {key or 'none'}"}


@pytest.mark.parametrize("user", ["", "ann:password@"])
def test_no_key_follows_a_redirect_to_another_server(user, monkeypatch):
    with served() as (second, got_second), served(redirect=second) as (first, got_first):
        monkeypatch.setenv("OPENAI_BASE_URL", first)
        monkeypatch.setenv("OPENAI_CUSTOM_HEADERS", "X-Api-Key: of-the-gateway")
        assert quorum.solve("3 + 4?", generator=first.replace("//", f"//{user}"), n=2).answer == "7"
    assert got_first == {"YW5uOnBhc3N3b3Jk" if user else KEY, "of-the-gateway"}
    assert got_second == {""}


def test_a_key_follows_a_redirect_within_its_server():
    with served(redirect="/new") as (url, got):
        assert quorum.solve("3 + 4?", generator=f"{url}#m#key=OPENAI_API_KEY", n=2).answer == "7"
    assert got == {KEY}


@pytest.mark.parametrize("end", ["#connections=64#key=LAB_KEY", "#key=LAB_KEY#connections=64"])
def test_connections_may_stand_beside_a_key(end):
    assert (split_connections(A + end)[1], split_key(A + end), recorded_name(A + end)) == (64, (A, "key-of-the-lab"), A)
    with pytest.raises(quorum.InputError, match="`connections` must be at least 1; got 'many'"):
        split_connections(f"{A}#connections=many")


def test_another_machine_is_reached_through_the_proxy(monkeypatch):
    with served() as (proxy, got):
        monkeypatch.setenv("http_proxy", proxy)
        monkeypatch.setenv("no_proxy", "other.invalid")
        assert quorum.solve("3 + 4?", generator="http://model.invalid/v1#m#key=OPENAI_API_KEY", n=2).answer == "7"
    assert got == {KEY}
