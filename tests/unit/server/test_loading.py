"""Requests that arrive while the models load."""

import logging
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from types import SimpleNamespace

import pytest
from starlette.testclient import TestClient

from quorum.server.app import create_app
from quorum.server.settings import ServeSettings
from tests.processes import wait_until
from tests.scripted_models import Scripted

pytestmark = pytest.mark.slow

REQUESTS = {
    "/v1/solve": {"question": "2 + 3?", "n": 2},
    "/v1/chat/completions": {"model": "quorum", "messages": [{"role": "user", "content": "2 + 3?"}]},
    "/v1/rerank": {"question": "2 + 3?", "candidates": [{"text": "#### 5"}]},
    "/v1/score": {"question": "2 + 3?", "solutions": ["#### 5"]},
}


@dataclass(frozen=True)
class LoadsAfter:
    file: Path

    def __call__(self):
        wait_until(self.file.exists)
        return Scripted()()


def test_requests_wait_within_their_time_limit_and_ready_is_logged_once(tmp_path, caplog, monkeypatch):
    caplog.set_level(logging.INFO, "quorum.engine")
    monkeypatch.setattr(logging.getLogger("quorum.engine"), "handlers", [caplog.handler])
    monkeypatch.setattr(logging.getLogger("quorum.engine"), "propagate", False)
    app = create_app(ServeSettings(timeout_s=600), LoadsAfter(tmp_path / "go"))
    with TestClient(app, base_url="http://127.0.0.1") as client, ThreadPoolExecutor(len(REQUESTS)) as threads:
        waiting = [threads.submit(client.post, route, json=body) for route, body in REQUESTS.items()]
        impatient = client.post("/v1/solve", json={"question": "2 + 3?", "timeout_s": 6})
        wait_until(lambda: app.state.service.text_worker.is_ready)
        early_log = caplog.messages
        (tmp_path / "go").touch()
        assert [response.result().status_code for response in waiting] == [200] * len(REQUESTS)
    assert (impatient.status_code, impatient.json()["detail"]) == (503, "The models are loading.")
    assert (early_log.count("engine ready"), caplog.messages.count("engine ready")) == (0, 1)


def test_a_default_time_limit_starts_once_the_models_have_loaded(tmp_path, monkeypatch):
    app, hour = create_app(ServeSettings(), LoadsAfter(tmp_path / "go")), SimpleNamespace(has_passed=False, num_reads=0)

    def now():
        hour.num_reads += hour.has_passed
        return time.monotonic() + 3600 * hour.has_passed

    monkeypatch.setattr("quorum.server.service.time", SimpleNamespace(monotonic=now))
    with TestClient(app, base_url="http://127.0.0.1") as client, ThreadPoolExecutor(len(REQUESTS)) as threads:
        waiting = [threads.submit(client.post, route, json=body) for route, body in REQUESTS.items()]
        wait_until(lambda: f"quorum_requests_in_flight {len(REQUESTS) + 1}.0" in client.get("/metrics").text)
        hour.has_passed = True
        wait_until(lambda: hour.num_reads > 50 or any(response.done() for response in waiting))
        hour.has_passed = False
        (tmp_path / "go").touch()
        assert [response.result().status_code for response in waiting] == [200] * len(REQUESTS)
