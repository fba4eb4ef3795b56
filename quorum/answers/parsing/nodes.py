"""The syntax tree of an answer, and rewriting it without arithmetic."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, fields, replace
from itertools import islice
from typing import Any, Literal, get_args

from flint import fmpq

from quorum.answers.parsing import nodes


@dataclass(frozen=True, slots=True)
class Number:
    """An exact rational. `digits` is the number of significant digits of a decimal literal, 0 for other literals."""

    value: fmpq
    digits: int = 0


@dataclass(frozen=True, slots=True)
class Symbol:
    """A variable or a constant (`pi`, `e`, `i`, `infty`)."""

    name: str


@dataclass(frozen=True, slots=True)
class Text:
    """Words."""

    content: str


@dataclass(frozen=True, slots=True)
class Negative:
    operand: "Node"


@dataclass(frozen=True, slots=True)
class Binary:
    operator: Literal["+", "-", "*", "/", "^"]
    left: "Node"
    right: "Node"


@dataclass(frozen=True, slots=True)
class PlusMinus:
    """`left ± right`; `left` is None for a bare `± right`. `upper` is False for ∓."""

    left: "Node | None"
    right: "Node"
    upper: bool


@dataclass(frozen=True, slots=True)
class Apply:
    """A known function: sqrt, root, log, sin, abs, binom, ..."""

    function: str
    arguments: tuple["Node", ...]


# `f(x)` is the value of a function for these letters. Any other letter before brackets is a factor.
FUNCTION_LETTERS = frozenset(("f", "g", "h", "F", "G", "H", "W", "P", "Q", "phi", "psi", "varphi", "Phi", "Psi"))
_DOUBTFUL = frozenset(("h", "H", "P", "Q", "W"))  # factors before a sum: `h(b+c)`


@dataclass(frozen=True, slots=True)
class Call:
    """A letter followed by parentheses: a function's value `f(x)` or a product `a(b+c)`; see `is_product`."""

    name: str
    arguments: tuple["Node", ...]


@dataclass(frozen=True, slots=True)
class Subscript:
    """`a_1`, `F_{n-1}`."""

    name: str
    index: "Node"


@dataclass(frozen=True, slots=True)
class Degree:
    operand: "Node"


@dataclass(frozen=True, slots=True)
class Quantity:
    """A value with a unit or a percent sign."""

    value: "Node"
    unit: str


@dataclass(frozen=True, slots=True)
class BigOperator:
    """A sum or product over an integer index."""

    operator: Literal["sum", "prod"]
    index: str
    lower: "Node"
    upper: "Node"
    body: "Node"


@dataclass(frozen=True, slots=True)
class Braces:
    """Unescaped braces: a group in LaTeX, a set in plain text. The context decides."""

    content: "Node"


@dataclass(frozen=True, slots=True)
class Sequence:
    """`1, 2` (list), `(1, 2)` (tuple), `\\{1, 2\\}` (set); `joint` is a list's separator, such as "and"."""

    kind: Literal["list", "tuple", "set"]
    items: tuple["Node", ...]
    joint: Literal[",", ";", "and", "or"] = ","


@dataclass(frozen=True, slots=True)
class Interval:
    low: "Node"
    high: "Node"
    low_closed: bool
    high_closed: bool


@dataclass(frozen=True, slots=True)
class Matrix:
    rows: tuple[tuple["Node", ...], ...]


@dataclass(frozen=True, slots=True)
class Relation:
    """A chain such as `a < b <= c`, with one fewer operator than operands."""

    operators: tuple[str, ...]
    operands: tuple["Node", ...]


@dataclass(frozen=True, slots=True)
class Proportion:
    """`3:4` or `1:2:3`."""

    parts: tuple["Node", ...]


@dataclass(frozen=True, slots=True)
class SetOperation:
    operator: Literal["cup", "cap", "setminus"]
    left: "Node"
    right: "Node"


def is_product(call: Call) -> bool:
    """Whether `a(b+c)` is a product: if `a` is not a usual function name, or is h, P or similar before a sum."""
    name = call.name.removesuffix("^-1").rstrip("'")
    if len(call.arguments) != 1 or name.startswith("\\") or name != call.name:
        return False
    return name not in FUNCTION_LETTERS or (name in _DOUBTFUL and isinstance(call.arguments[0], Binary))


type Node = (
    Number | Symbol | Text | Negative | Binary | PlusMinus | Apply | Call | Subscript | Degree | Quantity
    | BigOperator | Braces | Sequence | Interval | Matrix | Relation | Proportion | SetOperation
)  # fmt: skip


