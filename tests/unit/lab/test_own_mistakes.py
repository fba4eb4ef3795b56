"""The study of a verifier that learns from the generator's own mistakes."""

from random import Random

import pytest

from lab.studies.own_mistakes import curve
from lab.studies.own_mistakes.folds import ADAPTERS, PROBES
from lab.studies.own_mistakes.questions import Question, Solution, graded_solutions, questions, solutions_of
from lab.studies.served.record import SETS, problems
from quorum.problems import ProblemRow
from quorum.problems.held_out import problem_hash


def question(topic, number=1):
    problem = f"What do {number} of kind {'x' * topic} cost?"
    right, wrong = (Solution(problem, f"{number} * 2 = {2 * number}.{end}", not end) for end in ("", " Or not."))
    return Question(ProblemRow(id=f"{topic}-{number}", problem=problem), False, (right,), (wrong,))


def test_solutions_are_graded_after_recalculation():
    row = ProblemRow(id="pens", problem="What do 347 pens cost at $286 each?", expected_answer="99242")
    texts = ["347 * 286 = 99142, so \\boxed{99142}", "347 + 286 = 633, so \\boxed{633}", "I cannot say."]
    solutions = graded_solutions(row, [{"text": text, "num_tokens": 20} for text in texts * 2])
    assert sorted((one.text, one.is_right) for one in solutions) == [
        ("347 * 286 = 99242, so \\boxed{99242}", True),
        ("347 + 286 = 633, so \\boxed{633}", False),
    ]


@pytest.mark.parametrize("point", [*ADAPTERS, *PROBES], ids=lambda point: point.name)
def test_each_question_is_held_out_once_and_so_are_its_other_numbers(point):
    mixed = [question(topic, number) for topic in range(30) for number in (3, 1250)]
    splits = list(point.splits(mixed))
    assert sorted(one.row.id for _, held_out in splits for one in held_out) == sorted(one.row.id for one in mixed)
    for training, held_out in splits:
        assert len(training) == len(mixed) * point.num_training_folds // point.num_folds
        assert not {one.row.id.split("-")[0] for one in training} & {one.row.id.split("-")[0] for one in held_out}


def test_weighing_finds_a_signal_and_gains_nothing_from_noise():
    mixed, random = [question(topic) for topic in range(100)], Random(0)
    noise = [{one: random.gauss(0, 1) for one in solutions_of(mixed)}.__getitem__ for _ in range(30)]
    assert curve.aurocs(mixed, curve.with_checks(mixed, *noise)).mean() < 0.6
    assert curve.aurocs(mixed, curve.with_checks(mixed, noise[0], lambda one: -one.is_right)).mean() == 1


@pytest.mark.slow
def test_no_training_question_is_in_a_test_set():
    tested = {problem_hash(row.problem) for name in SETS for row in problems(name)}
    assert not tested & {problem_hash(one.row.problem) for one in questions()}
