"""Servers whose slots share one cache. `tests/contract/test_laptop_servers.py` overflows a real one."""

import json
import math
import threading
import time

import pytest

from quorum.models import Request, SamplingParams
from quorum.models.remote import connection
from quorum.models.remote.shared_cache import FIRST_PATIENCE, SharedCache
from tests.processes import HANGS_S
from tests.unit.quorum.models.remote.test_stream import JSON, delta, engine_for, events

FULL = json.dumps({"error": "Context size has been exceeded."})


def finish_reasons(engine, num_samples):
    found = engine.sample([Request("2 + 3?", tuple(range(num_samples)))], SamplingParams(max_tokens=50))
    return [completion.finish_reason for completion in found]


def test_requests_that_fail_together_halve_the_number_once():
    cache, begun_s = SharedCache("server"), time.monotonic()
    assert cache.max_open == math.inf
    assert [cache.overflowed(begun_s, num_open=num_open) for num_open in (4, 3, 2, 1)] == [True] * 4
    assert cache.max_open == 2


def test_the_number_grows_again_and_more_slowly_after_each_overflow():
    cache = SharedCache("server")
    for patience in (FIRST_PATIENCE, 2 * FIRST_PATIENCE):
        cache.overflowed(math.inf, num_open=4)
        allowed = []
        for _ in range(patience):
            allowed.append(cache.max_open)
            cache.answered()
        assert (set(allowed), cache.max_open) == ({2}, 4)


@pytest.mark.parametrize("status", [400, 500])
def test_an_overflow_does_not_count_as_an_attempt(status):
    together, seen = threading.Barrier(4), []

    def answer(body, _):
        seen.append(body["seed"])
        if seen.count(body["seed"]) > 2:
            return events(delta("stop", content="5"))
        if seen.count(body["seed"]) == 2:
            return 502, JSON, "{}"  # uses up the only retry
        together.wait(HANGS_S)
        return status, JSON, FULL

    with pytest.MonkeyPatch.context() as patch, engine_for(answer, max_retries=1) as engine:
        patch.setattr(connection, "FIRST_PAUSE_S", 0.0)
        assert finish_reasons(engine, 4) == ["stop"] * 4
    assert len(seen) == 12


@pytest.mark.parametrize("status", [400, 500])
def test_a_sample_that_overflows_alone_fails(status, monkeypatch, capsys):
    def answer(body, _):
        return (status, JSON, FULL) if "2 + 3" in str(body) else events(delta("stop", content="5"))

    monkeypatch.setattr(connection, "FIRST_PAUSE_S", 0.0)
    with engine_for(answer, max_retries=1) as engine:
        assert finish_reasons(engine, 1) == ["error"]
    assert "together" not in capsys.readouterr().err
