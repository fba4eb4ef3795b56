"""Each strategy's own rule and its ties; what all of them share is in tests/contract."""

import math
from collections.abc import Sequence

import pytest

import quorum
from quorum.errors import InputError
from quorum.reranking.clusters import build_clusters
from quorum.reranking.strategies import choose, select
from quorum.seeds import random_order
from quorum.types import Candidate


def chosen(
    name: str, votes: str, scores: list[float | None], *, order: Sequence[int] = range(9), k: int = 8, top_n: int = 8
) -> int | None:
    """The selected sample; one letter per candidate is its cluster, "-" no answer. `order` has a place per sample."""
    candidates = [Candidate(i, v if v != "-" else None, s) for i, (v, s) in enumerate(zip(votes, scores, strict=True))]
    labels = [None if v == "-" else ord(v) for v in votes]
    selection = select(name, candidates, labels, order=order.__getitem__, k=k, top_n=top_n)
    return None if selection is None else selection.sample


NO_SCORES: list[float | None] = [None] * 5


class TestFirst:
    def test_takes_the_lowest_sample(self) -> None:
        assert chosen("first", "abb", [0.1, 0.9, 0.9]) == 0

    def test_selects_nothing_if_the_first_sample_has_no_answer(self) -> None:
        assert chosen("first", "-bb", [0.1, 0.9, 0.9]) is None


class TestMajorityVote:
    def test_takes_the_largest_cluster_and_its_best_candidate(self) -> None:
        assert chosen("maj1", "abbab", [0.9, 0.2, 0.3, 0.9, 0.1]) == 2

    def test_needs_no_scores(self) -> None:
        assert chosen("maj1", "abbab", NO_SCORES) == 1

    def test_a_tie_goes_to_the_first_sample_of_the_order_whatever_the_scores(self) -> None:
        assert chosen("maj1", "aabb", [0.4, 0.3, 0.7, 0.1]) == 0
        assert chosen("maj1", "aabb", [0.4, 0.3, 0.7, 0.1], order=[1, 3, 2, 0]) == 2
        assert chosen("maj1", "-baab", NO_SCORES) == 1

    def test_samples_without_an_answer_cannot_outvote(self) -> None:
        assert chosen("maj1", "---a-", NO_SCORES) == 3


class TestBestScore:
    def test_takes_the_highest_score(self) -> None:
        assert chosen("rr.all", "aaab", [0.6, 0.7, 0.8, 0.9]) == 3

    def test_a_tie_goes_to_the_first_of_the_best_scored_samples(self) -> None:
        assert chosen("rr.all", "abb", [0.3, 0.9, 0.9]) == 1
        assert chosen("rr.all", "bab", [0.3, 0.9, 0.9]) == 1
        assert chosen("rr.all", "bab", [0.3, 0.9, 0.9], order=[0, 2, 1]) == 2

    def test_skips_samples_without_an_answer_and_prefers_a_high_score_to_none(self) -> None:
        assert chosen("rr.all", "-abc", [1.0, None, 0.2, 0.1]) == 2


class TestBestScoreOfLargest:
    def test_keeps_the_k_largest(self) -> None:
        scores: list[float | None] = [0.1, 0.2, 0.3, 0.5, 0.6, 0.9]
        assert [chosen("rr.majk", "aaabbc", scores, k=k) for k in (1, 2, 3, 9)] == [2, 4, 5, 5]

    def test_the_last_place_goes_to_the_larger_summed_score(self) -> None:
        assert chosen("rr.majk", "aaabbcc", [0.1, 0.1, 0.1, 0.9, 0.0, 0.6, 0.6], k=2) == 5


class TestWeightedVote:
    def test_takes_the_largest_summed_score(self) -> None:
        assert chosen("w.rr", "aaab", [0.2, 0.1, 0.3, 0.7]) == 3
        assert chosen("w.rr", "aaab", [0.2, 0.1, 0.5, 0.7]) == 2

    def test_a_tie_goes_to_the_larger_cluster(self) -> None:
        assert chosen("w.rr", "abb", [0.8, 0.4, 0.4]) == 1

    def test_a_remaining_tie_goes_to_the_first_sample_of_the_order(self) -> None:
        assert chosen("w.rr", "abab", [0.1, 0.2, 0.4, 0.3]) == 2
        assert chosen("w.rr", "abab", [0.1, 0.2, 0.4, 0.3], order=[3, 2, 1, 0]) == 3

    def test_sums_tie_as_decimals(self) -> None:
        assert 0.1 + 0.2 != 0.3 + 0.0
        assert chosen("w.rr", "abba", [0.3, 0.1, 0.2, 0.0]) == 0

    def test_a_missing_score_counts_as_the_mean(self) -> None:
        assert chosen("w.rr", "aab", [None, 0.4, 0.7]) == 1
        assert chosen("w.rr", "aab", [None, 0.2, 0.7]) == 2

    def test_a_cluster_without_scores_is_ranked(self) -> None:
        assert chosen("w.rr", "aab", [None, None, 0.0]) == 0


