"""What some tests need of the machine. They are skipped without it."""

import os
import platform
import re
import sys
from pathlib import Path

import pytest

from quorum.errors import InputError
from quorum.programs.sandbox import check_available

BUILD = Path(__file__).parents[1] / "build"
FOLDERS = {"QUORUM_TEST_DATA": BUILD / "test-data", "QUORUM_TEST_MODELS": BUILD / "test-models"}  # of `make test-data`
ACCEPTED_SKIPS = re.compile(  # any other reason fails where the variable CI is set
    "|".join(
        [
            "needs a GPU|GiB on GPUs|could not import 'vllm'",
            "QUORUM_TEST_SERVER names no server|no folder with qwen2.5-coder",
            "Ollama is not installed",  # .ci/run installs it where there is micromamba
            "does not apply:",  # a contract test, to one of its engines or versions
            "`make test-data` cannot download it",
            *(
                []
                if sys.platform == "linux"
                else ["bubblewrap|deepspeed|/proc|/dev/full|only Linux|PostgreSQL|PgBouncer|Chromium|LaTeX"]
            ),
            *([] if platform.machine() == "x86_64" else ["cannot pack weights"]),
        ]
    )
)


def is_available() -> bool:
    try:
        check_available()
    except InputError:
        return False
    return True


needs_bubblewrap = pytest.mark.skipif(not is_available(), reason="bubblewrap may not be used here")


def data_file(name: str) -> Path:
    folder = os.environ.get("QUORUM_TEST_DATA")
    if folder is None:
        pytest.skip("QUORUM_TEST_DATA is not set")
    return Path(folder, name)


def unpublished_file(name: str) -> Path:
    """A file of the maintainers' own test data."""
    if not data_file(name).exists():
        pytest.skip(f"{name} is missing, and `make test-data` cannot download it")
    return data_file(name)
