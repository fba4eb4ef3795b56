"""Turn a short program into a worked solution, with exact values, for readers who do not program.

The interpreter computes like Python, in floats: `round(1.005, 2)` is 1.0, and `math.ceil(1.1 * 100)` is 111. So a
program that has run there within its limits is followed again with fractions. Floats then mark inexact values.
"""

import ast
import math
import operator
import re
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from decimal import Context, Decimal
from fractions import Fraction
from functools import partial, reduce
from typing import Any

from quorum.programs.execution import SIGNIFICANT_DIGITS, execute
from quorum.programs.library import BUILTINS, MATH_CONSTANTS, MATH_FUNCTIONS
from quorum.programs.machine import MAX_BITS, Machine, OutOfSteps, Stopped
from quorum.programs.source import parse, split

Number = Fraction | float
MAX_DECIMALS = 10  # a longer decimal is rounded
MIN_DECIMALS = 4  # that a rounded number keeps, however large it is
MAX_FRACTION = 15  # characters
MAX_PLAIN_FRACTION = 5  # the same among decimals, where 1/3 reads well and a price of 8450/63 does not
FLOAT_ERROR = 1e-11  # the share by which a float may be off after a few steps
PHRASE, SUM, PRODUCT, POWER, ATOM = range(5)  # how tightly an expression binds


@dataclass(frozen=True, slots=True)
class WorkedSolution:
    """A program's steps and its answer, as text."""

    text: str
    answer: str


@dataclass(frozen=True, slots=True)
class _Term:
    """An expression. `is_computed` is false for a number that was only stated, or passed on unchanged."""

    value: Number
    text: str
    precedence: int = ATOM
    is_computed: bool = False


def _power(base: Number, exponent: Number) -> Number:
    if isinstance(base, Fraction) and isinstance(exponent, Fraction) and _bits(base) * abs(exponent) <= MAX_BITS:
        if exponent.denominator == 1:
            return base**exponent.numerator
        if base >= 0 and exponent.denominator <= _bits(base):
            root = Fraction(*(round(part ** (1 / exponent.denominator)) for part in base.as_integer_ratio()))
            if root**exponent.denominator == base:
                return root**exponent.numerator
    return math.pow(base, exponent)


def _check_not_nearly_whole(value: Number) -> None:
    """Before rounding. A float such as log(125) / log(5) may lie on either side of the whole number that it means."""
    if isinstance(value, float) and abs(value - round(value)) <= FLOAT_ERROR * max(1.0, abs(value)):
        raise Stopped("a float is too close to where rounding jumps")


def _round(value: Number, decimals: Number = Fraction(0)) -> Fraction:
    """Halves go away from zero, as in a shop. Python rounds them to the even digit."""
    if abs(int(decimals)) > MAX_DECIMALS:
        raise Stopped("too many decimals")
    unit = Fraction(10) ** -int(decimals)
    if isinstance(value, float) and 1000 * math.ulp(value) > unit:
        raise Stopped("a float does not have that many digits")
    _check_not_nearly_whole(value / unit + Fraction(1, 2))
    return (-1 if value < 0 else 1) * math.floor(abs(Fraction(value)) / unit + Fraction(1, 2)) * unit


_OPERATORS: dict[type[ast.operator], tuple[Callable[[Any, Any], Any], str, int]] = {
    ast.Add: (operator.add, "{} + {}", SUM),
    ast.Sub: (operator.sub, "{} - {}", SUM),
    ast.Mult: (operator.mul, "{} × {}", PRODUCT),
    ast.Div: (operator.truediv, "{} ÷ {}", PRODUCT),
    ast.FloorDiv: (operator.floordiv, "{} ÷ {}, rounded down", PHRASE),
    ast.Mod: (operator.mod, "the remainder of {} ÷ {}", PHRASE),
    ast.Pow: (_power, "{}^{}", POWER),
}
_EXACT_FUNCTIONS: dict[str, Callable[..., Any]] = {
    **{function.__name__: function for function in (abs, int, min, max, math.ceil, math.floor)},
    "round": _round,
    "sqrt": lambda value: _power(value, Fraction(1, 2)),
}
_PHRASES = {  # by function and number of arguments; others are shown as in log(8)
    ("round", 1): "{}, rounded",
    ("round", 2): "{}, rounded to {} decimals",
    ("ceil", 1): "{}, rounded up",
    ("floor", 1): "{}, rounded down",
    ("int", 1): "{}, without its decimals",
    ("abs", 1): "{}, without its sign",
    ("min", 2): "the smaller of {} and {}",
    ("max", 2): "the larger of {} and {}",
    ("comb", 2): "the ways to choose {1} of {0}",
}
_EXTREMES = {"min": "smallest", "max": "largest"}
_TO_WHOLE = ("ceil", "floor", "int", "trunc")
_ROUNDINGS = ("round", "ceil", "floor", "int", "float")
# The interpreter reads only ASCII, and a model may name its steps in the language of the question.
_OTHER_LETTER, _ESCAPED = re.compile(r"[^\W\d\x00-\x7f]"), re.compile(r"U[0-9a-f]{6}")


