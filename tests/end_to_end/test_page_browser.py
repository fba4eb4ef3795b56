"""The report page in headless Chromium: it works offline, for keyboards and phones, and hostile text does nothing."""

import json
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import BrowserContext, Dialog, Page, expect

from quorum.cli import main
from quorum.reranking.report.page.formulas import Formulas
from tests.browser import SLOWEST_MS, launched, needs_browser

HOSTILE = (
    "<img src=x onerror=alert(1)> </script><script>alert(2)</script> "
    r"$\href{javascript:alert(3)}{x}$ $\text{<img src=x onerror=alert(4)>}$ javascript:alert(5) "
    r"$a\hspace{9999999em}b$ $\rule{9999999em}{9999999em}$ $\raise 9999999em x$"
)

pytestmark = needs_browser


@dataclass
class Visit:
    """An open page with its console messages, requests and dialogs."""

    page: Page
    console: list[str] = field(default_factory=list)
    requests: list[str] = field(default_factory=list)
    dialogs: list[str] = field(default_factory=list)

    def dismiss(self, dialog: Dialog) -> None:
        self.dialogs.append(dialog.message)
        dialog.dismiss()

    def shown(self) -> list[str]:
        return self.page.locator(".problem .id").all_inner_texts()


@pytest.fixture(scope="module")
def browser() -> Iterator[BrowserContext]:
    with launched() as browser:
        context = browser.new_context()
        context.set_default_timeout(SLOWEST_MS)
        yield context


def problem_rows() -> Iterator[dict[str, Any]]:
    """45 problems.

    The vote on p0 is wrong, p1 has no answer, p2 has hostile text, the strategies disagree on p3, and an answer of p4
    cannot be compared with the expected one.
    """
    special: dict[int, list[tuple[str | None, float]]] = {
        0: [("8", 0.6), ("8", 0.7), ("7", 0.5)],
        1: [(None, 0.1), (None, 0.1), (None, 0.1)],
        2: [("<b onclick=alert(6)>7", 0.2), (r"\frac{1}{2}", 0.9), (r"\frac{1}{2}", 0.9)],
        3: [("7", 0.1), ("7", 0.2), ("9", 0.95)],
        4: [("7", 0.8), ("7", 0.8), (r"\oint \heartsuit", 0.1)],
    }
    for i in range(45):
        for sample, (answer, score) in enumerate(special.get(i, [("7", 0.8)] * 3)):
            yield {
                "id": f"p{i}",
                "sample": sample,
                "problem": HOSTILE if i == 2 else f"How many apples has child {i}, if $x^2={i}$?",
                "expected_answer": "7",
                "generation": f"Sample text {sample}. {HOSTILE if i == 2 else ''}",
                "predicted_answer": answer,
                "reward_model_score": score,
            }


def report_page(folder: Path, rows: Iterable[dict[str, Any]]) -> Path:
    """Write a report on these rows and return its page."""
    path = folder / f"{'a_long_name' * 9}.jsonl"
    path.write_text("".join(json.dumps(row) + "\n" for row in rows))
    assert main(["report", str(path), "-o", str(folder / "out"), "--quiet"]) == 0
    return folder / "out" / "report.html"


