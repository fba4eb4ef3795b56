"""Commands that need no extra run without the packages of all extras."""

import subprocess
import sys
from pathlib import Path

import pytest

from quorum.cli import main

# A package of the core must not import these, or the command fails for users who installed nothing else.
EXTRAS = """aiohttp datasets deepspeed fastapi huggingface_hub openpyxl pandas peft psycopg pyarrow ray safetensors
sklearn sqlalchemy starlette tokenizers torch transformers uvicorn vllm xllamacpp""".split()
CORE = f"""
import sys

class Missing:
    def find_spec(self, name, path=None, target=None):
        if name.partition(".")[0] in {EXTRAS}:
            raise ModuleNotFoundError(f"No module named {{name!r}}", name=name)

sys.meta_path.insert(0, Missing())
from quorum.cli import main
sys.exit(main(sys.argv[1:]))
"""


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Sample data, and a reranker."""
    folder = tmp_path_factory.mktemp("core")
    assert main(["demo", "--rows", str(folder / "samples.jsonl")]) == 0
    assert main(["train", "reranker", str(folder / "samples.jsonl"), "-o", str(folder / "reranker.json")]) == 0
    return folder


@pytest.mark.parametrize(
    "command",
    [
        "grade samples.jsonl -o graded.jsonl",
        "import samples.jsonl -o imported.jsonl",
        "export samples.jsonl -o exported.jsonl",
        "report samples.jsonl -o report",
        "compare samples.jsonl samples.jsonl -o comparison.html",
        "plan samples.jsonl -o plan",
        "train reranker samples.jsonl -o another.json",
        "rerank samples.jsonl -o chosen.jsonl",
        "rerank samples.jsonl --evaluator reranker.json -o reranked.jsonl",
        "score samples.jsonl --evaluator reranker.json -o scored.jsonl",
    ],
)
def test_runs_without_extras(command: str, folder: Path) -> None:
    done = subprocess.run([sys.executable, "-c", CORE, *command.split()], cwd=folder, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr


def test_the_default_generator_names_the_extra_that_it_needs(folder: Path) -> None:
    done = subprocess.run([sys.executable, "-c", CORE, "solve", "3+4"], cwd=folder, capture_output=True, text=True)
    assert done.returncode != 0
    assert "[local]" in done.stderr.splitlines()[-1], done.stderr
