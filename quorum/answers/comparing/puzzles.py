"""Puzzles that give the result and ask for the calculation: missing operators, Countdown and the game of 24.

Any calculation is right that reaches the target with the given numbers, so it need not be the reference's.
"""

import re
from collections import Counter
from dataclasses import dataclass, replace
from functools import lru_cache

from quorum.answers.comparing.keys import node_key, syntax_tree
from quorum.answers.parsing import nodes
from quorum.answers.parsing.cleaning import clean
from quorum.answers.parsing.names import sides
from quorum.answers.patterns import regex
from quorum.answers.policy import Inaccurate, ParseError, Policy, Unevaluable

MIN_NUMBERS = 3  # with two, a story's numbers too often give another of its numbers by chance
_MAX_SPARE = 3  # numbers that a calculation leaves out
_REACH = 2_000  # characters at the end of a problem
_MAX_CALCULATION = 300  # characters

INTEGER = regex(r"-?\d{1,18}")
_NUMBER = regex(r"\d{1,18}")
_TIMES = regex(r"(?<=[\d)])\s?[xX]\s?(?=[\d(])")
_OPERATOR = regex(r"[\d)}]\s*(?:[-+*/×÷·−xX]|\\(?:times|cdot|div))")

_BLANK = r"(?:\?|_{1,8}|(?:\\_){1,8}|[□☐◻○◯]|\(\s?\)|\[\s?\]|\\(?:square|Box|bigcirc))"
_WITH_BLANKS = regex(
    rf"(?<![\w.])(?P<left>\(*\d{{1,18}}(?:\)*\s*{_BLANK}\s*\(*\d{{1,18}}){{1,20}}\)*)\s*=\s*(?P<target>-?\d{{1,18}})(?!\.?\d)"
)
_ASKS_CALCULATION = regex(
    r"\A(?=.*\b(?:us(?:e|ed|ing)|combin\w+)\b).*\b(?:expression|equation|operat(?:ion|or)s|once)\b",
    re.IGNORECASE | re.DOTALL,
)
_TARGET = regex(
    r"\b(?:makes?|equals?|equal to|obtain|reach(?:es)?|get|gives?|evaluates to|results? in|total of"
    r"|target(?: number| value)?(?: is| of)?|calculate(?= -?\d+ (?:using|with|from)))"
    r"(?: exactly| the number)?[\s:=*$]{1,4}(-?\d{1,18})(?![.,]?\d|\s?[-+*/^]\s?\d)",
    re.IGNORECASE,
)
_LIST = regex(r"(?<![\w.])\d{1,18}(?:\$?(?:,? and |, ?| )\$?\d{1,18}){2,20}(?!\.?\d)")
_MAY_LEAVE_OUT = regex(
    r"(?:\bnot|n['’]t) (?:\w+ ){0,3}(?:all|every)\b|\bnot all\b|\b(?:some|any)(?: or all)? of\b|\bsubset\b"
    r"|\A(?!.*\ball\b).*\bat most once",
    re.IGNORECASE | re.DOTALL,
)
_ALLOWS_BRACKETS = regex(r"parenthes|bracket|括号", re.IGNORECASE)
_ALLOWS_MORE = regex(r"\b(?:power|exponent|factorial|root)", re.IGNORECASE)
_ASKS_VALUE = regex(
    r"\bhow (?:many|much|long|far|old|often)\b|\b(?:what(?: is| was| are|['’]s)|find|compute|calculate|determine) "
    r"(?:(?:the|his|her|their|its|all)\b(?! (?:\w+ )?(?:operat|sign|expression|equation))|\$|\\\()"
    r"|\bwhat (?!operat|sign|expression|equation)\w+ (?:does|did|is|must|should|will)\b"
    r"|\b(?:solve for|evaluate|simplify|which (?:number|term|value|is|of))\b|多少",
    re.IGNORECASE,
)


@dataclass(frozen=True, slots=True)
class Puzzle:
    """The rules of a puzzle. Numbers are canonical keys.

    Attributes:
        is_ordered: the numbers keep their order, since only operators are missing.
        uses_all: no number may be left out.
        has_brackets: brackets may change the order of operations.
        is_basic: only the four basic operations are allowed.
    """

    numbers: tuple[str, ...]
    target: str
    is_ordered: bool = False
    uses_all: bool = True
    has_brackets: bool = True
    is_basic: bool = True

    def reached_by(self, answer: str) -> str | None:
        """The value of an answer's calculation, whatever result it claims; None if it breaks the rules."""
        calculations = [calculation_of(side) for side in sides(clean(answer))]
        own = next((one for one in calculations if one and self._allows(one)), None)
        if own is None:
            return None
        is_true = all(one and one.value == own.value for one in calculations)
        if own.value == self.target and not is_true:
            return None
        return own.value

    def is_solved_by(self, answer: str) -> bool:
        return self.reached_by(answer) == self.target

    def _allows(self, calculation: "Calculation") -> bool:
        if (self.is_basic and not calculation.is_basic) or (calculation.needs_brackets and not self.has_brackets):
            return False
        if self.is_ordered:
            return calculation.numbers == self.numbers
        used, given = Counter(calculation.numbers), Counter(self.numbers)
        return used == given if self.uses_all else used <= given


