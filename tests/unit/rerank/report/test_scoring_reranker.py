"""What `rerank` does with a reranker and what `report` shows for it agree, under one name."""

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

import quorum
from quorum.cli import main
from quorum.demo import DEMO_SAMPLES
from quorum.reranking.learned.reranker import Reranker
from quorum.samples import read_rows

pytestmark = pytest.mark.slow


def write(path: Path, rows: list[dict[str, Any]]) -> Path:
    path.write_text("".join(json.dumps(row) + "\n" for row in rows))
    return path


def read(path: Path) -> list[dict[str, Any]]:
    return [json.loads(line) for line in path.read_text().splitlines()]


def run(*arguments: object) -> int:
    return main([*map(str, arguments), "--quiet", "--workers", "1"])


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A reranker from 50 problems of real samples, and 40 other problems with and without its scores."""
    folder = tmp_path_factory.mktemp("scored")
    fields = {"id", "sample", "problem", "expected_answer", "generation"}
    rows = [row.model_dump(include=fields) for row in read_rows([DEMO_SAMPLES]) if row.sample < 6]
    ids = sorted({row["id"] for row in rows})
    quorum.train_reranker([row for row in rows if row["id"] in ids[:50]]).save(folder / "rr.json")
    write(folder / "test.jsonl", [row for row in rows if row["id"] in ids[50:90]])
    assert run("score", folder / "test.jsonl", "--evaluator", folder / "rr.json", "-o", folder / "scored.jsonl") == 0
    return folder


def reranked(output: Path, *arguments: object) -> tuple[set[str], float]:
    """The strategy and the accuracy of `quorum rerank`."""
    assert run("rerank", *arguments, "-o", output, "--overwrite") == 0
    answers = read(output)
    return {answer["strategy"] for answer in answers}, sum(answer["correct"] for answer in answers) / len(answers)


def test_each_name_has_one_accuracy(folder: Path, tmp_path: Path) -> None:
    reported = {metric.name: metric.value for metric in quorum.report(folder / "scored.jsonl").metrics}
    assert reported["reranker"] != reported["rr.all"]
    for source in ([folder / "test.jsonl", "--evaluator", folder / "rr.json"], [folder / "scored.jsonl"]):
        assert reranked(tmp_path / "a.jsonl", *source) == ({"reranker"}, pytest.approx(reported["reranker"]))
        best_of_n = reranked(tmp_path / "a.jsonl", *source, "--strategy", "rr.all")
        assert best_of_n == ({"rr.all"}, pytest.approx(reported["rr.all"]))


def test_a_new_reranker_has_another_name(folder: Path) -> None:
    names = {file: {m.name for m in quorum.report(folder / file).metrics} for file in ("test.jsonl", "scored.jsonl")}
    assert names["test.jsonl"] & {"reranker", "reranker.cv"} == {"reranker.cv"}
    assert names["scored.jsonl"] & {"reranker", "reranker.cv"} == {"reranker"}


def test_stored_rows_and_saved_reports_keep_their_meaning(folder: Path, tmp_path: Path) -> None:
    stored = write(tmp_path / "stored.jsonl", [row | {"selector": "rr.all"} for row in read(folder / "scored.jsonl")])
    quorum.report(folder / "scored.jsonl").save(tmp_path / "scored")
    assert quorum.compare(stored, tmp_path / "scored", strategy="reranker").metrics[0].difference == 0

    quorum.report(folder / "test.jsonl").save(tmp_path / "plain")
    for path in (tmp_path / "plain").glob("*.json*"):
        path.write_text(path.read_text().replace('"reranker.cv"', '"reranker"'))
    assert [m.name for m in quorum.compare(tmp_path / "plain", tmp_path / "plain").metrics][-1] == "reranker.cv"


def test_is_left_out_if_samples_were_removed(folder: Path) -> None:
    report = quorum.report([row for row in read(folder / "scored.jsonl") if row["sample"] < 4])
    assert "reranker" not in {metric.name for metric in report.metrics}
    assert "samples or answers have changed" in str(report)


def test_uses_all_samples_where_their_numbers_differ(folder: Path, tmp_path: Path) -> None:
    uneven, scored = write(tmp_path / "uneven.jsonl", read(folder / "test.jsonl")[2:]), tmp_path / "scored.jsonl"
    assert run("score", uneven, "--evaluator", folder / "rr.json", "-o", scored) == 0
    report = quorum.report(scored)
    report.save(tmp_path / "report")
    assert report.n == 4
    assert report.to_pandas().loc["Reranker@6", "value"] == pytest.approx(reranked(tmp_path / "a.jsonl", scored)[1])
    assert "not tested against a vote of 4" in str(report)


@pytest.mark.parametrize(("num_problems", "code"), [(199, 2), (200, 0)])
def test_a_maximum_risk_needs_200_training_problems(
    num_problems: int, code: int, folder: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path, scored, test = tmp_path / "rr.json", tmp_path / "scored.jsonl", folder / "test.jsonl"
    replace(Reranker.load(folder / "rr.json"), learned_from={"num_problems": num_problems}).save(path)
    assert run("score", test, "--evaluator", path, "-o", scored) == 0
    for source in ([test, "--evaluator", path], [scored]):
        assert run("rerank", *source, "--max-risk", "0.3") == code
        assert ("200 problems" in capsys.readouterr().err) == bool(code)
    if code:
        with pytest.raises(quorum.InputError, match="at least 200 problems"):
            quorum.rerank(read(test)[:6], evaluator=str(path), max_risk=0.3)
