"""Reports and other commands on the steps of a training run."""

import json
from pathlib import Path
from typing import Any

import numpy as np
import pytest

import quorum
from quorum.cli import main
from quorum.reranking.estimators.intervals import compare_unpaired


def rollouts(step: int, problem: int, *, reward: float) -> list[dict[str, Any]]:
    """Two right samples with the reward, and a wrong one without, as verl writes them."""
    shared = {"input": f"user\nWhat is {problem} + 100? Think first.\nassistant\n", "step": step}
    return [shared | {"output": f"#### {problem + 100 + slip}", "score": reward * (not slip)} for slip in (0, 0, 500)]


def write(path: Path, records: list[dict[str, Any]]) -> Path:
    path.write_text("".join(json.dumps(record) + "\n" for record in records))
    return path


@pytest.fixture
def run(tmp_path: Path) -> Path:
    """Only the reward improves."""
    (folder := tmp_path / "run").mkdir()
    for step, reward in ((20, 0.0), (100, 1.0)):
        write(folder / f"{step}.jsonl", [row for p in range(10) for row in rollouts(step, p, reward=reward)])
    return folder


@pytest.fixture
def references(tmp_path: Path) -> Path:
    return write(tmp_path / "key.jsonl", [{"question": f"What is {p} + 100?", "answer": p + 100} for p in range(50)])


def test_tells_reward_from_accuracy(run: Path, references: Path, tmp_path: Path) -> None:
    report = quorum.report(run, references=references)
    first, last = report.training.steps
    assert (first.first_step, first.reward, first.num_right_unrewarded, first.maj1.value) == (20, 0, 20, 1)
    assert (first.pass_at_1.value, last.pass_at_1.value, last.reward) == pytest.approx((2 / 3,) * 3)
    assert (report.training.change.num_paired, report.has_scores) == (10, False)
    assert report.metrics == quorum.report(run / "100.jsonl", references=references).metrics
    report.save(tmp_path / "out")
    for name in ("report.md", "report.html"):
        text = (tmp_path / "out" / name).read_text()
        assert "Accuracy did not change significantly; the reward rose by 66.7 points" in text
        assert "part ways" in text
        assert "Step 20, reward 0. Graded right" in text
    assert 'id="figure-steps"' in text


def test_says_if_the_reward_is_the_only_grade(run: Path) -> None:
    text = str(quorum.report(run))
    assert "--references FILE" in text
    assert "Accuracy rose" not in text


@pytest.mark.slow
def test_small_steps_form_windows(references: Path) -> None:
    rows = [row for step in range(50) for row in rollouts(step, step, reward=1.0)]
    training = quorum.report(rows[::-1], references=references).training
    assert [(w.first_step, w.last_step, w.max_n) for w in training.windows] == [(0, 24, 3), (25, 49, 3)]
    assert (training.change.num_paired, training.change.diverges) == (0, False)


def test_a_score_in_a_run_is_its_reward() -> None:
    rows = [
        {"question": f"{p} + 1?", "response": f"#### {p + i}", "gold": p + 1, "ckpt": step, "score": step + i / 2}
        for step in (0, 3)
        for p in range(8)
        for i in (0, 1)
    ]
    report = quorum.report(rows)
    assert not report.has_scores
    assert "the reward rose by 3\n" in str(report)
    assert [step.num_wrong_rewarded for step in report.training.steps] == [0, 8]


@pytest.mark.parametrize(
    "command", ["rerank", "plan", "compare RUN", "train reranker -o OUT", "export --to nemo-skills -o OUT"]
)
def test_other_commands_ask_for_one_step(command: str, run: Path, capsys: pytest.CaptureFixture[str]) -> None:
    paths = {"RUN": str(run), "OUT": str(run.parent / "out")}
    assert main([*(paths.get(word, word) for word in command.split()), str(run)]) == 2
    assert "Choose one with --field step=100" in capsys.readouterr().err


@pytest.mark.parametrize("name", ["graded.jsonl", "graded.csv"])
def test_graded_rows_keep_their_steps(name: str, run: Path, references: Path, tmp_path: Path) -> None:
    graded = tmp_path / name
    assert main(["grade", str(run), "--references", str(references), "-o", str(graded)]) == 0
    assert quorum.report(graded).training.steps == quorum.report(run, references=references).training.steps
    assert [quorum.report(graded, fields={"step": step}).n for step in ("20", "none")] == [3, 6]


def test_rerank_grades_one_step_by_the_references(run: Path, references: Path, tmp_path: Path) -> None:
    output = tmp_path / "answers.jsonl"
    assert main(["rerank", str(run), "--field", "step=20", "--references", str(references), "-o", str(output)]) == 0
    assert [json.loads(line)["correct"] for line in output.read_text().splitlines()] == [True] * 10


def test_references_are_not_overwritten(run: Path, references: Path) -> None:
    assert main(["grade", str(run), "--references", str(references), "-o", str(references)]) == 2


def test_the_unpaired_test_agrees_with_counting() -> None:
    found = compare_unpaired(np.ones(3), np.zeros(3))
    assert found.p_value == pytest.approx(2 / 20, abs=0.01)  # of the 20 ways to pick three of six
    assert found.low < found.difference == found.high == 1
