"""Find the expressions that a text sets equal: in one line, across lines, and under a repeated label."""

import re
from collections.abc import Iterable, Iterator, Sequence
from fractions import Fraction
from itertools import pairwise
from typing import NamedTuple

from quorum.arithmetic.expressions import Expression, Operation, Parser, evaluate, is_single, operands
from quorum.arithmetic.numerals import numerals
from quorum.arithmetic.tokens import Token, tokens

MAX_TOKENS = 120  # between two signs of equality
MAX_ATTEMPTS = 6  # to find where an expression starts
NEAR = Fraction(1, 20)  # a number within this share of a value is meant to be that value
_STEP_NUMBER = re.compile(r"^[^\w\n]*(?:step \d+|\d{1,2}[.)]\s)", re.IGNORECASE | re.MULTILINE)
_CONTINUES = ("equals", "plus", "minus", "times", "over")
_PREPOSITIONS = ("in", "for", "over", "after", "on", "from", "during")

Part = list[Token]


class Side(NamedTuple):
    """An expression beside a sign of equality.

    Attributes:
        is_whole: nothing around it may belong to it, as `x +` does in `x + 2 * 3`.
    """

    expression: Expression
    value: Fraction
    tokens: Sequence[Token]
    is_whole: bool


class Equation(NamedTuple):
    left: Side
    right: Side
    is_approximate: bool

    @property
    def start(self) -> int:
        return self.left.tokens[0].start

    @property
    def end(self) -> int:
        """Without the words after it, unless the left side has them as a unit too."""
        units = {token.text for token in self.left.tokens if token.kind == "word"}
        return next(t.end for t in reversed(self.right.tokens) if t.kind not in ("word", "over") or t.text in units)


def equations(text: str, *, has_commas: bool) -> Iterator[Equation]:
    """In their order. At least one side of each is a calculation."""
    previous: list[Part] = []
    for parts, signs in _chains(tokens(text, has_commas=has_commas)):
        pairs = list(pairwise(parts))
        if previous and _repeats_label(previous, parts, text):
            pairs[0] = previous[-1], parts[1]
        for number, ((before, after), sign) in enumerate(zip(pairs, signs, strict=True)):
            right = leading(after)
            left = right and _trailing(before)
            if left and right and not (is_single(left.expression) and is_single(right.expression)):
                if number and len(left.tokens) < len(before):  # Growth = height in 2018 * 10% = 11
                    left = left._replace(is_whole=False)
                yield Equation(left, right, is_approximate=sign.text not in ("=", "＝"))
        previous = parts


def _chains(found: Iterable[Token]) -> Iterator[tuple[list[Part], list[Token]]]:
    """The parts of each `a = b = c`, and its signs. A line goes on if an operator ends it or starts the next."""
    parts: list[Part] = [[]]
    signs: list[Token] = []
    last, is_broken = "", False
    for token in (*found, Token("stop", "", 0, 0)):
        if token.kind in ("line", "edge"):
            is_broken = True
            continue
        if token.kind == "stop" or (is_broken and last not in _CONTINUES and token.kind not in _CONTINUES):
            if signs:
                yield parts, signs
            parts, signs = [[]], []
        elif is_broken and token.kind != "equals" and last not in _CONTINUES:  # a new line, or the same one?
            parts[-1].append(token._replace(kind="other"))
        if token.kind == "equals":
            parts.append([])
            signs.append(token)
        elif token.kind != "stop":
            parts[-1].append(token)
        last, is_broken = token.kind, False


def _repeats_label(previous: Sequence[Part], parts: Sequence[Part], text: str) -> bool:
    """Whether `Total = 3 * 4` is followed by `Total = 12`. But `x = 1/2` and `x = 3` may be two solutions."""
    label, last = parts[0], previous[-1]
    is_same = _name(label) == _name(previous[0])
    if not label or not (is_same or _introduces(previous[0], label)):
        return False
    if sum((token.kind == "open") - (token.kind == "close") for token in label):  # P(X = 4)
        return False
    side, own = leading(last), _trailing(label)
    if side is None or is_single(side.expression) or len(side.tokens) < len(last):
        return False
    has_words = any(token.kind == "word" for token in label)
    if own and own.is_whole and not (has_words and is_single(own.expression)):  # Cost of 7 nights; 8% tax
        return False
    may_convert = own and own.is_whole and label[0].kind != "word"  # 3 miles = 3 * 1760, and 3 miles = 15840 feet
    gap = text[last[-1].end : label[0].start]
    if _is_result(side, leading(parts[1]), gap):
        return True
    if may_convert or not is_same:
        return False
    between = [token.kind for token in tokens(gap, has_commas=False)]
    if label[0].kind == "word":
        return "line" in between and not any(map(str.isdigit, gap))
    is_fraction = isinstance(side.expression, Operation) and side.expression.name in ("over", "negative", "root")
    return "line" in between and set(between) <= {"line", "edge"} and (not is_fraction or len(parts) == 2)


def _name(label: Part) -> list[str]:
    """A sentence may capitalize a word, but `r` and `R` differ."""
    return [token.text.lower() if token.kind == "word" else token.text for token in label]


def _introduces(sentence: Part, label: Part) -> bool:
    """Whether a sentence ends with a variable, as `Let the cost be C` does."""
    return [token.kind for token in sentence[-2:]] == ["word", "other"] and _name(sentence[-1:]) == _name(label)


def _is_result(calculation: Side, later: Side | None, gap: str) -> bool:
    """Whether a number on a later line is near the value, and the words between them bring no other number."""
    if later is None or "\n" not in gap or not is_single(later.expression):
        return False
    named = {numeral.value for numeral in numerals(_STEP_NUMBER.sub("", gap))}
    is_near = abs(later.value - calculation.value) < NEAR * abs(calculation.value)
    return is_near and named <= {numeral.value for numeral in operands(calculation.expression)}


def leading(part: Sequence[Token]) -> Side | None:
    """The expression that some tokens begin with."""
    if not 0 < len(part) <= MAX_TOKENS or part[0].kind in ("word", "other"):
        return None
    parser = Parser(part)
    try:
        expression = parser.sum()
        value = evaluate(expression)
    except ArithmeticError:
        return None
    own, rest = part[: parser.position], part[parser.position :]
    kinds = [token.kind for token in rest]
    is_prose = set(kinds) <= {"word", "number", "open", "close"}
    is_apart = "number" not in kinds[:2] or own[-1].text in _PREPOSITIONS  # unlike "2 hours 30 minutes"
    has_remark = kinds[:2] == ["open", "word"] and rest[0].start > own[-1].end
    return Side(expression, value, own, is_whole=has_remark or (is_prose and is_apart))


def _trailing(part: Part) -> Side | None:
    """The expression that some tokens end with."""
    start = max((place + 1 for place, token in enumerate(part) if token.kind == "other"), default=0)
    for _ in range(MAX_ATTEMPTS):
        start = next((place for place in range(start, len(part)) if part[place].kind != "word"), len(part))
        if not start < len(part) <= MAX_TOKENS:
            break
        side = leading(part[start:])
        if side and start + len(side.tokens) == len(part):
            kinds = [token.kind for token in part[:start]]
            return side._replace(is_whole=set(kinds) <= {"word", "number", "open"} and "number" not in kinds[-3:])
        start += len(side.tokens) if side else 1
    return None
