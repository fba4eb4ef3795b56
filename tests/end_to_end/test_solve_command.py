"""The command `quorum solve`, with scripted models and with tiny real ones."""

import csv
import io
import json
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from quorum.api.solving import Solver
from quorum.cli import main
from quorum.evaluator.generative.reply_evaluator import LabelEvaluator
from quorum.loading import by_name as load
from quorum.models.model_folder import ModelCard, write_card
from quorum.models.prompts import LABELS
from quorum.models.scripted import ScriptedEngine
from quorum.solving.solver import ProblemSolver
from tests.cards import calibrated_card
from tests.tiny_models import save_tiny_model

NOTICE = "A demonstration model for tests."
QUESTION = "What is 2 + 3?"


def says(prompt: str, seed: int) -> str:
    """5 in one sample of three, 6 in the others."""
    return f"so\n#### {5 if seed % 3 == 0 else 6}"


def believes(prompt: str, label: str) -> float:
    """In 5."""
    is_correct = "#### 5" in prompt
    return 0.99 if is_correct == (label == LABELS[0]) else 0.01


class ScriptedLocal(ScriptedEngine):
    own_evaluator = "local"


@pytest.fixture
def scripted(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Path:
    """The default models follow a script. Their folders hold nothing but cards."""
    folder = tmp_path / "local"
    for kind in ("generator", "evaluator"):
        (folder / kind).mkdir(parents=True)
        write_card(ModelCard(kind=kind, demonstration=NOTICE), folder / kind)
    monkeypatch.setattr(load, "model_folder", lambda name, kind: folder / kind if name == "local" else None)
    monkeypatch.setattr(load, "uses_http", lambda name: False)
    monkeypatch.setattr(load, "load_generator", lambda name, **_: ScriptedLocal(says, name="scripted generator"))
    judge = LabelEvaluator(ScriptedEngine(says, probs=believes, name="scripted evaluator"))
    monkeypatch.setattr(load, "load_evaluator", lambda name, **_: judge)
    return folder


def solved(capfd: pytest.CaptureFixture[str], *arguments: str) -> dict[str, Any]:
    assert main(["solve", *arguments, "--json"]) == 0
    (line,) = capfd.readouterr().out.splitlines()
    fields: dict[str, Any] = json.loads(line)
    return fields


def calibrate(folder: Path, *, min_confidence: float | None) -> None:
    write_card(calibrated_card(16, min_confidence), folder / "evaluator")


def test_text(scripted: Path, capfd: pytest.CaptureFixture[str]) -> None:
    assert main(["solve", QUESTION]) == 0
    text = capfd.readouterr().out
    assert "Answer: 5\n" in text
    assert "Solution (sample " in text
    assert "The majority vote would have chosen 6." in text
    assert f"Note: {NOTICE}" in text
    assert text.count(NOTICE) == 1


def test_a_question_may_be_longer_than_a_file_name(scripted: Path, capfd: pytest.CaptureFixture[str]) -> None:
    question = f"Jo has 2 figs. {'She likes them a lot. ' * 20}She buys 3 more. How many does she have?"
    assert solved(capfd, question)["answer"] == "5"


def test_json(scripted: Path, capfd: pytest.CaptureFixture[str]) -> None:
    fields = solved(capfd, QUESTION, "--n", "16")
    assert (fields["answer"], fields["solution"], fields["strategy"]) == ("5", "so\n#### 5", "w.rr.majk")
    assert [cluster["answer"] for cluster in fields["clusters"]] == ["6", "5"]
    assert sum(cluster["count"] for cluster in fields["clusters"]) == fields["usage"]["num_samples"] == 16
    assert fields["confidence"] == pytest.approx(0.99 * fields["clusters"][1]["count"] / 16)
    assert fields["models"] == {"generator": "scripted generator", "evaluator": "scripted evaluator"}
    assert fields["notes"] == [
        NOTICE,
        "To use a real model, run: quorum solve --generator local 'What is 17 times 23?'",
    ]
    assert not fields["abstained"]
    assert {**fields, "timings": None} == {**solved(capfd, QUESTION, "--n", "16"), "timings": None}


def test_majority_vote_without_an_evaluator(scripted: Path, capfd: pytest.CaptureFixture[str]) -> None:
    fields = solved(capfd, QUESTION, "--evaluator", "none")
    assert (fields["answer"], fields["strategy"], fields["models"]["evaluator"]) == ("6", "maj1", None)
    assert fields["notes"][0] == "There is no evaluator, so the majority vote chose the answer."
    assert main(["solve", QUESTION, "--evaluator", "none", "--strategy", "w.rr"]) == 2
    assert "strategy w.rr needs an evaluator" in capfd.readouterr().err


def test_a_file_of_problems(scripted: Path, tmp_path: Path, capfd: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "problems.jsonl"
    asked = [
        {"id": "a", "problem": QUESTION, "expected_answer": "5"},
        {"id": "b", "problem": "What is 9 + 9?", "expected_answer": "18"},
        {"id": "c", "problem": "Why?"},
    ]
    path.write_text("".join(json.dumps(row) + "\n" for row in asked))
    assert main(["solve", "--input", str(path)]) == 0
    captured = capfd.readouterr()
    lines = [line.split("\t") for line in captured.out.splitlines()]
    assert [(line[0], line[1], *line[3:]) for line in lines] == [
        ("a", "5", "correct"),
        ("b", "5", "wrong, expected 18"),
        ("c", "5"),
    ]
    assert "3 problems, 1 of 2 answers correct" in captured.err
    output = tmp_path / "answers.jsonl"
    assert main(["solve", "--input", str(path), "--limit", "2", "--json", "-o", str(output)]) == 0
    rows = [json.loads(line) for line in output.read_text().splitlines()]
    assert [(row["id"], row["correct"], row["answer"]) for row in rows] == [("a", True, "5"), ("b", False, "5")]


def test_the_name_of_the_output_decides_its_format(
    scripted: Path, tmp_path: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    sheet = tmp_path / "problems.csv"
    sheet.write_text(f"question,answer\n{QUESTION},5\n=1+1,2\n")
    command = ["solve", "-i", str(sheet), "--n", "4", "-o"]
    for name in ("answers.csv", "answers.jsonl", "answers.txt"):
        assert main([*command, str(tmp_path / name)]) == 0
    with (tmp_path / "answers.csv").open(newline="") as file:
        cells = list(csv.DictReader(file))
    assert [(row["problem"], row["answer"], row["correct"]) for row in cells] == [
        (QUESTION, "5", "true"),
        ("'=1+1", "5", "false"),  # a spreadsheet must not run it
    ]
    rows = [json.loads(line) for line in (tmp_path / "answers.jsonl").read_text().splitlines()]
    assert [(row["problem"], row["answer"]) for row in rows] == [(QUESTION, "5"), ("=1+1", "5")]
    assert (tmp_path / "answers.txt").read_text().splitlines()[0].split("\t")[1] == "5"


def test_an_interrupted_file_resumes(
    scripted: Path, tmp_path: Path, capfd: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    path, output = tmp_path / "problems.jsonl", tmp_path / "answers.txt"
    path.write_text("".join(json.dumps({"id": name, "problem": QUESTION}) + "\n" for name in "abc"))
    events, asked = ProblemSolver.events, []

    def interrupted_at_b(solver, question, **options):
        asked.append(question.id)
        if asked == ["a", "b"]:
            raise KeyboardInterrupt
        return events(solver, question, **options)

    monkeypatch.setattr(ProblemSolver, "events", interrupted_at_b)
    command = ["solve", "--input", str(path), "-o", str(output)]
    assert main(command) == 130
    assert "To resume, run: quorum solve" in capfd.readouterr().err
    assert main([*command, "--seed", "1"]) == 2
    assert "the file was made with other settings: --seed 0 (now 1)" in capfd.readouterr().err
    assert main(command) == 0
    assert asked == ["a", "b", "b", "c"]
    assert [line.split("\t")[0] for line in output.read_text().splitlines()] == ["a", "b", "c"]
    assert not output.with_name("answers.txt.part").exists()


def test_an_unfinished_file_of_an_older_version_resumes(
    scripted: Path, tmp_path: Path, capfd: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Its record has the default number of samples, which is now decided later."""
    path, output = tmp_path / "problems.jsonl", tmp_path / "answers.txt"
    path.write_text("".join(json.dumps({"id": name, "problem": QUESTION}) + "\n" for name in "ab"))
    command = ["solve", "--input", str(path), "-o", str(output)]
    with monkeypatch.context() as patched:
        patched.setattr(ProblemSolver, "events", Mock(side_effect=[list(Solver().events(QUESTION)), KeyboardInterrupt]))
        assert main(command) == 130
    manifest = tmp_path / "answers.txt.part" / "manifest.json"
    record = json.loads(manifest.read_text())
    assert record["n"] is None
    manifest.write_text(json.dumps({**record, "n": 32}))
    assert main([*command, "--n", "8"]) == 2
    assert "--n 32 (now 8)" in capfd.readouterr().err
    assert main(command) == 0
    assert [line.split("\t")[1] for line in output.read_text().splitlines()] == ["5", "5"]


def test_a_wrong_option_is_reported_once(scripted: Path, tmp_path: Path, capfd: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "problems.jsonl"
    path.write_text("".join(json.dumps({"id": name, "problem": QUESTION}) + "\n" for name in "ab"))
    assert main(["solve", "--input", str(path), "--temperature", "0"]) == 2
    captured = capfd.readouterr()
    assert captured.out == ""
    assert captured.err.count("all 32 samples are the same") == 1


def test_standard_input(scripted: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setattr("sys.stdin", io.StringIO(QUESTION + "\n"))
    assert solved(capfd, "-")["answer"] == "5"
    monkeypatch.setattr("sys.stdin", io.StringIO(" \n"))
    assert main(["solve", "-"]) == 2
    assert "the question is empty" in capfd.readouterr().err


class TestRisk:
    def test_calibrated_confidence(self, scripted: Path, capfd: pytest.CaptureFixture[str]) -> None:
        calibrate(scripted, min_confidence=0.001)
        fields = solved(capfd, QUESTION, "--n", "16", "--max-risk", "0.1")
        assert (fields["confidence_kind"], fields["abstained"]) == ("calibrated", False)

    def test_abstains(self, scripted: Path, capfd: pytest.CaptureFixture[str]) -> None:
        calibrate(scripted, min_confidence=1.0)
        fields = solved(capfd, QUESTION, "--n", "16", "--max-risk", "0.15")
        assert (fields["answer"], fields["solution"], fields["abstained"]) == (None, None, True)
        assert "is too low for the accepted risk of 0.15" in fields["reason"]
        assert main(["solve", QUESTION, "--n", "16", "--max-risk", "0.15"]) == 0
        assert "No answer: the confidence" in capfd.readouterr().out

    @pytest.mark.parametrize(
        ("min_confidence", "arguments", "said"),
        [
            (None, ["--n", "16", "--max-risk", "0.1"], "found no confidence that keeps --max-risk 0.1"),
            (0.5, ["--n", "16", "--max-risk", "0.05"], "calibrated for (0.1). Run `quorum calibrate --risk 0.05`"),
            (0.5, ["--max-risk", "0.1"], "not calibrated for --strategy w.rr.majk --n 32 --k 8, but for"),
            (0.5, ["--n", "16", "--k", "3", "--max-risk", "0.1"], "but for --strategy w.rr.majk --n 16 --k 8. Use"),
            (0.5, ["--n", "16", "--strategy", "w.rr", "--max-risk", "0.1"], "calibrated for --strategy w.rr --n 16."),
            (0.5, ["--evaluator", "none", "--max-risk", "0.1"], "--max-risk needs a calibrated evaluator"),
        ],
    )
    def test_errors_of_max_risk(
        self,
        scripted: Path,
        capfd: pytest.CaptureFixture[str],
        min_confidence: float | None,
        arguments: list[str],
        said: str,
    ) -> None:
        calibrate(scripted, min_confidence=min_confidence)
        assert main(["solve", QUESTION, *arguments]) == 2
        assert said in capfd.readouterr().err

    def test_max_risk_without_a_calibration(self, scripted: Path, capfd: pytest.CaptureFixture[str]) -> None:
        assert main(["solve", QUESTION, "--max-risk", "0.1"]) == 2
        assert "--max-risk needs a calibrated evaluator. Run `quorum calibrate` on yours." in capfd.readouterr().err

    def test_notes_a_calibration_for_other_options(self, scripted: Path, capfd: pytest.CaptureFixture[str]) -> None:
        calibrate(scripted, min_confidence=0.5)
        fields = solved(capfd, QUESTION)
        assert fields["confidence_kind"] == "score share"
        assert fields["notes"][0] == (
            "The evaluator is not calibrated for --strategy w.rr.majk --n 32 --k 8, but for "
            "--strategy w.rr.majk --n 16 --k 8."
        )


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        ([], "give either a question or --input FILE"),
        ([QUESTION, "--input", "x.jsonl"], "give either a question or --input FILE"),
        ([QUESTION, "--temperature", "0"], "all 32 samples are the same"),
        (
            [QUESTION, "--generator", "openai:http://a/v1#m", "--device", "cpu"],
            "--device cpu has no effect on openai:",
        ),
        (["--input", "nothing.jsonl"], "nothing.jsonl: no such file or folder"),
        ([__file__], "is a file. To solve its problems, use --input"),
    ],
)
def test_bad_input(arguments: list[str], said: str, scripted: Path, capfd: pytest.CaptureFixture[str]) -> None:
    assert main(["solve", *arguments]) == 2
    assert said in capfd.readouterr().err


@pytest.fixture(scope="module")
def models(tmp_path_factory: pytest.TempPathFactory) -> list[str]:
    folder = tmp_path_factory.mktemp("models")
    generator = save_tiny_model(folder / "g", card=ModelCard(kind="generator", demonstration=NOTICE))
    evaluator = save_tiny_model(folder / "e", seed=1, card=ModelCard(kind="evaluator"))
    options = ["--n", "24", "--max-tokens", "20", "--temperature", "1", "--top-p", "1", "--device", "cpu"]
    return ["--generator", str(generator), "--evaluator", str(evaluator), *options]


class TestTinyModels:
    def test_solve_with_real_models(self, models: list[str], capfd: pytest.CaptureFixture[str]) -> None:
        fields = solved(capfd, QUESTION, *models)
        assert NOTICE in fields["notes"]
        assert fields["usage"]["num_samples"] == 24
        assert 0 < fields["usage"]["completion_tokens"] <= 24 * 20
        scores = [cluster["score_max"] for cluster in fields["clusters"]]
        assert all(0 <= score <= 1 for score in scores)
        assert (fields["usage"]["evaluator_tokens"] > 0) == bool(scores) == (fields["answer"] is not None)
        assert {**fields, "timings": None} == {**solved(capfd, QUESTION, *models), "timings": None}

    def test_a_problem_that_is_too_long_does_not_stop_the_others(
        self, models: list[str], tmp_path: Path, capfd: pytest.CaptureFixture[str]
    ) -> None:
        path = tmp_path / "problems.jsonl"
        asked = [{"id": "long", "problem": "How many? " * 300}, {"id": "short", "problem": QUESTION}]
        path.write_text("".join(json.dumps(row) + "\n" for row in asked))
        assert main(["solve", "--input", str(path), "--json", *models]) == 1
        captured = capfd.readouterr()
        long, short = map(json.loads, captured.out.splitlines())
        assert long["id"] == "long"
        assert "all 24 samples failed" in long["error"]
        assert short["usage"]["num_samples"] == 24
        assert "2 problems, 1 failed" in captured.err

    def test_a_generator_is_refused_as_evaluator(self, models: list[str], capfd: pytest.CaptureFixture[str]) -> None:
        assert main(["solve", QUESTION, "--generator", models[3], "--evaluator", models[1]]) == 2
        assert "trained as the generator, so it cannot be used as the evaluator" in capfd.readouterr().err
