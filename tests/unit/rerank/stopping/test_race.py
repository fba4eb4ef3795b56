"""The race and the rules in slots: by cases worked out on paper, and live runs against their replay."""

import threading
from dataclasses import dataclass, replace
from types import SimpleNamespace

import numpy as np
import pytest

from lab.studies.recorded_server import RecordedServer
from quorum.errors import InputError, QuorumError
from quorum.models import Completion, SamplingParams
from quorum.models.openai_engine import OpenAIEngine
from quorum.models.scripted import ScriptedEngine
from quorum.models.slots import SampleQueue
from quorum.reranking.grading.grade import GradedProblem
from quorum.reranking.stopping.race import Race
from quorum.reranking.stopping.replay import replay
from quorum.reranking.stopping.rules import parse_rule
from quorum.reranking.stopping.timeline import Games
from quorum.seeds import sample_seed
from quorum.solving.events import RaceStanding, SampleCancelled, SampleDrawn, SamplesStarted
from quorum.solving.result import solution_text
from quorum.solving.solver import ProblemSolver, ProblemSolverConfig
from quorum.types import Candidate, Problem
from tests.processes import wait_until

PROBLEM = Problem("p", "What is 2 + 3?", "0")


@dataclass
class Clocked:
    """An engine whose samples, (answer, tokens) each, run at one token a tick. The answer "failed" fails."""

    samples: list
    now: int = 0
    name = "clocked"
    has_slots = True

    def sample(self, requests, params):
        queue, starts = SampleQueue(requests[0]), {}
        while not queue.is_done:
            starts |= dict.fromkeys(queue.take(), self.now)
            if queue.is_cancelled:
                yield from (Completion(0, i, "", self.now - start, 3, "cancelled") for i, start in starts.items())
                return
            i = min(starts, key=lambda i: starts[i] + self.samples[i][1])
            answer, num_tokens = self.samples[i]
            self.now = starts.pop(i) + num_tokens
            queue.finish()
            text = "" if answer is None else f"sample {i} #### {answer}"
            yield Completion(0, i, text, num_tokens, 3, "error" if answer == "failed" else "stop")


@dataclass
class Scores:
    by_sample: list
    name = "scores"
    num_tokens = 0

    def score(self, problem, solutions):
        return [self.by_sample[int(text.split()[1])] for text in solutions]


def solver(engine, stop, n, evaluator=None):
    options = ProblemSolverConfig(num_samples=n, params=SamplingParams(max_tokens=10**6), stop=parse_rule(stop))
    return ProblemSolver(engine, evaluator, options=options)


def test_the_needed_lead_falls_as_samples_are_used_up():
    race, found = Race(3.0, budget=12), []
    for label in (0, 1, 0, None, 0):
        race.add(label)
        found.append((race.lead, round(race.needed, 9), race.reason))
    assert found == [(1, 2.75, None), (0, 2.5, None), (1, 2.25, None), (1, 2, None), (2, 1.75, "settled")]


def test_the_lead_is_in_votes_of_average_weight():
    race = Race(3.0, budget=100)
    for label, weight in ((0, 0.1), (0, 0.2), (1, 0.9)):
        race.add(label, weight)
    assert (race.leader, race.lead) == (1, pytest.approx((0.9 - 0.3) / 0.4))


def test_a_race_without_votes_uses_its_budget():
    race = Race(1.0, budget=2)
    race.add(0, 0.0)
    assert race.reason is None
    race.add(None)
    assert race.reason == "budget"


@pytest.mark.parametrize(("text", "read"), [("race", "race:3:8"), ("race:2.5", "race:2.5:8"), ("race:4:1", "race:4:1")])
def test_a_race_has_a_lead_and_slots(text, read):
    assert str(parse_rule(text)) == read


@pytest.mark.parametrize("text", ["race:", "race:0", "race:nan", "race:inf", "race:3:0", "race:3:2.5", "race:3:8:1"])
def test_a_wrong_race_is_refused(text):
    with pytest.raises(InputError, match="Write race, race:3 or race:3:8"):
        parse_rule(text)


def test_a_race_counts_votes_as_they_finish_and_cancels_the_rest():
    """Samples 1 and 2 end at 10 and 30; 3 starts at 10 and 4 would start at 30."""
    engine = Clocked([(7, 100), (5, 10), (5, 30), (7, 50), *[(7, 5)] * 12])
    *events, last = solver(engine, "race:2:3", 16).events(PROBLEM)
    assert [type(event) for event in events[:4]] == [SamplesStarted, SampleDrawn, RaceStanding, SamplesStarted]
    assert [event for event in events if isinstance(event, SampleCancelled | RaceStanding)] == [
        RaceStanding("5", 1, 1.875),
        RaceStanding("5", 2, 1.75),
        SampleCancelled(0, 30, False),
        SampleCancelled(3, 20, False),
    ]
    solution, usage = last.solution, last.solution.usage
    assert (solution.answer, solution.stopped, solution.degraded, solution.num_failed) == ("5", "settled", False, 0)
    assert (usage.num_samples, usage.completion_tokens, usage.num_cancelled, usage.cancelled_tokens) == (2, 90, 2, 50)
    assert "90 tokens generated, 50 of them in 2 cancelled samples" in solution_text(solution)
    assert any("no guarantee" in note for note in solution.notes)


