"""The tables in lab/studies/README.md."""

from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from lab.studies.results import programs, trained

PAGE = Path(__file__).parents[3] / "lab" / "studies" / "README.md"


@pytest.mark.parametrize("table", [trained, programs])
def test_the_page_shows_what_the_command_prints(table: Callable[[], Iterator[str]]) -> None:
    assert "\n".join(table()) in PAGE.read_text(encoding="utf-8")
