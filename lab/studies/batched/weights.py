"""Fit the weights of `--evaluator local` for this engine, on the solutions that llama.cpp's were fitted on.

    python -m lab.studies.batched.weights

Verdicts that are not recorded yet need the model. The run resumes.
"""

import numpy as np

from lab.studies.batched.records import DATA, RecordedVerdicts
from lab.studies.local_verifier.record import trained_rows
from lab.studies.local_verifier.scores import fit, logit_of, scored
from lab.studies.local_verifier.shipped import SHIPPED
from lab.studies.local_verifier.training_set import validation_rows
from quorum.evaluator.local import OPENVINO_WEIGHTS, Weights, verdict_logits
from quorum.samples import Row


def both_engines() -> tuple[list[Row], list[Row]]:
    """The validation solutions with the logits of llama.cpp, and with those of OpenVINO."""
    verdicts = RecordedVerdicts(DATA / "validation-verdicts.jsonl")
    theirs, ours = trained_rows(validation_rows(), SHIPPED), []
    for row in theirs:
        ((logit, _),) = verdict_logits(verdicts, row.problem, [row.generation])
        ours.append(row.model_copy(update={"logit": logit}))
    return theirs, ours


def fitted(rows: list[Row]) -> Weights:
    return fit(scored(rows, OPENVINO_WEIGHTS))


def main() -> None:
    theirs, ours = both_engines()
    logits_2S = np.array([list(map(logit_of, rows)) for rows in (theirs, ours)])
    shift, correlation = np.diff(logits_2S, axis=0).mean(), np.corrcoef(logits_2S)[0, 1]
    print(f"{len(ours)} solutions. Against llama.cpp, log-odds shift by {shift:+.2f}; correlation {correlation:.3f}")
    print(f"fitted: {fitted(ours)}\nin use: {OPENVINO_WEIGHTS}")


if __name__ == "__main__":
    main()
