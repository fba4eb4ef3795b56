"""A correction shows on every route of the server, in its history and on its page."""

import json

import httpx2 as httpx
import pytest
from playwright.sync_api import expect

from tests.browser import SLOWEST_MS, launched, needs_browser
from tests.chat_server import ChatServer, serving
from tests.processes import wait_until
from tests.unit.rerank.test_recalculation import MENDED, PALLETS, SLIP

pytestmark = needs_browser
AS_JSON = json.dumps({"steps": SLIP, "answer": 87422})
CHAT = {"model": "quorum", "messages": [{"role": "user", "content": PALLETS}]}


@pytest.fixture(scope="module")
def client(tmp_path_factory):
    history = (
        "--set=history.enabled=true",
        f"--set=history.url=sqlite:///{tmp_path_factory.mktemp('history')}/solves.db",
    )
    with (
        ChatServer(lambda body: {"content": AS_JSON if "response_format" in body else SLIP}).running() as model,
        serving("--generator", model.url, "--n", "2", "--recalculate", *history) as url,
        httpx.Client(base_url=url, timeout=None) as client,
    ):
        yield client


def test_the_result_lists_corrections_and_the_history_keeps_the_original(client):
    solved = client.post("/solve", json={"question": PALLETS}).json()
    assert (solved["answer"], solved["solution"]) == ("86762", MENDED)
    assert solved["corrections"][0] == {"start": MENDED.index("99,242"), "written": "99,902", "corrected": "99,242"}
    wait_until(lambda: client.get(f"/v1/solves/{solved['id']}").is_success)
    assert client.get(f"/v1/solves/{solved['id']}").json()["candidates"][0]["original"] == SLIP
    assert client.post("/solve", json={"question": PALLETS, "recalculate": False}).json()["solution"] == SLIP


def test_a_plain_reply_is_corrected_and_json_is_not(client):
    plain = client.post("/v1/chat/completions", json=CHAT).json()
    assert (plain["choices"][0]["message"]["content"], plain["quorum"]["original"]) == (MENDED, SLIP)
    structured = client.post("/v1/chat/completions", json=CHAT | {"response_format": {"type": "json_object"}}).json()
    assert structured["choices"][0]["message"]["content"] == AS_JSON
    assert json.dumps(MENDED) in client.post("/v1/responses", json={"model": "quorum", "input": PALLETS}).text


def test_given_solutions_are_corrected_on_request(client):
    body = {"question": PALLETS, "candidates": [{"text": SLIP}]}
    assert client.post("/v1/rerank", json=body).json()["answer"] == "87422"
    assert client.post("/v1/rerank", json=body | {"recalculate": True}).json()["solution"] == MENDED


def test_the_page_strikes_the_old_number_out(client):
    with launched() as browser:
        page = browser.new_page()
        page.goto(str(client.base_url))
        page.fill("#question", PALLETS)
        page.click("#solve")
        expect(page.locator("#answer del").first).to_have_text("99,902", timeout=SLOWEST_MS)
        expect(page.locator("#answer .worked")).to_contain_text("99,242")


def test_a_stored_race_claims_no_guarantee(client):
    solved = client.post("/solve", json={"question": PALLETS, "n": 8, "stop": "race:2:1"}).json()
    wait_until(lambda: client.get(f"/v1/solves/{solved['id']}").is_success)
    with launched() as browser:
        page = browser.new_page()
        page.goto(f"{client.base_url}#solve/{solved['id']}")
        expect(page.locator("#status")).to_contain_text("one answer won the race", timeout=SLOWEST_MS)