_CHILDREN = {  # the fields that hold nodes, from right to left
    kind: tuple(field.name for field in reversed(fields(kind)) if "Node" in str(field.type))
    for kind in get_args(Node.__value__)
}
MAX_ENTRY_NODES = 2_000
_CONSTANTS = frozenset(("pi", "e", "i", "I", "infty", "...", "reals", "integers", "rationals", "naturals", "complexes"))


def walk(node: Node) -> Iterator[Node]:
    """A node and everything below it, from left to right."""
    waiting: list[Any] = [node]
    while waiting:
        part = waiting.pop()
        kind = type(part)
        if kind is tuple:
            waiting += reversed(part)
        elif kind in _CHILDREN:
            yield part
            for name in _CHILDREN[kind]:
                waiting.append(getattr(part, name))


def children(node: Node) -> Iterator[Node]:
    """The nodes right below a node, from left to right."""
    waiting: list[Any] = [getattr(node, name) for name in _CHILDREN[type(node)]]
    while waiting:
        if type(part := waiting.pop()) is tuple:
            waiting += reversed(part)
        elif part is not None:
            yield part


def as_set(node: Node) -> Node:
    """Read plain braces as a set, as they are inside sets and between set operators."""
    return nodes.Sequence("set", (node.content,)) if isinstance(node, nodes.Braces) else node


def list_items(node: Node) -> tuple[Node, ...]:
    """The items of a list; any other node is its only item."""
    return node.items if isinstance(node, nodes.Sequence) and node.kind == "list" else (node,)


def ungroup(node: Node) -> Node:
    """The node inside plain braces."""
    while isinstance(node, nodes.Braces):
        node = node.content
    return node


def variables(node: Node) -> set[str]:
    """The names of the variables in an expression."""
    names = set()
    for part in walk(node):
        if (isinstance(part, nodes.Symbol) and part.name not in _CONSTANTS) or isinstance(
            part, nodes.Call | nodes.Subscript
        ):
            names.add(part.name)
    return names


def is_complex(node: Node) -> bool:
    """Whether the expression contains the imaginary unit."""
    return any(isinstance(part, nodes.Symbol) and part.name in ("i", "I") for part in walk(node))


def is_stepwise(node: Node) -> bool:
    """Whether an expression is meant for integers or jumps there: `floor(n/2)`, `gcd(m, n)`, `(-1)^n`, `cos(n pi)`."""
    indices = {part.index for part in walk(node) if isinstance(part, nodes.BigOperator)}
    for part in walk(node):
        match part:
            case nodes.Apply(function="floor" | "ceil" | "gcd" | "lcm") if variables(part) - indices:
                return True
            case nodes.Binary(operator="^", left=base, right=exponent) if _is_negated(base):
                if variables(exponent) - indices:
                    return True
            case nodes.Apply(function="sin" | "cos", arguments=(nodes.Binary(operator="*") as angle,)):
                if nodes.Symbol("pi") in (angle.left, angle.right) and variables(angle) - indices in ({"n"}, {"k"}):
                    return True
    return False


def _is_negated(node: Node) -> bool:
    node = ungroup(node)
    return _is_negated(node.left) if isinstance(node, Binary) and node.operator in "*/" else isinstance(node, Negative)


def is_antiderivative(node: Node) -> bool:
    """Whether the node is a function of one variable plus a free constant: `x^2 + C`, but not `A + B + C`."""
    if not isinstance(node, nodes.Binary) or node.operator not in "+-":
        return False
    names = [part.name for part in walk(node) if isinstance(part, nodes.Symbol) and part.name not in _CONSTANTS]
    others = variables(node) - {"C"}
    if names.count("C") != 1 or len(others) != 1 or not all(name.islower() or name == "X" for name in others):
        return False
    return nodes.Symbol("C") in _added_terms(node)


def _added_terms(node: Node) -> Iterator[Node]:
    """The terms of a sum, without those that are subtracted."""
    if isinstance(node, nodes.Binary) and node.operator in "+-":
        yield from _added_terms(node.left)
        if node.operator == "+":
            yield from _added_terms(node.right)
    elif isinstance(node, nodes.Braces):
        yield from _added_terms(node.content)
    else:
        yield node


def is_name(node: Node) -> bool:
    """Whether the left side of an equation only names the value on the right side.

    `x`, `x_1`, `f(x)`, `P(A)`, `AB`, `|AB|`, `A:B`, `NO/BO`, `(p, q)` and words are names; `2x`, `sin x` and `a^2 + b`
    are not.
    """
    match node:
        case nodes.Symbol(name=name):
            return name not in _CONSTANTS
        case nodes.Subscript() | nodes.Text():
            return True
        case nodes.Call(name=name, arguments=(nodes.Binary(operator="+" | "-"),)) if name.islower() and is_product(
            node
        ):
            return False  # x(x+1)
        case nodes.Call(arguments=arguments):
            return all(
                isinstance(argument, nodes.Symbol | nodes.Number | nodes.Binary | nodes.Text) for argument in arguments
            )
        case nodes.Apply(function="abs", arguments=(inner,)) if not isinstance(inner, nodes.Symbol):
            return _is_segment(inner)
        case nodes.Binary(operator="*"):
            return _is_segment(node)
        case nodes.Binary(operator="/", left=left, right=right) | nodes.Proportion(parts=(left, right)):
            return (_is_segment(left) or isinstance(left, nodes.Subscript)) and (
                _is_segment(right) or isinstance(right, nodes.Subscript)
            )
        case nodes.Sequence(kind="tuple", items=items):
            return all(is_name(item) for item in items)
        case _:
            return False


