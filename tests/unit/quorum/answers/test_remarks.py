"""Text around the answer that must not replace it: a remark after the box, or an instruction before the solution."""

import pytest

from quorum.answers.extract import extract_answer, reference_answer, solves

PROBLEM = "A crate holds 2 melons. How many are in 5 crates?"
FILLER = "We count them one by one. "


@pytest.mark.parametrize(("num_before", "num_between"), [(0, 0), (200, 0), (200, 30)])
@pytest.mark.parametrize(
    ("after", "answer"),
    [
        ("(Indeed, the roots are $2$ and $7$.)", "14"),
        (r"Let us check our answer: $3\cdot 5 = 15 \equiv 1\pmod{7}$, as needed.", "14"),
        ("Remark. Does such a pyramid exist? The answer is yes!", "14"),
        ("Note that a calculator gives the answer $13.98$.", "14"),
        ("By the way, for six crates the answer is 12.", "14"),
        ("(In binary, the answer is 1110.)", "14"),
        ("Checking again, I get 13. The answer is 13.", "13"),
        ("Note that half are ripe, so the answer is 7.", "7"),
        ("Wait. The answer is 13.", "13"),
        ("Let us check: that does not match. The answer is 13.", "13"),
        ("Note that I forgot one. The answer is 15.", "15"),
        ("We verify it, and subtract one.\nFinal answer: 13", "13"),
        ("Half of them are ripe, so the answer is 7.", "7"),
    ],
)
def test_a_remark_does_not_replace_the_box(after, answer, num_before, num_between):
    assert extract_answer(rf"{FILLER * num_before}It is $\boxed{{14}}$. {FILLER * num_between}{after}") == answer


@pytest.mark.parametrize(
    "instruction",
    [
        r"The final answer is $\boxed{answer}$. I hope it is correct.",
        r"The final answer is $\boxed{[answer]}$. I hope it is correct.",
        "End with: The final answer is X. I hope it is correct.",
        "The answer is \\boxed{<number>}.\nQuestion:",
        "Use the format \\boxed{N}.\nProblem:",
        "Box the result, e.g. \\boxed{42}.\nProblem:",
    ],
)
def test_an_echoed_instruction_is_no_answer(instruction):
    assert extract_answer(f"{instruction}\n\n{PROBLEM}\n\n2 * 5 = 10. The answer is 10.", problem=PROBLEM) == "10"


def test_a_model_that_asks_itself_again_keeps_its_first_answer():
    assert extract_answer(f"The answer is 7.\nQuestion: {PROBLEM}\nThe answer is 10.", problem=PROBLEM) == "7"


def test_references_with_a_tag_or_without_their_base():
    assert reference_answer("We multiply 2 by 5.\n[ANS] 10<|endoftext|>") == "10"
    assert solves(r"$\boxed{1331}_5$", problem="What is the base five product of $121_5$ and $11_5$?", expected="1331")


@pytest.mark.parametrize(("expected", "is_right"), [(r"30^\circ, 150^\circ", True), ("30150", True), ("30, 15", False)])
def test_a_list_without_spaces(expected, is_right):
    assert solves(r"$\boxed{30,150}$", problem="Find all angles with sine 1/2.", expected=expected) == is_right


@pytest.mark.parametrize("problem", ["On which weekday did May 3 fall? Be brief.", "Which planet is the sixth?"])
def test_a_question_for_a_word_needs_no_reference(problem):
    assert extract_answer("Saturn\n", problem=problem) == "Saturn"


@pytest.mark.parametrize(
    "end",
    [
        "[ans] 10",
        "[Answer] 10",
        "<ANSWER>10</ANSWER>",
        "<final_answer>10</final_answer>",
        "<|begin_of_box|>10<|end_of_box|>",
    ],
)
def test_a_reference_takes_the_same_tags_as_a_solution(end):
    assert reference_answer(f"We multiply 2 by 5.\n{end}") == "10"


@pytest.mark.parametrize(
    "reply",
    [
        "I cannot say",
        "I'm unsure.",
        "Sorry",
        "No idea",
        "Hard to say.",
        "Don't know",
        "Unclear.",
        "Cannot determine",
        "Unable to answer",
        "No clue",
    ],
)
def test_a_reply_that_declines_is_no_answer(reply):
    assert extract_answer(reply, problem="Which planet is the sixth?") is None
