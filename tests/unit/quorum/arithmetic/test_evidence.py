"""Each other meaning, kind of slip and operator is tested with its own declaration."""

import re
from decimal import localcontext

import pytest

from lab.studies.recalculation.slowest import ANSWER, CASES, PROBLEM, SLIP
from quorum.arithmetic.claims import claims, read_claims
from quorum.arithmetic.operators import OPERATORS
from quorum.arithmetic.other_meanings import MEANINGS
from quorum.arithmetic.recalculation import recalculate
from quorum.arithmetic.slips import SLIPS

read_afresh = read_claims.__wrapped__


@pytest.mark.parametrize("name", MEANINGS)
def test_only_its_own_meaning_excuses_an_example(name, monkeypatch):
    problem, _, text = MEANINGS[name].example.rpartition("|")
    assert read_afresh(text, problem).claims == ()
    monkeypatch.setitem(MEANINGS, name, MEANINGS[name]._replace(applies=lambda _: False))
    assert [claim.is_right for claim in read_afresh(text, problem).claims] == [False]


@pytest.mark.parametrize("fits", SLIPS)
def test_each_kind_of_slip_is_corrected(fits):
    text, answer = re.search("`(.+ = (.+))`", fits.__doc__).groups()
    assert fits(read_claims(text, "").claims[0].steps[0])
    assert [is_right for *_, is_right in claims(recalculate(text, answer)[0])] == [True]


@pytest.mark.parametrize(("a", "b", "written"), [(16, 6, 116), (21, 4, 104), (20, 3, 80), (13, 8, 94)])
def test_a_wrong_carry_in_a_small_product_is_corrected(a, b, written):
    text, _ = recalculate(f"{a} * {b} = {written}", str(written), f"How many pens are in {a} boxes of {b}?")
    assert text == f"{a} * {b} = {a * b}"


def test_an_error_that_is_no_slip_is_marked_but_stays():
    assert claims("17 * 23 = 958") == [(0, 13, False)]
    assert recalculate("17 * 23 = 958", "958")[1] == ()


@pytest.mark.parametrize(
    ("name", "value"), {"root": 2.236, "exp": 148.413, "ln": 1.609, "log": 0.699, "log2": 2.322}.items()
)
def test_a_function_is_read_in_every_spelling(name, value):
    for spelling in OPERATORS[name].spellings.split():
        text = f"{spelling}(5) = {value}\n{spelling}(5) = {value + 0.012:.3f}"
        assert [is_right for *_, is_right in claims(text)] == [True, False]


@pytest.mark.parametrize("name", ["factorials", "powers", "slips", "true sums"])
def test_a_solution_that_takes_too_much_work_stays(name):
    text = SLIP + CASES[name][1] + ANSWER
    assert not read_claims(text, PROBLEM).is_complete
    assert claims(text, PROBLEM)[0] == (0, 13, False)
    assert recalculate(text, "381", PROBLEM) == (text, ())


def test_the_callers_decimal_context_does_not_matter():
    with localcontext(prec=2):
        assert recalculate("1234 * 4321 = 5332214", "5332214")[0] == "1234 * 4321 = 5332114"
