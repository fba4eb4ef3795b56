"""Grades by a judge: a model that compares answers where Quorum cannot."""

import re
from collections.abc import Sequence
from pathlib import Path

import pytest

from quorum.errors import InputError, QuorumError
from quorum.models.scripted import ScriptedEngine
from quorum.reranking.estimators.estimates import estimate
from quorum.reranking.grading.grade import Graded, grade_rows
from quorum.reranking.grading.judge import Judge, JudgedPair, verdict
from quorum.reranking.grading.verdicts import graded_rows
from quorum.reranking.report.caveats import caveats
from quorum.samples.rows import Row

EXPECTED = "all odd positive integers"
ANSWERS = ("n is odd", "n is odd", "odd positive integers", "all even numbers", "7", EXPECTED, None)


def judge(tmp_path: Path, reply: str | None = None, asked: list[str] | None = None) -> Judge:
    """A judge that accepts answers with the word "odd", or always gives the same reply."""

    def script(prompt: str, _seed: int) -> str:
        answer = re.findall("Answer to check: (.*)", prompt)[0]
        if asked is not None:
            asked.append(answer)
        return reply if reply is not None else "Yes." if "odd" in answer else "No, that is another set."

    return Judge(ScriptedEngine(script), cache=tmp_path / "cache" / "judge.jsonl")


def grade(judge: Judge | None, answers: Sequence[str | None] = ANSWERS, expected: str = EXPECTED) -> Graded:
    rows = [
        Row(id="a", sample=i, problem="For which n?", expected_answer=expected, predicted_answer=answer)
        for i, answer in enumerate(answers)
    ]
    return grade_rows(rows, workers=1, judge=judge)


def test_accepts_answers_but_does_not_merge_their_clusters(tmp_path: Path) -> None:
    (alone,), (judged,) = grade(None).problems, grade(judge(tmp_path)).problems
    assert judged.labels == alone.labels == (0, 0, 1, 2, 3, 4, None)
    assert [alone.is_correct(label) for label in alone.labels] == [False] * 5 + [True, False]
    assert [judged.is_correct(label) for label in judged.labels] == [True, True, True, False, False, True, False]


def test_estimates_count_every_accepted_cluster(tmp_path: Path) -> None:
    graded = grade(judge(tmp_path))
    found = {(e.name, e.n, e.k): e.mean for e in estimate(graded.problems, ks=(1, 2), top_ns=(1,))}
    assert found["pass", 1, None] == pytest.approx(4 / 7)
    assert found["maj1", 1, None] == pytest.approx(4 / 7)
    assert found["maj1", 7, None] == 1.0  # "n is odd" has two votes
    assert found["majk", 7, 2] == 1.0


def test_asks_only_where_mathematics_cannot_decide(tmp_path: Path) -> None:
    asked: list[str] = []
    grade(
        judge(tmp_path, asked=asked),
        answers=("5", r"\frac{1}{2}", "x + 1", "6", "six", "cannot be determined"),
        expected="6",
    )
    assert asked == ["cannot be determined"]


def test_a_second_run_asks_nothing(tmp_path: Path) -> None:
    asked: list[str] = []
    first = grade(judge(tmp_path, asked=asked))
    assert asked == ["n is odd", "odd positive integers", "all even numbers", "7"]
    assert grade(judge(tmp_path, asked=asked)).problems == first.problems
    assert len(asked) == 4


def test_the_report_says_which_grades_are_the_judges(tmp_path: Path) -> None:
    (sentence,) = caveats(grade(judge(tmp_path)), 7)
    assert sentence == (
        "The judge scripted graded 5 of 7 samples, whose answers Quorum cannot compare with the expected one, and "
        "accepted 3. Without its verdicts, a single sample is right on 14.3% of problems, and the majority vote over 7 "
        "on 0.0%."
    )


def test_each_sample_says_if_the_judge_graded_it(tmp_path: Path) -> None:
    rows = [
        Row(id="a", sample=i, expected_answer=EXPECTED, predicted_answer=answer) for i, answer in enumerate(ANSWERS[2:])
    ]
    graded = [row.model_dump() for row in graded_rows(rows, workers=1, judge=judge(tmp_path))]
    assert [(row["symbolic_correct"], row["why"]) for row in graded] == [
        (True, "the judge accepts it"),
        (False, "the judge rejects it"),
        (False, "the judge rejects it"),
        (True, ""),
        (False, "no answer found"),
    ]


def test_a_judge_that_answers_in_prose_is_refused(tmp_path: Path) -> None:
    with pytest.raises(InputError, match='replies neither yes nor no, but "Both describe numbers"'):
        grade(judge(tmp_path, reply="Both describe numbers"))
    assert not (tmp_path / "cache").exists()


def test_a_judge_that_fails_stops_the_run(tmp_path: Path) -> None:
    question = JudgedPair("?", "1", "one or so")
    silent = Judge(ScriptedEngine({question.prompt: []}), cache=tmp_path / "judge.jsonl")
    with pytest.raises(QuorumError, match="the judge scripted failed: The script has no text here"):
        silent.accepts([question])


def test_a_cache_that_was_cut_off_is_read_up_to_there(tmp_path: Path) -> None:
    asked: list[str] = []
    grade(judge(tmp_path, asked=asked))
    cache = tmp_path / "cache" / "judge.jsonl"
    cache.write_bytes(cache.read_bytes()[:-9])
    grade(judge(tmp_path, asked=asked))
    assert asked[4:] == ["7"]


def test_answers_cannot_change_the_question() -> None:
    question = JudgedPair("{answer}", "{problem}", "{expected}")
    assert "Problem: {answer}\n" in question.prompt
    assert "Answer to check: {expected}\n" in question.prompt


@pytest.mark.parametrize(
    ("reply", "accepts"),
    [
        ("yes", True),
        ("**No.**", False),
        ("Yes, there is no difference.", True),
        ("They mean the same, so yes.", True),
        ("I know them all.", None),
        ("It could be yes or no.", None),
        ("", None),
        ("Yes, at first sight. But one includes 2.\nFinal answer: no", False),
        ("There is no difference between them.\nYes", True),
    ],
)
def test_verdict(reply: str, accepts: bool | None) -> None:
    assert verdict(reply) is accepts
