"""What the server keeps of a request, and who can read it."""

import json
from collections.abc import Iterator
from pathlib import Path

import httpx2 as httpx
import pytest

from tests.processes import HANGS_S, wait_until
from tests.scripted_server import ScriptedServer, scripted_server

ROUTES = ("/v1/solve", "/v1/chat/completions", "/v1/responses")


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("history")


@pytest.fixture(scope="module")
def server(folder: Path) -> Iterator[ScriptedServer]:
    with scripted_server(log_questions=True, default_n=3, history={"url": f"sqlite:///{folder}/solves.db"}) as running:
        yield running


@pytest.fixture
def client(server: ScriptedServer) -> Iterator[httpx.Client]:
    with httpx.Client(base_url=server.url, timeout=HANGS_S) as opened:
        yield opened


def ask(client: httpx.Client, route: str, text: str, **fields: object) -> httpx.Response:
    messages = [{"role": "user", "content": text}]
    bodies = ({"question": text}, {"model": "quorum", "messages": messages}, {"model": "quorum", "input": text})
    return client.post(route, json=bodies[ROUTES.index(route)] | fields)


def log_after(server: ScriptedServer, response: httpx.Response) -> str:
    wait_until(lambda: any(entry.get("request_id") == response.headers["x-request-id"] for entry in server.entries()))
    return "".join(server.log)


def on_disk(folder: Path) -> bytes:
    return b"".join(path.read_bytes() for path in folder.iterdir())


@pytest.mark.parametrize("route", ROUTES)
@pytest.mark.parametrize("stream", [False, True])
def test_store_false_leaves_no_text(
    server: ScriptedServer, client: httpx.Client, folder: Path, route: str, stream: bool
) -> None:
    response = ask(client, route, "Private: 2 + 3?", store=False, stream=stream)
    assert response.status_code == 200
    assert '"id": null' in response.text
    assert "Private" not in client.get("/v1/solves").text + log_after(server, response)
    assert b"Private" not in on_disk(folder)


@pytest.mark.parametrize("route", ROUTES)
@pytest.mark.parametrize("fields", [{}, {"store": True}, {"store": None}])
def test_other_requests_are_stored(client: httpx.Client, route: str, fields: dict[str, object]) -> None:
    text = f"{route} {json.dumps(fields)}: 2 + 3?"
    assert ask(client, route, text, seed=1, store=False).json().get("store", False) is False
    reply = ask(client, route, text, seed=1, **fields).json()
    about = reply.get("quorum", reply)
    assert (about["cached"], reply.get("store", True)) == (False, True)
    assert client.get(f"/v1/solves/{about['id']}").json()["question"] == text


def test_the_errors_of_a_private_request_are_not_quoted(server: ScriptedServer, client: httpx.Client) -> None:
    assert "secret" not in log_after(server, ask(client, "/v1/responses", "fail", store=False))
    assert "secret" in log_after(server, ask(client, "/v1/responses", "fail"))
