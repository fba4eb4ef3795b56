"""The study of published verdicts, on cases that need no download."""

import pytest

from lab.studies.agreement.__main__ import own_errors
from lab.studies.agreement.graders import Graded, by_commit, by_quorum
from lab.studies.agreement.sources import Case
from quorum.errors import InputError

CASES = [Case("How many?", r"\boxed{101}", "100", True, "2%"), Case("How many?", r"\boxed{7}", "7", False)]


@pytest.mark.slow
def test_cases_are_graded_with_and_without_their_tolerance():
    assert by_quorum(CASES) == [Graded("101", True, False), Graded("7", True, True)]


def test_labels_overrule_published_verdicts():
    assert own_errors(CASES, [False, True], {"wrong verdict": [1], "debatable": []}) == 1
    assert own_errors(CASES, [False, False], {"wrong verdict": [1], "debatable": [0]}) == 1


def test_an_unknown_commit_is_named():
    with pytest.raises(InputError, match="no-such-commit"):
        by_commit(CASES, "no-such-commit")
