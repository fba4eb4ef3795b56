"""Rows to graded problems."""

import math
import os
import random
import time
from collections.abc import Iterator, Sequence
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from quorum.answers.policy import Policy
from quorum.errors import InputError, QuorumError
from quorum.reranking.estimators.estimates import estimate
from quorum.reranking.graded import is_correct
from quorum.reranking.grading.grade import GivenGrades, Graded, GradedProblem, grade_rows
from quorum.reranking.report.caveats import caveats
from quorum.runs.pool import PENDING_PER_WORKER, Pool
from quorum.samples.rows import Row
from quorum.types import Candidate, Problem


def row(problem: str, sample: int, answer: str | None = "1", **fields: Any) -> Row:
    return Row(
        id=problem,
        sample=sample,
        problem=f"Question {problem}?",
        **{"expected_answer": "1", "predicted_answer": answer, **fields},
    )


def grade(rows: Sequence[Row], **options: Any) -> Graded:
    return grade_rows(rows, workers=1, **options)


def test_groups_grades_and_sorts_by_sample() -> None:
    graded = grade([row("a", 2, "2"), row("a", 0, "7"), row("a", 1, None), row("a", 3, "2.0")], need_expected=True)
    (problem,) = graded.problems
    assert [c.sample for c in problem.candidates] == [0, 1, 2, 3]
    assert problem.labels == (0, None, 1, 1)
    assert problem.correct is None
    assert grade([row("a", 0, "2"), row("a", 1, "1.0")]).problems[0].correct == 1


def test_graded_programs_and_proofs_need_no_answer() -> None:
    """Equal texts vote together, and every correct one counts."""
    texts = ["return a + b", "return a - b", "return b + a", "return a + b"]
    rows = [
        Row(id="a", sample=i, generation=text, symbolic_correct="+" in text, reward_model_score=0.5)
        for i, text in enumerate(texts)
    ]
    (problem,) = grade(rows).problems
    assert problem.labels == (0, 1, 2, 0)
    assert [problem.is_correct(label) for label in problem.labels] == [True, False, True, True]
    assert problem.has_scores
    (rejected,) = grade([row.model_copy(update={"symbolic_correct": False}) for row in rows]).problems
    assert rejected.labels == (None,) * 4


def test_rows_of_a_problem_may_differ_in_spelling() -> None:
    rows = [row("a", 0, "2", expected_answer="2"), row("a", 1, "2", expected_answer="2.0")]
    rows[1] = rows[1].model_copy(update={"problem": f"{rows[1].problem} "})
    assert grade(rows).problems[0].correct == 0


def test_many_clusters_are_graded_fast() -> None:
    """In 0.01 seconds. Looking for each cluster among all samples would take 10."""
    candidates = tuple(Candidate(sample, str(sample)) for sample in range(20_000))
    problem = GradedProblem(Problem("a", "", "7"), candidates, tuple(range(20_000)), correct=7)
    start_s = time.process_time()
    assert [cluster.answer for cluster in problem.clusters if is_correct(problem, cluster.candidates[0])] == ["7"]
    assert time.process_time() - start_s < 3


def test_problems_are_sorted_by_id_with_numbers_as_numbers() -> None:
    graded = grade([row("p10", 0), row("p2", 0), row("q1", 0), row("p2a", 0)])
    assert [p.problem.id for p in graded.problems] == ["p2", "p2a", "p10", "q1"]


def test_extracts_only_if_there_is_no_predicted_answer() -> None:
    text = r"So it is \boxed{1}."
    rows = [
        Row(id="a", sample=0, expected_answer="1", generation=text),
        Row(id="a", sample=1, expected_answer="1", generation=text, predicted_answer="5"),
        Row(id="a", sample=2, expected_answer="1", generation=text, predicted_answer=None),
        Row(id="a", sample=3, expected_answer="1", generation=text, predicted_answer=" "),
    ]
    assert [c.answer for c in grade(rows).problems[0].candidates] == ["1", "5", None, None]
    assert [c.answer for c in grade(rows, re_extract=True).problems[0].candidates] == ["1"] * 4


