"""The loss of a step does not depend on how it is cut into rows and passes."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
import torch
from torch import Tensor

from quorum.evaluator.losses import LOG_2, cross_entropy_loss, margin_loss
from quorum.evaluator.recipe import EvaluatorRecipe
from quorum.evaluator.training.graded_samples import CandidateGroup
from quorum.evaluator.training.phases import Planner
from quorum.evaluator.verdict import VerdictTokens, audit_labels, tokens_of
from quorum.models.prompts import solution_prompt
from quorum.training.processes import this_process
from quorum.training.run_folder import RunFolder
from quorum.training.session import start_session
from tests.graded_samples import make_groups
from tests.tiny_models import ARCHITECTURES, tiny_model, tiny_tokenizer

GROUPS = make_groups(4, num_samples=4)
LOSSES: list[dict[str, Any]] = [
    {"margin": 1.0},
    {"cross_entropy": 1.0, "weight_by_count": True},
    {"listwise": 1.0},
    {"steps": 1.0},
    {"sequence_contrastive": 1.0, "mle": 0.5},
    {"margin": 1.0, "mle": 0.1},
    {"cross_entropy": 1.0, "mle": 1.0, "mle_on": "samples"},
    {"margin": 0.5, "cross_entropy": 1.0, "listwise": 0.3, "steps": 0.5, "mle": 0.1, "sequence_contrastive": 0.2},
]


class Recorder:
    """An engine that keeps the gradient instead of updating the weights."""

    def __init__(self, model: Any) -> None:
        self.model = model

    def backward(self, loss: Tensor, *, last: bool) -> None:
        loss.backward()  # type: ignore[no-untyped-call]

    def step(self, lr: float) -> float:
        return 0.0


def loss_and_gradient(
    model: Any, tokenizer: Any, loss: dict[str, Any], groups: Sequence[CandidateGroup], **batch: Any
) -> tuple[float, Tensor]:
    """The loss of one step over all groups, and its gradient. Checks that passes keep their limit."""
    batch = {"tokens": 100_000, "micro_tokens": 100_000, **batch}
    data = {"paths": ["x"], "references": "x"}
    fields = {"model": {"from": "x"}, "data": data, "run": {"max_steps": 1}, "loss": loss, "batch": batch}
    recipe = EvaluatorRecipe.model_validate(fields)
    session = start_session(recipe, RunFolder(Path("unused")), this_process(), tokenizer=tokenizer, base=model)
    session = replace(session, engine=Recorder(model))  # type: ignore[arg-type]
    phase = Planner(recipe, session, VerdictTokens(tokenizer, audit_labels(tokenizer))).verdict(groups)
    shapes: list[Any] = []
    model.zero_grad()
    with model.get_input_embeddings().register_forward_pre_hook(lambda _, inputs: shapes.append(inputs[0].shape)):
        total, _ = phase.take_step(range(len(phase.plan.lengths)), lr=0.0)
    longest = max(max(layout.lengths) for layout in phase.objective.layouts)
    assert max(shape.numel() for shape in shapes) <= max(batch["micro_tokens"], longest)
    return total, torch.cat([p.grad.flatten() for p in model.parameters() if p.grad is not None])


def assert_alike(one: tuple[float, Tensor], other: tuple[float, Tensor]) -> None:
    assert one[0] == pytest.approx(other[0], rel=1e-5)
    assert float(one[1].norm()) > 0
    torch.testing.assert_close(one[1], other[1], rtol=1e-3, atol=1e-5 * float(other[1].abs().max()))


@pytest.mark.slow
@pytest.mark.parametrize("loss", LOSSES, ids=lambda loss: "+".join(loss))
def test_split_problems_give_the_loss_and_gradient_of_whole_ones(
    loss: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The last problem has only incorrect candidates."""
    monkeypatch.setattr("quorum.training.session.Session.dtype", torch.float64)  # of the attention masks
    groups = [*GROUPS[:2], replace(GROUPS[2], candidates=GROUPS[2].candidates[1:], reference=None)]
    tokenizer = tiny_tokenizer()
    model = tiny_model("llama", tokenizer).double()  # in fp32, products of different shapes round differently
    whole = loss_and_gradient(model, tokenizer, loss, groups)
    for batch in ({"micro_tokens": 1}, {"micro_tokens": 300}, {"micro_tokens": 700, "merge": False}):
        assert_alike(whole, loss_and_gradient(model, tokenizer, loss, groups, **batch))


