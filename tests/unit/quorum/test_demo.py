"""The sample data that ships with Quorum, and `quorum demo`."""

import gzip
import json
import re
from collections import Counter
from pathlib import Path
from typing import Any

import pytest

from quorum.answers import Grade, grade
from quorum.cli import main
from quorum.commands import demo
from quorum.demo import DEMO_SAMPLES
from quorum.samples.rows import Row

NUM_PROBLEMS, NUM_SAMPLES = 200, 16


@pytest.fixture(scope="module")
def rows() -> list[dict[str, Any]]:
    return [json.loads(line) for line in gzip.decompress(DEMO_SAMPLES.read_bytes()).splitlines()]


def test_the_file_is_small_and_says_what_it_is(rows: list[dict[str, Any]]) -> None:
    assert len(DEMO_SAMPLES.read_bytes()) < 1_000_000
    assert {row["model"] for row in rows} == {"Qwen2.5-Coder-0.5B-Instruct (4-bit weights)"}
    assert {row["evaluator"] for row in rows} == {"probe of the same model, trained on other problems"}


def test_rows_are_canonical_with_as_many_samples_for_each_problem(rows: list[dict[str, Any]]) -> None:
    keys = [Row.model_validate(row).key for row in rows]
    assert len(set(keys)) == len(keys)
    assert set(Counter(problem for problem, _ in keys).values()) == {NUM_SAMPLES}
    assert len({problem for problem, _ in keys}) == len({row["problem"] for row in rows}) == NUM_PROBLEMS


@pytest.fixture
def ten_problems(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A demo that takes less time. The README's examples report on all problems."""
    lines = gzip.decompress(DEMO_SAMPLES.read_bytes()).splitlines(keepends=True)[: 10 * NUM_SAMPLES]
    (tmp_path / "few.jsonl.gz").write_bytes(gzip.compress(b"".join(lines)))
    monkeypatch.setattr(demo, "DEMO_SAMPLES", tmp_path / "few.jsonl.gz")


@pytest.mark.slow
@pytest.mark.usefixtures("ten_problems")
def test_without_the_server_it_is_the_report_of_its_rows(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(demo, "installed_version", lambda name: None)
    assert main(["demo", "-o", str(tmp_path / "demo")]) == 0
    text = capfd.readouterr().out
    assert "Qwen2.5-Coder-0.5B-Instruct" in text.splitlines()[0]
    assert f"# 10 problems, {NUM_SAMPLES} samples each" in text
    assert "POST" not in text
    assert (tmp_path / "demo" / "report.html").exists()
    rows = str(tmp_path / "rows.jsonl")
    assert main(["demo", "--rows", rows]) == 0
    assert main(["report", rows, "-o", str(tmp_path / "report")]) == 0
    numbers = [(tmp_path / folder / "per_problem.jsonl").read_bytes() for folder in ("demo", "report")]
    assert numbers[0] == numbers[1]


@pytest.mark.slow
def test_it_asks_a_server_and_ends_with_the_next_command(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    lines = gzip.decompress(DEMO_SAMPLES.read_bytes()).splitlines(keepends=True)[: 24 * NUM_SAMPLES]
    (tmp_path / "few.jsonl.gz").write_bytes(gzip.compress(b"".join(lines)))
    monkeypatch.setattr(demo, "DEMO_SAMPLES", tmp_path / "few.jsonl.gz")
    monkeypatch.setenv("MAKELEVEL", "1")
    assert main(["demo", "-o", str(tmp_path / "report")]) == 0
    report, reranked, solved = capfd.readouterr().out.split("\n# POST ")
    assert f"24 problems, {NUM_SAMPLES} samples each" in report
    assert "picked for that" in reranked
    vote, chosen, expected = re.search(r"vote says (.+)\. With .* is (.+), and GSM8K's is (.+)\.", reranked).groups()
    assert [grade(candidate=answer, expected=expected) for answer in (vote, chosen)] == [Grade.UNEQUAL, Grade.EQUAL]
    assert solved.startswith("/solve: a replay")
    assert '"answer": "2293"' in solved
    assert "samples say 2292 and 2294" in " ".join(solved.split())
    assert solved.endswith("run: make serve\n")