def test_a_solution_that_was_cut_off_has_only_a_marked_answer() -> None:
    texts = ("She has 15 pens, so", "She has 15 pens. The answer is 15. But")
    rows = [
        Row(id="a", sample=i, expected_answer="15", generation=text, finish_reason="length")
        for i, text in enumerate(texts)
    ]
    assert [c.answer for c in grade(rows).problems[0].candidates] == [None, "15"]


def test_the_last_number_can_be_switched_off() -> None:
    rows = [Row(id="a", sample=0, expected_answer="4", generation="That makes 4 apples")]
    assert grade(rows).problems[0].candidates[0].answer == "4"
    assert grade(rows, last_number=False).problems[0].candidates[0].answer is None


def test_the_policy_decides_what_is_equal() -> None:
    rows = [row("a", 0, "50%", expected_answer="0.5")]
    assert grade(rows).problems[0].correct is None
    assert grade(rows, policy=Policy(percent="fraction")).problems[0].correct == 0


def test_text_and_expected_answer_may_be_in_any_row() -> None:
    rows = [
        Row(id="a", sample=0, predicted_answer="1"),
        Row(id="a", sample=1, predicted_answer="1", problem="Why?", expected_answer="1"),
    ]
    problem = grade(rows).problems[0]
    assert (problem.problem.text, problem.problem.expected_answer, problem.correct) == ("Why?", "1", 0)


def test_without_expected_answers() -> None:
    rows = [row("a", 0), row("b", 0, expected_answer=None), row("c", 0, expected_answer=None)]
    with pytest.raises(
        InputError,
        match=r'2 of 3 problems .* is "Question b\?" \(id "b"\)\. .* --skip-unlabelled, add .*`symbolic_correct`',
    ):
        grade(rows)
    assert [p.correct for p in grade(rows, need_expected=False).problems] == [0, None, None]


@pytest.mark.parametrize(
    ("second", "message"),
    [
        (
            row("a", 1, expected_answer="2"),
            'problem "a" has two expected answers: "1" and, at sample 1, "2"',
        ),
        (Row(id="a", sample=1, problem="Another?"), 'problem "a" has two texts: "Question a'),
        (row("a", 0, "3"), 'sample 0 of problem "a" appears twice'),
    ],
    ids=["expected", "text", "key"],
)
def test_refuses_contradicting_rows(second: Row, message: str) -> None:
    with pytest.raises(InputError, match=message):
        grade([row("a", 0), second])


def test_problems_without_any_grade_can_be_left_out() -> None:
    rows = [
        row("a", 0),
        row("b", 0, expected_answer=None, symbolic_correct=False),
        row("c", 0, expected_answer=None, reward_model_score=math.nan),
    ]
    graded = grade(rows, skip_unlabelled=True)
    assert [p.problem.id for p in graded.problems] == ["a", "b"]
    assert (graded.num_unlabelled, graded.num_nan_scores) == (1, 0)
    assert any(w.startswith("Left out 1 problem with neither") for w in caveats(graded, 1))
    assert grade(rows[:2], skip_unlabelled=True).num_unlabelled == 0
    with pytest.raises(InputError, match="1 of 1 problems have no expected_answer"):
        grade(rows[2:], skip_unlabelled=True)


def test_messages_shorten_long_ids_and_escape_control_characters() -> None:
    name = "\x1b[2J" + "x" * 5000
    one, other = (row(name, sample, expected_answer="9" * 5000 + str(sample)) for sample in range(2))
    unrun = Row(id=name, sample=0, generation="1", language="python")
    for rows in ([one, other], [one, one], [row(name, 0, expected_answer=None)], [unrun]):
        with pytest.raises(InputError) as caught:
            grade(rows)
        assert len(str(caught.value)) < 500
        assert str(caught.value).isprintable()


def test_warns_if_all_scores_are_nan() -> None:
    graded = grade([row("a", 0, reward_model_score=math.nan), row("a", 1, reward_model_score=math.nan)])
    assert any(w.startswith("All 2 scores are NaN") for w in caveats(graded, 2))
    assert caveats(grade([row("a", 0), row("a", 1)]), 2) == []


def test_refuses_no_rows() -> None:
    with pytest.raises(InputError, match="there are no rows"):
        grade([])


def test_a_nan_score_is_missing_and_counted() -> None:
    graded = grade([row("a", 0, reward_model_score=math.nan), row("a", 1, reward_model_score=0.5), row("a", 2)])
    assert [c.score for c in graded.problems[0].candidates] == [None, 0.5, None]
    assert graded.num_nan_scores == 1
    assert graded.has_scores


