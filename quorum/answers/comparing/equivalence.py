"""Compare answers: grade one against the expected answer, or cluster many.

Every answer has a canonical key and perhaps a unit, which depend only on its own text and the policy. A cluster is the
answers with one key and one unit, so equality in a vote is reflexive, symmetric and transitive by construction. A
missing unit is filled in first: in a vote from the other samples, and in a grade from the other side.
"""

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from enum import Enum

from quorum.answers.comparing.asked import as_asked, as_graded
from quorum.answers.comparing.keys import Canonical, canonical
from quorum.answers.comparing.measures import Powers, Unit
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
    """Number the clusters of equivalent answers by first appearance; None stays None.

    Pass every sample's answer, also repeated ones: `5` joins `5 m` or `5 km`, whichever is more frequent.
    """
    return list(group(answers, policy=policy).labels)


class LiveClusters:
    """Numbers answers that are shown as they arrive, and so cannot wait for the most frequent unit.

    The numbers are those of `cluster`, except that `5` joins the first of `5 m` and `5 km`.
    """

    def __init__(self, policy: Policy = Policy()) -> None:
        self._policy = policy
        self._clusters: list[set[Canonical]] = []

    def number(self, answer: str) -> int:
        form = canonical(answer, self._policy)
        for number, members in enumerate(self._clusters):
            if all(member.key == form.key and member.units_agree(form) for member in members):
                members.add(form)
                return number
        self._clusters.append({form})
        return len(self._clusters) - 1


def group(answers: Sequence[str | None], *, expected: str | None = None, policy: Policy = Policy()) -> Grouping:
    """Cluster the answers to one problem and find the cluster that equals the expected answer."""
    forms = {answer: canonical(answer, policy) for answer in dict.fromkeys(answers) if answer is not None}
    units = _voting_units(forms, Counter(answers))
    numbers: dict[tuple[str, Powers | None], int] = {}
    label_of = {a: numbers.setdefault((form.key, units.get(a)), len(numbers)) for a, form in forms.items()}
    labels = tuple(None if answer is None else label_of[answer] for answer in answers)
    if expected is None:
        return Grouping(labels, None, 0)
    reference = canonical(expected, policy)
    graded = {answer: _compare(form, reference, policy) for answer, form in forms.items()}
    grades = [Grade.UNEQUAL if answer is None else graded[answer] for answer in answers]
    are_right = tuple(grade is Grade.EQUAL for grade in grades)
    equal = (label_of[a] for a, form in forms.items() if form.key == reference.key and graded[a] is Grade.EQUAL)
    correct = next(equal, None)
    is_plain = not policy.tolerance and are_right == tuple(label == correct and label is not None for label in labels)
    return Grouping(labels, correct, grades.count(Grade.UNKNOWN), () if is_plain else are_right)


def _voting_units(forms: Mapping[str, Canonical], counts: Mapping[str | None, int]) -> dict[str, Powers | None]:
    """The unit with which each answer votes, for the values that have any."""
    stated = defaultdict[str, Counter[Unit]](Counter)
    for answer, form in forms.items():
        if form.unit is not None:
            stated[form.key][form.unit] += counts[answer]
    return {answer: _completed(form.unit, stated[form.key]) for answer, form in forms.items() if form.key in stated}


def _completed(unit: Unit | None, stated: Mapping[Unit, int]) -> Powers | None:
    """A missing or short unit becomes the most frequent one that it may stand for. In a tie, it stays as it is."""
    votes = Counter[Powers | None]()
    for other, count in stated.items():
        if unit is None:
            votes[_completed(other, stated)] += count
        elif other.short == unit.powers:
            votes[other.powers] += count
    leaders = [powers for powers, count in votes.items() if count == max(votes.values())]
    if len(leaders) == 1:
        return leaders[0]
    return None if unit is None else unit.powers


def _compare(answer: Canonical, expected: Canonical, policy: Policy) -> Grade:
    if answer.key == expected.key or (policy.tolerance and is_within(answer.key, expected.key, str(policy.tolerance))):
        return Grade.EQUAL if answer.units_agree(expected) else Grade.UNEQUAL
    return Grade.UNEQUAL if answer.decided and expected.decided else Grade.UNKNOWN
