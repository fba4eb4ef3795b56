"""The learned reranker is a metric of every report and comparison, and cut-off samples are accounted for."""

import json
import random
from pathlib import Path
from typing import Any

import pytest

import quorum
from quorum.api.reports import SampleReport
from quorum.reranking.report.findings import conclusion


def sums(num_problems: int, n: int, *, tells: bool = True) -> list[dict[str, Any]]:
    """Of the samples of a problem, 30% or 70% are right. With `tells`, the others add up wrongly."""
    draw, rows = random.Random(0), []
    for i in range(num_problems):
        a, b = draw.randint(10, 90), 100 + i
        wrong = a + b + draw.choice([-1, 1])
        for j in range(n):
            answer = a + b if j < n * (0.3, 0.7)[i % 2] else wrong
            text = f"{a} + {b} = {answer}\n" * tells + f"#### {answer}"
            problem = {"id": f"p{i}", "problem": f"What is {a} plus {b}?", "expected_answer": str(a + b)}
            rows.append({**problem, "sample": j, "generation": text})
    return rows


@pytest.fixture(scope="module")
def report() -> SampleReport:
    return quorum.report(sums(30, 50))


def test_the_reranker_is_in_the_headline_the_numbers_and_the_chart(report: SampleReport, tmp_path: Path) -> None:
    assert conclusion(report).endswith("a learned reranker adds 50.0 points")
    report.save(tmp_path)
    page = (tmp_path / "report.html").read_text()
    assert "<dt>Learned reranker</dt><dd>100.0%" in page
    assert "Reranker.CV 100.0%" in page
    assert "has more votes, but all 35 of its solutions" in page
    assert 'id="figure-tokens"' in page
    assert "`--stop race` would take about" in str(report)


def test_each_point_of_its_curve_sees_only_its_subset(report: SampleReport) -> None:
    """It finds a right answer if the subset has one, so it reaches Pass@n and no more."""
    curves = {curve.name: [point.value for point in curve.points] for curve in report.curves}
    assert curves["reranker.cv"] == pytest.approx(curves["pass"], abs=0.04)
    assert curves["reranker.cv"][0] == curves["pass"][0]


def test_its_p_value_is_adjusted_with_the_others(report: SampleReport) -> None:
    (found,) = [c for c in report.comparisons if c.a == "reranker.cv"]
    assert {c.num_comparisons for c in report.comparisons} == {3}
    assert found.p_adjusted > found.p_value


def test_no_display_option_changes_a_number(report: SampleReport) -> None:
    other = quorum.report(sums(30, 50), page_mb=0.001)
    assert other.source["num_texts_not_kept"] > 1000
    assert {**other.as_dict(), "source": None} == {**report.as_dict(), "source": None}


@pytest.mark.parametrize(("size", "why"), [((24, 4), "Add 1 more"), ((30, 1), "nothing to choose from")])
def test_says_why_it_is_left_out(size: tuple[int, int], why: str) -> None:
    rows = sums(*size)
    for found in (quorum.report(rows), quorum.compare(rows, rows)):
        assert "The learned reranker is left out" in str(found)
        assert why in str(found)
    with pytest.raises(quorum.InputError, match=why):
        quorum.compare(rows, rows, strategy="reranker.cv")


@pytest.mark.slow
def test_compares_the_rerankers_of_two_runs(report: SampleReport, tmp_path: Path) -> None:
    report.save(tmp_path)
    plain = sums(30, 50, tells=False)
    found = quorum.compare(tmp_path, plain).to_pandas()
    assert found.loc["Maj1@50", "difference"] == 0
    assert (found.loc["Reranker.CV@50", "a_value"], found.loc["Reranker.CV@50", "verdict"]) == (1, "better")
    assert quorum.compare(report, report, n=3, strategy="reranker.cv").metrics[0].a_value > 0.7


def test_a_large_file_is_measured_on_some_problems(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("quorum.api.sample_data.QUICK_CHARS", 1)
    found = quorum.report(sums(130, 4))
    assert "measured on 100 of 130 problems" in str(found)
    values = {metric.name: metric.value for metric in found.metrics}
    assert values["reranker.cv"] == pytest.approx(min(1, values["maj1"] + found.reranker.points))
    found.save(tmp_path)
    lines = map(json.loads, (tmp_path / "per_problem.jsonl").read_text().splitlines())
    assert sum(any(value["name"] == "reranker.cv" for value in line["values"]) for line in lines) == 100
    compared = quorum.compare(tmp_path, found)
    assert "compared on 100 of the problems" in str(compared)
    assert compared.to_pandas().loc["Reranker.CV@4", "difference"] == 0


def test_says_what_the_other_convention_for_unfinished_reasoning_would_give() -> None:
    texts = [r"<think>So it is \boxed{5}", r"<think>So it is \boxed{5}", r"<think>Hm.</think>It is \boxed{6}."]
    texts += ["<think>We have 2 and 3, which"]
    rows = [{"id": "p", "sample": i, "generation": text, "expected_answer": "5"} for i, text in enumerate(texts)]
    skipped, read = str(quorum.report(rows)), str(quorum.report(rows, unfinished_reasoning="read"))
    assert "3 of 4 samples were cut off" in skipped
    assert "In 2 samples, the only answer is marked in reasoning that never ends" in skipped
    assert "read`, a single sample is right on 50.0% of problems, and the majority vote over 4 on 100.0%" in skipped
    assert "Majority vote over 4 samples is right on 100.0%" in read
    assert "skip`, a single sample is right on 0.0% of problems" in read


def test_ignores_scores_that_include_the_votes() -> None:
    found = quorum.report([{**row, "reward_model_score": 0.5, "evaluator": "reranker:old.json"} for row in sums(3, 4)])
    assert not found.has_scores
    assert "Ignored the scores of an older reranker" in str(found)
