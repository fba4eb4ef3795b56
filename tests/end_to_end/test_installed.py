"""The package as users install it: built from a clone or a git URL, and run in another folder."""

import gzip
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from quorum.demo import DEMO_SAMPLES

ROOT = Path(__file__).parents[2]
PARTS = {name: name for name in ("evaluator", "generator", "recipes", "server")} | {"rerank": "reranking"}


@pytest.fixture(params=["folder", "zip file without links", "git URL"])
def site(request: pytest.FixtureRequest, tmp_path: Path) -> Path:
    """A folder with only Quorum installed."""
    if request.param == "git URL":
        if not (ROOT / ".git").exists():
            pytest.skip("not a clone")
        source = f"git+file://{ROOT}"
    else:  # a copy, because building leaves files behind
        source = str(tmp_path / "source")
        listed = subprocess.run(["git", "ls-files", "-z"], cwd=ROOT, capture_output=True, check=False)
        if listed.returncode:
            pytest.skip("not a clone")
        (tmp_path / "source").mkdir()
        copy = ["xargs", "-0", "cp", "--parents", "--no-dereference", "--target-directory", source]
        subprocess.run(copy, cwd=ROOT, input=listed.stdout, check=True)
    if request.param == "zip file without links":
        for link in filter(Path.is_symlink, list((tmp_path / "source" / "quorum").iterdir())):
            target = os.readlink(link)
            link.unlink()
            link.write_text(target)  # as git does with core.symlinks=false
        source = shutil.make_archive(source, "zip", tmp_path, "source")
    options = ["--quiet", "--no-deps", "--no-build-isolation", "--disable-pip-version-check"]
    subprocess.run(
        [sys.executable, "-m", "pip", "install", *options, "--target", tmp_path / "site", source], check=True
    )
    return tmp_path / "site"


def test_the_main_job_runs_in_another_folder(site: Path, tmp_path: Path) -> None:
    program = "import quorum.reranking; print(quorum.__file__)"
    environment = {**os.environ, "PYTHONPATH": str(site)}
    run = {"cwd": tmp_path, "env": environment, "capture_output": True, "text": True}
    done = subprocess.run([sys.executable, "-c", program], **run)
    assert done.stdout.split() == [str(site / "quorum" / "__init__.py")]
    for folder, package in PARTS.items():
        installed = {path.relative_to(site / "quorum" / package) for path in (site / "quorum" / package).rglob("*")}
        listed = subprocess.run(["git", "ls-files"], cwd=ROOT / folder, capture_output=True, text=True).stdout.split()
        assert {Path(name) for name in listed if not name.endswith(".sh")} <= installed
    assert (site / "quorum/models/local/verdict.gguf").stat().st_size < 10**7
    samples = tmp_path / "samples.jsonl"
    samples.write_bytes(b"".join(gzip.decompress(DEMO_SAMPLES.read_bytes()).splitlines(keepends=True)[: 10 * 16]))
    done = subprocess.run([sys.executable, "-m", "quorum", "report", samples, "-o", "report"], **run)
    assert done.returncode == 0, done.stderr
    assert "Majority vote over 16 samples" in done.stdout
    assert (tmp_path / "report" / "report.html").is_file()
    assert sorted(path.name for path in site.iterdir() if path.name.isidentifier()) == [
        "bin",
        "quorum",
    ]
