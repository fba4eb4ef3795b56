"""Whole runs of supervised fine-tuning with a tiny model."""

import json
from pathlib import Path
from typing import Any

import pytest
import torch
from safetensors.torch import load_file
from transformers import AutoModelForCausalLM

from quorum.config import check_recipe
from quorum.errors import InputError, QuorumError
from quorum.evaluator.scoring import Scorer
from quorum.generator.ssft.recipe import SsftRecipe
from quorum.generator.ssft.train import train
from quorum.models.model_folder import check_kind, check_model_folder, read_card
from quorum.models.prompts import SolutionPrompt, solution_prompt
from quorum.problems.arith import arith_problems
from tests.tiny_models import ARCHITECTURES, save_tiny_model

SETTINGS: dict[str, Any] = {
    "model": {"architecture": "llama", "hidden_size": 32, "num_layers": 2, "num_heads": 2},
    "tokenizer": {"vocab_size": 400},
    "batch": {"tokens": 1024, "micro_tokens": 512},
    "optimizer": {"lr": 0.01, "warmup_steps": 2, "schedule": "constant"},
    "run": {"max_steps": 8, "log_every": 1, "checkpoint_every": 4},
}


@pytest.fixture
def data(tmp_path: Path) -> Path:
    path = tmp_path / "train.jsonl"
    path.write_text("".join(row.to_json() + "\n" for row in arith_problems("train", limit=60)))
    return path


@pytest.fixture
def problems(tmp_path: Path) -> Path:
    path = tmp_path / "validation.jsonl"
    path.write_text("".join(row.to_json() + "\n" for row in arith_problems("validation", limit=4)))
    return path


def recipe(path: Path, **changes: Any) -> SsftRecipe:
    """The settings above with others in their place; None takes one out."""
    fields = {**SETTINGS, "data": [{"path": str(path)}], **changes}
    return check_recipe(SsftRecipe, {k: v for k, v in fields.items() if v is not None}, "recipe")


def metrics(folder: Path, name: str) -> list[float]:
    lines = [json.loads(line) for line in (folder / "metrics.jsonl").read_text().splitlines()]
    return [line[name] for line in lines if name in line]


def weights(folder: Path) -> bytes:
    return (folder / "model" / "model.safetensors").read_bytes()


def test_a_run_learns_and_writes_a_model_folder(data: Path, tmp_path: Path) -> None:
    model = train(recipe(data, demonstration="sums"), tmp_path / "run")
    losses = metrics(tmp_path / "run", "loss")
    assert len(losses) == 8
    assert losses[-1] < losses[0] - 0.5
    check_model_folder(model)
    card = read_card(model)
    assert card is not None
    assert (card.kind, card.demonstration, card.chat) == ("generator", "sums", False)
    assert card.figures is not None
    assert card.figures["num_steps"] == 8
    assert card.recipe is not None
    assert card.recipe["optimizer"]["betas"] == [0.9, 0.999]
    assert list((tmp_path / "run" / "tensorboard").iterdir())


def test_a_model_trained_with_examples_is_asked_with_them(data: Path, tmp_path: Path) -> None:
    (tmp_path / "examples.jsonl").write_text('{"problem": "1 + 1?", "solution": "1 + 1 = 2", "answer": "2"}')
    model = train(recipe(data, examples=str(tmp_path / "examples.jsonl")), tmp_path / "run")
    prompt = SolutionPrompt.from_card(read_card(model))
    assert prompt.request("2 + 2?", ()).prompt == (
        "Problem: 1 + 1?\nSolution:\n1 + 1 = 2\n\nProblem: 2 + 2?\nSolution:\n"
    )


@pytest.mark.slow
def test_training_on_verdict_prompts_makes_a_likelihood_evaluator(data: Path, tmp_path: Path) -> None:
    sources = [{"path": str(data), "prompt": "verdict"}]
    model = train(recipe(data, data=sources), tmp_path / "run")
    card = read_card(model)
    assert card is not None
    assert (card.kind, card.score) == ("evaluator", "likelihood")
    problem, *_ = arith_problems("train", limit=1)
    assert problem.solution is not None
    right, wrong = Scorer.from_pretrained(str(model), device="cpu").score(problem.problem, [problem.solution, "no"])
    assert right is not None
    assert wrong is not None
    assert 0 < right < 1
    mixed = train(recipe(data, data=[*sources, {"path": str(data)}]), tmp_path / "mixed")
    check_kind(mixed, "generator")


