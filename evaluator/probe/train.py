"""Train a probe on graded samples. What the model caches for each solution is kept on disk.

Shapes: M solutions; L layers, F values of a layer; D numbers that describe a solution, K directions in which solutions
vary most.
"""

import hashlib
import json
import math
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import torch
from numpy.typing import NDArray
from safetensors.torch import load_file, save
from scipy.linalg import eigh
from scipy.special import expit
from sklearn.linear_model import LogisticRegression

from quorum.errors import InputError
from quorum.evaluator.calibration import EvaluatorCalibration, fit_platt
from quorum.evaluator.probe.model import ValueReader
from quorum.evaluator.training.graded_samples import CandidateGroup
from quorum.metrics import BoolArray, auroc_of, quality_intervals
from quorum.models.loading import full_name, load_model
from quorum.models.model_folder import MODEL_FILES, PROBE, ModelCard, content_digest, existing_folder, write_card
from quorum.samples.fields.chat import bare_solution
from quorum.samples.write import atomic_file
from quorum.types import FloatArray

CHANCE = 0.5  # the AUROC of scores that know nothing
TIMED_PROBLEMS = 5  # read before the time for all is estimated
MIN_MIXED = 30  # problems with both correct and incorrect solutions
VALUES = "values"  # folder of the cached values, one file per problem
MAX_DIRECTIONS = 512  # more do not rank solutions better, and take longer
STRENGTHS = (0.1, 0.3, 1.0, 3.0)  # of the regularization
MAX_ITERATIONS = 1000  # of the regression; it takes about 100
NUM_FOLDS = 10
NUM_INNER_FOLDS = 3  # to choose the regularization within each of these

Groups = NDArray[np.int64]  # the number of each solution's problem


@dataclass(frozen=True, slots=True, eq=False)
class ReadSolutions:
    """What a model caches for graded solutions.

    Attributes:
        model: its full name.
        keys: problem id and text of each solution.
        values_M: what `mean_values` returns for each; [M, 2, L, F].
        correct_M: whether it is correct.
        group_M: the number of its problem.
    """

    model: str
    keys: list[tuple[str, str]]
    values_M: torch.Tensor
    correct_M: BoolArray
    group_M: Groups


@dataclass(frozen=True, slots=True)
class TrainedProbe:
    """A probe, measured on solutions that it did not learn from.

    Attributes:
        held_out: scores by problem id and solution, from probes that learned from other problems only.
        auroc_within: how well these rank the solutions to a problem; 0.5 is chance.
        auroc_interval: its 95% interval.
    """

    held_out: dict[tuple[str, str], float]
    auroc_within: float
    auroc_interval: tuple[float, float]

    @property
    def is_useful(self) -> bool:
        """Whether the probe ranks solutions better than chance."""
        return self.auroc_interval[0] > CHANCE

    @property
    def summary(self) -> str:
        """How well the probe ranks solutions to problems that it did not learn from, and whether to use it."""
        low, high = self.auroc_interval
        quality = f"AUROC within problems: {self.auroc_within:.2f} (95% interval {low:.2f} to {high:.2f})"
        if self.is_useful:
            return f"{quality}, on problems that the probe did not learn from."
        return (
            f"The probe is no better than chance on problems that it did not learn from: don't use it. {quality}; "
            f"{CHANCE:g} is chance. Try more samples, or the model that wrote them."
        )


def train_probe(
    groups: Sequence[CandidateGroup],
    model: str,
    output: Path,
    *,
    device: str | None = None,
    on_problem: Callable[[], None] | None = None,
    on_estimate: Callable[[float], None] | None = None,
) -> TrainedProbe:
    """Read graded solutions with a frozen model, fit a probe, and write it to a folder.

    If the folder has values from an earlier call, only new problems are read.

    Args:
        groups: problems with graded solutions.
        model: the model to probe, best the one that sampled the solutions.
        output: the probe's folder.
        device: see `load_model`.
        on_problem: called after each problem that was read.
        on_estimate: called once, early on, with the seconds that reading the other problems will take.

    Raises:
        InputError: the samples are all correct or all incorrect, there are too few, or there is no such model.
    """
    _check(groups)
    read = read_solutions(groups, model, output / VALUES, device=device, on_problem=on_problem, on_estimate=on_estimate)
    directions = main_directions(read.values_M.flatten(1).numpy())
    fitted = fit_probe(directions, read.correct_M, read.group_M)
    scores_M = held_out_scores(directions, read.correct_M, read.group_M)
    calibration = EvaluatorCalibration(scores=fit_platt(scores_M, read.correct_M), num_problems=len(groups))
    held_out = [calibration.scores(score) for score in scores_M.tolist()]
    auroc = within_auroc(scores_M, read.correct_M, read.group_M)
    is_group = [read.group_M == group for group in np.unique(read.group_M)]
    interval = quality_intervals([(scores_M[own], read.correct_M[own]) for own in is_group], seed=0)
    tensors = {
        "weights": torch.from_numpy(fitted.weights_D).float().reshape(read.values_M.shape[1:]),
        "bias": torch.tensor(fitted.bias),
    }
    with atomic_file(output / PROBE) as file:
        file.write(save(tensors))
    card = ModelCard(
        kind="evaluator",
        probed_model=read.model,
        calibration=calibration.model_dump(),
        figures={"auroc_within": auroc, "num_problems": len(groups), "num_solutions": len(read.keys)},
    )
    write_card(card, output)
    return TrainedProbe(dict(zip(read.keys, held_out, strict=True)), auroc, interval["auroc_within"])


