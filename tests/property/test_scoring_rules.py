"""Laws of the scoring rules, over drawn votes and verdicts."""

from dataclasses import replace
from statistics import fmean

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from quorum.reranking.candidates import candidate_set, tie_order
from quorum.reranking.choose import choose_answer
from quorum.reranking.clusters import build_clusters
from quorum.reranking.options import SelectorOptions, make_selector
from quorum.reranking.scoring_rules import SCORING_RULES, score_by_rule
from quorum.reranking.strategies import STRATEGIES
from quorum.types import Candidate

# Few distinct results, so that ties of every kind come up. None is a call that failed.
results = st.one_of(st.sampled_from([None, 0.0, 0.0, 0.5, 1.0, 1.0]), st.floats(0, 1))


@st.composite
def checked(draw):
    num_checks = draw(st.sampled_from([1, 1, 2, 5]))
    verdicts = st.lists(results, min_size=num_checks, max_size=num_checks)
    drawn = draw(st.lists(st.tuples(st.one_of(st.none(), st.integers(0, 4)), verdicts), min_size=1, max_size=14))
    candidates = []
    for sample, (label, own) in enumerate(drawn):
        clear = [verdict for verdict in own if verdict is not None]
        candidate = Candidate(sample, None if label is None else str(label), fmean(clear) if clear else None)
        candidates.append(replace(candidate, verdicts=tuple(own)) if num_checks > 1 else candidate)
    return candidates, [label for label, _ in drawn]


def chosen(drawn, seed=0, **options):
    samples = candidate_set("Why?", *drawn, order=tie_order(seed, "Why?"))
    return choose_answer(make_selector(SelectorOptions(**options), has_scores=True), samples)


@pytest.mark.slow
@settings(max_examples=1500)
@given(st.sampled_from(sorted(STRATEGIES)), checked(), st.integers(1, 5), st.integers(0, 3))
def test_exact_chooses_the_same_answer_as_all(strategy, drawn, k, seed):
    every, exact = (chosen(drawn, seed, strategy=strategy, k=k, top_n=k, scoring=rule) for rule in ("all", "exact"))
    assert (exact.winner and exact.winner.answer) == (every.winner and every.winner.answer)


@given(st.sampled_from(sorted(SCORING_RULES)), checked(), st.integers(1, 4))
def test_no_call_is_repeated_and_no_solution_of_a_cluster_is_left_behind(rule, drawn, num_checks):
    clusters, made = build_clusters(*drawn), []

    def ask(calls):
        made.extend((candidate.sample, check) for candidate, check in calls)
        return [candidate.score for candidate, _ in calls]

    asked = score_by_rule(rule, STRATEGIES["w.rr"], clusters, ask, k=8, num_checks=num_checks)
    assert len(set(made)) == len(made) == asked.num_calls
    assert asked.num_calls + asked.num_left == num_checks * sum(map(len, clusters))
    assert set(asked.scores) == {sample for sample, _ in made}
    for cluster in clusters:
        counts = [sum(sample == c.sample for sample, _ in made) for c in cluster.candidates]
        assert max(counts) - min(counts) <= 1
