"""The study of `make serve`, by its records."""

import json

import pytest

from lab.studies.questions import DATA as DEVELOPMENT
from lab.studies.served import held_out, model, record, records
from lab.studies.served.record import SETS, problems
from quorum.models.protocols import Completion
from quorum.problems import ProblemRow
from quorum.problems.held_out import problem_hash
from quorum.solving.defaults import SLOW_RACE


def test_no_test_question_is_in_a_development_set():
    lines = (line for path in DEVELOPMENT.glob("*.jsonl") for line in path.read_bytes().splitlines())
    used = {problem_hash(json.loads(line)["problem"]) for line in lines}
    new = {problem_hash(row.problem) for name in SETS for row in problems(name)}
    assert (len(new), new & used) == (300, set())


def test_recording_continues_after_an_unfinished_line(tmp_path):
    (path := tmp_path / "records.jsonl").write_text('{"key": "a", "logit": 1}\n{"key": "b", "lo')
    records.Records(path).add("c", logit=3)
    assert records.Records(path) == {"a": {"key": "a", "logit": 1}, "c": {"key": "c", "logit": 3}}


def test_races_share_their_samples_and_the_table_needs_no_model(tmp_path, monkeypatch):
    def one_question(name):
        return [ProblemRow(id=name, problem=f"What is 347 * 286? ({name})", expected_answer="99242")]

    def write(request):
        seeds.extend(request.seeds)
        asked.add(request.messages[0][1])
        text = "347 * 286 = 99142, so the answer is \\boxed{99142}."
        return [Completion(0, sample, text, 100, 0, "stop") for sample in range(len(request.seeds))]

    seeds, asked, judged = [], set(), set()
    monkeypatch.setattr(record, "problems", one_question)
    monkeypatch.setattr(held_out, "problems", one_question)
    monkeypatch.setattr(model, "write", write)
    monkeypatch.setattr(model, "verdict", lambda message, *_: judged.add(message))
    assert held_out.table(tmp_path) is None
    record.record(SLOW_RACE, tmp_path)
    assert len(seeds) == 6
    assert judged == asked  # or the verdict would not find its sample in the cache

    record.record("none", tmp_path)
    assert len(seeds) == len(set(seeds)) == 24

    monkeypatch.setattr(model, "write", lambda _: pytest.fail("a sample is missing"))
    monkeypatch.setattr(model, "verdict", lambda *_: pytest.fail("a verdict is missing"))
    table = held_out.table(tmp_path)
    row = dict(zip(table.head, table.rows[0], strict=True))
    assert (row["one sample, %"], row["vote, %"], row["`make serve`, %"]) == ("0.0", "0.0", "100.0")
    assert row["time"] == "1.72"
