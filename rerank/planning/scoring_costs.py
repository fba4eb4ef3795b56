"""Replay the scoring rules on scored samples: how many calls of the evaluator they make, and how accurate they are.

Shapes: P problems.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np

from quorum.reranking.clusters import build_clusters, by_index
from quorum.reranking.display.numbers import points
from quorum.reranking.graded import has_rank_scores
from quorum.reranking.grading.grade import GradedProblem
from quorum.reranking.scoring_rules import SCORING_RULES, replay_rule
from quorum.reranking.stopping.replay import random_orders
from quorum.reranking.strategies import DEFAULT_K, STRATEGIES, WEIGHTED_VOTE, choose
from quorum.types import FloatArray

MAX_DRAWS = 20_000  # samples in all replays of one rule in a report
MAX_ORDERS = 8


@dataclass(frozen=True, slots=True)
class ScoringCost:
    """The weighted vote with a scoring rule; means per problem.

    Attributes:
        calls, rounds: calls of the evaluator, and the batches in which they go out one after another.
        share: of the calls that the rule `all` makes.
    """

    rule: str
    accuracy: float
    calls: float
    share: float
    rounds: float


def replay_scoring(
    problems: Sequence[GradedProblem], rule: str, *, n: int, num_orders: int, seed: int
) -> tuple[FloatArray, FloatArray, FloatArray]:
    """The accuracy, calls and rounds of the weighted vote over n random samples, (P,) each."""
    runs = [
        [_replayed(problem, rule, order[:n].tolist()) for order in random_orders(problem, num_orders, seed)]
        for problem in problems
    ]
    accuracy_P, calls_P, rounds_P = np.array(runs).mean(axis=1).T
    return accuracy_P, calls_P, rounds_P


def _replayed(problem: GradedProblem, rule: str, places: Sequence[int]) -> tuple[float, int, int]:
    """Answers that tie share the point. Without any score, the majority vote chooses."""
    candidates = [replace(problem.candidates[place], sample=number) for number, place in enumerate(places)]
    labels = [problem.labels[place] for place in places]
    clusters = build_clusters(candidates, labels)
    asked = replay_rule(rule, STRATEGIES[WEIGHTED_VOTE], clusters, k=DEFAULT_K)
    estimated = build_clusters([replace(c, score=asked.estimates.get(c.sample) or 0.0) for c in candidates], labels)
    winners = choose(WEIGHTED_VOTE, estimated, first_sample=0, order=by_index)
    num_right = sum(problem.is_correct(labels[winner.sample]) for winner in winners)
    return num_right / max(1, len(winners)), asked.num_calls, asked.num_rounds


def scoring_costs(problems: Sequence[GradedProblem], n: int, *, seed: int) -> tuple[ScoringCost, ...]:
    """Each rule with n samples, `all` first. Of many problems, an evenly spaced part is replayed."""
    if has_rank_scores(problems):
        return ()
    problems = problems[:: -(-len(problems) * n // MAX_DRAWS)]
    num_orders = min(MAX_ORDERS, max(1, MAX_DRAWS // (len(problems) * n)))
    costs: list[ScoringCost] = []
    for rule in SCORING_RULES:
        replayed = replay_scoring(problems, rule, n=n, num_orders=num_orders, seed=seed)
        accuracy, calls, rounds = (float(values_P.mean()) for values_P in replayed)
        share = calls / costs[0].calls if costs and costs[0].calls else 1.0
        costs.append(ScoringCost(rule, accuracy, calls, share, rounds))
    return tuple(costs)


def scoring_sentence(costs: Sequence[ScoringCost]) -> str:
    every, exact, lazy = costs
    return (
        f"The weighted vote takes {every.calls:.1f} calls of the evaluator per problem. `--scoring exact` gives the "
        f"same answers with {100 * exact.share:.0f}% of them; `--scoring lazy` takes {100 * lazy.share:.0f}%, and "
        f"changes accuracy by {points(lazy.accuracy - every.accuracy)} points."
    )