@pytest.fixture(scope="module")
def page_file(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return report_page(tmp_path_factory.mktemp("page"), problem_rows())


@pytest.fixture
def visit(browser: BrowserContext, page_file: Path) -> Iterator[Visit]:
    page = browser.new_page()
    visit = Visit(page)
    page.on("console", lambda message: visit.console.append(message.text))
    page.on("pageerror", lambda error: visit.console.append(str(error)))
    page.on("request", lambda request: visit.requests.append(request.url))
    page.on("dialog", visit.dismiss)
    page.goto(page_file.as_uri())
    page.wait_for_selector(".problem")
    yield visit
    page.close()


def test_no_console_message_and_no_request(visit: Visit, page_file: Path) -> None:
    for summary in visit.page.locator(".problem > summary").all()[:4]:
        summary.click()
    expect(visit.page.locator(".candidate > summary")).to_have_count(12)
    for summary in visit.page.locator(".candidate > summary").all():
        summary.click()
    expect(visit.page.locator(".candidate .text")).to_have_count(12)
    assert visit.console == []
    assert visit.requests == [page_file.as_uri()]
    assert visit.dialogs == []
    paint = visit.page.evaluate("performance.getEntriesByName('first-contentful-paint')[0].startTime")
    print(f"first contentful paint {paint:.0f} ms, {page_file.stat().st_size / 1e6:.1f} MB")


def test_pagination(visit: Visit) -> None:
    assert visit.shown() == [f"p{i}" for i in range(10)]
    for first in (10, 20, 30, 40):
        visit.page.get_by_role("button", name="Next").click()
        assert visit.shown()[0] == f"p{first}"
    assert visit.shown() == [f"p{i}" for i in range(40, 45)]
    assert visit.page.get_by_role("button", name="Next").is_disabled()
    assert "page 5 of 5" in visit.page.locator("#pages").inner_text()


@pytest.mark.parametrize(
    ("name", "ids"),
    [
        ("Vote wrong (3)", ["p0", "p1", "p2"]),
        ("Vote wrong, some sample right (1)", ["p0"]),
        ("Strategies disagree (2)", ["p2", "p3"]),
        ("No answer (1)", ["p1"]),
        ("Not comparable (1)", ["p4"]),
    ],
)
def test_filters(visit: Visit, name: str, ids: list[str]) -> None:
    button = visit.page.get_by_role("button", name=name, exact=True)
    button.click()
    assert visit.shown() == ids
    assert button.get_attribute("aria-pressed") == "true"
    assert f"{len(ids)} of 45 problems" in visit.page.locator("#count").inner_text()
    button.click()
    assert len(visit.shown()) == 10


def test_two_filters(visit: Visit) -> None:
    visit.page.get_by_role("button", name="Vote wrong (3)", exact=True).click()
    visit.page.get_by_role("button", name="Strategies disagree (2)", exact=True).click()
    assert visit.shown() == ["p2"]


def test_filters_without_a_match_are_disabled(browser: BrowserContext, tmp_path: Path) -> None:
    rows = [{"id": "p", "sample": i, "expected_answer": "7", "predicted_answer": "7"} for i in range(3)]
    page = browser.new_page()
    page.goto(report_page(tmp_path, rows).as_uri())
    for label in ("Vote wrong", "Strategies disagree", "No answer", "Not comparable"):
        expect(page.get_by_role("button", name=f"{label} (0)", exact=True)).to_be_disabled()
    page.close()


def test_votes_count_samples_that_are_not_listed(browser: BrowserContext, tmp_path: Path) -> None:
    """70 samples of p0, of which the first 64 are right; 2 of p1, one of them right."""
    answers = {"p0": ["7"] * 64 + ["8"] * 6, "p1": ["7", "8"]}
    rows = [
        {"id": name, "sample": i, "expected_answer": "7", "predicted_answer": answer}
        for name, of_problem in answers.items()
        for i, answer in enumerate(of_problem)
    ]
    page = browser.new_page()
    page.goto(report_page(tmp_path, rows).as_uri())
    problem = page.locator(".problem").first
    problem.locator("summary").first.click()
    expect(problem).to_contain_text("The first 64 of 70 samples:")
    expect(problem.locator(".candidate")).to_have_count(64)
    assert problem.locator(".votes span").last.evaluate("part => part.style.flexBasis").startswith("8.57")
    for order in ("hard", "split"):
        page.select_option("#sort", order)
        assert page.locator(".problem .id").all_inner_texts() == ["p1", "p0"]
    page.close()


@pytest.mark.parametrize(
    ("query", "ids"),
    [("child 31", ["p31"]), ("CHILD 31 apples", ["p31"]), ("p44", ["p44"]), ("frac{1}", ["p2"]), ("nowhere", [])],
)
def test_search(visit: Visit, query: str, ids: list[str]) -> None:
    visit.page.fill("#search", query)
    assert visit.shown() == ids


def test_sorting_by_fewest_correct_samples(visit: Visit) -> None:
    visit.page.select_option("#sort", "hard")
    assert visit.shown()[:4] == ["p1", "p2", "p0", "p3"]


def test_problems_open_by_keyboard(visit: Visit) -> None:
    visit.page.locator(".problem > summary").first.focus()
    visit.page.keyboard.press("Enter")
    opened = visit.page.locator(".problem").first
    expect(opened).to_contain_text("Expected answer")
    opened.locator(".candidate > summary").first.focus()
    visit.page.keyboard.press("Enter")
    expect(opened).to_contain_text("Sample text 0.")


def test_a_problem_shows_its_clusters(visit: Visit) -> None:
    problem = visit.page.locator(".problem").nth(3)
    problem.locator("summary").first.click()
    expect(problem.locator("tbody tr")).to_have_count(2)
    rows = [row.all_inner_texts() for row in (r.locator("th, td") for r in problem.locator("tbody tr").all())]
    assert rows[0][:5] == ["7", "2", "0.30", "0.200", "✓ correct"]
    assert rows[1][:5] == ["9", "1", "0.95", "0.950", "✗ incorrect"]
    assert "Maj1" in rows[0][5]
    assert "RR.All" in rows[1][5]


def test_an_opened_problem_has_its_own_link(visit: Visit, browser: BrowserContext) -> None:
    visit.page.get_by_role("button", name="Next").click()
    visit.page.locator(".problem > summary").nth(1).click()
    expect(visit.page.locator(".problem .link")).to_have_attribute("href", "#problem=p11")
    assert visit.page.url.endswith("#problem=p11")
    page = browser.new_page()
    page.goto(visit.page.url)
    opened = page.locator(".problem[open]")
    expect(opened.locator(".id")).to_have_text("p11")
    expect(opened).to_be_in_viewport()
    page.close()


def test_the_chart_shows_its_values_under_the_pointer(visit: Visit) -> None:
    panel = visit.page.locator("#figure-curves .wide .values").last
    assert panel.evaluate("panel => getComputedStyle(panel).opacity") == "0"
    panel.hover(force=True)
    assert panel.evaluate("panel => getComputedStyle(panel).opacity") == "1"
    assert "3 samples" in (panel.text_content() or "")


def test_sections_are_reached_from_the_sidebar(visit: Visit) -> None:
    expect(visit.page.locator("#figure-shares")).to_be_hidden()
    visit.page.locator("#contents").get_by_role("link", name="Problem difficulty").click()
    expect(visit.page.locator("#figure-shares")).to_be_visible()
    expect(visit.page.locator("#difficulty h2")).to_be_in_viewport()


def test_a_comparison_shows_both_runs_of_a_problem(browser: BrowserContext, tmp_path: Path) -> None:
    for name, answer in (("a", "7"), ("b", "8")):
        rows = [
            {"id": f"p{i}", "sample": s, "expected_answer": "7", "generation": f"{name}: #### {answer if i else 7}"}
            for i in range(3)
            for s in range(2)
        ]
        (tmp_path / f"{name}.jsonl").write_text("".join(json.dumps(row) + "\n" for row in rows))
    files = [str(tmp_path / name) for name in ("a.jsonl", "b.jsonl", "page.html")]
    assert main(["compare", *files[:2], "-o", files[2], "--quiet"]) == 0
    page = browser.new_page()
    page.goto(Path(files[2]).as_uri())
    page.get_by_role("button", name="Only A right (2)", exact=True).click()
    problem = page.locator(".problem").first
    problem.locator("summary").first.click()
    assert problem.locator(".run h3").all_inner_texts() == ["Run A", "Run B"]
    problem.locator(".run").last.locator(".candidate > summary").first.click()
    expect(problem).to_contain_text("b: #### 8")
    page.close()


def test_formulas_are_mathml(visit: Visit) -> None:
    assert visit.page.locator(".problem").nth(5).locator("math msup").count() == 1
    assert visit.page.evaluate("document.querySelector('.problem math').namespaceURI").endswith("MathML")


def drawn(page: Page, text: str) -> dict[str, Any]:
    """How the page draws a solution, and what it copies."""
    formulas = Formulas()
    script = """([segments, formulas]) => {
      const node = document.createElement('div');
      node.append(typeset.rich(segments, formulas));
      const all = (name) => [...node.querySelectorAll(name)].map(part => part.textContent);
      return {text: node.textContent, bold: all('strong'), math: all('math'), copy: typeset.source(segments, formulas)};
    }"""
    found: dict[str, Any] = page.evaluate(script, [formulas.segments(text), formulas.entries])
    assert found["copy"] == text
    return found


def test_formulas_are_typeset_unless_they_are_broken_or_hostile(visit: Visit) -> None:
    for latex in (
        r"\boxed{\frac12}",
        r"\overarc{AB}\quad b",
        r"\text{<b>}",
        r"\begin{align*} a &= 1 \\ b &= 2 \end{align*}",
    ):
        assert len(drawn(visit.page, rf"\[{latex}\] and \({latex}\)")["math"]) == 2, latex
    for latex in (
        *(r"\href{javascript:alert(1)}{x}", r"\style{color:red}{x}", r"\class{a}{x}", r"\id{data}{x}", r"\ref{a}"),
        *(r"\includegraphics{a.png}", r"\def\a{\a\a}\a", r"\newcommand{\a}{b}\a", r"\frac{1}", r"\unheardof"),
        *(r"\hspace{9999999em}", r"\hspace{99cm}", r"\rule{9999em}{9999em}", r"\raise 99999em x", r"a\kern-999em b"),
        *(r"{a \above 99em b}", r"\left(x", "{" * 300),
    ):
        assert drawn(visit.page, f"${latex}$")["text"] == f"${latex}$"
    assert visit.console == []


def test_stars_make_bold_text_but_not_of_powers(visit: Visit) -> None:
    assert drawn(visit.page, "1. **Step one:** add. So **$x$ is 5**.")["text"] == "1. Step one: add. So x is 5."
    assert drawn(visit.page, "**A** and **B**, **2*3**")["bold"] == ["A", "B", "2*3"]
    for text in (
        *("2**3 + 4**5", "2 ** 3 + 4 ** 5", "x**2 + y**2", "(a+b)**2 - (c)**n", "a[0]**k + b**n", "f(**a, **b)"),
        *("****", "** not **", "**open", "**one\nline**"),
    ):
        assert drawn(visit.page, text)["text"] == text


def test_copies_a_solution_as_it_was_written(browser: BrowserContext, tmp_path: Path) -> None:
    text = "**So** \\(2 + 3 = 5\\), $x$ and\n\\[ \\boxed{5} \\]"
    rows = [{"id": "p", "sample": i, "expected_answer": "5", "generation": text} for i in range(2)]
    browser.grant_permissions(["clipboard-read", "clipboard-write"])
    page = browser.new_page()
    page.goto(report_page(tmp_path, rows).as_uri())
    page.click(".problem > summary")
    page.locator(".candidate > summary").first.click()
    expect(page.locator(".text .calculation.right math")).to_have_count(1)
    page.get_by_role("button", name="Copy solution").click()
    expect(page.get_by_role("button", name="Copied")).to_be_visible()
    assert page.evaluate("navigator.clipboard.readText()") == text
    page.close()


def test_a_tie_is_neither_a_right_nor_a_wrong_vote(browser: BrowserContext, tmp_path: Path) -> None:
    rows = [
        {"id": f"p{i}", "sample": sample, "expected_answer": "7", "predicted_answer": answer}
        for i in range(8)
        for sample, answer in enumerate("78")
    ]
    page = browser.new_page()
    page.goto(report_page(tmp_path, rows).as_uri())
    expect(page.get_by_role("button", name="Vote wrong (0)", exact=True)).to_be_disabled()
    page.get_by_role("button", name="Vote tied (8)").click()
    expect(page.get_by_text("vote tied", exact=True)).to_have_count(8)
    page.close()


@pytest.mark.parametrize("width", [1024, 1280, 1920])
def test_a_long_description_leaves_room_for_the_tests(visit: Visit, width: int) -> None:
    visit.page.set_viewport_size({"width": width, "height": 800})
    visit.page.locator("#strategies summary").click()
    visit.page.locator("#results small").first.evaluate("node => { node.textContent = 'a long text '.repeat(12); }")
    assert visit.page.locator("#results").evaluate("table => table.offsetWidth <= table.parentNode.clientWidth")


def test_hostile_text_is_inert(visit: Visit) -> None:
    problem = visit.page.locator(".problem").nth(2)
    problem.locator("summary").first.click()
    problem.locator(".candidate > summary").first.click()
    expect(problem).to_contain_text("Sample text 0.")
    text = problem.inner_text()
    assert "<img src=x onerror=alert(1)> </script><script>alert(2)</script>" in text
    assert r"\href{javascript:alert(3)}{x}" in text
    assert "<b onclick=alert(6)>7" in text
    assert visit.page.locator("img, iframe, [href^='javascript'], [onclick], [onerror]").count() == 0
    assert visit.page.locator("script").count() == 2
    assert visit.page.evaluate("document.documentElement.scrollHeight") < 20_000
    assert visit.page.evaluate("document.documentElement.scrollWidth") <= visit.page.viewport_size["width"]  # type: ignore[index]
    assert visit.dialogs == []
    assert visit.console == []


@pytest.mark.parametrize("width", [320, 390, 800, 1400])
def test_nothing_is_wider_than_the_window(visit: Visit, width: int) -> None:
    visit.page.set_viewport_size({"width": width, "height": 800})
    for summary in visit.page.locator(".problem > summary").all()[:4]:
        summary.click()
    for summary in visit.page.locator(".folded > summary").all():
        summary.click()
    expect(visit.page.locator(".inside")).to_have_count(4)
    assert visit.page.evaluate("document.documentElement.scrollWidth") <= width


@pytest.mark.parametrize("width", [360, 390])
def test_a_phone_shows_value_interval_and_verdict(visit: Visit, width: int) -> None:
    """They fit without scrolling sideways; the drawn intervals are hidden."""
    visit.page.set_viewport_size({"width": width, "height": 800})
    visit.page.locator("#strategies summary").click()
    assert visit.page.locator("#results .range").first.is_hidden()
    for row in visit.page.locator("#results tbody tr").all():
        for place, column in (("value", 0), ("interval", 1), ("against", 3)):
            cell = row.locator("td").nth(column)
            box = cell.bounding_box()
            if box is None:
                assert (place, cell.inner_text()) == ("against", "")
                continue
            assert box["x"] >= 0
            assert box["x"] + box["width"] <= width
    visit.page.set_viewport_size({"width": 1200, "height": 800})
    assert visit.page.locator("#results .range").first.is_visible()


def test_a_page_of_gsm8ks_size(browser: BrowserContext, tmp_path: Path) -> None:
    """1,319 problems; prints the time to the first paint."""
    rows = (
        {**row, "id": f"p{i}", "sample": sample, "generation": f"We have $x^2={i}$, so {sample}."}
        for i in range(1319)
        for sample, row in enumerate(
            [{"problem": f"Problem {i}?", "expected_answer": "7", "predicted_answer": "7"}] * 2
        )
    )
    path = report_page(tmp_path, rows)
    page = browser.new_page()
    page.goto(path.as_uri())
    page.wait_for_selector(".problem")
    paint = page.evaluate("performance.getEntriesByName('first-contentful-paint')[0].startTime")
    print(f"first contentful paint {paint:.0f} ms, {path.stat().st_size / 1e6:.1f} MB")
    assert page.locator(".problem").count() == 10
    assert page.locator("#count").inner_text() == "1319 problems"
    assert "page 1 of 132" in page.locator("#pages").inner_text()
    page.close()


@pytest.mark.parametrize("scheme", ["light", "dark"])
def test_text_has_enough_contrast(browser: BrowserContext, page_file: Path, scheme: Any) -> None:
    page = browser.new_page()
    page.emulate_media(color_scheme=scheme)
    page.goto(page_file.as_uri())
    colours = page.evaluate(
        "[['ink','paper'],['soft','paper'],['accent','paper'],['good','good-tint'],['bad','bad-tint']].map(pair =>"
        " pair.map(name => getComputedStyle(document.documentElement).getPropertyValue('--' + name).trim()))"
    )
    page.close()
    assert all(contrast(*pair) >= 4.5 for pair in colours), colours


def contrast(first: str, second: str) -> float:
    """Source: WCAG 2.2, contrast ratio; 4.5 is its level AA for text."""
    light, dark = sorted((luminance(first), luminance(second)), reverse=True)
    return (light + 0.05) / (dark + 0.05)


def luminance(colour: str) -> float:
    channels = [int(colour[i : i + 2], 16) / 255 for i in (1, 3, 5)]
    red, green, blue = (c / 12.92 if c <= 0.04045 else ((c + 0.055) / 1.055) ** 2.4 for c in channels)
    return 0.2126 * red + 0.7152 * green + 0.0722 * blue
