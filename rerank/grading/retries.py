"""Notice problems that were sampled until a sample was right. Their later samples are no fair draws."""

import math
from collections.abc import Sequence

from quorum.reranking.grading.grade import GradedProblem

MAX_CHANCE = 0.01  # that the right samples come last by luck
MAX_EXCEPTIONS = 0.1  # share of the solved problems that go on, since the sampler's grader was not ours


def is_sampled_until_right(problems: Sequence[GradedProblem]) -> bool:
    """Whether problems end at their first right sample, and so have different numbers of samples."""
    solved = [problem.is_right for problem in problems if any(problem.is_right)]
    if len({len(grades) for grades in solved}) < 2:
        return False
    ended = [grades for grades in solved if not any(grades[:-1])]
    num_retried = sum(len(grades) > 1 for grades in ended)
    if len(solved) - len(ended) > MAX_EXCEPTIONS * num_retried:
        return False
    return -sum(math.log(len(grades)) for grades in ended) < math.log(MAX_CHANCE)


def retry_notes(problems: Sequence[GradedProblem]) -> list[str]:
    """A note with the accuracy of the first attempts, if the problems were sampled until a sample was right."""
    if not is_sampled_until_right(problems):
        return []
    first = sum(problem.is_right[0] for problem in problems) / len(problems)
    return [
        "Problems end at their first right sample, as when a sampler retries until it is right. That inflates Pass@1 "
        f"and the vote. **The first attempts are right on {first:.1%} of problems**; only that figure is fair."
    ]