def test_a_statistical_rule_counts_in_order_and_keeps_its_slots_busy():
    """While sample 0 runs, 14 others finish. They would meet the rule, but do not count before it."""
    engine = Clocked([(7, 25), *[(7, 10)] * 63])
    solution = solver(engine, "anytime:0.05", 64).solve(PROBLEM)
    assert (solution.answer, solution.stopped, engine.now) == ("7", "settled", 25)
    assert [candidate.sample for candidate in solution.candidates] == list(range(solution.usage.num_samples))
    assert solution.usage.num_samples < 14 < solution.usage.num_samples + solution.usage.num_cancelled


@pytest.mark.parametrize("stop", ["lossless", "anytime:0.05", "budget:0.05"])
@pytest.mark.parametrize(("n", "stalled"), [(8, 0), (8, 1), (32, 1)])
def test_a_rule_does_not_wait_for_a_sample_that_cannot_matter(stop, n, stalled):
    engine = Clocked([(5, 10_000) if i == stalled else (7, 10) for i in range(n)])
    solution = solver(engine, stop, n).solve(PROBLEM)
    assert (solution.answer, solution.stopped, solution.degraded) == ("7", "decided", False)
    assert engine.now <= 40
    assert solution.usage.num_samples <= n // 2 + 1


@pytest.mark.parametrize("stop", ["race", "lossless"])
def test_failed_samples_are_replaced(stop):
    solution = solver(Clocked([("failed", 1)] * 3 + [(5, 10)] * 13), stop, 16).solve(PROBLEM)
    assert (solution.answer, solution.num_failed, solution.degraded) == ("5", 3, True)
    with pytest.raises(QuorumError, match="all 4 samples failed"):
        solver(Clocked([("failed", 1)] * 4), stop, 4).solve(PROBLEM)


def test_an_engine_that_cannot_cancel_races_in_rounds():
    class Plain:
        name = "plain"

        def sample(self, requests, params):
            assert requests[0].slots is None
            return (Completion(0, i, "#### 5", 2, 3, "stop") for i in range(len(requests[0].seeds)))

    usage = solver(Plain(), "race:3:4", 32).solve(PROBLEM).usage
    assert (usage.num_samples, usage.completion_tokens, usage.num_cancelled) == (4, 8, 0)


@pytest.mark.parametrize(
    ("stop", "is_weighted"),
    [("race:3:4", False), ("race:4:6", True), ("race:agree:2", False), ("race:agree:3", True), ("budget:0.05", False)],
)
def test_the_replay_predicts_a_live_run_exactly(stop, is_weighted):
    stream, rule, n = np.random.default_rng(0), parse_rule(stop), 20
    for number in range(15):
        labels = [None if label == 3 else label for label in stream.choice(4, n, p=[0.5, 0.25, 0.1, 0.15]).tolist()]
        lengths, scores = stream.integers(1, 10**6, n), stream.random(n)
        candidates = tuple(Candidate(i, None if label is None else str(label)) for i, label in enumerate(labels))
        problem = GradedProblem(replace(PROBLEM, id=str(number)), candidates, tuple(labels), 0)
        games = Games([problem], [lengths.astype(float)], budget=n, num_orders=1, seed=0)
        order = games.positions_QN[0]
        engine = Clocked([(labels[i], int(lengths[i])) for i in order])
        solution = solver(engine, stop, n, Scores(scores[order].tolist()) if is_weighted else None).solve(PROBLEM)
        if not rule.counts_in_order:
            right, spent = games.race(rule.lead, rule.slots, [scores] if is_weighted else None)
            assert right.item() == (solution.answer == "0") or 0 < right.item() < 1
        else:
            (found,) = replay([problem], [rule], num_orders=1)
            if solution.stopped != "settled":  # when a vote is decided depends on who would win a tie, which is random
                continue
            spent = games.in_order(found.used.ravel(), rule.start(strategy="maj1", budget=n, scored=False).num_slots)
        usage = solution.usage
        live = (usage.completion_tokens, engine.now, usage.num_samples + usage.num_cancelled)
        assert live == (spent.tokens.item(), spent.wait.item(), spent.started.item())


