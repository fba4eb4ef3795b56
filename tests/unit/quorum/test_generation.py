"""The prompt and the sampling parameters of a generator, where the user leaves them open."""

import json
from pathlib import Path
from typing import Any

import pytest

from quorum.loading.generation import generation
from quorum.models.model_folder import ModelCard
from quorum.models.names import AND
from quorum.models.options import GeneratorOptions
from quorum.models.prompts import DEFAULT_PROMPT, SolutionPrompt
from quorum.problems.templates import PROMPTS
from tests.tiny_models import save_tiny_model

TRAINED_PROMPT = SolutionPrompt.from_name("solution")
QWEN3 = {"do_sample": True, "temperature": 0.7, "top_p": 0.8, "top_k": 20}


def folder(path: Path, config: dict[str, Any], **options: Any) -> str:
    save_tiny_model(path, **options)
    (path / "generation_config.json").write_text(json.dumps(config))
    return str(path)


def test_the_authors_settings_apply_where_the_user_gives_none(tmp_path: Path) -> None:
    name = folder(tmp_path / "m", QWEN3, chat=True)
    found = generation(name, GeneratorOptions(top_p=0.5))
    assert (found.params.temperature, found.params.top_p, found.params.top_k) == (0.7, 0.5, 20)
    assert found.note == "Sampling with temperature 0.7, top_k 20, from the model's generation_config.json."
    assert found.prompt == DEFAULT_PROMPT
    assert found.params.stop_strings == ()


def test_a_base_model_stops_before_it_invents_the_next_problem(tmp_path: Path) -> None:
    found = generation(folder(tmp_path / "m", {"do_sample": False}), GeneratorOptions())
    assert (found.params.temperature, found.params.top_p, found.note) == (0.6, 0.95, None)
    assert found.params.stop_strings == ("\nProblem:",)


@pytest.mark.parametrize("num_models", [1, 2])
@pytest.mark.parametrize(
    ("trained_on_chat", "chat", "stops"),
    [(False, None, True), (True, None, False), (False, True, False), (True, False, True)],
)
def test_a_trained_generator_is_stopped_if_it_reads_plain_text(trained_on_chat, chat, stops, num_models, tmp_path):
    """It has a chat template either way, as Qwen2.5's base models do."""
    card = ModelCard(kind="generator", chat=trained_on_chat)
    names = [folder(tmp_path / f"m{i}", QWEN3, chat=True, card=card) for i in range(num_models)]
    found = generation(AND.join(names), GeneratorOptions(chat=chat))
    assert found.params.stop_strings == (("\nProblem:",) if stops else ())


def test_trained_generators_remember_their_prompt(tmp_path: Path) -> None:
    name = folder(tmp_path / "a", QWEN3, card=ModelCard(kind="generator"))
    assert generation(name, GeneratorOptions()).prompt == TRAINED_PROMPT
    assert generation(name, GeneratorOptions()).params.temperature == 0.6
    name = folder(tmp_path / "b", QWEN3, card=ModelCard(kind="generator", prompt="{problem}"))
    assert generation(name, GeneratorOptions()).prompt.chat == "{problem}"
    assert generation(name, GeneratorOptions(prompt="boxed")).prompt.chat == PROMPTS["boxed"]


@pytest.mark.parametrize(
    ("card", "solutions"),
    [
        ({}, None),
        ({"solutions": "programs"}, "programs"),
        ({"recipe": {"solutions": "programs", "data": {"path": "a"}}}, "programs"),  # cards of the first release
        ({"recipe": {"data": [{"path": "a", "fields": {"problem": "problem", "solution": "program"}}]}}, "programs"),
        ({"recipe": {"data": [{"path": "a", "fields": None}]}}, None),
    ],
)
def test_a_card_says_what_the_model_writes(card: dict[str, Any], solutions: str | None, tmp_path: Path) -> None:
    name = str(save_tiny_model(tmp_path / "m", card=ModelCard(kind="generator", **card)))
    assert generation(name, GeneratorOptions()).prompt.solutions == solutions
    assert generation(name, GeneratorOptions(solutions="words")).prompt.solutions == "words"


def test_a_model_without_a_card_can_be_asked_for_programs(tmp_path: Path) -> None:
    name = str(save_tiny_model(tmp_path / "m", chat=True))
    for options in (GeneratorOptions(solutions="programs"), GeneratorOptions(prompt="program")):
        found = generation(name, options).prompt
        assert (found.chat, found.solutions) == (PROMPTS["program"], "programs")


def test_examples_that_are_programs_ask_for_programs() -> None:
    shown = DEFAULT_PROMPT.with_examples((("1 + 1?", "answer = 1 + 1"),))
    assert (shown.chat, shown.solutions) == (PROMPTS["program"], "programs")
    assert DEFAULT_PROMPT.with_examples((("1 + 1?", "#### 2"),)).solutions is None
    assert DEFAULT_PROMPT.with_examples(()) == DEFAULT_PROMPT
