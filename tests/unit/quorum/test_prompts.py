"""Prompts: presets, files, both forms, and their names in rows."""

from dataclasses import replace
from pathlib import Path

import pytest

import quorum.problems
from quorum.answers import is_correct
from quorum.errors import InputError
from quorum.models.model_folder import ModelCard
from quorum.models.prompts import DEFAULT_PROMPT, DEFAULT_VERDICT, SolutionPrompt, VerdictPrompt
from quorum.problems import read_problems
from quorum.problems.templates import FEW_SHOT, PROMPTS, question_in
from quorum.programs.solutions import read_answer

ASKED = "1 + 1?\nPlease reason step by step, and put your final answer within \\boxed{}."


def test_a_chat_model_is_asked_for_a_box_and_a_base_model_continues_a_text() -> None:
    request = DEFAULT_PROMPT.request("1 + 1?", [1, 2])
    assert request.seeds == (1, 2)
    assert request.chat_messages == [{"role": "user", "content": ASKED}]
    assert request.prompt == "Problem: 1 + 1?\nSolution:\n"


def test_a_generator_trained_here_reads_the_same_in_a_chat() -> None:
    request = SolutionPrompt.from_card(ModelCard(kind="generator")).request("1 + 1?", [1])
    assert request.chat_messages == [{"role": "user", "content": request.prompt}]


def test_examples_and_system_message_come_first() -> None:
    prompt = SolutionPrompt.from_name("Q: {problem}\nA:")
    request = replace(prompt, system="Be brief.", examples=(("0?", "#### 0\n"),)).request("1?", [1])
    assert request.messages == (
        ("system", "Be brief."),
        ("user", "Q: 0?\nA:"),
        ("assistant", "#### 0"),
        ("user", "Q: 1?\nA:"),
    )
    assert request.prompt == "Be brief.\n\nQ: 0?\nA: #### 0\n\nQ: 1?\nA:"


def test_a_chat_model_also_reads_the_earlier_messages() -> None:
    earlier = (("system", "Use metric units."), ("user", "Hi"), ("assistant", "Hello!"))
    request = replace(DEFAULT_PROMPT, earlier=earlier).request("1 + 1?", [1])
    assert request.messages == (*earlier, ("user", ASKED))
    assert request.prompt == DEFAULT_PROMPT.request("1 + 1?", [1]).prompt
    request = replace(DEFAULT_PROMPT, system="Be brief.", earlier=earlier).request("1 + 1?", [1])
    assert request.messages[0] == ("system", "Be brief.\n\nUse metric units.")


@pytest.mark.parametrize("name", FEW_SHOT)
def test_a_few_shot_prompt_shows_four_solved_problems(name: str) -> None:
    """In words or as programs, all with the right answer."""
    words = SolutionPrompt.from_name(name)
    programs = words.for_programs()
    path = Path(next(iter(quorum.problems.__path__)), FEW_SHOT[name])
    expected = {row.problem: row.expected_answer for row in read_problems([path])}
    for prompt in (words, programs):
        assert [problem for problem, _ in prompt.examples] == list(expected)
        assert len(prompt.examples) == 4
        for problem, solution in prompt.examples:
            answer = read_answer(solution, problem=problem, expected=expected[problem])
            assert is_correct(answer, problem=problem, expected=expected[problem])
    assert programs.examples != words.examples
    request = words.request("1 + 1?", [1])
    assert request.prompt.endswith("\n\nProblem: 1 + 1?\nSolution:\n")
    assert [role for role, _ in request.messages] == ["user", "assistant"] * 4 + ["user"]
    assert words.label(is_chat=False).startswith(f"{name}-")


def test_a_file_may_hold_the_prompt(tmp_path: Path) -> None:
    (tmp_path / "mine.txt").write_text("{problem} {braces}\n")
    prompt = SolutionPrompt.from_name(str(tmp_path / "mine.txt"))
    assert prompt.request("1?", [1]).prompt == "1? {braces}"
    assert prompt.label(is_chat=True).startswith("mine-")


def test_labels_name_the_form_and_change_with_the_content() -> None:
    labels = [
        DEFAULT_PROMPT.label(is_chat=True),
        DEFAULT_PROMPT.label(is_chat=False),
        replace(DEFAULT_PROMPT, system="Hi").label(is_chat=True),
        replace(DEFAULT_PROMPT, examples=(("a", "b"),)).label(is_chat=True),
    ]
    assert [label.partition("-")[0] for label in labels] == ["boxed", "solution", "boxed", "boxed"]
    assert len(set(labels)) == 4


def test_refuses_unknown_prompts_and_files_without_the_question(tmp_path: Path) -> None:
    with pytest.raises(InputError, match=r"unknown prompt 'boxd'\. Did you mean boxed\? Available: boxed, solution"):
        SolutionPrompt.from_name("boxd")
    (tmp_path / "mine.txt").write_text("Solve it.")
    with pytest.raises(InputError, match=r"mine\.txt: the prompt has no \{problem\}\. Write it where the question"):
        SolutionPrompt.from_name(str(tmp_path / "mine.txt"))


def test_the_verdict_prompt_is_that_of_the_paper() -> None:
    whole = "Here is a math problem: P. Here is a candidate solution: {problem}. The above candidate solution is"
    assert DEFAULT_VERDICT.text("P", "{problem}") == whole
    assert DEFAULT_VERDICT.head("P") == "Here is a math problem: P. Here is a candidate solution:"


def test_evaluators_keep_the_prompt_that_they_were_trained_with() -> None:
    without_periods = "Here is a math problem: P Here is a candidate solution: X The above candidate solution is"
    assert VerdictPrompt.from_card(ModelCard(kind="evaluator")).text("P", "X") == without_periods
    named = ModelCard(kind="evaluator", prompt="{problem} Is it {solution}? It is")
    assert VerdictPrompt.from_card(named).text("P", "X") == "P Is it X? It is"
    assert VerdictPrompt.from_card(None) == DEFAULT_VERDICT


@pytest.mark.parametrize("name", PROMPTS)
def test_finds_the_question_in_a_prompt(name: str) -> None:
    assert question_in(PROMPTS[name].replace("{problem}", "Why?")) == "Why?"


def test_problems_with_unit_tests_ask_for_code_by_default() -> None:
    request = DEFAULT_PROMPT.for_code().request("def f(x):\n", [1])
    assert request.prompt == "def f(x):\n"  # a base model continues it
    assert "Markdown code block" in request.messages[-1][1]
    own = SolutionPrompt.from_name("Q: {problem}")
    assert own.for_code() == own
