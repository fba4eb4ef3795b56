"""`quorum serve --config` in front of a reasoning model: whole samples, the race, and long solutions."""

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import httpx2 as httpx
import pytest
from playwright.sync_api import expect

from lab.studies.recorded_server import RecordedServer
from quorum.cli import main
from quorum.seeds import sample_seed
from tests.browser import SLOWEST_MS, launched, needs_browser
from tests.end_to_end.test_serve_command import quorum_serve
from tests.processes import HANGS_S, wait_until

QUESTION = "What is 6 times 7?"
SLOW = {sample_seed(0, QUESTION, sample) for sample in (0, 1)}


def recording(message: str, seed: int) -> tuple[str, int]:
    """The first two samples would take minutes, and are wrong."""
    is_slow = any(seed in (slow, slow % 2**31) for slow in SLOW)
    return f"<think>Let me see.</think>\\boxed{{{41 if is_slow else 42}}}", 30_000 if is_slow else 5


@dataclass
class Served:
    model: RecordedServer
    config: Path
    url: str

    def post(self, route: str, **body: object) -> httpx.Response:
        return httpx.post(self.url + route, json=body, timeout=HANGS_S)


@pytest.fixture(scope="module")
def served(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Served]:
    config = tmp_path_factory.mktemp("plan") / "serve.yaml"
    with RecordedServer(recording, speed=100).running() as model:
        config.write_text(f"generator: {model.url}\ndefault_stop: race:3:4\ncache_entries: 0\n")
        with quorum_serve("--config", str(config)) as process:
            try:
                url = re.findall(r"http://\S+", process.stderr.readline())[0]
                while (line := process.stderr.readline()) != "ready\n":
                    assert line
                yield Served(model, config, url)
            finally:
                process.terminate()


def test_a_race_on_every_route(served: Served, capsys: pytest.CaptureFixture[str]) -> None:
    solved = served.post("/solve", question=QUESTION).json()
    messages = [{"role": "user", "content": QUESTION}]
    chat = served.post("/v1/chat/completions", model="any", messages=messages, seed=0).json()
    assert main(["solve", QUESTION, "--config", str(served.config), "--json"]) == 0
    for found in (solved, chat["quorum"], json.loads(capsys.readouterr().out)):
        assert (found["answer"], found["stopped"]) == ("42", "settled")
        assert found["usage"]["num_cancelled"] >= 2
    wait_until(lambda: served.model.num_running == 0)


def test_fewer_and_whole_samples(served: Served) -> None:
    assert httpx.get(f"{served.url}/v1/models").json()["data"][0]["quorum"]["n"] == 8
    solved = served.post("/solve", question="What is 7 times 6?", n=32, stop="none").json()
    assert (solved["usage"]["num_samples"], solved["stopped"]) == (8, None)
    assert "32,768 tokens" in solved["notes"][-1]


def test_a_client_that_leaves_frees_the_model(served: Served) -> None:
    body = {"question": QUESTION, "n": 2, "stream": True}
    with httpx.stream("POST", f"{served.url}/solve", json=body, timeout=HANGS_S):
        wait_until(lambda: served.model.num_running == 2)
    wait_until(lambda: served.model.num_running == 0)


def test_64_solutions_of_200_000_characters(served: Served) -> None:
    texts = [f"\\boxed{{{i % 3}}}".rjust(200_000) for i in range(64)]
    assert served.post("/v1/rerank", candidates=[{"text": text} for text in texts]).json()["answer"] == "0"
    assert served.post("/v1/rerank", candidates=[{"text": texts[0] + " "}]).status_code == 422
    assert served.post("/solve", question=QUESTION, more=texts).status_code == 413


@needs_browser[0]
@needs_browser[1]
def test_the_page_shows_the_race(served: Served) -> None:
    with launched() as browser:
        page = browser.new_page()
        page.goto(served.url)
        page.fill("#question", QUESTION)
        page.click("#solve")
        expect(page.locator("#status")).to_contain_text("one answer won the race", timeout=SLOWEST_MS)
        expect(page.locator(".lane.finished")).to_have_count(3)
        assert page.locator(".lane.cancelled").count() >= 2
        expect(page.locator(".card .value")).to_have_text("42")