@pytest.mark.slow
@pytest.mark.parametrize("splits_labels", [False, True])
@pytest.mark.parametrize("architecture", ARCHITECTURES)
@pytest.mark.parametrize("window_size", [16, 1024])
def test_every_architecture_gives_the_same_gradient(architecture: str, window_size: int, splits_labels: bool) -> None:
    tokenizer = tiny_tokenizer(splits_labels=splits_labels)
    config = {"window_size": window_size} if architecture == "gpt_neo" else {}
    model = tiny_model(architecture, tokenizer, max_position_embeddings=1024, **config)
    merged = loss_and_gradient(model, tokenizer, LOSSES[-1], GROUPS[:2])
    assert_alike(merged, loss_and_gradient(model, tokenizer, LOSSES[-1], GROUPS[:2], merge=False, micro_tokens=300))


def test_maximum_likelihood_learns_the_reference_and_not_the_samples() -> None:
    tokenizer = tiny_tokenizer()
    model = tiny_model("llama", tokenizer)
    group = replace(GROUPS[0], reference="Another solution.\n#### 3")
    as_sample = replace(group, candidates=(replace(group.candidates[0], text="Another solution.\n#### 3"),))
    only = {"listwise": 1.0, "mle": 1.0}  # listwise is 0 for a problem whose candidates are all correct
    found, _ = loss_and_gradient(model, tokenizer, only, [replace(as_sample, candidates=group.candidates[:1])])
    on_samples, _ = loss_and_gradient(model, tokenizer, {**only, "mle_on": "samples"}, [as_sample])
    assert found == pytest.approx(on_samples, rel=1e-5)
    assert found > 0


def test_matches_the_loss_functions() -> None:
    """One problem, its candidates each through the whole model alone."""
    tokenizer = tiny_tokenizer()
    model: Any = tiny_model("llama", tokenizer)
    group = GROUPS[0]
    verdict = VerdictTokens(tokenizer, audit_labels(tokenizer))
    rows = []
    for question in verdict.questions(group.problem, [candidate.text for candidate in group.candidates]):
        logits = model(torch.tensor([question.tokens])).logits[0, -1]
        rows.append(torch.log_softmax(logits, dim=-1)[[tokens[0] for tokens in verdict.audit.tokens]])
    logprobs = torch.stack(rows)
    labels = torch.tensor([candidate.is_correct for candidate in group.candidates])
    found, _ = loss_and_gradient(model, tokenizer, {"cross_entropy": 1.0}, [group])
    assert found == pytest.approx(cross_entropy_loss(logprobs, labels).item() / len(labels), rel=1e-5)
    pairs = torch.tensor([[0, wrong] for wrong in range(1, len(labels))])
    found, _ = loss_and_gradient(model, tokenizer, {"margin": 1.0}, [group])
    assert found == pytest.approx(margin_loss(logprobs, pairs).item() / len(pairs), rel=1e-5)


def test_joint_with_maximum_likelihood() -> None:
    """Eq. 10 to 13: log p(X | P) of each solution after the generator's prompt, computed separately."""
    tokenizer = tiny_tokenizer()
    model: Any = tiny_model("llama", tokenizer)
    group = GROUPS[0]
    prompt = tokens_of(tokenizer, solution_prompt(group.problem))
    sums, num_tokens = [], []
    for candidate in group.candidates:
        completion = (*tokens_of(tokenizer, candidate.text), tokenizer.eos_token_id)
        logprobs = torch.log_softmax(model(torch.tensor([prompt + completion])).logits[0], dim=-1)
        places = range(len(prompt) - 1, len(prompt) + len(completion) - 1)
        sums.append(sum(logprobs[place, token].item() for place, token in zip(places, completion, strict=True)))
        num_tokens.append(len(completion))
    mle = -sums[0] / num_tokens[0]  # of the reference, the only correct candidate
    hinges = [max(0.0, wrong - sums[0] + LOG_2) for wrong in sums[1:]]
    contrast = {"sequence_contrastive": 1.0, "mle": 0.5}
    found, _ = loss_and_gradient(model, tokenizer, contrast, [group])
    assert found == pytest.approx(sum(hinges) / len(hinges) + 0.5 * mle, rel=1e-4)
    for term in ("margin", "cross_entropy"):
        alone, _ = loss_and_gradient(model, tokenizer, {term: 1.0}, [group])
        joint, _ = loss_and_gradient(model, tokenizer, {term: 1.0, "mle": 0.25}, [group])
        assert joint == pytest.approx(alone + 0.25 * mle, rel=1e-4)
