"""Every example in the documentation works.

| block | check |
| --- | --- |
| bash, python, javascript | runs, in the order of the page, in a folder with `samples.jsonl` and `problems.jsonl` |
| text after bash | is part of the output |
| sh | needs a real model, hours or other programs: Quorum's commands accept their arguments |
| yaml | a trainer or the server accepts the settings |
| json | each line is valid |

A comment after an expression is its value. Examples that name a server get one, and a scripted model takes the place of
`local`.
"""

import ast
import contextlib
import gzip
import importlib
import json
import os
import re
import shlex
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest
import yaml  # type: ignore[import-untyped]  # ships no types

from quorum.cli import COMMANDS, main
from quorum.commands.train import TRAINERS
from quorum.config import check_recipe
from quorum.demo import DEMO_SAMPLES
from quorum.errors import InputError
from quorum.reranking.selector import SELECTORS
from quorum.reranking.strategies import STRATEGIES
from quorum.server.settings import ServeSettings
from tests.command_options import options_of
from tests.scripted_server import scripted_server
from tests.stand_in import replace_local, stand_in, without_local

ROOT = Path(__file__).parents[2]
PATHS = [ROOT / "README.md", ROOT / "CONTRIBUTING.md", *sorted((ROOT / "docs").glob("*.md"))]
PAGES = {str(path.relative_to(ROOT)): path.read_text(encoding="utf-8") for path in PATHS}
TUTORIAL = "docs/tutorial.md"  # test_tutorial.py runs it
SERVER = "http://127.0.0.1:8000"


BLOCK = re.compile(r"^```(\w+)\n(.*?)^```\n(?:\n```text\n(.*?)^```)?", re.MULTILINE | re.DOTALL)


def blocks(page: str, *languages: str) -> list[tuple[str, str, str]]:
    """The fenced blocks of a page in some languages: language, source, and the text block that follows."""
    return [found for found in BLOCK.findall(PAGES[page]) if found[0] in languages]


def pages_with(*languages: str) -> list[str]:
    return [page for page in PAGES if blocks(page, *languages)]


@pytest.mark.parametrize("page", [page for page in pages_with("bash", "python", "javascript") if page != TUTORIAL])
def test_runs(page: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}")
    rows = gzip.decompress(DEMO_SAMPLES.read_bytes()).splitlines(keepends=True)
    if "--rows samples.jsonl" not in PAGES[page]:  # or the page writes it
        Path("samples.jsonl").write_bytes(b"".join(rows[: 25 * 16]))
    assert main(["data", "arith", "--limit", "3", "-o", "problems.jsonl"]) == 0
    names: dict[str, Any] = {}
    examples = blocks(page, "bash", "python", "javascript")
    sources = "".join(source for _, source, _ in examples)
    with (
        server_for(sources) as url,
        stand_in() as model,
        patch.dict(STRATEGIES),  # examples add to these two
        patch.dict(SELECTORS),
    ):
        replace_local(model, monkeypatch)
        for language, source, output in examples:
            if language == "python":
                run_python(source.replace(SERVER, url), names)
            else:
                run_program(language, without_local(source.replace(SERVER, url), model), output)


@contextlib.contextmanager
def server_for(sources: str) -> Iterator[str]:
    """A server with scripted models, if an example uses one."""
    if SERVER not in sources:
        yield SERVER
        return
    with scripted_server(default_n=6) as running:
        yield running.url


def run_python(source: str, names: dict[str, Any]) -> None:
    for statement in ast.parse(source).body:
        code = ast.get_source_segment(source, statement) or ""
        if not isinstance(statement, ast.Expr):
            exec(code, names)
            continue
        value = eval(code, names)
        _, _, comment = source.splitlines()[(statement.end_lineno or 0) - 1].partition("  # ")
        if comment:
            assert repr(value) == comment, code


def run_program(language: str, source: str, output: str) -> None:
    command = {"bash": ["bash", "-euo", "pipefail", "-c"], "javascript": ["node", "--input-type=module", "-e"]}[
        language
    ]
    try:
        done = subprocess.run([*command, source], env={**os.environ, "NO_COLOR": "1"}, capture_output=True, text=True)
    except FileNotFoundError:
        return  # Node.js is not needed for anything else
    assert done.returncode == 0, f"{source}\n{done.stderr}"
    expected = {*output.splitlines(), *re.findall(r"; // (.+)$", source, re.MULTILINE)}
    assert expected <= {*done.stdout.splitlines(), *done.stderr.splitlines()}


@pytest.mark.parametrize("page", pages_with("sh"))
def test_commands_accept_their_arguments(page: str, monkeypatch: pytest.MonkeyPatch) -> None:
    for module, _ in COMMANDS.values():
        monkeypatch.setattr(importlib.import_module(f"quorum.commands.{module}"), "run", lambda args: 0)
    for _, source, _ in blocks(page, "sh"):
        for line in re.sub(r"\\\n|\n  (?=\")", " ", source).splitlines():
            words = shlex.split(line, comments=True)
            if words[:1] == ["make"]:
                assert re.search(rf"^{words[1]}:", (ROOT / "Makefile").read_text(), re.MULTILINE), line
            elif "quorum" in words and words[0] != "git":  # perhaps after `torchrun -m`
                assert main(words[words.index("quorum") + 1 :]) == 0, line


@pytest.mark.parametrize("page", list(PAGES))
def test_options_in_the_text_exist(page: str) -> None:
    """`quorum score --raw` in a sentence lacks arguments, but has options."""
    for command in set(re.findall(r"`quorum ([^`]+)`", PAGES[page])):
        words = command.split()
        name = words[: 2 if words[0] == "train" and len(words) > 1 else 1]
        if name[0] not in COMMANDS or name[-1].startswith("-"):
            continue
        options = {"--help", *(flag for option in options_of(" ".join(name)) for flag in option.option_strings)}
        assert {word.partition("=")[0] for word in words if word.startswith("--")} <= options, command


@pytest.mark.parametrize(
    ("page", "source"), [(page, source) for page in PAGES for _, source, _ in blocks(page, "yaml")]
)
def test_settings_are_accepted(page: str, source: str) -> None:
    kinds: list[Any] = [ServeSettings]
    kinds += [getattr(importlib.import_module(f"{module}.recipe"), name) for module, name, _ in TRAINERS.values()]
    refusals = []
    for kind in kinds:
        try:
            check_recipe(kind, yaml.safe_load(source), page)
        except InputError as error:
            refusals.append(str(error))
    assert len(refusals) < len(kinds), "\n".join(refusals)


@pytest.mark.parametrize("page", pages_with("json"))
def test_json_is_valid(page: str) -> None:
    assert all(json.loads(line) for _, source, _ in blocks(page, "json") for line in source.splitlines())
