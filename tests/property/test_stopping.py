"""Stopping early changes nothing where it says so, and errs no more often than it says: against enumeration."""

from collections.abc import Iterator, Sequence
from itertools import permutations, product
from math import prod

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from quorum.reranking.clusters import Order, build_clusters, by_index
from quorum.reranking.grading.grade import GradedProblem
from quorum.reranking.stopping.bets import SHARES, Bets
from quorum.reranking.stopping.lossless import Tally, is_decided
from quorum.reranking.stopping.replay import OrderedSamples, stops_of
from quorum.reranking.stopping.rules import parse_rule, settling_strategies
from quorum.reranking.strategies import STRATEGIES, choose
from quorum.seeds import random_order
from quorum.types import Candidate, Problem
from tests.own_strategies import SQUARE, SUM_OF_BEST, registered

NAMES = [*STRATEGIES, SQUARE.name, SUM_OF_BEST.name]
Vote = tuple[int | None, float | None]

SCORES = st.sampled_from([None, 0.0, 0.1, 0.3, 0.5, 0.9, 1.0])
LABELS = st.sampled_from([None, 0, 0, 0, 1, 1, 2, 3])
VOTES = st.lists(st.tuples(LABELS, SCORES), min_size=1, max_size=12)
ORDERS = st.one_of(st.just(by_index), st.integers(0, 999).map(lambda seed: random_order(seed, "p")))
EXTREMES: tuple[Vote, ...] = ((None, None), *product((0, 1, 2, 3, 9), (None, 0.0, 1.0)))


@pytest.fixture(autouse=True, scope="module")
def own_strategies() -> Iterator[None]:
    with registered():
        yield


def selected(name: str, votes: Sequence[Vote], *, order: Order = by_index, k: int = 2, top_n: int = 3) -> int | None:
    """The label that the strategy selects."""
    candidates = [Candidate(i, str(label), score) for i, (label, score) in enumerate(votes)]
    clusters = build_clusters(candidates, [label for label, _ in votes])
    selection = choose(name, clusters, first_sample=0, order=order, k=k, top_n=top_n)
    return votes[selection[0].sample][0] if selection else None


def decided(name: str, votes: Sequence[Vote], remaining: int, order: Order) -> bool:
    tally = Tally(scored=True, order=order)
    for i, (label, score) in enumerate(votes):
        tally.add(i, label, score)
    return is_decided(tally, STRATEGIES[name], remaining=remaining, k=2, top_n=3)


@pytest.mark.slow
@pytest.mark.parametrize("name", NAMES)
@given(votes=VOTES, rest=st.lists(st.tuples(LABELS, SCORES), max_size=4), push=st.sampled_from(EXTREMES), order=ORDERS)
@settings(max_examples=60)
def test_no_random_ending_changes_a_decided_answer(
    name: str, votes: list[Vote], rest: list[Vote], push: Vote, order: Order
) -> None:
    for ending in (rest, [push] * len(rest)):
        if decided(name, votes, len(ending), order):
            assert selected(name, [*votes, *ending], order=order) == selected(name, votes, order=order)


@pytest.mark.parametrize("name", NAMES)
@given(votes=st.lists(st.tuples(LABELS, SCORES), min_size=1, max_size=5), order=ORDERS)
@settings(max_examples=12)
def test_no_possible_ending_changes_a_decided_answer(name: str, votes: list[Vote], order: Order) -> None:
    for remaining in (1, 2):
        if decided(name, votes, remaining, order):
            now = selected(name, votes, order=order)
            endings = product(EXTREMES, repeat=remaining)
            assert all(selected(name, [*votes, *rest], order=order) == now for rest in endings)


@pytest.mark.slow
@pytest.mark.parametrize("name", NAMES)
@given(votes=VOTES, gaps=st.sets(st.integers(0, 11), min_size=1, max_size=2), order=ORDERS)
@settings(max_examples=25)
def test_no_overtaken_sample_changes_a_decided_answer(
    name: str, votes: list[Vote], gaps: set[int], order: Order
) -> None:
    budget = len(votes) + len(gaps)
    missing = sorted({gap % budget for gap in gaps})
    arrived = dict(zip((i for i in range(budget) if i not in missing), votes, strict=False))
    missing = [i for i in range(budget) if i not in arrived]
    monitor = parse_rule("lossless").start(strategy=name, budget=budget, scored=True, order=order, k=2, top_n=3)
    labels, scores = ({i: vote[part] for i, vote in arrived.items()} for part in (0, 1))
    if monitor.is_decided_with(labels, scores):
        endings = (arrived | dict(zip(missing, rest, strict=True)) for rest in product(EXTREMES, repeat=len(missing)))
        assert len({selected(name, [ending[i] for i in range(budget)], order=order) for ending in endings}) == 1


@given(labels=st.lists(LABELS, min_size=1, max_size=10), remaining=st.integers(1, 8), order=ORDERS)
@settings(max_examples=150)
def test_a_vote_is_decided_as_early_as_possible(labels: list[int | None], remaining: int, order: Order) -> None:
    tally = Tally(scored=False, order=order)
    for i, label in enumerate(labels):
        tally.add(i, label, None)
    votes: list[Vote] = [(label, None) for label in labels]
    now = selected("maj1", votes, order=order)
    can_change = any(
        selected("maj1", [*votes, *([(other, None)] * remaining)], order=order) != now
        for other in {*labels, 9} - {None}
    )
    is_open = can_change or now is None
    assert is_decided(tally, STRATEGIES["maj1"], remaining=remaining, k=1, top_n=1) is not is_open


