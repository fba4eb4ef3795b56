"""`--tolerance` changes the grades of each command, and its output records it."""

import json

import pytest

from quorum.cli import main
from tests.chat_server import ChatServer

PROBLEM = {"id": "dose", "problem": "What is the dose?", "expected_answer": "100"}


@pytest.mark.parametrize(("command", "field"), [(["sample"], "symbolic_correct"), (["solve", "-i"], "correct")])
def test_commands_that_sample(command, field, tmp_path):
    (problems := tmp_path / "problems.jsonl").write_text(json.dumps(PROBLEM))
    with ChatServer(lambda body: {"content": "\\boxed{101}"}).running() as server:
        output = tmp_path / "out.jsonl"
        shared = [*command, str(problems), "--generator", server.url, "--n", "1", "-o", str(output), "--overwrite"]
        for tolerance, is_correct in ((None, False), ("2%", True), ("0.5", False)):
            assert main(shared + (["--tolerance", tolerance] if tolerance else [])) == 0
            row = json.loads(output.read_text())
            assert (row[field], row.get("tolerance")) == (is_correct, tolerance)
        assert main([*shared, "--tolerance", "close"]) == 2


@pytest.mark.parametrize(("command", "field"), [("grade", "symbolic_correct"), ("rerank", "correct")])
def test_commands_that_read_samples(command, field, tmp_path):
    (samples := tmp_path / "samples.jsonl").write_text(json.dumps(PROBLEM | {"generation": "\\boxed{101}"}))
    assert main([command, str(samples), "--tolerance", "2%", "-o", str(output := tmp_path / "out.jsonl")]) == 0
    assert json.loads(output.read_text())[field] is True
    assert "2%" in output.read_text()
