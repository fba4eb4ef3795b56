"""`quorum train sequential` on a user's CSV: without SSFT, with slices, and with mistakes in late stages."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from quorum.cli import main
from quorum.config import load_recipe
from quorum.evaluator.defaults import default_recipe
from quorum.generator.self_sampling.recipe import SelfSamplingRecipe
from quorum.models.model_folder import read_card
from quorum.pipelines.sequential.base_model import with_base_prompt
from quorum.pipelines.sequential.plan import sequential_stages
from quorum.pipelines.sequential.recipe import SequentialRecipe
from quorum.problems.templates import PROMPTS
from tests.end_to_end import test_train_sequential as sequence
from tests.tiny_models import save_tiny_model

WITHOUT_SSFT = """
generator:
  model: {from: base}
  validation: {path: "p.csv[16:20]", max_tokens: 4}
  batch: {tokens: 1024}
samples: {problems: "p.csv[:16]", num_samples: 6, temperature: 1.0, max_tokens: 6}
evaluator: {loss: {margin: 1.0}, batch: {tokens: 1024}, run: {max_steps: 2}}
again: {max_steps: 2}
test: {problems: "p.csv[20:]", num_samples: 4, temperature: 1.0, max_tokens: 6}
"""


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    sequence.write_recipe(tmp_path)
    Path("own.yaml").write_text(WITHOUT_SSFT)
    Path("p.csv").write_text("Question,Answer\n" + "".join(f"Is {i} odd?,{i % 2}\n" for i in range(500, 530)))
    Path("questions.csv").write_text("question\nIs 900 odd?\n")


@pytest.mark.slow
def test_a_sequence_runs_on_questions_and_answers_alone(capsys: pytest.CaptureFixture[str]) -> None:
    ssft = load_recipe(SequentialRecipe, Path("recipe.yaml")).generator
    Path("ssft.yaml").write_text(ssft.model_dump_json(by_alias=True))
    assert main(["train", "ssft", "--config", "ssft.yaml", "-o", "ssft"]) == 0
    Path("ssft/model").rename("base")
    Path("base/quorum.json").unlink()
    command = ["train", "sequential", "--config", "own.yaml", "-o", "out"]
    assert main([*command, "--dry-run"]) == 0
    assert main(command) == 0
    said = capsys.readouterr().err
    assert "test: p.csv: problems from `Question`, answers from `Answer`" in said
    assert "Accuracy on validation problems: sequence " in said
    assert ", base model " in said
    assert not list(Path("out/stages").glob("generator-*"))
    (kept,) = Path("out/stages").glob("correct-samples-*/kept.jsonl")
    rows = [json.loads(line) for line in kept.read_text().splitlines()]
    assert {row["symbolic_correct"] for row in rows} == {True}
    assert read_card(Path("out/generator")).figures["num_examples"] == len(rows)
    compared = json.loads(Path("out/comparison.json").read_text())
    assert "on 10 test problems" in compared["conclusion"]
    assert "base model, greedy" in compared["summary"]
    assert main(["train", "sequential", "--config", "out/recipe.yaml", "-o", "out"]) == 0
    assert ": running" not in capsys.readouterr().err


@pytest.mark.parametrize(
    ("changes", "chat", "prompt"),
    [([], True, "boxed"), (["samples.chat=false"], False, "solution"), (["samples.prompt=problem"], True, "problem")],
)
def test_every_stage_asks_as_the_samples_do(changes: list[str], chat: bool, prompt: str) -> None:
    save_tiny_model(Path("base"), chat=True)
    recipe = with_base_prompt(load_recipe(SequentialRecipe, Path("own.yaml"), changes))
    stages = {stage.name: stage.settings for stage in sequential_stages(recipe)}
    assert (stages["sequence"]["chat"], stages["sequence"]["prompt"]) == (chat, PROMPTS[prompt])
    for name in ("test-base", "validation-base"):
        assert all(stages[name][key] == stages["samples"][key] for key in ("chat", "prompt"))


WORDS = "self_sampling={data: {path: train.jsonl}, solutions: words, run: {max_steps: 1}}"


@pytest.mark.parametrize(
    ("changes", "why"),
    [
        ([WORDS, "self_sampling.solutions=programs"], "set `solutions: words`"),
        ([WORDS, "self_sampling.data.path=validation.jsonl"], "problems of validation"),
        ([WORDS, "self_sampling.buffers=none.jsonl"], "none.jsonl"),
        ([WORDS, "self_sampling.evaluation.path=train.jsonl"], "the evaluation"),
        (["generator.data=[{path: p.csv}]"], "no column has worked solutions"),
        (["generator.data=null"], "`generator.data` is missing"),
        (["test.problems=questions.csv"], "no problem has an `expected_answer`"),
        (["samples.problems=questions.csv"], "no problem has an `expected_answer`"),
        (["test.prompt=none.txt"], "none.txt"),
        (["samples.examples=p.csv"], "has no solution"),
        (["samples.num_samples=1", "evaluator.loss.margin=1"], "samples.num_samples"),
        (["evaluator.loss.steps=1"], "Set evaluator.data.references"),
        (["evaluator.loss.mle=1", "evaluator.data.references=train.jsonl"], "Match the ids"),
        (["evaluator.warmup.paths=[p.csv]"], "no problem has a `solution`"),
        (["evaluator.disjoint_from=[other.jsonl]"], "other.jsonl contains"),
        (["evaluator.run.deepspeed=none.json"], "evaluator: none.json"),
        (["evaluator.lora.target_modules=[none]"], "evaluator: lora.target_modules"),
        (["generator.model.architecture=mistral", "evaluator.added_layers=2"], "evaluator: added_layers"),
    ],
)
def test_a_mistake_in_a_late_stage_is_found_before_the_first(
    changes: list[str], why: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main([*sequence.COMMAND, *(f"--set={change}" for change in changes)]) == 2
    assert why in capsys.readouterr().err
    assert not Path("out").exists()


@pytest.mark.slow
def test_a_wrong_path_is_reported_without_importing_pytorch() -> None:
    command = [*sequence.COMMAND, "--set=evaluator.data.references=none.csv"]
    code = f"import sys; from quorum.cli import main; print(main({command}), 'torch' in sys.modules)"
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert (done.stdout, "none.csv" in done.stderr) == ("2 False\n", True)


def test_solutions_in_words_are_never_partially_correct() -> None:
    settings = ["model.from=m", "data.path=p.csv", "run.epochs=1"]
    assert load_recipe(SelfSamplingRecipe, None, settings).partial
    assert not load_recipe(SelfSamplingRecipe, None, [*settings, "solutions=words"]).partial


def test_steps_and_epochs_replace_each_other() -> None:
    run = default_recipe([Path("s.jsonl")], str(save_tiny_model(Path("base"))), ["run.max_steps=2"]).run
    assert (run.max_steps, run.epochs) == (2, None)
    run = load_recipe(SequentialRecipe, Path("recipe.yaml"), ["evaluator.run.epochs=1"]).evaluator.run
    assert (run.max_steps, run.epochs) == (None, 1)


@pytest.mark.parametrize("name", ["generator/notes.txt", "evaluator/notes.txt", "comparison.md"])
def test_a_sequence_replaces_none_of_the_users_files(name: str, capsys: pytest.CaptureFixture[str]) -> None:
    own = Path("out", name)
    own.parent.mkdir(parents=True)
    own.write_text("mine")
    assert main(sequence.COMMAND) == 2
    assert f"your own {own.parts[1]}" in capsys.readouterr().err
    assert own.read_text() == "mine"


def test_a_folder_with_the_users_recipe_is_not_taken_for_a_run(capsys: pytest.CaptureFixture[str]) -> None:
    files = {"recipe.yaml": "model: {from: base}\ndata: [{path: train.jsonl}]\nrun: {epochs: 1}\n", "data.json": "[]"}
    Path("mine").mkdir()
    for name, text in files.items():
        Path("mine", name).write_text(text)
    assert main(["train", "ssft", "--config", "mine/recipe.yaml", "-o", "mine"]) == 2
    assert "mine contains other files" in capsys.readouterr().err
    assert {name: Path("mine", name).read_text() for name in files} == files
