"""Stories that only resemble what a rule looks for cost no right answer its grade. The cases are model-labelled.

`golden/grades.jsonl` has the answers that the same rules must refuse.
"""

import json
from collections import Counter
from pathlib import Path

import pytest

import quorum
from quorum import rewards
from quorum.answers import read_sample
from quorum.answers.comparing.asked_forms import FORMS
from quorum.answers.finding.proofs import asks_for_proof
from quorum.reranking.grading.grade import grade_rows
from quorum.samples import Row

PATH = Path(__file__).parents[3] / "golden/innocent_stories.jsonl"
STORIES = [json.loads(line) for line in PATH.read_bytes().splitlines()]


@pytest.mark.parametrize("story", STORIES, ids=lambda story: f"{story['rule']}: {story['problem'][:40]}")
def test_a_right_answer_is_accepted(story):
    _, problem, solution, expected = story.values()
    assert quorum.grade(solution, expected=expected, problem=problem)
    assert rewards.correct([solution], answer=[expected], prompts=[problem]) == [1.0]
    row = Row(id="p", sample=0, problem=problem, expected_answer=expected, generation=solution)
    assert grade_rows([row], workers=1).problems[0].is_right == (True,)


def test_every_form_has_ten_stories():
    counts = Counter(story["rule"] for story in STORIES)
    assert min(counts[name.removesuffix(" of a base")] for name in FORMS) >= 10


@pytest.mark.parametrize("end", [",", r" \\"])
def test_only_the_finish_reason_tells_a_stray_sign_from_a_cut(end):
    text = "We multiply the packs by the pens in each, and get 12 pens" + end
    assert [read_sample(text, finish_reason=reason).answer for reason in (None, "stop")] == [None, "12"]


@pytest.mark.parametrize(
    "problem",
    [
        "Show that f is constant, and give its value.",
        "Prove that the sequence converges, and state its limit.",
        "Show that x = 2 is a root. Hence obtain the other root.",
        "Prove that the set is finite, and count its elements.",
        "Show that the sum telescopes, then simplify it.",
        "Show that there are solutions, and list the smallest three.",
        "Records, kept since May, show that Tom sold 3 packs of 4. Tell me how many he sold.",
        "Prove it to Ann: she has 3 packs of 4. What is her total",
        "To win, prove yourself in 3 rounds of 4 minutes. Say how long that takes.",
        "开一份证明需要5元，开3份需要多少元",
    ],
)
def test_a_problem_that_also_asks_for_a_value_is_no_proof(problem):
    assert not asks_for_proof(problem)
    assert quorum.rerank([r"\boxed{12}"], problem=problem).answer == "12"


@pytest.mark.parametrize("ending", ["Give the full proof.", "State the theorem that you use.", "Box your answer."])
def test_a_proof_may_come_with_instructions(ending):
    assert asks_for_proof(f"Prove that 2 is prime. {ending}")


@pytest.mark.parametrize("reply", ["p - q", r"\cot x", r"0.\overline{5}", "ab + 5b + 2a + 10", r"\text{odd}", "Evelyn"])
def test_a_bare_answer_is_read_whole(reply):
    assert quorum.extract(reply, problem="Ann and Evelyn compare their results.") == reply


@pytest.mark.parametrize(
    ("reply", "answer"),
    [
        *(("so 5", "5"), ("is -5", "-5"), ("So x=3", "3"), ("Day 3", "3"), ("Tom: 5", "5"), ("2 + 3 = 5", "5")),
        *(("n/a", None), ("no-go", None), ("Sorry", None), ("First", None)),
    ],
)
def test_a_few_words_are_no_bare_answer(reply, answer):
    assert quorum.extract(reply, problem="First add 2. Then add 3.") == answer
