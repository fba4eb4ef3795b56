"""The number and length of samples, and the time limit, of a request that does not set them."""

import pytest

from quorum.server.defaults import sample_size, score_timeout_s, solve_timeout_s, token_limit
from quorum.server.routes.solve import SolveRequest
from quorum.server.settings import ServeSettings
from quorum.server.worker.process import DEFAULT_SAMPLING

CHAT = DEFAULT_SAMPLING | {"temperature": 0.7, "top_p": 0.8, "n": 32, "max_tokens": 2048, "reasons": False}
REMOTE = {**CHAT, "max_tokens": None}
REASONING = {**REMOTE, "reasons": True}


@pytest.mark.parametrize(
    ("settings", "model", "asked", "expected"),
    [
        ({}, CHAT, {}, (32, 2048)),
        ({}, CHAT, {"n": 256}, (256, 1024)),
        ({}, REMOTE, {}, (32, 8192)),
        ({}, REMOTE, {"max_tokens": 16_384}, (16, 16_384)),
        ({}, REASONING, {}, (8, 32_768)),
        ({}, REASONING, {"n": 4}, (4, 32_768)),
        ({}, REASONING, {"n": 32, "max_tokens": 1000}, (32, 1000)),
        ({"default_n": 64}, REASONING, {}, (64, 32_768)),
        ({"default_n": 64}, {**REMOTE, "max_tokens": 20_000}, {}, (64, 20_000)),
        ({"default_n": 64, "max_request_tokens": 100_000}, REASONING, {}, (3, 32_768)),
        ({"max_request_tokens": 10_000}, REASONING, {}, (1, 10_000)),
    ],
)
def test_samples_of_a_reasoning_model_stay_whole(settings, model, asked, expected) -> None:
    server = ServeSettings(**settings)
    size = sample_size(server, model, n=asked.get("n"), max_tokens=asked.get("max_tokens"))
    assert (size.n, size.max_tokens, size.note) == (*expected, None)
    assert size.n * size.max_tokens <= token_limit(server, model)


def test_a_length_from_the_settings_stays() -> None:
    size = sample_size(ServeSettings(sampling={"max_tokens": 2048}), CHAT, n=256, max_tokens=None)
    assert (size.n, size.max_tokens) == (128, 2048)


@pytest.mark.parametrize(
    ("settings", "max_tokens", "is_limited"),
    [({}, None, False), ({}, 50, True), ({"max_request_tokens": 9}, None, True)],
)
def test_null_leaves_the_length_to_the_model(settings, max_tokens, is_limited) -> None:
    server = ServeSettings(sampling={"max_tokens": None}, **settings)
    assert sample_size(server, REASONING, n=None, max_tokens=max_tokens).is_limited == is_limited


def test_says_if_there_are_fewer_than_asked() -> None:
    size = sample_size(ServeSettings(), REASONING, n=32, max_tokens=None)
    assert size.n == 8
    assert "so it drew 8" in size.note


def test_the_time_limit_fits_the_work() -> None:
    assert solve_timeout_s(ServeSettings(), REMOTE, max_tokens=8192) == 60
    assert solve_timeout_s(ServeSettings(), REASONING, max_tokens=30_000) == 3000
    assert solve_timeout_s(ServeSettings(timeout_s=5), REASONING, max_tokens=30_000) == 5
    assert [score_timeout_s(ServeSettings(), CHAT, size) for size in (1000, 64 * 200_000)] == [60, 3200]


@pytest.mark.parametrize(
    ("asked", "expected"),
    [
        ({}, {"strategy": "w.rr", "k": 3, "seed": 7, "stop": "race:3:8", "temperature": 0.7}),
        (
            {"strategy": "majority", "k": 8, "seed": 0, "top_p": 0.5},
            {"strategy": "maj1", "k": 8, "seed": 0, "top_p": 0.5},
        ),
        ({"stop": "none"}, {"stop": None}),
        ({"max_risk": 0.1}, {"stop": None, "max_risk": 0.1}),
    ],
)
def test_a_request_overrides_the_settings(asked, expected) -> None:
    server = ServeSettings(default_strategy="w.rr", default_k=3, default_seed=7, default_stop="race:3:8")
    found, _ = SolveRequest(question="x", **asked).settings(server, CHAT)
    assert {name: found[name] for name in expected} == expected
