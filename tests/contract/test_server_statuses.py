"""Every documented status really occurs. The hostile requests check that no undocumented one does."""

import asyncio
import hashlib
import os
import signal
import socket
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import httpx2 as httpx
import pytest

from quorum.server.app import create_app
from quorum.server.settings import ServeSettings
from tests.api_description import DOCUMENT, PATHS, statuses
from tests.contract.conftest import KEYS
from tests.processes import HANGS_S
from tests.scripted_models import Scripted
from tests.scripted_server import ScriptedServer, scripted_server
from tests.slow_job import descendants

pytestmark = pytest.mark.slow

CANDIDATES = [{"text": "so it is \\boxed{5}"}, {"text": "#### 6"}]
BODIES: dict[str, dict[str, Any]] = {  # valid requests that each need a worker process
    "/v1/solve": {"question": "2 + 3", "n": 1},
    "/v1/rerank": {"question": "2 + 3", "candidates": CANDIDATES, "strategy": "w.rr"},
    "/v1/score": {"question": "2 + 3", "solutions": ["#### 5"]},
    "/v1/explain": {"question": "2 + 3", "candidates": [{"sample": 0, "answer": "5", "score": 0.5, "cluster": 0}]},
    "/get_reward": {"query": ["Problem: 2 + 3\nSolution:\n#### 5"]},
    "/verify": {"question": "2 + 3", "answer": "#### 5"},
    "/v1/chat/completions": {"model": "m", "messages": [{"role": "user", "content": "2 + 3"}], "n": 1},
    "/v1/responses": {"model": "m", "input": "2 + 3"},
}


def of(status: int) -> list[str]:
    """The paths that document this status."""
    return [path for path in PATHS if status in statuses(path)]


def ask(client: httpx.Client, path: str, **more: Any) -> httpx.Response:
    """Send a valid request."""
    if path in BODIES:
        return client.post(path, **{"json": BODIES[path], **more})
    return client.get(path, **more)


@pytest.fixture
def client(server: ScriptedServer) -> Iterator[httpx.Client]:
    with httpx.Client(base_url=server.url, timeout=HANGS_S) as opened:
        yield opened


def test_covers_every_documented_status() -> None:
    tried = {200, 400, 401, 403, 404, 408, 409, 413, 415, 421, 422, 429, 500, 503, 504}
    assert {status for path in PATHS for status in statuses(path)} == tried


@pytest.mark.parametrize("path", of(200))
def test_200(client: httpx.Client, path: str) -> None:
    solve_id = client.post("/solve", json=BODIES["/v1/solve"]).json()["id"]
    response = ask(client, path.format(id=solve_id))
    assert response.status_code == 200
    success = DOCUMENT["paths"][path]["post" if path in BODIES else "get"]["responses"]["200"]
    if path != "/metrics":
        example = success["content"]["application/json"]["example"]
        assert response.json().keys() == example.keys()


@pytest.mark.parametrize("path", BODIES)
def test_documented_example_requests_work(client: httpx.Client, path: str) -> None:
    body = DOCUMENT["paths"][path]["post"]["requestBody"]["content"]["application/json"]["example"]
    response = client.post(path, json=body)
    assert response.status_code == 200, response.text


@pytest.mark.parametrize("path", of(400))
def test_400(client: httpx.Client, path: str) -> None:
    response = client.post(path, content=b"{", headers={"content-type": "application/json"})
    assert response.status_code == 400


@pytest.mark.parametrize("path", of(401))
def test_401(locked: ScriptedServer, path: str) -> None:
    with httpx.Client(base_url=locked.url, timeout=HANGS_S) as stranger:
        assert ask(stranger, path).status_code == 401


def test_deleting(client: httpx.Client) -> None:
    solve_id = client.post("/solve", json={"question": "To be deleted", "n": 1}).json()["id"]
    assert client.delete(f"/v1/solves/{solve_id}").json() == {"id": solve_id, "deleted": True}


@pytest.mark.parametrize("path", of(403))
def test_403(client: httpx.Client, path: str) -> None:
    assert ask(client, path, headers={"x-forwarded-for": "192.0.2.1"}).status_code == 403


@pytest.mark.parametrize("path", of(413))
def test_413(client: httpx.Client, path: str) -> None:
    response = client.post(path, content=b" " * (2**20 + 1), headers={"content-type": "application/json"})
    assert response.status_code == 413


@pytest.mark.parametrize("path", of(415))
def test_415(client: httpx.Client, path: str) -> None:
    assert client.post(path, content=b"{}", headers={"content-type": "text/plain"}).status_code == 415


@pytest.mark.parametrize("path", of(421))
def test_421(client: httpx.Client, path: str) -> None:
    assert ask(client, path, headers={"host": "evil.example"}).status_code == 421


@pytest.mark.parametrize("path", of(422))
def test_422(client: httpx.Client, path: str) -> None:
    response = client.post(path, json={"none": 1}) if path in BODIES else client.get(path, params={"limit": 0})
    assert response.status_code == 422