def test_a_finished_run_is_not_repeated(data: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    train(recipe(data), tmp_path / "run")
    before = weights(tmp_path / "run")
    train(recipe(data), tmp_path / "run")
    assert "already exists. Use --overwrite" in capsys.readouterr().err
    train(recipe(data), tmp_path / "run", overwrite=True)
    assert weights(tmp_path / "run") == before


@pytest.mark.parametrize("architecture", ARCHITECTURES)
def test_accumulated_and_packed_batches_give_the_same_losses(architecture: str, data: Path, tmp_path: Path) -> None:
    start = str(save_tiny_model(tmp_path / "start", architecture))
    losses = []
    for name, batch in (("whole", {}), ("accumulated", {"micro_tokens": 256}), ("packed", {"packing": True})):
        run = recipe(data, model={"from": start}, tokenizer=None, batch={"tokens": 1024, **batch})
        train(run, tmp_path / name)
        losses.append(metrics(tmp_path / name, "loss"))
    assert losses[1] == pytest.approx(losses[0], abs=2e-3)
    assert losses[2] == pytest.approx(losses[0], abs=2e-3)
    assert losses[0][-1] < losses[0][0] - 0.5


@pytest.mark.usefixtures("cpu_with_bf16")
def test_bf16_and_gradient_checkpointing_barely_change_the_losses(data: Path, tmp_path: Path) -> None:
    run = {**SETTINGS["run"], "precision": "bf16", "gradient_checkpointing": True}
    train(recipe(data), tmp_path / "plain")
    train(recipe(data, run=run), tmp_path / "changed")
    assert metrics(tmp_path / "changed", "loss") == pytest.approx(metrics(tmp_path / "plain", "loss"), abs=0.05)
    assert metrics(tmp_path / "changed", "loss") != metrics(tmp_path / "plain", "loss")


def test_stops_if_the_loss_is_not_finite(data: Path, tmp_path: Path) -> None:
    optimizer = {"lr": 1e30, "clip": None, "warmup_steps": 0}
    with pytest.raises(QuorumError, match=r"step \d: the loss is nan. Lower optimizer.lr"):
        train(recipe(data, optimizer=optimizer), tmp_path / "run")


def test_deepspeed_in_one_process(data: Path, tmp_path: Path) -> None:
    pytest.importorskip("deepspeed")
    train(recipe(data), tmp_path / "plain")
    run = {**SETTINGS["run"], "deepspeed": {"zero_optimization": {"stage": 1}}}
    train(recipe(data, run=run), tmp_path / "deepspeed")
    assert metrics(tmp_path / "deepspeed", "loss") == pytest.approx(metrics(tmp_path / "plain", "loss"), abs=1e-4)


@pytest.mark.parametrize(
    ("config", "message"),
    [
        ({"bf16": {"enabled": True}}, "remove bf16. Batch size, optimizer"),
        ({"optimizer": {"type": "AdamW"}, "scheduler": {"type": "OneCycle"}}, "remove optimizer, scheduler"),
        ("none.json", "none.json: cannot read DeepSpeed's JSON configuration"),
    ],
)
def test_refuses_deepspeed_settings_that_belong_in_the_recipe(
    config: object, message: str, data: Path, tmp_path: Path
) -> None:
    pytest.importorskip("deepspeed")
    with pytest.raises(InputError, match=message):
        train(recipe(data, run={**SETTINGS["run"], "deepspeed": config}), tmp_path / "run")


def test_adapters_are_merged_into_the_model(data: Path, tmp_path: Path) -> None:
    start = save_tiny_model(tmp_path / "start")
    train(recipe(data, model={"from": str(start)}, tokenizer=None, lora={"rank": 4}), tmp_path / "run")
    losses = metrics(tmp_path / "run", "loss")
    assert losses[-1] < losses[0] - 0.2
    old, new = (
        AutoModelForCausalLM.from_pretrained(folder).state_dict() for folder in (start, tmp_path / "run" / "model")
    )
    assert old.keys() == new.keys()
    changed = {name.split(".")[-2] for name in old if not torch.equal(old[name], new[name])}
    assert changed == {"q_proj", "k_proj", "v_proj", "o_proj", "gate_proj", "up_proj", "down_proj"}


def test_the_best_checkpoint_is_chosen_and_training_stops(
    data: Path, problems: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    accuracies = iter([0.2, 0.6, 0.6, 0.5, 0.9])
    validated = []

    def accuracy(session: Any, *_: object) -> float:
        validated.append(session.engine.weights(torch.float32))
        return next(accuracies)

    monkeypatch.setattr("quorum.generator.ssft.train.pass_rate", accuracy)
    validation = {"path": str(problems), "every": 1, "patience": 2}
    model = train(recipe(data, validation=validation), tmp_path / "run")
    assert metrics(tmp_path / "run", "validation_accuracy") == [0.2, 0.6, 0.6, 0.5]
    for name, weight in load_file(model / "model.safetensors").items():
        assert torch.equal(weight, validated[2][name])  # of two as good, the one trained longer
    card = read_card(model)
    assert card is not None
    assert card.figures is not None
    assert (card.figures["best_step"], card.figures["validation_accuracy"]) == (3, 0.6)
    assert [path.name for path in (tmp_path / "run" / "exports").iterdir()] == ["step-00000003"]


def test_a_failed_validation_loses_no_steps_and_memory_settings_may_change(
    data: Path, problems: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def out_of_memory(*_: object) -> float:
        raise torch.OutOfMemoryError

    run, validation = {**SETTINGS["run"], "max_steps": 3}, {"path": str(problems), "every": 2, "max_tokens": 4}
    train(recipe(data, validation=validation, run=run), tmp_path / "whole")
    with monkeypatch.context() as patch:
        patch.setattr("quorum.generator.ssft.train.pass_rate", out_of_memory)
        with pytest.raises(torch.OutOfMemoryError):
            train(recipe(data, validation=validation, run=run), tmp_path / "cut")
    assert [path.name for path in (tmp_path / "cut" / "checkpoints").iterdir()] == ["step-00000002"]
    smaller = {"batch": {**SETTINGS["batch"], "micro_tokens": 1}, "run": {**run, "gradient_checkpointing": True}}
    train(recipe(data, validation=validation, **smaller), tmp_path / "cut")
    assert metrics(tmp_path / "cut", "validation_accuracy") == [0.0, 0.0]
    for name in ("loss", "gradient_norm"):
        assert metrics(tmp_path / "cut", name) == pytest.approx(metrics(tmp_path / "whole", name), rel=1e-4)


def test_validation_samples_the_weights_in_training(data: Path, problems: Path, tmp_path: Path) -> None:
    run = {**SETTINGS["run"], "max_steps": 2}
    validation = {"path": str(problems), "every": 2, "max_tokens": 4}
    train(recipe(data, validation=validation, run=run), tmp_path / "run")
    assert metrics(tmp_path / "run", "validation_accuracy") == [0.0]


def test_refuses_validation_problems_in_the_training_data(data: Path, tmp_path: Path) -> None:
    validation = {"path": str(data)}
    with pytest.raises(InputError, match=r"train.jsonl contains [\d,]+ problems of validation.*train.jsonl:1 is arith"):
        train(recipe(data, validation=validation), tmp_path / "run")


def test_refuses_test_problems_in_the_training_data(data: Path, tmp_path: Path) -> None:
    """Also if they have the form that trainers of other tools need."""
    (problem,) = arith_problems("test", limit=1)
    (tmp_path / "test.jsonl").write_text(problem.to_json())
    chat = [{"role": "user", "content": solution_prompt(problem.problem)}, {"role": "assistant", "content": "1"}]
    (tmp_path / "chats.jsonl").write_text(json.dumps({"messages": chat}))
    sources = [{"path": str(data)}, {"path": str(tmp_path / "chats.jsonl")}]
    with pytest.raises(InputError, match=r"chats.jsonl contains 1 problem of .*test.jsonl"):
        train(recipe(data, data=sources, disjoint_from=[str(tmp_path / "test.jsonl")]), tmp_path / "run")


def test_refuses_test_problems_in_the_examples(data: Path, tmp_path: Path) -> None:
    test = tmp_path / "test.jsonl"
    test.write_text("".join(row.to_json() + "\n" for row in arith_problems("test", limit=2)))
    with pytest.raises(InputError, match=r"test.jsonl contains 2 problems of .*test.jsonl.*: example 1 is arith"):
        train(recipe(data, examples=str(test), disjoint_from=[str(test)]), tmp_path / "run")


@pytest.mark.slow
def test_an_interrupted_run_resumes_with_the_same_weights(
    data: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    sources = [{"path": str(data)}, {"path": str(data), "weight": 0.5, "limit": 20}]
    changes: dict[str, Any] = {"data": sources, "lora": {"dropout": 0.2}}
    train(recipe(data, **changes), tmp_path / "whole")
    steps = []

    def interrupt(*, seed: int, step: int, rank: int) -> None:
        steps.append(step)
        if len(steps) == 7:
            raise KeyboardInterrupt
        seed_step(seed=seed, step=step, rank=rank)

    from quorum.generator.ssft import train as module
    from quorum.training.run_folder import seed_step

    monkeypatch.setattr(module, "seed_step", interrupt)
    with pytest.raises(KeyboardInterrupt):
        train(recipe(data, **changes), tmp_path / "cut")
    train(recipe(data, **changes), tmp_path / "cut")
    assert steps == [0, 1, 2, 3, 4, 5, 6, 4, 5, 6, 7]
    assert weights(tmp_path / "cut") == weights(tmp_path / "whole")
    assert metrics(tmp_path / "cut", "loss") == metrics(tmp_path / "whole", "loss")


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"length": {"max_tokens": 20}}, r"train.jsonl:1: the row has \d+ tokens, but the context is 20. Set"),
        (
            {"length": {"max_tokens": 20, "skip_too_long": True}},
            r"All 60 rows are longer than the context",
        ),
        ({"chat": True}, "chat: this tokenizer has no chat template"),
        ({"model": {"from": "/nowhere"}, "tokenizer": None}, "/nowhere: no such folder"),
        ({"tokenizer": {"vocab_size": 260}}, "vocab_size: 260 is too small for the label"),
        ({"validation": {"path": "/nowhere.jsonl"}}, "/nowhere.jsonl: no such file or folder"),
    ],
)
def test_refuses_invalid_training_data_and_models(
    changes: dict[str, Any], message: str, data: Path, tmp_path: Path
) -> None:
    with pytest.raises(InputError, match=message):
        train(recipe(data, **changes), tmp_path / "run")
    assert not (tmp_path / "run" / "model").exists()


