"""How accurate each model is, where several wrote the samples."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from quorum.metrics import auroc_of
from quorum.reranking.grading.grade import GradedProblem

MAX_MODELS = 50


@dataclass(frozen=True, slots=True)
class ModelAccuracy:
    """The share of a model's samples that are correct, on the `num_problems` problems that it has samples for."""

    model: str
    num_samples: int
    accuracy: float
    num_problems: int


def model_accuracies(problems: Sequence[GradedProblem]) -> tuple[ModelAccuracy, ...]:
    """The models by accuracy, the best first.

    Empty if no problem has samples of two models, or if there are more names than a report can list.
    """
    names = [{c.model for c in p.candidates if c.model is not None} for p in problems]
    if max(map(len, names), default=0) < 2 or len(set().union(*names)) > MAX_MODELS:
        return ()
    num_samples, num_correct = Counter[str](), Counter[str]()
    for problem in problems:
        for candidate, is_right in zip(problem.candidates, problem.is_right, strict=True):
            if candidate.model is not None:
                num_samples[candidate.model] += 1
                num_correct[candidate.model] += is_right
    num_problems = Counter(model for models in names for model in models)
    found = [
        ModelAccuracy(model, number, num_correct[model] / number, num_problems[model])
        for model, number in num_samples.items()
    ]
    return tuple(sorted(found, key=lambda m: (-m.accuracy, m.model)))


def auroc_of_models(problems: Sequence[GradedProblem], models: Sequence[ModelAccuracy]) -> float | None:
    """The AUROC within problems of a score that only knows which model wrote a sample.

    An evaluator that does not exceed it has learned to recognize a model, not a correct solution. None if there are not
    several models, or no problem has both correct and incorrect samples.
    """
    score_of = {m.model: m.accuracy for m in models}
    found = []
    for problem in problems if models else ():
        kept = [i for i, candidate in enumerate(problem.candidates) if candidate.model is not None]
        scores = np.array([score_of[str(problem.candidates[i].model)] for i in kept])
        correct = np.array([problem.is_right[i] for i in kept])
        if len(kept) and (auroc := auroc_of(scores, correct)) is not None:
            found.append(auroc)
    return float(np.mean(found)) if found else None
