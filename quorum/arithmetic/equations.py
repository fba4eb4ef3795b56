"""Find the expressions that a text sets equal: in one line, across lines, and under a repeated label."""

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from decimal import Decimal
from itertools import chain, pairwise
from typing import NamedTuple

from quorum.arithmetic.expressions import Expression, Operation, Parser, is_single, operands, substituted
from quorum.arithmetic.numerals import Numeral, numerals
from quorum.arithmetic.tokens import Token, tokens
from quorum.arithmetic.work import settled, spend

MAX_TOKENS = 120  # between two signs of equality
MAX_ATTEMPTS = 6  # to find where an expression starts
NEAR = Decimal("0.05")  # a number within this share of a value is meant to be that value
_STEP_NUMBER = re.compile(r"^[^\w\n]*(?:step \d+|\d{1,2}[.)]\s)", re.IGNORECASE | re.MULTILINE)
_CONTINUES = ("equals", "plus", "minus", "times", "over")
_PREPOSITIONS = ("in", "for", "over", "after", "on", "from", "during")
_END = Token("stop", "", 0, 0)

Part = list[Token]


class Side(NamedTuple):
    """An expression beside a sign of equality.

    Attributes:
        is_whole: nothing around it may belong to it, as `x +` does in `x + 2 * 3`.
    """

    expression: Expression
    tokens: Sequence[Token]
    is_whole: bool

    @property
    def value(self) -> Decimal:
        return settled(self.expression.value)

    @property
    def words(self) -> list[str]:
        """The word or percent sign after each number, in the singular; empty for a number without one."""
        following = (b for a, b in pairwise((*self.tokens, _END)) if a.numeral)
        return [token.text.removesuffix("s") if token.kind in ("word", "percent") else "" for token in following] or [
            ""
        ]


class Equation(NamedTuple):
    left: Side
    right: Side
    is_approximate: bool

    def with_numbers(self, replacement: Callable[[Numeral], Numeral]) -> "Equation":
        left, right = (Side(substituted(s.expression, replacement), s.tokens, s.is_whole) for s in self[:2])
        return Equation(left, right, self.is_approximate)

    @property
    def is_whole(self) -> bool:
        return self.left.is_whole and self.right.is_whole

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
    label: Part = []
    last: Side | None = None  # the part before, if it is nothing but an expression
    for parts, signs in _chains(tokens(text, has_commas=has_commas)):
        for number, ((before, after), sign) in enumerate(zip(pairwise(parts), signs, strict=True)):
            right = _leading(after)
            goes_on = right and last and (number or _repeats_label(label, last, parts, text))
            left = last if goes_on else right and _trailing(before)
            if left and right and not (is_single(left.expression) and is_single(right.expression)):
                if number and not goes_on:  # Growth = height in 2018 * 10% = 11
                    left = left._replace(is_whole=False)
                yield Equation(left, right, is_approximate=sign.text not in ("=", "＝"))
            last = right if right and len(right.tokens) == len(after) else None
        label = parts[0]


def _chains(found: Iterable[Token]) -> Iterator[tuple[list[Part], list[Token]]]:
    """The parts of each `a = b = c`, and its signs. A line goes on if an operator ends it or starts the next."""
    parts: list[Part] = [[]]
    signs: list[Token] = []
    last, is_broken = "", False
    for token in chain(found, [_END]):
        spend(1)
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


def _repeats_label(earlier: Part, side: Side, parts: Sequence[Part], text: str) -> bool:
    """Whether `Total = 3 * 4` is followed by `Total = 12`."""
    if not (label := parts[0]) or is_single(side.expression):
        return False
    is_same, kinds = _name(label) == _name(earlier), [token.kind for token in label]
    if not (is_same or _introduces(earlier, label)) or kinds.count("open") != kinds.count("close"):  # P(X = 4)
        return False
    if (own := _trailing(label)) and own.is_whole:
        if "word" not in kinds or not is_single(own.expression):  # unlike "Cost of 7 nights" and "8% tax"
            return False
        is_same &= kinds[0] == "word"  # 3 miles = 3 * 1760, and 3 miles = 15840 feet
    gap = text[side.tokens[-1].end : label[0].start]
    spend(len(gap) // 4)
    return (is_same and _is_next_line(side, parts, gap)) or _is_result(side, _leading(parts[1]), gap)


def _is_next_line(side: Side, parts: Sequence[Part], gap: str) -> bool:
    """Whether nothing new stands between two lines. But `x = 1/2` and `x = 3` may be two solutions."""
    between = [token.kind for token in tokens(gap, has_commas=False)]
    if parts[0][0].kind == "word":
        return "line" in between and not any(map(str.isdigit, gap))
    is_fraction = isinstance(side.expression, Operation) and side.expression.name in ("over", "negative", "root")
    return "line" in between and set(between) <= {"line", "edge"} and (not is_fraction or len(parts) == 2)


def _name(label: Part) -> str:
    """A sentence may capitalize a word, but `r` and `R` differ."""
    return " ".join(token.text.lower() if token.kind == "word" else token.text for token in label)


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


def _leading(part: Sequence[Token]) -> Side | None:
    """The expression that some tokens begin with."""
    if not 0 < len(part) <= MAX_TOKENS or part[0].kind in ("word", "other"):
        return None
    spend(2 + len(part))
    parser = Parser(part)
    try:
        expression = parser.sum()
    except ArithmeticError:
        return None
    if parser.position == len(part):
        return Side(expression, part, is_whole=True)
    own, rest = part[: parser.position], part[parser.position :]
    kinds = [token.kind for token in rest]
    is_prose = set(kinds) <= {"word", "number", "open", "close"}
    is_apart = "number" not in kinds[:2] or own[-1].text in _PREPOSITIONS  # unlike "2 hours 30 minutes"
    has_remark = kinds[:2] == ["open", "word"] and rest[0].start > own[-1].end
    return Side(expression, own, is_whole=has_remark or (is_prose and is_apart))


def _trailing(part: Part) -> Side | None:
    """The expression that some tokens end with."""
    start = max((place + 1 for place, token in enumerate(part) if token.kind == "other"), default=0)
    for _ in range(MAX_ATTEMPTS):
        start = next((place for place in range(start, len(part)) if part[place].kind != "word"), len(part))
        if not start < len(part) <= MAX_TOKENS:
            break
        side = _leading(part[start:])
        if side and start + len(side.tokens) == len(part):
            kinds = [token.kind for token in part[:start]]
            return side._replace(is_whole=set(kinds) <= {"word", "number", "open"} and "number" not in kinds[-3:])
        start += len(side.tokens) if side else 1
    return None