def read_solutions(
    groups: Sequence[CandidateGroup],
    model: str,
    folder: Path,
    *,
    device: str | None = None,
    on_problem: Callable[[], None] | None = None,
    on_estimate: Callable[[float], None] | None = None,
) -> ReadSolutions:
    """Read solutions with a frozen model, except for problems whose values are in the folder already."""
    loaded = load_model(model, device=device, has_precision_option=False)
    name = full_name(loaded.name)
    path = existing_folder(model)
    # The weights in a folder may have changed since the last call.
    version = name if path is None else content_digest(path, patterns=MODEL_FILES)
    reader = ValueReader(loaded)
    found = []
    start_s = time.monotonic()
    for number, group in enumerate(groups):
        if number == TIMED_PROBLEMS and on_estimate is not None:
            on_estimate((time.monotonic() - start_s) / number * (len(groups) - number))
        values = _values(reader, group, version, folder)
        found += [(group.id, c, v, number) for c, v in zip(group.candidates, values, strict=True) if v is not None]
        if on_problem is not None:
            on_problem()
    return ReadSolutions(
        model=name,
        keys=[(id_, candidate.text) for id_, candidate, _, _ in found],
        values_M=torch.stack([values for _, _, values, _ in found]).float(),
        correct_M=np.array([candidate.is_correct for _, candidate, _, _ in found]),
        group_M=np.array([number for *_, number in found]),
    )


def _check(groups: Sequence[CandidateGroup]) -> None:
    """Refuse data that teaches no ranking, before hours of reading."""
    kinds = {candidate.is_correct for group in groups for candidate in group.candidates}
    if len(kinds) == 1:
        kind = "correct" if True in kinds else "incorrect"
        raise InputError(f"all samples are {kind}, but a probe needs both kinds. Check the expected answers.")
    num_mixed = sum(group.is_mixed for group in groups)
    if num_mixed < MIN_MIXED:
        more = math.ceil((MIN_MIXED - num_mixed) * len(groups) / max(num_mixed, 1))
        raise InputError(
            f"only {num_mixed} of {len(groups):,} problems have both correct and incorrect solutions, but a probe "
            f"needs {MIN_MIXED}. Add samples of about {more:,} more problems."
        )


def _values(reader: ValueReader, group: CandidateGroup, version: str, folder: Path) -> list[torch.Tensor | None]:
    """The values of a problem's solutions, from the folder if they are there, or else from the model."""
    path = folder / f"{_digest(version, str(reader.model.dtype), group.problem)}.safetensors"
    stored = load_file(path) if path.is_file() else {}
    names = {candidate.text: _digest(bare_solution(candidate.text)) for candidate in group.candidates}
    new = [text for text, name in names.items() if name not in stored]
    read = zip(new, reader.values(group.problem, new), strict=True) if new else ()
    if found := {names[text]: values for text, values in read if values is not None}:
        stored |= found
        folder.mkdir(parents=True, exist_ok=True)
        with atomic_file(path) as file:
            file.write(save(stored))
    return [stored.get(name) for name in names.values()]


def _digest(*texts: str) -> str:
    return hashlib.sha256(json.dumps(texts).encode()).hexdigest()[:32]


@dataclass(frozen=True, slots=True)
class Directions:
    """The directions in which solutions vary most.

    Attributes:
        varied_MK: where each solution lies on them.
        axes_DK, mean_D: `varied_MK` is `(values_MD - mean_D) @ axes_DK`.
    """

    varied_MK: FloatArray
    axes_DK: FloatArray
    mean_D: NDArray[np.float32]


@dataclass(frozen=True, slots=True)
class FittedProbe:
    """A linear function whose sigmoid ranks solutions by their chance to be correct.

    Attributes:
        weights_D, bias: the function.
    """

    weights_D: FloatArray
    bias: float


