"""What a server does at its limits: time, headers, and bodies that are too large."""

import json
import socket
from collections.abc import Iterator
from contextlib import closing
from http.client import HTTPConnection
from typing import Any

import httpx2 as httpx
import pytest

from quorum.server.clients.connection import MAX_HEADER_BYTES
from tests.contract.test_server import events
from tests.processes import HANGS_S
from tests.scripted_server import ScriptedServer, scripted_server

pytestmark = pytest.mark.slow

SLOW = {"question": "sample 0.1", "n": 256, "strategy": "w.rr"}  # takes 26 s


@pytest.fixture(scope="module")
def hasty() -> Iterator[ScriptedServer]:
    """A server with a time limit of a second."""
    with scripted_server(timeout_s=1.0, cache_entries=0) as running:
        yield running


def asked(server: ScriptedServer, **settings: Any) -> httpx.Response:
    """The response to a slow question. On a busy machine, no sample may arrive in time; then it asks again."""
    for _ in range(30):
        response = httpx.post(f"{server.url}/solve", json={**SLOW, **settings}, timeout=HANGS_S)
        if response.status_code != 504 and '"status": 504' not in response.text:
            break
    return response


def test_answers_from_the_samples_that_arrived_in_time(hasty: ScriptedServer) -> None:
    for limit in ({}, {"timeout_s": 1.5}):
        response = asked(hasty, return_candidates=True, **limit)
        assert response.status_code == 200, response.text
        fields = response.json()
        assert (fields["degraded"], fields["answer"] in ("5", "6")) == (True, True)
        assert 1 <= len(fields["candidates"]) == fields["usage"]["num_samples"] < SLOW["n"]
        (note,) = [note for note in fields["notes"] if "did not arrive" in note and "samples" in note]
        assert all(name in note for name in ("`n`", "`max_tokens`", "`timeout_s`"))


def test_without_a_sample_the_error_names_the_settings_to_change(hasty: ScriptedServer) -> None:
    response = httpx.post(f"{hasty.url}/solve", json={"question": "batch 600", "n": 1}, timeout=HANGS_S)
    assert response.status_code == 504
    assert all(name in response.json()["detail"] for name in ("`n`", "`max_tokens`", "`timeout_s`"))


def test_a_stream_has_no_time_limit_of_its_own(hasty: ScriptedServer) -> None:
    ask = {"question": "sample 0.1, streamed", "n": 15, "stream": True}
    *_, (_, event, fields) = events(httpx.post(f"{hasty.url}/solve", json=ask, timeout=HANGS_S).text)
    assert (event, fields["usage"]["num_samples"], fields["degraded"]) == ("done", 15, False)


def test_a_stream_that_sets_a_time_limit_ends_with_an_answer(hasty: ScriptedServer) -> None:
    assert events(asked(hasty, stream=True, timeout_s=1.0).text)[-1][1] == "done"


def test_limits_the_headers_of_every_request_of_a_connection(server: ScriptedServer) -> None:
    body = json.dumps({"candidates": [{"answer": "5"}]}).encode()
    head = b"POST /v1/rerank HTTP/1.1\r\nhost: 127.0.0.1\r\ncontent-type: application/json\r\n"
    first = head + b"content-length: %d\r\n\r\n" % len(body) + body
    with socket.create_connection(("127.0.0.1", server.port), timeout=HANGS_S) as connection:
        connection.sendall(first)
        assert connection.recv(65536).startswith(b"HTTP/1.1 200 ")
        connection.sendall(first + b"GET /livez HTTP/1.1\r\nx: " + b"x" * MAX_HEADER_BYTES + b"\r\n\r\n")
        received = b""
        while part := connection.recv(65536):
            received += part
    assert b"HTTP/1.1 431 " in received


def test_a_client_that_sends_its_whole_body_first_sees_that_it_is_too_large(server: ScriptedServer) -> None:
    body = b" " * (8 * 2**20)
    head = b"POST /v1/rerank HTTP/1.1\r\nhost: 127.0.0.1\r\ncontent-type: application/json\r\n"
    for length in (b"content-length: %d\r\n\r\n" % len(body), b"transfer-encoding: chunked\r\n\r\n800000\r\n"):
        with socket.create_connection(("127.0.0.1", server.port), timeout=HANGS_S) as connection:
            connection.sendall(head + length + body)
            assert connection.recv(65536).startswith(b"HTTP/1.1 413 ")


@pytest.mark.parametrize("connection", ["keep-alive", "close"])
@pytest.mark.parametrize(("content_type", "status"), [("application/json", 413), ("text/plain", 415)])
def test_a_huge_body_gets_its_response(server: ScriptedServer, connection: str, content_type: str, status: int) -> None:
    headers = {"content-type": content_type, "connection": connection, "content-length": str(200 * 2**20)}
    with closing(HTTPConnection("127.0.0.1", server.port, timeout=HANGS_S)) as client:
        client.request("POST", "/v1/rerank", [b" " * 2**20] * 200, headers)
        assert json.load(client.getresponse())["status"] == status
