import json

import pytest

import quorum
from quorum.reranking.report import recalculated


def rows(slip=10, num_samples=2):
    """Every second problem has a slip in all samples."""
    return [
        {
            "id": str(number),
            "problem": f"A shop has {number} boxes of 286 pens. How many pens is that?",
            "generation": "{} * 286 = {result}\n\\boxed{{{result}}}".format(number, result=286 * number + error),
            "expected_answer": str(286 * number),
            "sample": sample,
        }
        for number in range(300, 360)
        for sample, error in enumerate([slip * (number % 2)] * num_samples)
    ]


def test_adds_a_row_and_a_command_and_changes_no_other_metric(tmp_path):
    report = quorum.report(rows())
    assert {metric.value for metric in report.metrics} == {0.5}
    assert "Recalculated@2" in str(report)
    assert "+50.0 (p < 0.001)" in str(report)
    report.save(tmp_path)
    assert "--recalculate" in (tmp_path / "report.html").read_text(encoding="utf-8")
    saved = json.loads((tmp_path / "report.json").read_bytes())["recalculated"]
    assert (saved["accuracy"]["value"], saved["num_problems"], saved["num_corrected"]) == (1.0, 60, 60)


def test_is_left_out_without_slips():
    assert "ecalculate" not in str(quorum.report(rows(slip=0)))


def test_measures_four_samples_of_some_problems_of_a_large_file_whatever_the_page_keeps(monkeypatch):
    monkeypatch.setattr(recalculated, "MIN_CHARS", 4000)
    found = quorum.report(rows(num_samples=6)).recalculated
    assert (found.accuracy.n, found.accuracy.value) == (4, pytest.approx(0.5 + found.difference))
    assert 20 <= found.num_problems < 60
    assert found.difference == pytest.approx(found.num_corrected / 4 / found.num_problems)
    again = quorum.report(rows(num_samples=6)[::-1], page_mb=0).recalculated
    assert (again.num_problems, again.difference) == (found.num_problems, found.difference)


def test_gives_no_command_if_correcting_does_harm():
    harmed = [row | {"expected_answer": quorum.extract(row["generation"])} for row in rows()]
    text = str(quorum.report(harmed))
    assert "-50.0 (p < 0.001)" in text
    assert "--recalculate" not in text


def test_is_left_out_if_many_solutions_are_too_long_to_read():
    long = [row | {"generation": "Hm. " * 1001 * row["sample"] + row["generation"]} for row in rows()]
    assert quorum.report(long).recalculated is None


def test_reasoning_in_a_field_of_its_own_is_not_read_as_in_rerank():
    thought = [row | {"reasoning": "So 17 * 23 = 381. Wait, that is not asked."} for row in rows()]
    assert quorum.report(thought).recalculated == quorum.report(rows()).recalculated
