"""A server that only reranks starts without a download, and stored settings open whatever they name."""

import httpx2 as httpx
import pytest

from quorum.server.settings import load_settings
from tests.chat_server import serving
from tests.stand_in import QUESTION, RIGHT, WRONG, stand_in

BODY = {"question": QUESTION, "candidates": [{"text": WRONG}, {"text": WRONG}, {"text": RIGHT}]}


def test_without_a_generator_it_votes_and_says_how_to_solve():
    with serving() as url:
        assert httpx.post(f"{url}/v1/rerank", json=BODY, timeout=None).json()["answer"] == "10"
        refused = httpx.post(f"{url}/solve", json={"question": QUESTION}, timeout=None)
    assert refused.status_code == 422
    assert "--generator local" in refused.json()["detail"]


def test_an_evaluator_needs_no_generator():
    with stand_in() as judge, serving("--generator", "none", "--evaluator", f"verdicts:{judge}") as url:
        assert httpx.post(f"{url}/v1/rerank", json=BODY, timeout=None).json()["answer"] == "31"


@pytest.mark.parametrize("line", ["generator: embedded", "evaluator: embedded", "method: cascade"])
def test_stored_settings_open_without_what_was_removed(line, tmp_path, capsys):
    (path := tmp_path / "serve.yaml").write_text(f"{line}\ndefault_n: 4\n")
    settings = load_settings(path, {})
    assert (settings.generator, settings.evaluator, settings.method, settings.default_n) == (None, None, None, 4)
    assert f"ignoring `{line}`" in capsys.readouterr().err
