"""The study of a verifier that learns from the generator's own mistakes."""

from random import Random

import numpy as np
import pytest

from lab.studies.own_mistakes import curve, held_out
from lab.studies.own_mistakes.folds import ADAPTERS, PROBES
from lab.studies.own_mistakes.questions import Question, Solution, graded_solutions, questions, solutions_of
from lab.studies.served import held_out as replay
from lab.studies.served import model, record, records
from lab.studies.served.record import SETS, problems
from quorum.models.protocols import Completion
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
    assert sorted(one.row.id for _, tested in splits for one in tested) == sorted(one.row.id for one in mixed)
    for training, tested in splits:
        assert len(training) == len(mixed) * point.num_training_folds // point.num_folds
        assert not {one.row.id.split("-")[0] for one in training} & {one.row.id.split("-")[0] for one in tested}


def test_weighing_finds_a_signal_and_gains_nothing_from_noise():
    mixed, random = [question(topic) for topic in range(100)], Random(0)
    noise = [{one: random.gauss(0, 1) for one in solutions_of(mixed)}.__getitem__ for _ in range(30)]
    assert curve.aurocs(mixed, curve.with_checks(mixed, *noise)).mean() < 0.6
    assert curve.aurocs(mixed, curve.with_checks(mixed, noise[0], lambda one: -one.is_right)).mean() == 1


def test_the_test_sets_compare_both_verdicts_on_the_corrected_solutions(tmp_path, monkeypatch):
    def five_questions(name):
        wordings = [f"What do 347 pens of kind {name}{'x' * number} cost at $286 each?" for number in range(5)]
        return [ProblemRow(id=wording, problem=wording, expected_answer="99242") for wording in wordings]

    def write(request):
        texts = ["347 * 286 = 99142, so \\boxed{99142}", "347 + 286 = 633, so \\boxed{633}"]
        is_mixed = "xxxx" not in request.prompt
        return [Completion(0, n, texts[n % 2 * is_mixed], 20, 0, "stop") for n in range(len(request.seeds))]

    def verdict(message, reply, labels):
        return model.Verdict(logit=2.0 if "99242" in reply else -9.0, untrained=0.0, values=np.zeros(1))

    for module in (record, replay, held_out):
        monkeypatch.setattr(module, "problems", five_questions)
    monkeypatch.setattr(model, "write", write)
    monkeypatch.setattr(model, "verdict", verdict)
    monkeypatch.setattr(records, "values_file", lambda key: tmp_path / f"{key}.npy")
    assert held_out.table(tmp_path) is None

    record.record("none", tmp_path)
    rows = held_out.table(tmp_path).rows
    assert [row[0] for row in rows] == ["everyday, 4", "GSM8K, 4", "MATH, 4", "all, 12"]
    assert list(rows[-1][1:]) == ["0.500", "1.000", "+0.500 (+0.500 to +0.500)"]


@pytest.mark.slow
def test_no_training_question_is_in_a_test_set():
    tested = {problem_hash(row.problem) for name in SETS for row in problems(name)}
    assert not tested & {problem_hash(one.row.problem) for one in questions()}


@pytest.mark.slow
def test_a_training_in_bf16_gets_back_the_states_of_a_slot_file(tmp_path):
    import torch

    from lab.studies.own_mistakes.states import as_slot_cache, states_in
    from lab.studies.served.slot_files import read_tokens, write_cache

    states = (torch.arange(240) - 100).reshape(3, 2, 2, 5, 4).bfloat16()
    write_cache(path := tmp_path / "slot", (7, 8, 9, 8, 7), as_slot_cache(states))
    with torch.autocast("cpu", torch.bfloat16):
        assert states_in(path, num_heads=2).equal(states)
    assert read_tokens(path) == (7, 8, 9, 8, 7)
