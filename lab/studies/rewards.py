"""How to choose with scores that only rank; prints a table of lab/studies/README.md.

python -m lab.studies.rewards

No outcome reward model's scores are at hand, so the log-odds of two real verifiers stand in for raw rewards.
"""

import math
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from pathlib import Path

from lab.studies.public_data import data_file
from lab.studies.public_data.verified import PRM_FILE, VERDICTS_FILE
from quorum.reranking.display.numbers import percent
from quorum.reranking.display.tables import Table
from quorum.reranking.estimators.estimates import estimate
from quorum.reranking.grading.grade import grade_rows
from quorum.reranking.report.gains import gain
from quorum.reranking.strategies import DEFAULT_K, DEFAULT_STRATEGY, VOTE
from quorum.samples import Row, read_rows
from quorum.samples.rank_scores import logit, product_score, reward_score, sigmoid
from quorum.types import FloatArray

CHANGES = ((1, 0), (1, 10), (1, 40), (1, -30), (0.1, 0), (0.3, 0), (3, 0), (10, 0))  # (scale, shift)
NUM_VERDICTS = 6
Scores = Mapping[tuple[str, int], float]


class ScoredSet:
    def __init__(self, path: Path) -> None:
        self.rows = list(read_rows([path]))
        self._problems = grade_rows(self.rows, workers=1).problems

    def compare(self, name: str, plain: Scores, ranking: Scores) -> dict[str, str]:
        summed, ranked = self._accuracies(plain), self._accuracies(ranking)
        columns = {
            "vote": ranked[VOTE],
            "plain sum": summed[DEFAULT_STRATEGY],
            "`rr.majk`": ranked["rr.majk"],
            "softmax": ranked[DEFAULT_STRATEGY],
        }
        cells = {title: percent(float(values.mean())) for title, values in columns.items()}
        return {"scores": name, **cells, "softmax over `rr.majk`": gain(columns["softmax"], ranked["rr.majk"])}

    def as_rewards(self, name: str, reward: Callable[[Row], float]) -> Iterator[dict[str, str]]:
        for scale, shift in CHANGES:
            rewards = {row.key: scale * reward(row) + shift for row in self.rows}
            plain, ranking = ({key: to(r) for key, r in rewards.items()} for to in (sigmoid, reward_score))
            yield self.compare(name + f" × {scale}" * (scale != 1) + f" {shift:+}" * bool(shift), plain, ranking)

    def _accuracies(self, scores: Scores) -> dict[str, FloatArray]:
        problems = [
            replace(p, candidates=tuple(replace(c, score=scores[p.problem.id, c.sample]) for c in p.candidates))
            for p in self._problems
        ]
        n = min(len(problem.candidates) for problem in problems)
        return {e.name: e.values for e in estimate(problems, sample_sizes=[n], ks=[DEFAULT_K], top_ns=[])}


def smoothed_log_odds(row: Row) -> float:
    """Half a verdict more on each side keeps unanimous ones finite."""
    return logit((NUM_VERDICTS * (row.reward_model_score or 0.0) + 0.5) / (NUM_VERDICTS + 1))


def comparisons() -> Iterator[dict[str, str]]:
    yield from ScoredSet(data_file(VERDICTS_FILE)).as_rewards("verdicts", smoothed_log_odds)
    prm = ScoredSet(data_file(PRM_FILE))
    yield from prm.as_rewards("PRM", lambda row: logit(row.reward_model_score or 0.0))
    steps = {row.key: (row.model_extra or {})["step_scores"] for row in prm.rows}
    plain = {key: math.prod(own) for key, own in steps.items()}
    yield prm.compare("PRM, product of steps", plain, {key: product_score(own) for key, own in steps.items()})


if __name__ == "__main__":
    print(Table.of(comparisons()))
