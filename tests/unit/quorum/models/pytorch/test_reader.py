"""Scores do not depend on merging, padding or caching."""

import math
from typing import Any

import pytest
import torch
from torch.nn import functional

from quorum.evaluator.scoring import LikelihoodModel, VerdictModel
from quorum.evaluator.verdict import tokens_of
from quorum.models.prompts import DEFAULT_VERDICT, LABELS
from quorum.models.pytorch.reader import Reader
from quorum.models.pytorch.token_trees import NO_MERGING, Cost
from tests.graded_samples import make_groups
from tests.tiny_models import ARCHITECTURES, tiny_model, tiny_tokenizer

(GROUP,) = make_groups(1, num_samples=12)
SOLUTIONS = [*(candidate.text for candidate in GROUP.candidates), "", "#### 7", "no", GROUP.candidates[0].text]
NEO_WINDOWS = (16, 512)  # shorter and longer than the prompts: plain rows, and merged ones


def models() -> list[Any]:
    cases = [pytest.param(name, {}, id=name) for name in ARCHITECTURES if name != "gpt_neo"]
    return [*cases, *(pytest.param("gpt_neo", {"window_size": w}, id=f"gpt_neo-{w}") for w in NEO_WINDOWS)]


def alone(model: Any, tokenizer: Any, solution: str) -> tuple[float, float]:
    """log p of the labels, from the whole model on whole strings, one at a time."""
    found = []
    for label in LABELS:
        prompt = tokens_of(tokenizer, DEFAULT_VERDICT.text(GROUP.problem, solution))
        whole = tokens_of(tokenizer, DEFAULT_VERDICT.text(GROUP.problem, solution) + label)
        with torch.inference_mode():
            logits = model(torch.tensor([whole])).logits[0].float()
        logprobs = functional.log_softmax(logits, dim=-1)
        found.append(sum(float(logprobs[i - 1, whole[i]]) for i in range(len(prompt), len(whole))))
    return found[0], found[1]


@pytest.mark.parametrize("splits_labels", [False, True])
@pytest.mark.parametrize(("architecture", "config"), models())
def test_scoring_together_equals_scoring_one_at_a_time(
    architecture: str, config: dict[str, Any], splits_labels: bool
) -> None:
    tokenizer = tiny_tokenizer(splits_labels=splits_labels)
    model = tiny_model(architecture, tokenizer, max_position_embeddings=1024, **config)
    together = VerdictModel(Reader(model), tokenizer).logprobs(GROUP.problem, SOLUTIONS)
    for found, solution in zip(together, SOLUTIONS, strict=True):
        assert found is not None
        assert found == pytest.approx(alone(model, tokenizer, solution), abs=1e-5 * 20)  # sums of up to 20 numbers


@pytest.mark.parametrize(("architecture", "config"), models())
def test_scores_are_equal_within_1e_5(architecture: str, config: dict[str, Any]) -> None:
    tokenizer = tiny_tokenizer()
    model = tiny_model(architecture, tokenizer, **config)
    together = VerdictModel(Reader(model), tokenizer).logprobs(GROUP.problem, SOLUTIONS)
    plain = VerdictModel(Reader(model, cost=NO_MERGING), tokenizer)
    for found, solution in zip(together, SOLUTIONS, strict=True):
        (single,) = plain.logprobs(GROUP.problem, [solution])
        assert found is not None
        assert single is not None
        assert found == pytest.approx(single, abs=1e-5)


@pytest.mark.parametrize("architecture", ["llama", "gpt_neo"])
def test_likelihoods_are_those_of_each_solution_alone(architecture: str) -> None:
    tokenizer = tiny_tokenizer()
    model = tiny_model(architecture, tokenizer, max_position_embeddings=1024)
    reader = LikelihoodModel(Reader(model), tokenizer)
    together = reader.logprobs(GROUP.problem, SOLUTIONS)
    head = tokens_of(tokenizer, DEFAULT_VERDICT.head(GROUP.problem))
    for found, solution in zip(together, SOLUTIONS, strict=True):
        whole = [*head, *tokens_of(tokenizer, f" {solution}", special=False), tokenizer.eos_token_id]
        with torch.inference_mode():
            logprobs = functional.log_softmax(model(torch.tensor([whole])).logits[0].float(), dim=-1)
        assert found == pytest.approx(
            sum(float(logprobs[i - 1, whole[i]]) for i in range(len(head), len(whole))), rel=1e-5
        )
    assert reader.scores(GROUP.problem, SOLUTIONS) == [pytest.approx(math.exp(found)) for found in together if found]
    assert LikelihoodModel(Reader(model, max_tokens=5), tokenizer).scores(GROUP.problem, ["#### 7"]) == [None]


@pytest.mark.parametrize("tokens_per_batch", [1, 300, 100_000])
@pytest.mark.parametrize("per_pair", [0.0, 1.0, 1e6])
def test_rows_batches_and_cache_do_not_change_scores(per_pair: float, tokens_per_batch: int) -> None:
    tokenizer = tiny_tokenizer()
    model = tiny_model("llama", tokenizer)
    expected = VerdictModel(Reader(model, cost=NO_MERGING), tokenizer).logprobs(GROUP.problem, SOLUTIONS)
    cost = Cost(1.0, per_pair, 4096)  # one tree; a few; a row for each solution
    reader = VerdictModel(Reader(model, cost=cost, tokens_per_batch=tokens_per_batch), tokenizer)
    found = reader.logprobs(GROUP.problem, SOLUTIONS)
    for one, other in zip(found, expected, strict=True):
        assert one == pytest.approx(other, abs=1e-5)


def test_shared_text_goes_through_the_model_once() -> None:
    tokenizer = tiny_tokenizer()
    model = tiny_model("llama", tokenizer)
    prompts = {text: tokens_of(tokenizer, DEFAULT_VERDICT.text(GROUP.problem, text)) for text in SOLUTIONS}
    reader = VerdictModel(Reader(model, cost=Cost(1.0, 0.0, 4096)), tokenizer)
    reader.logprobs(GROUP.problem, SOLUTIONS)
    assert reader.reader.num_tokens == len({tokens[: i + 1] for tokens in prompts.values() for i in range(len(tokens))})


def test_solutions_longer_than_the_context_get_no_score() -> None:
    tokenizer = tiny_tokenizer()
    model = tiny_model("llama", tokenizer)
    found = VerdictModel(Reader(model), tokenizer).logprobs(GROUP.problem, ["#### 7", "1 " * 256, "#### 7"])
    assert found[1] is None
    assert found[0] == found[2] is not None
    assert VerdictModel(Reader(model, max_tokens=5), tokenizer).logprobs(GROUP.problem, ["#### 7"]) == [None]
    assert VerdictModel(Reader(model), tokenizer).logprobs(GROUP.problem, []) == []


@pytest.mark.parametrize(("dtype", "num_positions"), [(torch.float32, 2), (torch.bfloat16, 256)])
def test_the_output_layer_computes_padding_only_in_bf16(dtype: torch.dtype, num_positions: int) -> None:
    tokenizer, sizes = tiny_tokenizer(), []
    model = tiny_model("llama", tokenizer).to(dtype)
    verdicts = VerdictModel(Reader(model), tokenizer)
    model.get_output_embeddings().register_forward_hook(lambda layer, inputs, logits: sizes.append(len(logits)))
    verdicts.logprobs(GROUP.problem, ["#### 7", "#### 8"])
    assert sizes == [num_positions]
