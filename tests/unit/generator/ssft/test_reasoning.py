"""Reasoning is part of the target: read back as a sample, the target has both the reasoning and the answer.

The templates are our own, each with the habits of one family of models.
"""

import json
from pathlib import Path
from typing import Any

import pytest

from quorum.cli import main
from quorum.generator.ssft.data import tokenize
from quorum.generator.ssft.recipe import SourceSection
from quorum.generator.ssft.rows import read_training_rows
from quorum.models import Request, SamplingParams
from quorum.models.prompts import PromptEncoder
from tests.tiny_models import CHAT_TEMPLATE, tiny_tokenizer

THOUGHT, SOLUTION = "First 1, then 1 more.", "It is \\boxed{2}."
SAMPLE = {"id": "a", "sample": 0, "problem": "1 + 1?", "expected_answer": "2", "generation": SOLUTION}


def template(reply: str, opening: str = "") -> str:
    return (
        "{% for m in messages %}{% if m.role == 'user' %}User: {{ m.content }}{% else %} Bot:" + reply + "<eos> "
        "{% endif %}{% endfor %}{% if add_generation_prompt %} Bot:" + opening + "{% endif %}"
    )


TEMPLATES = {
    "opens it and drops it, as R1": template("{{ m.content.split('</think>')[-1] }}", "<think>{{ '\\n' }}"),
    "writes it, as Qwen3": template("<think>\n{{ m.reasoning_content }}\n</think>\n\n{{ m.content }}"),
    "channels, as gpt-oss": template(
        "{% if m.thinking %}<|channel|>analysis {{ m.thinking }}{% endif %}<|channel|>final<|message|>{{ m.content }}"
    ),
    "other markers, as Magistral": "{# [THINK] #}" + template("{{ m.content }}"),
    "knows no reasoning": CHAT_TEMPLATE,
    "no template": None,
}
USER = {"role": "user", "content": "1 + 1?"}
ROWS = {
    "sample": {**SAMPLE, "reasoning": THOUGHT},
    "inline": {"problem": "1 + 1?", "solution": f"<think>\n{THOUGHT}\n</think>\n\n{SOLUTION}"},
    "message": {"messages": [USER, {"role": "assistant", "content": SOLUTION, "reasoning_content": THOUGHT}]},
}


def tokenizer_with(name: str) -> Any:
    tokenizer = tiny_tokenizer()
    tokenizer.chat_template = TEMPLATES[name]
    return tokenizer


def read_back(path: Path, tokenizer: Any) -> tuple[str | None, str, str]:
    """Reasoning, solution and whole text of the target of a file's first row."""
    chat, row = tokenizer.chat_template is not None, next(read_training_rows(SourceSection(path=path)))
    examples, _ = tokenize([row], tokenizer, chat=chat, max_tokens=None, skip_too_long=False)
    tokens, start = examples.tokens(0).tolist(), examples.prompt_length(0)
    encoder = PromptEncoder(tokenizer, chat=chat)
    prompt = encoder.encode(Request(row.prompt, (0,), messages=row.turns), SamplingParams())
    assert list(prompt.tokens) == tokens[:start]
    assert tokens[start:].index(tokenizer.eos_token_id) == len(tokens) - start - 1
    text = encoder.solution(tokens[start:-1], prompt)
    return text.reasoning, text.solution.strip(), tokenizer.decode(tokens)


@pytest.mark.parametrize("row", ROWS)
@pytest.mark.parametrize("name", TEMPLATES)
def test_the_target_has_reasoning_and_answer(name: str, row: str, tmp_path: Path) -> None:
    (tmp_path / "rows.jsonl").write_text(json.dumps(ROWS[row]))
    reasoning, solution, whole = read_back(tmp_path / "rows.jsonl", tokenizer_with(name))
    assert (reasoning, solution) == (THOUGHT, SOLUTION)
    assert whole.count("<think>") == (0 if "gpt-oss" in name or "Magistral" in name else 1)


@pytest.mark.parametrize("name", TEMPLATES)
def test_a_solution_without_reasoning_is_read_as_a_solution(name: str, tmp_path: Path) -> None:
    (tmp_path / "rows.jsonl").write_text(json.dumps(SAMPLE))
    reasoning, solution, _ = read_back(tmp_path / "rows.jsonl", tokenizer_with(name))
    assert (reasoning or None, solution) == (None, SOLUTION)


def test_exports_keep_the_reasoning(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    rows = [ROWS["sample"], {**SAMPLE, "sample": 1, "reasoning": "Twice 1."}]
    (tmp_path / "samples.jsonl").write_text("\n".join(map(json.dumps, rows)))
    tokenizer, output = tokenizer_with("opens it and drops it, as R1"), tmp_path / "sft.jsonl"
    tokenizer.save_pretrained(tmp_path / "model")
    command = ["export", str(tmp_path / "samples.jsonl"), "--to", "sft", "-o", str(output)]
    assert main(command) == 0
    assert "add --template MODEL" in capsys.readouterr().err
    assert read_back(output, tokenizer)[:2] in ((THOUGHT, SOLUTION), ("Twice 1.", SOLUTION))
    assert main([*command, "--template", str(tmp_path / "model")]) == 0
    records = sorted(map(json.loads, output.read_text().splitlines()), key=str)
    assert records == [
        {"prompt": "User: 1 + 1? Bot:<think>\n", "completion": f"{thought}\n</think>\n\n{SOLUTION}<eos>"}
        for thought in (THOUGHT, "Twice 1.")
    ]
