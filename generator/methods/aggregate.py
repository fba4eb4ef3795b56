"""Recursive self-aggregation: each new solution reads a few of the last round. Source: arXiv:2509.26626."""

from collections.abc import Sequence
from random import Random

from quorum.generator.methods.method import Attempt, Method, Task

NUM_PARENTS = 4  # the paper's K

_QUESTION = """\
{problem}

Here are some attempts at this problem. Any of them may be wrong.

{attempts}

Find out where they differ and which is right there. Then write one complete solution that stands by itself. If all \
attempts are wrong, try another way."""


def aggregate(problem: str, rounds: Sequence[Sequence[Attempt]], n: int, random: Random) -> list[Task]:
    last = rounds[-1]
    return [_task(problem, random.sample(last, min(NUM_PARENTS, len(last)))) for _ in range(n)]


def _task(problem: str, parents: Sequence[Attempt]) -> Task:
    attempts = "\n\n".join(f"<attempt>\n{parent.text}\n</attempt>" for parent in parents)
    return Task(_QUESTION.format(problem=problem, attempts=attempts), tuple(parent.sample for parent in parents))


AGGREGATE = Method("aggregate", aggregate)
