"""The study of `make serve`, by its records."""

import json
from pathlib import Path

import pytest

from lab.studies.cascade.problems import DATA as DEVELOPMENT
from lab.studies.served import development, records
from lab.studies.served.record import SETS, problems
from quorum.problems.held_out import problem_hash

PAGE = Path(__file__).parents[3] / "docs" / "results.md"


@pytest.mark.slow
def test_the_manual_shows_the_replayed_table(monkeypatch):
    monkeypatch.setattr(
        records, "local_engine", lambda: pytest.fail("record new verdicts: python -m lab.studies.served")
    )
    assert str(development.table()) in PAGE.read_text(encoding="utf-8")


def test_no_test_question_is_in_a_development_set():
    lines = (line for path in DEVELOPMENT.glob("*.jsonl") for line in path.read_bytes().splitlines())
    used = {problem_hash(json.loads(line)["problem"]) for line in lines}
    new = {problem_hash(row.problem) for name in SETS for row in problems(name)}
    assert (len(new), new & used) == (300, set())


def test_recording_continues_after_an_unfinished_line(tmp_path):
    (path := tmp_path / "records.jsonl").write_text('{"key": "a", "logit": 1}\n{"key": "b", "lo')
    records.Records(path).add("c", logit=3)
    assert records.Records(path) == {"a": {"key": "a", "logit": 1}, "c": {"key": "c", "logit": 3}}
