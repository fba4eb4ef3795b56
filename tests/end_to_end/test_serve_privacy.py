"""What the server keeps of a request, and who can read it."""

import json
import os
import re
import socket
import sys
from collections.abc import Iterator
from pathlib import Path

import httpx2 as httpx
import pytest

from quorum.server.history import access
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


def test_a_deleted_solve_is_gone(client: httpx.Client, folder: Path) -> None:
    kept, deleted = (ask(client, "/v1/solve", text).json()["id"] for text in ("Kept?", "Regretted?"))
    assert [client.delete(f"/v1/solves/{deleted}").status_code for _ in range(2)] == [200, 404]
    assert [client.get(f"/v1/solves/{id}").status_code for id in (kept, deleted)] == [200, 404]
    assert b"Regretted" not in on_disk(folder)
    assert [ask(client, "/v1/solve", text).json()["cached"] for text in ("Kept?", "Regretted?")] == [True, False]


def status_as_another_account(server: ScriptedServer, request: str) -> int:
    os.seteuid(65534)  # a socket belongs to the account that creates it
    try:
        connection = socket.socket()
    finally:
        os.seteuid(0)
    with connection:
        connection.connect(("127.0.0.1", server.port))
        connection.sendall(f"{request} HTTP/1.1\r\nhost: localhost\r\n\r\n".encode())
        return int(connection.recv(4096).split()[1])


@pytest.mark.skipif(os.geteuid() != 0, reason="does not apply: only root can act as another account")
def test_other_accounts_cannot_use_the_history(server: ScriptedServer, client: httpx.Client) -> None:
    path = f"/v1/solves/{ask(client, '/v1/solve', 'Mine?').json()['id']}"
    requests = ("GET /v1/solves", f"GET {path}", f"DELETE {path}", "GET /v1/models")
    assert [status_as_another_account(server, request) for request in requests] == [403, 403, 403, 200]
    assert client.get(path).status_code == 200
    assert "#token=" not in "".join(server.log)


def test_the_token_opens_the_history_through_a_proxy() -> None:
    with scripted_server(hosts=["127.0.0.1"]) as server:
        (token,) = re.findall(rf"{server.url}/#token=(\S+)", "".join(server.log))
        with httpx.Client(headers={"x-forwarded-for": "192.0.2.1"}, timeout=HANGS_S) as proxy:
            asked = [{}, *({"authorization": f"Bearer {given}"} for given in (token[:-1], token))]
            assert [proxy.get(f"{server.url}/v1/solves", headers=one).status_code for one in asked] == [403, 403, 200]


@pytest.mark.skipif(sys.platform != "linux", reason="does not apply: only Linux tells whose a socket is")
@pytest.mark.parametrize(("host", "asked"), [("127.0.0.1",) * 2, ("::1",) * 2, ("127.0.0.1", "::ffff:127.0.0.1")])
def test_a_socket_is_ours_until_it_is_closed(host: str, asked: str) -> None:
    try:
        listening = socket.create_server((host, 0), family=socket.AF_INET6 if ":" in host else socket.AF_INET)
        connection = socket.create_connection((asked, listening.getsockname()[1]))
    except OSError:
        pytest.skip("does not apply: no IPv6")
    accepted, peer = listening.accept()
    with listening, accepted:
        ends = peer[:2], accepted.getsockname()[:2]
        assert access.is_own_socket(*ends)
        connection.close()
        assert not access.is_own_socket(*ends)


def test_the_token_is_shown_where_the_system_does_not_tell_accounts(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(access, "TABLES", (Path("/nowhere"),))
    with socket.create_server(("127.0.0.1", 0)) as listening:
        assert access.shows_token(listening, has_remote_users=False)