def worked_solution(program: str, given: Collection[str] = ()) -> WorkedSolution | None:
    """Each step of a program with its value.

    Args:
        given: the numbers in the question. `3 / 8` is a calculation if it has both, and else only states a number.

    Returns:
        None if the program fails, is more than a list of assignments, or only states a number. Also if its result is
        not exact, such as a root that is not rounded, since the answer is then a formula.

    >>> print(worked_solution("all_marbles = 4 + 8\\nanswer = 4 / all_marbles").text)
    All marbles: 4 + 8 = 12
    Answer: 4 ÷ 12 = 1/3 ≈ 0.333333333
    """
    letters = {f"U{ord(letter):06x}": letter for letter in _OTHER_LETTER.findall(program)}
    program = program.translate({ord(letter): escaped for escaped, letter in letters.items()})
    if execute(program).answer is None:
        return None
    statements = [node for step in split(program) for node in parse(step) if not isinstance(node, ast.Import)]
    literals = [node.value for one in statements for node in ast.walk(one) if isinstance(node, ast.Constant)]
    sheet = _Worksheet(given, MAX_PLAIN_FRACTION if float in map(type, literals) else MAX_FRACTION, letters)
    try:
        lines = [sheet.add(statement) for statement in statements]
        answer = sheet.variables["answer"]
    except (Stopped, OutOfSteps, ArithmeticError, LookupError, TypeError, ValueError):
        return None
    if not answer.is_computed or isinstance(answer.value, float):
        return None
    return WorkedSolution("\n".join(lines), answer.text)


