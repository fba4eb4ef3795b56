"""Joining expected answers from a second file."""

import json
import tracemalloc
import unicodedata
from collections.abc import Sequence
from contextlib import closing
from pathlib import Path

import pytest

import quorum
from quorum.errors import InputError
from quorum.reranking.grading.reference_file import with_references
from quorum.reranking.grading.reference_index import References
from quorum.samples import ReadCounts, Row
from quorum.types import Problem

PROBLEMS = [
    Problem("0", "What is 2 + 3", "5"),
    Problem("1", "Tom has 4 pens. What is 2 + 3 times that?", "14"),
    Problem("2", "Find x in the figure.", "30"),
    Problem("3", "Find x in the figure.", "45"),
    Problem("4", "小明有6个苹果", "6"),
    Problem("5", "How far is 4 times four miles?", "16"),
    Problem("6", r"Compute $\left(\dfrac{1}{2} + 1\right) * 4$.", "6"),
    Problem("7", "A café sells 9 cups at $2. What does it earn?", "18"),
    Problem("8", "What is half of ten? Think step by step.", "5"),
    Problem("9", "Tom\u2019s \u201clucky\u201d number is 9 \u2212 2. What is it?", "7"),
]
CAFE = PROBLEMS[7].text


@pytest.mark.parametrize(
    ("problem_id", "prompt", "expected"),
    [
        ("1", "What  is\n2+3", "5"),
        ("x", "User: Tom has 4 pens. What is 2 + 3 times that? Think first.", "14"),
        ("x", "请回答小明有6个苹果吗", "6"),
        ("x", unicodedata.normalize("NFD", CAFE), "18"),
        ("x", 'Tom\'s "lucky" number is 9 - 2. What is it?', "7"),
        ("x", "What is 2 + 35?", None),
        ("x", "What is 2 + 3 + 4?", None),
        ("x", "Find x in the figure.", None),
        # worked examples, and prompts that only look like them
        ("x", "Q: Tom has 4 pens. What is 2 + 3 times that?\nThe answer is 14.\nQ: What is 2 + 3?", "5"),
        ("x", "Q: What is 2 + 3?\nThe answer is 5.\nQ: What is 9 + 9?", None),
        ("x", f"{CAFE}\nThe answer is $18.\nWhat is 9 + 8?", None),
        ("x", f"{CAFE}\n\\boxed{{18.00}}\nWhat is 9 + 8?", None),
        ("x", f"Q: {CAFE} A: 18\nQ: What is 9 + 8? A:", None),
        ("7", f"{CAFE}\nThe answer is $18.\nWhat is 9 + 8?", None),
        ("x", f"Question: {CAFE}\nA. 18\nB. 20\nAnswer:", "18"),
        ("x", f"Q: {CAFE}\nEnd like this: The answer is 42.\nA:", "18"),
        # an id counts where the questions agree
        ("0", "", "5"),
        ("3", "Find x in the figure.", "45"),
        ("3", "Look closely. Find x in the figure.", "45"),
        ("5", "how far is 4 times four miles", "16"),
        ("6", r"Compute \((\frac{1}{2}+1)*4\). Box the answer.", "6"),
        ("8", "What is half of ten?", "5"),
        ("0", "What is 7 + 8?", None),
        ("0", "What is 2 * 3?", None),
        ("0", "What is 2 + 3 + 4?", None),
        ("0", "Was ist 2 plus 3?", None),
        ("5", "Claire eats 3 eggs a day. How many dozens in 4 weeks?", None),
        ("5", "How far is 4 times five miles?", None),
        ("6", r"Compute $\frac{1}{2} + 1 * 4$.", None),
        ("7", "What does it earn?", None),
        ("8", "What is half of six?", None),
    ],
)
def test_finds_only_the_question_that_was_asked(problem_id: str, prompt: str, expected: str | None) -> None:
    with closing(References(PROBLEMS)) as references:
        assert references.find(problem_id, prompt).answer == expected


def joined(path: Path, content: str, rows: Sequence[Row]) -> tuple[list[str | None], str]:
    """The expected answers of the rows, and the note."""
    path.write_text(content)
    counts = ReadCounts()
    return [row.expected_answer for row in with_references(rows, path, counts)], counts.notes[0]


def lines(*records: dict[str, object]) -> str:
    return "".join(json.dumps(record) + "\n" for record in records)


