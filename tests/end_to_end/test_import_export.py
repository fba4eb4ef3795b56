"""`quorum import` and `quorum export`, as a user types them."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from quorum.cli import main
from quorum.errors import InputError
from quorum.installation import install_command
from quorum.runs.shards import ShardedFile

GOLDEN = Path(__file__).parents[1] / "golden" / "formats"


def test_import_to_standard_output(capfd: pytest.CaptureFixture[str]) -> None:
    assert main(["import", str(GOLDEN / "nemo-skills")]) == 0
    captured = capfd.readouterr()
    assert [json.loads(line)["sample"] for line in captured.out.splitlines()] == [0, 1, 0, 1]
    assert captured.err == "4 rows from 2 files (nemo-skills)\n"


def test_import_and_export_round_trip(tmp_path: Path) -> None:
    rows, folder, again = tmp_path / "rows.parquet", tmp_path / "seeds", tmp_path / "again.parquet"
    assert main(["import", str(GOLDEN / "nemo-skills"), "-o", str(rows)]) == 0
    assert main(["export", str(rows), "--to", "nemo-skills", "-o", str(folder)]) == 0
    assert main(["import", str(folder), "-o", str(again)]) == 0
    assert again.read_bytes() == rows.read_bytes()


def test_a_report_in_the_folder_of_its_samples_is_not_read_as_samples(tmp_path: Path) -> None:
    command = ["report", str(tmp_path), "-o", str(tmp_path), "--quiet"]
    rows = [
        {"id": "p", "sample": sample, "generation": f"The answer is {sample % 2}.", "expected_answer": "1"}
        for sample in range(4)
    ]
    (tmp_path / "samples.jsonl").write_text("".join(json.dumps(row) + "\n" for row in rows))
    assert main(command) == 0
    first = (tmp_path / "report.json").read_bytes()
    assert main(command) == 0
    assert (tmp_path / "report.json").read_bytes() == first


def test_bad_input_exits_with_2_and_writes_no_file(tmp_path: Path, capfd: pytest.CaptureFixture[str]) -> None:
    source, output = tmp_path / "rows.jsonl", tmp_path / "out.jsonl"
    source.write_text('{"id": "a", "sample": 0}\n{"id": "a", "sam')
    assert main(["import", str(source), "-o", str(output)]) == 2
    assert not output.exists()
    assert capfd.readouterr().err.startswith(f"quorum: {source}:2: the JSON object is cut off")

    assert main(["import", str(source), "-o", str(output), "--skip-bad-rows"]) == 0
    assert len(output.read_text().splitlines()) == 1
    assert "1 bad row skipped\n  skipped " in capfd.readouterr().err


def test_options_for_training_data_need_such_a_format(tmp_path: Path, capfd: pytest.CaptureFixture[str]) -> None:
    rows = tmp_path / "rows.jsonl"
    rows.write_text(json.dumps({"id": "p", "sample": 0, "generation": "5"}) + "\n")
    assert main(["export", str(rows), "--to", "lists", "--no-last-number"]) == 2
    assert "--no-last-number only works with --to preferences, sft, kto. Remove it." in capfd.readouterr().err
    assert main(["export", str(rows), "--skip-bad-rows", "--quiet"]) == 0


def test_logits_with_a_transform(tmp_path: Path) -> None:
    source, output = tmp_path / "a.jsonl", tmp_path / "rows.jsonl"
    source.write_text('{"question": "q", "samples": ["a", "b"], "scores": [-4.0, 4.0]}\n')
    assert main(["import", str(source), "-o", str(output)]) == 2
    assert main(["import", str(source), "-o", str(output), "--score-transform", "minmax", "--from", "lists"]) == 0
    scores = [json.loads(line)["reward_model_score"] for line in output.read_text().splitlines()]
    assert scores == [0.0, 1.0]


def test_reads_standard_input() -> None:
    command = [sys.executable, "-m", "quorum", "import", "-"]
    row = b'{"id":"a","sample":0}\n'
    done = subprocess.run(command, input=row, capture_output=True, check=True)
    assert done.stdout == row


@pytest.mark.parametrize("command", ["import", "export", "grade", "rerank", "data"])
def test_a_hyphen_is_standard_output(
    command: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    row = {"id": "a", "sample": 0, "problem": "1 + 1?", "expected_answer": "2", "generation": "#### 2"}
    Path("rows.jsonl").write_text(json.dumps(row) + "\n")
    assert main([command, "rows.jsonl", "-o", "-"]) == 0
    assert json.loads(capfd.readouterr().out)["problem"] == "1 + 1?"
    assert [path.name for path in tmp_path.iterdir()] == ["rows.jsonl"]


@pytest.mark.parametrize("output", ["-", "/dev/null"])
def test_what_resumes_needs_a_file(output: str, tmp_path: Path) -> None:
    with pytest.raises(InputError, match="only a file can be resumed"):
        ShardedFile(Path(output), {})


def test_a_missing_package_is_named(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setitem(sys.modules, "pyarrow", None)
    for name in ("rows.parquet", "rows.arrow"):
        (tmp_path / name).write_bytes(b"PAR1")
        assert main(["import", str(tmp_path / name)]) == 1
        assert f"Run: {install_command('data')}" in capfd.readouterr().err