def stops(rule: str, budget: int, streams: Iterator[tuple[int, ...]]) -> Iterator[tuple[tuple[int, ...], int, str]]:
    """Each distinct prefix after which the rule stops, with its leader and the reason."""
    seen = set()
    for stream in streams:
        monitor = parse_rule(rule).start(strategy="maj1", budget=budget, scored=False)
        for i, label in enumerate(stream):
            monitor.add(i, label, None)
            if (reason := monitor.reason) is not None:
                if stream[: i + 1] not in seen:
                    seen.add(stream[: i + 1])
                    votes: list[Vote] = [(other, None) for other in stream[: i + 1]]
                    leader = selected("maj1", votes)
                    assert leader is not None
                    yield stream[: i + 1], leader, reason
                break


@pytest.mark.slow
@pytest.mark.parametrize("probs", [(0.5, 0.5), (0.51, 0.49), (0.34, 0.33, 0.33)])
def test_anytime_is_wrong_with_probability_delta_at_most(probs: tuple[float, ...]) -> None:
    length = 9 if len(probs) == 2 else 6
    streams = product(range(len(probs)), repeat=length)
    wrong = right = 0.0
    for beginning, leader, reason in stops("anytime:0.2", 1000, streams):
        assert reason == "settled"
        chance = prod(probs[label] for label in beginning)
        wrong += chance * (probs[leader] < max(probs))
        right += chance * (probs[leader] == max(probs))
    assert wrong <= 0.2
    assert right > 0  # it does stop


@pytest.mark.parametrize("counts", [(4, 4), (5, 3), (3, 3, 2)])
def test_budget_is_wrong_in_at_most_delta_of_all_orders(counts: tuple[int, ...]) -> None:
    votes = [label for label, count in enumerate(counts) for _ in range(count)]
    orders = set(permutations(votes))
    num_wrong = num_settled = 0
    for order in orders:
        ((_, leader, reason),) = stops("budget:0.3", len(order), iter([order]))
        num_wrong += counts[leader] < max(counts)
        num_settled += reason == "settled"
    assert num_wrong / len(orders) <= 0.3
    assert num_settled > 0


@pytest.mark.parametrize("horizon", [None, 6])
@pytest.mark.parametrize("weights", [(1.0, 1.0, 1.0), (0.9, 0.5, 0.2)])
def test_the_wealth_against_a_mode_does_not_grow_on_average(
    horizon: int | None, weights: tuple[float, float, float]
) -> None:
    """Against cluster 0, which has the most votes, in expectation or of the 6 samples."""
    if horizon is None:
        streams = [(s, 1 / 3**5) for s in product((0, 1, 2), repeat=5)]
    else:
        orders = set(permutations((0, 0, 1, 1, 2, 3)))
        streams = [(order, 1 / len(orders)) for order in orders]
    mean = 0.0
    for stream, chance in streams:
        bets, rows = Bets(0.01, horizon=horizon, num_orders=1, num_clusters=4), {}
        for label in stream:
            bets.add(np.array([rows.setdefault(label, len(rows) + 1)]), np.array([weights[min(label, 2)]]))
        mean += chance * bets.wealth_QCS[0, rows.get(0, 0)].sum()
    assert 0 < mean <= 1.0 + 1e-9
    assert SHARES.sum() == pytest.approx(1.0)


def test_a_new_cluster_gains_nothing_from_its_first_vote() -> None:
    """Bets are placed before the sample."""
    bets = Bets(0.05, horizon=None, num_orders=1, num_clusters=2)
    bets.add(np.array([1]), np.ones(1))
    before = bets.wealth_QCS[0, 1].sum()
    bets.add(np.array([2]), np.ones(1))
    unseen, first, second = bets.wealth_QCS[0].sum(axis=1)
    assert first == before  # no runner-up was there to bet on
    assert second < unseen


RULES = tuple(map(parse_rule, ("lossless", "anytime:0.3", "budget:0.3", "beta:0.8", "share:0.6", "fixed:3")))


@pytest.mark.slow
@pytest.mark.parametrize("name", ["maj1", "w.rr", SQUARE.name])
@given(problems=st.lists(st.lists(st.tuples(LABELS, SCORES), min_size=9, max_size=9), min_size=1, max_size=5))
@settings(max_examples=100)
def test_many_problems_stop_at_once_as_they_do_alone(name: str, problems: list[list[Vote]]) -> None:
    games = []
    for votes in problems:
        candidates = tuple(Candidate(i, str(label), score) for i, (label, score) in enumerate(votes))
        problem = GradedProblem(Problem("p", ""), candidates, tuple(label for label, _ in votes), correct=0)
        games.append(OrderedSamples(problem, [*range(9)], name))
    assert name in settling_strategies()
    assert stops_of(games, RULES, name) == [[game.stop(rule) for game in games] for rule in RULES]
