"""A seeded part of `python -m lab.studies.answer_laws`."""

from itertools import islice

import pytest

from lab.studies.answer_laws import accepts, cases, references
from lab.studies.rewrites import CHANGING, KEEPING
from tests.conditions import unpublished_file

FORMULAS = [
    r"\frac{p^{2}}{2 m}+v_0 a t",
    r"9 m^{2}-6 m n+n^{2}",
    r"2^{2026}(\sqrt{2}-1)",
    r"\left(3, \frac{\pi}{2}, -7\right)",
    r"\left\lfloor\log _{2} n\right\rfloor+1",
    r"5-e^{-a t} \sin 3 t",
    r"\frac{G M}{4 r^{2}}-2 \pi \sqrt{L C}",
    r"(-\infty,-3) \cup[2 \sqrt{2}, 5)",
    r"12, 48, 120, 360",
    r"\sum_{n=1}^{\infty} \frac{x^{n}}{n^{2}+3}",
    r"\binom{2 n}{n}-2 n",
    r"\frac{63}{10 s}",
]
REWRITES = KEEPING | CHANGING


@pytest.mark.parametrize("name", REWRITES)
def test_laws_hold_for_formulas(name):
    found = list(cases([("", formula) for formula in FORMULAS], REWRITES[name]))
    assert found
    assert [case for case in found if accepts(case) is not (name in KEEPING)] == []


@pytest.mark.slow
def test_laws_hold_for_real_references():
    unpublished_file("grading/references.jsonl.gz")
    problems = references()
    kept, changed = (
        [case for rewrite in rewrites.values() for case in islice(cases(problems, rewrite), 60)]
        for rewrites in (KEEPING, CHANGING)
    )
    assert sum(map(accepts, kept)) >= 0.995 * len(kept)
    for case in filter(accepts, changed):  # only if the rewrite changed a name, such as P(X = 2), and not the value
        assert "=" in case.rewritten
        assert case.reference.strip("$").rpartition("=")[2] == case.rewritten.rpartition("=")[2]
