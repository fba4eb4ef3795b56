"""A corrected sample is judged as corrected, and only if its score can change the outcome."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

import quorum
from quorum.errors import QuorumError
from quorum.models.base_evaluator import BaseEvaluator
from quorum.models.scripted import ScriptedEngine
from quorum.reranking.rereading import deciding_scores
from quorum.types import Candidate

QUESTION = "347 pallets have 286 boxes each, and 12,480 are shipped. How many are left?"
RIGHT = "347 * 286 = 99,242\n99,242 - 12,480 = 86,762\n\\boxed{86762}"
SLIP = "First, 347 * 286 = 99,902\n99,902 - 12,480 = 87,422\n\\boxed{87422}"
OTHER_SLIP = "We have 347 * 286 = 99,802\n99,802 - 12,480 = 87,322\n\\boxed{87322}"
MISREAD = "347 * 286 = 99,242\n99,242 + 12,480 = 111,722\n\\boxed{111722}"
FORGETFUL = "347 * 286 = 99,242\n\\boxed{99242}"


class Reader(BaseEvaluator):
    name, num_tokens, min_score, waits_for_samples, rereads_corrections = "reader", 0, 0.3, True, True

    def __init__(self, right=0.9, wrong=0.2):
        self.right, self.wrong, self.read = right, wrong, []

    def score(self, problem, solutions):
        self.read += solutions
        return [self.right if "86762" in text else self.wrong for text in solutions]


def solved(texts, evaluator, stop="race:agree:2"):
    replies = iter(texts)
    generator = ScriptedEngine(lambda *_: next(replies))
    return quorum.Solver(generator, evaluator, n=len(texts), stop=stop, recalculate=True).solve(QUESTION)


def test_corrected_samples_that_agree_are_not_read():
    result = solved([SLIP, OTHER_SLIP, MISREAD, MISREAD], reader := Reader())
    assert (result.answer, result.usage.num_samples, reader.read) == ("86762", 2, [])
    assert (result.confidence, result.confidence_kind, result.degraded) == (1.0, "vote share", False)
    assert any("did not read 2 corrected samples" in note for note in result.notes)
    assert not any("No solution passed" in note for note in result.notes)


def test_an_unread_sample_does_not_lower_the_confidence():
    result = solved([SLIP, RIGHT, MISREAD, MISREAD], reader := Reader())
    assert (result.answer, result.confidence, reader.read) == ("86762", pytest.approx(0.9), [RIGHT])


@pytest.mark.parametrize("stop", ["race:agree:2", "none"])
def test_a_corrected_sample_is_read_as_corrected_until_the_answer_is_clear(stop):
    result = solved([SLIP, MISREAD, FORGETFUL, OTHER_SLIP], reader := Reader(), stop)
    assert result.answer == "86762"
    assert reader.read == [MISREAD, FORGETFUL, "First, " + RIGHT]


def test_the_race_goes_on_if_the_corrected_samples_score_too_low():
    result = solved([SLIP, MISREAD, FORGETFUL, OTHER_SLIP, MISREAD, RIGHT, RIGHT, RIGHT], Reader(right=0.1, wrong=0.5))
    assert (result.answer, result.usage.num_samples) == ("111722", 6)


def test_a_race_with_a_lead_reads_every_sample_as_corrected():
    result = solved([SLIP, OTHER_SLIP, MISREAD, MISREAD], reader := Reader(), "race:2:2")
    assert reader.read == ["First, " + RIGHT, "We have " + RIGHT]
    assert [candidate.score for candidate in result.candidates] == [0.9, 0.9]


def test_an_evaluator_with_a_model_of_its_own_reads_every_sample():
    reader = Reader()
    reader.rereads_corrections = False
    assert solved([SLIP, OTHER_SLIP, MISREAD, MISREAD], reader).confidence == pytest.approx(0.9)


def test_the_vote_chooses_if_the_evaluator_fails():
    class Failing(Reader):
        def score(self, problem, solutions):
            raise QuorumError("it is out of memory.")

    result = solved([SLIP, MISREAD, FORGETFUL, OTHER_SLIP], Failing())
    assert (result.answer, result.strategy, result.degraded) == ("86762", "maj1", True)


@given(st.lists(st.tuples(st.integers(0, 3), st.booleans(), st.floats(0, 1)), min_size=1, max_size=8))
def test_the_scores_that_are_left_out_never_change_the_best_answer(samples):
    groups = {}
    for sample, (label, is_corrected, _) in enumerate(samples):
        groups.setdefault(label, []).append(Candidate(sample, str(label), corrections=(object(),) * is_corrected))
    true = {sample: score for sample, (*_, score) in enumerate(samples)}
    read = deciding_scores(list(groups.values()), lambda wanted: {c.sample: true[c.sample] for c in wanted}, {})

    def total(group, scores):
        return sum(scores.get(candidate.sample, 0.0) for candidate in group)

    chosen = max(groups.values(), key=lambda group: total(group, read))
    assert total(chosen, true) == max(total(group, true) for group in groups.values())