def test_reports_what_has_no_match_and_what_was_replaced(tmp_path: Path) -> None:
    rows = [Row(id=name, sample=0, expected_answer=own) for name, own in (("a", "1"), ("b", None), ("c", "2.0"))]
    answers, note = joined(tmp_path / "key.csv", "id,answer\na,0\nc,2\n", rows)
    assert answers == ["0", None, "2"]
    assert "2 problems by id. **They differ from the samples' own for 1 problem.** **No match for 1 problem.**" in note
    assert "no answer for the id `b`" in note
    with pytest.raises(InputError, match="matches none of the samples' problems"):
        joined(tmp_path / "key.csv", "id,answer\na,0\n", rows[1:])


@pytest.mark.parametrize("num_without_question", [0, 1])
def test_refuses_another_set_that_is_numbered_alike(num_without_question: int, tmp_path: Path) -> None:
    rows = [Row(id="0", sample=0)] * num_without_question + [Row(id="0", sample=1, problem="Halve 4 eggs.")]
    with pytest.raises(InputError, match=r"id `0` .*`Halve 4 eggs\.`"):
        joined(tmp_path / "r.jsonl", lines({"id": 0, "question": "Double 4 miles.", "answer": "8"}), rows)


def test_a_repeated_id_needs_equal_answers(tmp_path: Path) -> None:
    rows = [Row(id="0", sample=0)]
    assert joined(tmp_path / "r.csv", "id,answer\n0.0,7\n0.0,7.0\n0.0,\n", rows)[0] == ["7"]
    with pytest.raises(InputError, match="gives the id `0` different answers: `7` and `9`"):
        joined(tmp_path / "r.csv", "id,answer\n0,7\n0,9\n", rows)


def test_a_repeated_question_needs_equal_answers(tmp_path: Path) -> None:
    pairs = (("Add 3 and 4.", "7"), ("Add 3 and 4.", "7.0"), ("Find x.", "1"), ("Find x.", "2"))
    content = lines(*({"question": question, "answer": answer} for question, answer in pairs))
    rows = [Row(id="a", sample=0, problem="Add 3 and 4."), Row(id="b", sample=0, problem="Find x.")]
    answers, note = joined(tmp_path / "r.jsonl", content, rows)
    assert answers == ["7", None]
    assert "gives `Find x.` different answers: `1` and `2`" in note


@pytest.mark.parametrize("has_questions", [False, True])
def test_blank_answers_are_missing(has_questions: bool, tmp_path: Path) -> None:
    cells = [" ", "", float("nan"), None, "#N/A", "None", 0]
    questions = [{"question": f"Problem number {i}?"} if has_questions else {} for i in range(len(cells))]
    content = lines(*({"id": i, **questions[i], "answer": cell} for i, cell in enumerate(cells)))
    rows = [Row(id=str(i), sample=0) for i in range(len(cells))]
    assert joined(tmp_path / "r.jsonl", content, rows)[0] == [None] * 5 + ["None", "0"]


def test_the_note_shows_the_question_and_not_the_shared_instructions(tmp_path: Path) -> None:
    start = "You are a careful tutor. " * 5 + "\n"
    rows = [Row(id=f"h{i}", sample=0, problem=f"{start}Add {i} and 4.\n{'Think. ' * 20}") for i in (3, 5)]
    _, note = joined(tmp_path / "r.jsonl", lines({"question": "Add 3 and 4.", "answer": "7"}), rows)
    assert "no answer for `Add 5 and 4." in note


def test_a_report_names_the_unmatched_question_and_does_not_ask_for_references_again(tmp_path: Path) -> None:
    (path := tmp_path / "r.jsonl").write_text(lines({"question": "Add 3 and 4.", "answer": "7"}))
    rows = [{"question": f"Add {i} and 4.", "response": f"The answer is {i + 4}."} for i in (3, 5)]
    with pytest.raises(InputError, match=r"no answer for `Add 5 and 4\.`.*--skip-unlabelled") as raised:
        quorum.report(rows, references=path)
    assert "--references" not in str(raised.value)
    assert quorum.report(rows, references=path, skip_unlabelled=True).num_problems == 1


@pytest.mark.slow
def test_memory_does_not_grow_with_the_questions() -> None:
    story = "Tom buys 3 pens, and 4 books. " * 30
    tracemalloc.start()
    try:
        with closing(References(Problem(str(i), f"{i} {story}", str(i)) for i in range(1_000))) as references:
            assert references.find("x", f"Solve: 999 {story}").answer == "999"
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak < 1_000 * len(story) / 2
