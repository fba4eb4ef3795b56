"""Any number of runs are joined by id or by question, and every pair is tested."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

import quorum
from quorum.cli import main
from quorum.reranking.estimators.intervals import holm
from tests.unit.rerank.report.test_paper import curves_in, samples, table_in

Row = dict[str, Any]


def write(path: Path, rows: list[Row]) -> str:
    path.write_text("".join(json.dumps(row) + "\n" for row in rows))
    return str(path)


@pytest.mark.slow
def test_tests_every_pair_and_corrects_for_their_number() -> None:
    runs = [samples(30, model="large"), samples(24, model="medium"), samples(10, model="small")]
    table = quorum.compare(*runs, strategy="maj1")
    assert table.to_pandas()["Maj1@4"].to_dict() == {"large": 0.75, "medium": 0.6, "small": 0.25}
    tests = [pair.metrics[0] for pair in table.pairs]
    assert [test.p_value for test in tests] == pytest.approx([2 / 2**6, 2 / 2**20, 2 / 2**14])  # McNemar's
    assert [test.p_adjusted for test in tests] == holm([test.p_value for test in tests])
    assert table.num_comparisons == 3
    assert "| A: large  | 75.0% (> B, C) |" in str(table)
    assert quorum.compare(*runs).pairs[0].metrics[0].p_adjusted > tests[0].p_adjusted


@pytest.mark.slow
def test_the_command_writes_a_row_for_each_model(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    quorum.report(samples(10, prefix="z")).save(tmp_path / "saved")
    first, second = write(tmp_path / "a.jsonl", samples(30)), write(tmp_path / "b.jsonl", samples(20, prefix="q"))
    for runs, names in (([first, second], ["a", "b"]), ([first, second, str(tmp_path / "saved")], ["a", "b", "saved"])):
        assert main(["compare", *runs, "-o", str(tmp_path / "out"), "--json", "--strategy", "maj1"]) == 0
        printed = json.loads(capsys.readouterr().out)
        assert printed == json.loads((tmp_path / "out" / "comparison.json").read_text())
        assert [model["name"] for model in printed["models"]] == names
        assert [row[0][3:] for row in table_in(tmp_path / "out")[1:]] == names
        points = [(row["model"], int(row["n"])) for row in curves_in(tmp_path / "out")]
        assert points == [(name, n) for name in names for n in (1, 2, 4)]
    assert table_in(tmp_path / "out")[1][1] == r"$75.0^{\mathrm{B,C}}_{\pm 15.2}$"
    assert main(["compare", *runs, "-o", str(tmp_path / "page.html")]) == 2
    assert "name a folder" in capsys.readouterr().err


def test_runs_of_one_model_are_named_after_their_files(tmp_path: Path) -> None:
    (tmp_path / "old").mkdir()
    paths = [write(tmp_path / name, samples(30, model="m")) for name in ("a.jsonl", "b.jsonl", "old/b.jsonl")]
    assert [model.name for model in quorum.compare(*paths, strategy="maj1").models] == ["a", *paths[1:]]


OTHER_IDS: dict[str, Callable[[Row], Row]] = {
    "prefix": lambda row: {"id": f"test-{row['id']}"},
    "shuffled": lambda row: {"id": f"p{(7 * int(row['id'][1:])) % 40}"},
    "spaces": lambda row: {"id": f"x{row['id']}", "problem": row["problem"].replace(" ", "  ") + "\n"},
    "prompt": lambda row: {"id": f"x{row['id']}", "problem": f"Solve this.\n{row['problem']}\nBox your answer."},
    "prompt with the same id": lambda row: {"problem": f"Question: {row['problem']}\nAnswer:"},
}


@pytest.mark.slow
@pytest.mark.parametrize("change", OTHER_IDS)
def test_joins_the_same_questions(change: str, tmp_path: Path) -> None:
    rows = samples(20)
    other = [row | OTHER_IDS[change](row) for row in rows]
    for comparison in (quorum.compare(rows, other, strategy="maj1"), quorum.compare(other, rows, strategy="maj1")):
        assert (comparison.num_problems, comparison.flips, comparison.metrics[0].difference) == (40, (), 0)
    comparison.save(tmp_path / "page.html")
    assert "40 problems" in (tmp_path / "page.html").read_text()


@pytest.mark.parametrize(
    ("question", "answer"),
    [
        ("What is 12 plus 0?", "12"),
        ("What is 2 plus 00?", "2"),
        ("What is 2 plus 0.5?", "2.5"),
        ("What is 2 minus 0?", "2"),
        ("What is 0 plus 2?", "2"),
        ("What is -2 plus 0?", "-2"),
        ("What is 2 plus 0 plus 0?", "2"),
        ("What is 2 plus 0? Then double it.", "4"),
        ("Q: What is 2 plus 0?\nA: The answer is 2.\nQ: What is 1 plus 1?\nA:", "2"),
        ("", "2"),
    ],
)
def test_does_not_join_questions_that_only_look_alike(question: str, answer: str) -> None:
    rows = [row for row in samples(20) if row["id"] in ("p1", "p2")]
    other = [row | {"id": f"x{row['id']}"} for row in rows]
    other[4:] = [row | {"problem": question, "expected_answer": answer} for row in other[4:]]
    comparison = quorum.compare(rows, other, strategy="maj1", intersection=True)
    assert (comparison.num_problems, comparison.num_only_a, comparison.num_only_b) == (1, 1, 1)


def test_a_repeated_question_is_joined_by_its_answer() -> None:
    rows = [row | {"problem": "Find x in the figure."} for row in samples(20)]
    other = [row | {"id": f"x{99 - int(row['id'][1:])}"} for row in rows]
    comparison = quorum.compare(rows, other, strategy="maj1")
    assert (comparison.num_problems, comparison.flips) == (40, ())


def test_a_problem_that_one_run_lacks_needs_intersection() -> None:
    runs = samples(30), samples(20, prefix="q"), samples(10, prefix="r")[4:]
    with pytest.raises(quorum.InputError, match="39 in all, 1 more in A, 1 more in B, 0 more in C"):
        quorum.compare(*runs)
    assert quorum.compare(*runs, intersection=True, strategy="maj1").num_problems == 39
