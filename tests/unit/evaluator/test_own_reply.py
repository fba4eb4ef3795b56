"""Which models read a solution as their own reply."""

import json
import subprocess
import sys

import pytest
import torch
from transformers import AutoModelForCausalLM, AutoTokenizer

from quorum.cli import main
from quorum.evaluator.local import VERDICT
from quorum.evaluator.own_reply import ReplyTokens, untrained_reply
from quorum.loading.by_name import load_evaluator
from quorum.models.model_folder import ModelCard, read_card
from quorum.models.prompts import DEFAULT_VERDICT, LABELS
from quorum.problems.templates import PLACEHOLDER, PROMPTS
from tests.graded_samples import write_samples
from tests.tiny_models import save_tiny_model, tiny_tokenizer

PROBLEM, SOLUTION = "What is 2 + 3?", "2 + 3 = 5."


def score(name, **options):
    return load_evaluator(str(name), **options).score(PROBLEM, [SOLUTION])[0]


@torch.no_grad()
def test_an_untrained_chat_model_continues_its_reply(tmp_path):
    tokenizer = AutoTokenizer.from_pretrained(save_tiny_model(tmp_path, chat=True))
    chat = [{"role": "user", "content": PROMPTS["boxed"].replace(PLACEHOLDER, PROBLEM)}]
    text = tokenizer.apply_chat_template(chat, tokenize=False, add_generation_prompt=True) + SOLUTION + VERDICT
    tokens, *labels = tokenizer([text, *LABELS], add_special_tokens=False)["input_ids"]
    logits = AutoModelForCausalLM.from_pretrained(tmp_path)(torch.tensor([tokens])).logits[0, -1]
    assert score(tmp_path) == pytest.approx(float(logits[[token for (token,) in labels]].softmax(0)[0]), abs=1e-6)


@pytest.mark.parametrize(
    "model",
    [
        {},
        {"chat": True, "splits_labels": True},
        {"chat": True, "card": ModelCard(kind="evaluator", prompt=DEFAULT_VERDICT.template)},
    ],
)
def test_other_models_get_the_prompt_of_the_paper(model, tmp_path):
    verdict = load_evaluator(str(save_tiny_model(tmp_path, **model))).model.verdict
    assert not isinstance(verdict, ReplyTokens)
    assert verdict.prompt == DEFAULT_VERDICT


def test_a_calibration_keeps_the_prompt_that_it_was_fitted_with(tmp_path):
    folder = save_tiny_model(tmp_path / "model", chat=True, max_position_embeddings=1024)
    before = score(folder)
    write_samples(samples := tmp_path / "samples.jsonl", 30)
    assert main(["calibrate", str(samples), "--evaluator", str(folder), "--workers", "1", "--quiet"]) == 0
    assert read_card(folder).calibration is not None
    assert score(folder, calibrated=False) == before != score(folder)


def test_a_template_always_names_the_same_day():
    tokenizer = tiny_tokenizer(chat=True)
    tokenizer.chat_template = """{{ strftime_now("%d.%m.") }} {{ strftime_now('%Y') }}"""
    assert tokenizer.decode(untrained_reply(tokenizer, None).head(PROBLEM)) == "01.01. 2026"


def test_vllm_gives_the_same_score(tmp_path):
    """In a process of its own, because a second engine in one process fails the contract tests."""
    pytest.importorskip("vllm")
    folder = save_tiny_model(tmp_path, chat=True, head_dim=32)
    (rows := tmp_path / "rows.jsonl").write_text(json.dumps({"id": "a", "problem": PROBLEM, "generation": SOLUTION}))
    name, output = f"vllm:{folder},dtype=float32,enforce_eager=true", tmp_path / "scored.jsonl"
    subprocess.run([sys.executable, "-m", "quorum", "score", rows, "--evaluator", name, "-o", output], check=True)
    assert json.loads(output.read_text())["reward_model_score"] == pytest.approx(score(folder), abs=1e-4)
