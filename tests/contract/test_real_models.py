"""The engines with a pretrained model, if QUORUM_TEST_MODELS names a folder that holds `smollm2-135m`."""

import os
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
import torch

from quorum.errors import InputError
from quorum.loading.by_name import load_evaluator
from quorum.models import Request, SamplingParams
from quorum.models.loading import load_model
from quorum.models.prompts import DEFAULT_PROMPT, PromptEncoder
from quorum.models.pytorch.token_trees import cost_of
from quorum.models.transformers_engine import TransformersEngine

FOLDER = Path(os.environ.get("QUORUM_TEST_MODELS", "nowhere")) / "smollm2-135m"
LARGER = FOLDER.with_name("qwen2.5-coder-0.5b")
QUESTION = "What is 3 + 4?"
GREEDY = SamplingParams(temperature=0.0, max_tokens=24)
REQUEST = DEFAULT_PROMPT.request(QUESTION, [1])

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(not FOLDER.is_dir(), reason="QUORUM_TEST_MODELS names no folder with smollm2-135m"),
]


@pytest.fixture(scope="module")
def engine() -> TransformersEngine:
    return TransformersEngine(load_model(str(FOLDER), device="cpu", dtype="fp32"))


@pytest.fixture(scope="module")
def tokenizer() -> Any:
    return load_model(str(FOLDER), device="cpu").tokenizer


def test_the_prompt_is_the_chat_templates_own(tokenizer: Any) -> None:
    """It is also what lm-evaluation-harness sends with --apply_chat_template for a task with this `doc_to_text`."""
    content = f"{QUESTION}\nPlease reason step by step, and put your final answer within \\boxed{{}}."
    expected = tokenizer.apply_chat_template(
        [{"role": "user", "content": content}], tokenize=False, add_generation_prompt=True
    )
    tokens = PromptEncoder(tokenizer, chat=True).encode(REQUEST, GREEDY).tokens
    assert tokenizer.decode(tokens) == expected
    assert expected.startswith("<|im_start|>system\nYou are a helpful AI assistant named SmolLM")


def test_greedy_text_and_probabilities_equal_those_of_the_bare_model(engine: TransformersEngine) -> None:
    (found,) = engine.sample([REQUEST], GREEDY)
    tokenizer = engine._loaded.tokenizer
    prompt = torch.tensor([PromptEncoder(tokenizer, chat=True).encode(REQUEST, GREEDY).tokens])
    whole = engine.model.generate(
        prompt, attention_mask=torch.ones_like(prompt), do_sample=False, max_new_tokens=GREEDY.max_tokens
    )
    new = whole[0, prompt.shape[1] :]
    assert found.text == tokenizer.decode(new, skip_special_tokens=True)
    with torch.inference_mode():
        logprobs = engine.model(whole).logits[0, prompt.shape[1] - 1 : -1].log_softmax(-1)
    chosen = logprobs[range(len(new)), new][: found.num_tokens]
    assert found.mean_token_prob == pytest.approx(float(chosen.mean().exp()), abs=1e-4)
    assert found.is_chat


def test_stops_before_a_stop_string(engine: TransformersEngine) -> None:
    (whole,) = engine.sample([REQUEST], GREEDY)
    stop = whole.text[10:14]
    (found,) = engine.sample([REQUEST], replace(GREEDY, stop_strings=(stop,)))
    assert found.text == whole.text[: whole.text.index(stop)]
    assert found.finish_reason == "stop"


@pytest.mark.skipif(not LARGER.is_dir(), reason="QUORUM_TEST_MODELS names no folder with qwen2.5-coder-0.5b")
def test_writes_verdicts() -> None:
    """The smallest model does not follow the instructions."""
    evaluator = load_evaluator(f"verdicts:{LARGER}", device="cpu")
    (score,) = evaluator.score(QUESTION, ["3 + 4 = 7\n#### 7"])
    assert score is not None
    assert evaluator.score(QUESTION, ["3 + 4 = 7\n#### 7"]) == [score]


@pytest.mark.parametrize("is_finished", [True, False])
def test_reasoning_is_kept_apart(tokenizer: Any, is_finished: bool) -> None:
    encoder = PromptEncoder(tokenizer, chat=True)
    prompt = replace(encoder.encode(REQUEST, GREEDY), reasons=True, is_thinking=True)
    tokens: Sequence[int] = tokenizer("3 + 4 is 7.\n</think>\n\nIt is \\boxed{7}.")["input_ids"]
    found = encoder.solution(tokens if is_finished else tokens[:5], prompt)
    if is_finished:
        assert (found.solution, found.reasoning) == ("It is \\boxed{7}.", "3 + 4 is 7.")
        assert found.num_reasoning_tokens is not None
        assert tokenizer.decode(tokens[: found.num_reasoning_tokens]).rstrip().endswith("</think>")
    else:
        assert (found.solution, found.num_reasoning_tokens) == ("", 5)


def test_a_template_that_rejects_the_system_message(tokenizer: Any) -> None:
    template = "{% if messages[0]['role'] == 'system' %}{{ raise_exception('System role not supported') }}{% endif %}"
    own = tokenizer.chat_template
    tokenizer.chat_template = template
    try:
        request = Request(QUESTION, (1,), (("system", "Hi"), ("user", QUESTION)))
        with pytest.raises(InputError, match=r"System role not supported\. Leave out --system, or put its text into"):
            PromptEncoder(tokenizer, chat=True).encode(request, GREEDY)
    finally:
        tokenizer.chat_template = own


def test_rounding_in_bf16_does_not_turn_prefix_sharing_off() -> None:
    assert cost_of(load_model(str(FOLDER), device="cpu", dtype="bf16").model).max_nodes > 0
