"""Plans on problems whose accuracies and costs are known."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any
from xml.etree import ElementTree

import numpy as np
import pytest

from quorum.errors import InputError
from quorum.reranking.estimators.intervals import exact_lower
from quorum.reranking.grading.grade import GradedProblem
from quorum.reranking.planning.bounds import common_reach, simultaneous_lower
from quorum.reranking.planning.costs import Rates, count_tokens, samples_to_score
from quorum.reranking.planning.document import PlanDocument, plan_markdown, plan_svg
from quorum.reranking.planning.picking import Goal, Picker
from quorum.reranking.planning.planner import make_plans
from quorum.reranking.planning.plans import Plan, frontier, future_interval, problems_to_confirm
from quorum.reranking.planning.power import powers
from quorum.types import Candidate, Problem


def problem(name: str, labels: Sequence[int | None], *, scored: bool = False, tokens: int | None = 10) -> GradedProblem:
    candidates = tuple(
        Candidate(
            i,
            None if label is None else str(label),
            (0.9 if label == 0 else 0.2) if scored else None,
            generation="x" * 40,
            num_tokens=tokens,
        )
        for i, label in enumerate(labels)
    )
    return GradedProblem(Problem(name, "y" * 80, "0"), candidates, tuple(labels), 0 if 0 in labels else None)


Labels = Sequence[int | None]
EASY: Labels = [0, 0, 0, 0, 0, 0]
SPLIT: Labels = [0, 0, 0, 1, 1, 2]
HARD: Labels = [1, 1, 1, 1, 0, 2]


def some_problems(num_each: int = 10, *, scored: bool = False) -> list[GradedProblem]:
    kinds = {"easy": EASY, "split": SPLIT, "hard": HARD}
    return [problem(f"{name}-{i}", labels, scored=scored) for i in range(num_each) for name, labels in kinds.items()]


def cheapest(plans, target):
    return Picker(plans, Goal(target)).pick()


def by_name(plans: list[Plan]) -> dict[str, Plan]:
    return {plan.name: plan for plan in plans}


def test_plans_have_the_accuracy_of_the_estimators_and_a_cost() -> None:
    rates = Rates(price=2.0, prompt_price=1.0, speed=20.0)
    plans = by_name(make_plans(some_problems(), rates=rates, stops=["lossless"]))
    one, vote = plans["Maj1@1"], plans["Maj1@6"]
    assert one.accuracy == pytest.approx((1 + 1 / 2 + 1 / 6) / 3)
    assert vote.accuracy == pytest.approx(2 / 3)
    assert (vote.tokens, vote.samples, vote.evaluator_tokens) == (60, 6, 0)
    assert vote.cost == pytest.approx((60 * 2 + 6 * 20 * 1) / 1e6)
    assert vote.seconds == pytest.approx(3.0)
    early = plans["Maj1@6 lossless"]
    assert early.accuracy == vote.accuracy
    assert early.samples < 6
    assert one.low <= one.accuracy <= one.high
    assert all(plan.lower <= plan.accuracy for plan in plans.values())


def test_prices_that_are_not_given_are_zero() -> None:
    tokens = {"prompt": 100.0, "generated": 1000.0, "scored": 5000.0}
    assert Rates(evaluator_price=5.0).cost(**tokens) == pytest.approx(0.025)
    assert Rates(prompt_price=1.0).cost(**tokens) == pytest.approx(0.0001)
    assert Rates(price=0.0, evaluator_price=5.0).cost(**tokens) == pytest.approx(0.025)
    assert Rates(speed=10.0).cost(**tokens) is None


@pytest.mark.parametrize(
    ("rates", "message"),
    [
        ({"price": 0.0}, "all prices are 0"),
        ({"price": -1.0}, "prices must be finite and at least 0"),
        ({"price": float("nan")}, "prices must be finite and at least 0"),
        ({"speed": 0.0}, "speeds must be finite and above 0"),
        ({"evaluator_speed": 100.0}, "`evaluator_speed` needs the speed of the generator too"),
    ],
)
def test_meaningless_rates_are_refused(rates: dict[str, Any], message: str) -> None:
    with pytest.raises(InputError, match=message):
        Rates(**rates)


def test_evaluator_tokens_depend_on_the_samples_to_score() -> None:
    plans = by_name(make_plans(some_problems(scored=True), ks=[1], top_ns=[2], stops=[]))
    assert plans["W.RR@6"].accuracy == pytest.approx(1.0)
    assert plans["W.RR@6"].evaluator_tokens == pytest.approx(60 + 20)  # the problem once
    mean_in_largest = (6 + 3 + 4) / 3
    assert plans["RR.Maj1@6"].evaluator_tokens == pytest.approx(10 * mean_in_largest + 20)
    assert plans["Maj1@6"].evaluator_tokens == 0


def test_scores_that_come_with_the_samples_cost_nothing() -> None:
    stops = ["lossless"]
    read, free = (
        make_plans(some_problems(scored=True), rates=Rates(free_scores=is_free), stops=stops)
        for is_free in (False, True)
    )
    assert {plan.name for plan in read if plan.evaluator_tokens} >= {"W.RR@6", "RR.All@6", "W.RR@6 lossless"}
    assert {plan.evaluator_tokens for plan in free} == {0}
    assert [plan.accuracy for plan in free] == [plan.accuracy for plan in read if plan.scoring == "all"]


def test_samples_without_an_answer_are_not_scored() -> None:
    problems = [problem(f"p{i}", [0, None, None, 1, None, 2], scored=True) for i in range(4)]
    plans = by_name(make_plans(problems, stops=["fixed:6"], sizes=[1, 6], ks=[1], top_ns=[2]))
    assert plans["W.RR@6"].evaluator_tokens == 3 * 10 + 20
    assert plans["W.RR@6 fixed:6"].evaluator_tokens == 3 * 10 + 20


def test_more_samples_than_there_are_cannot_be_planned() -> None:
    with pytest.raises(InputError, match="must be between 1 and 6, which every problem has; got 12"):
        make_plans(some_problems(), sizes=[3, 12])


def test_tokens_are_counted_or_estimated() -> None:
    assert not count_tokens([problem("a", EASY)]).is_estimated
    found = count_tokens([problem("a", EASY, tokens=None)])
    assert found.is_estimated
    assert found.sample is not None
    assert found.sample.tolist() == [10.0]


def without_texts(given: GradedProblem) -> GradedProblem:
    candidates = tuple(replace(c, generation="", num_tokens=None) for c in given.candidates)
    return replace(given, candidates=candidates)


@pytest.mark.slow
def test_without_texts_and_counts_plans_are_compared_by_samples() -> None:
    problems = [without_texts(one) for one in some_problems(40, scored=True)]
    plans = make_plans(problems, rates=Rates(price=1.0, speed=10.0), stops=[], ks=[2], top_ns=[2])
    named = by_name(plans)
    assert (named["Maj1@4"].effort, named["W.RR@4"].effort) == (4, 8)
    assert {(plan.tokens, plan.seconds, plan.cost) for plan in plans} == {(None, None, None)}
    assert len(frontier(plans)) > 1
    document = PlanDocument(tuple(plans), (), 120, 0.5, 0.95, 120, ())
    assert "for 4.0 samples drawn and scored per problem" in plan_markdown(document)
    assert "samples drawn and scored per problem" in plan_svg(document)


def test_clusters_that_tie_with_the_last_are_scored() -> None:
    found = samples_to_score([problem("a", SPLIT)], [6], [1, 2], num_orders=2, seed=0)
    assert {k: values.item() for k, values in found.items()} == {None: 6.0, 1: 3.0, 2: 5.0}


def test_the_cheapest_plan_for_a_target_reaches_it_with_its_lower_bound() -> None:
    plans = make_plans(some_problems(40), stops=[])
    best = frontier(plans)
    assert [p.effort for p in best] == sorted(p.effort for p in best)
    assert [p.accuracy for p in best] == sorted(p.accuracy for p in best)
    chosen = cheapest(plans, 0.5)
    assert chosen is not None
    assert chosen.lower >= 0.5
    assert all(plan.effort >= chosen.effort for plan in plans if plan.lower >= 0.5)
    assert cheapest(plans, 0.95) is None
    vote = by_name(plans)["Maj1@6"]
    assert problems_to_confirm(vote, 0.95) is None
    needed = problems_to_confirm(vote, vote.accuracy - (vote.accuracy - vote.lower) / 2)
    assert needed == pytest.approx(4 * 120, abs=1)
    with pytest.raises(InputError, match="target must be between 0 and 1"):
        cheapest(plans, 70)


def with_accuracy(plan: Plan, accuracy: float, *, cost: float, lower: float, n: int) -> Plan:
    return replace(plan, values=np.full(100, accuracy), cost=cost, lower=lower, n=n)


def test_without_a_sure_plan_the_most_accurate_one_is_recommended() -> None:
    """A cheaper and more accurate plan is better than one with a slightly higher lower bound."""
    plan = make_plans(some_problems(), stops=[])[0]
    worse = with_accuracy(plan, 0.863, cost=0.6, lower=0.81, n=25)
    better = with_accuracy(plan, 0.870, cost=0.4, lower=0.80, n=32)
    text = plan_markdown(PlanDocument((worse, better), (), 100, 0.85, 0.95, 100, ()))
    assert "Maj1@32 is expected to reach 87.0%" in text
    assert "Maj1@25" not in text


def test_a_more_expensive_plan_with_the_same_printed_accuracy_is_not_listed() -> None:
    plan = make_plans(some_problems(), stops=[])[0]
    cheap = with_accuracy(plan, 0.22501, cost=0.1, lower=0.2, n=1)
    expensive = with_accuracy(plan, 0.22502, cost=0.2, lower=0.2, n=2)
    assert frontier([expensive, cheap]) == [cheap]


def test_the_lower_bounds_hold_together() -> None:
    """Of 60 columns of one accuracy, the best one's bound exceeds the truth in at most a twentieth of the worlds."""
    stream = np.random.default_rng(0)
    num_worlds, num_above = 60, 0
    for world in range(num_worlds):
        values = (stream.random((150, 60)) < 0.7).astype(np.float64)
        errors = values.std(axis=0, ddof=1) / 150**0.5
        lower = simultaneous_lower(values, errors, confidence=0.95, seed=world, num_draws=1000)
        num_above += bool(lower.max() > 0.7)
    assert num_above <= 9  # more has a chance of 1 in 1,000 at 5%


