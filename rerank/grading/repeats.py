"""Join the copies of a problem that a file lists under several ids, as tools do to sample a benchmark k times.

Counted separately, copies have no vote, and their intervals are too narrow.
"""

from collections.abc import Sequence
from dataclasses import fields, replace

from quorum.reranking.grading.collect import ProblemRows

MIN_COPIES = 0.1  # share of all problems; many benchmarks hold a few duplicates by accident
MIN_PERIOD = 4  # different expected answers in a sequence that repeats


def join_repeats(problems: Sequence[ProblemRows]) -> tuple[list[ProblemRows], list[str]]:
    """The problems with their copies as further samples, and a note if there are copies.

    Copies have the same text and the same expected answer. A text that has several expected answers, such as "Find x
    in the figure", does not identify a problem.

    Args:
        problems: in the order of their ids. The first copy gives its id to the others.
    """
    by_text: dict[str, list[ProblemRows]] = {}
    for problem in problems:
        by_text.setdefault(problem.text, []).append(problem)
    groups = [
        group for text, group in by_text.items() if text and len(group) > 1 and len({p.expected for p in group}) == 1
    ]
    num_copies = sum(len(group) - 1 for group in groups)
    if len(groups) < 2 or num_copies < MIN_COPIES * len(problems):
        return list(problems), _periodic_note(problems) if by_text.keys() == {""} else []
    found = f"{len(groups):,} problems appear {_times(groups)} times each, under different ids"
    if all(len(group[0].candidates) > 1 and len({p.answers for p in group}) == 1 for group in groups):
        return list(problems), [f"{found} and with the same answers. Remove the copies: the intervals are too narrow."]
    for first, *copies in groups:
        for copy in copies:
            _add_samples(first, copy)
    joined = {problem.id for group in groups for problem in group[1:]}
    kept = [problem for problem in problems if problem.id not in joined]
    return kept, [f"{found}. Their copies count as further samples: {len(kept):,} problems, not {len(problems):,}."]


def _times(groups: Sequence[Sequence[ProblemRows]]) -> str:
    low, high = min(map(len, groups)), max(map(len, groups))
    return f"{low}" if low == high else f"{low} to {high}"


def _add_samples(problem: ProblemRows, copy: ProblemRows) -> None:
    """Move everything that is known about each sample of a copy, under the next free sample indices."""
    start = max(problem.candidates) + 1
    for name in (field.name for field in fields(copy)):
        values = getattr(copy, name)
        if name == "candidates":
            values = {sample: replace(candidate, sample=start + sample) for sample, candidate in values.items()}
        if isinstance(values, dict):
            getattr(problem, name).update({start + sample: value for sample, value in values.items()})
        elif isinstance(values, set):
            getattr(problem, name).update(start + sample for sample in values)
        if isinstance(values, dict | set):
            getattr(copy, name).clear()


def _periodic_note(problems: Sequence[ProblemRows]) -> list[str]:
    """A note if problems without texts have expected answers that repeat, as a whole list or one by one."""
    answers = [problem.expected for problem in problems]
    if len(set(answers)) < MIN_PERIOD:
        return []
    for size in (size for size in range(2, len(answers) // 2 + 1) if len(answers) % size == 0):
        is_cycle = answers[size:] == answers[:-size]
        if is_cycle or all(answer == answers[i - i % size] for i, answer in enumerate(answers)):
            number = size if is_cycle else len(answers) // size
            return [
                f"The expected answers repeat as if {number:,} problems were listed {len(answers) // number:,} times "
                "each. If so, the intervals are too narrow and the vote is missing: give the copies of a problem one "
                "id, or add its text to the rows."
            ]
    return []
