"""The forms that a problem can ask for. An answer with the right value is wrong if it lacks the form."""

import math
import re
from collections.abc import Callable
from functools import lru_cache
from typing import Any, NamedTuple

from flint import fmpq, fmpz

from quorum.answers.parsing.shapes import Shape


class AskedForm(NamedTuple):
    """A pattern of the words that ask for a form, and a problem with an accepted and a refused answer.

    An answer must `fit` at least as well as the reference, so words that only resemble an instruction do little harm.
    """

    words: str
    fit: Callable[[Shape], Any]
    example: tuple[str, str, str]


def _expanded(shape: Shape) -> int:
    """Brackets that are left count most, and then terms that were not combined."""
    num_brackets = sum(factor.base.head == "+" for term in shape.terms for factor in term.factors)
    return -1_000 * num_brackets - len(shape.terms)


def _factored(shape: Shape) -> int:
    """The factors with a variable, less those from which a number can still be taken out."""
    factors = [factor for factor in shape.factors if not factor.is_constant]
    sums = [factor.base.terms for factor in factors if factor.base.head == "+"]
    num_common = sum(math.gcd(*(term.coefficient for term in terms)) > 1 for terms in sums)
    return sum(factor.exponent for factor in factors) - num_common - (shape.head == "+")


def _has_prime_factors(shape: Shape) -> bool:
    return all(factor.base.is_integer and fmpz(factor.base.head).is_probable_prime() for factor in shape.factors)


def _is_in_lowest_terms(shape: Shape) -> bool:
    quotients = ((top, part.parts[0]) for top in shape.walk() for part in top.parts if part.head == "inverse")
    is_reduced = all(
        math.gcd(p.coefficient, q.coefficient) == 1 and not {*p.parts} & {*q.factors} for p, q in quotients
    )
    return is_reduced and not any("/" in part.head for part in shape.walk())  # a decimal


def _power_base(shape: Shape) -> set[Shape]:
    return {shape.base} if shape.head == "^" else set()


def _has_simple_roots(shape: Shape) -> bool:
    radicands = (part.parts[0].coefficient for part in shape.walk() if part.head == "sqrt")
    divides = any(below.head == "sqrt" for part in shape.walk() if part.head == "inverse" for below in part.walk())
    return not divides and all(radicand % n**2 for radicand in radicands for n in range(2, 100))


def _is_completed_square(shape: Shape) -> bool:
    return [factor.exponent for term in shape.terms for factor in term.factors if not factor.is_constant] == [2]


def is_scientific(shape: Shape) -> bool:
    rest = [factor for factor in shape.factors if factor.base.head != "10"]
    return len(shape.factors) == len(rest) + 1 <= 2 and all(
        f.head[0].isdigit() and 1 <= fmpq(f.head) < 10 for f in rest
    )


_START = r"(?:^|[.,:?$)] |\b(?:and|then|please|you|completely|fully) )"  # of an instruction
FORMS = {
    "expanded": AskedForm(
        rf"{_START}(?:expand|multiply|distribute)\b|expanded form"
        r"|(?:calculate|compute|the product)\b[^.?=]{0,99}\)(?:[\s*$]|and)*\(",
        _expanded,
        ("Multiply (2x+6)(x^2-5x).", "2x^3-4x^2-30x", "2x(x+3)(x-5)"),
    ),
    "factored": AskedForm(
        rf"{_START}factor\b|\bfa[ckt]?tori[sz]|\bfactored\b|product of \w* ?factors|因[式数]分解|分解因式|множители",
        _factored,
        ("Factor 2x^2-8.", "2(x-2)(x+2)", "(2x-4)(x+2)"),
    ),
    "prime factors": AskedForm(
        r"prime (?:factori[sz]|decomp)|(?:product of|into) (?:\w+ ){0,2}prime|\bfactor(?:i[sz]e)? \$?\d+\$?[. ]",
        _has_prime_factors,
        ("Find the prime factorization of 735.", "3 * 5 * 7^2", "15 * 49"),
    ),
    "lowest terms": AskedForm(
        rf"(?:lowest|simplest) terms|simplest form|(?:reduced|simplified|irreducible) fraction|{_START}reduce\b",
        _is_in_lowest_terms,
        ("Write 0.35 as a fraction in lowest terms.", "7/20", "35/100"),
    ),
    "simplest radical form": AskedForm(
        r"simpl\w+ radical form|rationali[sz]e", _has_simple_roots, ("Rationalize 2/sqrt(8).", "sqrt(2)/2", "1/sqrt(2)")
    ),
    "a power": AskedForm(
        r"\bas an? (?:single )?power\b|\bin (?:exponent\w*|index) (?:form|notation)",
        _power_base,
        ("Write 64 as a power of 2.", "2^6", "8^2"),
    ),
    "a completed square": AskedForm(
        r"complet\w+[ -](?:the )?square|vertex form|the form \W{0,2}a?\(x ?[-+] ?[a-z]\)\^",
        _is_completed_square,
        ("Complete the square: x^2+6x+5.", "(x+3)^2-4", "(x+1)(x+5)"),
    ),
    "scientific notation": AskedForm(
        r"\b(?:in|to|into|using) scientific notation",
        is_scientific,
        ("Write 52000 in scientific notation.", "5.2 * 10^4", "52 * 10^3"),
    ),
}


@lru_cache(maxsize=1_024)
def asked_forms(problem: str) -> list[AskedForm]:
    return [form for form in FORMS.values() if re.search(form.words, problem.lower(), re.MULTILINE)]
