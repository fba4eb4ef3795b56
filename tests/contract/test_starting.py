"""Requests that arrive before the models are loaded."""

import time
from pathlib import Path

import pytest
from starlette.testclient import TestClient

from quorum.models import SamplingParams
from quorum.models.scripted import ScriptedEngine
from quorum.server.app import create_app
from quorum.server.history.store import SolveHistory
from quorum.server.settings import load_settings
from quorum.server.worker import Models
from tests.scripted_models import says


def load_slowly() -> Models:
    time.sleep(0.5)
    return Models(sampler=ScriptedEngine(says), params=SamplingParams(temperature=1.0, max_tokens=33))


@pytest.mark.slow
def test_they_get_the_defaults_of_the_models(tmp_path: Path) -> None:
    settings = load_settings(None, {}, [f"history.url=sqlite:///{tmp_path}/solves.sqlite"])
    app = create_app(settings, load_slowly, history=SolveHistory.open(settings.history))
    headers = {"authorization": f"Bearer {app.state.service.history_access.token}"}
    with TestClient(app, base_url="http://localhost", headers=headers) as client:
        solved = client.post("/v1/solve", json={"question": "?", "n": 2}).json()
        found = client.get(f"/v1/solves/{solved['id']}")
    assert {name: found.json()["settings"][name] for name in ("temperature", "max_tokens")} == {
        "temperature": 1.0,
        "max_tokens": 33,
    }
