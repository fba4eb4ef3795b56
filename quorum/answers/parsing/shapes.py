"""How an expression is written, apart from spacing, brackets, and the order of its terms and factors."""

import math
from collections import Counter
from collections.abc import Iterator
from typing import NamedTuple

from quorum.answers.parsing import nodes
from quorum.answers.parsing.nodes import Node


class Shape(NamedTuple):
    """An operation with its operands, or a number or a name. `a - b` is a sum, and `a / b` a product."""

    head: str
    parts: tuple["Shape", ...] = ()

    def walk(self) -> Iterator["Shape"]:
        yield self
        for part in self.parts:
            yield from part.walk()

    @property
    def terms(self) -> tuple["Shape", ...]:
        return self.parts if self.head == "+" else (self,)

    @property
    def factors(self) -> tuple["Shape", ...]:
        return self.parts[0].factors if self.head == "negative" else self.parts if self.head == "*" else (self,)

    @property
    def base(self) -> "Shape":
        return self.parts[0] if self.head == "^" else self

    @property
    def exponent(self) -> int:
        return self.parts[1].coefficient if self.head == "^" else 1

    @property
    def coefficient(self) -> int:
        return math.prod(int(factor.head) for factor in self.factors if factor.is_integer)

    @property
    def is_integer(self) -> bool:
        return self.head.isdecimal() and len(self.head) <= 100  # a longer one takes too long to test for a prime

    @property
    def is_constant(self) -> bool:
        return all(shape.parts or shape.head[0].isdigit() for shape in self.walk())

    def contains(self, other: "Shape") -> bool:
        """Whether the other is a part of this, or some terms or factors of one."""
        if other.head not in ("+", "*"):
            return other in self.walk()
        wanted = Counter(other.parts)
        return any(shape.head == other.head and wanted <= Counter(shape.parts) for shape in self.walk())


def shape_of(node: Node) -> Shape:
    match node:
        case nodes.Number(value=value):
            return Shape(str(value))
        case nodes.Braces(content=inner) | nodes.Quantity(value=inner) | nodes.Degree(operand=inner):
            return shape_of(inner)
        case nodes.Negative(operand=inner):
            return _negated(shape_of(inner))
        case nodes.Binary(operator="+" | "*" as head, left=left, right=right):
            return _joined(head, shape_of(left), shape_of(right))
        case nodes.Binary(operator="-", left=left, right=right):
            return _joined("+", shape_of(left), _negated(shape_of(right)))
        case nodes.Binary(operator="/", left=left, right=right) | nodes.Proportion(parts=(left, right)):
            return _joined("*", shape_of(left), Shape("inverse", (shape_of(right),)))
        case nodes.Call(name=name, arguments=(inner,)) if nodes.is_product(node):
            return _joined("*", Shape(name), shape_of(inner))
    names = (getattr(node, field, None) for field in ("name", "function", "operator", "content"))
    return Shape(next(filter(None, names), type(node).__name__), tuple(map(shape_of, nodes.children(node))))


def _negated(shape: Shape) -> Shape:
    return shape.parts[0] if shape.head == "negative" else Shape("negative", (shape,))


def _joined(head: str, left: Shape, right: Shape) -> Shape:
    if head == "*" and right.head == "negative":
        left, right = right, left
    if head == "*" and left.head == "negative":
        return _negated(_joined(head, left.parts[0], right))
    parts = [part for shape in (left, right) for part in (shape.parts if shape.head == head else [shape])]
    return Shape(head, tuple(sorted(parts)))
