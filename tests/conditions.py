"""What some tests need of the machine. They are skipped without it."""

import os
from pathlib import Path

import pytest

from quorum.errors import InputError
from quorum.programs.sandbox import check_available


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
