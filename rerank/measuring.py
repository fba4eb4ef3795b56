"""The accuracy of registered selectors, for reports. Strategies have formulas for that; a selector has to be run."""

from collections.abc import Sequence

import numpy as np

from quorum.reranking.choice import choose_answer, graded_set, is_correct
from quorum.reranking.estimators.estimates import Estimate
from quorum.reranking.grading import GradedProblem, has_scores
from quorum.reranking.selector import SELECTORS, Selector
from quorum.seeds import random_order


def selector_estimates(problems: Sequence[GradedProblem], *, seed: int) -> list[Estimate]:
    """Each registered selector at the largest n that all problems have. Those with more give one random subset."""
    sizes = {len(problem.candidates) for problem in problems}
    n, estimates = min(sizes), []
    for name, selector in SELECTORS.items():
        if has_scores(problems) or not selector.needs.scores:
            values = np.array([_is_right(selector, problem, n, seed) for problem in problems], dtype=np.float64)
            is_subset = np.array([len(problem.candidates) > n for problem in problems])
            error = float(np.sqrt(is_subset.sum() * values.var())) / len(problems)  # an upper bound
            estimates.append(Estimate(name, n, None, values, "exact" if len(sizes) == 1 else "monte-carlo", error))
    return estimates


def selectors_need_texts() -> bool:
    """Whether a report has to keep all solutions whole."""
    return any(selector.needs.texts for selector in SELECTORS.values())


def _is_right(selector: Selector, problem: GradedProblem, n: int, seed: int) -> bool:
    shuffled = sorted((c.sample for c in problem.candidates), key=random_order(seed, problem.problem.id))
    selection = choose_answer(selector, graded_set(problem, seed=seed, without=set(shuffled[n:]))).selection
    return selection is not None and bool(is_correct(problem, selection.cluster))
