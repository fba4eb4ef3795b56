"""The web page in headless Chromium with a real server."""

import hashlib
import json
import re
import sqlite3
import urllib.request
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass, field
from html.parser import HTMLParser
from importlib.resources import files
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import Browser, Dialog, Page, Route, expect

from quorum.cli import main
from tests import chat_server
from tests.browser import SLOWEST_MS, launched, needs_browser
from tests.conditions import needs_bubblewrap
from tests.hostile_texts import HOSTILE
from tests.page_server import going_on, serving
from tests.processes import HANGS_S, wait_until

QUESTION = "Gina has 25 muffins. She gives away 12 muffins. How many muffins does Gina have now?"
HALVES = [
    "1 / 2 = 0.5\n#### 0.5",
    r"Half of it: $\frac{1}{2}$. So it is $\boxed{\frac{1}{2}}$.",
    "1 - 0.5 = 0.6\n#### 1/2",
    "1 + 2 = 3\n#### 3",
    "I cannot say",
]

WINDOWS = [{"width": 390, "height": 664}, {"width": 1280, "height": 800}]
FILL_IN = """([question, settings]) => {
  const form = document.getElementById('form');
  form.elements.question.value = question;
  for (const [name, value] of Object.entries(settings)) form.elements[name].value = value;
  form.requestSubmit();
}"""

pytestmark = needs_browser


@dataclass
class Visit:
    """An open page with its console messages, requests and dialogs."""

    page: Page
    url: str
    console: list[str] = field(default_factory=list)
    requests: list[str] = field(default_factory=list)
    dialogs: list[str] = field(default_factory=list)
    agrees: bool = False

    def reply(self, dialog: Dialog) -> None:
        self.dialogs.append(dialog.message)
        if self.agrees:
            dialog.accept()
        else:
            dialog.dismiss()

    def ask(self, question: str, **settings: Any) -> None:
        """Fill in and submit the form in one step."""
        self.page.evaluate(FILL_IN, [question, settings])

    def done(self) -> None:
        expect(self.page.locator("#result")).to_have_attribute("data-phase", "done")
        expect(self.page.locator("#strategy-rows tr")).to_have_count(7)

    def assert_quiet(self) -> None:
        assert self.console == []
        assert self.dialogs == []
        assert [url for url in self.requests if not url.startswith(self.url)] == []


@dataclass
class Written:
    """A server whose generator reads its samples from a file."""

    url: str
    path: Path

    def write(self, texts: Sequence[str | None], *, num_at_once: int | None = None) -> None:
        """Set the next samples; None fails. Those after `num_at_once` wait for `go_on`."""
        going_on(self.path).unlink(missing_ok=True)
        self.path.write_text(json.dumps([texts, num_at_once]))

    def go_on(self) -> None:
        going_on(self.path).touch()


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    with launched() as browser:
        yield browser


