"""A puzzle gives the result, so only a true calculation with its numbers is right. The cases are model-labelled."""

import pytest

import quorum
from quorum import rewards
from quorum.reranking.grading.grade import grade_rows
from quorum.reranking.grading.references import puzzle_notes
from quorum.samples import Row

OPERATORS = "Fill in the operators. For 1 ? 2 ? 3 = 6, the answer is 1 + 2 + 3 = 6.\n7 ? 2 ? 3 = 13"
COUNTDOWN = (
    "Using the numbers [44, 19, 35], create an equation that equals 98. You can use basic arithmetic operations "
    "(+, -, *, /) and each number can only be used once. Answer like this: <answer> (1 + 2) / 3 </answer>."
)
GAME = "Use each number once to obtain 24. For 4, 7, 8, and 8, write (7 - 8 / 8) * 4 = 24.\nInput: 1 2 3 4"
PUZZLES = [  # the problem, its references, right answers and wrong ones
    (
        OPERATORS,
        ["7 + 2 * 3 = 13", "7+2*3", "13"],
        ["7 + 2 * 3 = 13", r"7 + 2 \times 3 = 13", "7 + 2 x 3 = 13", "7+2*3", "7 + (2 × 3) = 13", "13 = 7 + 2 * 3"],
        ["7 * 2 + 3 = 13", "13", "7 + 6 = 13", "2 * 3 + 7 = 13", "7 + 2 * 3 = 14", "7 * 2 + 3", "1 + 2 + 3 = 6"],
    ),
    ("2 _ 2 _ 5 = 9", ["2 + 2 + 5 = 9"], ["2 * 2 + 5 = 9"], ["2 ^ 2 + 5 = 9", "9"]),
    ("8 □ 2 □ 2 = 8", ["8 + 2 - 2 = 8"], ["8 * 2 / 2 = 8"], ["8 * (2 - 2) = 8", "8"]),
    ("8 ? 4 ? 2 = 6", ["8 - 4 + 2 = 6"], ["8 - 4 / 2 = 6"], ["8 - (4 - 2) = 6"]),
    ("Insert signs and parentheses: 8 ? 4 ? 2 = 6", ["8 - 4 + 2 = 6"], ["8 - (4 - 2) = 6"], ["8 - 4 - 2 = 6"]),
    ("19 ? 8 ? 28 = -205", ["19 - 8 * 28 = -205"], ["19-8*28=-205"], ["19 + 8 - 28 = -205", "-205"]),
    (
        COUNTDOWN,
        ["98", "44 + 19 + 35"],
        ["(44 + 19) + 35", "35 + 44 + 19 = 98", "44 + 19 + 35 = 63 + 35 = 98"],
        ["98", "44 + 19 - 35 = 98", "49 * 2", "44 + 54 = 98", "44 + 19 + 35 + 19 - 19", "44 + 19 + 35 + 0"],
    ),
    (GAME, ["24"], ["1*2*3*4", "(1 + 3) * (2 + 4) = 24", r"\frac{2 \cdot 3}{1} \cdot 4"], ["24", "2*3*4 = 24", "4!"]),
    ("Make 12 from 3, 4, 9 and 7. Use each at most once.", ["3 * 4", "12"], ["9 + 3", "4*3 = 12"], ["12", "4+4+4"]),
    ("Bilde mit 3, 5 und 7 die Zahl 22.", ["3 * 5 + 7 = 22"], ["7 + 5 * 3 = 22"], ["22", "3 + 5 * 7 = 22", "11 * 2"]),
]
STORIES = [  # the problem, its reference, and a right answer
    ("Tom is 24. He has 2 shelves with 3 boxes of 4 pens. How many pens has he?", "2 * 3 * 4 = 24", "24"),
    ("Tom has 3 bags of 4 apples, and is 12 years old. Count his apples.", "3 * 4 = 12", "12"),
    ("A box is 2 by 3 by 4. Give its volume.", "2 * 3 * 4", "24"),
    ("Using 1, 2, 3 and 4 once each, how many expressions equal 10?", "10", "10"),
    ("Let a ? b = a + b, so that 3 ? 4 = 7. What is 5 ? 6?", "11", "11"),
    ("Let a ? b be the larger number, so that 3 ? 4 = 4. What is the value of 4 ? 1?", "4", "4"),
    ("Which sign makes 2 _ 4 = 8 true? (A) plus (B) times (C) minus", "B", "B"),
    ("The equation of a line gives 5 at 1, 2 and 3. Find the value at 4.", "5", "5"),
    ("Ann rolls 2, 3 and 5 once each to get 10 points. What is her score?", "10", "2 + 3 + 5 = 10"),
    ("An arithmetic sequence begins 3, 6, 9. To reach 12, which term comes next?", "12", "12"),
    ("A bus takes 3 people, and 10 + 4 must go. There are 5 buses. State the number needed.", "5", "(10 + 4) / 3 = 5"),
    ("Ann scored 92, 93 and 94. Name the next score that makes the arithmetic mean equal 93.", "93", "93"),
    ("Ann rolls 2, 3 and 5 once each to get 10 points. Report her score.", "10", "10"),
    ("Fill in the missing number: 4 + ? = 8", "4", "4"),
    ("Fill in the missing digit: 1_2 = 1_2, and 3 _ 3 = 9 in the key. Give the square of 3.", "9", "9"),
]