def fit_probe(directions: Directions, correct_M: BoolArray, group_M: Groups) -> FittedProbe:
    """Fit a probe to the solutions of problems that have correct and incorrect ones. The others teach no ranking."""
    learns_M = _is_mixed(correct_M, group_M)
    best = _best(directions.varied_MK, correct_M, group_M, _folds(group_M), learns_M)
    weights_D = directions.axes_DK @ best.coef_[0]
    return FittedProbe(weights_D, float(best.intercept_[0] - directions.mean_D @ weights_D))


def held_out_scores(directions: Directions, correct_M: BoolArray, group_M: Groups) -> FloatArray:
    """Score each solution with a probe that learned from other problems only, which also chose its regularization."""
    varied_MK, fold_M, learns_M = directions.varied_MK, _folds(group_M), _is_mixed(correct_M, group_M)
    scores_M = np.zeros(len(correct_M))
    for fold in range(NUM_FOLDS):
        is_held_out = fold_M == fold
        best = _best(varied_MK, correct_M, group_M, fold_M, learns_M & ~is_held_out)
        scores_M[is_held_out] = expit(best.decision_function(varied_MK[is_held_out]))
    return scores_M


def within_auroc(scores_M: FloatArray, correct_M: BoolArray, group_M: Groups) -> float:
    """The AUROC of solutions to the same problem, averaged over problems with correct and incorrect ones."""
    # Called for thousands of small groups, for each of which scikit-learn takes 30 times as long.
    found = [auroc_of(scores_M[group_M == group], correct_M[group_M == group]) for group in np.unique(group_M)]
    return float(np.mean([auroc for auroc in found if auroc is not None]))


def _folds(group_M: Groups) -> Groups:
    """The number of each solution's fold. All solutions of a problem are in the same one."""
    groups, where_M = np.unique(group_M, return_inverse=True)
    return np.random.default_rng(0).permutation(len(groups))[where_M] % NUM_FOLDS


def _is_mixed(correct_M: BoolArray, group_M: Groups) -> BoolArray:
    """Whether each solution's problem has both correct and incorrect ones."""
    return np.isin(group_M, group_M[correct_M]) & np.isin(group_M, group_M[~correct_M])


def main_directions(values_MD: NDArray[np.float32]) -> Directions:
    """Find the directions in which solutions vary most, with every number scaled to the same variance.

    Source: principal component analysis, computed from the smaller of the two Gram matrices.
    """
    mean_D, scale_D = values_MD.mean(axis=0), values_MD.std(axis=0) + 1e-3
    scaled_MD = (values_MD - mean_D) / scale_D
    size = min(scaled_MD.shape)
    last = (max(0, size - MAX_DIRECTIONS), size - 1)
    if scaled_MD.shape[1] == size:
        _, directions_DK = eigh(scaled_MD.T @ scaled_MD, subset_by_index=last)
    else:
        squares_K, left_MK = eigh(scaled_MD @ scaled_MD.T, subset_by_index=last)
        is_real = squares_K > 1e-6 * squares_K[-1]
        directions_DK = scaled_MD.T @ (left_MK[:, is_real] / np.sqrt(squares_K[is_real]))
    varied_MK, axes_DK = scaled_MD @ directions_DK, directions_DK / scale_D[:, None]
    return Directions(varied_MK.astype(np.float64), axes_DK.astype(np.float64), mean_D)


def _best(
    varied_MK: FloatArray, correct_M: BoolArray, group_M: Groups, fold_M: Groups, learns_M: BoolArray
) -> LogisticRegression:
    """The regression with the strength of the regularization that ranks held-out solutions best."""
    inner_M = fold_M % NUM_INNER_FOLDS
    aurocs = []
    for strength in STRENGTHS:
        scores_M = np.zeros(len(correct_M))
        for fold in range(NUM_INNER_FOLDS):
            held_out_M = learns_M & (inner_M == fold)
            fitted = _fitted(varied_MK, correct_M, learns_M & (inner_M != fold), strength)
            scores_M[held_out_M] = fitted.decision_function(varied_MK[held_out_M])
        aurocs.append(within_auroc(scores_M[learns_M], correct_M[learns_M], group_M[learns_M]))
    best = STRENGTHS[int(np.argmax(aurocs))]
    return _fitted(varied_MK, correct_M, learns_M, best)


def _fitted(varied_MK: FloatArray, correct_M: BoolArray, rows_M: BoolArray, strength: float) -> LogisticRegression:
    """The lowest mean log loss plus `strength / 2` times the squared weights."""
    regression = LogisticRegression(alpha=strength * rows_M.sum(), max_iter=MAX_ITERATIONS)
    return regression.fit(varied_MK[rows_M], correct_M[rows_M])