@pytest.fixture(scope="module")
def scripted(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with serving(tmp_path_factory.mktemp("scripted")) as url:
        yield url


@pytest.fixture(scope="module")
def written(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Written]:
    folder = tmp_path_factory.mktemp("written")
    with serving(folder, written=folder / "texts.json") as url:
        yield Written(url, folder / "texts.json")


Open = Callable[..., Visit]


@pytest.fixture
def visiting(browser: Browser) -> Iterator[Open]:
    """Opens pages. At the end, none may have logged anything, opened a dialog or called another server."""
    visits: list[Visit] = []

    def open_page(url: str, *, path: str = "/", quiet: bool = True, **options: Any) -> Visit:
        page = browser.new_page(**options)
        page.set_default_timeout(SLOWEST_MS)
        visit = Visit(page, url)
        page.on("console", lambda message: visit.console.append(message.text))
        page.on("pageerror", lambda error: visit.console.append(str(error)))
        page.on("request", lambda request: visit.requests.append(request.url))
        page.on("dialog", visit.reply)
        page.goto(url + path)
        if quiet:
            visits.append(visit)
        return visit

    yield open_page
    for visit in visits:
        visit.assert_quiet()
    for context in browser.contexts:
        context.close()


def rows(page: Page) -> list[str]:
    return page.locator(".cluster > summary .name").all_inner_texts()


def solved(url: str, question: str, **settings: Any) -> dict[str, Any]:
    body = json.dumps({"question": question, **settings}).encode()
    request = urllib.request.Request(f"{url}/v1/solve", body, {"content-type": "application/json"})
    with urllib.request.urlopen(request, timeout=HANGS_S) as response:
        answer: dict[str, Any] = json.load(response)
        return answer


def metrics(url: str) -> str:
    with urllib.request.urlopen(f"{url}/metrics") as response:
        text: str = response.read().decode()
        return text


def number(text: str) -> float:
    found = re.search(r"[\d.]+", text)
    assert found
    return float(found[0])


# solving


def test_shows_the_same_answer_as_the_api(scripted: str, visiting: Open) -> None:
    visit = visiting(scripted)
    visit.page.fill("#question", QUESTION)
    visit.page.get_by_text("Settings").click()
    visit.page.get_by_label("Samples").fill("8")
    visit.page.get_by_label("Seed").fill("3")
    visit.page.get_by_role("button", name="Solve").click()
    visit.done()
    expected = solved(scripted, QUESTION, n=8, seed=3)
    assert visit.page.locator("#answer .value").inner_text() == expected["answer"]
    clusters = visit.page.locator(".cluster:not(.none) .numbers").all_inner_texts()
    assert [number(text) for text in clusters] == [cluster["count"] for cluster in expected["clusters"]]
    facts = visit.page.locator("#answer dl").inner_text()
    assert "Score share" in facts
    assert "Margin" in facts
    assert f"{expected['usage']['completion_tokens']:,}" in facts
    assert " s sampling" in facts
    assert (
        "Strategy: largest summed score of the 8 largest clusters · Generator: scripted · Evaluator: equations"
        in visit.page.locator("#answer .made").inner_text()
    )


def test_groups_samples_as_they_arrive(written: Written, visiting: Open) -> None:
    """1/2 and 0.5 share a row before the last sample arrives, and an open row grows."""
    written.write(HALVES, num_at_once=8)
    visit = visiting(written.url)
    visit.ask("Which part is left?", n=20, seed=1)
    expect(visit.page.locator(".cluster .numbers").first).to_have_text("6 votes")
    assert visit.page.locator("#result").get_attribute("data-phase") == "sampling"
    assert rows(visit.page) == ["0.5", "3", "no answer"]
    expect(visit.page.locator("#status")).to_contain_text(re.compile(r"\d of 20 samples; 0\.5 leads with \d votes"))
    visit.page.locator(".cluster > summary").first.click()
    expect(visit.page.locator(".cluster").first.locator(".solution")).to_have_count(6)
    expect(visit.page.locator("#cancel")).to_be_visible()
    written.go_on()
    visit.done()
    expect(visit.page.locator("#cancel")).to_be_hidden()
    first, _, last = visit.page.locator(".cluster .numbers").all_inner_texts()
    assert re.fullmatch(r"12 votes · score \d\.\d\d", first)
    assert last == "4 samples"
    expect(visit.page.locator(".cluster").first.locator(".solution")).to_have_count(3)


def test_a_number_without_a_unit_ends_in_the_row_that_it_votes_for(written: Written, visiting: Open) -> None:
    written.write([rf"\boxed{{5{unit}}}" for unit in (r"\text{ km}", "", r"\text{ m}", r"\text{ m}")])
    visit = visiting(written.url)
    visit.ask("How far?", n=4)
    visit.done()
    assert [number(text) for text in visit.page.locator(".cluster .numbers").all_inner_texts()] == [3, 1]


def test_bars_share_one_scale(written: Written, visiting: Open) -> None:
    written.write(HALVES)
    visit = visiting(written.url)
    visit.ask("Which part?", n=10, seed=2)
    visit.done()
    widths = visit.page.evaluate(
        "[...document.querySelectorAll('.cluster')].map(row => [...row.querySelectorAll('.bar')]"
        ".map(bar => parseFloat(bar.style.width)))"
    )
    assert [round(votes) for votes, _ in widths] == [60, 20, 20]
    numbers = visit.page.locator(".cluster:not(.none) .numbers").all_inner_texts()
    for (_, scores), text in zip(widths, numbers, strict=False):
        assert scores == pytest.approx(10 * float(text.rpartition(" ")[2]), abs=0.06)


def test_an_open_row_shows_the_reason_and_the_solutions(written: Written, visiting: Open) -> None:
    written.write(HALVES)
    visit = visiting(written.url)
    visit.ask("Which part of it?", n=10)
    visit.done()
    row = visit.page.locator(".cluster").first
    row.locator("summary").focus()
    visit.page.keyboard.press("Enter")
    expect(row.locator(".why p")).to_have_text("Written in 3 ways, all equal to 1/2.")
    assert [text.split()[0] for text in row.locator(".forms li").all_inner_texts()] == ["0.5", r"\frac{1}{2}", "1/2"]
    expect(row.locator("mark")).to_have_count(3)
    facts = row.locator(".solution .facts").all_inner_texts()
    scores = [number(text) for text in facts]
    assert scores == sorted(scores, reverse=True)
    assert sum("chosen" in text for text in facts) == 1
    assert "2 identical samples: 0, 5" in facts[0]
    assert row.locator("mark").all_inner_texts()[0] == "0.5"
    assert row.locator("mark math mfrac").count() == 1
    assert row.locator(".text math").count() == 2


def test_shows_what_each_strategy_chooses(written: Written, visiting: Open) -> None:
    written.write(["1 + 1 = 2\n#### 2", "2 + 2 = 5\n#### 5", "2 + 2 = 5, yes\n#### 5", "2 + 2 = 5, no\n#### 5"])
    visit = visiting(written.url)
    visit.ask("What is it?", n=4)
    visit.done()
    cells = [row.locator("th, td").all_inner_texts() for row in visit.page.locator("#strategy-rows tr").all()]
    assert {name: answer for name, answer, *_ in cells} == {
        "the first sample": "2",
        "majority vote": "5",
        "best-of-n: best score of all": "2",
        "best score in the 8 largest clusters": "2",
        "weighted: largest summed score": "2",
        "largest summed score of the 8 largest clusters used": "2",
        "majority vote of the 8 best scores": "5",
    }
    assert visit.page.locator("#strategy-rows .differs").count() == 2
    assert "−2 votes" in visit.page.locator("#answer dl").inner_text()


def test_the_used_strategy_shows_an_answer_that_needed_no_score(written: Written, visiting: Open) -> None:
    written.write([r"347 * 286 = 99142, so it is \boxed{99142}."])
    visit = visiting(written.url)
    changes = {"n": 2, "recalculate": True, "strategy": "w.rr"}
    visit.page.route("**/v1/solve", lambda route: route.continue_(post_data=route.request.post_data_json | changes))
    visit.ask("What is 347 * 286?")
    visit.done()
    expect(visit.page.locator("#strategy-rows")).to_contain_text("no scores")
    expect(visit.page.locator("#strategy-rows .used")).to_contain_text("99242")


def test_says_why_there_is_no_answer(written: Written, visiting: Open) -> None:
    written.write(["I cannot say"])
    visit = visiting(written.url)
    visit.ask("Why?", n=3)
    visit.done()
    text = " ".join(visit.page.locator("#answer").inner_text().split())
    assert text.startswith("NO ANSWER No sample has an answer. Tokens")
    assert rows(visit.page) == ["no answer"]


def test_cancelling_keeps_the_samples_so_far(written: Written, visiting: Open) -> None:
    written.write(HALVES, num_at_once=10)
    visit = visiting(written.url)
    visit.page.fill("#question", "How long?")
    visit.page.keyboard.press("Control+Enter")
    expect(visit.page.locator("#status")).to_contain_text("10 of 32 samples")
    expect(visit.page.locator(".cluster")).to_have_count(3)
    visit.page.click("#cancel")
    expect(visit.page.locator("#status")).to_contain_text("Cancelled after 10 of 32 samples")
    expect(visit.page.locator("#solve")).to_be_focused()
    expect(visit.page.locator(".cluster")).to_have_count(3)
    assert visit.page.locator("#answer .card").count() == 0
    wait_until(lambda: re.search(r"^quorum_cancelled_total [1-9]", metrics(written.url), re.MULTILINE))
    written.go_on()
    visit.ask("How long now?", n=5)
    visit.done()


def test_shows_errors(written: Written, visiting: Open) -> None:
    visit = visiting(written.url, quiet=False)  # Chromium reports refused requests on its console
    visit.ask("Too much?", n=256, max_tokens=4096)
    expect(visit.page.get_by_role("alert")).to_contain_text("n x max_tokens must be")
    expect(visit.page.locator("#solve")).to_be_visible()
    visit.page.route("**/v1/solve", lambda route: route.abort())
    visit.ask("And now?", n=5, max_tokens=100)
    expect(visit.page.get_by_role("alert")).to_have_text("Cannot reach the server.")


# history


def test_a_permalink_restores_the_result(written: Written, visiting: Open) -> None:
    written.write(HALVES)
    visit = visiting(written.url)
    visit.ask(r"Which part is $\frac{1}{2}$ of it?", n=10, seed=7)
    visit.done()
    seen = visit.page.locator("#result").inner_text()
    assert re.search(r"#solve/[\w-]{22}$", visit.page.url)
    link = visit.page.get_by_role("link", name="Permalink").get_attribute("href")
    assert visit.page.url.endswith(str(link))
    for again in (visit.page, visiting(written.url, path=f"/{link}").page):
        again.reload()
        expect(again.locator("#strategy-rows tr")).to_have_count(7)
        expect(again.locator("#result")).to_have_text(seen, use_inner_text=True)
        assert again.input_value("#question").startswith("Which part")
        again.locator(".cluster > summary").first.click()
        expect(again.locator(".cluster mark")).to_have_count(3)


@pytest.mark.parametrize("solve_id", ["nothing", "%"])
def test_an_unknown_permalink(written: Written, visiting: Open, solve_id: str) -> None:
    visit = visiting(written.url, path=f"/#solve/{solve_id}", quiet=False)
    expect(visit.page.get_by_role("alert")).to_have_text("There is no solve with this ID.")
    assert visit.page.locator("#result").is_hidden()


def test_the_history_loads_older_questions(written: Written, visiting: Open) -> None:
    written.write(["#### 4"])
    for i in range(23):
        solved(written.url, f"Question {i}?", n=1)
    visit = visiting(written.url)
    visit.page.get_by_role("link", name="History").click()
    entries = visit.page.locator(".solves li")
    expect(entries).to_have_count(20)
    assert entries.locator("a").all_inner_texts() == [f"Question {i}?" for i in range(22, 2, -1)]
    visit.page.get_by_role("button", name="Load older").click()
    expect(entries.nth(22)).to_contain_text("Question 0?")
    expect(entries.nth(20).locator("a")).to_be_focused()
    entries.nth(21).locator("a").click()
    expect(visit.page.locator("#asked")).to_have_text("Question 1?")
    expect(visit.page.locator("#result-title")).to_be_focused()
    assert visit.page.locator("#answer .value").inner_text() == "4"
    visit.page.go_back()
    expect(entries.nth(21).locator("a")).to_be_focused()
    solved(written.url, "Question 5?", n=1)
    visit.page.reload()
    expect(entries.first).to_contain_text("Question 5?")


def test_a_failed_load_of_the_history_can_be_repeated(written: Written, visiting: Open) -> None:
    written.write(["#### 4"])
    solved(written.url, "Once more?", n=1)
    page = visiting(written.url, quiet=False).page
    page.route("**/v1/solves?*", lambda route: route.abort(), times=1)
    page.get_by_role("link", name="History").click()
    expect(page.locator("#history-note")).to_have_text("Cannot reach the server.")
    page.get_by_role("button", name="Try again").click()
    expect(page.locator(".solves a").first).to_have_text("Once more?")


def test_an_entry_is_deleted_after_a_question(written: Written, visiting: Open) -> None:
    written.write(["#### 4"])
    solved(written.url, "Keep?", n=1)
    solve_id = solved(written.url, "Private?", n=1)["id"]
    visit = visiting(written.url, path="/#history", quiet=False)
    page, first = visit.page, visit.page.locator(".solves a").first
    page.get_by_role("button", name="Delete: Private?").click()
    page.reload()
    expect(first).to_have_text("Private?")
    assert len(visit.dialogs) == 1
    visit.agrees = True
    page.get_by_role("button", name="Delete: Private?").click()
    expect(first).to_have_text("Keep?")
    expect(first).to_be_focused()
    page.goto(f"{written.url}/#solve/{solve_id}")
    expect(page.get_by_role("alert")).to_have_text("There is no solve with this ID.")


def test_another_account_opens_the_history_with_the_printed_token(written: Written, visiting: Open) -> None:
    def refuse_without_token(route: Route) -> None:
        if route.request.headers.get("authorization") == "Bearer a-b_C":
            route.continue_()
        else:
            route.fulfill(status=403, json={"detail": "Open the printed link."})

    written.write(["#### 4"])
    visit = visiting(written.url, quiet=False)
    page = visit.page
    page.route(re.compile("/v1/solves"), refuse_without_token)
    visit.ask("Whose?", n=2)
    visit.done()
    page.get_by_role("link", name="History").click()
    expect(page.locator("#history-note")).to_have_text("Open the printed link.")
    page.go_back()
    expect(page.locator(".card .value")).to_be_visible()
    page.goto(f"{written.url}/#token=a-b_C")
    expect(page).to_have_url(f"{written.url}/#")
    page.get_by_role("link", name="History").click()
    expect(page.locator(".solves a").first).to_have_text("Whose?")


def test_works_with_an_api_key_despite_an_old_token(tmp_path: Path, visiting: Open) -> None:
    key = "k" * 32
    with serving(tmp_path, keys=[{"name": "team", "sha256": hashlib.sha256(key.encode()).hexdigest()}]) as url:
        credentials = {"username": "any", "password": key}
        visit = visiting(url, path="/#token=old", quiet=False, http_credentials=credentials)
        visit.ask(QUESTION, n=4)
        visit.done()
        visit.page.get_by_role("link", name="History").click()
        expect(visit.page.locator(".solves a")).to_have_text([QUESTION])


def test_a_solve_goes_on_while_the_user_looks_at_the_history(written: Written, visiting: Open) -> None:
    visit = visiting(written.url)
    assert visit.page.locator("input[name=n]").input_value() == "32"
    written.write(["It is 7."], num_at_once=2)
    visit.ask("Which one?", n=4)
    expect(visit.page.locator("#status")).to_contain_text("2 of 4 samples")
    visit.page.get_by_role("link", name="History").click()
    expect(visit.page.locator("#result")).to_be_hidden()
    written.go_on()
    visit.page.get_by_role("link", name="Ask").click()
    visit.done()
    expect(visit.page.locator("#answer .value")).to_have_text("7")
    assert "#solve/" in visit.page.url
    visit.page.get_by_role("link", name="Ask").click()
    expect(visit.page.locator("#result")).to_be_hidden()


def test_works_without_a_history(tmp_path: Path, visiting: Open) -> None:
    (tmp_path / "texts.json").write_text(json.dumps([HALVES, None]))
    with serving(tmp_path, written=tmp_path / "texts.json", history=False) as url:
        visit = visiting(url, quiet=False)
        visit.ask("Which?", n=10)
        visit.done()
        assert visit.console == []
        expect(visit.page.get_by_role("link", name="Permalink")).to_have_count(0)
        visit.page.get_by_role("link", name="History").click()
        expect(visit.page.locator("#history-note")).to_have_text("The history is turned off.")
        visit.page.go_back()
        expect(visit.page.locator(".card .value")).to_be_visible()
    assert not (tmp_path / "solves.sqlite").exists()


# hostile texts


def shown(text: str) -> str:
    """As the page prints it: control characters as their pictures."""
    text = re.sub(r"[\x00-\x08\x0b\x0c\x0e-\x1f]", lambda m: chr(0x2400 + ord(m[0])), text)
    return re.sub("[\x7f-\x9f\u202a-\u202e\u2066-\u2069]", "\ufffd", text)


def test_hostile_texts_are_distinct() -> None:
    assert len(set(HOSTILE)) == 60


READ = """() => [...document.querySelectorAll('.solution .text, #asked')].map(node => {
  const copy = node.cloneNode(true);
  for (const formula of copy.querySelectorAll('math')) formula.replaceWith(formula.getAttribute('aria-label'));
  return copy.textContent;
})"""


@pytest.mark.parametrize(("place", "shape"), list(enumerate(["#### {}", r"\boxed{{{}}}", "The answer is {}."])))
def test_hostile_texts_stay_text(written: Written, visiting: Open, place: int, shape: str) -> None:
    """Each text is a solution and its answer, and all of them together are a question."""
    texts = [shape.format(text) for text in HOSTILE[place::3]]
    written.write(texts)
    visit = visiting(written.url)
    page = visit.page
    elements = page.evaluate("document.querySelectorAll('script, link, style, img, meta, base').length")
    question = shape + " ".join(HOSTILE).replace("\0", "\x01")  # a form holds no NUL
    visit.ask(question, n=20, max_tokens=100)
    visit.done()
    page.evaluate("document.querySelectorAll('.cluster').forEach(row => { row.open = true; })")
    expect(page.locator(".solution")).to_have_count(20)
    page.wait_for_load_state("networkidle")
    read = {text.replace("$", "") for text in page.evaluate(READ)}
    assert {shown(text).replace("$", "") for text in (*texts, question)} <= read
    assert (
        page.locator("iframe, object, embed, form form, video, body [href^='http'], [href^='javascript' i]").count()
        == 0
    )
    assert page.evaluate("document.querySelectorAll('script, link, style, img, meta, base').length") == elements
    attributes = (
        "[...document.querySelectorAll('*')].flatMap(e => e.getAttributeNames()).filter(n => n.startsWith('on'))"
    )
    assert page.evaluate(attributes) == []
    assert page.evaluate("document.documentElement.scrollWidth") <= page.viewport_size["width"]  # type: ignore[index]
    assert page.title() == "Quorum"


def test_hostile_texts_stay_text_in_the_history(written: Written, visiting: Open) -> None:
    for text in HOSTILE:
        written.write([f"#### {text}"])
        solved(written.url, text, n=1, max_tokens=100)
    visit = visiting(written.url, path="/#history")
    entries = visit.page.locator(".solves li")
    for num_shown in (20, 40, 60):
        expect(entries.nth(num_shown - 1)).to_be_visible()
        visit.page.get_by_role("button", name="Load older").click()
    read = entries.locator("a").evaluate_all("links => links.map(link => link.textContent)")
    assert read[:60] == [shown(text.replace("\0", "\ufffd")) for text in reversed(HOSTILE)]
    assert visit.page.locator("main script, main iframe, main img, main svg").count() == 0
    assert all(
        re.fullmatch(r"#solve/[\w-]{22}", str(link.get_attribute("href"))) for link in entries.locator("a").all()[:60:6]
    )


# reports


def test_opens_two_reports_side_by_side(written: Written, visiting: Open, tmp_path: Path) -> None:
    """Each runs its script in its own origin without network access."""
    for name, answer in (("a", "7"), ("b", "8")):
        (tmp_path / name).mkdir()
        lines = [{"id": "p", "sample": i, "problem": f"Problem {name}?", "expected_answer": "7", "generation": "x",
                  "predicted_answer": answer} for i in range(3)]  # fmt: skip
        path = tmp_path / name / "samples.jsonl"
        path.write_text("".join(json.dumps(line) + "\n" for line in lines))
        assert main(["report", str(path), "-o", str(tmp_path / name / "out"), "--quiet"]) == 0
    visit = visiting(written.url, path="/#reports")
    for place, name in enumerate("ab"):
        visit.page.locator("input[type=file]").nth(place).set_input_files(tmp_path / name / "out" / "report.html")
    for place, name in enumerate("ab"):
        frame = visit.page.frame_locator("iframe").nth(place)
        expect(frame.locator(".problem .snippet")).to_have_text(f"Problem {name}?")
        expect(frame.locator("h1")).to_be_visible()
        frame.locator(".problem > summary").click()
        expect(frame.locator(".inside")).to_be_visible()
        expect(frame.get_by_text("Copy link")).to_have_count(0)  # the frame has no address
    assert {request.removeprefix(visit.url) for request in visit.requests} <= {"/", "/v1/models", *ASSETS}


FOLDERS = files("quorum.server") / "page", files("quorum.reranking.report.page") / "typeset"
ASSETS = {f"/page/{entry.name}" for folder in FOLDERS for entry in folder.iterdir()}


def test_a_hostile_report_stays_in_its_frame(written: Written, visiting: Open, tmp_path: Path) -> None:
    path = tmp_path / "report.html"
    path.write_text(
        "<p id=p>not yet</p><img src='https://evil.example/x.png'><script>"
        "const tries = [() => parent.document.title = 'mine', () => top.location = 'https://evil.example',"
        " () => localStorage.length, () => { open('https://evil.example'); throw 1; }];"
        "let held = 0; for (const t of tries) try { t(); } catch { held += 1; }"
        "fetch('/v1/models').catch(() => 0).then("
        "r => p.textContent = held + ' held, ' + (r ? 'fetched' : 'no network'));"
        "</script>"
    )
    visit = visiting(written.url, path="/#reports", quiet=False)
    visit.page.locator("input[type=file]").first.set_input_files(path)
    expect(visit.page.frame_locator("iframe").locator("#p")).to_have_text("4 held, no network")
    assert visit.page.title() == "Reports – Quorum"
    assert visit.page.url.endswith("/#reports")
    assert visit.dialogs == []


# security, accessibility and layout


class _Tags(HTMLParser):
    def __init__(self, text: str) -> None:
        super().__init__()
        self.tags: list[tuple[str, dict[str, str | None]]] = []
        self.feed(text)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.tags.append((tag, dict(attrs)))


def test_content_security_policy(written: Written) -> None:
    with urllib.request.urlopen(written.url) as response:
        policy = response.headers["content-security-policy"]
        tags = _Tags(response.read().decode()).tags
    assert policy.startswith("default-src 'none';")
    assert "unsafe" not in policy
    assert "http" not in policy
    for tag, attributes in tags:
        assert tag != "style"
        assert "style" not in attributes
        assert not any(name.startswith("on") for name in attributes)
        assert not (tag == "script" and "src" not in attributes)
        assert not (attributes.get("src") or attributes.get("href") or "").startswith(("http", "//", "data"))


def test_fields_have_labels_and_pages_have_landmarks(written: Written, visiting: Open) -> None:
    visit = visiting(written.url)
    visit.page.click(".settings summary")
    for kind in ("textbox", "spinbutton", "combobox", "button", "link"):
        for node in visit.page.get_by_role(kind).all():
            assert re.search(r'"\S.*"', node.aria_snapshot()), node.evaluate("node => node.outerHTML")
    for landmark in ("banner", "navigation", "main"):
        assert visit.page.get_by_role(landmark).count() == 1
    assert visit.page.get_by_role("heading", level=1).count() == 1
    assert visit.page.locator("#status").get_attribute("aria-live") == "polite"
    assert visit.page.locator("[aria-current=page]").inner_text() == "Ask"


def test_works_with_the_keyboard_only(written: Written, visiting: Open) -> None:
    written.write(HALVES)
    visit = visiting(written.url)
    keyboard = visit.page.keyboard
    expect(visit.page.locator("#question")).to_be_focused()
    for _ in range(8):  # back to the start of the page
        if visit.page.evaluate("document.activeElement.id") != "skip":
            keyboard.press("Shift+Tab")
    expect(visit.page.locator("#skip")).to_be_focused()
    keyboard.press("Enter")
    expect(visit.page.locator("#main")).to_be_focused()
    keyboard.press("Tab")
    expect(visit.page.locator("#question")).to_be_focused()
    keyboard.type("Which part?")
    keyboard.press("Tab")
    keyboard.press("Enter")
    visit.done()
    visit.page.locator("#answer a").focus()
    keyboard.press("Tab")
    keyboard.press("Space")
    expect(visit.page.locator(".cluster").first).to_have_attribute("open", "")


def test_a_row_keeps_the_focus_when_it_moves(written: Written, visiting: Open) -> None:
    """8 overtakes 7."""
    written.write(["#### 7", *["#### 8"] * 9], num_at_once=1)
    visit = visiting(written.url)
    visit.ask("Who leads?", n=10)
    visit.page.locator(".cluster > summary").first.focus()
    written.go_on()
    visit.done()
    assert rows(visit.page) == ["8", "7"]
    assert visit.page.evaluate("document.activeElement.querySelector('.name').textContent") == "7"


def test_fits_narrow_windows(written: Written, visiting: Open) -> None:
    written.write([*HALVES, f"#### {'long' * 40}", "x" * 500 + r" \boxed{" + "1" * 300 + "}"])
    visit = visiting(written.url)
    visit.ask("Which " + "part" * 60, n=14)
    visit.done()
    visit.page.evaluate("document.querySelectorAll('details').forEach(row => { row.open = true; })")
    expect(visit.page.locator(".solution")).to_have_count(7)
    for view in ("ask", "history", "reports"):
        for width in (320, 390, 800):
            visit.page.set_viewport_size({"width": width, "height": 800})
            assert visit.page.evaluate("document.documentElement.scrollWidth") <= width, (view, width)
        visit.page.evaluate("view => { location.hash = view; }", {"ask": "history", "history": "reports"}.get(view, ""))


@pytest.mark.parametrize("scheme", ["light", "dark"])
def test_text_has_enough_contrast(written: Written, visiting: Open, scheme: Any) -> None:
    visit = visiting(written.url, color_scheme=scheme)
    colours = visit.page.evaluate(
        "[['ink','paper'],['soft','paper'],['soft','tint'],['accent','paper'],['accent','tint'],['on-accent','accent'],"
        "['good','good-tint'],['good','tint'],['bad','tint'],['bad','paper'],['ink','bad-tint'],['ink','mark'],"
        "['doubt','doubt-tint'],['doubt','paper']].map("
        "pair => pair.map(name => getComputedStyle(document.documentElement).getPropertyValue('--' + name).trim()))"
    )
    assert all(contrast(*pair) >= 4.5 for pair in colours), colours


def contrast(first: str, second: str) -> float:
    """Source: WCAG 2.2, contrast ratio; 4.5 is its level AA for text."""
    light, dark = sorted((luminance(first), luminance(second)), reverse=True)
    return (light + 0.05) / (dark + 0.05)


def luminance(colour: str) -> float:
    channels = [int(colour[i : i + 2], 16) / 255 for i in (1, 3, 5)]
    red, green, blue = (c / 12.92 if c <= 0.04045 else ((c + 0.055) / 1.055) ** 2.4 for c in channels)
    return 0.2126 * red + 0.7152 * green + 0.0722 * blue


def test_256_candidates(written: Written, visiting: Open) -> None:
    """Prints the time from navigation to a stored solve until everything is drawn."""
    written.write(
        [f"Step {i}: $x^2 = {i}$ and {i} + 1 = {i + 1}, so it is $\\boxed{{{i % 40}}}$. " for i in range(256)]
    )
    visit = visiting(written.url)
    visit.ask("How many?", n=256, max_tokens=512)
    visit.done()
    assert len(rows(visit.page)) == 40
    visit.page.reload()
    expect(visit.page.locator("#strategy-rows tr")).to_have_count(7)
    drawn = visit.page.evaluate("performance.now()")
    print(f"256 candidates: all drawn {drawn:.0f} ms after the navigation began")


@pytest.mark.parametrize("window", WINDOWS, ids=str)
def test_the_answer_comes_into_view_and_keeps_its_question(
    written: Written, visiting: Open, window: dict[str, int]
) -> None:
    written.write(["25 - 12 = 13\n#### 13"])
    visit = visiting(written.url, viewport=window)
    visit.page.click(".settings summary")
    visit.ask(QUESTION, n=4)
    visit.done()
    expect(visit.page.locator(".card .kicker")).to_have_text("Answer")
    expect(visit.page.locator(".card .worked")).to_be_in_viewport(ratio=1)
    visit.page.fill("#question", "And then?")
    expect(visit.page.locator("#asked")).to_have_text(QUESTION)
    assert visit.page.locator("#asked").evaluate("node => node.clientWidth") > 300


@pytest.mark.parametrize(
    ("texts", "n", "reason"),
    [
        (["#### 1", "#### 2", "#### 3", "#### 3", "#### 4"], 5, "support is only"),
        (["1 + 1 = 2\n25 * 12 = 350\n#### 350"], 8, "false calculation"),
        (["25 - 12 = 13\n#### 13"], 1, "only one sample"),
        (["25 - 12 = 13\n#### 13", *[None] * 7], 8, "7 of 8 samples failed"),
    ],
)
def test_a_doubtful_answer_is_marked_also_in_the_history(
    visiting: Open, written: Written, texts: list[str | None], n: int, reason: str
) -> None:
    written.write(texts)
    visit = visiting(written.url)
    visit.ask(f"Is there a doubt about {reason}?", n=n, strategy="maj1")
    visit.done()
    expect(visit.page.locator(".card.doubtful .kicker")).to_have_text("Uncertain answer")
    expect(visit.page.locator(".card .reason")).to_contain_text(reason)
    visit.page.get_by_role("link", name="History").click()
    expect(visit.page.locator(".solves li").first.locator(".chip")).to_have_attribute("title", re.compile(reason))


def test_a_long_question_is_refused_whole(written: Written, visiting: Open) -> None:
    written.write(["#### 13"])
    visit = visiting(written.url)
    question = "word " * 1760 + QUESTION
    visit.page.focus("#question")
    visit.page.keyboard.insert_text(question)
    visit.page.click("#solve")
    expect(visit.page.get_by_role("alert")).to_contain_text(f"{len(question):,} characters, and the limit is 8,000")
    assert visit.page.input_value("#question") == question
    assert f"{written.url}/v1/solve" not in visit.requests
    visit.ask("\N{ABACUS}" * 8000, n=2)  # 16,000 units of UTF-16
    visit.done()


@pytest.mark.parametrize(
    ("question", "settings", "message"),
    [
        ("   ", {}, "^Type a question first"),
        ("Why?", {"n": 0}, "^Samples: "),
        ("Why?", {"seed": ""}, "^Seed: "),
        ("Why?", {"temperature": 0}, "^At temperature 0 .* Set Samples to 1"),
        ("Why?", {"max_tokens": 10**9}, "^Max tokens per solution: "),
    ],
)
def test_says_which_field_is_wrong(
    written: Written, visiting: Open, question: str, settings: dict[str, Any], message: str
) -> None:
    visit = visiting(written.url, quiet=False, viewport=WINDOWS[0])
    visit.ask(question, **settings)
    expect(visit.page.get_by_role("alert")).to_have_text(re.compile(message))
    expect(visit.page.get_by_role("alert")).to_be_in_viewport()


@pytest.mark.parametrize("window", WINDOWS, ids=str)
def test_a_running_question_survives_a_double_click_and_back(
    written: Written, visiting: Open, window: dict[str, int]
) -> None:
    written.write(["#### 1"])
    visit = visiting(written.url, viewport=window)
    page, second = visit.page, f"Second at {window['width']}?"
    visit.ask("First?", n=4)
    visit.done()
    written.write(["#### 2"], num_at_once=2)
    page.fill("#question", second)
    page.locator("#solve").dblclick(delay=90)
    expect(page.locator("#status")).to_contain_text("2 of 4 samples")
    page.get_by_role("link", name="History").click()
    page.go_back()
    expect(page.locator("#asked")).to_have_text(second)
    page.go_back()
    expect(page.locator(".card .value")).to_have_text("1")
    page.go_forward()
    expect(page.locator("#question")).to_have_value(second)
    written.go_on()
    expect(page.locator(".card .value")).to_have_text("2")
    assert visit.requests.count(f"{written.url}/v1/solve") == 2


def test_a_reload_asks_the_running_question_again(written: Written, visiting: Open) -> None:
    written.write(["#### 3"], num_at_once=1)
    visit = visiting(written.url)
    visit.ask("Still there?", n=3)
    expect(visit.page.locator("#status")).to_contain_text("1 of 3 samples")
    visit.page.reload()
    written.go_on()
    visit.done()
    expect(visit.page.locator("#asked")).to_have_text("Still there?")
    expect(visit.page.locator("#status")).to_contain_text("Done: 3 samples")


@needs_bubblewrap
def test_the_page_shows_the_last_round_and_calls_as_text(visiting: Open) -> None:
    def reply(body: dict[str, Any]) -> dict[str, Any]:
        question, *turns = body["messages"]
        if "tools" in body and not turns:
            return {"content": "```python\nprint('<b>' + 'bold')\n```"}
        return {"content": f"\\boxed{{{13 if '<attempt>' in question['content'] else body['seed'] % 1000}}}"}

    options = ("--run-code", "--method", "aggregate", "--rounds", "2", "--n", "4")
    with (
        chat_server.ChatServer(reply).running() as model,
        chat_server.serving("--generator", model.url, *options) as url,
    ):
        visit = visiting(url.removesuffix("/v1"))
        visit.ask(QUESTION)
        visit.done()
        expect(visit.page.locator(".card .value")).to_have_text("13")
        expect(visit.page.locator(".card .worked")).to_contain_text("<b>bold")
        expect(visit.page.locator("#status")).to_have_text("Done: 4 samples, 1 answer")
        visit.ask("Prove that 25 - 12 is odd.")
        expect(visit.page.locator(".card .kicker")).to_have_text("Solution")
        expect(visit.page.locator(".card .value")).to_have_count(0)
        expect(visit.page.locator("#clusters > *")).to_have_count(1)
        visit.page.close()


def test_a_stored_result_of_the_cascade_opens(written: Written, visiting: Open) -> None:
    """Earlier releases had this method, and stored no doubts."""
    written.write(["answer = 25 - 12\n#### 13"])
    solve_id = solved(written.url, "From a cascade?", n=2)["id"]
    visit = visiting(written.url, path="/#history")
    expect(visit.page.locator(".solves a").first).to_have_text("From a cascade?")
    with closing(sqlite3.connect(written.path.with_name("solves.sqlite"))) as database, database:
        changed = "json_remove(json_set(record, '$.result.stage', 'programs'), '$.result.doubts')"
        database.execute(f"UPDATE solves SET doubts = NULL, record = {changed} WHERE id = ?", [solve_id])
    visit.page.locator(".solves a").first.click()
    visit.done()
    expect(visit.page.locator(".card .value")).to_have_text("13")
