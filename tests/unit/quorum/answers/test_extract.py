"""Extraction: the examples in tests/golden/extraction.jsonl, hostile texts, and single rules."""

import json
from pathlib import Path

import pytest

from quorum.answers import extract_answer
from quorum.answers.extract import final_marker, find_boxes, reference_answer, split_thinking, without_thinking
from quorum.answers.finding.conclusion import last_value
from quorum.answers.parsing.cleaning import tidy
from quorum.answers.parsing.numbers import LONGEST_ANSWER, read_value

TRAPS = [
    json.loads(line)
    for line in (Path(__file__).parents[3] / "golden" / "extraction.jsonl").read_text("utf-8").splitlines()
]


@pytest.mark.parametrize("trap", TRAPS, ids=lambda trap: trap["why"])
def test_trap(trap: dict[str, str | None]) -> None:
    text = trap["text"]
    assert text is not None
    assert extract_answer(text) == trap["expected"]


def test_examples_are_many_and_distinct() -> None:
    assert len(TRAPS) >= 120
    assert len({trap["text"] for trap in TRAPS}) == len(TRAPS)


@pytest.mark.parametrize(
    "text",
    ["There are 12 ways.", "so $n = 4$", "Therefore, she has $18.", "1. Add 2 and 3: 5"],
)
def test_last_number_can_be_switched_off(text: str) -> None:
    assert extract_answer(text) is not None
    assert extract_answer(text, last_number=False) is None


@pytest.mark.parametrize(
    ("text", "answer"),
    [
        ("\\boxed{5} 6", "5"),
        ("The answer is 5. Check: 6", "5"),
        ("#### 5\n6", "5"),
        ("A: 5", "5"),
        ("Final answer: Ann has 5.", "5"),
        ("答案是 5", "5"),
    ],
)
def test_finds_explicit_answers_without_last_number(text: str, answer: str) -> None:
    assert extract_answer(text, last_number=False) == answer


