"""`make` finds a Python that is new enough, or says how to get one."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

SCRIPT = Path(__file__).parents[2] / "scripts" / "make-venv"


@pytest.mark.slow
def test_an_old_python_is_named_and_its_environment_replaced(tmp_path):
    venv = tmp_path / "a venv"
    for path in (tmp_path / "python3", venv / "bin" / "python", venv / "bin" / "pip", venv / "pyvenv.cfg"):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text('#!/bin/sh\n[ "$1" = --version ] && echo Python 3.9.6\n')
        path.chmod(0o755)
    (tmp_path / "rm").symlink_to(shutil.which("rm"))
    environment = {"PATH": str(tmp_path), "HOME": str(tmp_path)}
    done = subprocess.run([SCRIPT, venv], env=environment, capture_output=True, text=True)
    assert done.returncode == 1
    assert "needs Python 3.14, and python3 is Python 3.9.6" in done.stderr
    (tmp_path / "python3.14").symlink_to(Path(sys.executable).resolve())
    subprocess.run([SCRIPT, venv], env=environment, check=True)
    subprocess.run([venv / "bin" / "python", "-c", "import pip, tomllib"], check=True)