@pytest.mark.parametrize("stop", ["race:2:1", "race:2:2", "race:3:4", "race:agree:1", "race:agree:2", "race:agree:4"])
def test_the_replay_knows_the_min_score_of_an_evaluator_that_waits_for_samples(stop):
    stream, rule = np.random.default_rng(0), parse_rule(stop)
    for number in range(20):
        labels, scores = stream.choice(4, 8, p=[0.5, 0.25, 0.1, 0.15]).tolist(), stream.random(8)
        candidates = tuple(Candidate(i, str(label), score=scores[i]) for i, label in enumerate(labels))
        problem = GradedProblem(replace(PROBLEM, id=str(number)), candidates, tuple(labels), 0)
        games = Games([problem], [np.arange(1.0, 9.0)], budget=8, num_orders=1, seed=0)
        texts = iter([f"{i}\n#### {labels[i]}" for i in games.positions_QN[0]])
        evaluator = SimpleNamespace(name="limited", num_tokens=0, waits_for_samples=True, min_score=0.3)
        evaluator.score = lambda _, solutions, scores=scores: [float(scores[int(text[0])]) for text in solutions]
        solution = solver(ScriptedEngine(lambda *_, texts=texts: next(texts)), stop, 8, evaluator).solve(PROBLEM)
        right, spent = games.race(rule.lead, rule.slots, [scores], min_score=0.3, in_batches=True)
        assert (solution.answer == "0", solution.usage.num_samples) == (right.item(), spent.started.item())


@pytest.mark.parametrize(
    ("samples", "is_over"),
    [
        ([(0, 0.99)], False),
        ([(0, 0.21), (0, 0.21)], False),
        ([(0, 0.1), (1, 0.1), (2, 0.1), (3, 0.7)], False),
        ([(0, 0.3), (1, 0.3), (2, 0.3), (3, 0.9)], False),
        ([(0, 0.5), (0, 0.5)], True),
    ],
)
def test_a_lead_takes_two_samples_that_agree_and_reach_the_min_score(samples, is_over):
    race = Race(2, budget=8, min_score=0.3)
    for label, score in samples:
        race.add(label, score, score)
    assert (race.reason is not None) == is_over


@pytest.mark.parametrize(
    ("samples", "is_over"),
    [
        ([(0, 0.99)], False),
        ([(0, 0.01), (0, 0.01)], True),
        ([(None, 0.0), (None, 0.0)], False),
        ([(0, 0.9), (1, 0.5), (1, 0.5)], True),
        ([(0, 0.9), (1, 0.4), (1, 0.4)], False),
        ([(0, 0.8), (1, 0.4), (1, 0.4)], True),
        ([(0, 1.0), (1, 1.0), (1, 1.0), (0, 1.0)], False),
    ],
)
def test_a_race_for_agreement_ends_when_the_best_answer_has_two_votes(samples, is_over):
    race = parse_rule("race:agree:2").start(strategy="w.rr", budget=8, min_score=0.3)
    for sample, (label, score) in enumerate(samples):
        race.add(sample, label, score)
    assert (race.reason is not None) == is_over


@pytest.mark.parametrize(
    ("labels", "is_over"),
    [
        ([0, 0], False),
        ([0, 1, 0, 0], True),
        ([0, 0, 1, 2, 3, 4], False),  # two more samples could give another answer three votes
        ([0, 0, 1, 2, 3, 4, 5], True),  # the straggler could at most tie
        ([0, 0, 1, 1, 2, 3, 4], False),
    ],
)
def test_a_wide_race_waits_for_three_votes_but_for_no_straggler(labels, is_over):
    race = parse_rule("race:agree:8:3").start(strategy="maj1", budget=8)
    for sample, label in enumerate(labels):
        race.add(sample, label, None)
    assert (race.reason is not None) == is_over


def test_a_race_for_agreement_is_written_as_it_is_read():
    assert [str(parse_rule(text)) for text in ("race:agree", "race:agree:2")] == ["race:agree:8", "race:agree:2"]
    assert str(parse_rule("race:agree:8:3")) == "race:agree:8:3"


def recorded(samples):
    by_seed = {sample_seed(0, PROBLEM.id, i): sample for i, sample in enumerate(samples)}
    return RecordedServer(lambda _, seed: by_seed[seed], speed=1000)


ENDLESS = ("word " * 10**6, 10**6)


def test_a_server_stops_the_cancelled_samples():
    with recorded([ENDLESS] * 2 + [("word " * 99 + "\\boxed{5}", 100)] * 2 + [ENDLESS] * 12).running() as server:
        solution = solver(OpenAIEngine(server.url), "race:2:4", 16).solve(PROBLEM)
        wait_until(lambda: server.num_running == 0)
    assert (solution.answer, solution.usage.num_samples, solution.usage.is_estimated) == ("5", 2, True)
    assert solution.usage.num_cancelled == 3
    assert 200 < solution.usage.completion_tokens <= server.num_tokens
    assert server.most_running <= 4
    assert "about" in solution_text(solution)


@pytest.mark.parametrize("by_closing", [True, False])
def test_leaving_a_race_stops_its_samples(by_closing):
    with recorded([("\\boxed{5}", 1)] + [ENDLESS] * 15).running() as server:
        racing = solver(OpenAIEngine(server.url), "race:3:4", 16)
        events = racing.events(PROBLEM)
        next(event for event in events if isinstance(event, RaceStanding))
        wait_until(lambda: server.num_running == 3)
        if by_closing:
            events.close()
        else:
            threading.Timer(0.05, racing.cancel).start()
            *_, last = events
            assert (last.solution.answer, last.solution.degraded) == ("5", True)
        wait_until(lambda: server.num_running == 0)
