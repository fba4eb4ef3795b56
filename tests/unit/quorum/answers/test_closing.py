"""What follows the answer: remarks are ignored, and further results count."""

import pytest

from quorum.answers import Grade, extract_answer, grade, is_correct
from quorum.answers.comparing import numeric

SOLUTION = "Each shelf holds 9 books, and there are 3 shelves. So there are 27 books."


@pytest.mark.parametrize(
    "remark",
    [
        "Would you like 2 more exercises?",
        "If you want, I can show 4 other ways.",
        "(Checked in 2 ways.)",
        "**Confidence:** 95%",
        "Check: 27 / 9 = 3",
        "I'm 99% sure.",
        "Möchtest du 2 weitere Aufgaben?",
        "¿Quieres 2 ejemplos más?",
    ],
)
def test_remarks_after_the_answer_are_ignored(remark: str) -> None:
    assert extract_answer(f"{SOLUTION}\n\n{remark}") == "27"


@pytest.mark.parametrize(
    ("text", "answer"),
    [
        ("Therefore, one ticket costs $9. Four tickets cost $36.", "$36"),
        ("Thus y = 3. Then 2y + 1 = 7. The value of 2y + 1 is 7.", "7"),
        ("Therefore, she has 18 left. She started with 30.", "18"),
        ("So the probability is 1/6, or about 16.7%.", "1/6"),
        ("The height is $3\\sqrt{3}$ m (about 5.2 m).", "3\\sqrt3"),
        ("The derivative is **cos x**.", "\\cos x"),
        ("The angle is π/3 radians.", "\\pi/3"),
        ("So aₙ = 3n + 1 for all n ≥ 1.", "3n+1"),
        ("Il y a 24 élèves.", "24"),
        ("The vector is ⟨1, −2, 3⟩.", "\\langle 1,-2,3\\rangle"),
    ],
)
def test_the_whole_result_counts(text: str, answer: str) -> None:
    assert grade(candidate=extract_answer(text), expected=answer) is Grade.EQUAL


@pytest.mark.parametrize("answer", ["A, C, D", "A, C and D", "ACD", "(A), (C), (D)", r"\text{D, A, C}"])
def test_several_choices_are_a_set(answer: str) -> None:
    problem = "Which are prime? Choose all.\nA) 2\nB) 4\nC) 5\nD) 7"
    assert is_correct(answer, problem=problem, expected="ACD")
    assert not is_correct(answer, problem=problem, expected="ABD")


@pytest.mark.parametrize(
    ("problem", "answer", "expected", "correct"),
    [
        ("Write 9 in binary.", "1001", "1001_2", True),
        ("Write 9 in binary.", "1001", "1001", True),
        ("Write 9 in binary.", "9", "1001_2", False),  # the same value
        ("How many ones are in the binary form of 4094?", "11", "eleven", True),
        ("What is 6 in base 5?", "11_5", "6", True),
    ],
)
def test_the_problem_names_the_base(problem: str, answer: str, expected: str, correct: bool) -> None:
    assert is_correct(answer, problem=problem, expected=expected) is correct


@pytest.mark.parametrize("bound", ["at least 5", "twice 5", "3 to 5", "other than 5", "one of 3, 4, 5", "5 or more"])
def test_a_bound_is_not_its_number(bound: str) -> None:
    assert not is_correct(extract_answer(f"The answer is {bound}."), problem="", expected="5")


@pytest.mark.parametrize(
    "text", ["Ergebnis: C", "La respuesta correcta es la opción C.", "答案选C。", "Câu trả lời: C", "Résultat : **C**"]
)
def test_a_choice_is_announced_in_other_languages(text: str) -> None:
    assert extract_answer(f"2 + 2 = 4\n\n{text}") == "C"


def test_looking_for_repetitions_leaves_the_values_of_variables_exact() -> None:
    numeric._variable.cache_clear()
    assert extract_answer("The answer is 3w - 2, or 5.") is not None
    assert grade(candidate="(w + 2)/3", expected="(2 + w)/3") is Grade.EQUAL


@pytest.mark.parametrize(
    ("text", "answer"),
    [
        (r"The sum is $\boxed{1}$. My confidence in this answer is 99%.", "1"),
        ("The sum is \\boxed{1}. Therefore, my confidence level is:\n\n\\[\n\\boxed{100}\n\\]", "1"),
        (r"The answer is $\boxed{-17}$, with a confidence of $\boxed{100\%}$.", "-17"),
        (r"It is $\boxed{0}$. So I am $\boxed{95\%}$ confident.", "0"),
        (r"It is \boxed{7}. Confidence: \boxed{0.9}", "7"),
        (r"So she has 12 apples. My confidence level is \boxed{90}.", "12"),
        (r"The confidence level is \boxed{95\%}.", r"95\%"),
        (r"So z = \boxed{2}. Hence the 95% confidence interval has the width \boxed{8}.", "8"),
        (r"I had \boxed{4}, but now I am confident that the answer is \boxed{5}.", "5"),
        (r"I had \boxed{4}. My confidence is high. The answer is \boxed{5}.", "5"),
        ("My confidence: 90%\nFinal answer: 5", "5"),
        ("My confidence is high and the answer is 5.", "5"),
        (r"So \boxed{7}. Certainty: \boxed{90\%}", "7"),
        (r"So \boxed{7}. I am \boxed{90\%} sure.", "7"),
        (r"So \boxed{7}. Confidence score: \boxed{9/10}", "7"),
        (r"So \boxed{7}. Confidence (0-100): \boxed{90}", "7"),
        pytest.param(
            "Add 1 + 2. " * 900 + r"So \boxed{7}. " + "It checks out. " * 40 + r"The confidence level is \boxed{90}.",
            "7",
            id="long",
        ),
        (r"There are \boxed{3} certain events.", "3"),
        ("Confidence: high\nAnswer: 5", "5"),
        ("My confidence: high\n\\boxed{5}", "5"),
    ],
)
def test_a_confidence_is_no_answer(text: str, answer: str) -> None:
    assert extract_answer(text) == answer
