"""`import quorum`: fast, complete for editors, never hidden by a file, and clear about missing packages."""

import subprocess
import sys
from pathlib import Path

import pytest

import quorum
from quorum.errors import ExplainedImportError, explained_imports, explanation
from quorum.installation import install_command

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[3]


def python(program: str, folder: Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run([sys.executable, "-c", program], cwd=folder, capture_output=True, text=True)


def test_import_loads_nothing_else(tmp_path: Path) -> None:
    program = """
import sys
before = set(sys.modules)
import quorum
print(sorted({name.partition(".")[0] for name in set(sys.modules) - before} - sys.stdlib_module_names))
"""
    assert python(program, tmp_path).stdout == "['quorum']\n"


def test_every_name_is_listed_and_loads() -> None:
    names = vars(quorum)["__all__"]
    assert set(names) <= set(dir(quorum))
    assert all(getattr(quorum, name).__doc__ for name in names)


def test_an_unknown_name_is_an_attribute_error() -> None:
    with pytest.raises(AttributeError, match="module 'quorum' has no attribute 'rank'"):
        quorum.rank  # type: ignore[attr-defined]  # noqa: B018


TOP_LEVEL = ("reasoning", "generator", "evaluator", "rerank", "server", "recipes", "benchmarks", "lab")
ROOMS = tuple(path.stem for path in Path(quorum.__path__[0]).iterdir())


def test_no_file_of_the_user_hides_a_part_of_quorum(tmp_path: Path) -> None:
    """Every function works beside files that are named like its packages."""
    for name in {*TOP_LEVEL, *ROOMS} - {"__init__", "__main__", "__pycache__", "py"} - sys.stdlib_module_names:
        (tmp_path / f"{name}.py").write_text(f"raise SystemExit('imported {name}.py')")
    program = """
import quorum
from quorum.models.scripted import ScriptedEngine
from quorum.rewards import correct
rows = [{"id": str(i), "sample": s, "problem": "2 + 3?", "expected_answer": "5", "generation": f"It is {5 + s // 2}."}
        for i in range(3) for s in range(4)]
assert quorum.grade("0.5", expected="1/2")
assert quorum.cluster(["1", "1.0"]) == [0, 0]
assert quorum.extract("It is 5.") == "5"
assert quorum.rerank(["It is 5."]).answer == "5"
assert quorum.solve("2 + 3?", generator=ScriptedEngine(lambda prompt, seed: "It is 5.")).answer == "5"
assert correct(["It is 5."], answer=["5"]) == [1.0]
print(quorum.report(rows).num_problems, quorum.compare(rows, rows).num_problems, quorum.plan(rows).num_problems)
"""
    done = python(program, tmp_path)
    assert (done.stdout, done.stderr) == ("3 3 3\n", "")


@pytest.mark.parametrize(
    ("package", "extra"),
    [
        ("torch", "models"),
        ("uvloop", "serve"),
        ("aiohttp", "api"),
        ("psycopg", "postgres"),
        ("tensorboard", "train"),
        ("sklearn", "train"),
    ],
)
def test_a_missing_package_is_named_with_its_extra(package: str, extra: str) -> None:
    error = ModuleNotFoundError(f"No module named '{package}.x'", name=f"{package}.x")
    assert explanation(error) == f"{package} is not installed. Run: {install_command(extra)}"


def test_other_import_errors_keep_their_message() -> None:
    assert explanation(ModuleNotFoundError("No module named 'colour'", name="colour")) is None
    assert explanation(ImportError("cannot import name 'x' from 'torch'", name="torch")) is None


def test_an_explained_error_is_not_explained_again() -> None:
    with pytest.raises(ExplainedImportError) as raised, explained_imports(), explained_imports():
        raise ModuleNotFoundError(name="torch")
    assert explanation(raised.value) == f"torch is not installed. Run: {install_command('models')}"
