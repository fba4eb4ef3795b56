"""Say in one sentence why a reranker chose its answer, compared with the majority vote's.

Shapes: A answers and S samples of one problem, F features.
"""

import re
from collections.abc import Mapping

import numpy as np

from quorum.reranking.estimators.exact import IntArray
from quorum.reranking.learned.columns import column_feature
from quorum.reranking.learned.samples import Samples
from quorum.reranking.learned.solution_features import ANSWER_FEATURES, SOLUTION_FEATURES
from quorum.reranking.learned.vote_features import VOTE_FEATURES
from quorum.samples.fields.parse import shown
from quorum.types import FloatArray

MIN_LOGIT = 0.05  # that a feature has to add to be a reason
MIN_SHARE = 0.25  # of the strongest reason, for a second one
_NUMBER = re.compile(r"\[(\w+)\|(\w+)\]")
_PLAIN = re.compile(r"-?[0-9][0-9.,/]{0,20}")


def explain(
    samples: Samples, first_sample_A: IntArray, table_AF: FloatArray, weights: Mapping[str, float], chosen: int
) -> str | None:
    """`530 has more votes, but 5 of its 7 solutions contain a wrong calculation.`; None without a second answer.

    Args:
        first_sample_A: the first sample with each answer.
        table_AF: the features of the answers, in the order of `weights`.
        chosen: an index into the answers.
    """
    if len(first_sample_A) < 2:
        return None
    problem = samples.problem_S[first_sample_A[0]]
    start, size = samples.starts_P[problem], samples.sizes_P[problem]
    label_S = samples.label_S[start : start + size]
    votes_A = np.bincount(label_S[label_S >= 0])[samples.label_S[first_sample_A]]
    weights_F = np.array(list(weights.values()))
    competitor = int(next(a for a in np.lexsort((-table_AF @ weights_F, -votes_A)) if a != chosen))
    ours, theirs = (_written(samples.candidates[first_sample_A[a]].answer) for a in (chosen, competitor))
    if votes_A[chosen] > votes_A[competitor]:
        return f"{ours} also wins the vote, with {votes_A[chosen]} of {size} solutions against {votes_A[competitor]}."
    members = start + np.flatnonzero(label_S == samples.label_S[first_sample_A[competitor]])
    difference_F = table_AF[chosen] - table_AF[competitor]
    contributions = sorted(zip(difference_F * weights_F, weights, difference_F < 0, strict=True), reverse=True)
    reasons = [
        (logit, reason.replace("{chosen}", ours))
        for logit, name, is_high in contributions
        if logit > MIN_LOGIT and (reason := _reason(samples, members, name, is_high=is_high))
    ]
    lead = "more votes" if votes_A[competitor] > votes_A[chosen] else f"as many votes as {ours}"
    return f"{theirs} has {lead}, but {_joined(reasons) or f'many small differences favor {ours}'}."


def _joined(reasons: list[tuple[float, str]]) -> str:
    """The strongest reason, and a second one if it matters. Those about wrong calculations count as one."""
    slips = [reason for reason in reasons if "wrong calculation" in reason[1]]
    merged = [reason for reason in reasons if reason not in slips]
    if slips:
        merged.append((sum(logit for logit, _ in slips), min((text for _, text in slips), key=_is_about_others)))
    merged.sort(reverse=True)
    texts = [text for logit, text in merged[:2] if logit > MIN_SHARE * merged[0][0]]
    return ", and ".join(sorted(texts, key=_is_about_others))


def _is_about_others(reason: str) -> bool:
    return reason.startswith("other")


def _reason(samples: Samples, members: IntArray, name: str, *, is_high: bool) -> str | None:
    """What speaks against the answer of some samples, whose feature is higher or lower than the chosen answer's."""
    feature = VOTE_FEATURES.get(name) or SOLUTION_FEATURES.get(name) or column_feature(name)
    phrase = None if feature is None else feature.high if is_high else feature.low
    if phrase is None or name in VOTE_FEATURES:
        return phrase
    if feature in ANSWER_FEATURES:
        return f"it {phrase}"
    subject, number = "its solutions" if len(members) > 1 else "its solution", len(members)
    if getattr(feature, "is_flag", False) and len(members) > 1:
        number = int((samples.column(name)[members] == is_high).sum())
        every = "both of its solutions" if number == 2 else f"all {number} of its solutions"
        subject = every if number == len(members) else f"{number} of its {len(members)} solutions"
    return subject + " " + _NUMBER.sub(r"\1" if number == 1 else r"\2", phrase)


def _written(answer: str | None) -> str:
    return answer if answer and _PLAIN.fullmatch(answer) else shown(answer)