def share_above(accuracy: float, num_problems: int, num_plans: int, *, num_worlds: int = 400) -> float:
    """How often any of identical plans has a bound above the true accuracy."""
    stream, above = np.random.default_rng(1), 0
    for world in range(num_worlds):
        values = (stream.random((num_problems, 1)) < accuracy).astype(np.float64).repeat(num_plans, axis=1)
        errors = values.std(axis=0, ddof=1) / num_problems**0.5
        lower = simultaneous_lower(values, errors, confidence=0.95, seed=world, num_draws=500)
        above += bool((lower > accuracy).any())
    return above / num_worlds


@pytest.mark.slow
@pytest.mark.parametrize(
    ("accuracy", "num_problems", "num_plans"),
    [(0.94, 50, 1), (0.97, 100, 1), (0.985, 200, 1), (0.97, 100, 4), (0.95, 400, 5)],
)
def test_lower_bounds_hold_if_failures_are_rare(accuracy: float, num_problems: int, num_plans: int) -> None:
    assert share_above(accuracy, num_problems, num_plans) <= 0.085  # more has a chance of 1 in 1,000 at 5%


def test_few_failures_do_not_lower_the_bounds_of_other_plans() -> None:
    """With 39 of 40 right, exactly 5% of runs of 88.7% do as well; a plan beside it costs a little."""
    nearly = np.ones(40)
    nearly[0] = 0.0
    halves = np.tile([0.25, 0.75], 20)
    values = np.stack([nearly, halves], axis=1)
    lower = simultaneous_lower(values, values.std(axis=0, ddof=1) / 40**0.5, confidence=0.95, seed=0)
    assert 0.86 < lower[0] < 0.887
    assert 0.41 < lower[1] < 0.435  # 1.645 standard errors of 0.04 are 0.066


