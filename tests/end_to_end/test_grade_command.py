"""`quorum grade`, and `quorum export` of training data."""

import gzip
import json
from pathlib import Path

import pytest

from quorum.cli import main
from quorum.demo import DEMO_SAMPLES


@pytest.fixture
def samples(tmp_path: Path) -> Path:
    """Eight problems with 16 samples each."""
    path = tmp_path / "samples.jsonl"
    path.write_bytes(b"".join(gzip.decompress(DEMO_SAMPLES.read_bytes()).splitlines(keepends=True)[: 8 * 16]))
    return path


def test_graded_rows_are_in_the_order_of_the_input(
    samples: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    output = tmp_path / "graded.jsonl"
    assert main(["grade", str(samples), "-o", str(output)]) == 0
    before, after = ([json.loads(line) for line in path.read_text().splitlines()] for path in (samples, output))
    assert [{name: row[name] for name in old} for old, row in zip(before, after, strict=True)] == before
    assert all({"predicted_answer", "symbolic_correct", "cluster", "why"} <= row.keys() for row in after)
    num_correct = sum(row["symbolic_correct"] for row in after)
    error = capsys.readouterr().err
    assert "128 samples: " in error
    assert f"{num_correct} correct ({num_correct / 128:.1%})" in error


@pytest.mark.parametrize("to", ["preferences", "sft", "kto"])
def test_training_data_loads_with_datasets(
    to: str, samples: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    datasets = pytest.importorskip("datasets")
    output = tmp_path / "data.jsonl"
    assert main(["export", str(samples), "--to", to, "-o", str(output)]) == 0
    data = datasets.load_dataset("json", data_files=str(output), split="train", cache_dir=str(tmp_path / "cache"))
    assert data[0]["prompt"][0]["role"] == "user"
    assert f"{len(data)} records from " in (text := capsys.readouterr().err)
    assert f" problems written as {to}" in text


def test_samples_that_cannot_be_graded(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    rows, kept = tmp_path / "rows.jsonl", tmp_path / "kept.jsonl"
    rows.write_text('{"id": "a", "sample": 0, "problem": "P", "generation": "5"}\n')
    kept.write_text("precious\n")
    for command in (["grade"], ["export", "--to", "kto"]):
        assert main([*command, str(rows), "-o", str(kept), "--overwrite"]) == 2
        assert "no sample can be graded" in capsys.readouterr().err
        assert kept.read_text() == "precious\n"
