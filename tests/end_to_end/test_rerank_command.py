"""The command `quorum rerank`."""

import csv
import json
from pathlib import Path
from typing import Any

import pytest

from quorum.answers.policy import Policy
from quorum.cli import main

# answer, score: the vote says 2, the best score says 1, the summed score says 1
SAMPLES: list[tuple[str | None, float | None]] = [("2", 0.1), ("2", 0.2), ("1", 0.9), (None, 1.0)]


def write_rows(path: Path, *, scored: bool = True, expected: str | None = "1") -> Path:
    with path.open("w") as file:
        for problem in ("a", "b"):
            for sample, (answer, score) in enumerate(SAMPLES):
                row = {"id": problem, "sample": sample, "expected_answer": expected, "predicted_answer": answer}
                row["generation"] = f"solution {sample}"
                file.write(json.dumps({**row, **({"reward_model_score": score} if scored else {})}) + "\n")
        file.write(json.dumps({"id": "c", "sample": 0, "expected_answer": expected, "predicted_answer": None}) + "\n")
    return path


def rerank(*arguments: str, capsys: pytest.CaptureFixture[str]) -> list[dict[str, Any]]:
    assert main(["rerank", *arguments]) == 0
    return [json.loads(line) for line in capsys.readouterr().out.splitlines()]


