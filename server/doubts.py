"""Reasons not to rely on an answer. The page and its history mark an answer that has any."""

from collections.abc import Mapping
from typing import Any

from quorum.arithmetic.claims import false_calculations

MAX_DOUBTFUL_CONFIDENCE = 0.5


def doubts(result: Mapping[str, Any], question: str) -> list[str]:
    """One sentence for each reason. `result` has the fields of a response of `/v1/solve`.

    A share of the samples says little if few arrived: a single sample always has all the votes.
    """
    if result["abstained"]:
        return []
    found = []
    if false_calculations(result["solution"] or "", question):
        found.append("The solution has a false calculation.")
    num_samples, num_failed = result["usage"]["num_samples"], result["num_failed"]
    if num_failed >= num_samples:
        found.append(f"{num_failed} of {num_failed + num_samples} samples failed.")
    if result["answer"] is None:  # a proof has no vote
        return found
    if result["confidence"] <= MAX_DOUBTFUL_CONFIDENCE:
        found.append(f"The answer's support is only {result['confidence']:.0%}.")
    elif num_samples == 1 and result["confidence_kind"] != "calibrated":
        found.append("There is only one sample, so no other confirms it.")
    return found
