"""The forms that a problem can ask for. An answer with the right value is wrong if it lacks the form."""

import math
import re
from collections.abc import Callable, Iterator
from functools import lru_cache
from typing import Any, NamedTuple

from flint import fmpq, fmpz

from quorum.answers.parsing.shapes import Shape
from quorum.answers.patterns import regex


class AskedForm(NamedTuple):
    """A form, and how a problem asks for it.

    Attributes:
        words: a pattern of the words that name the form.
        fit: how well an answer has the form. It must fit at least as well as the reference.
        example: a problem with an accepted and a refused answer.
        verbs: a pattern of verbs that stories use too, as in "reduce it by half". They need a formula to work on.
    """

    words: str
    fit: Callable[[Shape], Any]
    example: tuple[str, str, str]
    verbs: str = ""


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
_THE_ANSWER = r" (?:your (?:answer|result)|completely|fully|and simplify)\b"
_THE_FORMULA = r"(?: th(?:e|is) (?:\w+ )?(?:expression|polynomial)|[.:])"
FORMS = {
    "expanded": AskedForm(
        rf"\bexpanded form|\bexpand{_THE_ANSWER}|{_START}expand{_THE_FORMULA}",
        _expanded,
        ("Multiply (2x+6)(x^2-5x).", "2x^3-4x^2-30x", "2x(x+3)(x-5)"),
        verbs=rf"{_START}(?:expand|multiply|distribute)\b"
        r"|(?:calculate|compute|the product)\b[^.?=]{0,99}\)(?:[\s*$]|and)*\(",
    ),
    "factored": AskedForm(
        rf"\bfa[ckt]?tori[sz]|\bfactored\b(?! in| out)|product of \w* ?factors|因[式数]分解|分解因式|множители"
        rf"|\bfactor{_THE_ANSWER}|{_START}factor{_THE_FORMULA}",
        _factored,
        ("Factor 2x^2-8.", "2(x-2)(x+2)", "(2x-4)(x+2)"),
        verbs=rf"{_START}factor\b(?! in\b)",
    ),
    "prime factors": AskedForm(
        r"prime (?:factori[sz]|decomp)|(?:product of|into) (?:\w+ ){0,2}prime(?:s\b| (?:number|factor|power))",
        _has_prime_factors,
        ("Find the prime factorization of 735.", "3 * 5 * 7^2", "15 * 49"),
        verbs=r"\bfactor(?:i[sz]e)? \$?\d+\$?[. ]",
    ),
    "lowest terms": AskedForm(
        rf"(?:lowest|simplest) terms|simplest form|(?:reduced|simplified|irreducible) fraction|\breduce{_THE_ANSWER}",
        _is_in_lowest_terms,
        ("Write 0.35 as a fraction in lowest terms.", "7/20", "35/100"),
        verbs=rf"{_START}reduce\b(?![^.?]{{0,60}}\b(?:by|to (?:a |one )?(?:half|third|quarter))\b)",
    ),
    "simplest radical form": AskedForm(
        r"simpl\w+ radical form|rationali[sz]\w+ (?:\w+ )?denominator",
        _has_simple_roots,
        ("Rationalize 2/sqrt(8).", "sqrt(2)/2", "1/sqrt(2)"),
        verbs=r"\brationali[sz]e",
    ),
    "a power": AskedForm(
        r"\bas an? (?:single )?power(?= with|[^\w ]|$)|\bin (?:exponent\w*|index) (?:form|notation)",
        lambda shape: bool(_power_base(shape)),
        ("Write 64 as a power.", "2^6", "64"),
    ),
    "a power of a base": AskedForm(
        r"\b(?:as an? (?:single )?power|in (?:exponent\w*|index) (?:form|notation))"
        r",? (?:of|(?:with|using) (?:\w+ )?base)\b",
        _power_base,
        ("Write 64 as a power of 2.", "2^6", "8^2"),
    ),
    "a completed square": AskedForm(
        r"\bcomplet(?:e|ed|ing)[ -](?:the )?square(?=[^\w ]|$| (?:form?|to|in|on|of|and|method)\b| [^a-z]| [a-z]\b)"
        r"|vertex form|the form \W{0,2}a?\(x ?[-+] ?[a-z]\)\^",
        _is_completed_square,
        ("Complete the square: x^2+6x+5.", "(x+3)^2-4", "(x+1)(x+5)"),
    ),
    "scientific notation": AskedForm(
        r"\b(?:in|to|into|using) scientific notation",
        is_scientific,
        ("Write 52000 in scientific notation.", "5.2 * 10^4", "52 * 10^3"),
    ),
}

