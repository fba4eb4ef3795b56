"""The settings that `quorum.serve` starts a server with."""

import quorum
from quorum.answers import Policy
from quorum.api import serving


def test_a_setting_may_be_an_object(monkeypatch):
    started = []
    monkeypatch.setattr(serving, "run_server", lambda settings, evaluator: started.append(settings))
    quorum.serve(policy=Policy(percent="fraction"))
    assert started[0].policy == Policy(percent="fraction")
