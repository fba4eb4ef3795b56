"""An odd answer costs at most its own grade."""

import pytest

from quorum.answers import Grade, extract_answer, grade, group, is_correct


def column(*entries):
    return r"\begin{pmatrix}" + r"\\ ".join(entries) + r"\end{pmatrix}"


def fail(*_, **__):
    raise RecursionError("too deep")


def test_a_matrix_with_plus_minus_is_both_matrices():
    both = f"{column('1', '-1')}, {column('1', '1')}"
    assert grade(candidate=column("1", r"\pm 1"), expected=both) is Grade.EQUAL
    assert grade(candidate=column("1", r"\pm 1"), expected=column("1", "1")) is Grade.UNEQUAL


@pytest.mark.parametrize("answer", [r"C \le \arccos(12)", r"\frac{3}{2E-40} \pi < x", r"\det(\emptyset)"])
def test_answers_that_fuzzing_found_are_graded_without_an_error(answer, caplog):
    assert grade(candidate=answer, expected="1") is not Grade.EQUAL
    assert not caplog.records


def test_an_error_in_the_parser_makes_one_answer_unknown(monkeypatch, caplog):
    monkeypatch.setattr("quorum.answers.comparing.keys.parse", fail)
    grouping = group(["4", "guarded + 1", "5"], expected="4")
    assert (grouping.labels, grouping.correct, grouping.num_unknown) == ((0, 1, 2), 0, 1)
    assert "'guarded + 1' (RecursionError('too deep'))" in caplog.text


def test_an_error_in_reading_an_answer_as_asked_makes_it_wrong(monkeypatch, caplog):
    monkeypatch.setattr("quorum.answers.comparing.asked._without_asked_expression", fail)
    assert not is_correct("x = 4", problem="Find x.", expected="4")
    assert "its grade is unknown" in caplog.text


def test_an_error_in_extraction_leaves_the_sample_without_an_answer(monkeypatch, caplog):
    monkeypatch.setattr("quorum.answers.reading.find_answer", fail)
    assert extract_answer("The answer is 4.") is None
    assert "the sample has no answer" in caplog.text


def test_a_solution_that_is_no_text_is_still_an_error():
    with pytest.raises(TypeError):
        extract_answer(4)
