"""Whole runs of training an evaluator with a tiny model."""

import json
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
import torch
from transformers import AutoConfig, AutoModelForCausalLM

from quorum.commands.trained_evaluator import conclusion
from quorum.config import check_recipe
from quorum.errors import InputError, QuorumError
from quorum.evaluator.defaults import default_recipe
from quorum.evaluator.recipe import EvaluatorRecipe
from quorum.evaluator.scoring import Scorer
from quorum.evaluator.train import aurocs, problem_scores, train
from quorum.evaluator.training.data import load_training_data
from quorum.models.model_folder import ModelCard, check_kind, read_card, write_card
from quorum.samples import Row, read_rows, write_rows
from quorum.training.run_folder import RunFolder, TrainingState
from quorum.training.session import save_checkpoint
from tests.graded_samples import make_groups, write_samples
from tests.tiny_models import save_tiny_model

Fields = dict[str, Any]
Make = Callable[..., EvaluatorRecipe]


@pytest.fixture
def make(tmp_path: Path) -> Make:
    """Makes a recipe over a small model and small data; keywords replace sections."""
    samples = write_samples(tmp_path / "samples.jsonl", 12)
    held_out = write_samples(tmp_path / "held-out.jsonl", 4, start=100)

    def made(architecture: str = "llama", *, splits_labels: bool = False, **sections: Any) -> EvaluatorRecipe:
        folder = tmp_path / architecture
        if not folder.exists():
            save_tiny_model(folder, architecture, splits_labels=splits_labels, max_position_embeddings=512)
        fields: Fields = {
            "model": {"from": str(folder)},
            "data": {"paths": [str(samples)], "references": str(samples.with_suffix(".problems"))},
            "loss": {"cross_entropy": 1.0, "steps": 0.5},
            "validation": {"paths": [str(held_out)], "every": 2},
            "batch": {"tokens": 2000, "micro_tokens": 1000},
            "optimizer": {"lr": 1e-3, "warmup_steps": 1},
            "run": {"max_steps": 4, "checkpoint_every": 1, "log_every": 1},
        }
        return check_recipe(EvaluatorRecipe, fields | sections, "recipe.yaml")

    return made


def losses(folder: Path) -> list[float]:
    lines = [json.loads(line) for line in (folder / "metrics.jsonl").read_text().splitlines()]
    return [line["loss"] for line in lines if "loss" in line]


@pytest.mark.parametrize(("architecture", "splits_labels"), [("llama", False), ("gpt_neo", True)])
def test_a_run(make: Make, architecture: str, splits_labels: bool, tmp_path: Path) -> None:
    model = train(make(architecture, splits_labels=splits_labels), tmp_path / "run")
    check_kind(model, "evaluator")
    card = read_card(model)
    assert card is not None
    assert card.label_audit is not None
    assert card.figures is not None
    assert card.label_audit["is_single"] is not splits_labels
    assert card.figures["balance"]["num_problems"] == 12
    assert card.figures["best_step"] in (2, 4)
    assert 0 <= card.figures["validation_auroc_within"] <= 1
    assert len(losses(tmp_path / "run")) == 4
    assert Scorer.from_pretrained(str(model)).score("1 + 1?", ["#### 2"])[0] is not None


@pytest.mark.parametrize("loss", ["margin", "listwise", "sequence_contrastive"])
def test_it_learns(make: Make, loss: str, tmp_path: Path) -> None:
    recipe = make(
        loss={loss: 1.0},
        run={"max_steps": 12, "log_every": 1},
        data={"paths": [str(tmp_path / "samples.jsonl")], "limit": 4},
        optimizer={"lr": 3e-3, "warmup_steps": 1},
        validation=None,
    )
    train(recipe, tmp_path / "run")
    found = losses(tmp_path / "run")
    assert found[-1] < 0.8 * found[0]


def test_merged_and_separate_rows_give_the_same_losses(make: Make, tmp_path: Path) -> None:
    runs = []
    for merge in (True, False):
        batch = {"tokens": 100_000, "merge": merge}
        train(make(batch=batch, validation=None, run={"max_steps": 3, "log_every": 1}), tmp_path / f"{merge}")
        runs.append(losses(tmp_path / f"{merge}"))
    assert runs[0] == pytest.approx(runs[1], rel=1e-4)


WARM = {
    "warmup": {"limit": 6, "epochs": 2, "rivals": True},
    "added_layers": 2,
    "optimizer": {"algorithm": "muon", "warmup_steps": 1},
}


