"""From graded samples to better answers: `quorum train reranker`, then `rerank` and `solve`."""

import gzip
import json
from pathlib import Path

import pytest

from quorum.cli import main
from quorum.demo import DEMO_SAMPLES
from tests.stand_in import QUESTION, stand_in

SCORE = "reward_model_score"


@pytest.fixture(scope="module")
def halves(tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, Path]:
    """Real samples of 60 problems, in two files. The second has no expected answers."""
    folder = tmp_path_factory.mktemp("halves")
    rows = [json.loads(line) for line in gzip.decompress(DEMO_SAMPLES.read_bytes()).splitlines()]
    ids = sorted({row["id"] for row in rows})
    known, new = folder / "known.jsonl", folder / "new.jsonl"
    known.write_text("".join(json.dumps(row) + "\n" for row in rows if row["id"] in ids[:50]))
    fields = [{k: v for k, v in row.items() if k != "expected_answer"} for row in rows if row["id"] in ids[50:60]]
    new.write_text("".join(json.dumps(row) + "\n" for row in fields))
    return known, new


@pytest.fixture(scope="module")
def reranker(halves: tuple[Path, Path]) -> Path:
    path = halves[0].with_name("reranker")
    assert main(["train", "reranker", str(halves[0]), "-o", str(path)]) == 0
    return path


def test_combines_named_scores_and_says_once_that_they_are_missing(
    halves: tuple[Path, Path], tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    scored, reranker = tmp_path / "scored.jsonl", str(tmp_path / "reranker")
    rows = [json.loads(line) for line in halves[0].read_text().splitlines()[:480]]
    scored.write_text("".join(json.dumps({**row, "orm": 10 * row[SCORE]}) + "\n" for row in rows))
    assert main(["train", "reranker", str(scored), "--scores", "orm", "-o", reranker]) == 0
    assert main(["rerank", str(halves[1]), "--evaluator", reranker]) == 0
    assert capsys.readouterr().err.count('learned from samples with scores in "orm", and these have none') == 1


def test_says_that_another_model_has_no_calibrated_confidence(
    reranker: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    with stand_in() as url:
        solve = ["solve", QUESTION, "--generator", url, "--evaluator", str(reranker), "--n", "4"]
        assert main([*solve, "--json"]) == 0
        solved = json.loads(capsys.readouterr().out)
        assert main([*solve, "--max-risk", "0.1"]) == 2
    assert (solved["strategy"], solved["confidence_kind"]) == ("reranker", "uncalibrated")
    assert any("it was trained on samples of" in note for note in solved["notes"])
    assert "--max-risk needs a calibrated confidence" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["rerank", "{new}", "--evaluator", "{known}"], "this is a file"),
        (["solve", "What is 2 + 3?", "--generator", "{reranker}"], "reranker"),
        (["train", "reranker", "{new}", "-o", "x"], "have no expected_answer"),
    ],
)
def test_wrong_input(
    halves: tuple[Path, Path],
    reranker: Path,
    arguments: list[str],
    message: str,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    monkeypatch.chdir(tmp_path)
    names = {"known": halves[0], "new": halves[1], "reranker": reranker}
    assert main([argument.format(**names) for argument in arguments]) == 2
    assert message in capsys.readouterr().err
