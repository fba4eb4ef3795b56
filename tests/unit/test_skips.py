"""In CI, a test that is skipped for an unexpected reason fails."""

import os
import subprocess
import sys

import pytest


@pytest.mark.slow
def test_only_listed_reasons_pass(tmp_path):
    (tmp_path / "test_a.py").write_text("import pytest\npytest.importorskip('not_installed')\n")
    (tmp_path / "test_b.py").write_text(
        "from pytest import skip\ndef test_a(): skip('needs a GPU')\ndef test_b(): skip('no data')\n"
    )
    command = [sys.executable, "-m", "pytest", "-p", "tests.conftest", "--continue-on-collection-errors", tmp_path]
    done = subprocess.run(command, env={**os.environ, "CI": "1"}, capture_output=True, text=True)
    assert "1 failed, 1 skipped, 1 error" in done.stdout
