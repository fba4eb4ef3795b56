"""Refinement: the best solutions so far are rewritten, each with its critique. Source: DeepSeekMath-V2, 2511.22570."""

import math
from collections.abc import Sequence
from random import Random

from quorum.generator.methods.method import Attempt, Method, Task

REWRITES = 2  # of each solution that is kept

_QUESTION = """\
{problem}

Here is an attempt at this problem{and_review}. Do not trust {what}.

<attempt>
{attempt}
</attempt>
{review}
Check each step, keep what is right, and correct what is wrong. Write one complete solution that stands by itself."""


def refine(problem: str, rounds: Sequence[Sequence[Attempt]], n: int, random: Random) -> list[Task]:
    """Solutions of all rounds compete. Of equal scores, the later round wins, then the more frequent answer."""
    ranks = {a: (a.score or 0.0, number, a.num_votes, random.random()) for number, r in enumerate(rounds) for a in r}
    best = sorted(ranks, key=ranks.__getitem__, reverse=True)[: math.ceil(n / REWRITES)]
    return [_task(problem, best[number % len(best)]) for number in range(n)]


def _task(problem: str, parent: Attempt) -> Task:
    question = _QUESTION.format(
        problem=problem,
        attempt=parent.text,
        and_review=", and a review of it" if parent.critique else "",
        what="either" if parent.critique else "it",
        review=f"\n<review>\n{parent.critique}\n</review>\n" if parent.critique else "",
    )
    return Task(question, (parent.sample,))


REFINE = Method("refine", refine, needs_critiques=True)
