"""Equations that are false as arithmetic, but may mean something else. They are neither marked nor corrected."""

import re
from collections.abc import Callable, Iterable
from decimal import Decimal
from functools import lru_cache
from typing import NamedTuple

from quorum.arithmetic.expressions import is_single, operands, operations
from quorum.arithmetic.numerals import MAX_CHARS, digits, numerals
from quorum.arithmetic.other_values import with_one_change, with_other_brackets
from quorum.arithmetic.slips import has_wrong_digit, is_close, is_slip, loses_place
from quorum.arithmetic.steps import Claim, Step
from quorum.arithmetic.unwritten import skips_step, with_exact_factor
from quorum.arithmetic.wording import asks_decimals, asks_nearest, rounding_steps
from quorum.arithmetic.work import spend

REACH = 120  # characters around an equation that can change its meaning
UNIT_FACTORS = 1.609344, 1.8, 2.2, 2.20462, 2.54, 3.28084, 3.6, 4.184, 7, 8, 12, 16, 24, 52, 60, 365, 1024, 3600

_OTHER_SYSTEM = re.compile(
    r"[^a-z](?:[pb]?mod(?:ulo|ular)?\b|equiv\b|base[- ]\$?(?:\d|two|eight)"
    r"|base[- ](?:three|four|five|six|seven|nine|eleven|twelve|sixteen|twenty|sixty)\b(?! (?:[ckm]?m|met|inch|f[eo]*t))"
    r"|(?:binary|octal|hexadecimal|hex(?! (?:bolt|nut|key|tile|screw|wrench))|ternary|duodecimal|radix|xor)\b"
    r"|(?:units?|ones|last) digit|operat(?:ion|or)\b.{0,40}\bdefined|define.{0,40}(?:\boperat|[a-z] ?\* ?[a-z]\b))"
)
_TESTED = re.compile(r"\b(?:whether|(?:check|see|test|verify) if|suppose|claims?|wrote|mistakenly)\b")
_REFUTED = re.compile(
    r"\W{0,3}\?|(?:[^.=]*+\.)?[^.=]*?(?:\b(?:not (?:true|hold|satisf|possible|correct|equal|valid|work|a solution)"
    r"|false|incorrect|wrong|impossible|contradict|absurd)|n't (?:hold|work|true|match)|[✗❌])"
)
_REMAINDER = re.compile(r".*(?:remainder|\br ?\d|余|\b(?:carry|carried|borrow)(?: the)? \d(?![.,]?\d))")
_UP_OR_DOWN = re.compile(r".*round\w* (?:up|down)")
_IN_STEPS = re.compile(r".*nearest (?:\$?\d|half|quarter|five)")
_COARSE = re.compile(
    r"significant (?:fig|dig)|nearest (?:\$?10+|ten|hundred|thousand|million|dollar|whole)\b|whole (?:number|dollar)"
    r"|\b(?:hundreds|thousands|[Hh]underter|[Tt]ausender|centaines?|milliers?|centenas?|millar|migliai[ao])\b"
)
_ROUGH = re.compile(
    r"\b(?:estimat|rough|approx|about\b|around\b|ballpark|or so\b|round (?:number|figure|sum)|to be safe|in steps of"
    r"|ungefähr|etwa\b|environ|aproxim|circa|cerca\b)|~"
)
_DASH_OR_SHARE = re.compile(r"[-–] |\d+/\d+ of [a-z]")
_ACCOUNTING = re.compile(r"\d ?[-+] ?\$?\(\$?[\d,.]+\) ?[-+=]|^\(\$?[\d,.]+\) ?[-+] ?\$?\d")


class Suspect:
    """A false claim, with the text around it in lower case."""

    def __init__(self, claim: Claim, text: str, problem: str) -> None:
        self.equation, self.text, self.problem = claim.equation, text, problem[:MAX_CHARS]
        start, end = claim.equation.start, claim.equation.end
        self.before = text[max(0, start - REACH) : start].rpartition("\n")[2].rpartition(".")[2].lower()
        self.written, self.after = text[start:end], text[end : end + REACH].lower()
        self.steps = [step for step in claim.steps if not step.is_right]


class Meaning(NamedTuple):
    """Only this meaning excuses its example. A question stands before `|`."""

    example: str
    applies: Callable[[Suspect], object]


