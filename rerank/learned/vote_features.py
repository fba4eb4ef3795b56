"""The features that compare an answer with the other solutions to its problem, and the table of all features.

Shapes: Q subsets, D draws, A answers, E entries of lists, F features; `subsets.py` has an example.
"""

from collections.abc import Sequence
from typing import Any

import numpy as np

from quorum.reranking.estimators.exact import IntArray
from quorum.reranking.learned.columns import ColumnFeature, column_feature
from quorum.reranking.learned.feature import Feature
from quorum.reranking.learned.solution_features import ANSWER_FEATURES, SOLUTION_FEATURES
from quorum.reranking.learned.subsets import TrainingSubsets, count_pairs
from quorum.types import FloatArray

VOTES = ("log_votes", "share")


def _answers(subsets: TrainingSubsets) -> tuple[IntArray, IntArray]:
    """The subset and the id of the value of each answer."""
    return subsets.subset_A, subsets.samples.value_id_S[subsets.sample_A]


def _far_off(subsets: TrainingSubsets) -> FloatArray:
    value_D = subsets.samples.value_S[subsets.sample_D]
    sorted_D = value_D[np.lexsort((value_D, subsets.subset_D))]  # NaN comes last
    num_numbers_Q = np.bincount(subsets.subset_D[~np.isnan(value_D)], minlength=len(subsets.sizes_Q))
    median_Q = sorted_D[subsets.sizes_Q.cumsum() - subsets.sizes_Q + num_numbers_Q // 2]
    ratio_A = (abs(value_D[subsets.first_draw_A]) + 0.5) / (abs(median_Q[subsets.subset_A]) + 0.5)
    distance_A: FloatArray = np.nan_to_num(abs(np.log(ratio_A))).clip(max=5)
    return distance_A


def _on_the_way(subsets: TrainingSubsets) -> FloatArray:
    draw_E, id_E = subsets.entries(subsets.samples.intermediate)
    return count_pairs(_answers(subsets), among=(subsets.subset_D[draw_E], id_E)) / subsets.subset_size_A


def _corrected_votes(subsets: TrainingSubsets) -> FloatArray:
    id_D, (_, id_A) = subsets.samples.corrected_id_S[subsets.sample_D], _answers(subsets)
    own_A = count_pairs((np.arange(len(id_A)), id_A), among=(subsets.group_D, id_D))
    return (count_pairs(_answers(subsets), among=(subsets.subset_D, id_D)) - own_A) / subsets.subset_size_A


def _rounded_votes(subsets: TrainingSubsets) -> FloatArray:
    draw_E, id_E = subsets.entries(subsets.samples.roundings)
    return count_pairs(_answers(subsets), among=(subsets.subset_D[draw_E], id_E)) / subsets.subset_size_A


def _share_of_others(subsets: TrainingSubsets, draws: IntArray, ids: IntArray) -> FloatArray:
    """The share of the solutions with other answers that mention a number; 0 if none with the draw's answer does."""
    draw_E, id_E = subsets.entries(subsets.samples.mentioned)
    subset_D, group_D = subsets.subset_D, subsets.group_D
    everywhere = count_pairs((subset_D[draws], ids), among=(subset_D[draw_E], id_E))
    inside = count_pairs((group_D[draws], ids), among=(group_D[draw_E], id_E))
    num_others = subsets.sizes_Q[subset_D[draws]] - np.bincount(group_D)[group_D[draws]]
    return np.asarray(np.where(inside > 0, everywhere - inside, 0.0) / np.maximum(num_others, 1))


def _shared_numbers(subsets: TrainingSubsets) -> FloatArray:
    distinctive = subsets.samples.distinctive
    draw_E, id_E = subsets.entries(distinctive)
    sums_D = subsets.draw_sum(draw_E, _share_of_others(subsets, draw_E, id_E))
    return subsets.centered_mean(sums_D / np.maximum(distinctive.sizes_S[subsets.sample_D], 1))


def _agreement(subsets: TrainingSubsets) -> FloatArray:
    intermediate = subsets.samples.intermediate
    draw_E, id_E = subsets.entries(intermediate)
    results = subsets.subset_D[draw_E], id_E
    num_pairs_D = intermediate.sizes_S[subsets.sample_D] * (subsets.sizes_Q[subsets.subset_D] - 1)
    agreeing_D = subsets.draw_sum(draw_E, count_pairs(results, among=results) - 1)
    return subsets.centered_mean(agreeing_D / np.maximum(num_pairs_D, 1))


def _passes_others(subsets: TrainingSubsets) -> FloatArray:
    draw_E, id_E = subsets.entries(subsets.samples.intermediate)
    votes = subsets.subset_D, subsets.samples.value_id_S[subsets.sample_D]
    passed_D = subsets.draw_sum(draw_E, count_pairs((subsets.subset_D[draw_E], id_E), among=votes))
    return subsets.centered_mean(passed_D / subsets.sizes_Q[subsets.subset_D])


_ENTRIES: tuple[Feature[TrainingSubsets, FloatArray], ...] = (
    Feature(
        "log_votes",
        "the logarithm of the number of solutions with this answer",
        lambda subsets: np.log(subsets.votes_A),
        needs_text=False,
    ),
    Feature(
        "share",
        "the share of the solutions with this answer",
        lambda subsets: subsets.votes_A / subsets.subset_size_A,
        needs_text=False,
    ),
    Feature(
        "far_off",
        "how far the answer is from the median answer, as the logarithm of their ratio",
        _far_off,
        high="it is far from the other answers",
        needs_text=False,
    ),
    Feature(
        "rounded_votes",
        "the share of solutions whose answer is this one before rounding",
        _rounded_votes,
        low="other answers round to {chosen}",
        needs_text=False,
    ),
    Feature(
        "on_the_way",
        "the share of solutions that have this answer as an intermediate result",
        _on_the_way,
        high="other solutions find it on the way and go on",
        low="other solutions find {chosen} on the way",
    ),
    Feature(
        "corrected_votes",
        "the share of solutions that give this answer once their wrong calculations are corrected",
        _corrected_votes,
        low="other solutions give {chosen} once their wrong calculations are corrected",
    ),
    Feature(
        "mentioned",
        "the share of solutions with other answers that mention this one",
        lambda subsets: _share_of_others(
            subsets, subsets.first_draw_A, subsets.samples.unsigned_id_S[subsets.sample_A]
        ),
        high="other solutions mention it and end elsewhere",
    ),
    Feature(
        "agreement",
        "the share of other solutions that find the same intermediate results",
        _agreement,
        low="fewer other solutions share its intermediate results",
    ),
    Feature(
        "passes_others",
        "the share of solutions whose answer is an intermediate result of this one",
        _passes_others,
    ),
    Feature(
        "shared_numbers",
        "the share of solutions with other answers that mention the same numbers",
        _shared_numbers,
        is_retired=True,
    ),
)
VOTE_FEATURES = {feature.name: feature for feature in _ENTRIES}
_OF_ANSWERS = frozenset(feature.name for feature in ANSWER_FEATURES)


def feature_names(*, has_texts: bool) -> list[str]:
    """The features that a new reranker learns from, beside columns."""
    features: tuple[Any, ...] = (*VOTE_FEATURES.values(), *SOLUTION_FEATURES.values())
    return [f.name for f in features if not f.is_retired and (has_texts or not f.needs_text)]


def meaning_of(name: str) -> str | None:
    """What a feature of answers measures; None if there is no such feature."""
    feature = VOTE_FEATURES.get(name) or SOLUTION_FEATURES.get(name) or column_feature(name)
    return None if feature is None else feature.meaning


def answer_table(subsets: TrainingSubsets, names: Sequence[str]) -> FloatArray:
    """The features of each answer; (A, F).

    A feature of texts is the mean over the solutions with the answer, less the mean over all solutions of the subset.
    """
    table_AF = np.empty((len(subsets.votes_A), len(names)), order="F")
    for f, name in enumerate(names):
        if name in VOTE_FEATURES:
            table_AF[:, f] = VOTE_FEATURES[name].function(subsets)
        elif name in _OF_ANSWERS:
            table_AF[:, f] = subsets.samples.column(name)[subsets.sample_A]
        elif (feature := column_feature(name)) is not None:
            table_AF[:, f] = _pooled(subsets, feature)
        else:
            table_AF[:, f] = subsets.centered_mean(subsets.samples.column(name)[subsets.sample_D])
    return table_AF


def _pooled(subsets: TrainingSubsets, feature: ColumnFeature) -> FloatArray:
    """A missing value counts as the mean of its subset."""
    values_D = subsets.samples.column(feature.name)[subsets.sample_D]
    is_known_D = ~np.isnan(values_D)
    share_known_Q = subsets.subset_mean(is_known_D.astype(float))
    mean_Q = subsets.subset_mean(np.where(is_known_D, values_D, 0.0)) / np.where(share_known_Q > 0, share_known_Q, 1)
    values_D = np.where(is_known_D, values_D, mean_Q[subsets.subset_D])
    if feature.pooling == "sum":
        return subsets.answer_sum(values_D) / subsets.subset_size_A
    if feature.pooling == "max":
        return subsets.answer_max(values_D) - mean_Q[subsets.subset_A]
    return subsets.centered_mean(values_D)
