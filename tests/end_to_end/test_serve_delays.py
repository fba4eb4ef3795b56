"""`quorum serve` in front of a model server that stalls or has reached its rate limit."""

import itertools

from tests.end_to_end.test_serve_model_server import serving
from tests.streaming_server import StreamingServer


def test_a_stalled_sample_and_a_rate_limit():
    with StreamingServer().running() as model, serving(model.url) as (_, client):
        numbers = itertools.count()
        model.fault = lambda _: "stall" if next(numbers) == 1 else None
        solved = client.post("/v1/solve", json={"question": "answer=5", "n": 32, "stop": "lossless"}).json()
        assert (solved["answer"], solved["stopped"], solved["degraded"]) == ("5", "decided", False)

        model.fault = lambda _: 429
        chat = {"model": "quorum", "messages": [{"role": "user", "content": "2 + 3?"}]}
        for route, body in (("/v1/solve", {"question": "2 + 3?"}), ("/v1/chat/completions", chat)):
            refused = client.post(route, json={**body, "timeout_s": 3})
            assert (refused.status_code, "rate limit" in refused.text, "Lower" in refused.text) == (504, True, False)