def test_given_grades_are_counted_but_not_used() -> None:
    rows = [
        row("a", 0, "1", symbolic_correct=False),
        row("a", 1, "1", symbolic_correct=True),
        row("a", 2, "2", symbolic_correct=None),
        row("b", 0, "1", symbolic_correct=True, expected_answer=None),
    ]
    graded = grade(rows, need_expected=False)
    assert (graded.num_claims, graded.num_disagreements) == (2, 1)
    assert graded.problems[0].correct == 0


def test_keeps_texts_up_to_the_limit_in_row_order() -> None:
    rows = [row("a", i, generation="é" * 4) for i in (2, 0, 1)]  # 8 bytes each
    graded = grade(rows, page_bytes=16)
    assert [c.generation for c in graded.problems[0].candidates] == ["éééé", "", "éééé"]
    assert graded.num_dropped_texts == 1


def test_the_greedy_sample_does_not_vote() -> None:
    rows = [
        row("a", 0, "2", temperature=0.7),
        row("a", 1, "1", temperature=0.0),
        row("a", 2, "2", temperature=0.7),
        row("b", 0, "1", temperature=0.7),
        row("b", 1, "2", temperature=0.0),
    ]
    graded = grade(rows)
    assert graded.greedy == (True, False)
    assert graded.num_greedy_kept == 0
    a = graded.problems[0]
    assert [c.sample for c in a.candidates] == [0, 2]
    assert a.labels == (0, 0)
    assert a.correct is None  # only the greedy sample was in that cluster


def test_greedy_samples_vote_if_only_some_problems_have_one() -> None:
    rows = [
        row("a", 0, "1", temperature=0.0),
        row("a", 1, "2", temperature=0.7),
        row("b", 0, "1", temperature=0.7),
    ]
    graded = grade(rows)
    assert graded.greedy == (None, None)
    assert graded.num_greedy_kept == 1
    assert [c.sample for c in graded.problems[0].candidates] == [0, 1]
    assert (graded.problems[0].labels, graded.problems[0].correct) == ((0, 1), 0)
    assert any(w.startswith("Only 1 of 2 problems have a greedy sample") for w in caveats(graded, 1))


def test_arithmetic_programs_are_run() -> None:
    def program(sample: int, source: str) -> Row:
        fields = {"generation": source, "language": "arithmetic"}
        return Row(id="a", sample=sample, expected_answer="4.166666666666667", **fields)  # type: ignore[arg-type]

    rows = [program(0, "answer = 50 / 12"), program(1, "n0 = 3\nanswer = n0 + 4"), program(2, "answer = open('x')")]
    for re_extract in (False, True):
        (graded,) = grade(rows, re_extract=re_extract).problems
        assert (graded.labels, graded.correct) == ((0, 1, None), 0)


def test_other_code_is_refused_until_its_tests_have_run() -> None:
    code = {"generation": "def f(x): return 7", "language": "python"}
    unrun = Row(id="a", sample=0, **code)  # type: ignore[arg-type]
    with pytest.raises(InputError, match=r'sample 0 of problem "a" is Python code .*Run its unit tests first: quorum'):
        grade([unrun])
    run = Row(id="a", sample=0, predicted_answer="behavior 7", symbolic_correct=True, **code)  # type: ignore[arg-type]
    assert grade([run]).problems[0].correct == 0
    with pytest.raises(InputError, match="Leave out --re-extract"):
        grade([run], re_extract=True)


def test_given_grades_replace_a_missing_expected_answer() -> None:
    """Cluster 7: all labels say correct. Cluster 8: mixed. Cluster 9: none."""
    answers = [("7", True), ("7", None), ("8", True), ("8", False), ("8", False), ("9", None), (None, True)]
    rows = [row("a", i, a, expected_answer=None, symbolic_correct=c) for i, (a, c) in enumerate(answers)]
    graded = grade([*rows, row("b", 0, "5", expected_answer=None, symbolic_correct=False), row("c", 0)])
    a, b, c = graded.problems
    assert (a.correct, a.is_graded, a.given_grades is not None) == (0, True, True)
    assert (b.correct, b.is_graded) == (None, True)
    assert (c.correct, c.given_grades) == (0, None)
    assert graded.num_claims == 0
    assert [e.values.tolist() for e in estimate(graded.problems) if (e.name, e.n) == ("pass", 1)] == [
        pytest.approx([4 / 7, 0, 1])
    ]
    (warning,) = [w for w in caveats(graded, 1) if "symbolic_correct" in w]
    assert warning.startswith("No expected answer for 2 of 3 problems.")
    assert "the majority of the grades decides. Counted as wrong: 1 cluster without a grade" in warning


