"""What real verifiers gain, and how many calls that takes.

python -m lab.studies.verifiers
"""

from collections.abc import Iterator, Mapping, Sequence

from lab.studies.public_data import data_file
from lab.studies.public_data.verified import PRM_FILE, VERDICTS_FILE
from lab.studies.results import OWN, PROBE, estimates, graded
from quorum.reranking.display.names import stem
from quorum.reranking.display.tables import Table
from quorum.reranking.grading.grade import GradedProblem
from quorum.reranking.planning.scoring_costs import replay_scoring
from quorum.reranking.report.gains import accuracy, gain
from quorum.reranking.scoring_rules import SCORING_RULES
from quorum.reranking.strategies import STRATEGIES, VOTE

NUM_ORDERS = 16
Sets = Mapping[str, Sequence[GradedProblem]]


def strategies(sets: Sets) -> Iterator[dict[str, str]]:
    """The paper's six strategies, between one sample and the upper bound."""
    results = {name: estimates(problems) for name, problems in sets.items()}
    for strategy in ("mean", *(name for name in STRATEGIES if name != "first"), "pass"):
        row = {"choice": {"mean": "one sample", "pass": "any sample is right"}.get(strategy) or stem(strategy)}
        for name, result in results.items():
            if (one := result.get(strategy)) is not None:
                is_compared = strategy in STRATEGIES and strategy != VOTE
                row[f"{name}, %"] = accuracy(one.values)
                row[f"{name}, gain"] = gain(one.values, result[VOTE].values) if is_compared else ""
        yield row


def scoring_rules(sets: Sets) -> Iterator[dict[str, str]]:
    """The weighted vote with each rule, replayed in random orders."""
    for name, problems in sets.items():
        n = min(len(problem.candidates) for problem in problems)
        runs = {rule: replay_scoring(problems, rule, n=n, num_orders=NUM_ORDERS, seed=0) for rule in SCORING_RULES}
        right_P, all_calls_P, _ = runs["all"]
        for rule, (accuracy_P, calls_P, rounds_P) in runs.items():
            yield {
                "set": name if rule == "all" else "",
                "rule": f"`{rule}`",
                "accuracy, %": f"{100 * accuracy_P.mean():.1f}",
                "against `all`": gain(accuracy_P, right_P) if rule == "lazy" else "",
                "calls": f"{calls_P.mean():.1f}",
                "share": f"{calls_P.mean() / all_calls_P.mean():.1%}",
                "rounds": f"{rounds_P.mean():.1f}",
            }


if __name__ == "__main__":
    real = {"verdicts": graded(data_file(VERDICTS_FILE), PROBE), "PRM": graded(data_file(PRM_FILE), PROBE)}
    print(Table.of(strategies(real)), Table.of(scoring_rules({**real, "the demo": graded(OWN, PROBE)})), sep="\n\n")