def test_a_row_per_problem(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    rows = rerank(str(write_rows(tmp_path / "rows.jsonl")), "--strategy", "w.rr", capsys=capsys)
    assert [row["id"] for row in rows] == ["a", "b", "c"]
    assert rows[0] == {
        "id": "a",
        "problem": "",
        "strategy": "w.rr",
        "policy": Policy().as_dict(),
        "parameter": None,
        "answer": "1",
        "solution": "solution 2",
        "sample": 2,
        "score": 0.9,
        "correct": True,
        "count": 1,
        "score_sum": 0.9,
        "score_max": 0.9,
        "abstained": False,
        "tied": False,
        "num_samples": 4,
        "clusters": [
            pytest.approx(
                {"answer": "2", "count": 2, "score_sum": 0.3, "score_max": 0.2, "confidence": 0.075, "correct": False}
            ),
            {"answer": "1", "count": 1, "score_sum": 0.9, "score_max": 0.9, "confidence": 0.225, "correct": True},
        ],
        "confidence": 0.225,
        "confidence_kind": "score share",
        "reason": None,
        "explanation": None,
    }
    nothing = rows[2]
    assert nothing["abstained"] is True
    assert [nothing[name] for name in ("answer", "solution", "sample", "clusters")] == [None, None, None, []]
    assert nothing["correct"] is False


def test_answers_are_in_the_order_of_the_input(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    rows = tmp_path / "rows.jsonl"
    keys = [("b", 0), ("a10", 0), ("a2", 0), ("b", 1)]
    rows.write_text("".join(json.dumps({"id": i, "sample": j, "generation": "It is 5."}) + "\n" for i, j in keys))
    assert [row["id"] for row in rerank(str(rows), capsys=capsys)] == ["b", "a10", "a2"]


@pytest.mark.parametrize(
    ("options", "answer"),
    [
        (["--strategy", "first"], "2"),
        (["--strategy", "maj1"], "2"),
        (["--strategy", "rr.all"], "1"),
        (["--strategy", "rr.majk", "--k", "1"], "2"),
        (["--strategy", "w.rr.majk", "--k", "2"], "1"),
        (["--strategy", "maj1.topn", "--top-n", "1"], "1"),
        (["--strategy", "maj1.topn", "--top-n", "3"], "2"),
        ([], "1"),
    ],
    ids=str,
)
def test_every_strategy(options: list[str], answer: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    rows = rerank(str(write_rows(tmp_path / "rows.jsonl")), *options, capsys=capsys)
    assert [row["answer"] for row in rows] == [answer, answer, None]


def test_without_expected_answers_nothing_is_graded(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = write_rows(tmp_path / "rows.jsonl", expected=None)
    assert main(["rerank", str(path)]) == 0
    printed = capsys.readouterr()
    rows = [json.loads(line) for line in printed.out.splitlines()]
    assert [(row["answer"], row["correct"]) for row in rows] == [("1", None), ("1", None), (None, None)]
    assert "correct" not in printed.err


def test_scores_count_where_there_are_any(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "rows.jsonl"
    answers = {"scored": [("2", 0.1), ("2", 0.2), ("1", 0.9)], "voted": [("2", None), ("2", None), ("1", None)]}
    answers["tied"] = [("2", None), ("1", None)]
    with path.open("w") as file:
        for problem, samples in answers.items():
            for sample, (answer, score) in enumerate(samples):
                row = {"id": problem, "sample": sample, "expected_answer": "1", "predicted_answer": answer}
                file.write(json.dumps({**row, "reward_model_score": score}) + "\n")
    assert main(["rerank", str(path)]) == 0
    printed = capsys.readouterr()
    rows = [json.loads(line) for line in printed.out.splitlines()]
    assert [(row["strategy"], row["answer"]) for row in rows[:2]] == [("w.rr.majk", "1"), ("maj1", "2")]
    num_correct = 1 + (rows[2]["answer"] == "1")
    assert printed.err.splitlines()[1:] == [
        "w.rr.majk chose 1 answer: largest summed score of the 8 largest clusters",
        "maj1 chose 2 answers: majority vote",
        "1 tie broken at random (--seed 0)",
        f"{num_correct} of 3 answers correct ({num_correct / 3:.1%})",
    ]


def test_missing_scores_are_an_error(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    rows, output = write_rows(tmp_path / "rows.jsonl", scored=False), tmp_path / "out.jsonl"
    assert main(["rerank", str(rows), "--strategy", "w.rr", "-o", str(output)]) == 2
    assert "no sample with an answer has one" in capsys.readouterr().err
    assert not output.exists()


def test_file_and_stdout_have_the_same_bytes(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    rows, output = write_rows(tmp_path / "rows.jsonl"), tmp_path / "deep" / "out.jsonl"
    assert main(["rerank", str(rows)]) == 0
    printed = capsys.readouterr().out
    for _ in range(2):
        assert main(["rerank", str(rows), "-o", str(output)]) == 0
        assert output.read_text() == printed
    assert {path.name for path in output.parent.iterdir()} == {"out.jsonl", ".out.jsonl.quorum"}


def test_a_table_for_a_spreadsheet(tmp_path: Path) -> None:
    output = tmp_path / "chosen.csv"
    assert main(["rerank", str(write_rows(tmp_path / "rows.jsonl")), "-o", str(output)]) == 0
    with output.open(newline="") as file:
        rows = list(csv.DictReader(file))
    assert [(row["id"], row["answer"], row["correct"]) for row in rows] == [
        ("a", "1", "true"), ("b", "1", "true"), ("c", "", "false")
    ]  # fmt: skip


def test_first_abstains_if_the_first_sample_has_no_answer(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """As First@1 of a report: where the first sample has no answer, nothing is selected."""
    rows = tmp_path / "rows.jsonl"
    answers = [None, "1", "1"]
    rows.write_text("".join(
        json.dumps({"id": "a", "sample": i, "expected_answer": "1", "predicted_answer": a}) + "\n"
        for i, a in enumerate(answers)
    ))  # fmt: skip
    (row,) = rerank(str(rows), "--strategy", "first", capsys=capsys)
    assert (row["abstained"], row["answer"], row["correct"]) == (True, None, False)
    assert main(["report", str(rows), "--json", "-o", str(tmp_path / "out")]) == 0
    metrics = json.loads(capsys.readouterr().out)["metrics"]
    assert next(m["value"] for m in metrics if m["name"] == "first") == 0.0
    line = json.loads((tmp_path / "out" / "per_problem.jsonl").read_text())
    assert line["selections"]["first"] == {"answer": None, "sample": None, "score": None, "correct": False}


def test_a_limit_and_an_output_that_is_a_folder(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    rows = write_rows(tmp_path / "rows.jsonl")
    assert [row["id"] for row in rerank(str(rows), "--limit", "2", capsys=capsys)] == ["a", "b"]
    assert main(["rerank", str(tmp_path / "missing.jsonl"), "-o", str(tmp_path)]) == 2
    assert "it is a folder. Name a file in it with -o." in capsys.readouterr().err
