"""The sandbox on machines that are set up differently, and with code as models write it."""

import asyncio
import os
import shutil
import subprocess
import sys

import pytest

from quorum.programs import sandbox_advice
from quorum.programs.interpreter import Interpreter, Interpreters
from tests.conditions import needs_bubblewrap

CHECK = "from quorum.programs.sandbox import check_interpreter; check_interpreter()"


def output_of(code):
    async def run():
        interpreter = Interpreter(Interpreters(), 0)
        try:
            return await interpreter.run(code)
        finally:
            interpreter.close()

    return asyncio.run(run())


@needs_bubblewrap
@pytest.mark.parametrize(
    "code",
    [
        "```python\nprint(6*7)\n```",
        "    x = 6\n    print(x*7)",
        "display(42)",
        "import sys\nn = sys.stdout.buffer.write(b'42')",
    ],
)
def test_habits_from_notebooks(code):
    assert output_of(code) == "42"


@needs_bubblewrap
def test_a_pool_of_processes_is_refused_in_words():
    assert "cannot start processes" in output_of("import multiprocessing\nmultiprocessing.Pool(2)")


@pytest.mark.slow
@needs_bubblewrap
@pytest.mark.parametrize(("limit", "works"), [("-t 50", True), ("-v 2000000", True), ("-v 90000", False)])
def test_under_a_ulimit_the_check_runs_a_real_call(limit, works):
    done = subprocess.run(
        ["bash", "-c", f'ulimit {limit}; "$0" -c "$1"', sys.executable, CHECK], capture_output=True, text=True
    )
    assert done.returncode == 0 if works else "Raise `ulimit -v`" in done.stderr, done.stderr


@needs_bubblewrap
def test_an_old_bubblewrap_gets_a_read_only_folder(tmp_path, monkeypatch):
    script = f'#!/bin/sh\ncase "$*" in --help|*--size*) exit 1 ;; esac\nexec {shutil.which("bwrap")} "$@"\n'
    (tmp_path / "bwrap").write_text(script)
    (tmp_path / "bwrap").chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}{os.pathsep}{os.environ['PATH']}")
    output = output_of("print(42)\nopen('file', 'w')")
    assert output.startswith("42")
    assert "Read-only" in output


@pytest.mark.parametrize(
    ("file", "value", "fix"),
    [
        (".dockerenv", "", "seccomp=unconfined"),
        ("proc/sys/kernel/apparmor_restrict_unprivileged_userns", "1", "apparmor_parser"),
        ("proc/sys/user/max_user_namespaces", "0", "sysctl user.max_user_namespaces="),
        ("other", "", "RestrictNamespaces=no"),
    ],
)
def test_the_advice_fits_the_machine(file, value, fix, tmp_path, monkeypatch):
    (tmp_path / file).parent.mkdir(parents=True, exist_ok=True)
    (tmp_path / file).write_text(value)
    monkeypatch.setattr(sandbox_advice, "ROOT", tmp_path)
    assert fix in sandbox_advice.advice("bwrap: loopback: Failed RTM_NEWADDR: Operation not permitted")
    assert fix not in sandbox_advice.advice("python: error while loading shared libraries: libpython3.so")
