"""The settings that `quorum.serve` starts a server with."""

import pytest

import quorum
from quorum.answers import Policy
from quorum.api import serving
from quorum.loading.local import LOCAL_TIMEOUT_S
from quorum.server.settings import ServeSettings


def test_a_setting_may_be_an_object(monkeypatch):
    started = []
    monkeypatch.setattr(serving, "run_server", lambda settings, evaluator: started.append(settings))
    quorum.serve(policy=Policy(percent="fraction"))
    assert started[0].policy == Policy(percent="fraction")


@pytest.mark.parametrize("evaluator", ["local", "verdicts:local", "compare:local"])
def test_the_local_model_gets_more_time_in_any_role(evaluator, monkeypatch):
    monkeypatch.setattr("quorum.models.llama_engine.prepare", lambda: None)
    assert serving._with_local(ServeSettings(evaluator=evaluator)).timeout_s == LOCAL_TIMEOUT_S