class TestWeightedVoteOfLargest:
    def test_keeps_the_k_largest(self) -> None:
        scores: list[float | None] = [0.1, 0.2, 0.2, 0.3, 0.3, 0.9]
        assert [chosen("w.rr.majk", "aaabbc", scores, k=k) for k in (1, 2, 3)] == [1, 3, 5]


class TestMajorityVoteOfBest:
    def test_only_the_best_scored_samples_vote(self) -> None:
        scores: list[float | None] = [0.1, 0.2, 0.3, 0.8, 0.7, 0.9]
        assert [chosen("maj1.topn", "aaabbc", scores, top_n=n) for n in (1, 2, 3, 6)] == [5, 5, 3, 2]

    def test_ties_use_the_best_scored_samples_only(self) -> None:
        # Of the best four two are a's (0.9 + 0.6) and two are b's (0.8 + 0.8): b, though all a's sum to more.
        assert chosen("maj1.topn", "ababa", [0.9, 0.8, 0.6, 0.8, 0.5], top_n=4) == 1

    def test_the_result_has_the_full_cluster(self) -> None:
        assert quorum.rerank(["1"] * 3, [0.9, 0.2, 0.1], strategy="maj1.topn", top_n=1).votes == {"1": 3}

    def test_the_last_vote_goes_to_the_lowest_of_tied_samples(self) -> None:
        assert chosen("maj1.topn", "abba", [0.5, 0.5, 0.5, 0.5], top_n=3) == 1

    def test_the_vote_chooses_if_the_majority_has_no_scores(self) -> None:
        assert chosen("maj1.topn", "aab", [None, None, 0.1], top_n=1) == 0


@pytest.mark.parametrize("name", ["maj1", "rr.all", "w.rr", "maj1.topn"])
def test_tied_answers_have_the_same_chance(name: str) -> None:
    """Over many problems, whichever answer the first samples have."""
    candidates = [Candidate(i, answer, 0.5) for i, answer in enumerate("aabb")]
    clusters = build_clusters(candidates, [0, 0, 1, 1])
    chosen = [choose(name, clusters, first_sample=0, order=random_order(0, f"p{i}")) for i in range(1000)]
    assert all(len(tied) == 2 for tied in chosen)
    assert 450 < sum(tied[0].answer == "a" for tied in chosen) < 550


def test_refuses_an_unknown_strategy() -> None:
    with pytest.raises(InputError, match=r"unknown strategy 'maj2'\. Did you mean maj1\? Available: first, maj1,"):
        select("maj2", [], [])


@pytest.mark.parametrize("option", ["k", "top_n"])
def test_refuses_a_parameter_below_one(option: str) -> None:
    with pytest.raises(InputError, match=f"`{option}` must be at least 1; got 0"):
        select("maj1", [], [], **{option: 0})  # type: ignore[arg-type]


def test_groups_by_label_in_sample_order() -> None:
    candidates = [Candidate(2, "7"), Candidate(0, "5"), Candidate(3, "5.0"), Candidate(1, None)]
    clusters = build_clusters(candidates, [1, 0, 0, None])
    assert [[c.sample for c in cluster.candidates] for cluster in clusters] == [[0, 3], [2]]
    assert [cluster.answer for cluster in clusters] == ["5", "7"]
    assert [cluster.first_sample for cluster in clusters] == [0, 2]
    assert [len(cluster) for cluster in clusters] == [2, 1]


def test_no_answer_is_in_no_cluster() -> None:
    assert build_clusters([Candidate(0, None, 0.9)], [None]) == []


def test_scores_leave_out_missing_and_nan_scores() -> None:
    scores = [0.1, None, math.nan, 0.2]
    (cluster,) = build_clusters([Candidate(i, "1", s) for i, s in enumerate(scores)], [0] * 4)
    assert cluster.scores == (0.1, 0.2)
    assert cluster.score_sum == math.fsum([0.1, 0.2])
    assert cluster.score_max == 0.2
    assert cluster.best.sample == 3
    assert [c.sample for c in cluster.scored] == [0, 3]


def test_without_scores_the_best_is_the_lowest_sample() -> None:
    (cluster,) = build_clusters([Candidate(4, "1"), Candidate(1, "1", math.nan)], [0, 0])
    assert (cluster.score_sum, cluster.score_max, cluster.best.sample) == (0.0, None, 1)


def test_with_tied_scores_the_best_is_the_lowest_sample() -> None:
    (cluster,) = build_clusters([Candidate(i, "1", s) for i, s in enumerate([0.2, 0.8, 0.8])], [0] * 3)
    assert cluster.best.sample == 1


def test_a_score_of_zero_is_better_than_none() -> None:
    (cluster,) = build_clusters([Candidate(0, "1"), Candidate(1, "1", 0.0)], [0, 0])
    assert cluster.best.sample == 1


@pytest.mark.parametrize("score", [-0.1, 1.5, math.inf])
def test_refuses_scores_outside_the_unit_interval(score: float) -> None:
    with pytest.raises(InputError, match=r"scores must be in \[0, 1\]; sample 0 has"):
        build_clusters([Candidate(0, "1", score)], [0])


def test_refuses_different_lengths() -> None:
    with pytest.raises(InputError, match="one cluster number per candidate"):
        build_clusters([Candidate(0, "1")], [])
