"""Fit the weights of `--evaluator local`, and measure its gain. Needs no model, and takes seconds.

python -m lab.studies.local_verifier
"""

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence

from lab.studies.local_verifier.record import recorded_rows, recorded_sets, right_and_wrong, trained_rows
from lab.studies.local_verifier.scores import auroc, fit, logit_of, scored
from lab.studies.local_verifier.shipped import SHIPPED
from lab.studies.local_verifier.training_set import NUM_OWN_ROWS, validation_rows
from lab.studies.results import estimates
from quorum.evaluator.local import DEFAULT_WEIGHTS, MIN_SCORE
from quorum.reranking.display.tables import Table
from quorum.reranking.report.gains import accuracy, gain
from quorum.reranking.strategies import VOTE
from quorum.samples import Row

PARTS = {
    "verdict alone": DEFAULT_WEIGHTS._replace(false_calculation=0.0),
    "both": DEFAULT_WEIGHTS,
}
RANKED_BY: dict[str, Callable[[Row], float]] = {
    "verdict": logit_of,
    "shorter": lambda row: -len(row.generation),
}


def gains(sets: Mapping[str, Sequence[Row]]) -> Iterator[dict[str, str]]:
    """The weighted vote with each part of the score, against the majority vote."""
    for name, rows in sets.items():
        results = {part: estimates(scored(rows, weights)) for part, weights in PARTS.items()}
        vote_P = results["both"][VOTE].values
        row = {"set": name, "problems": str(len(vote_P)), "vote, %": accuracy(vote_P)}
        row |= {part: gain(result["w.rr"].values, vote_P) for part, result in results.items()}
        yield row | {"a perfect verifier": gain(results["both"]["pass"].values, vote_P)}


def rankings(sets: Mapping[str, Sequence[Row]]) -> Iterator[dict[str, str]]:
    """The AUROC within problems, in %. Preferring the shorter solution is the dull explanation of a gain."""
    for name, rows in sets.items():
        mixed = list(right_and_wrong(rows))
        row = {"set": name, "problems with right and wrong solutions": str(len(mixed))}
        yield row | {title: accuracy(auroc(rows, key)) if mixed else "" for title, key in RANKED_BY.items()}


def main() -> None:
    tests = {name: rows for name, rows in recorded_sets().items() if name.endswith("test")}
    sets = {name: trained for name, rows in tests.items() if (trained := trained_rows(rows, SHIPPED))}
    validation = scored(trained_rows(validation_rows(), SHIPPED), DEFAULT_WEIGHTS)
    own = scored(trained_rows(recorded_rows("gsm8k-train")[NUM_OWN_ROWS:], SHIPPED), DEFAULT_WEIGHTS)
    print(f"fitted: {fit(validation)}\nin use: {DEFAULT_WEIGHTS}")
    print("", Table.of(gains(sets)), "AUROC within problems, %:", Table.of(rankings(sets)), sep="\n\n")
    failed = Counter(
        right for p in own for c, right in zip(p.candidates, p.is_right, strict=True) if (c.score or 0.0) < MIN_SCORE
    )
    print(f"\nOf {failed.total()} such samples with a score below {MIN_SCORE}, {failed[True]} are right.")


if __name__ == "__main__":
    main()