def test_refuses_empty_training_data(tmp_path: Path) -> None:
    empty = tmp_path / "empty.jsonl"
    empty.touch()
    start = save_tiny_model(tmp_path / "start")
    with pytest.raises(InputError, match=r"empty.jsonl: no rows to train on"):
        train(recipe(empty, model={"from": str(start)}, tokenizer=None), tmp_path / "run")


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"model": {}}, "set exactly one of `from` and `architecture`"),
        ({"model": {"from": "x", "hidden_size": 1024}}, "remove `hidden_size`: the model in `from` has its own"),
        ({"tokenizer": None}, "need a `tokenizer`"),
        ({"model": {"from": "x"}}, "remove `tokenizer`"),
        ({"prompt": "gsm8k-4-shot"}, "gsm8k-4-shot is for sampling"),
        (
            {"data": [{"path": "x", "prompt": "verdict"}], "validation": {"path": "y"}},
            "remove `validation`",
        ),
        ({"data": [{"path": "x", "prompt": "verdict"}], "chat": True}, "remove `chat`"),
        ({"run": {}}, "exactly one of `max_steps` and `epochs`"),
        ({"run": {"max_steps": 1, "epochs": 1}}, "exactly one of `max_steps` and `epochs`"),
        ({"data": []}, "`data` must have at least 1 item"),
        ({"optimiser": {}}, "'optimiser'. Did you mean optimizer?"),
    ],
)
def test_refuses_invalid_recipes(changes: dict[str, Any], message: str, data: Path) -> None:
    with pytest.raises(InputError, match=message):
        recipe(data, **changes)
