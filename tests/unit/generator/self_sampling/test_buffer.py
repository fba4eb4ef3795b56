"""Which samples a buffer saves."""

import pytest

from quorum.generator.self_sampling.buffers import Buffer, Outcome
from quorum.generator.self_sampling.solution import check_samples
from quorum.programs.execution import state_of

EXPECTED = "9"
REFERENCE = "n0=2\nn1=3\nn2=4\nt0=n0+n1\nanswer=t0+n2"


def buffer(*, with_partial: bool = True) -> Buffer:
    [reference] = check_samples([REFERENCE], [EXPECTED], "programs")
    return Buffer(reference.solution, is_correct=is_correct, with_partial=with_partial)


def is_correct(text: str) -> bool:
    return check_samples([text], [EXPECTED], "programs")[0].is_correct


def add(to: Buffer, text: str) -> Outcome:
    return to.add(check_samples([text], [EXPECTED], "programs")[0])


def texts(of: Buffer) -> tuple[list[str], list[str]]:
    return [solution.text for solution in of.correct], [solution.text for solution in of.partial]


def test_a_new_buffer_has_the_empty_solution_and_the_reference() -> None:
    b = buffer()
    assert texts(b) == ([REFERENCE], [])
    assert [solution.text for solution in b.beginnings] == [""]
    assert set(b.states) == {state_of(v) for v in ([2], [2, 3], [2, 3, 4], [2, 3, 4, 5])}


def test_any_program_with_the_expected_answer_is_fully_correct() -> None:
    b = buffer()
    assert add(b, "a=5\nb=4\nanswer=a+b") == "new_correct"
    assert texts(b) == ([REFERENCE, "a=5\nb=4\nanswer=a+b"], [])
    assert state_of([5, 4]) in b.states


@pytest.mark.parametrize(
    ("text", "outcome"),
    [
        (REFERENCE, "known_correct"),
        (REFERENCE.replace("=", " = ") + "  # done", "known_correct"),
        (REFERENCE.replace("t0=", "x=1\nt0="), "longer"),
        ("n0=2\nn1=3\nanswer=n0+", "known_partial"),  # a syntax error after a prefix of the reference
        ("n0=2\nn1=3\nn2=5\nanswer=10", "known_partial"),
        ("answer=10", "wrong"),
        ("1/0", "failed"),
        ("", "failed"),
        ("n0=2\nn0=2\nboom", "known_partial"),
        ("n0=1\nn0=2\nboom", "longer"),  # the state of the first line, with a line more
    ],
)
def test_duplicates_and_wrong_samples_are_not_saved(text: str, outcome: str) -> None:
    b = buffer()
    assert add(b, text) == outcome
    assert texts(b) == ([REFERENCE], [])


def test_the_longest_prefix_with_a_known_state_is_saved() -> None:
    b = buffer()
    assert add(b, "a=3\nb=2\nc=4\nd=a*b\nanswer=d+c") == "new_partial"
    assert texts(b)[1] == ["a=3\nb=2\nc=4"]
    assert state_of([3]) in b.states  # all its prefixes are known from now on
    assert add(b, "x=3\nanswer=0") == "new_partial"


def test_states_ignore_names_and_round_to_nine_digits() -> None:
    b = buffer()
    assert add(b, "first=2.0000000001\nanswer=0") == "new_partial"
    assert texts(b)[1] == ["first=2.0000000001"]
    assert add(b, "first=2.0001\nanswer=0") == "wrong"


def test_saved_prefixes_of_a_new_solution_are_pruned() -> None:
    b = buffer()
    assert add(b, "a=3\nb=2\nboom") == "new_partial"
    assert add(b, "a=3\nb=2\nc=4\nboom") == "new_partial"
    assert texts(b)[1] == ["a=3\nb=2\nc=4"]
    assert add(b, "a=3\nb=2\nboom") == "known_partial"  # a prefix of a known solution
    assert add(b, "a=3\nb=2\nc=4\nanswer=a+b+c") == "new_correct"
    assert texts(b) == ([REFERENCE, "a=3\nb=2\nc=4\nanswer=a+b+c"], [])


def test_a_shorter_prefix_is_tried_if_the_longest_has_extra_lines() -> None:
    b = buffer()
    add(b, "a=3\nb=2\nboom")
    assert add(b, "z=3\nz=3\nboom") == "new_partial"
    assert texts(b)[1] == ["a=3\nb=2", "z=3"]


def test_a_correct_program_followed_by_wrong_lines_is_saved_as_fully_correct() -> None:
    b = buffer()
    swapped = "n1=3\nn0=2\nn2=4\nt0=n0+n1\nanswer=t0+n2"
    assert add(b, swapped + "\nanswer=0") == "new_correct"
    assert texts(b) == ([REFERENCE, swapped], [])


def test_without_partial_solutions_only_complete_ones_are_saved() -> None:
    b = buffer(with_partial=False)
    assert add(b, "a=3\nb=2\nboom") == "failed"
    assert add(b, "a=3\nb=2\nanswer=7") == "wrong"
    assert add(b, "a=5\nanswer=a+4") == "new_correct"
    assert texts(b) == ([REFERENCE, "a=5\nanswer=a+4"], [])


def saved(text, *, reference, expected, kind="programs"):
    def check(solution):
        return check_samples([solution], [expected], kind, problems=["How many?"])[0]

    b = Buffer(check(reference).solution, is_correct=lambda prefix: check(prefix).is_correct)
    b.add(check(text))
    return [solution.text for solution in b.solutions[1:]]


def test_a_program_that_runs_past_the_answer_is_not_partially_correct():
    assert saved("t0=6+5\nanswer=t0-2", reference="answer=6+5", expected="11") == []


@pytest.mark.parametrize(
    ("text", "kept"),
    [
        ("answer=86-15", []),
        ("answer=86-15\nanswer=answer-23", []),
        ("answer, = [86-15]", []),
        ("x=86-15\nanswer=x", ["x=86-15"]),
        ("answer=86-23-15\nt0=answer*2", ["answer=86-23-15"]),
        ("answer=86-23-15\nanswer=1", ["answer=86-23-15"]),
        ("answer=86-23-15\nboom", ["answer=86-23-15"]),
    ],
)
def test_a_program_is_read_up_to_its_first_answer(text, kept):
    assert saved(text, reference="t0=86-15\nanswer=t0-23", expected="48") == kept


@pytest.mark.parametrize(
    ("kept", "dropped"),
    [
        ("6 + 5 = 11\nThe answer is 11.", "\nThen 11 - 2 = 9.\nThe answer is 9."),
        ("6 + 5 = 11\n#### 11", "\nQuestion: What is 2 + 2?"),
        ("Add them:\n\\[\n\\boxed{11}\n\\]", "\nAnother way is to count."),
        ("So the answer is $11.\n#### 11", ""),
        ("The answer is 11.\n\n# Answer\n\n11", ""),
        ("<think>\nThe answer is 9.\nNo.\n</think>\n\\boxed{11}", ""),
        ("She has 6.\nSo she has 11 in all.", ""),
        ("", "The answer is 9.\nThe answer is 10.\nThe answer is 11."),
    ],
)
def test_a_solution_in_words_is_read_up_to_its_first_answer(kept, dropped):
    found = saved(kept + dropped, reference="Count.\n" * 6 + "#### 11", expected="11", kind="words")
    assert found == ([kept] if kept else [])