def has_other_meaning(suspect: Suspect) -> bool:
    spend(40 + len(suspect.problem) // 50)
    try:
        return any(meaning.applies(suspect) for meaning in MEANINGS.values())
    except ArithmeticError:
        return True


def _of_step(applies: Callable[[Step], bool]) -> Callable[[Suspect], bool]:
    return lambda suspect: any(map(applies, suspect.steps))


def _gives(step: Step, values: Iterable[float]) -> bool:
    """Whether the result is one of these values of its expression. A short one must match exactly."""
    written, unit = float(step.result.value / step.scale), abs(float(step.result.unit / step.scale))
    allowed = unit * (0.51 if abs(written) >= (10 if step.result.decimals else 100) * unit else 1e-6)
    return any(abs(value - written) <= allowed for value in values)


def _is_converted(step: Step) -> bool:
    if not (step.value and step.result.value) or is_close(step):
        return False
    scale = Decimal(10) ** (3 * step.result.value / abs(step.value)).adjusted()
    error = abs(abs(step.value) * scale - step.result.value)
    if error <= step.slack * scale + min(step.result.last_place * 9 / 10, step.result.value / 50):
        return True
    return _gives(step, (float(step.expression.value) * factor**sign for factor in UNIT_FACTORS for sign in (1, -1)))


def _skips_step(suspect: Suspect) -> bool:
    return any(skips_step(step, suspect.text, suspect.problem) for step in suspect.steps)


def _has_short_factor(suspect: Suspect) -> bool:
    return any(_gives(step, with_exact_factor(step, suspect.text, suspect.problem)) for step in suspect.steps)


def _has_numbers_in_remarks(suspect: Suspect) -> bool:
    """They are skipped as words, but may be factors."""
    kinds = " ".join(token.kind for token in (*suspect.equation.left.tokens, *suspect.equation.right.tokens))
    return re.search("open (?:word )+number", kinds) is not None


def _is_round_figure(suspect: Suspect, step: Step) -> bool:
    """Rounded to quarters, to two digits, or to more if words say so.

    Without such words, `700 + 2350 = 3100` and `366 / 11.74 ≈ 31.0` claim every digit that they show.
    """
    written, quarter = step.result.value, 25 * step.result.unit
    is_coarse = _COARSE.search(suspect.problem + suspect.after) is not None
    may_be_rough = is_coarse or _ROUGH.search(f"{suspect.problem} {suspect.before} {suspect.after}".lower()) is not None
    if not may_be_rough and _is_exact_sum(suspect, step):
        return False
    if not may_be_rough and step.result.decimals and asks_decimals(suspect.problem):
        return False
    is_in_quarters = step.result.decimals <= 2 and not written % quarter
    if is_in_quarters and step.value % step.result.unit and abs(step.value - written) < quarter:
        return True
    if not is_close(step) or 2 * abs(step.value - step.result.value) > step.result.last_place:
        return False
    if step.result.decimals == 1 and not written % 1:
        return may_be_rough
    return len(digits(written)) <= 2 or is_coarse


def _is_rounded_on_purpose(suspect: Suspect) -> bool:
    """But in "27,107.2, so we round down", the rounding that the question asks for is still to come."""
    words = suspect.before + suspect.after
    later = {numeral.value for numeral in numerals(suspect.after)}
    neighbours = {step.result.value // 1 + up for step in suspect.steps if step.result.value % 1 for up in (0, 1)}
    rounds_later = asks_nearest(suspect.problem) and not later.isdisjoint(neighbours)
    return bool(_IN_STEPS.match(words) or (_UP_OR_DOWN.match(words) and not rounds_later))


def _is_in_asked_steps(suspect: Suspect) -> bool:
    """Whether each result is its value, rounded to a step that the question names."""
    sizes = rounding_steps(suspect.problem)
    return bool(suspect.steps) and all(
        any(
            not step.result.value % size and abs(step.result.value - step.value) <= size * reach
            for size, reach in sizes
        )
        for step in suspect.steps
    )


def _is_exact_sum(suspect: Suspect, step: Step) -> bool:
    """Of round numbers, with an equals sign. Nobody needs to round such a sum."""
    if suspect.equation.is_approximate or any(one.name not in ("plus", "minus") for one in operations(step.expression)):
        return False
    return all(numeral.value % 10 == 0 for numeral in operands(step.expression))


def _adds_unlike_terms(suspect: Suspect) -> bool:
    """Their words or signs differ, or the result has decimals that no term has."""
    left = suspect.equation.left
    if any(one.name not in ("plus", "minus", "percent") for one in operations(left.expression)):
        return False
    has_new_decimals = any(
        step.result.last_place < min(n.unit for n in operands(step.expression)) for step in suspect.steps
    )
    return len(set(left.words)) > 1 or len(set(suspect.written) & set("$€£¥₹")) > 1 or has_new_decimals


def _has_telling_words(suspect: Suspect) -> bool:
    """Words may be units of different size. They are harmless if all numbers have the same, or beside a plain slip."""
    terms, unit = suspect.equation.left.words, suspect.equation.right.words[-1]
    if set(terms) == {unit}:
        return False
    if not any(term.strip("\\%") for term in terms):
        return not all(map(is_slip, suspect.steps))
    return not all(is_close(step) or has_wrong_digit(step) or loses_place(step) for step in suspect.steps)


def _counts_time(step: Step) -> bool:
    """On a clock, or with both the first and the last day."""
    numbers, name = [one.value for one in operands(step.expression)], operations(step.expression)[0].name
    if len(numbers) != 2 or name not in ("plus", "minus"):
        return False
    excess, unit = (step.result.value - step.value) * (1 if name == "plus" else -1), step.result.unit
    has_minutes = excess == 40 * unit and all(x / unit % 100 < 60 and x / unit < 2400 for x in numbers)
    return has_minutes or (excess in (-12, -24) and max(numbers) <= 24) or (name == "minus" and excess == -1)


def _is_loose(suspect: Suspect) -> bool:
    """Whether a right side that is a new expression need not equal the left."""
    if suspect.steps:
        return False
    left, right, is_approximate = suspect.equation
    old, new = ([numeral.value for numeral in operands(side.expression)] for side in (left, right))
    is_scaled = digits(left.value) == digits(right.value)
    return (
        old[: len(new)] == new
        or is_scaled
        or any(left.words + right.words)
        or is_approximate
        or "\n" in suspect.written
    )


@lru_cache(maxsize=8)
def _has_other_system(text: str) -> bool:
    return "≡" in text or _OTHER_SYSTEM.search(f" {text.lower()}") is not None


MEANINGS = {
    "not read whole": Meaning("x + 17 * 23 = 381", lambda s: not s.equation.is_whole),
    "value first": Meaning("25 = 5 * 4", lambda s: is_single(s.equation.left.expression)),
    "unfinished": Meaning("2 * 3 + 4 = 2 * 3", _is_loose),
    "unlike terms": Meaning("100 cans + 1 pack = 104 cans", _adds_unlike_terms),
    "unknown words": Meaning("3 packs * 5 = 90 cans", _has_telling_words),
    "other unit": Meaning("15 / 4700 = 3.19", _of_step(_is_converted)),
    "other brackets": Meaning("17 + 26 * 3 = 129", _of_step(lambda s: _gives(s, with_other_brackets(s.expression)))),
    "other sign": Meaning("800 + 13 = 787", _of_step(lambda s: _gives(s, with_one_change(s.expression)))),
    "unwritten step": Meaning("The fee is $15.|17 * 23 = 406", _skips_step),
    "short factor": Meaning("150 / 2.2 ≈ 68.04", _has_short_factor),
    "numbers in remarks": Meaning("17 (times 3) + 412 = 463", _has_numbers_in_remarks),
    "round figure": Meaning("347 * 286 = 99,000", lambda s: any(_is_round_figure(s, x) for x in s.steps)),
    "rounded on purpose": Meaning("17 * 23 = 395, rounded up", _is_rounded_on_purpose),
    "asked step": Meaning("3 at 4.36, to the nearest nickel?|3 * 4.36 = 13.10", _is_in_asked_steps),
    "time": Meaning("945 + 230 = 1215", _of_step(_counts_time)),
    "accounting": Meaning("940 + (31) + (21) = 888", lambda s: _ACCOUNTING.search(s.written)),
    "dash or share": Meaning("3/5 of the hats * 2 = 1.3", lambda s: _DASH_OR_SHARE.match(s.written)),
    "exclamation": Meaning("2 * 3 + 4 = 4 + 6!", lambda s: s.written.endswith("!")),
    "remainder or carry": Meaning("7 + 8 + 6 = 23 (carry the 2)", lambda s: _REMAINDER.match(s.after)),
    "tested": Meaning("Check whether 6 * 7 = 43.", lambda s: _TESTED.search(s.before)),
    "refuted": Meaning("6 * 7 = 43, which is false.", lambda s: _REFUTED.match(s.after)),
    "quoted": Meaning("Is 6*7=43?|6 * 7 = 43", lambda s: "".join(s.written.split()) in "".join(s.problem.split())),
    "other system": Meaning("In base 8, 17 + 1 = 20", lambda s: any(map(_has_other_system, (s.problem, s.text)))),
}
