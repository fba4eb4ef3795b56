"""The documentation names what exists, and everything that it should. `test_examples.py` runs its examples."""

import re
import runpy
import tomllib
from itertools import chain
from pathlib import Path

import pytest

from quorum.generator.ssft.recipe import SsftRecipe
from quorum.pipelines.self_training.recipe import METHODS
from quorum.reranking.strategies import STRATEGIES
from quorum.samples.importers import IMPORTERS

ROOT = Path(__file__).parents[2]
DOCS = ROOT / "docs"
PAGES = [ROOT / "README.md", ROOT / "CONTRIBUTING.md", ROOT / "CHANGELOG.md", *sorted(DOCS.glob("*.md"))]
FOLDERS = "quorum|generator|evaluator|rerank|server|lab|recipes|docs|examples|tests|scripts"
SOURCES = [path for folder in FOLDERS.split("|") for path in (ROOT / folder).rglob("*.*")
           if path.suffix in {".py", ".yaml", ".sh"}] + [ROOT / "Makefile", ROOT / "pyproject.toml"]  # fmt: skip


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_paths_and_links_exist(page: Path) -> None:
    text = page.read_text(encoding="utf-8")
    missing = [path for path in re.findall(rf"`((?:{FOLDERS})/[\w./-]*)`", text) if not (ROOT / path).exists()]
    for target, anchor in re.findall(r"\]\((?!https?:)([\w./-]*)(?:#([\w-]+))?\)", text):
        linked = page.parent / target if target else page
        if not linked.exists() or (anchor and anchor not in anchors(linked)):
            missing.append(f"{target}#{anchor}")
    assert missing == []


def test_the_table_of_the_papers_names_what_its_files_have() -> None:
    """The test above checks that the files and recipes exist."""
    targets = re.findall(r"`([\w/]+\.py)` \| `(\w+)` \|", (DOCS / "architecture.md").read_text(encoding="utf-8"))
    assert len(targets) >= 20
    assert [(path, name) for path, name in targets if not re.search(rf"\b{name}\b", (ROOT / path).read_text())] == []


def anchors(page: Path) -> set[str]:
    """The headings as GitHub links them."""
    headings = re.findall(r"^#+ (.+)$", page.read_text(encoding="utf-8"), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def test_the_code_names_pages_that_exist() -> None:
    named = {name for path in SOURCES for name in re.findall(r"docs/[\w/-]+\.md", path.read_text(encoding="utf-8"))}
    assert {name for name in named if not (ROOT / name).exists()} == set()


@pytest.mark.parametrize(
    ("page", "names"), [("formats.md", IMPORTERS), ("choosing.md", STRATEGIES), ("training.md", METHODS)]
)
def test_tables_are_complete(page: str, names: dict[str, object]) -> None:
    text = (DOCS / page).read_text(encoding="utf-8")
    assert [name for name in names if not re.search(rf"^\| `?{re.escape(name)}`? \|", text, re.MULTILINE)] == []


def test_the_start_page_lists_every_page() -> None:
    start = (DOCS / "README.md").read_text(encoding="utf-8")
    assert [page.name for page in DOCS.glob("*.md") if page.name != "README.md" and f"({page.name})" not in start] == []
    assert [page.name for page in DOCS.glob("*.md") if f"/{page.name}" not in (ROOT / "mkdocs.yml").read_text()] == []


def test_the_reference_is_current() -> None:
    with_reference = runpy.run_path(str(ROOT / "scripts" / "write_reference.py"))["with_reference"]
    pages = {page.name: page.read_text(encoding="utf-8") for page in DOCS.glob("*.md")}
    assert all(page == with_reference(page) for page in pages.values()), "run python scripts/write_reference.py"
    assert all(f"`{name}" in pages["settings.md"] for name in SsftRecipe.model_fields)
    assert "| None |" not in pages["settings.md"]


def test_every_dependency_has_its_reason() -> None:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    declared = chain(project["dependencies"], *project["optional-dependencies"].values())
    names = {re.split(r"[^\w.-]", requirement, maxsplit=1)[0] for requirement in declared} - {project["name"]}
    _, _, reasons = (DOCS / "architecture.md").read_text(encoding="utf-8").partition("## Dependencies")
    assert {name for name in names if not re.search(rf"\b{re.escape(name)}\b", reasons)} == set()
