"""Compare answers: grade one against the expected answer, or cluster many.

Every answer has a canonical key that depends only on its own text and the policy. Two answers are equal when their
keys are equal, so equality is reflexive, symmetric and transitive by construction.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum

from quorum.answers.comparing.asked import as_asked, as_graded
from quorum.answers.comparing.keys import Canonical, canonical
from quorum.answers.comparing.tolerance import is_within
from quorum.answers.policy import Policy


def is_correct(answer: str | None, *, problem: str, expected: str, policy: Policy = Policy()) -> bool:
    """Whether an answer to a problem equals the expected one, both read as the problem asks for them."""
    if answer is None:
        return False
    answer, expected = as_graded(answer, problem, expected), as_asked(expected, problem, expected=expected)
    return grade(candidate=answer, expected=expected, policy=policy) is Grade.EQUAL


class Grade(Enum):
    """The result of comparing a candidate's answer with the expected answer."""

    EQUAL = "equal"
    UNEQUAL = "unequal"
    UNKNOWN = "unknown"


@dataclass(frozen=True, slots=True)
class Grouping:
    """The answers to one problem, grouped by equivalence.

    Attributes:
        labels: a cluster number per answer, numbered by first appearance; None for no answer.
        correct: the cluster that equals the expected answer; None if there is none.
        num_unknown: number of answers that could not be compared with the expected answer. They count as wrong.
        grades: one per answer, unless exactly those of the cluster `correct` are right; see `group_answers`.
    """

    labels: tuple[int | None, ...]
    correct: int | None
    num_unknown: int
    grades: tuple[bool, ...] = ()


def grade(*, candidate: str | None, expected: str, policy: Policy = Policy()) -> Grade:
    """Compare one answer with the expected answer.

    UNKNOWN means that at least one of the two is mathematics that Quorum cannot evaluate, such as an integral, and
    that their texts differ. Treat it as wrong, and report how often it happens. No answer (None) is always UNEQUAL.
    """
    if candidate is None:
        return Grade.UNEQUAL
    if candidate == expected:
        return Grade.EQUAL
    return _compare(canonical(candidate, policy), canonical(expected, policy), policy)


def is_settled(*, candidate: str, expected: str, policy: Policy = Policy()) -> bool:
    """Whether the comparison is certain. If two answers differ, that takes mathematics which can be evaluated.

    "n is odd" and "all odd positive integers" differ as texts, but may mean the same.
    """
    forms = canonical(candidate, policy), canonical(expected, policy)
    return forms[0].key == forms[1].key or all(form.decided and not form.key.startswith("text:") for form in forms)


def cluster(answers: Sequence[str | None], *, policy: Policy = Policy()) -> list[int | None]:
    """Number the clusters of equivalent answers by first appearance; None stays None."""
    return list(group(answers, policy=policy).labels)


def group(answers: Sequence[str | None], *, expected: str | None = None, policy: Policy = Policy()) -> Grouping:
    """Cluster the answers to one problem and find the cluster that equals the expected answer."""
    forms = {answer: canonical(answer, policy) for answer in dict.fromkeys(answers) if answer is not None}
    numbers: dict[str, int] = {}
    labels = tuple(None if a is None else numbers.setdefault(forms[a].key, len(numbers)) for a in answers)
    if expected is None:
        return Grouping(labels, None, 0)
    reference = canonical(expected, policy)
    graded = {answer: _compare(form, reference, policy) for answer, form in forms.items()}
    grades = [Grade.UNEQUAL if answer is None else graded[answer] for answer in answers]
    are_right = tuple(grade is Grade.EQUAL for grade in grades) if policy.tolerance else ()
    return Grouping(labels, numbers.get(reference.key), grades.count(Grade.UNKNOWN), are_right)


def _compare(answer: Canonical, expected: Canonical, policy: Policy) -> Grade:
    if answer.key == expected.key or (policy.tolerance and is_within(answer.key, expected.key, str(policy.tolerance))):
        return Grade.EQUAL
    return Grade.UNEQUAL if answer.decided and expected.decided else Grade.UNKNOWN
