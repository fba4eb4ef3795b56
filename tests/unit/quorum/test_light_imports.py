"""Each light entry point loads only the packages that it needs, because imports are most of its time."""

import subprocess
import sys

import pytest

MODELS = {"aiohttp", "datasets", "fastapi", "pandas", "pyarrow", "ray", "sklearn", "torch", "transformers"}
NUMERICS = {"numpy", "scipy", *MODELS}
HELP = "from quorum.cli import main\ntry: main({!r})\nexcept SystemExit: pass"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("program", "unneeded"),
    [
        ("import quorum", {"flint", "pydantic", *NUMERICS}),
        ("import quorum; quorum.grade('1/2', expected='0.5'), quorum.extract('7'), quorum.cluster(['1'])", NUMERICS),
        ("from quorum.rewards import compute_score; compute_score('', '7', '7')", NUMERICS),
        ("import quorum.answers, quorum.programs", NUMERICS),
        ("import quorum.runs.pool, quorum.models, quorum.samples, quorum.problems", NUMERICS),
        ("import quorum; quorum.rerank(['7', '7', '8'], scores=[0.1, 0.2, 0.9])", {"scipy", *MODELS}),
        (HELP.format(["--help"]), {"flint", "pydantic", *NUMERICS}),
        (
            "from importlib import import_module; from quorum.cli import COMMANDS\n"
            "for module, _ in COMMANDS.values(): import_module(f'quorum.commands.{module}')",
            {"scipy", *MODELS},
        ),
    ],
    ids=["import", "grade", "rewards", "old names", "files", "rerank", "help", "help of every command"],
)
def test_loads_no_unneeded_package(program, unneeded):
    program += "\nimport sys; print(*sys.modules)"
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    assert not unneeded & set(done.stdout.splitlines()[-1].split())