class _Worksheet:
    """The values of a program's steps so far."""

    def __init__(self, given: Collection[str], max_fraction: int, letters: Mapping[str, str]) -> None:
        self._letters = letters
        self._given, self._max_fraction, self._machine = given, max_fraction, Machine()
        self.variables: dict[str, _Term] = {}
        self._lists: dict[str, list[_Term]] = {}

    def add(self, statement: ast.stmt) -> str:
        """Take a step, and return its line."""
        match statement:
            case ast.Assign([ast.Name(name)], ast.List() as elements):
                self._lists[name] = self._elements(elements)
                self.variables.pop(name, None)
                return f"{self._label(name)}: {', '.join(_within(term, SUM) for term in self._lists[name])}"
            case ast.Assign([ast.Name(name)], expression):
                term = self._term(expression)
            case ast.AugAssign(ast.Name(name) as target, op, expression):
                term = self._term(ast.BinOp(target, op, expression))
            case _:
                raise Stopped("not an assignment")
        result = self.variables[name] = replace(self._number(term.value), is_computed=term.is_computed)
        line = f"{self._label(name)}: {term.text}"
        if term.text != result.text:
            line += f" {'=' if Fraction(result.text) == term.value else '≈'} {result.text}"
        return f"{line} ≈ {_decimal(term.value)}" if "/" in result.text else line

    def _label(self, name: str) -> str:
        name = _ESCAPED.sub(lambda found: self._letters.get(found[0], found[0]), name)
        return name.replace("_", " ").strip().capitalize()

    def _elements(self, node: ast.expr) -> list[_Term]:
        match node:
            case ast.List(elements) | ast.Tuple(elements):
                return [self._term(element) for element in elements]
            case ast.Name(name):
                return self._lists[name]
        raise Stopped("not a list of numbers")

    def _term(self, node: ast.expr) -> _Term:
        match node:
            case ast.Constant(int() | float() as value):
                return self._number(Fraction(repr(value)))
            case ast.Name(name):
                return self.variables[name]
            case ast.Attribute(attr=name):
                return _Term(MATH_CONSTANTS[name], "π" if name == "pi" else name)
            case ast.UnaryOp(ast.USub(), operand):
                term = self._term(operand)
                return _Term(-term.value, f"-{_within(term, ATOM)}", SUM, term.is_computed)
            case ast.BinOp(left, op, right):
                return self._operation(op, self._term(left), self._term(right))
            case ast.Call(ast.Name("pow") | ast.Attribute(attr="pow"), [base, exponent], []):
                return self._term(ast.BinOp(base, ast.Pow(), exponent))
            case ast.Call(ast.Name("sum"), [elements], []):
                return reduce(partial(self._operation, ast.Add()), self._elements(elements))
            case ast.Call(ast.Name("len"), [elements], []):
                return self._number(Fraction(len(self._elements(elements))))
            case ast.Call(ast.Name("min" | "max" as name), [elements], []):
                return self._call(name, self._elements(elements))
            case ast.Call(ast.Name(name) | ast.Attribute(attr=name), arguments, []):
                return self._call(name, [self._term(argument) for argument in arguments])
        raise Stopped("not arithmetic")

    def _operation(self, op: ast.operator, left: _Term, right: _Term) -> _Term:
        apply, template, precedence = _OPERATORS[type(op)]
        if isinstance(op, ast.FloorDiv | ast.Mod):
            _check_not_nearly_whole(left.value / right.value)
        value, needed = _bounded(apply(left.value, right.value)), precedence or PRODUCT
        text = template.format(_within(left, needed + (needed == POWER)), _within(right, needed + 1))
        is_stated = value in (left.value, right.value) or str(value) == f"{left.text}/{right.text}"
        is_asked = left.text in self._given and right.text in self._given
        return _Term(value, text, precedence, left.is_computed or right.is_computed or is_asked or not is_stated)

    def _call(self, name: str, arguments: Sequence[_Term]) -> _Term:
        values = [argument.value for argument in arguments]
        if name in _TO_WHOLE:
            _check_not_nearly_whole(values[0])
        if name in _EXACT_FUNCTIONS:
            value = _bounded(_EXACT_FUNCTIONS[name](*values))
        else:
            plain = (int(one) if one == int(one) else float(one) for one in values)
            value = _bounded((BUILTINS.get(name) or MATH_FUNCTIONS[name])(self._machine, *plain))
        is_computed = any(one.is_computed for one in arguments) or not (name in _ROUNDINGS or value in values)
        texts = [_within(argument, SUM) for argument in arguments]
        if phrase := _PHRASES.get((name, len(texts))):
            return _Term(value, phrase.format(*texts).replace(" 1 decimals", " 1 decimal"), PHRASE, is_computed)
        if name in _EXTREMES:
            return _Term(value, f"the {_EXTREMES[name]} of {', '.join(texts)}", PHRASE, is_computed)
        return _Term(value, f"{'√' if name == 'sqrt' else name}({', '.join(texts)})", ATOM, is_computed)

    def _number(self, value: Number) -> _Term:
        text = _decimal(value)
        if isinstance(value, Fraction) and Fraction(text) != value and len(str(value)) <= self._max_fraction:
            text = str(value)
        return _Term(value, text, SUM if value < 0 else PRODUCT if "/" in text else ATOM)


def _within(term: _Term, precedence: int) -> str:
    return term.text if term.precedence >= precedence else f"({term.text})"


def _bits(value: Fraction) -> int:
    return max(part.bit_length() for part in value.as_integer_ratio())


def _bounded(value: int | Number) -> Number:
    """A fraction can double its length in each step, so a long one becomes a float."""
    return float(value) if isinstance(value, float) or _bits(Fraction(value)) > MAX_BITS else Fraction(value)


def _decimal(value: Number) -> str:
    numerator, denominator = value.as_integer_ratio()
    num_decimals = MAX_DECIMALS if 10**MAX_DECIMALS % denominator == 0 else MIN_DECIMALS
    context = Context(prec=max(SIGNIFICANT_DIGITS, len(str(abs(int(value)))) + num_decimals))
    return format(context.divide(Decimal(numerator), denominator).normalize(context), "f")
