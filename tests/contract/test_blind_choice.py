"""The reference answer changes neither the answers of samples nor their clusters, so reports measure the server."""

import pytest

import quorum
from quorum.reranking.grading.grade import grade_rows
from quorum.samples import Row

TWO_BOXES = r"The quotient is \boxed{3} and the remainder is \boxed{2}."
CASES = [
    ("Is 91 a prime?", ["No, 91 is 7 times 13."], "No", ["No"]),
    ("Tom has 2.5 kg. Does he have more than 1.5 kg?", ["Yes, he has 1 kg more."], "yes", ["Yes"]),
    ("Can you tell me how many are in a dozen?", ["Yes, there are 12."], "12", ["12"]),
    ("Find the quotient and the remainder of 17 by 5.", [TWO_BOXES], "3, 2", ["3, 2"]),
    ("Find the remainder of 17 and 5.", [TWO_BOXES], "2", ["2"]),
    ("What is the date tomorrow in MM/DD/YYYY?", ["Then it is 05/01/2021 in 1 day."], "05/01/2021", ["05/01/2021"]),
    ("Who is taller?", ["Anna"], "Anna", ["Anna"]),
    ("Of 8 million, how many are half?", [r"\boxed{4 million}", r"\boxed{4}"], "4", ["4 million", "4"]),
]


@pytest.mark.parametrize(("question", "texts", "expected", "answers"), CASES)
def test_files_and_python_read_the_same_whatever_the_reference(question, texts, expected, answers):
    assert [quorum.rerank([text], problem=question).answer for text in texts] == answers
    for reference in (None, "no", "1, 2", "B", expected):
        rows = [
            Row(id="p", sample=i, problem=question, generation=text, expected_answer=reference)
            for i, text in enumerate(texts)
        ]
        (problem,) = grade_rows(rows, workers=1, need_expected=False).problems
        assert [c.answer for c in problem.candidates] == answers
        assert problem.labels == tuple(range(len(texts)))
    assert all(problem.is_right)
    assert all(map(problem.is_correct, problem.labels))
