"""Replay the scoring rules on scored samples: how many calls of the evaluator they make, and how accurate they are.

Shapes: P problems.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from quorum.reranking.clusters import Cluster, build_clusters
from quorum.reranking.display.numbers import points
from quorum.reranking.graded import has_rank_scores
from quorum.reranking.grading.grade import GradedProblem
from quorum.reranking.scoring_rules import SCORING_RULES, replay_rule
from quorum.reranking.stopping.replay import random_orders
from quorum.reranking.strategies import DEFAULT_K, STRATEGIES, WEIGHTED_VOTE
from quorum.types import Candidate, FloatArray

MAX_DRAWS = 20_000  # samples in all replays of one rule in a report
MAX_ORDERS = 8


@dataclass(frozen=True, slots=True)
class ScoringCost:
    """The weighted vote with a scoring rule; means per problem.

    Attributes:
        calls, rounds: calls of the evaluator, and the batches in which they go out one after another.
        share: of the calls that the rule `all` makes.
        num_problems, num_all_problems: those that were replayed, and those of the report.
    """

    rule: str
    accuracy: float
    calls: float
    share: float
    rounds: float
    num_problems: int
    num_all_problems: int


def replay_scoring(
    problems: Sequence[GradedProblem], rule: str, *, n: int, num_orders: int, seed: int
) -> tuple[FloatArray, FloatArray, FloatArray]:
    """The accuracy, calls and rounds of the weighted vote over n random samples, (P,) each."""
    accuracy_P, calls_P, rounds_P = np.array([_replayed(p, [rule], n, num_orders, seed)[0] for p in problems]).T
    return accuracy_P, calls_P, rounds_P


def _replayed(problem: GradedProblem, rules: Sequence[str], n: int, num_orders: int, seed: int) -> FloatArray:
    """The mean accuracy, calls and rounds of each rule, all on the same random samples; (rules, 3)."""
    runs = []
    for places in random_orders(problem, num_orders, seed)[:, :n].tolist():
        drawn = enumerate(problem.candidates[place] for place in places)
        candidates = [Candidate(sample=i, answer=c.answer, score=c.score, verdicts=c.verdicts) for i, c in drawn]
        labels = [problem.labels[place] for place in places]
        clusters = build_clusters(candidates, labels)
        is_right = [problem.is_correct(labels[cluster.first_sample]) for cluster in clusters]
        runs.append([_outcome(rule, clusters, is_right) for rule in rules])
    return np.asarray(np.mean(runs, axis=0))


def _outcome(rule: str, clusters: Sequence[Cluster], is_right: Sequence[bool]) -> tuple[float, int, int]:
    """The weighted vote ranks by summed score, then by size. Answers that tie share the point."""
    asked = replay_rule(rule, STRATEGIES[WEIGHTED_VOTE], clusters, k=DEFAULT_K)
    ranks = [
        (cluster.rounded(math.fsum([asked.estimates[c.sample] or 0.0 for c in cluster.candidates])), len(cluster))
        for cluster in clusters
    ]
    best = max(ranks, default=None)
    leaders = [right for rank, right in zip(ranks, is_right, strict=True) if rank == best]
    return sum(leaders) / max(1, len(leaders)), asked.num_calls, asked.num_rounds


def scoring_costs(problems: Sequence[GradedProblem], n: int, *, seed: int) -> tuple[ScoringCost, ...]:
    """Each rule with n samples, `all` first. Of many problems, an evenly spaced part is replayed."""
    if has_rank_scores(problems):
        return ()
    num_all_problems = len(problems)
    problems = problems[:: -(-len(problems) * n // MAX_DRAWS)]
    num_orders = min(MAX_ORDERS, max(1, MAX_DRAWS // (len(problems) * n)))
    costs: list[ScoringCost] = []
    means = np.mean([_replayed(problem, list(SCORING_RULES), n, num_orders, seed) for problem in problems], axis=0)
    for rule, (accuracy, calls, rounds) in zip(SCORING_RULES, means.tolist(), strict=True):
        share = calls / costs[0].calls if costs and costs[0].calls else 1.0
        costs.append(ScoringCost(rule, accuracy, calls, share, rounds, len(problems), num_all_problems))
    return tuple(costs)


def scoring_sentence(costs: Sequence[ScoringCost]) -> str:
    every, exact, lazy = costs
    text = (
        f"The weighted vote takes {every.calls:.1f} calls of the evaluator per problem. `--scoring exact` gives the "
        f"same answers with {100 * exact.share:.0f}% of them; `--scoring lazy` takes {100 * lazy.share:.0f}%, and "
        f"changes accuracy by {points(lazy.accuracy - every.accuracy)} points."
    )
    if every.num_problems < every.num_all_problems:
        text += f" This was replayed on {every.num_problems:,} of {every.num_all_problems:,} problems."
    return text