def _is_segment(node: Node) -> bool:
    """Whether the node is `A` or `AB`: capital letters, as geometry names points and lengths."""
    if isinstance(node, nodes.Binary) and node.operator == "*":
        return _is_segment(node.left) and _is_segment(node.right)
    return isinstance(node, nodes.Text) or (
        isinstance(node, nodes.Symbol) and len(node.name) == 1 and node.name.isupper()
    )


def expand_plus_minus(node: Node) -> tuple[Node, ...]:
    """The two values of `a ± b`. All signs in one expression change together."""
    if not any(isinstance(part, nodes.PlusMinus) for part in walk(node)):
        return (node,)
    return (_signed(node, plus=True), _signed(node, plus=False))


def _signed(node: Node, *, plus: bool) -> Node:
    if isinstance(node, nodes.PlusMinus):
        right = _signed(node.right, plus=plus)
        positive = plus == node.upper
        if node.left is None:
            return right if positive else nodes.Negative(right)
        return nodes.Binary("+" if positive else "-", _signed(node.left, plus=plus), right)
    return replace(node, **{name: _signed_part(getattr(node, name), plus) for name in _CHILDREN[type(node)]})


def _signed_part(part: Any, plus: bool) -> Any:
    """A node, a tuple of nodes or the rows of a matrix, with their signs decided."""
    return tuple(_signed_part(item, plus) for item in part) if isinstance(part, tuple) else _signed(part, plus=plus)


def matrix_value(node: Node) -> nodes.Matrix | None:
    """Combine sums, products and multiples of matrices into one matrix; None if the node is not a matrix."""
    match node:
        case nodes.Matrix():
            return node
        case nodes.Braces(content=inner):
            return matrix_value(inner)
        case nodes.Negative(operand=operand):
            matrix = matrix_value(operand)
            return None if matrix is None else _each(matrix, nodes.Negative)
        case nodes.Binary(operator=operator, left=left, right=right):
            return _combined(operator, left, right)
        case _:
            return None


def _combined(operator: str, left: Node, right: Node) -> nodes.Matrix | None:
    a, b = matrix_value(left), matrix_value(right)
    if a is not None and b is not None:
        if operator in "+-" and _shape(a) == _shape(b):
            return nodes.Matrix(
                tuple(
                    tuple(nodes.Binary(operator, x, y) for x, y in zip(r, s, strict=True))  # type: ignore[arg-type]
                    for r, s in zip(a.rows, b.rows, strict=True)
                )
            )
        fits = operator == "*" and _shape(a)[1] == _shape(b)[0]
        return _matrix_product(a, b) if fits and _is_small(a) and _is_small(b) else None
    if a is not None and operator in "*/":
        return _each(a, lambda entry: nodes.Binary(operator, entry, right))  # type: ignore[arg-type]
    if b is not None and operator == "*":
        return _each(b, lambda entry: nodes.Binary("*", left, entry))
    return None


def _is_small(matrix: nodes.Matrix) -> bool:
    """Whether the entries are small enough to be copied into a product."""
    return sum(1 for _ in islice(walk(matrix), MAX_ENTRY_NODES)) < MAX_ENTRY_NODES


def _shape(matrix: nodes.Matrix) -> tuple[int, int]:
    return len(matrix.rows), len(matrix.rows[0])


def _each(matrix: nodes.Matrix, change: Callable[[Node], Node]) -> nodes.Matrix:
    return nodes.Matrix(tuple(tuple(change(entry) for entry in row) for row in matrix.rows))


def _matrix_product(a: nodes.Matrix, b: nodes.Matrix) -> nodes.Matrix:
    columns = list(zip(*b.rows, strict=True))
    return nodes.Matrix(tuple(tuple(_dot(row, column) for column in columns) for row in a.rows))


def _dot(row: tuple[Node, ...], column: tuple[Node, ...]) -> Node:
    total: Node = nodes.Binary("*", row[0], column[0])
    for x, y in zip(row[1:], column[1:], strict=True):
        total = nodes.Binary("+", total, nodes.Binary("*", x, y))
    return total