def test_all_clusters_graded_correct_are_correct_and_vote_separately() -> None:
    rows = [row("a", i, a, expected_answer=None, symbolic_correct=True) for i, a in enumerate(["3", "x y", "x y"])]
    (problem,) = grade(rows).problems
    assert (problem.correct, problem.also_correct) == (1, {0, 1})
    assert len(problem.clusters) == 2
    assert problem.given_grades == GivenGrades(num_other_correct=1)


def test_metrics_without_a_vote_count_the_grades_of_programs() -> None:
    """Two programs in which the same number is found, one of them correct."""
    rows = [row("a", i, "5", expected_answer=None, symbolic_correct=right) for i, right in enumerate([True, False])]
    (problem,) = grade(rows).problems
    assert problem.is_right == (True, False)
    found = {(e.name, e.n): e.mean for e in estimate([problem])}
    assert (found["first", 1], found["pass", 1], found["pass", 2], found["maj1", 2]) == (1.0, 0.5, 1.0, 0.0)


def test_the_limit_keeps_the_first_problems() -> None:
    rows = [row("b", 0), row("a", 0), row("c", 0), row("b", 1)]
    assert [(p.problem.id, len(p.candidates)) for p in grade(rows, limit=2).problems] == [("a", 1), ("b", 2)]


def test_sorts_ids_with_non_ascii_digits() -> None:
    rows = [row("q٤", 0), row("q٣", 0), row("q1", 0)]
    assert [p.problem.id for p in grade(rows).problems] == ["q1", "q٣", "q٤"]
    long = [f"q{'1' * 18}{end}" for end in ("2", "02")]
    assert grade([row(i, 0) for i in long]) == grade([row(i, 0) for i in reversed(long)])


def test_samples_that_are_all_greedy_vote() -> None:
    graded = grade([row("a", i, temperature=0.0) for i in range(3)])
    assert graded.greedy == (None,)
    assert len(graded.problems[0].candidates) == 3


@settings(max_examples=30)
@given(
    st.lists(st.tuples(st.integers(0, 3), st.sampled_from(["1", "1.0", "2", "1/2", "0.5", None])), max_size=20),
    st.randoms(use_true_random=False),
)
def test_the_order_of_rows_changes_nothing(drawn: list[tuple[int, str | None]], shuffler: random.Random) -> None:
    rows = [row("z", 0)] + [row(f"p{problem}", i, answer) for i, (problem, answer) in enumerate(drawn)]
    shuffled = rows.copy()
    shuffler.shuffle(shuffled)
    assert grade(shuffled) == grade(rows)


@pytest.mark.slow
def test_the_number_of_workers_changes_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("quorum.reranking.grading.extract.ALONE_S", 0.0)
    rows = [
        Row(id=f"p{i}", sample=sample, expected_answer="3", generation=f"The answer is {(i + sample) % 5}.")
        for i in range(220)
        for sample in range(6)
    ]
    alone = grade_rows(rows, workers=1)
    assert grade_rows(rows, workers=2) == alone
    assert {p.correct is None for p in alone.problems} == {False}


def test_a_dead_worker_is_an_error_that_names_the_fix() -> None:
    with Pool(2) as pool, pytest.raises(QuorumError, match=r"a worker process died, .*--workers 1"):
        list(pool.map(os._exit, [1]))


def test_a_pool_reads_only_a_little_ahead() -> None:
    taken = 0

    def stream() -> Iterator[int]:
        nonlocal taken
        for taken in range(1, 1000):
            yield -taken

    with Pool(2) as pool:
        results = pool.map(abs, stream())
        assert next(results) == 1
        assert taken <= 2 * PENDING_PER_WORKER + 1
        assert next(results) == 2
