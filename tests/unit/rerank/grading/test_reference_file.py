"""Joining expected answers from a second file."""

from pathlib import Path

import pytest

from quorum.errors import InputError
from quorum.reranking.grading.reference_file import References, with_references
from quorum.samples import ReadCounts, Row
from quorum.types import Problem

PROBLEMS = [
    Problem("0", "What is 2 + 3", "5"),
    Problem("1", "Tom has 4 pens. What is 2 + 3 times that?", "14"),
    Problem("2", "Find x in the figure.", "30"),
    Problem("3", "Find x in the figure.", "45"),
    Problem("4", "小明有6个苹果", "6"),
]


@pytest.mark.parametrize(
    ("problem_id", "prompt", "expected"),
    [
        ("1", "What  is\n2+3", "5"),
        ("x", "User: Tom has 4 pens. What is 2 + 3 times that? Think first.", "14"),
        ("x", "请回答小明有6个苹果吗", "6"),
        ("x", "Q: Tom has 4 pens. What is 2 + 3 times that?\nThe answer is 14.\nQ: What is 2 + 3?", "5"),
        ("x", "Q: What is 2 + 3?\nThe answer is 5.\nQ: What is 9 + 9?", None),
        ("x", "What is 2 + 35?", None),
        ("x", "What is 2 + 3 + 4?", None),
        ("x", "Find x in the figure.", None),
        ("3", "Find x in the figure.", "45"),
        ("0", "", "5"),
        ("0", "Was ist 2 plus 3?", "5"),
        ("0", "What is 7 + 8?", None),
    ],
)
def test_finds_only_the_question_that_was_asked(problem_id: str, prompt: str, expected: str | None) -> None:
    found = References(PROBLEMS).find(problem_id, prompt)
    assert (found and found[0]) == expected


def test_reports_what_has_no_match(tmp_path: Path) -> None:
    (path := tmp_path / "key.csv").write_text("id,answer\na,0\n")
    rows, counts = [Row(id="a", sample=0, expected_answer="1"), Row(id="b", sample=0)], ReadCounts()
    assert [row.expected_answer for row in with_references(rows, path, counts)] == ["0", None]
    assert "1 problem by id. **No match for 1 problem**, such as `b`" in counts.notes[0]
    with pytest.raises(InputError, match="no expected answer for any question or id"):
        list(with_references(rows[1:], path, counts))
