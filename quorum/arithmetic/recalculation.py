"""Correct a solution's slips, and carry the true values through to its answer. In doubt, change nothing.

Source: the external calculator of arXiv:2201.11903, appendix B.
"""

from collections.abc import Sequence
from contextlib import suppress

from quorum.arithmetic.claims import judged, read_claims
from quorum.arithmetic.miscopies import find_miscopy
from quorum.arithmetic.numerals import MAX_CHARS, MAX_NUMBERS, Numeral, numerals, plain_number
from quorum.arithmetic.steps import Claim
from quorum.arithmetic.trace import Trace
from quorum.arithmetic.wording import decides
from quorum.arithmetic.work import TooMuchWork, calculating
from quorum.types import Correction


def recalculate(text: str, answer: str, problem: str = "") -> tuple[str, tuple[Correction, ...]]:
    """The solution with corrected numbers, and each correction. There are none unless they change the answer."""
    number = plain_number(answer)
    if number is None or len(text) > MAX_CHARS or "```" in text:
        return text, ()
    found, is_complete = read_claims(text, problem)
    if is_complete and found:
        with calculating(), suppress(ArithmeticError, TooMuchWork):
            return _rewritten(text, _permitted_changes(number, text, found, problem))
    return text, ()


def _permitted_changes(answer: Numeral, text: str, found: Sequence[Claim], problem: str) -> dict[Numeral, Numeral]:
    """The gate that every rewrite passes. The claims were read whole, and have no other meaning.

    The answer must follow from slips by written steps alone, and no true claim may become false.
    """
    miscopy = find_miscopy(answer, text, found, problem)
    if miscopy is None and all(claim.is_right for claim in found):
        return {}
    written, trace = numerals(text), Trace(text, problem, answer)
    if len(written) == MAX_NUMBERS:
        return {}
    changes = trace.follow(written, found, miscopy)
    if not trace.leads_to_answer() or decides(text[min(changes).start :], problem):
        return {}
    again = list(judged((claim.equation.with_numbers(lambda old: changes.get(old, old)) for claim in found), problem))
    holds = len(again) == len(found) and all(
        new.is_right or not old.is_right for old, new in zip(found, again, strict=True)
    )
    return changes if holds else {}


def _rewritten(text: str, changes: dict[Numeral, Numeral]) -> tuple[str, tuple[Correction, ...]]:
    pieces, corrections, end, growth = [], [], 0, 0
    for numeral, replacement in changes.items():
        old, new = text[numeral.start : numeral.end], str(replacement)
        if new != old:
            pieces += [text[end : numeral.start], new]
            corrections.append(Correction(numeral.start + growth, old, new))
            end, growth = numeral.end, growth + len(new) - len(old)
    return "".join([*pieces, text[end:]]), tuple(corrections)
