"""The page of a training run in headless Chromium: the samples whose grade and reward disagree."""

from pathlib import Path

from playwright.sync_api import expect

import quorum
from tests.browser import launched, needs_browser

pytestmark = needs_browser
HOSTILE = "</script><img src=x onerror=alert(1)>"


def test_disagreements_can_be_filtered_searched_and_read(tmp_path: Path) -> None:
    """Step 1 rewards none of 12 right answers, and step 2 rewards a wrong one."""
    rows = [
        {
            "question": f"What is {p} + 100?",
            "response": f"Thought {step}x{p}. {HOSTILE} So it is \\boxed{{{p + 100 + 500 * ((step, p) == (2, 0))}}}.",
            "gold": p + 100,
            "global_step": step,
            "reward": step - 1,
        }
        for step in (1, 2)
        for p in range(12)
    ]
    quorum.report(rows).save(tmp_path)
    with launched() as browser:
        page, errors = browser.new_page(), []
        page.on("pageerror", lambda error: errors.append(error))
        page.goto((tmp_path / "report.html").as_uri())
        count, listed = page.locator("#mismatch-count"), page.locator(".mismatch")
        expect(count).to_have_text("13 samples")
        page.locator("#mismatch-pages").get_by_text("Next").click()
        expect(listed).to_have_count(3)
        page.select_option("#mismatch-step", "1")
        expect(count).to_have_text("12 of 13 samples")
        page.fill("#mismatch-search", "1x11")
        expect(listed).to_contain_text("answer 111, reference 111")
        page.fill("#mismatch-search", "")
        page.select_option("#mismatch-step", "")
        page.select_option("#mismatch-kind", "wrong, rewarded")
        listed.locator("summary").click()
        expect(listed).to_contain_text(f"Thought 2x0. {HOSTILE}")
        assert (page.locator("img").count(), errors) == (0, [])
