"""Each pipeline from its command to its result, with a tiny model. End-to-end tests kill and vary them."""

import json
import re
import shlex
from pathlib import Path

import pytest

from lab.studies.words import tuning
from quorum.api.reports import report
from quorum.cli import main
from quorum.config import load_recipe
from quorum.demo import DEMO_SAMPLES
from quorum.models.model_folder import ModelCard, read_card
from quorum.models.prompts import DEFAULT_VERDICT, PROGRAM_VERDICT, VerdictPrompt
from quorum.pipelines.sequential.chain import used_problems
from quorum.pipelines.sequential.comparison import _evaluator_report
from quorum.pipelines.sequential.recipe import SequentialRecipe
from tests.end_to_end import test_train_self_training as rounds
from tests.end_to_end import test_train_sequential as sequence
from tests.end_to_end.test_train_self_training import folder  # noqa: F401

CHAIN = [
    "generator.data=[{path: train.jsonl, fields: {problem: problem, solution: program}}]",
    "self_sampling={data: {path: train.jsonl}, sampling: {max_tokens: 6}, run: {max_steps: 2}}",
    "validation_samples={problems: held-out.jsonl}",
]


@pytest.fixture
def chain(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    sequence.write_recipe(tmp_path)
    sequence.write_problems(Path("held-out.jsonl"), range(400, 424))
    rows = [json.loads(line) for line in Path("train.jsonl").read_text().splitlines()]
    lines = (json.dumps(row | {"program": f"answer={row['expected_answer']}"}) for row in rows)
    Path("train.jsonl").write_text("\n".join(lines))
    Path("found.jsonl").write_text(json.dumps(rows[1] | {"sample": 0, "generation": "answer=3-2"}))
    return [*sequence.COMMAND, *(f"--set={setting}" for setting in (*CHAIN, "self_sampling.buffers=found.jsonl"))]


def test_the_chain_ends_with_its_gains_and_a_command_that_gives_probabilities(chain, capsys):
    assert main(chain) == 0
    said = capsys.readouterr().err
    start = re.findall(r"Going on from (SSFT|self-sampling)\. Accuracy on validation problems", said)[0]
    assert re.search(rf"self-sampling, greedy .* SSFT, greedy.*\n.*control, greedy .* {start}, greedy", said)
    assert "Reranker" not in Path("out/comparison.md").read_text()
    assert read_card(Path("out/evaluator")).prompt == PROGRAM_VERDICT.template
    found = next(Path("out/stages").glob("found-*/solutions.jsonl")).read_text()
    assert "answer=3-2" in found
    assert read_card(Path("out/generator")).figures["num_examples"] == found.count("\n") > 100
    assert main(["solve", "Is 7 odd?", "--json", *shlex.split(re.findall("quorum serve (.*)", said)[0])]) == 0
    assert json.loads(capsys.readouterr().out)["confidence_kind"] == "calibrated"
    assert main(chain) == 0
    assert ": running" not in capsys.readouterr().err


@pytest.mark.slow
def test_tuning_samples_no_test_problem_and_the_run_reuses_its_stages(chain, capsys, monkeypatch):
    monkeypatch.setattr(tuning, "DATA", Path("tuning.jsonl"))
    changes = [word.removeprefix("--set=") for word in chain if word.startswith("--set=")]
    trial = tuning.measure(load_recipe(SequentialRecipe, Path("recipe.yaml"), changes), Path("out"))
    assert {len(values) for values in trial.correct.values()} == {24}
    assert not list(Path("out/stages").glob("test-*"))
    tuning.record(trial)
    tuning.record(trial)
    assert tuning.recorded() == [trial]
    assert main(chain) == 0
    assert "calibration: reused" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("setting", "why"),
    [
        ("self_sampling.model.from=other", "starts from the generator"),
        ("self_sampling.data.path=test.jsonl", "test.jsonl"),
    ],
)
def test_a_chain_that_cannot_work_is_refused_before_it_trains(chain, setting, why, capsys):
    assert main([*chain, f"--set={setting}"]) == 2
    assert why in capsys.readouterr().err
    assert not Path("out/stages").exists()


@pytest.mark.parametrize(
    ("settings", "used"),
    [
        ([], []),
        (["generator.validation.path=held-out.jsonl"], [0, 1, 2, 3]),
        (["self_sampling.evaluation={path: held-out.jsonl, limit: 2}"], [0, 1]),
        (["evaluator.validation={every: null}"], []),
        (["evaluator.validation={every: 2}"], None),
        (["validation_samples.limit=5"], None),
    ],
)
def test_problems_that_choose_a_checkpoint_do_not_calibrate(chain, settings, used):
    assert used_problems(load_recipe(SequentialRecipe, Path("recipe.yaml"), [*CHAIN, *settings])) == used


@pytest.mark.slow
def test_a_plain_sequence_calibrates_on_unused_problems_and_keeps_the_users_calibration(chain):
    sequence.write_problems(Path("held-out.jsonl"), range(400, 450))
    settings = ["validation_samples={problems: held-out.jsonl, limit: 20, num_samples: 6, max_tokens: 6}"]
    settings += [
        "evaluator.validation.every=2",
        "generator.validation={path: held-out.jsonl, limit: 25, max_tokens: 4}",
    ]
    command = [*sequence.COMMAND, *(f"--set={setting}" for setting in settings)]
    assert main(command) == 0
    (samples,) = Path("out/stages").glob("calibration-samples-*/samples.jsonl")
    assert {json.loads(line)["id"] for line in samples.read_text().splitlines()} == {f"p{i}" for i in range(425, 445)}
    assert read_card(Path("out/evaluator")).calibration["num_problems"] == 20
    assert main(["calibrate", str(samples), "--evaluator", "out/evaluator", "--risk", "0.3"]) == 0
    own = read_card(Path("out/evaluator"))
    assert main(command) == 0
    assert read_card(Path("out/evaluator")) == own


def test_only_an_evaluator_whose_card_says_so_reads_results():
    new, stored = (ModelCard(kind="evaluator", prompt=prompt.template) for prompt in (PROGRAM_VERDICT, DEFAULT_VERDICT))
    assert "answer=49-86. Its result is -37." in VerdictPrompt.from_card(new).text("Q", "answer=49-86")
    assert "{result}. Its result is an error." in VerdictPrompt.from_card(new).text("Q", "{result}")
    assert "-37" not in VerdictPrompt.from_card(stored).text("Q", "answer=49-86")


@pytest.mark.usefixtures("folder")
def test_a_round_of_self_training():
    assert main([*rounds.COMMAND, "--set=rounds=1"]) == 0
    assert json.loads(Path("out/analysis.json").read_text())["rounds"][1]["kept"]["rows"] > 0


@pytest.mark.slow
def test_the_comparison_has_no_reranker_although_there_are_enough_problems_for_one():
    scored = Path(str(DEMO_SAMPLES))
    assert report(scored, workers=1).reranker is not None
    assert _evaluator_report(scored).reranker is None
