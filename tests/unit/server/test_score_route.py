"""Queries of OpenRLHF, which are the decoded tokens of a prompt and its response."""

import pytest

from quorum.server.routes.candidates import _split, _with_neutral

QUESTION, SOLUTION = "What is 3 + 4?", "3 + 4 = 7\n#### 7"
TEMPLATES = {
    "ChatML": "<|im_start|>system\nYou are helpful.<|im_end|>\n<|im_start|>user\n{}<|im_end|>\n<|im_start|>assistant\n",
    "Llama 3": "<|begin_of_text|><|start_header_id|>user<|end_header_id|>\n\n{}<|eot_id|>"
    "<|start_header_id|>assistant<|end_header_id|>\n\n",
    "Gemma": "<bos><start_of_turn>user\n{}<end_of_turn>\n<start_of_turn>model\n",
    "Mistral": "<s>[INST] {} [/INST]",
    "DeepSeek": "<｜begin▁of▁sentence｜><｜User｜>{}<｜Assistant｜>",
    "Quorum": "Problem: {}\nSolution:\n",
}
ENDS = {
    "ChatML": "<|im_end|>",
    "Llama 3": "<|eot_id|>",
    "Gemma": "<end_of_turn>\n",
    "Mistral": "</s>",
    "DeepSeek": "<｜end▁of▁sentence｜>",
    "Quorum": "<|endoftext|>",
}


@pytest.mark.parametrize("name", TEMPLATES)
@pytest.mark.parametrize(
    "instruction", ["", "\nPlease reason step by step, and put your final answer within \\boxed{}."]
)
@pytest.mark.parametrize("has_prompt", [True, False])
def test_finds_question_and_solution(name: str, instruction: str, has_prompt: bool) -> None:
    prompt = TEMPLATES[name].replace("{}", f"{QUESTION}{instruction}")
    found = _split(f"{prompt}{SOLUTION}{ENDS[name]}", prompt if has_prompt else None)
    assert found == (QUESTION, SOLUTION)


def test_the_tokenizer_may_put_a_token_before_the_prompt() -> None:
    assert _split(f"<s>Q: {QUESTION}{SOLUTION}</s>", f"Q: {QUESTION}") == (f"Q: {QUESTION}", SOLUTION)


def test_a_text_without_a_score_is_not_ranked_last() -> None:
    assert _with_neutral([0.75, None, 0.0]) == [0.75, 0.375, 0.0]
    assert _with_neutral([None]) == [0.0]
