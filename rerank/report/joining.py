"""Find the problems that several runs share: by id where their questions agree, and otherwise by the question."""

from collections.abc import Collection, Mapping, Sequence
from contextlib import closing

from quorum.answers import cluster
from quorum.answers.policy import Policy
from quorum.errors import InputError
from quorum.reranking.display.numbers import counted
from quorum.reranking.grading.reference_index import BY_QUESTION, References
from quorum.reranking.report.runs import Run
from quorum.samples.fields.parse import shown
from quorum.types import Problem

Problems = Mapping[str, Problem]  # by id


def joined(runs: Sequence[Run], *, intersection: bool, policy: Policy) -> tuple[list[Run], list[str]]:
    """The runs with the ids of the first one, and the ids of the problems that all have.

    Args:
        intersection: accept problems that only some runs have.
        policy: decides whether two spellings of an expected answer are the same.

    Raises:
        InputError: the runs have different problems, or different expected answers.
    """
    first = runs[0]
    runs = [first, *(_with_ids_of(first, other, policy) for other in runs[1:])]
    ids = [i for i in first.problems if all(i in run.problems for run in runs)]
    if not ids:
        raise InputError(
            f"{' and '.join(run.name for run in runs)} have no problem id in common, and no question either. Compare "
            "samples of the same problems."
        )
    if not intersection and any(len(run.problems) > len(ids) for run in runs):
        shared, others = ("both", "only") if len(runs) == 2 else ("all", "more")
        counts = ", ".join(f"{len(run.problems) - len(ids)} {others} in {run.name}" for run in runs)
        raise InputError(
            f"the runs have different problems: {len(ids)} in {shared}, {counts}. Use --intersection to compare on the "
            f"{len(ids)} common ones."
        )
    return runs, ids


def _with_ids_of(first: Run, other: Run, policy: Policy) -> Run:
    ids = _matches(first.problems, other.problems, policy)
    num_moved = sum(own != new for own, new in ids.items())
    if not num_moved:  # the ids mean the same in both runs, so another question under one of them is a mistake
        _check_questions(first, other, matched=ids)
    for own, new in ids.items():
        expected, found = first.problems[new].expected_answer, other.problems[own].expected_answer
        if not _same_answer(expected, found, policy):
            raise InputError(
                f"the expected answer of problem {shown(new)} is {shown(expected)} in {first.name}, but {shown(found)} "
                f"in {other.name}. Correct one of them."
            )
    if not num_moved:
        return other
    note = f"Joined {counted(num_moved, 'problem')} with those of {first.name} by the question, because the ids differ."
    return other.with_ids({i: ids.get(i, f"{i} of {other.name}") for i in other.problems}, note=note)


def _matches(first: Problems, other: Problems, policy: Policy) -> dict[str, str]:
    """For each problem of the other run that the first has too, its id there. No problem is matched twice."""
    ids = {i: i for i in other if i in first and _may_be_same(first[i].text, other[i].text)}
    for match in (_by_words, _in_prompts):
        taken = set(ids.values())
        free = {i: problem for i, problem in first.items() if i not in taken and problem.text}
        unmatched = {i: problem for i, problem in other.items() if i not in ids and problem.text}
        if free and unmatched:
            ids |= match(free, unmatched, policy)
    return ids


def _may_be_same(first: str, second: str) -> bool:
    return not first or not second or first.split() == second.split()


def _by_words(first: Problems, other: Problems, policy: Policy) -> dict[str, str]:
    """Match equal questions. Of those that repeat, such as "Find x in the figure", the expected answer must agree."""
    by_words: dict[str, list[str]] = {}
    for i, problem in first.items():
        by_words.setdefault(" ".join(problem.text.split()), []).append(i)
    repeated = {words for words, group in by_words.items() if len(group) > 1}
    ids = {}
    for i, problem in other.items():
        words = " ".join(problem.text.split())
        for match in by_words.get(words, ()):
            if words not in repeated or _same_answer(first[match].expected_answer, problem.expected_answer, policy):
                ids[i] = match
                by_words[words].remove(match)
                break
    return ids


def _in_prompts(first: Problems, other: Problems, policy: Policy) -> dict[str, str]:
    """Match the questions of one run with the prompts of the other that ask them, if the expected answers agree."""
    pairs = [*_asked(first, prompts=other), *((own, new) for new, own in _asked(other, prompts=first))]
    agreeing = {
        new: own for own, new in pairs if _same_answer(first[new].expected_answer, other[own].expected_answer, policy)
    }
    return {own: new for new, own in agreeing.items()}


def _asked(questions: Problems, *, prompts: Problems) -> list[tuple[str, str]]:
    """The ids of prompts, each with that of the question that it asks."""
    ids = list(questions)
    numbered = (Problem(i, questions[i].text, expected_answer=str(number)) for number, i in enumerate(ids))
    with closing(References(numbered)) as index:
        matches = {i: index.find(i, problem.text) for i, problem in prompts.items()}
    return [(i, ids[int(match.answer)]) for i, match in matches.items() if match.answer and match.way == BY_QUESTION]


def _check_questions(first: Run, other: Run, *, matched: Collection[str]) -> None:
    i = next((i for i in first.problems if i in other.problems and i not in matched), None)
    if i is not None:
        raise InputError(
            f"problem {shown(i)} is {shown(first.problems[i].text)} in {first.name}, but "
            f"{shown(other.problems[i].text)} in {other.name}. Use different ids for different problems."
        )


def _same_answer(first: str | None, second: str | None, policy: Policy) -> bool:
    if first is None or second is None or first == second:
        return first == second
    return cluster([first, second], policy=policy) == [0, 0]