def test_exact_bounds_equal_published_tables() -> None:
    """All of n right: alpha ** (1 / n). Nothing is at least 0."""
    found = exact_lower(np.array([10.0, 9.0, 0.0]), 10, alpha=0.05)
    assert found == pytest.approx([0.05**0.1, 0.6058, 0.0], abs=1e-4)


def test_similar_plans_share_one_bound() -> None:
    stream = np.random.default_rng(0)
    values = (stream.random((200, 1)) < 0.7).astype(np.float64)
    assert common_reach(values.repeat(30, axis=1), confidence=0.95, seed=0) == pytest.approx(1.645, abs=0.08)
    apart = (stream.random((200, 30)) < 0.7).astype(np.float64)
    assert common_reach(apart, confidence=0.95, seed=0) == pytest.approx(2.93, abs=0.1)
    assert common_reach(np.ones((200, 30)), confidence=0.95, seed=0) == pytest.approx(2.93, abs=0.1)


def test_a_variance_from_few_problems_is_not_trusted() -> None:
    """Nine in ten on every problem, but for three zeros: the next thousand problems may have many more."""
    values = np.full((100, 1), 0.9)
    values[:3] = 0.0
    lower = simultaneous_lower(values, values.std(axis=0, ddof=1) / 10, confidence=0.95, seed=0)
    assert lower == pytest.approx(exact_lower(values.sum(axis=0), 100, alpha=0.05))


def test_a_variance_of_fractions_is_trusted_on_few_problems() -> None:
    """Forty problems of one kind, each right in 6, 13 or 20 of 20 samples: the bound is 1.645 standard errors below."""
    values = np.array([[0.3]] * 4 + [[0.65]] * 32 + [[1.0]] * 4)
    error = values.std(axis=0, ddof=1) / 40**0.5
    lower = simultaneous_lower(values, error, confidence=0.95, seed=0)
    assert lower == pytest.approx(0.65 - 1.645 * error, abs=1e-3)


