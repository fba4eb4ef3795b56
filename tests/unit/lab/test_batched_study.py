"""The study of the batching engine, on records that a scripted engine writes."""

import pytest

from lab.studies.batched import paper, races, record, records
from lab.studies.served.comparison import Comparison, Outcome
from quorum.models.protocols import Completion
from quorum.problems import ProblemRow
from quorum.types import Candidate

ROWS = [ProblemRow(id=f"q{i}", problem=f"What is 347 * 286? ({'abc'[i]})", expected_answer="99242") for i in range(3)]


class Engine:
    """Sample i has 100 * (i + 1) tokens. Every fourth is right, and the others have a slip that the verifier sees."""

    def sample(self, requests, params):
        for i in range(len(requests[0].seeds)):
            product = 99142 if i % 4 else 99242
            yield Completion(0, i, f"347 * 286 = {product}, so it is \\boxed{{{product}}}.", 100 * (i + 1), 0, "stop")

    def reply_logprobs(self, message, replies, labels):
        return [((0.0 if "99242" in reply else -20.0, 0.0), 1) for reply in replies]


@pytest.fixture
def models(tmp_path, monkeypatch):
    monkeypatch.setattr(record, "questions", lambda: ROWS)
    monkeypatch.setattr(records, "OpenVinoEngine", Engine)
    assert not record.is_recorded(ROWS[0], records.recorded_models(tmp_path)[0])
    record.record(tmp_path)
    monkeypatch.setattr(records, "OpenVinoEngine", lambda: pytest.fail("a record is missing"))
    return records.recorded_models(tmp_path)


def test_the_papers_table_needs_only_the_records(models):
    assert all(record.is_recorded(row, models[0]) for row in ROWS)
    rows = {row[0]: [cell.split()[0] for cell in row[1::2]] for row in paper.table(ROWS, models).rows}
    assert (rows["one sample"], rows["Maj1"], rows["RR.All"]) == (["25.0", "100.0"], ["0.0", "100.0"], ["100.0"] * 2)


def test_a_race_pays_for_the_samples_that_still_run(models, monkeypatch):
    monkeypatch.setattr(races, "PROCESSORS", {"rows": races.Processor(1, races.SIZES, 0)})
    plain = [Candidate(0, "1", num_tokens=100)] * 2
    line = races.line("products", [Comparison(row, plain, Outcome("1", 0)) for row in ROWS], models)
    assert (line["llama.cpp, %"], line["OpenVINO, %"]) == ("0.0", "100.0")
    assert line["gain of one sample"].startswith("+25.0")
    assert line["time with rows"] == "21.00; 21.00; 21.0"  # the third vote ends it, after 8, 7 and 6 samples ran
