"""Log-probabilities of completions do not depend on merging, and which models can merge."""

from typing import Any

import pytest
import torch

from quorum.models.pytorch.token_trees import NO_MERGING, Cost, cost_of
from quorum.training.logprobs import completion_logprobs
from tests.tiny_models import ARCHITECTURES, tiny_model

PAIRS = [([5, 6, 7], [8, 9, 10]), ([5, 6, 7], [8, 9, 11, 12]), ([5, 6, 7], [8]), ([4, 3], [9, 9]), ([5], [6, 7, 8])]


@pytest.mark.parametrize("cost", [NO_MERGING, Cost(1.0, 0.0, 4096)], ids=["apart", "merged"])
@pytest.mark.parametrize("architecture", ARCHITECTURES)
def test_completions_have_the_same_logprobs_as_alone(architecture: str, cost: Cost) -> None:
    model: Any = tiny_model(architecture).requires_grad_(False)
    head = model.get_output_embeddings()
    found = completion_logprobs(
        model, head, [PAIRS[:4], PAIRS[4:]], cost=cost, device=torch.device("cpu"), dtype=torch.float32
    )
    for (prompt, completion), logprob in zip(PAIRS, found.tolist(), strict=True):
        tokens = torch.tensor([*prompt, *completion])
        logprobs = model(tokens[None]).logits[0, len(prompt) - 1 : -1].log_softmax(-1)
        assert logprob == pytest.approx(float(logprobs.gather(1, tokens[len(prompt) :, None]).sum()), abs=1e-4)


def test_windows_and_stored_masks_limit_what_is_merged() -> None:
    assert cost_of(tiny_model("gpt_neo", window_size=100)).max_nodes == 100
    assert cost_of(tiny_model("gpt_neo", window_size=500)).max_nodes == 256
    assert cost_of(tiny_model("llama")).max_nodes > 1000


def test_architectures_without_tree_support_get_separate_rows(monkeypatch: pytest.MonkeyPatch) -> None:
    model: Any = tiny_model("llama")
    forward = model.forward

    def without_mask(**arguments: Any) -> Any:
        return forward(**arguments | {"attention_mask": None})

    monkeypatch.setattr(model, "forward", without_mask)
    assert cost_of(model).max_nodes == 0
