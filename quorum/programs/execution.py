"""Run a program step by step, with the state after each.

A state is a multiset, so `a = 1; b = 2` and `x = 2; y = 1` have the same state. Numbers are rounded to
SIGNIFICANT_DIGITS first: 3, 3.0 and 2.9999999999999996 are the same value, and so are 1000000001.4 and 1000000001. As
always with rounding, two close values can still differ. Only an exact zero equals 0: 0.1 + 0.2 - 0.3 does not. True is
1. A list is one value, with its elements in order.

The number is the sum of a 64-bit digest of each value, modulo 2**64, so an assignment updates it in constant time. Two
different states collide with a probability of 2**-64.

Source: arXiv:2205.14318, section 3, and its ICLR 2023 version; the tolerance is ours.

Most lines are `name = a` or `name = a op b`, where a and b are names or numbers. One regular expression reads these,
three times as fast as Python's parser, which reads the rest. A test checks that both give the same result.
"""

import keyword
import math
import re
import sys
from array import array
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from decimal import ROUND_HALF_EVEN, Context, Decimal
from hashlib import blake2b
from typing import Any, Literal

from quorum.programs.library import OPERATORS
from quorum.programs.machine import (
    MAX_DEPTH,
    MAX_VARIABLES,
    Expression,
    Frame,
    Machine,
    OutOfSteps,
    Scalar,
    Statement,
    Stopped,
    Value,
)
from quorum.programs.source import check_size, is_block, parse, step_end
from quorum.programs.statements import compile_statement, compile_value, tree_depth

SIGNIFICANT_DIGITS = 9
MASK = 2**64 - 1
EMPTY = 0  # the state before the first step

_MAX_KNOWN = 200_000  # cached digests; about 20 MB
_KEEP_BELOW = 2**60  # larger integers could be chosen to collide in a dictionary
_BEYOND_FLOATS = 10**308

_known: dict[int | float, int] = {}
_from_bytes = int.from_bytes


class StateTracker:
    """The state of a running program, updated after each step."""

    __slots__ = ("_digests", "_large", "_state")

    def __init__(self) -> None:
        self._state = EMPTY
        self._digests: dict[str, int] = {}  # by variable
        # Digests of lists and long integers, by identity; storing the value keeps its identity valid
        self._large: dict[int, tuple[Value, int]] = {}

    def assign(self, name: str, value: Value) -> int:
        """Update the state after an assignment, and return it."""
        is_number = type(value) is float or type(value) is int
        found = (_known.get(value) if is_number else None) or self._digest(value)  # type: ignore[arg-type]
        self._state = state = (self._state + found - self._digests.get(name, 0)) & MASK
        self._digests[name] = found
        return state

    def recount(self, variables: Mapping[str, Value]) -> int:
        """Compute the state from scratch, after a step that may have changed several variables."""
        self._digests = {name: self._digest(value) for name, value in variables.items()}
        self._state = sum(self._digests.values()) & MASK
        return self._state

    def _digest(self, value: Value) -> int:
        """A number in [0, 2**64) that depends only on the value, and is the same on every machine."""
        kind = type(value)
        if kind is float or (kind is int and -_KEEP_BELOW < value < _KEEP_BELOW):  # type: ignore[operator]
            return _known.get(value) or _number_digest(value)  # type: ignore[arg-type]
        if isinstance(value, bool):
            return self._digest(int(value))
        if value is None or isinstance(value, str | range):
            return _hash(ascii(value).encode())  # strings keep their quotes
        found = self._large.get(id(value))
        if found is None:
            found = self._large[id(value)] = value, self._large_digest(value)
        return found[1]

    def _large_digest(self, value: int | float | list[Scalar] | tuple[Scalar, ...]) -> int:
        if isinstance(value, int | float):
            return _number_digest(value)
        elements = array("Q", map(self._digest, value))
        if sys.byteorder == "big":
            elements.byteswap()
        return _hash(type(value).__name__.encode() + b" " + elements.tobytes())


def state_of(values: Iterable[Value]) -> int:
    """The state of a program whose variables have these values, in any order."""
    return StateTracker().recount({str(i): value for i, value in enumerate(values)})