def interrupt(monkeypatch: pytest.MonkeyPatch, *, after: tuple[int, ...]) -> None:
    """Let training stop after the checkpoints of these steps."""

    def save(*arguments: Any, **options: Any) -> TrainingState:
        state = save_checkpoint(*arguments, **options)
        if state.step in after:
            raise KeyboardInterrupt
        return state

    monkeypatch.setattr("quorum.evaluator.train.save_checkpoint", save)


@pytest.mark.slow
@pytest.mark.parametrize("sections", [{}, WARM], ids=["plain", "warm-up"])
def test_an_interrupted_run_resumes_with_the_same_bytes(
    make: Make, sections: Fields, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    whole = train(make(**sections), tmp_path / "whole")
    interrupt(monkeypatch, after=(1, 4))
    for _ in range(2):
        with pytest.raises(KeyboardInterrupt):
            train(make(**sections), tmp_path / "cut")
    cut = train(make(**sections), tmp_path / "cut")
    for name in ("model.safetensors", "quorum.json", "config.json", "tokenizer.json"):
        assert (cut / name).read_bytes() == (whole / name).read_bytes()
    assert losses(tmp_path / "cut") == losses(tmp_path / "whole")


@pytest.mark.slow
@pytest.mark.parametrize("architecture", ["llama", "qwen2"])
def test_added_layers_leave_the_model_as_it_is(make: Make, architecture: str, tmp_path: Path) -> None:
    run = {"max_steps": 2, "gradient_checkpointing": True}
    model = train(make(architecture, **WARM, run=run), tmp_path / "run")
    before, after = (AutoModelForCausalLM.from_pretrained(folder) for folder in (tmp_path / architecture, model))
    assert after.config.num_hidden_layers == before.config.num_hidden_layers + 2
    assert all(torch.equal(weight, after.state_dict()[name]) for name, weight in before.state_dict().items())
    held_out = next(read_rows([tmp_path / "run" / "evaluations" / "held-out.jsonl"]))
    (score,) = Scorer.from_pretrained(str(model)).score(held_out.problem, [held_out.generation])
    assert score == pytest.approx(held_out.reward_model_score, abs=1e-4)
    again = train(make(architecture, model={"from": str(model)}, added_layers=2, validation=None), tmp_path / "again")
    assert AutoConfig.from_pretrained(again).num_hidden_layers == after.config.num_hidden_layers


@pytest.mark.slow
def test_added_layers_learn_the_same_from_states_of_any_size(make: Make, tmp_path: Path) -> None:
    """A model whose states are 16 times as large computes the same, because each layer normalizes them."""
    start = save_tiny_model(tmp_path / "start", max_position_embeddings=512, rms_norm_eps=1e-12)
    model = AutoModelForCausalLM.from_pretrained(start)
    model.lm_head.weight = torch.nn.Parameter(model.lm_head.weight.detach().clone())
    model.config.tie_word_embeddings = False
    found = []
    for name, factor in (("small", 1), ("large", 16)):
        for weight_name, weight in model.named_parameters():
            weight.data *= factor if weight_name.split(".")[-2] in ("embed_tokens", "o_proj", "down_proj") else 1
        model.save_pretrained(start)
        optimizer = {"algorithm": "muon", "warmup_steps": 1, "clip": None}
        sections = {**WARM, "optimizer": optimizer, "model": {"from": str(start)}, "validation": None}
        train(make(**sections), tmp_path / name)
        found.append(losses(tmp_path / name))
    assert found[1] == pytest.approx(found[0], rel=0.01)


def test_the_warm_up_works_without_token_trees_and_single_token_labels(make: Make, tmp_path: Path) -> None:
    recipe = make("gpt_neo", splits_labels=True, warmup={"limit": 2, "epochs": 6, "lr": 0.01}, validation=None)
    train(recipe, tmp_path / "run")
    lines = [json.loads(line) for line in (tmp_path / "run" / "metrics.jsonl").read_text().splitlines()]
    found = [line["warmup_loss"] for line in lines if "warmup_loss" in line]
    assert found[-1] < 0.5 * found[0]
    with pytest.raises(InputError, match=r"gpt_neo models are not supported. Use --set added_layers=0"):
        train(make("gpt_neo", added_layers=2), tmp_path / "other")


def test_the_warm_up_refuses_test_problems_and_leaves_out_validation_problems(make: Make, tmp_path: Path) -> None:
    held_out = str(tmp_path / "held-out.problems")
    assert len(load_training_data(make(warmup={"paths": [held_out]})).solutions) == len(
        load_training_data(make(warmup={})).solutions
    )
    with pytest.raises(InputError, match=r"held-out.problems contains 4 problems of"):
        load_training_data(make(warmup={"paths": [held_out]}, disjoint_from=[held_out]))


def test_without_a_recipe_problems_are_held_out(tmp_path: Path) -> None:
    data = load_training_data(default_recipe([write_samples(tmp_path / "samples.jsonl", 20)], "model", ["warmup={}"]))
    held_out = {group.problem for group in data.validation.groups}
    assert 3 <= len(held_out) == 20 - len(data.groups) <= 6
    assert held_out.isdisjoint([*(group.problem for group in data.groups), *(problem for problem, _ in data.solutions)])


@pytest.mark.parametrize(
    ("right_score", "num_problems", "expected"),
    [
        (0.9, 10, r"majority vote: \+50.0 points .* on 20 held-out problems.\nServe it: quorum serve --generator g "),
        (0.1, 10, "^The evaluator is no better than chance"),
        (0.9, 2, "^Only 2 held-out problems"),
    ],
)
def test_a_run_ends_with_its_gain(right_score: float, num_problems: int, expected: str, tmp_path: Path) -> None:
    folder = RunFolder(tmp_path)
    folder.model.mkdir()
    folder.evaluations.mkdir()
    write_card(ModelCard(kind="evaluator", figures={"num_held_out": 20}), folder.model)
    samples = [("#### 1", right_score), ("#### 2", 0.1), ("#### 2", 0.1)]
    rows = [
        Row(id=f"{p}", sample=i, problem=f"{p}?", expected_answer="1", generation=text, reward_model_score=s, model="g")
        for p in range(num_problems)
        for i, (text, s) in enumerate(samples)
    ]
    write_rows(rows, folder.evaluations / "held-out.jsonl")
    assert re.search(expected, conclusion(folder))


@pytest.mark.parametrize("program_results", [False, True])
def test_validation_scores_as_the_saved_model_does(make: Make, program_results: bool, tmp_path: Path) -> None:
    model = train(make(program_results=program_results, run={"max_steps": 2}), tmp_path / "run")
    scorer, rows = Scorer.from_pretrained(str(model)), list(read_rows([tmp_path / "run/evaluations/held-out.jsonl"]))
    scores = [scorer.score(row.problem, [row.generation])[0] for row in rows]
    assert scores == pytest.approx([row.reward_model_score for row in rows], abs=1e-5)


@pytest.mark.slow
@pytest.mark.parametrize(("every", "auroc", "steps"), [(1, 0.51, ["2"]), (None, 0.51, ["3"]), (None, 0.7, [])])
def test_warns_early_if_the_auroc_stays_at_chance(make, every, auroc, steps, tmp_path, monkeypatch, capsys):
    monkeypatch.setattr("quorum.evaluator.train.EARLIEST_CHECK", 3)
    monkeypatch.setattr("quorum.evaluator.train.aurocs", lambda _: (auroc, auroc))
    model = train(make(validation={"paths": [tmp_path / "held-out.jsonl"], "every": every}), tmp_path / "run")
    assert re.findall(r"warning: after (\d+) steps, the validation AUROC", capsys.readouterr().err) == steps
    assert read_card(model).figures["best_step"] == 4


@pytest.mark.usefixtures("cpu_with_bf16")
def test_lora_and_bf16(make: Make, tmp_path: Path) -> None:
    run = {"max_steps": 2, "precision": "bf16", "gradient_checkpointing": True}
    model = train(make(lora={"rank": 2}, run=run), tmp_path / "run")
    assert Scorer.from_pretrained(str(model)).score("1 + 1?", ["2"])[0] is not None


def test_refuses_to_train_on_test_problems(make: Make, tmp_path: Path) -> None:
    problems = tmp_path / "samples.problems"
    data = {"paths": [str(tmp_path / "samples.jsonl")]}
    with pytest.raises(InputError, match=r"samples.jsonl contains 12 problems of .*samples.problems"):
        train(make(data=data, loss={"margin": 1.0}, disjoint_from=[str(problems)]), tmp_path / "run")


def test_refuses_to_validate_on_training_problems(make: Make, tmp_path: Path) -> None:
    validation = {"paths": [str(tmp_path / "samples.jsonl")]}
    with pytest.raises(InputError, match=r"samples.jsonl contains \d+ problems of validation"):
        train(make(validation=validation), tmp_path / "run")


def test_refuses_samples_that_are_all_incorrect(make: Make, tmp_path: Path) -> None:
    rows = [json.loads(line) for line in (tmp_path / "samples.jsonl").read_text().splitlines()]
    wrong = tmp_path / "wrong.jsonl"
    wrong.write_text("".join(json.dumps(row | {"symbolic_correct": False}) + "\n" for row in rows))
    with pytest.raises(InputError, match=r"all \d+ distinct samples are incorrect, but training needs both"):
        train(make(data={"paths": [str(wrong)]}, loss={"cross_entropy": 1.0}), tmp_path / "run")


def test_refuses_the_step_loss_without_step_labels(make: Make, tmp_path: Path) -> None:
    data = {"paths": [str(tmp_path / "samples.jsonl")]}
    with pytest.raises(InputError, match=r"loss.steps: the data has no step labels. Set data.references"):
        train(make(data=data), tmp_path / "run")


def test_refuses_the_mle_term_without_references_of_these_problems(make: Make, tmp_path: Path) -> None:
    others = write_samples(tmp_path / "others.jsonl", 2, start=500).with_suffix(".problems")
    data = {"paths": [str(tmp_path / "samples.jsonl")], "references": str(others)}
    with pytest.raises(InputError, match=r"others.problems: none of the problems in .*samples.jsonl has a solution"):
        train(make(data=data, loss={"margin": 1.0, "mle": 1.0}), tmp_path / "run")


def test_a_reference_longer_than_the_context_is_left_out(make: Make, tmp_path: Path) -> None:
    problems = tmp_path / "samples.problems"
    rows = [json.loads(line) for line in problems.read_text().splitlines()]
    rows[0]["solution"] += "\n" + "1 + 1 = 2\n" * 200
    problems.write_text("".join(json.dumps(row) + "\n" for row in rows))
    joint = {"cross_entropy": 1.0, "mle": 1.0}
    with pytest.raises(InputError, match=r"the reference solution of .* has [\d,]+ tokens, but the context is 512"):
        train(make(loss=joint), tmp_path / "run")
    length = {"skip_too_long": True}
    assert train(make(loss=joint, length=length, validation=None), tmp_path / "other").exists()


def test_refuses_candidates_longer_than_the_context(make: Make, tmp_path: Path) -> None:
    with pytest.raises(InputError, match=r"has \d+ tokens, but the context is 60. Set length.skip_too_long"):
        train(make(length={"max_tokens": 60}), tmp_path / "run")
    save_tiny_model(tmp_path / "llama", max_position_embeddings=60)
    with pytest.raises(InputError, match=r"has \d+ tokens, but the context is 60"):
        train(make(length={"max_tokens": 512}), tmp_path / "run")
    with pytest.raises(InputError, match="no candidate fits into 10 tokens"):
        train(make(length={"max_tokens": 10, "skip_too_long": True}), tmp_path / "other")


@pytest.mark.parametrize(
    ("sections", "message"),
    [
        ({"loss": {"mle": 1.0}}, "set a weight above 0 for margin"),
        ({"loss": {"crossentropy": 1.0}}, "unknown `loss` setting 'crossentropy'. Did you mean cross_entropy?"),
        ({"model": {"architecture": "llama"}}, "an evaluator starts from an existing model"),
        (
            {"loss": {"margin": 1.0, "mle": 1.0}, "data": {"paths": ["x"]}},
            "`loss.mle` learns reference solutions: set `data.references`",
        ),
    ],
)
def test_refuses_invalid_recipes(make: Make, sections: Fields, message: str) -> None:
    with pytest.raises(InputError, match=message.replace("?", r"\?")):
        make(**sections)


def test_validation_needs_problems_with_both_kinds(make: Make, tmp_path: Path) -> None:
    right = tmp_path / "right.jsonl"
    right.write_text('{"id": "a", "sample": 0, "problem": "1 + 1?", "generation": "2", "symbolic_correct": true}\n')
    with pytest.raises(InputError, match="no problem has both correct and incorrect samples"):
        train(make(validation={"paths": [str(right)]}), tmp_path / "run")


def test_auroc_within_problems() -> None:
    """An evaluator that only knows which problems are hard has AUROC 0.5 within problems, and more overall."""
    groups = make_groups(3)
    scores = [[0.9 if group is groups[0] else 0.1] * len(group.candidates) for group in groups]
    assert aurocs(problem_scores(groups, scores))[0] == 0.5


def test_stops_if_the_loss_is_not_finite(make: Make, tmp_path: Path) -> None:
    optimizer = {"lr": 1e30, "clip": None, "warmup_steps": 0}
    with pytest.raises(QuorumError, match=r"step \d: the loss is nan. Lower optimizer.lr"):
        train(make(optimizer=optimizer, validation=None), tmp_path / "run")
    assert not (tmp_path / "run" / "model").exists()
