"""Take a screenshot of a result on the server's page, for the README.

    make serve  # ask the README's question, and copy the result's link
    python scripts/vote_screenshot.py LINK docs/images/vote.png

Needs Chromium and the Python package playwright.
"""

import shutil
import sys
from pathlib import Path

from playwright.sync_api import sync_playwright

WIDTH, MARGIN = 1280, 16


def main(url: str, picture: Path) -> None:
    """Save the part from the question to the corrections, which stand above the solution."""
    chromium = shutil.which("chromium") or shutil.which("google-chrome")
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=chromium, args=["--no-sandbox"])
        page = browser.new_page(viewport={"width": WIDTH, "height": 2000}, color_scheme="light")
        page.goto(url)
        page.wait_for_selector("#strategies")
        top, solution = (page.locator(name).bounding_box() for name in ("#result", "#answer .worked"))
        assert top is not None
        assert solution is not None
        area = {
            "x": top["x"] - MARGIN,
            "y": top["y"],
            "width": top["width"] + 2 * MARGIN,
            "height": solution["y"] - top["y"],
        }
        page.screenshot(path=picture, full_page=True, clip=area)  # type: ignore[arg-type]
        browser.close()


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(sys.argv[1], Path(sys.argv[2]))