def round_number(value: int | float) -> bytes:
    """The number rounded to SIGNIFICANT_DIGITS, as text.

    Integers of 309 digits and more are beyond all floats and are written in full.

    >>> round_number(2.9999999999999996), round_number(3), round_number(-0.0)
    (b'3', b'3', b'0')
    """
    if type(value) is int and not -_BEYOND_FLOATS < value < _BEYOND_FLOATS:
        return b"int " + value.to_bytes(value.bit_length() // 8 + 1, "little", signed=True)
    text = b"%.9g" % value
    return text if text != b"-0" else b"0"


def _number_digest(value: int | float) -> int:
    found = _from_bytes(blake2b(round_number(value), digest_size=8).digest(), "little")
    if -_KEEP_BELOW < value < _KEEP_BELOW:  # never NaN, which a dictionary does not find again
        if len(_known) >= _MAX_KNOWN:
            _known.clear()
        _known[value] = found
    return found


def _hash(canonical: bytes) -> int:
    return _from_bytes(blake2b(canonical, digest_size=8).digest(), "little")


_MAX_LINES = 20_000  # cached steps; about 20 MB
_MAX_BLOCKS = 1_000  # about 10 MB

_OPERAND = r"(?:([A-Za-z]\w{0,99})|((?:0|[1-9]\d{0,15})(?:\.\d{0,15})?))"
_LINE = re.compile(rf"([A-Za-z]\w{{0,99}}) ?= ?{_OPERAND}(?: ?(\*\*|//|[-+*/%]) ?{_OPERAND})?", re.ASCII)
_RESERVED = frozenset((*keyword.kwlist, "math"))


# A step assigns the value of an expression to the named variable. Without a name, it just runs. Steps are plain tuples,
# and numbers are stored as such, because creating steps takes a tenth of the time of new programs.
type Step = tuple[str | None, Callable[[Machine], Any] | int | float]
NOTHING: Step = (None, lambda machine: None)  # a blank line or a comment

LINES: dict[str, Step] = {}  # known steps of one line that no later line can continue
_blocks: dict[str, Step] = {}


def step_at(lines: list[str], first: int) -> tuple[Step, int]:
    """Compile the step that starts at a line missing from LINES; also returns the index of the line after it.

    Raises:
        Stopped, SyntaxError, ValueError, MemoryError, RecursionError: the step is outside the language.
    """
    line = lines[first]
    step = _read_line(line)
    if step is not None:
        _keep(step, line, known=LINES, limit=_MAX_LINES)
        return step, first + 1
    end = step_end(lines, first)
    text = "\n".join(lines[first:end])
    is_line = end == first + 1 and not is_block(text)
    known, limit = (LINES, _MAX_LINES) if is_line else (_blocks, _MAX_BLOCKS)
    step = known.get(text)
    if step is None:
        step = compile_step(text)
        _keep(step, text, known=known, limit=limit)
    return step, end


def compile_step(text: str) -> Step:
    """Compile a step with Python's parser."""
    nodes = parse(text)
    if tree_depth(nodes) > MAX_DEPTH:
        raise Stopped("an expression is nested too deeply")
    if not nodes:
        return NOTHING
    if len(nodes) == 1 and (assignment := compile_value(nodes[0])) is not None:
        return assignment
    statements = [compile_statement(node, Frame()) for node in nodes]
    return None, statements[0] if len(statements) == 1 else _in_a_row(statements)


def _in_a_row(statements: list[Statement]) -> Statement:
    def run(machine: Machine) -> None:
        for statement in statements:
            statement(machine)

    return run


def _read_line(line: str) -> Step | None:
    """Compile a line in the common form; None if it has another form."""
    found = _LINE.fullmatch(line)
    if found is None:
        return None
    name, a, x, symbol, b, y = found.groups()
    if name in _RESERVED or a in _RESERVED or b in _RESERVED:
        return None
    if symbol is not None:
        return name, _binary(symbol, a or _literal(x), b or _literal(y))
    if a is not None:
        return name, lambda machine: machine.variables[a]
    return name, _literal(x)


def _literal(number: str) -> int | float:
    return float(number) if "." in number else int(number)


def _binary(symbol: str, a: str | int | float, b: str | int | float) -> Expression:
    """Compile an operation on names and numbers. Needs fewer calls than an expression."""
    apply = OPERATORS[symbol]
    if not isinstance(a, str):
        if not isinstance(b, str):
            return lambda machine: apply(machine, a, b)
        return lambda machine: apply(machine, a, machine.variables[b])
    if not isinstance(b, str):
        return lambda machine: apply(machine, machine.variables[a], b)
    return lambda machine: apply(machine, machine.variables[a], machine.variables[b])


def _keep(step: Step, text: str, *, known: dict[str, Step], limit: int) -> None:
    if len(known) >= limit:
        known.clear()
    known[text] = step


type Status = Literal["value", "error", "timeout"]

# Everything that a wrong program raises in Python, and that Python's parser raises for its text
_ERRORS = (Stopped, ArithmeticError, LookupError, MemoryError, RecursionError, SyntaxError, TypeError, ValueError)
_NUMBERS = (int, float)
_ROUNDED = Context(prec=SIGNIFICANT_DIGITS, rounding=ROUND_HALF_EVEN)


@dataclass(frozen=True, slots=True)
class Execution:
    """The result of running one program.

    Attributes:
        status: "value" if the program ended with a number in `answer`, "timeout" if it ran out of steps, and "error"
            for everything else: wrong syntax, an exception, no answer, a size limit, or something outside the language
            (docs/answers.md).
        answer: the value of the variable `answer`, a finite int (up to 4,096 bits) or float. None unless the status is
            "value". True, "5" and [5] are not answers.
        states: the state after each completed step, as a number in [0, 2**64); see `states.py`. A program that fails in
            its fourth step has three.
    """

    status: Status
    answer: int | float | None
    states: tuple[int, ...]

    @property
    def answer_text(self) -> str | None:
        """The answer as text, to be graded: 0.1 + 0.2 is `0.3`, 100.0 is `100`, and 1e21 has all its zeros.

        Integers are written in full, floats with as many significant digits as states have.
        """
        return None if self.answer is None else number_text(self.answer)


def number_text(value: int | float) -> str:
    """A finite number as text; see `Execution.answer_text`."""
    if isinstance(value, int):
        return str(value)
    text = format(_ROUNDED.create_decimal(Decimal(value)), "f")
    text = text.rstrip("0").rstrip(".") if "." in text else text
    return "0" if text in ("-0", "") else text


def execute(source: str) -> Execution:
    """Run a program in this process, within the limits of `limits.py`.

    The program is interpreted here and never passed to `exec` or `eval`. This function never raises, whatever the
    source. The result is the same on every machine, except for the last digit of functions like `math.sin`, which come
    from the C library.

    Args:
        source: the program, in the language of docs/answers.md. It stores its answer in the variable `answer`.

    Source: programs and states as in arXiv:2205.14318, section 3.
    """
    machine, tracker = Machine(), StateTracker()
    states: list[int] = []
    try:
        for name in _steps(source, machine):
            variables = machine.variables
            states.append(tracker.recount(variables) if name is None else tracker.assign(name, variables[name]))
        answer = _answer(machine.variables)
    except OutOfSteps:
        return Execution("timeout", None, tuple(states))
    except _ERRORS:
        return Execution("error", None, tuple(states))
    return Execution("value", answer, tuple(states))


def trace(source: str) -> list[dict[str, Value]]:
    """The variables after each completed step, from which `execute` computes the states."""
    machine = Machine()
    snapshots: list[dict[str, Value]] = []
    try:
        snapshots.extend(dict(machine.variables) for _ in _steps(source, machine))
    except (OutOfSteps, *_ERRORS):
        pass
    return snapshots


def _steps(source: str, machine: Machine) -> Iterator[str | None]:
    """Run a program. Yields after each step: the variable it assigned, or None if it may have assigned several."""
    lines = check_size(source).split("\n")
    variables, known = machine.variables, LINES
    first, num_lines = 0, len(lines)
    while first < num_lines:
        step = known.get(lines[first])
        if step is None:
            step, first = step_at(lines, first)
        else:
            first += 1
        name, act = step
        if isinstance(act, _NUMBERS):
            assert name is not None
            variables[name] = act
        elif name is not None:
            variables[name] = act(machine)
        elif step is not NOTHING:
            act(machine)
        else:
            continue
        if len(variables) > MAX_VARIABLES:
            raise Stopped("too many variables")
        yield name


def _answer(variables: dict[str, Value]) -> int | float:
    answer = variables["answer"]
    if type(answer) is int or (type(answer) is float and math.isfinite(answer)):
        return answer
    raise Stopped("the answer is not a finite number")
