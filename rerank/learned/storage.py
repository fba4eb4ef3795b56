"""The file of a reranker: JSON with the weight and the meaning of each feature.

Version 1 has weights for answers only, under the key `checks`. Version 2 adds the model of single solutions, the
scope and the bounds of the risk.
"""

import json
import math
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

from quorum.errors import InputError
from quorum.models.model_folder import RERANKER
from quorum.reranking.learned.columns import column_feature
from quorum.reranking.learned.confidence import NONE_FEATURES
from quorum.reranking.learned.gain import Gain
from quorum.reranking.learned.risk import THRESHOLDS, RiskBounds
from quorum.reranking.learned.scope import Range, Scope, is_statistic
from quorum.reranking.learned.solution_features import SOLUTION_FEATURES
from quorum.reranking.learned.solution_model import SolutionModel
from quorum.reranking.learned.vote_features import meaning_of
from quorum.samples.fields.parse import shown
from quorum.samples.write import atomic_file

MAX_BYTES = 2**20
MAX_WEIGHT = 1e12
FEWER_SAMPLES = 0.75  # share of the samples that a file of version 1 learned from, down to which it is calibrated


@dataclass(frozen=True)
class StoredReranker:
    """What a reranker has learned.

    Attributes:
        weights: of each feature of answers, by name. With the votes alone, the majority wins.
        gain: what it adds to the majority vote.
        keeps_vote: whether the samples taught nothing, so that the majority always wins.
        learned_from: the number of problems and samples, the models, the prior, and a digest of the samples.
        solution_model: scores a single solution; None in a file of version 1.
        scope: where its confidence is calibrated.
        risk_bounds: the error rates of confident answers.
    """

    weights: dict[str, float]
    gain: Gain | None = None
    keeps_vote: bool = False
    learned_from: dict[str, Any] = field(default_factory=dict)
    solution_model: SolutionModel | None = None
    scope: Scope = field(default_factory=Scope)
    risk_bounds: RiskBounds = field(default_factory=RiskBounds)


def write_reranker(reranker: StoredReranker, path: Path) -> None:
    model = reranker.solution_model
    fields: dict[str, Any] = {
        "kind": RERANKER,
        "version": 1 if model is None else 2,
        "gain": None if reranker.gain is None else asdict(reranker.gain),
        "keeps_vote": reranker.keeps_vote,
        "learned_from": reranker.learned_from,
        "checks": {name: {"weight": weight, "meaning": _meaning(name)} for name, weight in reranker.weights.items()},
    }
    if model is not None:
        features = {name: {"weight": weight, "mean": model.means[name]} for name, weight in model.weights.items()}
        fields["solution"] = {"slope": model.slope, "intercept": model.intercept, "features": features}
        fields["scope"] = asdict(reranker.scope)
        fields["risk"] = {"thresholds": THRESHOLDS, "bounds": reranker.risk_bounds.by_size}
    with atomic_file(path) as file:
        file.write(json.dumps(fields, indent=1).encode() + b"\n")


def read_reranker(path: Path) -> StoredReranker:
    """Raises InputError if the file is no reranker, is damaged, or comes from a later version."""
    fields, remedy = _fields(path), f"Train it again: quorum train reranker SAMPLES -o {path}"
    if fields.get("version") not in (1, 2):
        raise InputError(f"{path} was made by another version of Quorum. {remedy}")
    try:
        return _reranker(fields)
    except ValueError as error:
        raise InputError(f"{path}: {error}. {remedy}") from None
    except KeyError, TypeError, AttributeError, OverflowError:
        raise InputError(f"{path} is damaged: a field is missing or has the wrong type. {remedy}") from None


def _reranker(fields: Mapping[str, Any]) -> StoredReranker:
    weights = _numbers(fields["checks"], "weight")
    for name in weights:
        if _meaning(name) is None:
            raise ValueError(f"this version of Quorum does not know the feature {shown(name)}")
    if not any(weight for name, weight in weights.items() if name not in NONE_FEATURES):
        raise ValueError("no feature of answers has a weight, so it would choose at random")
    learned_from = dict(fields.get("learned_from") or {})
    is_old = fields["version"] == 1
    return StoredReranker(
        weights=weights,
        gain=_gain(fields.get("gain")),
        keeps_vote=bool(fields.get("keeps_vote")),
        learned_from=learned_from,
        solution_model=None if is_old else _solution_model(fields["solution"]),
        scope=_old_scope(learned_from) if is_old else _scope(fields["scope"]),
        risk_bounds=RiskBounds() if is_old else _risk_bounds(fields["risk"]),
    )


def _solution_model(fields: Mapping[str, Any]) -> SolutionModel:
    features = fields["features"]
    for name in features:
        if name not in SOLUTION_FEATURES and column_feature(name) is None:
            raise ValueError(f"this version of Quorum does not know the feature {shown(name)} of solutions")
    slope, intercept = (_number(fields[name], f"the {name}") for name in ("slope", "intercept"))
    return SolutionModel(_numbers(features, "weight"), _numbers(features, "mean"), slope, intercept)


def _scope(fields: Mapping[str, Any]) -> Scope:
    ranges = {
        name: Range(**{key: _number(value, f"the range of {shown(name)}") for key, value in found.items()})
        for name, found in fields["ranges"].items()
        if is_statistic(name)
    }
    return Scope(int(fields["min_samples"]), int(fields["max_samples"]), tuple(map(str, fields["models"])), ranges)


def _risk_bounds(fields: Mapping[str, Any]) -> RiskBounds:
    found = {int(n): tuple(_number(x, "a bound of the risk") for x in row) for n, row in fields["bounds"].items()}
    if any(len(row) != len(THRESHOLDS) for row in found.values()):
        raise ValueError(f"there must be {len(THRESHOLDS)} bounds of the risk for each number of samples")
    return RiskBounds(found)


def _old_scope(learned_from: Mapping[str, Any]) -> Scope:
    """Version 1 learned from all samples of each problem, so it is calibrated for about that many."""
    if not learned_from.get("num_problems"):
        return Scope()
    n = learned_from.get("num_samples", 0) / learned_from["num_problems"]
    return Scope(math.ceil(FEWER_SAMPLES * n), math.ceil(n), tuple(map(str, learned_from.get("models", ()))))


def _gain(fields: Any) -> Gain | None:
    try:
        return Gain(**{name: value and value + 0 for name, value in fields.items()})
    except TypeError, AttributeError:
        return None


def _numbers(features: Mapping[str, Any], key: str) -> dict[str, float]:
    return {name: _number(fields[key], f"the {key} of {shown(name)}") for name, fields in features.items()}


def _number(value: object, what: str) -> float:
    if isinstance(value, bool) or not isinstance(value, int | float) or not abs(value) < MAX_WEIGHT:
        raise ValueError(f"{what} must be a number; got {shown(value)}")
    return float(value)


def _meaning(name: str) -> str | None:
    return NONE_FEATURES[name].meaning if name in NONE_FEATURES else meaning_of(name)


def _fields(path: Path) -> dict[str, Any]:
    if path.stat().st_size > MAX_BYTES:
        raise InputError(f"{path} is no reranker: it is larger than {MAX_BYTES // 2**20} MB.")
    try:
        fields = json.loads(path.read_bytes())
    except (ValueError, RecursionError) as error:
        raise InputError(f"{path} is no reranker: {error}") from None
    if not isinstance(fields, dict) or fields.get("kind") != RERANKER:
        raise InputError(f"{path} is no reranker. Train one: quorum train reranker SAMPLES -o {path}")
    return fields
