"""Reports, comparisons and plans as Python objects: numbers, tables, files, and how they look."""

from pathlib import Path

import pytest

import quorum
from quorum.api.reports import SampleReport
from quorum.demo import DEMO_SAMPLES
from quorum.reranking.display.markup import to_html
from quorum.reranking.display.tables import Table


@pytest.fixture(scope="module")
def report() -> SampleReport:
    return quorum.report(str(DEMO_SAMPLES), limit=20)


def test_numbers_are_attributes_and_a_table(report: SampleReport) -> None:
    assert report.num_problems == 20
    table = report.to_pandas()
    vote = next(metric for metric in report.metrics if metric.name == "maj1")
    assert table.loc["Maj1@16", "value"] == vote.value
    assert table.loc["W.RR.Maj8@16", "k"] == 8


def test_save_writes_the_files_of_the_command(report: SampleReport, tmp_path: Path) -> None:
    report.save(str(tmp_path))
    names = ["accuracy.svg", "curves.csv", "per_problem.jsonl", "report.html", "report.json", "report.md", "table.tex"]
    assert sorted(path.name for path in tmp_path.glob("[!.]*")) == names
    assert (tmp_path / "report.md").read_text().rstrip() == str(report)
    assert quorum.compare(tmp_path, report).metrics[0].difference == 0


def test_compare(report: SampleReport) -> None:
    comparison = quorum.compare(report, report, strategy="maj1", k=8)
    table = comparison.to_pandas()
    assert (table.loc["Maj1@16", "difference"], table.loc["Maj1@16", "verdict"]) == (0, "not significantly different")
    assert "| Maj1@16 |" in str(comparison)
    assert "- A: A" not in str(comparison)
    assert "<td" in comparison._repr_html_()
    with pytest.raises(quorum.InputError, match="unknown metric 'maj'"):
        quorum.compare(report, report, strategy="maj")


def test_compare_metrics_that_choose_no_answer() -> None:
    right, wrong = ([{"id": "p", "sample": 0, "generation": text, "expected_answer": "5"}] for text in ("5", "6"))
    comparison = quorum.compare(right, wrong, strategy="pass")
    assert (comparison.metrics[0].difference, comparison.flips) == (1, ())
    shown = quorum.compare(right, [{**wrong[0], "generation": r"\boxed{2**5}"}])
    assert ">2**5</td>" in shown._repr_html_()


def test_compare_needs_scores_for_reranking() -> None:
    samples = [{"id": "a", "sample": i, "generation": "#### 5", "expected_answer": "5"} for i in range(4)]
    with pytest.raises(quorum.InputError, match=r"strategy w\.rr needs scores, but the samples of .* have none"):
        quorum.compare(samples, samples, strategy="w.rr")


@pytest.mark.parametrize(
    ("function", "argument", "near"),
    [("report", "min_sample", "min_samples"), ("plan", "worker", "workers"), ("compare", "strategies", "strategy")],
)
def test_a_misspelled_argument_is_a_type_error(function: str, argument: str, near: str) -> None:
    data = [DEMO_SAMPLES] * (2 if function == "compare" else 1)
    with pytest.raises(TypeError, match=f"unknown argument '{argument}'. Did you mean {near}?"):
        getattr(quorum, function)(*data, **{argument: 1})


def test_plan(tmp_path: Path) -> None:
    plan = quorum.plan(str(DEMO_SAMPLES), limit=20, n=4, k=3, stop=[], target=0.1, price=0.6)
    assert plan.chosen is not None
    assert plan.chosen.cost is not None
    assert plan.chosen.name in str(plan)
    assert "<svg" in plan._repr_html_()
    plan.save(tmp_path)
    assert sorted(path.name for path in tmp_path.glob("[!.]*")) == [
        "frontier.svg",
        "plan.json",
        "plan.md",
        "serve.yaml",
    ]


def test_html_has_the_findings_and_the_table(report: SampleReport) -> None:
    html = report._repr_html_()
    assert "<h4>20 problems, 16 samples each</h4>" in html
    assert ">Maj1@16</th>" in html
    assert "**" not in html
    assert "</svg>" in html


def test_html_is_inert() -> None:
    blocks = ["# <b>", ["a **b** `<i>`", "<script>"], "> **Note.** <img>", Table(["a", "b"], [["<p>", "1"]])]
    assert to_html(blocks) == (
        "<h4>&lt;b&gt;</h4><ul><li>a <strong>b</strong> <code>&lt;i&gt;</code></li><li>&lt;script&gt;</li></ul>"
        '<p><strong>Note.</strong> &lt;img&gt;</p><div class="scroll"><table><thead><tr><th scope="col">a</th>'
        '<th scope="col" style="text-align: right">b</th></tr></thead><tbody><tr><th scope="row">&lt;p&gt;</th>'
        '<td style="text-align: right">1</td></tr></tbody></table></div>'
    )


def test_a_table_aligns_numbers_and_leaves_out_columns_without_values() -> None:
    table = Table.of([{"plan": "a|b", "cost": None, "gain": "+1.5"}, {"plan": "c", "cost": None, "gain": "< 0.001"}])
    assert str(table) == "| plan |    gain |\n| ---- | ------: |\n| a\u2223b  |    +1.5 |\n| c    | < 0.001 |"


def test_ranks_by_any_field_without_calling_it_a_probability() -> None:
    rows = [
        {"id": str(i), "sample": j, "expected_answer": "1", "predicted_answer": str(j), "sureness": float(j == 1)}
        for i in range(3)
        for j in range(4)
    ]
    found = quorum.report(rows, score="sureness")
    assert found.to_pandas().loc["RR.All@4", "value"] == 1
    assert found.score_quality is None
    with pytest.raises(quorum.InputError, match=r"no row has a number in `nothing`\. Name another"):
        quorum.report(rows, score="nothing")
