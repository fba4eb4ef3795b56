"""Ask a running server's page one question, and take a screenshot of the vote, for the README.

    quorum serve --generator local --stop none --n 4
    python scripts/vote_screenshot.py http://127.0.0.1:8000 docs/images/vote.png

Needs Chromium and the Python package playwright.
"""

import shutil
import sys
from pathlib import Path

from playwright.sync_api import sync_playwright

QUESTION = "What is 487 * 296?"
WIDTH, MAX_WAIT_MS = 1280, 3_600_000


def main(url: str, picture: Path) -> None:
    """Save everything down to the last answer."""
    chromium = shutil.which("chromium") or shutil.which("google-chrome")
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=chromium, args=["--no-sandbox"])
        page = browser.new_page(viewport={"width": WIDTH, "height": 800}, color_scheme="light")
        page.goto(url)
        page.fill("#question", QUESTION)
        page.click("#solve")
        page.wait_for_selector("#strategies", timeout=MAX_WAIT_MS)
        bottom = page.evaluate("document.getElementById('clusters').getBoundingClientRect().bottom + scrollY")
        area = {"x": 0, "y": 0, "width": WIDTH, "height": bottom + 20}
        page.screenshot(path=picture, full_page=True, clip=area)  # type: ignore[arg-type]
        browser.close()


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(sys.argv[1], Path(sys.argv[2]))