def test_one_run_varies_more_than_the_accuracy() -> None:
    plan = by_name(make_plans(some_problems(), stops=[]))["Maj1@6"]
    low, high = future_interval(plan, 20)
    assert low < plan.low
    assert high > plan.high
    assert future_interval(plan, 10**9) == pytest.approx((plan.low, plan.high), abs=1e-6)


def test_a_run_may_fail_even_if_no_problem_has_failed() -> None:
    """Wilson's interval at 10 of 10 is 72.2 to 100, and at 1,000 of 1,000 it is 99.6 to 100."""
    problems = [problem(f"p{i}", EASY) for i in range(10)]
    plan = by_name(make_plans(problems, stops=[]))["Maj1@6"]
    assert plan.accuracy == 1.0
    assert future_interval(plan, 1000) == pytest.approx((1 - (0.2775**2 + 0.0038**2) ** 0.5, 1.0), abs=1e-3)
    assert future_interval(plan, 10)[0] == pytest.approx(1 - 2**0.5 * 0.2775, abs=1e-3)


def test_power_gives_the_number_of_problems_needed() -> None:
    problems = some_problems(10, scored=True)
    found = {(p.a, p.b): p for p in powers(problems, make_plans(problems, ks=[2], top_ns=[2], stops=[]))}
    weighted = found["W.RR@6", "Maj1@6"]
    assert weighted.verdict == "better"
    assert weighted.difference == pytest.approx(1 / 3)
    # p = 1/3 of the problems differ: variance 2/9, (1.96 + 0.84)^2 = 7.849
    assert weighted.problems_needed == int(7.849 * (2 / 9) * 9) + 1
    assert weighted.detectable == pytest.approx((7.849 * 2 / 9 / 30) ** 0.5, rel=0.001)
    assert ("Maj1@6", "Maj1@3") in found


def test_the_vote_is_compared_with_half_of_many_samples() -> None:
    problems = [problem(f"p{i}", [0, 1] * 10) for i in range(3)]
    (found,) = powers(problems, make_plans(problems, stops=[]))
    assert (found.a, found.b) == ("Maj1@20", "Maj1@10")


def test_few_problems_do_not_tell_how_many_are_needed() -> None:
    plan = make_plans([problem(f"p{i}", EASY) for i in range(3)], stops=[], sizes=[2])[0]
    vote = replace(plan, strategy="maj1", values=np.array([0.5, 0.2, 0.4]))
    weighted = replace(plan, strategy="w.rr", values=np.array([0.9, 0.6, 0.9]))
    (found,) = powers([], [vote, weighted])
    assert (found.verdict, found.problems_needed) == ("tied", 1)
    assert " over 3 |" in plan_markdown(PlanDocument((vote, weighted), (found,), 3, None, 0.95, 3, ()))
    (same,) = powers([], [vote, replace(vote, strategy="w.rr")])
    assert "| unknown " in plan_markdown(PlanDocument((vote, weighted), (same,), 3, None, 0.95, 3, ()))


def test_rounding_errors_are_no_difference() -> None:
    """0.2 + 0.3 + 0.7 and 0.3 + 0.5 + 0.4 are both 1.2, but not in binary."""
    plan = make_plans([problem(f"p{i}", EASY) for i in range(3)], stops=[], sizes=[2])[0]
    vote = replace(plan, strategy="maj1", values=np.array([0.2, 0.3, 0.7]))
    weighted = replace(plan, strategy="w.rr", values=np.array([0.3, 0.5, 0.4]))
    (found,) = powers([], [vote, weighted])
    assert (found.difference, found.problems_needed, found.repeats_needed) == (0.0, None, None)


def test_the_plan_as_markdown_json_and_chart() -> None:
    plans = make_plans(some_problems(), stops=["lossless"])
    document = PlanDocument(tuple(plans), tuple(powers(some_problems(), plans)), 30, 0.4, 0.95, 100, ("A note.",))
    text = plan_markdown(document)
    assert text.startswith("Cheapest plan for 40%: ")
    assert "Maj1@6 lossless" in text
    assert "No plan reaches 99%" in plan_markdown(
        PlanDocument(tuple(plans), (), 30, 0.99, 0.95, 100, ()), everything=True
    )
    values = document.as_dict()
    assert values["cheapest"] == document.chosen.name if document.chosen else False
    assert {plan["name"] for plan in values["plans"]} == {plan.name for plan in plans}
    svg = plan_svg(document)
    assert ElementTree.fromstring(svg).tag.endswith("svg")
    assert "var(--" not in svg
