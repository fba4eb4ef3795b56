"""The results of the rounds: metrics of each model with intervals, and paired comparisons."""

import math
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from functools import cached_property
from pathlib import Path
from typing import Any

import numpy as np

from quorum.pipelines.self_training.plan import Round
from quorum.pipelines.self_training.recipe import SelfTrainingRecipe
from quorum.pipelines.self_training.selection import HINTED
from quorum.pipelines.stages import Stage, StageResult
from quorum.reranking.estimators.estimates import Estimate, Metric, estimate, summarise, with_greedy
from quorum.reranking.estimators.intervals import AdjustedComparison, compare_all
from quorum.reranking.grading.grade import Graded, GradedProblem, grade_rows
from quorum.reranking.report.difficulty import BUCKETS, bucket_of
from quorum.samples import read_rows
from quorum.types import FloatArray

PASS_SIZES = (1, 2, 5, 10, 20, 50, 100)  # k of the Pass@k curve, for which there are enough samples
_Z = 1.959963984540054  # of a 95% normal interval


@dataclass(frozen=True)
class MeasuredSamples:
    """Graded samples of one model."""

    graded: Graded
    seed: int

    @cached_property
    def estimates(self) -> list[Estimate]:
        """The mean over samples, greedy Pass@1, Pass@k for PASS_SIZES and all samples, and Maj1 of all samples."""
        n = min(len(problem.candidates) for problem in self.graded.problems)
        sizes = sorted({size for size in PASS_SIZES if size <= n} | {n})
        estimates = estimate(self.graded.problems, sample_sizes=sizes, ks=(), top_ns=(), seed=self.seed)
        wanted = [e for e in estimates if e.name == "pass" or (e.name == "maj1" and e.n == n > 1)]
        mean = Estimate("mean", 1, None, correct_shares(self.graded.problems), "exact", 0.0)
        others = [e for e in with_greedy(wanted, self.graded.greedy) if e.name != "mean"]
        return [mean, *(e for e in others if e.estimator == "greedy" or (e.name, e.n) != ("pass", 1))]

    def metrics(self) -> list[Metric]:
        return summarise(self.estimates, seed=self.seed)


@dataclass(frozen=True)
class Change(AdjustedComparison):
    """How a metric differs between two models on the same problems; `after` is compared with `before`."""

    name: str
    n: int
    before: float
    after: float


@dataclass(frozen=True)
class BucketChange:
    """The change of the share of correct samples on problems of similar difficulty; None without problems."""

    bucket: str
    num_problems: int
    change: Change | None


@dataclass(frozen=True)
class Gap:
    """The share of correct samples on training problems minus that on test problems, with a 95% normal interval."""

    value: float
    low: float
    high: float


def measure(path: Path, *, seed: int) -> MeasuredSamples:
    """Read graded samples."""
    return MeasuredSamples(grade_rows(read_rows([path]), workers=1, page_bytes=0), seed)


def correct_shares(problems: Sequence[GradedProblem], *, every: slice = slice(None)) -> FloatArray:
    """The share of correct samples of each problem, [num_problems], over a slice of its samples."""
    return np.array(
        [np.mean(p.is_right[every]) for p in problems],
        dtype=np.float64,
    )


def changes(before: MeasuredSamples, after: MeasuredSamples) -> list[Change]:
    """The change of every metric that both models have."""
    pairs = [(a, b) for a in after.estimates for b in before.estimates if (a.name, a.n, a.k) == (b.name, b.n, b.k)]
    return _changes([(b.name, b.n, b.values, a.values) for a, b in pairs], seed=after.seed)


def changes_by_difficulty(before: MeasuredSamples, after: MeasuredSamples) -> list[BucketChange]:
    """The gain on easy to very hard problems.

    Every other sample of `before` decides how hard a problem is, and the others measure its accuracy. Otherwise
    problems that were merely unlucky would be called hard and then seem to gain.

    Source: the buckets of section 5.2, arXiv:2312.06585, which uses the same samples for both.
    """
    names = [bucket_of(share) for share in correct_shares(before.graded.problems, every=slice(0, None, 2))]
    old = correct_shares(before.graded.problems, every=slice(1, None, 2))
    new = correct_shares(after.graded.problems)
    inside = {name: np.array([bucket == name for bucket in names]) for name in BUCKETS}
    filled = [name for name in BUCKETS if inside[name].any()]
    changes = _changes([("mean", 1, old[inside[name]], new[inside[name]]) for name in filled], seed=after.seed)
    by_name = dict(zip(filled, changes, strict=True))
    return [BucketChange(name, int(inside[name].sum()), by_name.get(name)) for name in BUCKETS]


def mean_tokens(measured: MeasuredSamples) -> float | None:
    """The mean length of the samples in tokens; None if a length is missing."""
    lengths = [candidate.num_tokens for problem in measured.graded.problems for candidate in problem.candidates]
    known = [length for length in lengths if length is not None]
    return sum(known) / len(known) if len(known) == len(lengths) else None


