"""Compare the trained verdicts with the untrained one. Needs no model, and takes seconds.

    python -m lab.studies.local_verifier.trained

Each verdict gets its own three weights, fitted on the same validation solutions. An adapter beats the untrained model
if it has both the better weighted vote and the lower log loss there. The test sets do not decide.
"""

from collections.abc import Iterator, Mapping, Sequence

from sklearn.metrics import log_loss

from lab.studies.local_verifier.record import recorded_sets, trained_rows, verdict_key
from lab.studies.local_verifier.scores import auroc, fit, logit_of, scored, voters
from lab.studies.local_verifier.training_set import validation_rows
from lab.studies.results import estimates
from quorum.evaluator.local import RAW, Weights
from quorum.reranking.display.tables import Table
from quorum.reranking.report.gains import accuracy, gain
from quorum.reranking.strategies import VOTE
from quorum.samples import Row

UNTRAINED, ADAPTERS = "untrained", ("cross-entropy", "margin")


def versions(rows: Sequence[Row]) -> dict[str, Sequence[Row]]:
    """The rows with the logits of each verdict that has scored all their deciding solutions."""
    return {UNTRAINED: rows} | {name: trained for name in ADAPTERS if (trained := trained_rows(rows, name))}


def calibrate(validation: Sequence[Row]) -> dict[str, Weights]:
    """Fit and print the weights, on the solutions that every verdict has scored."""
    verdicts, weights = versions(validation), {}
    unscored = {verdict_key(row) for rows in verdicts.values() for row in rows if row.number("logit") is None}
    for name, rows in verdicts.items():
        shared = [row for row in rows if verdict_key(row) not in unscored]
        weights[name] = fit(scored(shared, RAW))
        graded = voters(scored(shared, weights[name]))
        loss = log_loss([right for _, right in graded], [candidate.score for candidate, _ in graded])
        print(f"{name}: {weights[name]}, log loss {loss:.3f} on {len(graded)} solutions")
    return weights


def comparison(rows: Sequence[Row], weights: Mapping[str, Weights]) -> Iterator[dict[str, str]]:
    untrained = estimates(scored(rows, weights[UNTRAINED]))
    vote_P = untrained[VOTE].values
    arithmetic_P = estimates(scored(rows, weights[UNTRAINED]._replace(verdict=0.0)))["w.rr"].values
    for name, version in versions(rows).items():
        right_P = estimates(scored(version, weights[name]))["w.rr"].values
        yield {
            "problems": str(len(right_P)),
            "vote, %": accuracy(vote_P),
            "arithmetic alone": gain(arithmetic_P, vote_P),
            "verdict": name,
            "AUROC within problems, %": accuracy(auroc(version, logit_of)),
            "over the vote": gain(right_P, vote_P),
            "over the untrained": "" if name == UNTRAINED else gain(right_P, untrained["w.rr"].values),
        }


def main() -> None:
    sets = {"validation": validation_rows()}
    sets |= {name: rows for name, rows in recorded_sets().items() if name.endswith("test")}
    weights = calibrate(sets["validation"])
    print(f"\n{Table.of({'set': name} | row for name, rows in sets.items() for row in comparison(rows, weights))}")


if __name__ == "__main__":
    main()