def grades(texts: list[str], expected: str, problem: str) -> list[bool]:
    """The same in Python, as rewards and in a file."""
    found = [quorum.grade(text, expected=expected, problem=problem) for text in texts]
    assert rewards.correct(texts, answer=[expected] * len(texts), prompts=[problem] * len(texts)) == found
    rows = [Row(id="p", sample=i, problem=problem, expected_answer=expected, generation=t) for i, t in enumerate(texts)]
    assert list(grade_rows(rows, workers=1).problems[0].is_right) == found
    return found


@pytest.mark.parametrize("frame", ["<answer>\n{}\n</answer>", r"So $\boxed{{{}}}$.", "The answer is {}."])
@pytest.mark.parametrize(("problem", "references", "right", "wrong"), PUZZLES)
def test_only_a_true_calculation_solves_a_puzzle(problem, references, right, wrong, frame):
    texts = [frame.format(answer) for answer in (*right, *wrong)]
    for expected in references:
        assert grades(texts, expected, problem) == [True] * len(right) + [False] * len(wrong), expected


@pytest.mark.parametrize(("problem", "expected", "answer"), STORIES)
def test_a_story_is_no_puzzle(problem, expected, answer):
    assert grades([rf"\boxed{{{answer}}}"], expected, problem) == [True]


def test_a_sum_of_numbers_from_a_figure_keeps_its_result():
    problem = "The points are (0, 0), (1, 1) and (2, 5). Add their heights."
    assert quorum.extract(r"So 0 + 0 + 1 + 1 = 2, and \boxed{2}.", problem=problem) == "2"


def test_the_calculation_may_stand_before_the_result():
    texts = [
        r"We try $7 + 2 \times 3 = \boxed{13}$.",
        "- **7 + 2 * 3 = 13**, since 7 + 6 = 13.",
        "7 * 2 + 3 = 17, so no. 7 + 2 * 3 = 13. The answer is 13.",
        "7 + 2 * 3 = 13 may do. <answer>7 - 2 + 3 = 13</answer>",
    ]
    assert grades(texts, "7 + 2 * 3 = 13", OPERATORS) == [True, True, True, False]


def test_false_equations_and_copies_do_not_win_a_vote():
    texts = [rf"\boxed{{{answer}}}" for answer in ("7 * 2 + 3 = 13", "7 - 2 + 3 = 13", "13", "7 + 2 * 3 = 13")]
    assert quorum.rerank(texts, problem=OPERATORS).answer == "7 + 2 * 3 = 13"


def test_verl_needs_no_question():
    truth = {"target": 98, "numbers": [44, 19, 35]}
    answers = ["44 + 19 + 35", "98", "44 + 19 - 35 = 98"]
    assert [rewards.compute_score("", f"<answer>{one}</answer>", truth) for one in answers] == [1, 0, 0]
    answers = ["7 + 2 * 3 = 13", "7 * 2 + 3 = 13"]
    assert [rewards.compute_score("", f"<answer>{one}</answer>", answers[0]) for one in answers] == [1, 0]


@pytest.mark.parametrize(
    ("question", "is_noted"),
    [
        ("Bilde mit 3, 5 und 7 die Zahl {}.", True),
        ("Using 3, 5 and 7 once each, make {}.", False),
        ("What is the largest of 3, 5 and {}?", False),
    ],
)
def test_a_report_warns_of_targets_that_it_cannot_check(question, is_noted):
    rows = [
        Row(id=str(n), sample=0, problem=question.format(n), expected_answer=str(n), generation=f"3 * 5 + 7 = {n}")
        for n in range(20, 40)
    ]
    assert bool(puzzle_notes(grade_rows(rows, workers=1).problems)) == is_noted