_REACH = 100  # characters before the words of a form
_SENTENCE_END = regex(r"[.?!](?=\s|\Z)|[。？]")
_ASKS = regex(
    r"\b(?:answers?|results?|what|how|which)\b|(?:^|[,:;$)] |\b(?:and|then|please) )\W*"
    r"(?:write|rewrite|express|give|find|state|enter|leave|put|convert|simplify|compute|calculate|determine|evaluate"
    r"|factori[sz]e|factor|expand|reduce|rationali[sz]e|complete)\b",
    re.MULTILINE,
)
# Before the words of a form, these make it a fact of the story or a method.
_NOT_FOR_THE_ANSWER = regex(
    r"(?:\b(?:is|are|was|were|been)(?: (?:already|now|an?|given|written|shown|expressed|listed|in|as))*"
    r"|\b(?:use|using|by|from)(?: (?:the|a|its|their|prime))*) \Z"
)
_DECLINED = regex(r"(?:\bnot|n['’]t|\bno need|\bwithout)(?! forget)(?: \w+){0,6} \Z")
_MUST_BE = regex(r"\b(?:answers?|results?|what) (?:is|are) (?:\w+ ){0,2}\Z")
_NO_PLAIN_WORDS = regex(r"[\d$]|[^\x00-\x7f’]")  # a formula, or another language
_NEED_NOT = regex(r"\b(?:if you (?:like|wish|want)|or (?:as )?an? decimal|decimal or|optional)")


class _Mention(NamedTuple):
    """A sentence that names a form, and its words before the name."""

    sentence: str
    before: str
    is_last: bool

    @property
    def asks(self) -> bool:
        return self.is_last or _ASKS.search(self.sentence) is not None

    @property
    def is_fact(self) -> bool:
        return _NOT_FOR_THE_ANSWER.search(self.before) is not None and _MUST_BE.search(self.before) is None


@lru_cache(maxsize=1_024)
def mentioned_forms(problem: str) -> list[AskedForm]:
    """The forms whose words or verbs occur. They count if the question has a formula to put into that form."""
    text, forms = problem.lower(), []
    for form in FORMS.values():
        is_named = any(one.asks or _NO_PLAIN_WORDS.search(one.sentence) for one in _mentions(form.words, text))
        if is_named or (form.verbs and re.search(form.verbs, text, re.MULTILINE)):
            forms.append(form)
    return forms


@lru_cache(maxsize=1_024)
def asked_forms(problem: str) -> list[AskedForm]:
    """The forms that a question or an instruction names for the answer. They count without a formula."""
    return [
        form
        for form in mentioned_forms(problem)
        if any(one.asks and not one.is_fact for one in _mentions(form.words, problem.lower()))
    ]


def _mentions(words: str, text: str) -> Iterator[_Mention]:
    """The sentences with the words of a form, apart from those that make it optional or rule it out."""
    for found in re.finditer(words, text, re.MULTILINE):
        start = max((end.end() for end in _SENTENCE_END.finditer(text, 0, found.start() + 1)), default=0)
        end = _SENTENCE_END.search(text, found.end() - 1)
        stop = end.end() if end else len(text)
        before, sentence = text[start : found.start()][-_REACH:], text[start:stop]
        if not (_NEED_NOT.search(sentence) or _DECLINED.search(before)):
            yield _Mention(sentence, before, is_last=not text[stop:].strip())