@pytest.mark.parametrize("path", of(500))
def test_500(client: httpx.Client, path: str) -> None:
    """The engine reports an error."""
    body = {**BODIES[path]}
    for name, value in (("question", "fail"), ("input", "fail"), ("messages", [{"role": "user", "content": "fail"}])):
        body |= {name: value} if name in body else {}
    body |= {"query": ["Problem: fail\nSolution:\n#### 5"]} if "query" in body else {}
    assert client.post(path, json=body).status_code == 500


@pytest.fixture(scope="module")
def frozen() -> Iterator[ScriptedServer]:
    """A server whose worker processes are suspended. It waits for bodies and for answers, but not for long."""
    keys = [
        {"name": name, "sha256": hashlib.sha256(key.encode()).hexdigest(), "concurrent": limit}
        for (name, key), limit in zip(KEYS.items(), (None, 1), strict=True)
    ]
    with scripted_server(
        keys=keys, timeout_s=10.0, text_timeout_s=10.0, body_timeout_s=5.0, cache_entries=0
    ) as running:
        for pid in descendants(running.pid):
            os.kill(pid, signal.SIGSTOP)
        yield running
        for pid in descendants(running.pid):
            os.kill(pid, signal.SIGCONT)  # so that they notice when the server stops


def ask_as(name: str, server: ScriptedServer, path: str, **headers: str) -> int:
    """Send a valid request with an API key and return its status."""
    headers["authorization"] = f"Bearer {KEYS[name]}"
    with httpx.Client(base_url=server.url, timeout=HANGS_S, headers=headers) as client:
        return ask(client, path).status_code


def send_partly(server: ScriptedServer, path: str, body: str) -> int:
    """Send the length of a body and its beginning, and return the status."""
    lines = (f"POST {path} HTTP/1.1", "host: 127.0.0.1", f"authorization: Bearer {KEYS['ann']}")
    with socket.create_connection(("127.0.0.1", server.port), timeout=HANGS_S) as connection:
        connection.sendall("\r\n".join((*lines, "content-type: application/json", body)).encode())
        return int(connection.recv(4096).split()[1])


PARTS_OF_BODIES = ("content-length: 9\r\n\r\n{", "transfer-encoding: chunked\r\n\r\n1\r\n{\r\n")


@pytest.fixture(scope="module")
def late(frozen: ScriptedServer) -> dict[tuple[str, str], int]:
    """Statuses by path and what was late. All requests wait at the same time."""
    with ThreadPoolExecutor(64) as threads:
        found = {
            (path, body): threads.submit(send_partly, frozen, path, body)
            for path in of(408)
            for body in PARTS_OF_BODIES
        }
        for path in of(504):
            for attempt in ("answer", "answer to the same request"):
                key = "key-of" + path.replace("/", "-")
                found[path, attempt] = threads.submit(ask_as, "ann", frozen, path, **{"idempotency-key": key})
        return {case: asked.result() for case, asked in found.items()}


@pytest.mark.parametrize("path", of(408))
def test_408(late: dict[tuple[str, str], int], path: str) -> None:
    assert [late[path, body] for body in PARTS_OF_BODIES] == [408, 408]


@pytest.mark.parametrize("path", of(504))
def test_504_and_409(late: dict[tuple[str, str], int], path: str) -> None:
    assert path in of(409)
    assert {late[path, "answer"], late[path, "answer to the same request"]} == {409, 504}


@pytest.fixture(scope="module")
def busy(frozen: ScriptedServer) -> Iterator[None]:
    """Bob has the one request that he may have at a time."""
    body = {"question": "2 + 3", "n": 1, "stream": True, "timeout_s": 600}
    headers = {"authorization": f"Bearer {KEYS['bob']}"}
    with httpx.stream("POST", f"{frozen.url}/solve", json=body, headers=headers, timeout=HANGS_S) as running:
        assert running.status_code == 200
        yield


@pytest.mark.usefixtures("busy")
@pytest.mark.parametrize("path", of(429))
def test_429(frozen: ScriptedServer, path: str) -> None:
    assert ask_as("bob", frozen, path) == 429


def without_engine(path: str, *, is_draining: bool) -> httpx.Response:
    """A response of the application without a server, engines and a history."""
    app = create_app(ServeSettings(), Scripted(), preload=[], history=None)
    app.state.service.is_draining = is_draining

    async def response() -> httpx.Response:
        transport = httpx.ASGITransport(app)
        async with httpx.AsyncClient(transport=transport, base_url="http://127.0.0.1") as client:
            return await (client.post(path, json=BODIES[path]) if path in BODIES else client.get(path))

    return asyncio.run(response())


@pytest.mark.parametrize("path", of(503))
def test_503(path: str) -> None:
    """A server that shuts down closes its connections, so this calls the application directly."""
    found = without_engine(path, is_draining=True)
    assert found.status_code == 503
    assert int(found.headers["retry-after"]) >= 1


@pytest.mark.parametrize("path", [path for path in of(404) if path != "/v1/solves"])
def test_404(client: httpx.Client, path: str) -> None:
    assert client.get(path.format(id="x", name="x")).status_code == 404


def test_404_if_the_history_is_off() -> None:
    assert without_engine("/v1/solves", is_draining=False).status_code == 404