def gap(seen: MeasuredSamples, test: MeasuredSamples) -> Gap:
    """How much better a model is on problems that it was trained on."""
    first, second = correct_shares(seen.graded.problems), correct_shares(test.graded.problems)
    value = float(first.mean() - second.mean())
    error = math.sqrt(sum(float(x.var(ddof=1)) / len(x) if len(x) > 1 else 0.25 for x in (first, second)))
    return Gap(value, value - _Z * error, value + _Z * error)


def validation_accuracy(each: Round, done: Mapping[str, StageResult], *, seed: int) -> float | None:
    """The share of correct samples on the validation problems, or None without validation."""
    stage = each.evaluated.get("validation")
    if stage is None:
        return None
    return float(correct_shares(measure(done[stage.name].output, seed=seed).graded.problems).mean())


def best_round(accuracies: Sequence[float | None]) -> int:
    """The round with the highest validation accuracy. Ties go to the first; without validation, it is the last."""
    known = [(accuracy, -number) for number, accuracy in enumerate(accuracies) if accuracy is not None]
    return -max(known)[1] if known else len(accuracies) - 1


def best_trained_round(accuracies: Sequence[float | None]) -> int:
    """The best round after the base model, which is compared with the base model even if that one wins."""
    return best_round(accuracies[1:]) + 1


def should_stop(accuracies: Sequence[float | None], patience: int | None) -> bool:
    """Whether the last `patience` rounds brought no improvement."""
    return patience is not None and len(accuracies) - 1 - best_round(accuracies) >= patience


def analyse(
    recipe: SelfTrainingRecipe,
    rounds: Sequence[Round],
    done: Mapping[str, StageResult],
    *,
    chosen: int,
    compared: int,
    transfer: Mapping[int, Stage],
    folder: Path,
) -> dict[str, Any]:
    """The whole analysis as JSON values.

    Args:
        chosen: the round whose model is the result.
        compared: the round that is compared with the base model.
        transfer: graded samples of another family of problems, by round; may be empty.
        folder: of the run; paths are relative to it.
    """
    base, best = (
        measure(done[rounds[number].evaluated["test"].name].output, seed=recipe.seed) for number in (0, compared)
    )
    result: dict[str, Any] = {
        "method": recipe.method,
        "chosen_round": chosen,
        "compared_round": compared,
        "num_test_problems": len(base.graded.problems),
        "rounds": [_round(each, done, seed=recipe.seed, folder=folder) for each in rounds],
        "test": [asdict(change) for change in changes(base, best)],
        "difficulty": None,
        "transfer": None,
    }
    if min(len(problem.candidates) for problem in base.graded.problems) > 1:
        result["difficulty"] = [asdict(change) for change in changes_by_difficulty(base, best)]
    if transfer:
        before, after = (measure(done[transfer[number].name].output, seed=recipe.seed) for number in (0, compared))
        result["transfer"] = [asdict(change) for change in changes(before, after)]
    return result


def _changes(pairs: Sequence[tuple[str, int, FloatArray, FloatArray]], *, seed: int) -> list[Change]:
    """Changes of (name, n, values before, values after)."""
    comparisons = compare_all([(after, before) for _, _, before, after in pairs], seed=seed)
    return [
        Change(**asdict(comparison), name=name, n=n, before=float(before.mean()), after=float(after.mean()))
        for (name, n, before, after), comparison in zip(pairs, comparisons, strict=True)
    ]


def _round(each: Round, done: Mapping[str, StageResult], *, seed: int, folder: Path) -> dict[str, Any]:
    measured = {name: measure(done[stage.name].output, seed=seed) for name, stage in each.evaluated.items()}
    samples = {"samples": each.samples, "written": each.written, "kept": each.kept}
    files = {"model": each.model, "samples": each.samples, "kept": each.kept}
    return {
        "round": each.number,
        **{name: None if stage is None else _counts(done[stage.name].output) for name, stage in samples.items()},
        **{name: [asdict(metric) for metric in measurement.metrics()] for name, measurement in measured.items()},
        "gap": asdict(gap(measured["seen"], measured["test"])) if "seen" in measured else None,
        "test_tokens": mean_tokens(measured["test"]),
        "files": {
            name: str(done[source.name].output.relative_to(folder)) if isinstance(source, Stage) else source
            for name, source in files.items()
        },
    }


def _counts(path: Path) -> dict[str, int]:
    """Numbers of rows, correct rows, rows written with a hint, problems and solved problems."""
    rows = list(read_rows([path])) if path.stat().st_size else []
    correct = [row for row in rows if row.symbolic_correct]
    return {
        "rows": len(rows),
        "correct": len(correct),
        "hinted": sum(bool((row.model_extra or {}).get(HINTED)) for row in rows),
        "problems": len({row.id for row in rows}),
        "solved": len({row.id for row in correct}),
    }