HOSTILE = {
    "open boxes": ("\\boxed{" * 14_000, None),
    "bare boxes": ("\\boxed " * 14_000, None),
    "nested boxes": ("\\boxed{" * 10_000 + "1" + "}" * 10_000, "1"),
    "nested braces": ("\\boxed{" + "{" * 10_000 + "1" + "}" * 10_000 + "}", "1"),
    "joined boxes": ("\\boxed{1}," * 10_000, "1"),
    "dollars": ("$" * 100_000, None),
    "hashes": ("#### " * 20_000, None),
    "digits": ("1" * 100_000, None),
    "digits behind a statement": ("The answer is " + "1" * 100_000, None),
    "statements of nothing": ("the answer is " * 7_000, None),
    "statements": ("The answer is 5. " * 6_000, "5"),
    "lines": ("A: 5\n" * 20_000, "5"),
    "bold": ("**5** " * 17_000, "5"),
    "braces behind a statement": ("The answer is " + "{" * 100_000, None),
    "space behind a statement": ("The answer is" + " " * 100_000 + "5", "5"),
    "line breaks": ("\n" * 100_000, None),
    "thinking": ("<think>5</think>" * 6_000, None),
    "chat tokens": ("<|im_start|>user" * 6_000, None),
    "questions": ("\n\nProblem: " * 9_000, None),
    "backslashes": ("\\" * 100_000, None),
    "equals": ("5=" * 50_000, "5"),
    "prices": ("$5 " * 33_000, "$5"),
    "open fractions": ("\\frac{" * 17_000, "\\frac"),
    "open roots": ("2\\sqrt{" * 14_000, "2"),
    "fractions and open braces": ("\\frac{1}{2} {" * 7_000, "2"),
    "words of markers": ("answer option 选 a: " * 5_000, None),
    "numbered answers": ("A1: 5\n" * 16_000, "5"),
    "groups": ("1" + ",111" * 25_000, None),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", HOSTILE)
def test_hostile_text(name: str) -> None:
    text, answer = HOSTILE[name]
    assert extract_answer(text) == answer


def test_longest_answer() -> None:
    assert extract_answer("\\boxed{" + "1" * LONGEST_ANSWER + "}") == "1" * LONGEST_ANSWER
    assert extract_answer("\\boxed{" + "1" * (LONGEST_ANSWER + 1) + "}", last_number=False) is None


def test_joined_boxes_form_one_answer() -> None:
    boxes = find_boxes(r"$\boxed{1}$. Later $\boxed{2}$ and $\boxed{3}$.")
    assert [box.contents for box in boxes] == [("1",), ("2", "3")]


def test_without_thinking() -> None:
    assert without_thinking("a <think> b") == "a "
    assert without_thinking("a </think> b <think> c </think> d") == " d"
    assert without_thinking("no thinking") == "no thinking"


def test_split_thinking() -> None:
    assert split_thinking("<think>\nso 5\n</think>\n\n6") == ("so 5", "\n\n6")
    assert split_thinking("so 5.</think>6") == ("so 5.", "6")
    assert split_thinking("<think> so 5") == ("so 5", "")
    assert split_thinking("so 5", is_open=True) == ("so 5", "")
    assert split_thinking("<think>\n\n</think>6") == ("", "6")
    assert split_thinking("so 5") == (None, "so 5")


def test_final_marker() -> None:
    assert final_marker("<|im_start|>assistant\n<think>\n") == "opens"
    assert final_marker("<|im_start|>assistant\n<think>\n\n</think>\n\n") == "closes"
    assert final_marker("Is <think> a word?<|im_end|>\n<|im_start|>assistant\n") is None
    assert final_marker("") is None


@pytest.mark.parametrize(
    ("text", "content"),
    [
        ("5 cm.", "5 cm"),
        ("5 bottles", "5"),
        ("50 square feet of grass", "50 square feet"),
        ("$28$ percent", "28%"),
        ("$2$ or $3$, since", "2 or 3"),
        ("\\begin{pmatrix}1 & 2\\\\3 & 4\\end{pmatrix} is", "\\begin{pmatrix}1 & 2\\\\3 & 4\\end{pmatrix}"),
        ("2\\sqrt{3} units", "2\\sqrt{3} units"),
        ("(since 2 + 3 = 5)", None),
        ("a cat", None),
        ("", None),
    ],
)
def test_read_value(text: str, content: str | None) -> None:
    value = read_value(text)
    assert (value.content if value else None) == content


@pytest.mark.parametrize(
    ("answer", "tidied"),
    [
        (" $5$. ", "5"),
        ("$2$ and $3$", "2 and 3"),
        ("$18", "$18"),
        ("5!", "5!"),
        ("0.333...", "0.333..."),
        ("\\textbf{(D)}\\ 24", "(D) 24"),
        ("(D)", "(D)"),
        ("**5**", "5"),
        ("\\[ 5 \\]", "5"),
        (".", None),
        ("", None),
    ],
)
def test_tidy(answer: str, tidied: str | None) -> None:
    assert tidy(answer) == tidied


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("7 * 75 = 525. Therefore, she saves $525 in 5 days.", "$525"),
        ("Therefore, she saves $525 in 5 days.", "5"),  # nothing says which: the last
        ("Therefore, she has 7.\n\nShe began with 3.", "7"),
        ("So she has 7.\n\nThen she finds 3.", "3"),  # "so" introduces steps, too
        ("Step 3 is done", None),
    ],
)
def test_last_value(text: str, value: str | None) -> None:
    assert last_value(text) == value


@pytest.mark.parametrize(
    ("text", "answer"),
    [
        ('{"reasoning": "She has 9 eggs left. 9 * 2 = 18, not 20.", "answer": "18"}', "18"),
        ('```json\n{"answer": 18, "explanation": "First 16 - 3 - 4 = 9."}\n```', "18"),
        (r'{"answer": "\\frac{1}{2}", "reasoning": "3 of 6"}', r"\frac{1}{2}"),
        (r'{"final_answer": "\sqrt{2}", "confidence": 0.9}', r"\sqrt{2}"),  # an invalid escape, as models write it
        ('{"answer": [1, 2], "check": "1 + 2 = 3"}', "[1, 2]"),
        (r'{"steps": ["2 + 3 = 5"], "answer": "\\boxed{5}"}', "5"),
        ('{"reasoning": "It is 7.", "answer": " "}', "7"),
        ('Reply with {"answer": "..."}. It is 4.', "4"),
    ],
)
def test_fields_of_json_objects(text: str, answer: str) -> None:
    assert extract_answer(text) == answer


@pytest.mark.parametrize("text", ["# 18", " ### 18\n", "['18']", '["18"]', "So 9 * 2 = 18.\n#### 18", "18"])
def test_references_as_data_sets_write_them(text: str) -> None:
    assert reference_answer(text) == "18"