@dataclass(frozen=True, slots=True)
class Calculation:
    """An expression without variables: its numbers from left to right and its value, as canonical keys."""

    numbers: tuple[str, ...]
    value: str
    is_basic: bool
    needs_brackets: bool


@lru_cache(maxsize=1_024)
def calculation_of(text: str) -> Calculation | None:
    """The calculation that one side of an equation is; None if it has variables or no value."""
    text = _TIMES.sub("*", text.strip())
    tree = syntax_tree(text) if len(text) <= _MAX_CALCULATION else None
    value = _value(tree)
    if tree is None or value is None or nodes.variables(tree):
        return None
    parts = list(nodes.walk(tree))
    numbers = tuple(str(part.value) for part in parts if isinstance(part, nodes.Number))
    flat = re.sub(r"\\left|\\right|[][()]", " ", text)
    needs_brackets = flat != text and _value(syntax_tree(flat)) != value
    return Calculation(numbers, value, all(map(_is_basic, parts)), needs_brackets)


def _value(tree: nodes.Node | None) -> str | None:
    try:
        return None if tree is None else node_key(tree, Policy())
    except ParseError, Unevaluable, Inaccurate:
        return None


def _is_basic(node: nodes.Node) -> bool:
    if isinstance(node, nodes.Binary):
        return node.operator != "^"
    return isinstance(node, nodes.Number | nodes.Negative | nodes.Braces)


@lru_cache(maxsize=1_024)
def stated_puzzle(problem: str) -> Puzzle | None:
    """The puzzle that a problem states, as `7 ? 2 ? 3 = 13` or "Make 24 from 4, 7, 8 and 8, using each once".

    Examples come before the question, so the last equation, target and list count.
    """
    problem = problem[-_REACH:]
    is_basic = _ALLOWS_MORE.search(problem) is None
    equations = list(_WITH_BLANKS.finditer(problem)) if "=" in problem else []
    if equations and not _NUMBER.search(problem[equations[-1].end() :].partition("\n")[0]):  # else it is an example
        left, target = equations[-1].group("left", "target")
        has_brackets = re.search(r"\(\d", left) or _ALLOWS_BRACKETS.search(problem)
        return Puzzle(
            _numbers(left), str(int(target)), is_ordered=True, has_brackets=bool(has_brackets), is_basic=is_basic
        )
    if not _ASKS_CALCULATION.search(problem) or asks_for_value(problem):
        return None
    targets, lists = _TARGET.findall(problem), _LIST.findall(problem)
    if not targets or not lists:
        return None
    uses_all = _MAY_LEAVE_OUT.search(problem) is None
    return Puzzle(_numbers(lists[-1]), str(int(targets[-1])), uses_all=uses_all, is_basic=is_basic)


@lru_cache(maxsize=4_096)
def graded_puzzle(problem: str, expected: str) -> Puzzle | None:
    """The puzzle by which answers are graded; None unless the reference is its target or a calculation of it.

    A reference that is a calculation shows a puzzle in any language, if the question gives its numbers and its result.
    """
    if INTEGER.fullmatch(expected):
        stated = stated_puzzle(problem) if expected in problem else None
        return stated if stated and stated.target == expected else None
    reference = worked_calculation(expected) if problem else None
    if reference is None:
        return None
    stated = stated_puzzle(problem)
    if stated and stated.target == reference.value and Counter(reference.numbers) <= Counter(stated.numbers):
        puzzle = stated
    elif is_from_question(reference, problem):
        puzzle = Puzzle(reference.numbers, reference.value)
    else:
        return None
    return replace(  # the reference obeys the rules
        puzzle,
        is_ordered=puzzle.is_ordered and reference.numbers == puzzle.numbers,
        uses_all=puzzle.uses_all and len(reference.numbers) == len(puzzle.numbers),
        has_brackets=puzzle.has_brackets or reference.needs_brackets,
        is_basic=puzzle.is_basic and reference.is_basic,
    )


def worked_calculation(answer: str) -> Calculation | None:
    """The calculation in `7 + 2 * 3` or `7 + 2 * 3 = 13`; None for any other answer, and for a false equation."""
    if len(answer) > _MAX_CALCULATION or not _OPERATOR.search(answer):
        return None
    written = [calculation_of(side) for side in sides(clean(answer))]
    calculations = [one for one in written if one]
    if len(calculations) < len(written) or len({one.value for one in calculations}) > 1:
        return None
    return max(calculations, key=lambda one: len(one.numbers))


def is_from_question(calculation: Calculation, problem: str) -> bool:
    """Whether a question gives a calculation's numbers and its result close together, and asks for no value."""
    if len(calculation.numbers) < MIN_NUMBERS or "0" in calculation.numbers or asks_for_value(problem):
        return False
    needed = Counter([*calculation.numbers, calculation.value.removeprefix("-")])
    given, size = _numbers(problem[-_REACH:]), needed.total() + _MAX_SPARE
    return any(needed <= Counter(given[start : start + size]) for start in range(len(given)))


@lru_cache(maxsize=1_024)
def asks_for_value(problem: str) -> bool:
    return _ASKS_VALUE.search(problem[-_REACH:]) is not None


def _numbers(text: str) -> tuple[str, ...]:
    return tuple(str(int(number)) for number in _NUMBER.findall(text))
