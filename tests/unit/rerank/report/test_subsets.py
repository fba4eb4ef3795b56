"""A figure that was measured on some of the problems says so, or is made an estimate for all of them."""

import json
from collections import Counter

import pytest

import quorum
from quorum.cli import main
from quorum.commands.grade import _summary
from quorum.programs.testing import ProgramTally
from tests.unit.rerank.report.test_recalculated import rows as rows_with_slips
from tests.unit.rerank.report.test_reranker import sums


def test_the_recalculated_row_is_not_lifted_by_easy_problems():
    """Only problems with a reference can be recalculated, and all others are wrong."""
    hard = [{"id": f"hard{i}", "sample": 0, "generation": "#### 1", "symbolic_correct": False} for i in range(60)]
    report = quorum.report(rows_with_slips(num_samples=1) + hard)
    found = report.recalculated
    assert (found.plain_accuracy, found.difference) == (0.25, 0.5)
    assert found.accuracy.value == 0.75
    assert "estimate: Maj1@1 (25.0%) plus the gain of correcting slips on 60 of 120 problems" in str(report)
    assert "estimate" not in str(quorum.report(rows_with_slips(num_samples=1)))


@pytest.mark.slow
def test_replays_say_how_many_problems_they_cover(monkeypatch, tmp_path):
    rows = [row | {"reward_model_score": 0.1 + row["sample"] / 10} for row in sums(12, 8)]
    assert "eplayed on" not in str(quorum.report(rows))
    monkeypatch.setattr("quorum.reranking.planning.savings.MAX_PROBLEMS", 6)
    monkeypatch.setattr("quorum.reranking.planning.scoring_costs.MAX_DRAWS", 32)
    report = quorum.report(rows)
    assert "replayed on 6 of 12 problems). `quorum plan`" in str(report)
    assert "This was replayed on 4 of 12 problems." in str(report)
    report.save(tmp_path)
    assert "accuracy on 6 of 12 problems" in (tmp_path / "report.html").read_text(encoding="utf-8")


@pytest.mark.slow
def test_training_a_reranker_says_what_it_left_out(monkeypatch, tmp_path, capsys):
    monkeypatch.setattr("quorum.api.rerankers.TRAINING_CHARS", 1)
    rows = [row | {"expected_answer": None} if row["id"] == "p0" else row for row in sums(130, 4)]
    (path := tmp_path / "samples.jsonl").write_text("".join(json.dumps(row) + "\n" for row in [*rows, rows[-1]]))
    assert main(["train", "reranker", str(path), "-o", str(tmp_path / "reranker.json"), "--quiet"]) == 0
    said = capsys.readouterr().err
    assert "Left out 1 problem without an expected answer" in said
    assert "of 129 problems, picked at random" in said
    assert "Dropped 1 exact duplicate" in said


@pytest.mark.slow
def test_a_comparison_shows_the_reranker_as_the_reports_do(monkeypatch):
    monkeypatch.setattr("quorum.api.sample_data.QUICK_CHARS", 1)
    report = quorum.report(sums(131, 4, tells=False))
    compared = quorum.compare(report, report)
    assert "compared on 100 of the problems" in str(compared)
    in_report = report.to_pandas().loc["Reranker.CV@4", "value"]
    assert compared.to_pandas().loc["Reranker.CV@4", "a_value"] == pytest.approx(in_report)


def test_failures_of_programs_add_up():
    tally = ProgramTally(programs=10, failures=Counter("aabbcdefg"))
    assert _summary(tally).endswith("2 a, 2 b, 1 c, 1 d, 1 e, 2 for other reasons")


@pytest.mark.slow
def test_models_that_answered_different_problems_are_not_compared_in_silence():
    rows = [row | {"model": "strong" if row["sample"] < 2 else "weak"} for row in sums(12, 4)]
    assert "the same problems" not in str(quorum.report(rows))
    text = str(quorum.report([row for row in rows if row["model"] == "weak" or row["id"] not in ("p0", "p1")]))
    assert "these two have samples for 10 and 12 of 12" in text
    assert "These figures cover the 10 of 12 problems" in text
